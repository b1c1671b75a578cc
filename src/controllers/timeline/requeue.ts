import { assertNever } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import { isConnected } from '../../domain/recovery/fence.ts';
import { witnessesOf } from '../../domain/recovery/recovery-intent.ts';
import type { Judged, ReconcileContext } from './steps.ts';

/** The interval between reconciles while something is in progress. */
export const PROGRESS_INTERVAL_MS = 5_000;
/**
 * The interval between reconciles when frequent ones would be useless: either the timeline waits for a person, or it will be enqueued
 * anyway when its wait ends.
 */
export const BLOCKED_RECHECK_MS = 30_000;
const AGAIN_MS_MIN = 500;
/**
 * The shortest interval between reconciles while the compute does not stream to a member. The interval is short, because node drains and
 * rollouts are held up until the operator sees that this member receives WAL again.
 */
const DETACHED_MS_MIN = 2_000;
/**
 * After a member was replaced, the operator checks whether the compute's `neon.safekeepers` names the successor. This is the shortest
 * interval between those checks.
 */
const NEW_LIST_MS_MIN = 60_000;
/**
 * The more timelines are waiting, the less often each is reconciled. The interval is at least the number of timelines times this many ms,
 * for example 20 s for 1,000 timelines. That makes at most 50 reads a second.
 */
const POLL_MS_EACH = 20;

/**
 * A timeline's status says `Queued` only after the timeline has been queued for this long. When many timelines queue together, most are
 * restored within this time, and so never need that status write.
 */
const QUEUE_UNREPORTED_MS = 20_000;

/** Whether the timeline has been queued so briefly that its status need not say so yet. */
export function isTransientProgress({ held, waitedMs }: Judged): boolean {
  return held === 'Queued' && waitedMs < QUEUE_UNREPORTED_MS;
}

/**
 * Ends a reconcile, and returns the time in ms until the next one. If the timeline needs no attention, the operator drops its record of
 * work in progress (`Tracking`). From then on, only the periodic checks read the timeline.
 */
export function nextReconcileMs(context: ReconcileContext, judged: Judged): number {
  const { cluster, record, tracking, object, clock } = context;
  const { outcome, verdict, isGone } = judged;
  const isShownBusy = object !== undefined && outcome.kind !== 'Settled' && !cluster.trackings.isCrowded;
  const isBusy = verdict.needsAttention || isShownBusy || tracking.refused !== undefined;
  const isWithinLimit = tracking.task !== undefined || cluster.trackings.freeCount >= 0;
  if (isGone && record.object === undefined) cluster.timelines.remove(record);
  if (!isWithinLimit || cluster.timelines.get(record.name.key) !== record) {
    cluster.abandon(record, 'the timeline is gone');
    return Infinity;
  }
  if (!isBusy) cluster.trackings.end(record, 'nothing is left to do');
  const { replaced, computeHasList } = record.memberFacts;
  const nowMs = clock.monotonicMs();
  const backlogMs = backlogDelayMs(context, judged);
  if (backlogMs !== undefined) cluster.schedule.backlog.add(record.name.key, backlogMs);
  return Math.min(
    verdict.detached === undefined ? Infinity : Math.max(DETACHED_MS_MIN, cluster.trackings.size * POLL_MS_EACH),
    backlogMs === undefined ? pollAfterMs(context, judged, isBusy) : Infinity,
    isGone && outcome.kind === 'Deleting' ? cluster.spec.inventory.intervalMs : Infinity,
    replaced.length > 0 && !computeHasList
      ? Math.max(NEW_LIST_MS_MIN, cluster.timelines.size * POLL_MS_EACH)
      : Infinity,
    (tracking.refused?.againMs ?? Infinity) - nowMs,
    context.resumesAfterMs,
  );
}

function pollAfterMs({ cluster, clock }: ReconcileContext, judged: Judged, isBusy: boolean): number {
  const { outcome, waitedMs } = judged;
  const againMs = isTransientProgress(judged)
    ? QUEUE_UNREPORTED_MS - waitedMs
    : isBusy
      ? againAfterMs(outcome, clock)
      : Infinity;
  return Math.max(againMs, Math.min(cluster.trackings.size * POLL_MS_EACH, idleForMs(outcome, clock.monotonicMs())));
}

/**
 * When very many timelines have lost a replica, those without a compute wait for their recovery in the `Backlog`, where they are rarely
 * read. For such a timeline, this returns the delay in ms before its next reconcile. Undefined for any other timeline.
 */
function backlogDelayMs(
  { cluster, rescue, clock }: ReconcileContext,
  { outcome, held, planned: { replicas } }: Judged,
): number | undefined {
  if (!cluster.trackings.isMassLoss) return undefined;
  const witnesses = witnessesOf(replicas);
  if (rescue !== undefined || witnesses.length !== replicas.length - 1 || witnesses.some(isConnected)) return undefined;
  if (held === 'Queued') return BLOCKED_RECHECK_MS;
  const isInGracePeriod = outcome.kind === 'Wait' && outcome.reason === 'GracePeriod';
  return isInGracePeriod ? Math.max(AGAIN_MS_MIN, outcome.untilMs - clock.monotonicMs()) : undefined;
}

/**
 * The time in ms for which the timeline will only wait, either in the queue of recoveries or for the end of the grace period. Reconciles
 * can be rare in that time, because they would only refresh the status. A change in a scan, or the timeline's turn in the queue, still
 * triggers a reconcile.
 */
function idleForMs(outcome: Outcome, nowMs: number): number {
  if (outcome.kind === 'Queued') return Infinity;
  return outcome.kind === 'Wait' && outcome.reason === 'GracePeriod' ? outcome.untilMs - nowMs : 0;
}

/** Time in ms until the next reconcile after this outcome, unless something happens before. */
export function againAfterMs(outcome: Outcome, clock: Pick<Clock, 'monotonicMs'>): number {
  switch (outcome.kind) {
    case 'Settled':
      return Math.max((outcome.untilMs ?? Infinity) - clock.monotonicMs(), AGAIN_MS_MIN);
    case 'Wait': {
      // Do not apply the minimum delay to the retry of a failed recovery. A compute's commits may be waiting for that recovery, and the
      // retry must then come very soon.
      const waitMs = Math.max(
        outcome.untilMs - clock.monotonicMs(),
        outcome.reason === 'RetryBackoff' ? 0 : AGAIN_MS_MIN,
      );
      if (outcome.reason === 'Migrating' || outcome.reason === 'Rescuing') return waitMs;
      // If the wait ends soon, do not reconcile before its end. Many timelines may be waiting at once, and each extra
      // reconcile reads all replicas.
      return waitMs <= 2 * PROGRESS_INTERVAL_MS ? waitMs : PROGRESS_INTERVAL_MS;
    }
    case 'Blocked':
      // Reconcile often while a replica lacks WAL that it once had (it is hollow). The status may be asking a person to stop that replica's
      // safekeeper, and must withdraw this advice as soon as a compute begins to send the missing WAL.
      return outcome.reason === 'ReplicaHollow' ? PROGRESS_INTERVAL_MS : BLOCKED_RECHECK_MS;
    case 'Deleting':
    case 'Retired':
    case 'Propose':
    case 'Problem':
    // A timeline that waits for other recoveries needs no shorter interval, because it is reconciled at once when its turn comes.
    case 'Queued':
      return BLOCKED_RECHECK_MS;
    case 'Observing':
    case 'Pulling':
    case 'Verifying':
    case 'Failed':
      return PROGRESS_INTERVAL_MS;
    default:
      return assertNever(outcome);
  }
}
