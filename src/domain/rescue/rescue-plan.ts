import { knownCommit } from '../replicas/forgotten-commits.ts';
import { createHash } from 'node:crypto';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId, type TimelineId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { areMajority } from '../membership.ts';
import type { ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import type { Planned } from '../recovery/recovery-plan.ts';
import type { Baseline } from '../history/baseline.ts';
import { hasWal } from '../history/history.ts';
import { isUnheard, isWitness, type Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';
import { type Ancestry, branchesBeyond, LOST_BRANCHES_MAX } from './branches.ts';
import { knownForeignTerm } from './foreign-compute.ts';
import type { PageserverCommit } from './pageserver.ts';
import { hasFilledSegment, isRemoteWalForeign, mayStorageDiffer } from './remote-history.ts';
import { isBeyond } from './seed.ts';
import { chooseSource, isAbsent, type SourceInput } from './source.ts';

// Plans a rescue: what is left of a timeline whose quorum is lost, and at which LSN it would go on ("A rescue" in
// docs/internals/rescue.md).

/** What a rescue knows in addition to the input of `planRecovery`. */
export interface RescueInput extends SourceInput, Pick<PlanInput, 'observation' | 'committedLsn' | 'policy'> {
  readonly timeline: TenantTimelineId;
  readonly wallTimeMs: number;
  readonly members: Members;
  /** Safekeepers that a person has declared gone for good. */
  readonly replaced?: readonly SafekeeperId[] | undefined;
  /**
   * The end of the whole segments in remote storage that the rescue does not use, because they are not proven to continue the
   * pageserver's WAL.
   */
  readonly unusedRemoteLsn?: Lsn | undefined;
  /**
   * The time of the pageserver's last commit. It is requested only in the phase in which `restore` looks for WAL in remote storage.
   * Undefined in other phases, and if the pageserver has not responded.
   */
  readonly pageserverCommit?: PageserverCommit | undefined;
  /**
   * Whether the next WAL record that the pageserver has to read is incomplete. That is the case if the length in the record's header says
   * that the record ends after the end of the relay's WAL.
   */
  readonly isNextRecordCut?: boolean | undefined;
  /** The members with `restore` whose pod would not come back if the rescue restarted it. */
  readonly unrestartable?: readonly SafekeeperId[] | undefined;
  /** The members whose `restore` container can list the files in remote storage, and so can find partial segments. */
  readonly readers?: ReadonlyMap<SafekeeperId, StorageReader> | undefined;
  /** For each sealed member: where the replica that `restore` moved to quarantine ends, if the pod reports that. */
  readonly quarantined?: ReadonlyMap<SafekeeperId, Lsn | undefined> | undefined;
  /**
   * The members whose pod may have a replica of this timeline in quarantine without reporting it. They are sorted by how recent their disks
   * seem to be, the most recent last.
   */
  readonly uninspected?: readonly SafekeeperId[] | undefined;
  /**
   * Whether a member runs an old Neon in which a tombstone lasts until the safekeeper restarts. After an exclusion, such a safekeeper
   * refuses to create the timeline again, even for the rescue.
   */
  readonly hasLastingTombstones?: boolean | undefined;
  /**
   * Set if all WAL that the pageserver has not uploaded consists of records that change no data. A pageserver never uploads such records by
   * themselves, so the rescue may have it drop them. `Needed` means that they must not be dropped, because a branch begins within them.
   */
  readonly emptyRecords?: 'Droppable' | 'Needed' | undefined;
  /** See `MemberFacts.hadOutdatedVoters`. */
  readonly hadOutdatedVoters?: boolean | undefined;
  readonly ancestry?: Ancestry | undefined;
  /** A person's decision from the annotation `safekeeper.dev/rescue`. Undefined once the operator has marked that value as handled. */
  readonly decision?: { readonly id: string; readonly order: RescueOrder } | undefined;
}

/** `Unclear`: the annotation has an unknown word, or words that contradict each other. */
export type RescueOrder = 'Begin' | 'Cancel' | 'Retire' | 'KeepBranch' | 'SkipPartialSegments' | 'Unclear';

export interface StorageReader {
  /** False while the running pod's `restore` lacks access to remote storage, and only the next pod would have it. */
  readonly hasAccess: boolean;
  /** Why `restore` could not read the timeline's WAL in remote storage at the pod's last start. */
  readonly problem: string | undefined;
}

/** Why a rescue cannot go on, for good or for the moment. */
export type RescueRefusal =
  | 'PageserverNotNamed'
  | 'PageserverUnreachable'
  | 'NotOnPageserver'
  | 'TooFewSafekeepers'
  | 'ConfigurationUnknown'
  | 'WalBehindGap'
  | 'ShardsDiffer'
  | 'HistoriesJoined'
  | 'NoPreviousRecord'
  | 'SafekeeperTooOld'
  | 'PodNotRestartable'
  | 'BranchPointLost';

export interface RescuePlan {
  /** The plan's id, which a decision has to name. It has 12 hex digits. */
  readonly id: string;
  /** The member whose replica is copied. Without a survivor, the timeline goes on at the pageserver's position. */
  readonly survivor: SafekeeperId | undefined;
  /** A replica that is not copied. The pageserver reads its WAL before the seeds are created. */
  readonly source: SafekeeperId | undefined;
  /** The LSN at which the timeline goes on. It may increase during the rescue, if more WAL is found. */
  readonly lsn: Lsn;
  /**
   * The person has agreed to a rescue that keeps the WAL at least up to this LSN. It is 0 if an earlier release of the operator began the
   * rescue.
   */
  readonly keepLsn: Lsn;
  /** Branches that begin after `lsn`, or in a history that was replaced. */
  readonly lostBranches: readonly TimelineId[];
  /** The furthest position that is known to have been committed. */
  readonly committedLsn: Lsn;
  /** The pageserver's position; undefined if no pageserver was asked. */
  readonly pageserverLsn: Lsn | undefined;
  /** See {@link RescueInput.remoteLsn}. */
  readonly remoteLsn: Lsn | undefined;
  /** See {@link RescueInput.unusedRemoteLsn}. */
  readonly unusedRemoteLsn: Lsn | undefined;
  /** Whether `restore` looks for partial segments before the seeds are created. */
  readonly readsPartialSegments: boolean;
  /** Whether a compute has written its term history to a replica since the loss. A compute cannot do that on a sealed replica. */
  readonly hasCompute: boolean;
  /** See {@link knownForeignTerm}. */
  readonly foreignTerm: Term | undefined;
  /** How many bytes of known commits before `lsn` have been replaced by other WAL. */
  readonly replacedBytes: bigint;
  /**
   * Members that are unreachable or cannot load their replica, and so may have more WAL than the plan keeps. The person's decision has to
   * declare them gone.
   */
  readonly absent: readonly SafekeeperId[];
  /**
   * Members whose outdated replica has to be deleted, because no `restore` can move it to quarantine. A person has to
   * allow that.
   */
  readonly deletes: readonly SafekeeperId[];
  readonly refusal: RescueRefusal | undefined;
}

/** The plan, or the abandoned rescue, that is stored in the timeline's status. */
export type EarlierPlan = Pick<
  RescuePlan,
  'id' | 'keepLsn' | 'committedLsn' | 'pageserverLsn' | 'lostBranches' | 'foreignTerm'
>;

const ID_HEX_DIGITS = 12;
const RESCUED: ReadonlySet<string> = new Set([
  'QuorumLost',
  'AllReplicasLost',
  'StormBrake',
  'RecoveryDisabled',
  'WaitingForWitnesses',
  // A hollow or damaged replica calls for a rescue too if its repair needs an unreachable member, because that member may never return.
  'ReplicaHollow',
  'ReplicaDamaged',
]);

/**
 * Whether the timeline needs a rescue: too few witnesses are left for a recovery, and at least one replica is known to be lost or bad.
 * Members that are merely unreachable call for no rescue. The exception is that the stored plan, `earlier`, has a `foreignTerm`. The
 * timeline then keeps a plan while the members are unreachable, because nothing but the plan stores that term.
 */
export function needsRescue({ plan, members, replicas }: Planned, earlier?: EarlierPlan): boolean {
  return (
    'reason' in plan &&
    RESCUED.has(plan.reason) &&
    members !== undefined &&
    !hasWitnessBound(members, witnessesOf(replicas)) &&
    (earlier?.foreignTerm !== undefined || replicas.some((replica) => !isWitness(replica) && !isUnheard(replica)))
  );
}

/**
 * Plans a rescue, as a pure function. `salt` is the last value of the annotation `safekeeper.dev/rescue` that the operator has handled. The
 * plan's id is a hash that includes `salt`, so an old annotation never matches the plan for a later loss.
 */
export function planRescue(given: RescueInput, salt = '', earlier?: EarlierPlan): RescuePlan {
  const input = withoutMixedStorage(given);
  const joinedLsn = input.baseline?.joinedLsn;
  if (joinedLsn !== undefined) return planAfterJoin(input, joinedLsn, salt);
  const { replicas, pageserver, remoteLsn, managed, baseline } = input;
  const position = pageserver.kind === 'Position' ? pageserver : undefined;
  const foreignTerm = knownForeignTerm(input, earlier?.foreignTerm);
  const committedLsn = furthestCommit(input, foreignTerm, earlier);
  const { survivor, source, lsn, tailBytes } = chooseSource(input, foreignTerm, committedLsn);
  const replacedBytes = (baseline?.replacedBytes ?? 0n) + tailBytes;
  const isSkipped = skipsRemoteWal(input, { survivor, lsn, replacedBytes, foreignTerm });
  const plan = {
    survivor,
    source,
    lsn,
    committedLsn,
    lostBranches: lostBranchesOf(input, lsn, earlier),
    pageserverLsn: position?.highestLsn,
    remoteLsn: isSkipped ? INVALID_LSN : remoteLsn,
    unusedRemoteLsn: input.unusedRemoteLsn,
    readsPartialSegments: survivor === undefined && !isSkipped && readerOf(input) !== undefined,
    hasCompute: replicas.some(({ status }) => status !== undefined && showsCompute(status)),
    foreignTerm,
    replacedBytes,
    absent: replicas.flatMap((replica) => (isAbsent(replica) ? replica.id : [])),
    deletes: replicas.flatMap(({ id, status }) =>
      survivor === undefined && status !== undefined && hasWal(status) && !managed.includes(id) ? id : [],
    ),
  };
  const refusal = refusalOf(input, plan);
  const bound = withoutGrowingLoss(plan, refusal, baseline);
  return { ...plan, ...identify(input, bound, withLastRescue(salt, baseline?.rescue), earlier), refusal };
}

/**
 * The plan for a timeline whose pageserver has joined two histories. Such a timeline can only be retired, and its database goes on in a new
 * branch. The plan lists no lost branch, because the operator cannot tell exactly at which LSN the pageserver has changed from one history
 * to the other. Instead, the branches that begin after `joinedLsn` are marked as in doubt when the timeline is retired.
 */
function planAfterJoin(input: RescueInput, joinedLsn: Lsn, salt: string): RescuePlan {
  const { pageserver, baseline } = input;
  const position = pageserver.kind === 'Position' ? pageserver : undefined;
  const lsn = minLsn(joinedLsn, position?.lowestLsn ?? joinedLsn);
  const plan: Draft = {
    survivor: undefined,
    source: undefined,
    lsn,
    committedLsn: furthestCommit(input, undefined, undefined),
    lostBranches: [],
    pageserverLsn: position?.highestLsn,
    remoteLsn: INVALID_LSN,
    unusedRemoteLsn: undefined,
    readsPartialSegments: false,
    hasCompute: false,
    foreignTerm: undefined,
    replacedBytes: baseline?.replacedBytes ?? 0n,
    absent: [],
    deletes: [],
  };
  const refusal = refusalOfPageserver(pageserver) ?? 'HistoriesJoined';
  return { ...plan, ...identify(input, withoutGrowingLoss(plan, refusal, baseline), salt), refusal };
}

/**
 * The version of the plan from which the plan's id is computed. It leaves out a loss that grows with every commit. Otherwise the id would
 * change all the time, and no decision would ever match it.
 */
function withoutGrowingLoss(plan: Draft, refusal: RescueRefusal | undefined, baseline: Baseline | undefined): Draft {
  // With these refusals the timeline can only be retired. Retiring deletes no WAL, so the id need not cover the size of the loss. That size
  // may still be growing: a compute may be writing to a replica that the rescue cannot use, or writing WAL that only some shards read.
  if (refusal === 'WalBehindGap' || refusal === 'ShardsDiffer' || refusal === 'HistoriesJoined')
    return { ...plan, committedLsn: INVALID_LSN, replacedBytes: 0n };
  // If the baseline follows a compute that started on outdated replicas, `committedLsn` grows with each commit of that compute. The plan
  // gives up all those commits anyway.
  const followsForeign = baseline?.replacedBytes !== undefined && plan.foreignTerm === baseline.term;
  return followsForeign ? { ...plan, committedLsn: INVALID_LSN } : plan;
}

/**
 * Adds the id of the last rescue to the salt, unless the salt has that id already. The salt is the last handled annotation, so it does not
 * change when `autoRescue` begins a rescue without an annotation. If an idle timeline were then lost again, the new plan would get the id
 * of the last rescue, and what is stored about that rescue would be applied to the new one.
 */
function withLastRescue(salt: string, lastId = ''): string {
  return salt.includes(lastId) ? salt : `${salt} ${lastId}`;
}

function withoutMixedStorage(input: RescueInput): RescueInput {
  return mayStorageDiffer(input.baseline) ? { ...input, remoteLsn: INVALID_LSN, readers: undefined } : input;
}

type Draft = Omit<RescuePlan, 'id' | 'keepLsn' | 'refusal'>;

/**
 * Computes the plan's id: a hash of the timeline, the LSN up to which WAL is kept, and all that is given up. If the plan differs from the
 * earlier plan only by keeping more WAL, it keeps the earlier id, so that a person's decision stays valid.
 */
function identify(
  { timeline, members, replicas, decision }: RescueInput,
  plan: Draft,
  salt: string,
  earlier?: EarlierPlan,
) {
  const { survivor, absent, deletes, pageserverLsn, lostBranches } = plan;
  const given = [members.sets.join('|'), members.membership.generation, absent.join('+'), deletes.join('+')];
  const boundAt = (lsn: Lsn, from = survivor) => [
    salt,
    from,
    ...given,
    lostBytesOf({ ...plan, lsn }),
    pageserverLsn === undefined,
  ];
  const hash = (parts: readonly unknown[]) =>
    createHash('sha256').update(parts.join(' ')).digest('hex').slice(0, ID_HEX_DIGITS);
  const idOf = (keepLsn: Lsn, lsn = plan.lsn, from = survivor) =>
    hash([...boundAt(lsn, from), formatTenantTimelineId(timeline), keepLsn, ...lostBranches]);
  if (earlier === undefined || earlier.keepLsn > plan.lsn) return { id: idOf(plan.lsn), keepLsn: plan.lsn };
  // Release 0.1.1 of the operator hashed fewer fields into the id. Still accept a decision for a plan that was stored by that release.
  const isOfRelease =
    decision?.id === earlier.id && earlier.id === hash(boundAt(plan.lsn)) && lostBranches.length === 0;
  // While a compute writes, a different replica may be the most advanced at each read. So the id stays the same if the survivor changes to
  // another replica whose last WAL is from the same term.
  const writerOf = (id: SafekeeperId | undefined) => replicas.find((each) => each.id === id)?.status?.lastLogTerm;
  const equals = survivor === undefined ? [survivor] : members.all.filter((id) => writerOf(id) === writerOf(survivor));
  // Check whether this plan differs from the earlier plan only by keeping more WAL. To check, compute the id again with the earlier
  // `keepLsn`, and compare the result with the earlier id. The id covers the number of lost bytes, so two cases have to be tried:
  // - The additional WAL is new commits. As many bytes are lost as before, so count them from `plan.lsn`.
  // - The earlier plan counted the additional WAL as lost. To get the earlier number, count the lost bytes from `earlier.keepLsn`.
  const hasOnlyGained = [plan.lsn, earlier.keepLsn].some((lsn) =>
    equals.some((from) => earlier.id === idOf(earlier.keepLsn, lsn, from)),
  );
  return isOfRelease || hasOnlyGained
    ? { id: earlier.id, keepLsn: earlier.keepLsn }
    : { id: idOf(plan.lsn), keepLsn: plan.lsn };
}

/**
 * The furthest LSN that is known to have been committed. That includes branch points, and a position that the
 * pageserver once had and has lost since.
 */
function furthestCommit(input: RescueInput, foreignTerm: Term | undefined, earlier: EarlierPlan | undefined): Lsn {
  const { replicas, baseline, pageserver } = input;
  const known = replicas.flatMap(({ status }) =>
    status !== undefined && isBeyond(status, { lsn: INVALID_LSN, foreignTerm }, baseline) ? knownCommit(status) : [],
  );
  const ofReplicas = known.reduce(maxLsn, baseline?.endLsn ?? INVALID_LSN);
  // If a compute has replaced known WAL, count only the commits of the new history. The replaced commits are counted in `replacedBytes`.
  // The WAL before the new history's start was committed too, even if the replicas have forgotten their commit position in a crash.
  if (baseline?.replacedBytes !== undefined) return maxLsn(ofReplicas, baseline.startLsn);
  const { pageserverLsn = INVALID_LSN, committedLsn = INVALID_LSN } = earlier ?? {};
  const hasGoneBack = pageserver.kind !== 'Position' || pageserver.highestLsn < pageserverLsn;
  const branchPoints = branchesBeyond(pageserver, ofReplicas).map(({ lsn }) => lsn);
  const lost = hasGoneBack ? pageserverLsn : INVALID_LSN;
  const recordedLsn = isForeignCommit(input, earlier) ? INVALID_LSN : input.committedLsn;
  // Count the position of the furthest shard as well. WAL that only some shards have is lost, unless the other shards can still read it
  // from somewhere.
  const isUneven = pageserver.kind === 'Position' && pageserver.lowestLsn < pageserver.highestLsn;
  const aheadLsn = isUneven ? pageserver.highestLsn : INVALID_LSN;
  return [recordedLsn, committedLsn, lost, aheadLsn, ...branchPoints].reduce(maxLsn, ofReplicas);
}

/**
 * Whether `committedLsn` is a commit of a compute that has started on outdated replicas. The rescue gives up all commits of that compute
 * anyway, so the plan does not count them. Otherwise each new commit would change the plan's id, and no decision would ever match.
 */
function isForeignCommit({ recorded, committedLsn }: RescueInput, earlier: EarlierPlan | undefined): boolean {
  return [...recorded.values()].some(
    (each) => each.commitLsn === committedLsn && each.lastLogTerm === earlier?.foreignTerm,
  );
}

/**
 * The branches that are lost under this plan. The branches that the earlier plan listed as lost stay listed in two cases:
 * - The pageserver reports no position, so the operator cannot list the branches again.
 * - A compute has replaced known WAL. Once new WAL has passed a branch point, only the earlier plan shows that the branch is lost.
 */
function lostBranchesOf({ pageserver, baseline }: RescueInput, lsn: Lsn, earlier: EarlierPlan | undefined) {
  const isKept = baseline?.replacedBytes !== undefined || pageserver.kind !== 'Position';
  const beyond = branchesBeyond(pageserver, lsn).map(({ timelineId }) => timelineId);
  return [...new Set([...beyond, ...(isKept ? (earlier?.lostBranches ?? []) : [])])].sort().slice(0, LOST_BRANCHES_MAX);
}

/** How many bytes of committed WAL are known to be lost, unless a running compute still has them. */
export function lostBytesOf(plan: Pick<RescuePlan, 'committedLsn' | 'lsn' | 'remoteLsn' | 'replacedBytes'>): bigint {
  const { committedLsn, lsn, remoteLsn, replacedBytes } = plan;
  const kept = maxLsn(lsn, remoteLsn ?? INVALID_LSN);
  return replacedBytes + (committedLsn > kept ? committedLsn - kept : 0n);
}

/**
 * Whether the rescue would refuse to take over a running compute whose term is higher than every term that the operator has seen. Outdated
 * replicas may have elected such a compute, so the rescue gives up its commits.
 */
export function refusesUnseenCompute({ hadOutdatedVoters = false }: RescueInput, { survivor }: RescuePlan): boolean {
  return hadOutdatedVoters && survivor === undefined;
}

/** Whether the rescue would not even look for WAL in remote storage, because WAL of another history may be there. */
export function skipsRemoteWal(
  input: RescueInput,
  plan: Pick<RescuePlan, 'survivor' | 'lsn' | 'replacedBytes' | 'foreignTerm'>,
): boolean {
  if (plan.survivor !== undefined) return mayStorageDiffer(input.baseline);
  return isRemoteWalForeign(input, plan, plan.lsn);
}

/** The member whose `restore` container searches remote storage for partial segments. */
export function readerOf({ replicas, readers }: RescueInput): SafekeeperId | undefined {
  return replicas.find((replica) => readers?.has(replica.id) === true && !isAbsent(replica))?.id;
}

/**
 * Whether a compute has written its term history to the replica since the timeline lost its quorum. The replica's status does not say when
 * the term history was written, so one of two signs is required: a compute is still connected, or the replica has no WAL. A replica without
 * WAL was created by the compute after the loss.
 */
export function showsCompute(status: ReplicaStatus): boolean {
  const { termHistory, term, computes, hasMetCompute } = status;
  return hasMetCompute === true && termHistory?.at(-1)?.term === term && (computes > 0 || !hasWal(status));
}

function refusalOf(input: RescueInput, plan: Draft): RescueRefusal | undefined {
  const { pageserver, members, unrestartable = [] } = input;
  const present = members.all.filter((id) => !plan.absent.includes(id));
  if (!areMajority(present, members.sets)) return 'TooFewSafekeepers';
  const refusal =
    refusalOfPageserver(pageserver) ?? (plan.survivor === undefined ? refusalOfSeeds(input, plan) : undefined);
  const isStuck = restartsOf(input, plan).some((id) => unrestartable.includes(id));
  return refusal ?? (isStuck ? 'PodNotRestartable' : undefined);
}

function refusalOfPageserver({ kind }: RescueInput['pageserver']): RescueRefusal | undefined {
  if (kind === 'Unknown') return 'PageserverUnreachable';
  return kind === 'NoTimeline' ? 'NotOnPageserver' : undefined;
}

function refusalOfSeeds(input: RescueInput, plan: Draft): RescueRefusal | undefined {
  const { pageserver, members, replicas, membership, managed, baseline } = input;
  if (pageserver.kind !== 'Position') return 'PageserverNotNamed';
  if (membership === undefined || members.sets.length > 1) return 'ConfigurationUnknown';
  const { remoteLsn = INVALID_LSN, foreignTerm } = plan;
  const lsn = [pageserver.highestLsn, remoteLsn].reduce(maxLsn, plan.lsn);
  // Refuse if a replica has usable WAL after all that the pageserver can get. Say that the plan keeps the WAL up to 0/300, and a replica
  // has WAL from 0/400 to 0/500. WAL from remote storage can fill that gap, so it normally counts. It does not count if a compute that
  // started on outdated replicas has overwritten a segment there, because the rescue then does not use remote storage.
  const isMixed = hasFilledSegment(replicas, foreignTerm, pageserver.lowestLsn);
  const reachedFor = (status: ReplicaStatus) => (isMixed && status.timelineStartLsn > plan.lsn ? plan.lsn : lsn);
  if (
    replicas.some(
      ({ status }) => status !== undefined && isBeyond(status, { lsn: reachedFor(status), foreignTerm }, baseline),
    )
  )
    return 'WalBehindGap';
  const needsExclusion = ({ id, status }: Replica) =>
    !managed.includes(id) && (status !== undefined || remoteLsn !== INVALID_LSN);
  if (input.hasLastingTombstones === true && replicas.some(needsExclusion)) return 'SafekeeperTooOld';
  // Refuse if the pageserver's shards are at different positions, but only if nothing can still bring them to the same position. WAL in
  // remote storage, a source replica or a running compute may do that, but not a compute that the rescue refuses.
  const mayResume = plan.hasCompute && foreignTerm === undefined;
  const isFinal =
    plan.remoteLsn === INVALID_LSN && !plan.readsPartialSegments && !mayResume && plan.source === undefined;
  return isFinal && pageserver.lowestLsn !== pageserver.highestLsn ? 'ShardsDiffer' : undefined;
}

/** The members whose pod the rescue would restart, so that `restore` replaces a seal or a replica, or looks for partial segments. */
export function restartsOf(
  input: RescueInput,
  { survivor, absent }: Pick<RescuePlan, 'survivor' | 'absent'>,
): SafekeeperId[] {
  const { replicas, managed, observation } = input;
  const isInTheWay = (replica: Replica) => {
    if (survivor === undefined && replica.id === readerOf(input)) return true;
    const answer = observation.get(replica.id)?.answer;
    if (answer?.kind === 'NotFound') return answer.seal !== undefined;
    return survivor === undefined || (replica.id !== survivor && !isWitness(replica));
  };
  return replicas
    .filter((each) => managed.includes(each.id) && !absent.includes(each.id) && isInTheWay(each))
    .map(({ id }) => id);
}
