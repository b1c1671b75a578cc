import type { Healing } from '../../api/cluster-status.ts';
import { nodeOutagesOf } from '../../api/outage-messages.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { countOf, formatCount, nameAll } from '../../base/text.ts';
import { durationMsOf } from '../../base/units.ts';
import { outlookOf } from '../../domain/next-steps/outage-steps.ts';
import type { WaitReason } from '../../domain/recovery/plan.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { formatAge } from '../../terminal/quantities.ts';
import { startingIds } from './new-pods.ts';
import { progressOf } from './rates.ts';
import { describeReplacement, nameSafekeepers } from './words.ts';
import type { ViewContext } from './view-context.ts';
import { type Answer, answer, type ClusterFacts, unreachableIds, waitingIds } from './answer.ts';
import { sizeOf, type TimelineGroup } from './groups.ts';

/** The operator notices all lost replicas of one disk within this time, so waits that end this close together are shown with one end. */
const SAME_END_MS = 2_000;

const WAITS_FOR: Readonly<Record<string, string>> = {
  GracePeriod: 'the grace period',
  RetryBackoff: 'the next attempt',
  WaitingForWitnesses: 'unreachable safekeepers',
  WaitingForCompute: 'the compute',
  Migrating: 'the storage controller',
  ReplicaSealed: 'the restart of a pod',
  Repairing: 'the restart of a pod',
  ReplicaDetached: 'a compute to stream to every member',
  Restarting: 'the restart of a pod',
  Rescuing: 'the rescue',
  Observing: 'the first check',
} satisfies Record<WaitReason | 'Observing' | 'Repairing' | 'Restarting' | 'ReplicaDetached', string>;

/** What happens by itself, and when? */
export function answerWork(facts: ClusterFacts, context: ViewContext): Answer {
  const work = answerRecoveries(facts, context);
  const outages = nodeOutagesOf(facts.cluster.status?.protection);
  const starting = startingIds(facts.cluster, context.nowMs).filter((id) =>
    outages.every(({ safekeepers }) => !safekeepers.includes(id)),
  );
  const outlooks = outages.flatMap((outage) => outlookOf(outage) ?? []);
  if (starting.length > 0) {
    const gets = starting.length === 1 ? 'gets a new pod' : 'get new pods';
    outlooks.push(`${nameAll('Safekeeper', starting)} ${gets}. A pod may take two minutes to start`);
  }
  if (outlooks.length === 0) return work;
  const lead = work.style === 'dim' ? answer('yellow', 'Waiting') : work;
  return { ...lead, notes: [...outlooks.map((text) => ({ text: `${text}.` })), ...work.notes] };
}

function answerRecoveries(facts: ClusterFacts, context: ViewContext): Answer {
  const { conditions, replacements = [] } = facts.cluster.status ?? {};
  const moves = replacements.map(
    (each) => `Safekeeper ${each.safekeeper} is being replaced by ${each.by}: ${describeReplacement(each)}.`,
  );
  const paused = findCondition(conditions, 'Paused');
  if (paused?.status === 'True') return answer('yellow', 'Paused', paused.message, ...moves);
  const refill = describeRefill(facts, context.nowMs);
  if (refill.length > 0) return answer('cyan', 'Restoring', ...refill, ...moves);
  const current = withBacklogQueued(facts, context.nowMs);
  const restoring = describeRestoring(current, context);
  const waits = describeWaits(current, context.nowMs);
  if (restoring.length > 0) return answer('cyan', 'Restoring', ...restoring, ...waits, ...moves);
  if (waits.length > 0) return answer('yellow', 'Waiting', ...waits, ...moves);
  if (replacements.some(({ copied, timelines }) => copied < timelines)) return answer('cyan', 'Moving', ...moves);
  const reconciling = findCondition(conditions, 'Reconciling');
  if (reconciling?.status !== 'True') return answer('dim', 'Nothing', 'No recovery is running.', ...moves);
  const { reason, message } = reconciling;
  const wait = Object.hasOwn(WAITS_FOR, reason) ? `The operator waits for ${WAITS_FOR[reason]}.` : message;
  return answer('yellow', 'Waiting', wait, ...moves);
}

