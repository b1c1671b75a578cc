import { assertNever } from '../../base/assert.ts';
import { type Clock, formatTimestamp } from '../../base/clock.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { Observation } from '../../domain/observation.ts';
import { retryDelayMs } from '../../domain/recovery/recovery-policy.ts';
import { readTooEarly } from '../../domain/replicas/replica-state.ts';
import { UNLOADABLE_RETRY_MS } from '../state/losses.ts';
import type { RecoveryTask } from '../recoveries/recovery-task.ts';
import { recoveryEntry, recoveryRecord } from './status.ts';
import type { ReconcileContext } from './steps.ts';

/** Age up to which the reads of a recovery serve the next reconcile; a new read may take as long. */
const READS_AGE_MAX_MS = 2_000;

/** Reads of a successful recovery, if they are complete, so that many healed timelines are not read twice. */
export function lastReads(
  ended: RecoveryTask | undefined,
  ids: readonly SafekeeperId[],
  judgedAtMs: number,
  clock: Pick<Clock, 'monotonicMs'>,
): Observation | undefined {
  if (ended?.result?.kind !== 'Recovered') return undefined;
  const { reads } = ended.result;
  // The peers were read before the copy, and the recipient after it: they would seem to lack what it has got since.
  if (readTooEarly(reads).length > 0) return undefined;
  // Positions that are older than the recorded ones would seem to have gone back.
  const sinceMs = Math.max(judgedAtMs, clock.monotonicMs() - READS_AGE_MAX_MS);
  return ids.every((id) => (reads.get(id)?.startedMs ?? Number.NEGATIVE_INFINITY) >= sinceMs) ? reads : undefined;
}

/**
 * Applies the result of a recovery that has ended: its consequences for the next attempt, and its entry in the history.
 */
export function takeRecoveryResult({
  tracking,
  record,
  clock,
}: Pick<ReconcileContext, 'tracking' | 'record' | 'clock'>): RecoveryTask | undefined {
  const { task } = tracking;
  if (task?.result === undefined) return undefined;
  const { result, intent, attempt } = task;
  tracking.endTask(recoveryRecord(task, clock.wallTimeMs()));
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
        // So a replica that came back with less is no witness before it has caught up.
        const { baseline, replicas } = record.positions;
        record.learn({ positions: { baseline, replicas: new Map(replicas).set(recipient, result.promised) } });
      }
      if (result.kind === 'Failed' && result.reason === 'TimelineDeleted')
        record.learnDeletion([recipient], 'Safekeeper');
      // The cause may be on the donor's disk.
      tracking.disks.expire();
      // A discarded plan waits, too: the cause may repeat itself, and each new fence raises terms.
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
    // It keeps its evidence about disks, and queues again.
    case 'Overtaken':
    case 'Cancelled':
      return task;
    default:
      return assertNever(result);
  }
}
