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
  // If a compute has overwritten known WAL (`replacedBytes`), the baseline already describes that compute's new history. `followed` lists
  // the replicas that have the new history. Say that their last WAL is from term 7. The compute of term 7 is then not suspected of writing
  // a wrong history. So `contradicts` below ignores every replica whose last WAL is from term 7, even one that has the old history.
  const followed =
    baseline?.replacedBytes === undefined ? [] : logs.filter((log) => relate(baseline, log).kind === 'Extension');
  // `hasReturned` detects that the pageserver has gone back to a history that a compute had replaced. That can happen after a crash of the
  // pageserver, if an old disk still has the replaced history.
  const reaching = logs.filter((log) => pageserver.kind === 'Position' && reachesPageserver(log, pageserver));
  const hasReturned =
    reaching.length > 0 &&
    reaching.every((log) => baseline?.replacedBytes !== undefined && beginsEarlier(log, baseline));
  // Say that a compute replaced history A with history B, and that the pageserver has since gone back to A (`hasReturned`). No pageserver
  // reads the WAL of B any more, so normally return the term of the compute that wrote B. But a further compute may have started on the
  // disks that have A, and written past the pageserver's position. LSNs do not reveal that compute. So first look for a replica that
  // reaches the pageserver's position with different WAL (`unheeded`), and return its term instead.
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
 * Detects a compute that has started on outdated replicas, and whose term does not give it away, because another compute had the same term.
 * The sign is that the compute streams to a replica (`log`) whose WAL differs from the pageserver's. Two computes can get the same term in
 * two ways:
 * - The replica is from before the last rescue, and another compute has got the same term on the replicas that this rescue created.
 * - Rolled-back disks have forgotten their votes, and have elected a second compute in the baseline's term. But the compute that streams to
 *   such a disk may also be the first one, which has the right history. So in this case, every replica that is being streamed to in this
 *   term must differ from the pageserver.
 */
function streamsOtherWal({ baseline, replicas }: Evidence, log: ReplicaStatus): boolean {
  const isWritten = (each: ReplicaStatus) => each.compute === 'Streaming' && each.term === log.lastLogTerm;
  if (baseline === undefined || !differsFromPageserver(log) || !isWritten(log)) return false;
  if (beginsEarlier(log, baseline)) return baseline.replacedBytes === undefined;
  const written = replicas.flatMap(({ status }) => status ?? []).filter(isWritten);
  return log.term === baseline.term && written.every(differsFromPageserver);
}

/**
 * The term of a compute that was elected by outdated replicas which have been lost since. A running compute writes its term history to
 * every replica that it reaches, even to an empty one, so the election still shows there.
 *
 * Say that the baseline has commits up to 0/400 in term 5. A replica's term history says that term 6 began at 0/300, and no replica's WAL
 * reaches 0/300. The replicas that elected the compute of term 6 then ended at 0/300, so they lacked commits. And they are gone, because no
 * remaining replica reaches 0/300. The first entry of a term history is ignored, because it only marks where the timeline's WAL begins.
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
 * Whether the *foreign* compute, which started on outdated replicas in `foreignTerm`, would go on writing to copies of this replica. Say
 * that this replica's last WAL is from term 5. Rolled-back disks have forgotten their votes, and elected the foreign compute in term 5 too.
 * If the copies now elected the foreign compute, it would mistake their WAL of term 5 for its own, and append its different history to that
 * WAL. Seeds are not in this danger, because their term history never names `foreignTerm`.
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
    // Count the bytes from the LSN at which the replica diverges from the baseline (`sharedLsn`). If that LSN is not known, count from the
    // LSN at which the compute's term began. The count may then be too low, because the same compute may also have written in earlier
    // terms: it gets a new term after each fence.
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
 * Whether the compute of `term`, which was suspected of having started on outdated replicas, has turned out to write the right history.
 * That is the case if the pageserver has read WAL of that term. If the suspicion comes from a conflict or from the last rescue
 * (`doubtedTerm`), it is also enough that the term belongs to the history that the rescue keeps.
 */
function isAccepted({ replicas, ingested, baseline, doubtedTerm }: Evidence, term: Term): boolean {
  const logs = replicas.flatMap(({ status }) => status ?? []);
  if (logs.some((log) => log.lastLogTerm === term && (hasFed(log, ingested) || isComputeProven(log)))) return true;
  if (term !== doubtedTerm || baseline === undefined) return false;
  return logs.some((log) => hasWal(log) && log.lastLogTerm >= term && relate(baseline, log).kind === 'Extension');
}

/**
 * Whether the pageserver's WAL differs from this log in a part that is newer than the baseline. WAL is newer than the baseline if it lies
 * after the baseline's end, or if it was written in a later term than the baseline's.
 */
function isRejected({ baseline }: Evidence, log: ReplicaStatus): boolean {
  const { termHistory = [], sharedCommit } = log;
  const isNew = ({ term, lsn }: TermLsn) => term > (baseline?.term ?? 0n) && lsn <= (sharedCommit?.lsn ?? 0n);
  // A difference after the baseline's end counts only if the log contains the baseline's whole history. A log with only a part of that
  // history may end in uncommitted WAL that a later term has replaced. Such WAL differs from the pageserver's too, but is no sign of a new
  // compute.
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
 * Whether a compute streams to replicas that all end before the pageserver's position. The replicas' commits must then be compared with the
 * pageserver's before a rescue is planned. Without that comparison, {@link endsBeforePageserver} could mistake a healthy compute for one
 * that has started on outdated replicas.
 */
export function mayStreamOtherHistory(observation: Observation, { highestLsn }: Ingested): boolean {
  const logs = answersOf(observation).flatMap(({ status }) => (hasWal(status) ? status : []));
  return logs.some(({ compute }) => compute === 'Streaming') && logs.every(({ flushLsn }) => flushLsn < highestLsn);
}

function endsBeforePageserver(input: Evidence, log: ReplicaStatus): boolean {
  // This function detects a compute that has started on outdated replicas, by this sign: the compute is connected and sends no more WAL,
  // although its replicas are behind the pageserver. But a replica that merely lags looks the same if the machine of a healthy compute has
  // died, because the connection then stays open for minutes. So rule out a compute that is proven to have the pageserver's history.
  if (isComputeProven(log)) return false;
  const { compute, term, lastLogTerm, peerHorizonLsn, flushLsn } = log;
  const { pageserver, ingested, replicas, memory, nowMs } = input;
  // A replica is also behind the pageserver while a healthy compute is still sending the replica its missing WAL. Rule that case out by the
  // replica's `peer_horizon_lsn`: a healthy compute has set it to an LSN after the end of the replica's WAL.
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
