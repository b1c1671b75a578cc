import { findContradiction, withAllMembers } from './by-baseline.ts';
import { acceptLog, type Baseline, withReplacedEnd } from '../history/baseline.ts';
import { baselineForLoss, withOwedLsn } from './forgotten-commits.ts';
import { hasWal, latestOf, type Log, PAGE_HEADER_BYTES_MAX, relate } from '../history/history.ts';
import { unseenForkOf } from '../history/joined.ts';
import { withAgreedShards } from '../history/shards.ts';
import { deletersOf } from '../members/deletion.ts';
import { type SafekeeperId, sortedIds } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import { areMajority, INVALID_GENERATION } from '../membership.ts';
import type { RecordedReplica } from '../observation.ts';
import type { Plan, PlanInput } from '../recovery/plan.ts';
import { isSurvivorDecision } from '../recovery/proposal.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import type { Planned } from '../recovery/recovery-plan.ts';
import { dependsOnMemory, type Ingested } from '../history/ingested.ts';
import type { Replica, ReplicaStateKind } from './replica-state.ts';
import { INITIAL_TERM, maxTerm, termAbove } from '../term.ts';

// The facts that the operator remembers about a timeline from earlier reads of its replicas. Safety depends on all of these facts, so they
// are stored, and survive a restart of the operator.

type Ids = readonly SafekeeperId[];

/** What is known about a timeline's members. Most timelines of a cluster have the same values here. */
export interface MemberFacts {
  /** The timeline's members; empty while they are not known. */
  readonly members: Ids;
  /** The list of members from the last time that every member had a replica. */
  readonly membersWhenWhole: Ids;
  /**
   * The safekeepers that may have, or may have lost, a replica: the members at the last time that no replica was missing, and every
   * safekeeper that has reported a replica since. Safekeepers that have left the timeline are removed.
   */
  readonly holders: Ids;
  /** Whether the timeline has a membership configuration. */
  readonly isConfigured: boolean;
  readonly deletedOn: Ids;
  /**
   * Whether the storage controller has reported that the timeline is deleted. The operator stores this, because the controller cannot
   * report the deletion any more once the tenant is detached.
   */
  readonly isDeletedAtController: boolean;
  /**
   * Whether a rescue that creates new replicas without WAL (seeds) is planned or under way. Such a rescue first removes the old replicas.
   * Their safekeepers then respond "deleted", although the timeline was not deleted.
   */
  readonly needsSeeds: boolean;
  /**
   * Whether a rescue with seeds has begun and not ended. Such a rescue removes the old replicas, so their safekeepers respond "deleted"
   * although the timeline still exists. `status.rescue` shows the rescue too, but is gone if somebody deletes the SafekeeperTimeline
   * halfway. This field then keeps the operator from believing those responses.
   */
  readonly isHalfSeeded: boolean;
  /**
   * Whether a compute may have been elected by replicas that lack commits, at some point since the timeline last had a quorum. The operator
   * stores this possibility, because it may never see that compute. The compute can keep running even after the replicas that elected it
   * are lost.
   */
  readonly hadOutdatedVoters: boolean;
  /** The members whose replica was last seen to be hollow. Likewise, `damaged` lists those whose replica was last seen to be damaged. */
  readonly hollow: Ids;
  readonly damaged: Ids;
  /** Members that were replaced, or are being replaced. */
  readonly replaced: Ids;
  /** Whether the successors of the `replaced` members have received the timeline. Stays true if they lose it later. */
  readonly hasMoved: boolean;
  /**
   * Whether the compute knows the new members. Either the compute was seen connected to the successors, or the storage controller has sent
   * the compute the new list.
   */
  readonly computeHasList: boolean;
}

/**
 * The stored position of a member's replica. When a replica is lost, only its commit position is kept. Its term and the end of its WAL are
 * dropped, so that they are not compared with those of the replica that replaces it.
 */
export type KnownPosition = RecordedReplica | Pick<RecordedReplica, 'commitLsn'>;

