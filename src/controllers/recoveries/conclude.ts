import { assertNever } from '../../base/assert.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import { type Lsn, lsn, maxLsn } from '../../domain/lsn.ts';
import { hasAnswered, type Observation, type RecordedReplica } from '../../domain/observation.ts';
import type { Reason } from '../../domain/conditions/reasons.ts';
import { type Confirmation, verifyReplica } from '../../domain/recovery/recovery-confirm.ts';
import type { RecoveryIntent } from '../../domain/recovery/recovery-intent.ts';
import { statusOf } from '../../domain/replicas/replica-state.ts';
import type { WalPlacement } from '../../safekeeper/http-api/debug-dump.ts';
import type { PullResult } from '../../safekeeper/http-api/pull-result.ts';
import { explainLength } from '../../safekeeper/wal/wal-segment.ts';
import { type Observer, readLast } from './replica-reads.ts';
import { ANYWHERE, commandOf } from '../../domain/advice.ts';

/** Result of a recovery. */
export type RecoveryResult =
  | {
      readonly kind: 'Recovered';
      readonly fromLsn: Lsn;
      readonly toLsn: Lsn;
      /** The replicas' statuses. The recipient's is from after the pull, and the others are from the last read before the pull. */
      readonly reads: Observation;
    }
  /** The operator read everything again, and found that the plan was no longer valid. Nothing was pulled, and a new plan is needed. */
  | {
      readonly kind: 'Discarded';
      readonly message: string;
      /**
       * Set if the recovery was discarded because the SafekeeperTimeline or SafekeeperCluster on the API server no longer allows it, or
       * could not be read. That is no fault of a safekeeper, so it does not count as a failed attempt.
       */
      readonly isByApiServer?: true;
    }
  /**
   * The recovery has waited too long for other pulls, or a compute was being elected. Nothing was pulled and nothing is wrong, so the
   * recovery is simply planned again.
   */
  | { readonly kind: 'Overtaken'; readonly message: string }
  /** The recipient already has a directory of this timeline, but could not load the replica in it. */
  | { readonly kind: 'NotLoaded'; readonly message: string }
  | {
      readonly kind: 'Failed';
      readonly reason: Reason;
      readonly message: string;
      /** The WAL position that the new copy must reach before it counts as complete. Set if the copy could not be verified. */
      readonly promised?: RecordedReplica;
    };

export type Confirmed = Extract<Confirmation, { kind: 'Confirmed' }>;

/** A pull that has ended, successfully or not. `pulled` is the recipient's response. */
export interface Copied {
  readonly kind: 'Copied';
  readonly reads: Observation;
  readonly confirmed: Confirmed;
  readonly pulled: PullResult;
}

/** After a pull: how long the operator waits for an unreachable recipient, and the pause between two requests to that recipient. */
const SILENCE_MS_MAX = 30_000;
const ASK_AGAIN_MS = 1_000;

type Verifier = Observer & { readonly intent: RecoveryIntent };

/** Interprets the recipient's response, and checks the restored replica. */
export async function conclude(
  order: Verifier,
  { reads, confirmed, pulled }: Copied,
  onVerify: () => void,
  signal: AbortSignal,
): Promise<RecoveryResult> {
  switch (pulled.kind) {
    case 'Pulled':
    case 'AlreadyExists':
      onVerify();
      return await verify(order, confirmed, reads, signal);
    case 'CreationInProgress':
      return discarded('the recipient is creating the timeline itself');
    case 'ExistsOnDisk':
      return { kind: 'NotLoaded', message: pulled.message };
    case 'Deleted':
      return { kind: 'Failed', reason: 'TimelineDeleted', message: pulled.message };
    case 'NotMember':
    case 'DonorHigherGeneration':
      return { kind: 'Failed', reason: 'GenerationConflict', message: pulled.message };
    case 'DonorStreamBroke':
      return await explainBrokenStream(order, confirmed, pulled.message, signal);
    case 'TooFewAnswers':
    case 'Failed':
      return { kind: 'Failed', reason: 'RecoveryFailed', message: pulled.message };
    default:
      return assertNever(pulled);
  }
}

/**
 * Finds out why the donor stopped sending its copy in the middle of a pull. A donor stops without an error message in three cases:
 * - The donor's WAL ends exactly on a segment boundary, so that the next segment does not exist yet.
 * - There are too many segments to send.
 * - The donor cannot copy its partial segment in remote storage for the recipient.
 */