/**
 * Shows timelines as queued if their grace period is over. When many replicas are lost at once, the cluster's status already counts such
 * timelines as recovering, while their own objects still say `GracePeriod`.
 */
function withBacklogQueued(facts: ClusterFacts, nowMs: number): ClusterFacts {
  const isQueued = (group: TimelineGroup) =>
    group.reason === 'GracePeriod' &&
    (facts.cluster.status?.timelines?.recovering ?? 0) >= sizeOf([group]) &&
    (endsOfWait(group, facts).at(-1) ?? Infinity) < nowMs;
  return { ...facts, groups: facts.groups.map((group) => (isQueued(group) ? { ...group, reason: 'Queued' } : group)) };
}

/**
 * The progress of a refill by `restore`. The timelines' statuses do not show it: to the operator, a safekeeper whose disk is being refilled
 * is just unreachable.
 */
function describeRefill({ cluster }: ClusterFacts, nowMs: number): string[] {
  const { healing, safekeepers = [] } = cluster.status ?? {};
  const ids = healing?.by === 'Restore' ? safekeepers.flatMap(({ id, waiting }) => (waiting === true ? id : [])) : [];
  if (healing === undefined || ids.length === 0) return [];
  const pace = paceOf(healing, healing.remaining, nowMs);
  return [
    `The restore container refills ${nameSafekeepers(ids)}: ${countOf(healing.remaining, 'timeline')} to go.`,
    pace?.text ?? '',
    describeEnd('Done', pace?.leftMs, nowMs),
  ];
}

function describeRestoring({ cluster, groups }: ClusterFacts, context: ViewContext): string[] {
  const running = groups.filter(({ reason }) => reason === 'Pulling' || reason === 'Verifying');
  const queued = groups.filter(({ reason }) => reason === 'Queued');
  const { timelines: { total = 0, degraded = 0, recovering = 0 } = {}, healing } = cluster.status ?? {};
  const seen = sizeOf(running) + sizeOf(queued);
  const count = sizeOf(groups) >= total ? seen : Math.max(seen, recovering);
  if (count === 0) return [];
  const copyMs = longestCopyMs(running, context);
  const pace = paceOf(healing, count, context.nowMs);
  // The queue's estimate comes from the average rate, but the queue cannot end before its slowest running copy does.
  const queueMs = pace === undefined ? undefined : Math.max(pace.leftMs, copyMs ?? 0);
  const leftMs = (sizeOf(running) === count ? copyMs : undefined) ?? queueMs;
  const troubled = sizeOf(groups.filter(({ severity }) => severity !== 'Redundant'));
  const areAll = (sizeOf(groups) >= total ? troubled : Math.max(troubled, degraded)) <= count;
  const subject = areAll ? 'Done' : count === 1 ? 'This one is done' : 'These are done';
  return [
    `${countOf(count, 'timeline')} to go${queued.length === 0 ? '' : `, ${formatCount(sizeOf(queued))} of them queued`}.`,
    pace?.text ?? '',
    describeEnd(subject, leftMs, context.nowMs),
  ];
}

function describeEnd(subject: string, leftMs: number | undefined, nowMs: number): string {
  return leftMs === undefined
    ? 'The end cannot be estimated yet.'
    : `${subject} in about ${describeTime(rounded(leftMs), nowMs)}.`;
}

/**
 * The rate of restored timelines up to now, and the time that `count` more will take. The rate in the status is not
 * used: it is updated only when a timeline is restored, so it would not fall while copies hang.
 */