/** The facts that change with every commit. */
export interface Positions {
  readonly baseline: Baseline | undefined;
  readonly replicas: ReadonlyMap<SafekeeperId, KnownPosition>;
}

export const NO_MEMBER_FACTS: MemberFacts = {
  members: [],
  membersWhenWhole: [],
  holders: [],
  isConfigured: false,
  deletedOn: [],
  isDeletedAtController: false,
  needsSeeds: false,
  isHalfSeeded: false,
  hadOutdatedVoters: false,
  hollow: [],
  damaged: [],
  replaced: [],
  hasMoved: false,
  computeHasList: false,
};
export const NO_POSITIONS: Positions = { baseline: undefined, replicas: new Map() };

const NO_WAL: RecordedReplica = {
  generation: INVALID_GENERATION,
  term: INITIAL_TERM,
  lastLogTerm: INITIAL_TERM,
  flushLsn: INVALID_LSN,
};

/** Converts the stored facts into the input of `planRecovery`. */
export function recall(
  { hollow }: MemberFacts,
  { baseline, replicas }: Positions,
): Pick<PlanInput, 'recorded' | 'baseline' | 'committedLsn'> {
  const recorded = new Map<SafekeeperId, RecordedReplica>();
  let committedLsn = maxLsn(baseline?.endLsn ?? INVALID_LSN, baseline?.owedLsn ?? INVALID_LSN);
  for (const [id, position] of replicas) {
    if ('term' in position) recorded.set(id, position);
    else if (isOwed(position, baseline)) recorded.set(id, { ...NO_WAL, commitLsn: position.commitLsn });
    committedLsn = maxLsn(committedLsn, position.commitLsn ?? INVALID_LSN);
  }
  for (const id of hollow) recorded.set(id, { ...(recorded.get(id) ?? NO_WAL), isHollow: true });
  return { recorded, baseline, committedLsn };
}

/** Updates the stored facts about the members from the latest read of the replicas. The facts about replacements are not changed here. */
export function learnMemberFacts(before: MemberFacts, planned: Planned): MemberFacts {
  const { plan, members, replicas } = planned;
  const idsOf = (fits: (replica: Replica) => boolean) => replicas.filter(fits).map(({ id }) => id);
  const hasGeneration = (members?.membership.generation ?? 0) > 0;
  const isWhole = members !== undefined && plan.kind === 'Settled';
  const deletedOn = isWhole ? [] : deletersOf(before.deletedOn, members, replicas);
  const hasLeft = (id: SafekeeperId) =>
    deletedOn.includes(id) ||
    members?.former?.includes(id) === true ||
    (hasGeneration && members?.all.includes(id) === false);
  const holders = [...before.holders, ...idsOf(({ status }) => status !== undefined)].filter((id) => !hasLeft(id));
  // A replica whose safekeeper does not respond keeps its last state.
  const still = (kind: ReplicaStateKind, known: Ids) =>
    idsOf(({ id, state }) => state === kind || (known.includes(id) && state !== 'Present' && !isGone(state)));
  return {
    ...before,
    // Once a member was replaced, keep the last known list of members whenever the current list cannot be determined. Somebody may change
    // `spec.replace` to name a second successor. Only the stored list then shows that the first successor is a member.
    members: members?.all ?? (before.replaced.length > 0 ? before.members : []),
    membersWhenWhole: isWhole ? members.all : hasGeneration ? [] : before.membersWhenWhole,
    holders: isWhole ? members.all : sortedIds(holders),
    isConfigured: hasGeneration || (before.isConfigured && !isWhole),
    deletedOn,
    isDeletedAtController: before.isDeletedAtController && deletedOn.length > 0,
    hadOutdatedVoters: hadOutdatedVoters(before, planned),
    hollow: still('Hollow', before.hollow),
    damaged: still('Damaged', before.damaged),
  };
}

/**
 * Whether a compute may have been elected by replicas that lack commits. Once true, the result stays true until enough intact replicas have
 * WAL again. A rescue's seeds do not count while they are empty, because that compute can still connect to them long after the rescue.
 */
