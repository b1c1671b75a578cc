import { INVALID_LSN, maxLsn, minLsn } from '../lsn.ts';
import { answersOf, type Observation, type ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { beginsEarlier, hasWal, latestOf, relate, soundEnd } from '../history/history.ts';
import { isWitness, type Replica } from '../replicas/replica-state.ts';
import type { Term, TermLsn } from '../term.ts';
import type { PageserverAnswer } from './pageserver.ts';
import { reachesPageserver } from '../replicas/pageserver-position.ts';
import { differsFromPageserver, hasFed, type Ingested } from '../history/ingested.ts';

// Recognizes a compute that has started on outdated replicas, and so writes WAL that differs from the pageserver's. The code calls such a
// compute *foreign*. A rescue must not let it write to the new replicas.

export interface Evidence extends Pick<PlanInput, 'memory' | 'recorded' | 'baseline' | 'ingested' | 'nowMs'> {
  /** The replicas, as `planRecovery` has judged them. */
  readonly replicas: readonly Replica[];
  readonly pageserver: PageserverAnswer;
  /** Time in ms for which the pageserver's position has been the same. */
  readonly positionUnmovedMs: number;
  /**
   * The term of a compute that is suspected of having started on outdated replicas, until {@link isAccepted} clears it. There are two
   * cases:
   * - Replicas have two conflicting histories. The value is the highest term in either history.
   * - The last rescue has refused to let a compute write to the new replicas. The value is that compute's term.
   */
  readonly doubtedTerm?: Term | undefined;
}

/** If a replica's WAL has not grown for this long, its compute is assumed to have no more WAL to send to it. */
export const REFILL_STALL_MS = 5_000;

/**
 * The term of a compute that has started on outdated replicas, and so confirms commits that no pageserver reads. Any of five signs reveals
 * such a compute:
 * - The compute's WAL contradicts the baseline.
 * - The compute has a term that was used twice, and streams to a replica whose WAL differs from the pageserver's.
 * - The compute has sent all its WAL, but the replicas that it writes to are still behind the pageserver.
 * - The pageserver's last commit differs from the record at the same LSN in the compute's WAL.
 * - The compute's term history shows that the replicas which elected it lacked commits of the baseline. Those replicas have been lost
 *   since.
 */
export function foreignTermOf(input: Evidence): Term | undefined {
  const { baseline, replicas, pageserver } = input;
  const logs = replicas.flatMap(({ status }) => (status !== undefined && hasWal(status) ? status : []));
  // A compute may have begun a new history that replaced known commits (`replacedBytes`). The baseline then describes the new history, and
  // `followed` lists the replicas that have it. The terms of their last WAL are trusted: `contradicts` below ignores any replica that ends
  // in one of these terms, even a replica with the old history.
  const followed =
    baseline?.replacedBytes === undefined ? [] : logs.filter((log) => relate(baseline, log).kind === 'Extension');
  // Say that a compute has replaced the timeline's history with a new one, and an old disk still has the old history. After a crash, the
  // pageserver may go back to reading the old history. The sign is that only replicas with the old history reach the pageserver's position.
  const reaching = logs.filter((log) => pageserver.kind === 'Position' && reachesPageserver(log, pageserver));
  const hasReturned =
    reaching.length > 0 &&
    reaching.every((log) => baseline?.replacedBytes !== undefined && beginsEarlier(log, baseline));
  // The pageserver may have left a new history after a crash, and gone back to the old one (`hasReturned`). The compute that wrote the new
  // history then confirms commits that no pageserver reads, so return that compute's term.
  //
  // There is one exception: a further compute may have started on the disks with the old history, and written WAL that differs from the
  // pageserver's. If a replica has such WAL (`unheeded`), return the term of that WAL instead.
  const unheeded = latestOf(reaching.filter(differsFromPageserver));
  if (hasReturned) return (unheeded ?? latestOf(followed))?.lastLogTerm ?? baseline?.term;
  const contradicts = (log: ReplicaStatus) =>
    baseline !== undefined &&
    relate(baseline, log).kind === 'Other' &&
    soundEnd(baseline, log) < log.flushLsn &&
    !beginsEarlier(log, baseline) &&
    !followed.some(({ lastLogTerm }) => lastLogTerm === log.lastLogTerm);
  // If several computes have started on outdated replicas, return the term of the latest. Only that compute can still be running.
  const writing = latestOf(
    logs.filter(
      (log) =>
        contradicts(log) || streamsOtherWal(input, log) || endsBeforePageserver(input, log) || isRejected(input, log),
    ),
  );
  return writing?.lastLogTerm ?? termFromLostVoters(input);
}

/**
 * Detects a compute that has started on outdated replicas, in the case that its term does not give it away, because another compute had the
 * same term. The sign is that the compute streams to a replica (`log`) whose WAL differs from the pageserver's.
 *
 * Two computes can get the same term in two ways:
 * - One was elected on replicas from before the last rescue, and the other on the replicas that the rescue created.
 * - Disks were rolled back, forgot their votes, and elected a second compute in the baseline's term. Here one differing replica is not
 *   enough, because the healthy compute may stream to a rolled-back disk too. All replicas that the compute streams to must differ.
 */
function streamsOtherWal({ baseline, replicas }: Evidence, log: ReplicaStatus): boolean {
  const isWritten = (each: ReplicaStatus) => each.compute === 'Streaming' && each.term === log.lastLogTerm;
  if (baseline === undefined || !differsFromPageserver(log) || !isWritten(log)) return false;
  if (beginsEarlier(log, baseline)) return baseline.replacedBytes === undefined;
  const written = replicas.flatMap(({ status }) => status ?? []).filter(isWritten);
  return log.term === baseline.term && written.every(differsFromPageserver);
}

/**
 * The term of a compute that was elected by outdated replicas which have been lost since. The election still shows, because a running
 * compute writes its term history to every replica that it reaches, even to an empty one.
 *
 * A term begins where the WAL of its voters ended. So look for a term that is newer than the baseline's, and whose start meets two
 * conditions:
 * - It lies before the end of the baseline's commits, so the voters were outdated.
 * - No remaining replica reaches it, so the voters are lost.
 *
 * The first entry of a term history is ignored, because it only marks where the timeline's WAL begins.
 */
function termFromLostVoters({ baseline, replicas }: Evidence): Term | undefined {
  if (baseline === undefined) return undefined;
  const logs = replicas.flatMap(({ status }) => status ?? []);
  const lacksCommits = ({ term, lsn }: TermLsn) =>
    term > baseline.term && lsn < baseline.endLsn && logs.every(({ flushLsn }) => flushLsn < lsn);
  return logs.find(({ termHistory = [] }) => termHistory.slice(1).some(lacksCommits))?.termHistory?.at(-1)?.term;
}

/**
 * Whether the last WAL of this replica may come from the *foreign* compute, the one that started on outdated replicas in `foreignTerm`.
 * That is assumed if the replica's last WAL has that term, with two exceptions:
 * - The replica is intact.
 * - The replica has the pageserver's last commit, while another replica of the same term differs from the pageserver. Two computes then had
 *   this term, and the foreign one wrote the other replica.
 */
export function mayBeForeign({ replicas }: Evidence, replica: Replica, foreignTerm: Term | undefined): boolean {
  const ofTerm = replicas.flatMap(({ status }) => status ?? []).filter((log) => log.lastLogTerm === foreignTerm);
  const isOfTwin = replica.status?.sharedCommit?.continuity === 'Yes' && ofTerm.some(differsFromPageserver);
  return replica.status?.lastLogTerm === foreignTerm && !isWitness(replica) && !isOfTwin;
}

/**
 * Whether copies of this replica could be corrupted by the *foreign* compute, which started on outdated replicas in `foreignTerm`. The
 * danger arises if the replica's last WAL has the same term. That is possible, because rolled-back disks forget their votes, and can elect
 * a second compute in a term. The foreign compute would mistake the copied WAL for its own, and append its different history to it. New,
 * empty replicas (seeds) are safe, because their term history never names `foreignTerm`.
 */
export function invitesForeignCompute({ lastLogTerm }: ReplicaStatus, foreignTerm: Term | undefined): boolean {
  return lastLogTerm === foreignTerm;
}

/**
 * How many bytes of WAL the compute of `foreignTerm` is known to have committed. A rescue's plan shows the number, but leaves it out of the
 * plan's id, because the number grows while that compute runs.
 */
export function foreignBytesOf({ baseline, replicas }: Evidence, foreignTerm: Term | undefined): bigint {
  const logs = replicas.flatMap(({ status }) => status ?? []).filter((log) => log.lastLogTerm === foreignTerm);
  const bytesOf = (log: ReplicaStatus) => {
    const { kind, sharedLsn = INVALID_LSN } = baseline === undefined ? {} : relate(baseline, log);
    const electedLsn = log.termHistory?.find(({ term }) => term === foreignTerm)?.lsn ?? log.flushLsn;
    // The compute's own WAL begins where the replica diverges from the baseline (`sharedLsn`). If that LSN is not known, use the start of
    // the compute's term instead. The count may then be too low, because the compute may have written in earlier terms too: each fence
    // gives it a new term.
    const fromLsn = kind === 'Other' && sharedLsn !== INVALID_LSN ? log.timelineStartLsn : electedLsn;
    return minLsn(log.commitLsn, log.flushLsn) - maxLsn(fromLsn, sharedLsn);
  };
  return logs.map(bytesOf).reduce((most, bytes) => (bytes > most ? bytes : most), 0n);
}

/**
 * The term of a compute that has started on outdated replicas. {@link foreignTermOf} finds that term only while the replicas show signs of
 * the compute. This function also remembers it from the previous plan (`planned`), because the signs can vanish while the compute keeps
 * running. For example, its WAL may grow past the pageserver's position, or its replicas may be lost too.
 *
 * If the replicas show such a compute now, its term replaces the remembered one. That holds even for a lower term, because terms start over
 * on empty disks.
 */
export function knownForeignTerm(input: Evidence, planned: Term | undefined): Term | undefined {
  const stored = planned ?? input.doubtedTerm;
  return foreignTermOf(input) ?? (stored === undefined || isAccepted(input, stored) ? undefined : stored);
}

/**
 * Whether a compute that was suspected of having started on outdated replicas has turned out to be harmless. `term` is the compute's term.
 * The compute is harmless if the pageserver has read WAL of that term.
 *
 * If the suspicion comes from `doubtedTerm`, weaker evidence is enough: a replica has the baseline's whole history, and its last WAL is
 * from `term` or a later term.
 */
function isAccepted({ replicas, ingested, baseline, doubtedTerm }: Evidence, term: Term): boolean {
  const logs = replicas.flatMap(({ status }) => status ?? []);
  if (logs.some((log) => log.lastLogTerm === term && (hasFed(log, ingested) || isComputeProven(log)))) return true;
  if (term !== doubtedTerm || baseline === undefined) return false;
  return logs.some((log) => hasWal(log) && log.lastLogTerm >= term && relate(baseline, log).kind === 'Extension');
}

/**
 * Whether a compute has written new WAL to the replica (`log`), and that WAL differs from the pageserver's. WAL is new if it lies after the
 * baseline's end, or has a later term than the baseline.
 */
function isRejected({ baseline }: Evidence, log: ReplicaStatus): boolean {
  const { termHistory = [], sharedCommit } = log;
  const isNew = ({ term, lsn }: TermLsn) => term > (baseline?.term ?? 0n) && lsn <= (sharedCommit?.lsn ?? 0n);
  // A replica can differ from the pageserver for a harmless reason: it ends in uncommitted WAL that a later term has replaced. To rule that
  // out, count a difference after the baseline's end only if the replica has the baseline's whole history.
  const isAfter =
    baseline !== undefined &&
    relate(baseline, log).kind === 'Extension' &&
    (sharedCommit?.lsn ?? 0n) >= baseline.endLsn;
  return differsFromPageserver(log) && (isAfter || termHistory.some(isNew));
}

/**
 * Whether the connected compute is proven to have the pageserver's history. The proof is that the pageserver has the replica's very last
 * commit, and that this commit is from the compute's term. An earlier commit would prove nothing, because a second compute with the same
 * term may have appended its own WAL after that commit.
 */
function isComputeProven({ compute, term, termHistory, sharedCommit, flushLsn }: ReplicaStatus): boolean {
  const elected = termHistory?.at(-1);
  if (compute !== 'Streaming' || elected?.term !== term) return false;
  return sharedCommit?.continuity === 'Yes' && sharedCommit.lsn >= elected.lsn && sharedCommit.askedLsn >= flushLsn;
}

/**
 * Whether a compute is streaming WAL, although every replica is behind the pageserver. That compute may have started on outdated replicas,
 * or it may be healthy. To tell which, the caller has to compare the replicas' commits with the pageserver's before a rescue is planned.
 * Otherwise {@link endsBeforePageserver} could suspect a healthy compute.
 */
export function mayStreamOtherHistory(observation: Observation, { highestLsn }: Ingested): boolean {
  const logs = answersOf(observation).flatMap(({ status }) => (hasWal(status) ? status : []));
  return logs.some(({ compute }) => compute === 'Streaming') && logs.every(({ flushLsn }) => flushLsn < highestLsn);
}

function endsBeforePageserver(input: Evidence, log: ReplicaStatus): boolean {
  // A compute has probably started on outdated replicas if it is connected and has no more WAL to send, yet its replicas are behind the
  // pageserver. A healthy compute can look the same: if its machine dies, its connection to a lagging replica stays open for minutes. So
  // first rule out a compute that is proven to have the pageserver's history.
  if (isComputeProven(log)) return false;
  const { compute, term, lastLogTerm, peerHorizonLsn, flushLsn } = log;
  const { pageserver, ingested, replicas, memory, nowMs } = input;
  // A replica may be behind the pageserver only because a healthy compute is still sending it the WAL that it has missed. In that case the
  // replica's `peer_horizon_lsn`, which the compute sets, lies after the end of the replica's WAL. Such a replica is no reason for
  // suspicion.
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
