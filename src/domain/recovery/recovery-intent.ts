import { type Fence, isConnected, isElectionUnderWay, servesFence } from './fence.ts';
import { fenceTerm, INITIAL_TERM, maxTerm, type Term, type TermHistory } from '../term.ts';
import type { SafekeeperId, TenantTimelineId } from '../ids.ts';
import { type LogEnd, mostAdvanced } from '../log-position.ts';
import { INVALID_LSN, type Lsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { type Generation, type Membership, witnessBound } from '../membership.ts';
import type { Evidence, ReplicaStatus } from '../observation.ts';
import { isWitness, type Replica, type Witness } from '../replicas/replica-state.ts';

/**
 * How votes and acknowledgements of a lost replica were invalidated. `ByTerms`: by a fence. `ByGrace`: by waiting; this value appears only
 * in statuses that earlier releases have written.
 */
export type Fencing = 'ByTerms' | 'ByGrace';

/** A planned pull. It may only run after `confirmIntent` has allowed it. */
export interface RecoveryIntent {
  readonly recipient: SafekeeperId;
  readonly donor: SafekeeperId;
  readonly members: Members;
  /** A new fence, or an earlier fence that can be reused for this recipient. The new replica gets at least the fence's term. */
  readonly fence: Fence;
  /** Whether an election is running, but has lasted so long that the plan no longer waits for it. */
  readonly duringElection: boolean;
  /** The members whose terms are raised: all that returned a status, whether or not they are witnesses. */
  readonly raised: readonly SafekeeperId[];
  /** The members that were reachable and intact when the copy was planned. They must still be so when the copy begins. */
  readonly witnesses: readonly SafekeeperId[];
  /** End of the planned donor's log. The donor itself is chosen again once the fence is raised. */
  readonly planned: LogEnd;
  readonly snapshotSizeBytes: number;
  /** Whether a person accepted the loss of WAL ("A lost quorum" in docs/internals/recovery.md). */
  readonly forced: boolean;
  /**
   * Set for a copy without a fence. `restore` makes such a copy when the quorum is lost but a compute still streams to the last intact
   * replica (see unfenced-copy.ts). No term is raised then, and `fence.term` is only a term that the intact replicas have already. So a
   * later copy must not reuse `fence` as if it were a real fence.
   */
  readonly isUnfenced?: true;
}

/** A recovery that waits for a person's approval. `makeProposal` says what its id depends on. */
export interface Proposal {
  /** 12 hex digits. */
  readonly id: string;
  readonly recipient: SafekeeperId;
  readonly donor: SafekeeperId;
  readonly generation: Generation;
  readonly members: readonly SafekeeperId[];
  readonly forced: boolean;
  /** How many bytes of committed WAL the donor is known to lack. It is 0 unless the copy needs `force-donor`. */
  readonly walLostBytes: bigint;
  /** The number of connected computes whose walproposer the fence restarts. */
  readonly interrupts: number;
}

/**
 * Whether there are enough witnesses for a safe copy, such as 2 of 3 ("The witness bound" in docs/internals/recovery.md). During a
 * migration, the old members and the new members must each have enough witnesses. A new member that has never had the timeline need not
 * respond, because that member has acknowledged no commit.
 */
export function hasWitnessBound({ sets, unseeded = [] }: Members, witnesses: readonly Replica[]): boolean {
  return sets.every((set) => {
    const idle = set.filter((id) => unseeded.includes(id)).length;
    return countIn(set, witnesses) >= witnessBound(set.length) - idle;
  });
}

/**
 * Whether there would be too few witnesses for a safe copy even if every unreachable member responded. The usual case is that a
 * majority has lost its replicas. During a migration only the old members are counted, because every commit still needs a
 * majority of the old members.
 */
export function isQuorumLost(members: Members, replicas: readonly Replica[]): boolean {
  const possible = replicas.filter(
    ({ state }) => state === 'Present' || state === 'Unreachable' || state === 'Unknown',
  );
  const [current = []] = members.sets;
  return countIn(current, possible) < witnessBound(current.length);
}

/** The highest term of all members that returned a status, whether or not they are witnesses. */
export function highestTerm(replicas: readonly Replica[]): Term {
  return replicas.reduce<Term>((highest, { status }) => maxTerm(highest, status?.term ?? INITIAL_TERM), INITIAL_TERM);
}

export function witnessesOf(replicas: readonly Replica[]): Witness[] {
  return replicas.filter(isWitness);
}

/** The configuration to send with the pull; undefined when the timeline has none. */
export function membershipToSend(intent: RecoveryIntent): Membership | undefined {
  return intent.members.membership.generation === 0 ? undefined : intent.members.membership;
}

/**
 * The replicas that may serve as the donor: those of `witnesses` with the most advanced WAL, sorted by term and commit position. Two
 * preferences narrow the list, each only if some replica meets it:
 * - A compute streams to the replica.
 * - A pull from the replica would include its WAL (see {@link sendsWal}).
 */
export function possibleDonors(witnesses: readonly Witness[]): Witness[] {
  const best = mostAdvanced(witnesses.map((witness) => ({ ...witness.status, id: witness.id, witness })));
  const equals = best.map(({ witness }) => witness);
  const streaming = ifAny(equals, ({ status }) => status.compute === 'Streaming');
  return ifAny(streaming, ({ status }) => sendsWal(status));
}

function ifAny(witnesses: Witness[], fits: (witness: Witness) => boolean): Witness[] {
  const fitting = witnesses.filter(fits);
  return fitting.length === 0 ? witnesses : fitting;
}

/**
 * Whether a pull from this replica would include its WAL. If `horizonLsn` is 0, the safekeeper sends only its control file. The recipient
 * would accept that as a complete replica, and report WAL that it does not have.
 */
export function sendsWal({ horizonLsn, flushLsn, timelineStartLsn }: ReplicaStatus): boolean {
  return horizonLsn !== INVALID_LSN || flushLsn <= timelineStartLsn;
}

/** Whether a storage controller or a rescue has created the timeline, and no compute was elected since. */
export function isUnwritten({
  flushLsn,
  timelineStartLsn,
  termHistory = [],
}: {
  readonly flushLsn: Lsn;
  readonly timelineStartLsn: Lsn;
  readonly termHistory?: TermHistory;
}): boolean {
  return termHistory.length <= 1 && flushLsn === timelineStartLsn && flushLsn !== INVALID_LSN;
}

/** Picks one of the equally good donors by `turn`; see {@link donorTurn}. */
export function chooseDonor(witnesses: readonly Witness[], turn: number): Witness | undefined {
  const donors = possibleDonors(witnesses);
  return donors[turn % donors.length];
}

/**
 * A number that selects one of several equally good donors. It differs between timelines, which spreads the load. It also changes after
 * each failed attempt, so that another donor is tried. The choice does not affect safety, because these donors have the same WAL.
 */
export function donorTurn({ timelineId }: TenantTimelineId, failedAttempts: number): number {
  return Array.from(timelineId).reduce((sum, digit) => sum + Number.parseInt(digit, 16), failedAttempts);
}

/** Input for the choice of a fence; see `PlanInput`. */
interface FenceInput {
  readonly fence: Fence | undefined;
  readonly knownTerm: Term;
  readonly evidence: Pick<Evidence, 'processes'>;
  readonly wallTimeMs: number;
}

/**
 * Chooses the fence (the raised term) for a copy to `recipient`. Reuses the last fence if possible. Otherwise makes a new one, which the
 * copies of all replicas that are lost now can share.
 */
export function chooseFence(
  { fence, evidence, knownTerm, wallTimeMs }: FenceInput,
  replicas: readonly Replica[],
  recipient: SafekeeperId,
): Fence {
  const processOf = (id: SafekeeperId) => {
    const process = evidence.processes.get(id);
    return process === 'NotOffered' ? undefined : process;
  };
  if (fence !== undefined && servesFence(fence, recipient, processOf(recipient), wallTimeMs)) return fence;
  const lost = replicas.flatMap(({ id, state }) => {
    const process = state === 'Lost' || id === recipient ? processOf(id) : undefined;
    return process === undefined ? [] : [[id, process] as const];
  });
  const highest = [knownTerm, fence?.term ?? INITIAL_TERM].reduce(maxTerm, highestTerm(replicas));
  return { term: fenceTerm(highest, wallTimeMs), decidedAtMs: wallTimeMs, lost: new Map(lost) };
}

/** The number of connected computes whose walproposer restarts when these replicas get the fence's term. */
export function interruptedComputes(fence: Fence, replicas: readonly Witness[]): number {
  if (replicas.every(({ status }) => status.term >= fence.term)) return 0;
  return Math.max(0, ...replicas.filter(isConnected).map(({ status }) => status.computes));
}

/** Plans the copy to `recipient`. Undefined when there is no witness to copy from. */
export function makeIntent(
  input: FenceInput & { readonly donorTurn: number },
  members: Members,
  replicas: readonly Replica[],
  recipient: SafekeeperId,
  forced: boolean,
): RecoveryIntent | undefined {
  const witnesses = witnessesOf(replicas);
  const donor = chooseDonor(witnesses, input.donorTurn);
  if (donor === undefined) return undefined;
  return {
    recipient,
    donor: donor.id,
    members,
    fence: chooseFence(input, replicas, recipient),
    duringElection: isElectionUnderWay(witnesses),
    raised: replicas.filter(({ status }) => status !== undefined).map(({ id }) => id),
    witnesses: witnesses.map(({ id }) => id),
    planned: { lastLogTerm: donor.status.lastLogTerm, flushLsn: donor.status.flushLsn },
    snapshotSizeBytes: donor.status.snapshotSizeBytes,
    forced,
  };
}

function countIn(set: readonly SafekeeperId[], replicas: readonly Replica[]): number {
  return replicas.filter(({ id }) => set.includes(id)).length;
}