async function explainBrokenStream(
  order: Verifier,
  { donor }: Confirmed,
  message: string,
  signal: AbortSignal,
): Promise<RecoveryResult> {
  const { flushLsn, horizonLsn, walSegmentSize } = donor.status;
  if (flushLsn % BigInt(walSegmentSize) === 0n) {
    return {
      kind: 'Failed',
      reason: 'DonorAtSegmentBoundary',
      message: `safekeeper ${donor.id} cannot send its copy while its WAL ends exactly on a segment boundary (${message}). Write one more WAL record (for example a checkpoint) on the compute`,
    };
  }
  const positions = { flushLsn, walSegmentSize, remoteConsistentLsn: horizonLsn, backupLsn: horizonLsn };
  const length = explainLength(positions);
  if (length !== undefined) {
    const way = `Stop the safekeeper that needs the copy, and run "${commandOf({ kind: 'RestoreMissing' }, ANYWHERE)}" on its disk`;
    return {
      kind: 'Failed',
      reason: 'RecoveryFailed',
      message: `safekeeper ${donor.id} cannot send its copy (${message}): ${length}. ${way}`,
    };
  }
  const placement = await order.cluster.safekeepers
    .get(donor.id)
    ?.client.walPlacement(order.timeline, signal)
    .catch(() => undefined);
  signal.throwIfAborted();
  const hint = placement === undefined ? '' : explainUploadedPartial(order.timeline, placement);
  return { kind: 'Failed', reason: 'RecoveryFailed', message: `${message}${hint}` };
}

function explainUploadedPartial(timeline: TenantTimelineId, { uploadedPartial, isOffloaded }: WalPlacement): string {
  if (uploadedPartial === undefined) return '';
  const cause = `. If the pull fails again, the likely cause is that remote storage has lost the partial segment ${uploadedPartial}. The donor has to copy that segment for the recipient`;
  const reset = commandOf(
    { kind: 'Request', method: 'POST', rest: '/backup_partial_reset' },
    { ...ANYWHERE, timeline },
  );
  return isOffloaded
    ? `${cause}. If the segment is missing, put it back into remote storage. The donor cannot upload it again, because the timeline is offloaded`
    : `${cause}. If the segment is missing, act while its WAL is still on the donor's disk: have the donor upload the segment again with ${reset}`;
}

async function verify(
  order: Verifier,
  confirmed: Confirmed,
  before: Observation,
  signal: AbortSignal,
): Promise<RecoveryResult> {
  const { recipient } = order.intent;
  const { reads: after, silence } = await readWhenReachable(order, recipient, signal);
  const replica = statusOf(after, recipient);
  const { generation } = order.intent.members.membership;
  const promised: RecordedReplica = { generation, term: confirmed.floor, ...confirmed.expected };
  if (replica === undefined) {
    const message =
      silence === undefined
        ? `safekeeper ${recipient} still does not report the timeline as present after the pull`
        : `safekeeper ${recipient} has received the copy, but is now unreachable: ${silence}`;
    return { kind: 'Failed', reason: 'RecoveryFailed', message, promised };
  }
  const isAsPlanned = verifyReplica(confirmed, replica, undefined) === undefined;
  const { id: donor } = confirmed.donor;
  const donorNow = isAsPlanned ? undefined : statusOf(await readLast(order, donor, [], signal), donor);
  const problem = verifyReplica(confirmed, replica, donorNow);
  if (problem !== undefined) {
    const { lastLogTerm, flushLsn, membership } = replica;
    // The copy has failed verification, so later reconciles must see it as incomplete. They do so as long as it has not reached the LSN in
    // `promised`, so set that LSN past the copy's end. The pull's target LSN is not always high enough: a copy that has reached it still
    // fails if its last term is too old.
    const lacking = maxLsn(promised.flushLsn, lsn(flushLsn + 1n));
    return {
      kind: 'Failed',
      reason: 'RecoveryFailed',
      message: `the restored replica failed verification: ${problem}`,
      promised: { ...promised, generation: membership.generation, lastLogTerm, flushLsn: lacking },
    };
  }
  const reads = new Map([...before, ...after]);
  return { kind: 'Recovered', fromLsn: replica.horizonLsn, toLsn: replica.flushLsn, reads };
}

/**
 * Reads the status of the recipient's replica, and retries for a while if the recipient does not respond. Retrying is worthwhile, because a
 * recipient that restarts, or whose network fails for a moment, still has the copy.
 */
async function readWhenReachable(
  order: Verifier,
  recipient: SafekeeperId,
  signal: AbortSignal,
): Promise<{ readonly reads: Observation; readonly silence: string | undefined }> {
  const deadlineMs = order.clock.monotonicMs() + SILENCE_MS_MAX;
  for (;;) {
    const reads = await readLast(order, recipient, [], signal);
    const answer = reads.get(recipient)?.answer;
    if (answer === undefined || hasAnswered(answer)) return { reads, silence: undefined };
    if (order.clock.monotonicMs() >= deadlineMs) return { reads, silence: answer.problem };
    await order.clock.sleep(ASK_AGAIN_MS, signal);
  }
}

export function discarded(message: string): Extract<RecoveryResult, { kind: 'Discarded' }> {
  return { kind: 'Discarded', message };
}
