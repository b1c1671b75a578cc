import { formatTimestamp } from '../../base/clock.ts';
import { countOf, formatCount } from '../../base/text.ts';
import { durationMsOf } from '../../base/units.ts';
import type { WaitReason } from '../../domain/recovery/plan.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { formatAge } from '../../terminal/quantities.ts';
import { progressOf } from './rates.ts';
import { describeReplacement } from './words.ts';
import type { ViewContext } from './view-context.ts';
import { type Answer, answer, type ClusterFacts } from './answer.ts';
import { sizeOf, type TimelineGroup } from './groups.ts';

/** The pace of a queue is that of the recoveries of this time, if there are enough. */
const PACE_WINDOW_MS = 600_000;
const PACE_SAMPLES_MIN = 3;
/** Losses of one disk are noticed within this time. */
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

/** What is being done, and until when? */
export function answerWork(facts: ClusterFacts, context: ViewContext): Answer {
  const { conditions, replacements = [] } = facts.cluster.status ?? {};
  const moves = replacements.map(
    (each) => `Safekeeper ${each.safekeeper} is replaced by ${each.by}: ${describeReplacement(each)}.`,
  );
  const paused = findCondition(conditions, 'Paused');
  if (paused?.status === 'True') return answer('yellow', 'Paused', paused.message, ...moves);
  const restoring = describeRestoring(facts, context);
  const waits = describeWaits(facts, context.nowMs);
  if (restoring.length > 0) return answer('cyan', 'Restoring', ...restoring, ...waits, ...moves);
  if (waits.length > 0) return answer('yellow', 'Waiting', ...waits, ...moves);
  if (replacements.some(({ copied, timelines }) => copied < timelines)) return answer('cyan', 'Moving', ...moves);
  const reconciling = findCondition(conditions, 'Reconciling');
  if (reconciling?.status !== 'True') return answer('dim', 'Nothing', 'No recovery is running.', ...moves);
  const { reason, message } = reconciling;
  const wait = Object.hasOwn(WAITS_FOR, reason) ? `The operator waits for ${WAITS_FOR[reason]}.` : message;
  return answer('yellow', 'Waiting', wait, ...moves);
}

function describeRestoring({ cluster, groups }: ClusterFacts, context: ViewContext): string[] {
  const running = groups.filter(({ reason }) => reason === 'Pulling' || reason === 'Verifying');
  const queued = groups.filter(({ reason }) => reason === 'Queued');
  const { total = 0, degraded = 0, recovering = 0 } = cluster.status?.timelines ?? {};
  const seen = sizeOf(running) + sizeOf(queued);
  const count = sizeOf(groups) >= total ? seen : Math.max(seen, recovering);
  if (count === 0) return [];
  const copyMs = longestCopyMs(running, context);
  const pacedMs = seen === count ? queueMs([...running, ...queued], groups, context.nowMs) : undefined;
  // A queue does not end before its largest running copy.
  const leftMs =
    (sizeOf(running) === count ? copyMs : undefined) ??
    (pacedMs === undefined ? undefined : Math.max(pacedMs, copyMs ?? 0));
  const troubled = sizeOf(groups.filter(({ severity }) => severity !== 'Redundant'));
  const areAll = (sizeOf(groups) >= total ? troubled : Math.max(troubled, degraded)) <= count;
  const subject = areAll ? 'Done' : count === 1 ? 'This one is done' : 'These are done';
  return [
    `${countOf(count, 'timeline')} to go${queued.length === 0 ? '' : `, ${formatCount(sizeOf(queued))} of them queued`}.`,
    leftMs === undefined
      ? 'The end cannot be estimated.'
      : `${subject} in about ${describeTime(rounded(leftMs), context.nowMs)}.`,
  ];
}

/** Only agents report the progress of a copy. */
function longestCopyMs(running: readonly TimelineGroup[], { rateOf }: ViewContext): number | undefined {
  const times = running
    .flatMap(({ recoveries }) => recoveries)
    .map(({ key, recovery }) => progressOf(recovery, rateOf(key, recovery)).leftMs);
  const isKnown = times.length > 0 && times.length === sizeOf(running);
  return isKnown && times.every((ms) => ms !== undefined) ? times.reduce((a, b) => Math.max(a, b)) : undefined;
}

/** Recoveries from before the loss say nothing about the pace of this queue. */
function queueMs(left: readonly TimelineGroup[], all: readonly TimelineGroup[], nowMs: number): number | undefined {
  const sinceMs = Math.max(nowMs - PACE_WINDOW_MS, earliest(left.map(({ lostSinceMs }) => lostSinceMs)));
  const done = all.flatMap(({ recoveredAtMs }) => recoveredAtMs.filter((ms) => ms >= sinceMs && ms < nowMs));
  return done.length < PACE_SAMPLES_MIN ? undefined : (sizeOf(left) * (nowMs - earliest(done))) / done.length;
}

function describeWaits(facts: ClusterFacts, nowMs: number): string[] {
  const { total = 0, degraded = 0 } = facts.cluster.status?.timelines ?? {};
  const troubled = sizeOf(facts.groups.filter(({ severity }) => severity !== 'Redundant'));
  // Timelines without an object, or outside the selection, may wait as well.
  const lead = sizeOf(facts.groups) < total && troubled < degraded ? 'At least ' : '';
  return Object.entries(WAITS_FOR).flatMap(([reason, what]) => {
    const waiting = facts.groups.filter((group) => group.reason === reason);
    if (waiting.length === 0) return [];
    const ends = waiting.flatMap((group) => endsOfWait(group, facts)).filter(Number.isFinite);
    const lastMs = ends.reduce((last, ms) => Math.max(last, ms), nowMs);
    const upTo = lastMs - earliest(ends) > SAME_END_MS ? 'up to ' : '';
    const when = lastMs > nowMs ? `, ${upTo}${describeTime(lastMs - nowMs, nowMs, ' more')}` : '';
    return `${lead}${countOf(sizeOf(waiting), 'timeline waits', 'timelines wait')} for ${what}${when}.`;
  });
}

function endsOfWait(
  { reason, example, lostSinceMs, lastLostMs, recoveries }: TimelineGroup,
  { cluster }: ClusterFacts,
): number[] {
  if (reason === 'RetryBackoff') return recoveries.map(({ recovery }) => Date.parse(recovery.nextAttemptAt ?? ''));
  // The API server has filled in the default.
  const period = example.spec.recovery?.gracePeriod ?? cluster.spec.recovery?.gracePeriod;
  return reason === 'GracePeriod' && period !== undefined
    ? [lostSinceMs, lastLostMs].map((ms) => ms + durationMsOf(period))
    : [];
}

function earliest(timesMs: readonly number[]): number {
  return timesMs.reduce((first, ms) => (ms < first ? ms : first), Number.POSITIVE_INFINITY);
}

/** An estimate of minutes has no seconds. */
function rounded(durationMs: number): number {
  return durationMs < 120_000 ? durationMs : Math.round(durationMs / 60_000) * 60_000;
}

const DAY_MS = 86_400_000;

/** `12m (12:14 UTC)` */
function describeTime(leftMs: number, nowMs: number, suffix = ''): string {
  const age = formatAge(Math.max(1_000, leftMs)) + suffix;
  return leftMs < 60_000 || leftMs >= DAY_MS ? age : `${age} (${formatTimestamp(nowMs + leftMs).slice(11, 16)} UTC)`;
}
