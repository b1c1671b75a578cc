import { assertNever } from '../../base/assert.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { formatCount } from '../../base/text.ts';
import { leadingReason } from '../../domain/conditions/conditions.ts';
import { quorumSize } from '../../domain/membership.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import type { Style } from '../../terminal/line.ts';
import type { Glyphs } from '../../terminal/glyphs.ts';

/**
 * How much attention an object needs, the worst first. `QuorumLost`: acknowledged commits may be lost. `Unavailable`: commits have stopped.
 * `NeedsYou`: a person has to act. `AtRisk`: redundancy is missing. `Restarting`: redundancy is missing because of a planned restart.
 * `Unseen`: the object was not read yet. `Retired`: the timeline was given up. `Redundant`: all is well.
 */
export const SEVERITIES = [
  'QuorumLost',
  'Unavailable',
  'NeedsYou',
  'AtRisk',
  'Restarting',
  'Unseen',
  'Retired',
  'Redundant',
] as const;
export type Severity = (typeof SEVERITIES)[number];

// oxlint-disable-next-line complexity
export function severityOf(object: SafekeeperTimeline | SafekeeperCluster): Severity {
  let worst: Severity = 'Unseen';
  // Read the conditions in one pass, because each redraw checks up to 100,000 timelines.
  for (const { type, status: value } of object.status?.conditions ?? []) {
    if (type === 'QuorumIntact' && value === 'False') return 'QuorumLost';
    if (type === 'Stalled' && value === 'True') worst = 'NeedsYou';
    else if (type === 'Ready' && value !== 'Unknown' && worst === 'Unseen')
      worst = value === 'True' ? 'Redundant' : 'AtRisk';
  }
  if (worst === 'Redundant') return worst;
  if (isUnavailable(object) || doCommitsWait(object)) return 'Unavailable';
  // A cluster has the condition Stalled only if all its troubled timelines are stalled. But one blocked timeline already needs a person.
  const isBlocked = object.kind === 'SafekeeperCluster' && (object.status?.timelines?.blocked ?? 0) > 0;
  if (worst !== 'AtRisk') return worst;
  if (isRetired(object)) return 'Retired';
  return isBlocked ? 'NeedsYou' : reasonOf(object) === 'Restarting' ? 'Restarting' : worst;
}

/** Whether a majority is reachable, but lags too far for commits. */
export function doCommitsWait({ status }: SafekeeperTimeline | SafekeeperCluster): boolean {
  return findCondition(status?.conditions, 'Available')?.reason === 'CommitsWaiting';
}

/**
 * Whether no majority is reachable. Earlier releases write no condition Available. The answer then comes from counting the reachable
 * safekeepers or the present replicas.
 */
export function isUnavailable(object: SafekeeperTimeline | SafekeeperCluster): boolean {
  const available = findCondition(object.status?.conditions, 'Available');
  if (available !== undefined) return available.status === 'False' && available.reason !== 'CommitsWaiting';
  if (findCondition(object.status?.conditions, 'Ready')?.status !== 'False') return false;
  if (object.kind === 'SafekeeperCluster') {
    const { safekeepers = [] } = object.status ?? {};
    return safekeepers.filter(({ reachable }) => reachable).length < Math.min(2, safekeepers.length);
  }
  const { replicas = [] } = object.status ?? {};
  const presentCount = replicas.filter(({ state }) => state === 'Present').length;
  return replicas.some(({ state }) => state === 'Unreachable') && presentCount < quorumSize(replicas.length);
}

/** Whether the timeline was given up after a rescue could not bring it back. The cluster's counts leave it out. */
export function isRetired({ status }: SafekeeperTimeline | SafekeeperCluster): boolean {
  return findCondition(status?.conditions, 'Ready')?.reason === 'Retired';
}

/** Whether the timeline was deleted or retired. The cluster's status says whether such a timeline still counts as a problem. */
export function isGivenUp(timeline: SafekeeperTimeline): boolean {
  return ['TimelineDeleted', 'Retired'].includes(findCondition(timeline.status?.conditions, 'Ready')?.reason ?? '');
}

/** Reason of the most relevant condition. */
export function reasonOf({ status }: SafekeeperTimeline | SafekeeperCluster): string {
  return leadingReason(status?.conditions) ?? 'Unseen';
}

export function severityStyle(severity: Severity): Style {
  switch (severity) {
    case 'QuorumLost':
    case 'Unavailable':
    case 'NeedsYou':
      return 'red';
    case 'AtRisk':
      return 'yellow';
    case 'Restarting':
      return 'cyan';
    case 'Unseen':
    case 'Retired':
      return 'dim';
    case 'Redundant':
      return 'green';
    default:
      return assertNever(severity);
  }
}

export function severityMark(severity: Severity, glyphs: Glyphs): string {
  switch (severity) {
    case 'QuorumLost':
    case 'Unavailable':
    case 'NeedsYou':
      return glyphs.needsYou;
    case 'AtRisk':
      return glyphs.atRisk;
    case 'Restarting':
    case 'Unseen':
    case 'Retired':
      return glyphs.unseen;
    case 'Redundant':
      return glyphs.redundant;
    default:
      return assertNever(severity);
  }
}

/** Number of objects by severity. */
export type SeverityCounts = Readonly<Record<Severity, number>>;

export const NO_COUNTS: SeverityCounts = {
  QuorumLost: 0,
  Unavailable: 0,
  NeedsYou: 0,
  AtRisk: 0,
  Restarting: 0,
  Unseen: 0,
  Retired: 0,
  Redundant: 0,
};

const COUNT_WORDS: Readonly<Record<Severity, string>> = {
  QuorumLost: 'without a quorum',
  Unavailable: 'unable to commit',
  NeedsYou: 'waiting for you',
  AtRisk: 'at risk',
  Restarting: 'waiting for a restart',
  Unseen: 'not read yet',
  Retired: 'retired',
  Redundant: 'redundant',
};

/** `1 without a quorum, 3 at risk, 96 redundant`: the worst first, without counts of zero. */
export function describeCounts(counts: SeverityCounts): string {
  return SEVERITIES.filter((severity) => counts[severity] > 0)
    .map((severity) => `${formatCount(counts[severity])} ${COUNT_WORDS[severity]}`)
    .join(', ');
}
