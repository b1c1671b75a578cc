import { assertNever } from '../../base/assert.ts';
import { type Clock, formatTimestamp } from '../../base/clock.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { Observation } from '../../domain/observation.ts';
import { retryDelayMs } from '../../domain/recovery/recovery-policy.ts';
import { readTooEarly } from '../../domain/replicas/replica-state.ts';
import { UNLOADABLE_RETRY_MS } from '../state/losses.ts';
import type { RecoveryTask } from '../recoveries/recovery-task.ts';
import { recoveryEntry, historyEntryOf } from './status.ts';
import type { ReconcileContext } from './steps.ts';

/**
 * The reconcile that follows a recovery reuses the replica statuses that the recovery has read, if they are at most this old. Reading them
 * again would gain little, because a safekeeper's response can itself take this long to arrive.
 */
const READS_AGE_MAX_MS = 2_000;

/**
 * The replicas' statuses from the last read of a successful recovery. Undefined unless that read covered all safekeepers in `ids`. The next
 * reconcile reuses these statuses, so that a healed timeline is not read twice.
 */
export function lastReads(
  ended: RecoveryTask | undefined,
  ids: readonly SafekeeperId[],
  judgedAtMs: number,
  clock: Pick<Clock, 'monotonicMs'>,
): Observation | undefined {
  if (ended?.result?.kind !== 'Recovered') return undefined;
  const { reads } = ended.result;
  // Do not reuse the recovery's reads if the WAL grew during the copy. The recipient was read after the copy and the other members before
  // it, so the other members would seem to lack WAL.
  if (readTooEarly(reads).length > 0) return undefined;
  // Do not reuse the recovery's reads if they are older than the last reconcile's reads. Their LSNs may be lower, so the replicas would
  // seem to have lost WAL.
  const sinceMs = Math.max(judgedAtMs, clock.monotonicMs() - READS_AGE_MAX_MS);
  return ids.every((id) => (reads.get(id)?.startedMs ?? Number.NEGATIVE_INFINITY) >= sinceMs) ? reads : undefined;
}

/**
 * If the timeline's recovery has ended, notes its result and returns its task. The result goes into the list of past recoveries
 * (`status.history`), and decides when the next attempt may start.
 */
export function takeRecoveryResult({
  tracking,
  record,
  clock,
}: Pick<ReconcileContext, 'tracking' | 'record' | 'clock'>): RecoveryTask | undefined {
  const { task } = tracking;
  if (task?.result === undefined) return undefined;
  const { result, intent, attempt } = task;
  tracking.endTask(historyEntryOf(task, clock.wallTimeMs()));
  const { recipient } = intent;
  switch (result.kind) {
    case 'Recovered':
      tracking.noteFailure(undefined);
      return task;
    case 'NotLoaded': {
      const loss = record.losses.get(recipient);
      const unloadableUntilMs = clock.monotonicMs() + UNLOADABLE_RETRY_MS;
      if (loss !== undefined)
        record.learn({ losses: new Map(record.losses).set(recipient, { ...loss, unloadableUntilMs }) });
      return task;
    }
    case 'Discarded':
    case 'Failed': {
      if (result.kind === 'Failed' && result.promised !== undefined) {
        // The failed copy may have left an incomplete replica on the recipient. Remember the WAL position that the copy should have
        // reached, so that the replica does not count as intact until it gets there.
        const { baseline, replicas } = record.positions;
        record.learn({ positions: { baseline, replicas: new Map(replicas).set(recipient, result.promised) } });
      }
      if (result.kind === 'Failed' && result.reason === 'TimelineDeleted')
        record.learnDeletion([recipient], 'Safekeeper');
      // Check the disks again before the next attempt, because the donor's disk may have caused the failure.
      tracking.disks.expire();
      // Back off before the next attempt, even if the recovery was merely `Discarded` because its plan was out of date. That can happen
      // repeatedly, and each attempt may raise the members' term.
      const count = result.kind === 'Discarded' && result.isByApiServer === true ? Math.max(1, attempt - 1) : attempt;
      const delayMs = retryDelayMs(count);
      tracking.noteFailure({
        count,
        nextAttemptAtMs: clock.monotonicMs() + delayMs,
        reason: result.kind === 'Failed' ? result.reason : 'RecoveryFailed',
        message: result.message,
        entry: { ...recoveryEntry(task), attempt: count, nextAttemptAt: formatTimestamp(clock.wallTimeMs() + delayMs) },
      });
      return task;
    }
    // These two results are not failures, so they cause no backoff and no new check of the disks. An `Overtaken` recovery stopped before
    // its pull, for example because it had waited too long for other pulls. It is simply planned and queued again.
    case 'Overtaken':
    case 'Cancelled':
      return task;
    default:
      return assertNever(result);
  }
}