function hadOutdatedVoters(before: MemberFacts, { members, replicas, baseline }: Planned): boolean {
  if (members === undefined) return before.hadOutdatedVoters;
  const written = replicas.filter(({ status }) => status !== undefined && hasWal(status));
  if (hasWitnessBound(members, witnessesOf(written))) return false;
  const voters = replicas.flatMap(({ id, status }) => (status === undefined ? [] : id));
  const isAnyOutdated = written.some((each) => isOutdated(each, baseline));
  return before.hadOutdatedVoters || (areMajority(voters, members.sets) && isAnyOutdated);
}

/**
 * Whether the replica lacks known commits, or may have other WAL in their place. Normally such a replica is hollow. But a replica has only
 * one state, so a damaged replica that is also outdated counts merely as damaged. It votes in elections all the same.
 */
function isOutdated({ state, status }: Replica, baseline: Baseline | undefined): boolean {
  if (state !== 'Damaged' || status === undefined || baseline === undefined) return state === 'Hollow';
  const lacksOwed = status.flushLsn < (baseline.owedLsn ?? INVALID_LSN);
  return lacksOwed || (findContradiction(baseline, status) ?? unseenForkOf(baseline, status)) !== undefined;
}

/**
 * The end of the committed WAL that a member had when it was last read. The commit position that the member reported may be too low,
 * because a safekeeper forgets the latest value when it restarts. So if the member's last WAL was written in the baseline's term, all of
 * the member's WAL up to the baseline's end counts as committed.
 */
export function committedOn(known: KnownPosition | undefined, baseline: Baseline | undefined): Lsn | undefined {
  if (known === undefined || !('term' in known) || known.lastLogTerm !== baseline?.term) return known?.commitLsn;
  return maxLsn(known.commitLsn ?? INVALID_LSN, minLsn(known.flushLsn, baseline.endLsn));
}

/**
 * How far a pageserver can read the timeline. A safekeeper serves only WAL that it knows to be committed. After a crash it still has its
 * WAL, but does not know that the last part is committed until a compute is elected again.
 */
export function readableLsn({ baseline, replicas }: Positions): Lsn {
  const commits = [...replicas.values()].map(({ commitLsn = INVALID_LSN }) => commitLsn);
  return minLsn(baseline?.endLsn ?? INVALID_LSN, commits.reduce(maxLsn, INVALID_LSN));
}

/** Updates the baseline and the replicas' stored positions from the latest read of the replicas. */
export function learnPositions(
  before: Positions,
  planned: Planned,
  wallTimeMs: number,
  { givenUpLsn, ingested }: { readonly givenUpLsn?: Lsn; readonly ingested?: Ingested | undefined } = {},
): Positions {
  const { plan, replicas } = planned;
  const witnesses = witnessesOf(replicas);
  const kept = forcedLog(planned);
  const stored = planned.baseline ?? baselineForLoss(replicas, ingested);
  const read = stored === undefined ? undefined : withOwedLsn(stored, replicas, planned.owedLsn);
  const next = kept === undefined ? read : acceptLog(planned.baseline, kept, wallTimeMs);
  const withPast = (latest: Baseline) => {
    const replaced = withReplacedEnd(before.baseline, latest, givenUpLsn);
    return withAgreedShards(before.baseline, replaced, plan.kind === 'Settled' ? ingested : undefined);
  };
  const baseline = next === undefined ? undefined : withPast(next);
  const positionOf = ({ id, state, status }: Replica): KnownPosition => {
    const known = before.replicas.get(id) ?? {};
    const hadLsn = committedOn(known, before.baseline);
    // If a person has given up commits, lower the commit position that is stored for a lost replica. The new replica in its place need
    // not have those commits.
    const isGivenUp = kept !== undefined && hadLsn !== undefined;
    if (isGone(state)) return { commitLsn: isGivenUp ? minLsn(hadLsn, kept.commitLsn) : hadLsn };
    if (status === undefined) return known;
    if (state === 'Hollow' && 'term' in known) return positionOfHollow(known, status, baseline);
    const { membership, term, lastLogTerm, flushLsn } = status;
    const commitLsn = keptCommit(baseline, status);
    const owedLsn = state === 'Hollow' && isOwed(known, baseline) ? known.commitLsn : INVALID_LSN;
    return { generation: membership.generation, term, lastLogTerm, flushLsn, commitLsn: maxLsn(commitLsn, owedLsn) };
  };
  // Forget the baseline of a deleted timeline, because the timeline may be created again on purpose.
  const isDeleted = replicas.some(({ state }) => state === 'Deleted') && replicas.every(({ state }) => isGone(state));
  const isWhole = plan.kind === 'Settled' && baseline !== undefined;
  return {
    baseline: isDeleted ? undefined : isWhole ? withAllMembers(baseline, witnesses) : baseline,
    replicas: new Map(replicas.map((replica) => [replica.id, withOwed(positionOf(replica), replica, planned)])),
  };
}