function paceOf(healing: Healing | undefined, count: number, nowMs: number) {
  const elapsedMs = nowMs - Date.parse(healing?.startedAt ?? '');
  if (healing?.timelinesPerHour === undefined || !(elapsedMs > 0)) return undefined;
  const perMinute = (healing.restored * 60_000) / elapsedMs;
  const rate = perMinute < 10 ? String(Number(perMinute.toPrecision(2))) : formatCount(Math.round(perMinute));
  return {
    text: `The rate is ${rate} a minute.`,
    leftMs: (count * elapsedMs) / healing.restored,
  };
}

/** The time that the slowest running copy still needs. Undefined unless all copies report their progress, which only agents do. */
function longestCopyMs(running: readonly TimelineGroup[], { rateOf }: ViewContext): number | undefined {
  const times = running
    .flatMap(({ recoveries }) => recoveries)
    .map(({ key, recovery }) => progressOf(recovery, rateOf(key, recovery)).leftMs);
  const isKnown = times.length > 0 && times.length === sizeOf(running);
  return isKnown && times.every((ms) => ms !== undefined) ? times.reduce((a, b) => Math.max(a, b)) : undefined;
}

function describeWaits(facts: ClusterFacts, nowMs: number): string[] {
  const { total = 0, degraded = 0 } = facts.cluster.status?.timelines ?? {};
  const troubled = sizeOf(facts.groups.filter(({ severity }) => severity !== 'Redundant'));
  // Timelines without an object, or outside the selection, may wait as well.
  const lead = sizeOf(facts.groups) < total && troubled < degraded ? 'At least ' : '';
  const isRestoreAwaited = waitingIds(facts.cluster).length > 0 && unreachableIds(facts.cluster).length === 0;
  return Object.entries(WAITS_FOR).flatMap(([reason, what]) => {
    const waiting = facts.groups.filter((group) => group.reason === reason);
    if (waiting.length === 0) return [];
    const ends = waiting.flatMap((group) => endsOfWait(group, facts)).filter(Number.isFinite);
    const lastMs = ends.reduce((last, ms) => Math.max(last, ms), nowMs);
    const upTo = lastMs - earliest(ends) > SAME_END_MS ? 'up to ' : '';
    const when = lastMs > nowMs ? `, ${upTo}${describeTime(lastMs - nowMs, nowMs, ' more')}` : '';
    return `${lead}${countOf(sizeOf(waiting), 'timeline waits', 'timelines wait')} for ${reason === 'WaitingForWitnesses' && isRestoreAwaited ? 'a pod that runs restore' : what}${when}.`;
  });
}

function endsOfWait(
  { reason, example, lostSinceMs, lastLostMs, recoveries }: TimelineGroup,
  { cluster }: ClusterFacts,
): number[] {
  if (reason === 'RetryBackoff') return recoveries.map(({ recovery }) => Date.parse(recovery.nextAttemptAt ?? ''));
  // No default is needed here, because the API server has filled it in on the cluster's spec.
  const period = example.spec.recovery?.gracePeriod ?? cluster.spec.recovery?.gracePeriod;
  return reason === 'GracePeriod' && period !== undefined
    ? [lostSinceMs, lastLostMs].map((ms) => ms + durationMsOf(period))
    : [];
}

function earliest(timesMs: readonly number[]): number {
  return timesMs.reduce((first, ms) => (ms < first ? ms : first), Number.POSITIVE_INFINITY);
}

/** Rounds an estimate of two minutes or more to whole minutes. */
function rounded(durationMs: number): number {
  return durationMs < 120_000 ? durationMs : Math.round(durationMs / 60_000) * 60_000;
}

const DAY_MS = 86_400_000;

/** `12m (12:14 UTC)` */
function describeTime(leftMs: number, nowMs: number, suffix = ''): string {
  const age = formatAge(Math.max(1_000, leftMs)) + suffix;
  return leftMs < 60_000 || leftMs >= DAY_MS ? age : `${age} (${formatTimestamp(nowMs + leftMs).slice(11, 16)} UTC)`;
}
