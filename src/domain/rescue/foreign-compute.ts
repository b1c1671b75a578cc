import type { ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { beginsEarlier, hasWal, latestOf, relate, soundEnd } from '../history/history.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { Term, TermLsn } from '../term.ts';
import type { PageserverAnswer } from './pageserver.ts';
import { reachesPageserver } from '../replicas/pageserver-position.ts';
import { differsFromPageserver, hasFed } from '../history/ingested.ts';

// Recognizes a compute that has started on outdated replicas, and so writes WAL that differs from the pageserver's. The code calls such a
// compute *foreign*. A rescue must not let it write to the new replicas.

export interface Evidence extends Pick<PlanInput, 'memory' | 'recorded' | 'baseline' | 'ingested' | 'nowMs'> {
  /** The replicas, as `planRecovery` has judged them. */
  readonly replicas: readonly Replica[];
  readonly pageserver: PageserverAnswer;
  /** Time in ms for which the pageserver's position has been the same. */
  readonly positionUnmovedMs: number;
}

/** If a replica's WAL has not grown for this long, its compute is assumed to have no more WAL to send to it. */
export const REFILL_STALL_MS = 5_000;

/**
 * The term of a compute that has started on outdated replicas, and so confirms commits that no pageserver reads. Any of three signs reveals
 * such a compute. Its log contradicts the baseline. Or it has nothing more to send, although its replicas are behind the pageserver. Or the
 * pageserver's last commit differs from what the compute's log has at that LSN.
 */
export function foreignTermOf(input: Evidence): Term | undefined {
  const { baseline, replicas, pageserver } = input;
  const logs = replicas.flatMap(({ status }) => (status !== undefined && hasWal(status) ? status : []));
  // If a compute has replaced known WAL, the baseline already describes the new history. Logs that continue that baseline do not count as
  // contradicting it, even if they reuse a term number of the replaced history.
  const followed =
    baseline?.replacedBytes === undefined ? [] : logs.filter((log) => relate(baseline, log).kind === 'Extension');
  // After a crash, the pageserver can return to the replaced history, by reading it from a disk that still has it.
  const reaching = logs.filter((log) => pageserver.kind === 'Position' && reachesPageserver(log, pageserver));
  const hasReturned =
    reaching.length > 0 &&
    reaching.every((log) => baseline?.replacedBytes !== undefined && beginsEarlier(log, baseline));
  // If the pageserver is back on the replaced history, a new compute may start on the disks that still have that history. Its log can reach
  // the pageserver's position too, but is recognized by having other WAL than the pageserver.
  const unheeded = latestOf(reaching.filter(differsFromPageserver));
  if (hasReturned) return (unheeded ?? latestOf(followed))?.lastLogTerm ?? baseline?.term;
  const contradicts = (log: ReplicaStatus) =>
    baseline !== undefined &&
    relate(baseline, log).kind === 'Other' &&
    soundEnd(baseline, log) < log.flushLsn &&
    !beginsEarlier(log, baseline) &&
    !followed.some(({ lastLogTerm }) => lastLogTerm === log.lastLogTerm);
  // If several computes have started on outdated replicas, return the term of the latest. Only that compute can still be running.
  return latestOf(logs.filter((log) => contradicts(log) || endsBeforePageserver(input, log) || isRejected(input, log)))
    ?.lastLogTerm;
}

/**
 * Carries over the term that the earlier plan attributed to a compute on outdated replicas. That is needed because one sign of such a
 * compute, that its log is behind the pageserver, disappears as it goes on writing. Returns undefined if the pageserver has accepted that
 * term's WAL since, or if no replica ends in that term any more.
 */
export function earlierForeignTerm({ replicas, ingested }: Evidence, earlier: Term | undefined): Term | undefined {
  const logs = replicas.flatMap(({ status }) => status ?? []).filter((log) => log.lastLogTerm === earlier);
  return logs.some((log) => hasFed(log, ingested)) ? undefined : logs[0]?.lastLogTerm;
}

/**
 * Whether the pageserver's WAL differs from a part of this log that the baseline does not cover. That is the part after the baseline's end,
 * or any WAL of a term that is newer than the baseline's.
 */
function isRejected({ baseline }: Evidence, log: ReplicaStatus): boolean {
  const { termHistory = [], sharedCommit } = log;
  const isNew = ({ term, lsn }: TermLsn) => term > (baseline?.term ?? 0n) && lsn <= (sharedCommit?.lsn ?? 0n);
  // Count only a log that continues the baseline. An old log may end in uncommitted WAL that a later term has replaced. That WAL differs
  // from the pageserver's too, but is no sign of a new compute.
  const isAfter =
    baseline !== undefined &&
    relate(baseline, log).kind === 'Extension' &&
    (sharedCommit?.lsn ?? 0n) >= baseline.endLsn;
  return differsFromPageserver(log) && (isAfter || termHistory.some(isNew));
}

function endsBeforePageserver(
  input: Evidence,
  { compute, term, lastLogTerm, peerHorizonLsn, flushLsn }: ReplicaStatus,
): boolean {
  const { pageserver, ingested, replicas, memory, nowMs } = input;
  // A replica is also behind the pageserver while a healthy compute is still sending it missing WAL. Rule that out: such a compute has told
  // the replica a `peer_horizon_lsn` after the replica's end.
  const isLevel = compute === 'Streaming' && lastLogTerm === term && peerHorizonLsn <= flushLsn;
  if (pageserver.kind !== 'Position' || !isLevel) return false;
  // Prefer the pageserver's position from before the replicas were read. On a busy timeline, a position that was read later can be ahead of
  // the replicas even if nothing is wrong.
  const { highestLsn } = ingested ?? pageserver;
  return replicas.every(
    ({ id, status }) =>
      status?.lastLogTerm !== term ||
      (status.flushLsn < highestLsn && unmovedForMs(memory, id, nowMs) >= REFILL_STALL_MS),
  );
}