/**
 * The position to store for a hollow replica: the one from before it lost WAL. If its current, lower position were stored, the replica
 * would look healthy at the next read, which compares it with the stored position.
 *
 * There is one exception. After the timeline has switched to a new history, the replicas of that history count as hollow until a person's
 * decision is carried out. A compute may go on committing on them meanwhile. Those commits are stored, so that `restore` notices if such a
 * replica is rolled back.
 */
function positionOfHollow(known: RecordedReplica, log: Log, baseline: Baseline | undefined): RecordedReplica {
  if (baseline?.replacedBytes === undefined || !hasWal(log)) return known;
  const { kind, sharedLsn } = relate(baseline, log);
  return kind === 'Other' ? known : { ...known, commitLsn: maxLsn(known.commitLsn ?? INVALID_LSN, sharedLsn) };
}

/**
 * The commit position to store for a replica, without the commits that a person has given up. The replica may still have those commits
 * until it is repaired. If the stored position included them, the repaired replica would seem to have lost commits, and look hollow.
 */
function keptCommit(baseline: Baseline | undefined, log: Log): Lsn {
  if (baseline?.decidedLsn === undefined) return log.commitLsn;
  const { kind, sharedLsn } = relate(baseline, log);
  return kind === 'Other' && sharedLsn < baseline.decidedLsn ? minLsn(log.commitLsn, sharedLsn) : log.commitLsn;
}

/**
 * Keeps a replica hollow if it has caught up with the baseline, but still lacks commits that are known to lie after the baseline's end. Say
 * that the replica and the baseline end at 0/300, but the pageserver has read up to 0/400 (`owedLsn`). Then 0/400 is stored as the
 * replica's commit position, and the replica stays hollow until its WAL reaches 0/400. If the replica ends before 0/300, its stored
 * position does not change.
 *
 * If a person gives up the missing WAL with `force-donor`, the stored commit position goes back to the baseline's end.
 */
function withOwed(known: KnownPosition, { state, status }: Replica, planned: Planned): KnownPosition {
  if (!('term' in known)) return known;
  const { owedLsn = INVALID_LSN, baseline } = planned;
  const { commitLsn = INVALID_LSN } = known;
  const endLsn = baseline?.endLsn ?? INVALID_LSN;
  if (isForced(planned.plan))
    return commitLsn > maxLsn(known.flushLsn, endLsn) ? { ...known, commitLsn: endLsn } : known;
  if (state !== 'Hollow' || status === undefined || owedLsn <= commitLsn) return known;
  const { lastLogTerm, flushLsn } = status;
  return hasWal(status) && flushLsn >= endLsn ? { ...known, lastLogTerm, flushLsn, commitLsn: owedLsn } : known;
}

/** If a person has allowed a copy with `force-donor`, the witness's log from which the timeline goes on. Otherwise undefined. */
export function forcedLog({ plan, replicas }: Planned): Log | undefined {
  return isForced(plan) ? latestOf(witnessesOf(replicas).map(({ status }) => status)) : undefined;
}

/**
 * Whether the plan is a copy that a person has allowed with `force-donor`. A rescue's copy does not count, because a rescue sets the
 * baseline itself.
 */
