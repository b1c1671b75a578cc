import type { TimelineId } from '../domain/ids.ts';
import { INVALID_LSN, formatLsn, type Lsn, parseLsn } from '../domain/lsn.ts';
import { type EarlierPlan, lostBytesOf, type RescuePlan } from '../domain/rescue/rescue-plan.ts';
import { parseTerm } from '../domain/term.ts';
import type { RescueEntry } from './rescue.ts';

// Converts between a rescue's plan and its stored form in `status.rescue`, and answers questions about the stored plan.

const ABANDONED_MAX = 2;

export function planEntry(plan: Omit<RescuePlan, 'refusal'>): Omit<RescueEntry, 'phase'> {
  return {
    id: plan.id,
    survivor: plan.survivor === undefined ? undefined : Number(plan.survivor),
    source: plan.source === undefined ? undefined : Number(plan.source),
    lsn: formatLsn(plan.lsn),
    keepLsn: formatLsn(plan.keepLsn),
    lostBranches: plan.lostBranches.length === 0 ? undefined : [...plan.lostBranches],
    committedLsn: formatLsn(plan.committedLsn),
    pageserverLsn: optionalLsn(plan.pageserverLsn),
    remoteLsn: optionalLsn(plan.remoteLsn),
    unusedRemoteLsn: optionalLsn(plan.unusedRemoteLsn),
    readsPartialSegments: plan.readsPartialSegments || undefined,
    walLostBytes: toCount(lostBytesOf(plan)),
    hasCompute: plan.hasCompute,
    absent: plan.absent.map(Number),
    deletes: plan.deletes.map(Number),
    walReplacedBytes: plan.replacedBytes === 0n ? undefined : toCount(plan.replacedBytes),
    foreignTerm: plan.foreignTerm?.toString(),
  };
}

/**
 * The parts of the stored rescue that are needed to make the next plan. Undefined unless the stored rescue is only planned, or was
 * abandoned.
 */
export function earlierPlanOf(entry: RescueEntry | undefined): EarlierPlan | undefined {
  if (entry?.phase !== 'Planned' && entry?.phase !== 'Abandoned') return undefined;
  return boundPartsOf({ ...entry, keepLsn: entry.keepLsn ?? entry.lsn });
}

/**
 * For a rescue that is only planned: the LSN at which the timeline would go on, and the term of a compute that started
 * on outdated replicas, if there is one. Undefined in any other phase.
 */
export function undecidedPlanOf(entry: RescueEntry | undefined) {
  if (entry?.phase !== 'Planned') return undefined;
  const { phase, lsn, foreignTerm = '' } = entry;
  return { phase, lsn: parseLsn(lsn) ?? INVALID_LSN, foreignTerm: parseTerm(foreignTerm) };
}

export function boundPartsOf({
  id,
  keepLsn = '',
  committedLsn,
  pageserverLsn = '',
  lostBranches = [],
  foreignTerm = '',
}: RescueEntry): EarlierPlan {
  return {
    id,
    keepLsn: parseLsn(keepLsn) ?? INVALID_LSN,
    committedLsn: parseLsn(committedLsn) ?? INVALID_LSN,
    pageserverLsn: parseLsn(pageserverLsn),
    lostBranches: lostBranches as TimelineId[],
    foreignTerm: parseTerm(foreignTerm),
  };
}

export function toCount(bytes: bigint): number {
  return Math.min(Number(bytes), Number.MAX_SAFE_INTEGER);
}

function optionalLsn(value: Lsn | undefined): string | undefined {
  return value === undefined ? undefined : formatLsn(value);
}

/**
 * Whether the command `rescue` can start this plan without further flags, such as `--gone`. This function does not check whether the
 * timeline is paused.
 */
export function isDecidable(entry: RescueEntry | undefined): boolean {
  return entry?.decision !== undefined && entry.absent.length + entry.deletes.length === 0;
}

/**
 * Whether so many rescues were abandoned that a person may give up the timeline instead of agreeing to this plan. One abandoned rescue is
 * normal if something else fails meanwhile. A refused plan does not count, because it has its own advice.
 */
export function keepsBeingAbandoned(entry: RescueEntry | undefined): boolean {
  return entry?.phase === 'Planned' && entry.decision !== undefined && (entry.abandonedCount ?? 0) >= ABANDONED_MAX;
}

/**
 * Whether a rescue that creates seeds is planned or under way. A mere plan counts too, so that `restore` learns of the rescue before the
 * rescue excludes any member. An excluded member responds "deleted", which `restore` must not mistake for a deletion of the timeline.
 */
export function needsSeeds(entry: RescueEntry | undefined): boolean {
  return entry !== undefined && entry.survivor === undefined && !['Done', 'Abandoned', 'Retired'].includes(entry.phase);
}