function isForced(plan: Plan): boolean {
  const isRepair = 'repair' in plan && plan.reason === 'ReplicaSealed';
  const decision =
    plan.kind === 'Pull' && plan.intent.forced ? plan.approvedBy : isRepair ? plan.repair?.acceptedLoss : undefined;
  return decision !== undefined && !isSurvivorDecision(decision);
}

/** Builds a baseline from its stored fields. Undefined if a required field is missing. */
export function completeBaseline(fields: Partial<Baseline>, replicas: Iterable<KnownPosition>): Baseline | undefined {
  const { startLsn, commitLsn, generation, endLsn, term, terms = [], readAtMs = 0 } = fields;
  if (startLsn === undefined || commitLsn === undefined || generation === undefined) return undefined;
  if (endLsn === undefined || term === undefined) return migrateBaseline({ startLsn, commitLsn, generation }, replicas);
  return { ...fields, startLsn, commitLsn, generation, endLsn, term, terms, readAtMs };
}

/**
 * Completes a baseline that an earlier release of the operator stored without terms. The baseline's `endLsn` becomes the highest commit
 * that is stored for any replica.
 */
export function migrateBaseline(
  stored: Pick<Baseline, 'startLsn' | 'commitLsn' | 'generation'>,
  replicas: Iterable<KnownPosition>,
): Baseline {
  const read = [...replicas].filter((position) => 'term' in position);
  const endLsn = read.reduce((far, { commitLsn = far }) => maxLsn(far, commitLsn), stored.commitLsn);
  // Without any stored position, the baseline's last term is unknown. Use the highest possible term then. With a lower one, a replica's own
  // term could be mistaken for a later election that has overwritten the baseline's WAL.
  const term =
    read.length === 0 ? termAbove(INITIAL_TERM, 2n ** 64n) : read.map((each) => each.lastLogTerm).reduce(maxTerm);
  return { ...stored, endLsn, term, terms: [], readAtMs: 0 };
}

/**
 * Whether the pageserver's position fits what is stored about the replicas. If not, the operator has to read the replicas again. The
 * position fits if all of these hold:
 * - The last known WAL of every replica reaches the pageserver's position.
 * - The pageserver has all known commits, and the WAL up to every branch point.
 * - The pageserver has read and uploaded the WAL up to the LSN at which the replicas begin.
 * - If the tenant has several shards, the baseline has an LSN up to which they all have the same WAL.
 */
export function isExplained({ baseline, replicas }: Positions, ingested: Ingested): boolean {
  const { lowestLsn, highestLsn, branches = [] } = ingested;
  if (baseline !== undefined && dependsOnMemory([baseline.startLsn], ingested)) return false;
  if (ingested.isSharded === true && baseline?.shardsAgreeLsn === undefined) return false;
  if (branches.some(({ lsn }) => lsn > lowestLsn)) return false;
  const reaches = (position: KnownPosition) => 'flushLsn' in position && position.flushLsn >= highestLsn;
  if (baseline !== undefined && baseline.endLsn > highestLsn + PAGE_HEADER_BYTES_MAX) return false;
  return (
    [...replicas.values()].every(reaches) && (baseline?.startLsn ?? INVALID_LSN) <= lowestLsn + PAGE_HEADER_BYTES_MAX
  );
}

/**
 * Whether a member that lost its replica is still expected to have the commits that it had before. That is so if those commits belong to
 * the timeline's current history, which includes the commits that only the pageserver is known to have (`owedLsn`). If the member then
 * returns with an old disk that lacks them, its replica counts as hollow, and not as merely lagging.
 */
function isOwed(
  position: KnownPosition,
  baseline: Baseline | undefined,
): position is KnownPosition & { commitLsn: Lsn } {
  if (baseline === undefined || baseline.replacedBytes !== undefined) return false;
  return (
    position.commitLsn !== undefined && position.commitLsn <= maxLsn(baseline.endLsn, baseline.owedLsn ?? INVALID_LSN)
  );
}

function isGone(state: ReplicaStateKind): boolean {
  return state === 'Lost' || state === 'Deleted' || state === 'Corrupt';
}
