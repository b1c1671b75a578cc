import { knownCommit } from '../replicas/forgotten-commits.ts';
import { createHash } from 'node:crypto';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId, type TimelineId } from '../ids.ts';
import { mostAdvanced } from '../log-position.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { areMajority, type Membership } from '../membership.ts';
import type { ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import type { Planned } from '../recovery/recovery-plan.ts';
import { mayFollowAnother } from '../replicas/conflict.ts';
import { hasWal, relate, soundEnd } from '../history/history.ts';
import { differsFromPageserver } from '../history/ingested.ts';
import { isWitness, type Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';
import { type Ancestry, branchesBeyond, LOST_BRANCHES_MAX } from './branches.ts';
import { type Evidence, earlierForeignTerm, foreignTermOf } from './foreign-compute.ts';
import { awaitsPageserver, reachesPageserver } from '../replicas/pageserver-position.ts';
import { hasFilledSegment, type LastCommit, mayStorageDiffer } from './remote-history.ts';
import { isBeyond, isRelay, isSeed } from './seed.ts';

// What is left of a timeline whose quorum is lost, and where it would go on ("A rescue" in docs/internals/rescue.md).

/** What a rescue knows beyond the input of an ordinary plan. */
export interface RescueInput extends Evidence, Pick<PlanInput, 'observation' | 'committedLsn' | 'policy'> {
  readonly timeline: TenantTimelineId;
  readonly wallTimeMs: number;
  readonly members: Members;
  /** Safekeepers that a person has declared gone for good. */
  readonly replaced?: readonly SafekeeperId[] | undefined;
  /** As the stored plan has it. */
  readonly lastCommit?: LastCommit | undefined;
  /** End of the whole segments in remote storage after every replica; 0 without any. Undefined when no replica could look. */
  readonly remoteLsn: Lsn | undefined;
  /** Whether the record at the pageserver's position ends after the relay's WAL, by the length in its header. */
  readonly isNextRecordCut?: boolean | undefined;
  /** The configuration that a new replica needs; undefined when there is one, and it is not known. */
  readonly membership: Membership | undefined;
  /** Members whose pod the operator can restart with `restore`, which moves replicas to quarantine. */
  readonly managed: readonly SafekeeperId[];
  /** Those of them whose pod would not come back. */
  readonly unrestartable?: readonly SafekeeperId[] | undefined;
  /** Those of them whose `restore` can list remote storage, and so finds partial segments. */
  readonly readers?: ReadonlyMap<SafekeeperId, StorageReader> | undefined;
  /** The end of the replica that a member's seal has replaced, where its pod reports that. */
  readonly quarantined?: ReadonlyMap<SafekeeperId, Lsn | undefined> | undefined;
  /** Managed members that may have such a replica unreported. The latest disk comes last. */
  readonly uninspected?: readonly SafekeeperId[] | undefined;
  /** Whether a member never creates a timeline again from which it was excluded, until it is restarted. */
  readonly hasLastingTombstones?: boolean | undefined;
  /** Set if the pageserver is beyond its upload by records without data alone. `Needed`: dropping them would cut a branch off. */
  readonly emptyRecords?: 'Droppable' | 'Needed' | undefined;
  readonly ancestry?: Ancestry | undefined;
  /** The annotation, unless it was handled. */
  readonly decision?: { readonly id: string; readonly order: RescueOrder } | undefined;
}

/** `Unclear`: the annotation has an unknown word, or words that contradict each other. */
export type RescueOrder = 'Begin' | 'Cancel' | 'Retire' | 'KeepBranch' | 'SkipPartialSegments' | 'Unclear';

export interface StorageReader {
  /** False while only the `restore` of its next pod would have access. */
  readonly hasAccess: boolean;
  /** Why its last start could not read the timeline's remote WAL. */
  readonly problem: string | undefined;
}

/** What no rescue can mend, or not yet. */
export type RescueRefusal =
  | 'PageserverNotNamed'
  | 'PageserverUnreachable'
  | 'NotOnPageserver'
  | 'TooFewSafekeepers'
  | 'ConfigurationUnknown'
  | 'WalBehindGap'
  | 'ShardsDiffer'
  | 'NoPreviousRecord'
  | 'SafekeeperTooOld'
  | 'PodNotRestartable'
  | 'BranchPointLost';

export interface RescuePlan {
  /** 12 hex digits. */
  readonly id: string;
  /** The replica that is copied. Without one the timeline goes on at the pageserver's position. */
  readonly survivor: SafekeeperId | undefined;
  /** A replica that is not copied, but from which the pageserver takes its WAL first. */
  readonly source: SafekeeperId | undefined;
  /** Where it goes on, at least. */
  readonly lsn: Lsn;
  /** The least that the decision keeps; 0 in a rescue that an earlier release has begun. */
  readonly keepLsn: Lsn;
  /** Branches that begin after `lsn`, or in a history that was replaced. */
  readonly lostBranches: readonly TimelineId[];
  /** The furthest position that is known to have been committed. */
  readonly committedLsn: Lsn;
  /** Undefined when no pageserver was asked. */
  readonly pageserverLsn: Lsn | undefined;
  /** See {@link RescueInput.remoteLsn}. */
  readonly remoteLsn: Lsn | undefined;
  /** Whether `restore` looks for partial segments before the seeds are planted. */
  readonly readsPartialSegments: boolean;
  /** Whether a compute has shown its term on a replica. On sealed replicas none can. */
  readonly hasCompute: boolean;
  /** See {@link foreignTermOf}. */
  readonly foreignTerm: Term | undefined;
  /** Known commits before `lsn`, in whose place the timeline has other WAL. */
  readonly replacedBytes: bigint;
  /** Members that may have more. A person has to give them up. */
  readonly absent: readonly SafekeeperId[];
  /** Members whose outdated WAL can only be deleted. A person has to allow that. */
  readonly deletes: readonly SafekeeperId[];
  readonly refusal: RescueRefusal | undefined;
}

/** The plan or the abandoned rescue that the status has. */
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
  // Their repair needs a member that is away, which may never return.
  'ReplicaHollow',
  'ReplicaDamaged',
]);

/** Whether too few witnesses are left for any recovery, and not only because members are away. */
export function needsRescue({ plan, members, replicas }: Planned): boolean {
  return (
    'reason' in plan &&
    RESCUED.has(plan.reason) &&
    members !== undefined &&
    !hasWitnessBound(members, witnessesOf(replicas)) &&
    replicas.some((replica) => !isWitness(replica) && !isUnheard(replica))
  );
}

/** A pure function. `salt` is the last decision that was handled, so that it fits no later loss. */
export function planRescue(given: RescueInput, salt = '', earlier?: EarlierPlan): RescuePlan {
  const input = withoutMixedStorage(given);
  const { replicas, pageserver, remoteLsn, managed, baseline } = input;
  const position = pageserver.kind === 'Position' ? pageserver : undefined;
  const foreignTerm = foreignTermOf(input) ?? earlierForeignTerm(input, earlier?.foreignTerm);
  const committedLsn = furthestCommit(input, foreignTerm, earlier);
  const { survivor, source, lsn, tailBytes } = chooseSource(input, foreignTerm, committedLsn);
  const plan = {
    survivor,
    source,
    lsn,
    committedLsn,
    lostBranches: lostBranchesOf(input, lsn, earlier),
    pageserverLsn: position?.highestLsn,
    remoteLsn,
    readsPartialSegments: survivor === undefined && readerOf(input) !== undefined,
    hasCompute: replicas.some(({ status }) => status !== undefined && showsCompute(status)),
    foreignTerm,
    replacedBytes: (baseline?.replacedBytes ?? 0n) + tailBytes,
    absent: replicas.flatMap((replica) => (isUnheard(replica) || replica.state === 'Corrupt' ? replica.id : [])),
    deletes: replicas.flatMap(({ id, status }) =>
      survivor === undefined && status !== undefined && hasWal(status) && !managed.includes(id) ? id : [],
    ),
  };
  const refusal = refusalOf(input, plan);
  // WAL after a gap grows while its compute writes. The only decision, to retire the timeline, deletes none of it.
  const bound = refusal === 'WalBehindGap' ? { ...plan, committedLsn: INVALID_LSN } : plan;
  return { ...plan, ...identify(input, bound, salt, earlier), refusal };
}

function withoutMixedStorage(input: RescueInput): RescueInput {
  return mayStorageDiffer(input.baseline, input.lastCommit)
    ? { ...input, remoteLsn: INVALID_LSN, readers: undefined }
    : input;
}

type Draft = Omit<RescuePlan, 'id' | 'keepLsn' | 'refusal'>;

/** The id binds the timeline, the least that it keeps, and all that is given up. It stays while a plan only gains WAL. */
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
  // Release 0.1.1 bound less. A decision that was given for the plan that it has stored still counts.
  const isOfRelease =
    decision?.id === earlier.id && earlier.id === hash(boundAt(plan.lsn)) && lostBranches.length === 0;
  // Under a writing compute, its replicas take turns in being the most advanced.
  const writerOf = (id: SafekeeperId | undefined) => replicas.find((each) => each.id === id)?.status?.lastLogTerm;
  const equals = survivor === undefined ? [survivor] : members.all.filter((id) => writerOf(id) === writerOf(survivor));
  // The gain is either new commits, or a part of the loss.
  const hasOnlyGained = [plan.lsn, earlier.keepLsn].some((lsn) =>
    equals.some((from) => earlier.id === idOf(earlier.keepLsn, lsn, from)),
  );
  return isOfRelease || hasOnlyGained
    ? { id: earlier.id, keepLsn: earlier.keepLsn }
    : { id: idOf(plan.lsn), keepLsn: plan.lsn };
}

/** A branch point was committed, and so was a position that the pageserver has lost since. */
function furthestCommit(input: RescueInput, foreignTerm: Term | undefined, earlier: EarlierPlan | undefined): Lsn {
  const { replicas, baseline, pageserver } = input;
  const known = replicas.flatMap(({ status }) =>
    status !== undefined && isBeyond(status, { lsn: INVALID_LSN, foreignTerm }, baseline) ? knownCommit(status) : [],
  );
  const ofReplicas = known.reduce(maxLsn, baseline?.endLsn ?? INVALID_LSN);
  // What was known before the history was replaced is counted in replacedBytes.
  if (baseline?.replacedBytes !== undefined) return ofReplicas;
  const { pageserverLsn = INVALID_LSN, committedLsn = INVALID_LSN } = earlier ?? {};
  const hasGoneBack = pageserver.kind !== 'Position' || pageserver.highestLsn < pageserverLsn;
  const branchPoints = branchesBeyond(pageserver, ofReplicas).map(({ lsn }) => lsn);
  const lost = hasGoneBack ? pageserverLsn : INVALID_LSN;
  const recordedLsn = isForeignCommit(input, earlier) ? INVALID_LSN : input.committedLsn;
  return [recordedLsn, committedLsn, lost, ...branchPoints].reduce(maxLsn, ofReplicas);
}

/** The plan gives up all commits of a foreign compute. Counting each new one would void every decision. */
function isForeignCommit({ recorded, committedLsn }: RescueInput, earlier: EarlierPlan | undefined): boolean {
  return [...recorded.values()].some(
    (each) => each.commitLsn === committedLsn && each.lastLogTerm === earlier?.foreignTerm,
  );
}

/**
 * A replica is copied only if that gives up nothing that seeds could keep, and keeps nothing that was never committed. Otherwise
 * the pageserver takes what it has of the history. Without a pageserver there is no such choice.
 */
function chooseSource(input: RescueInput, foreignTerm: Term | undefined, committedLsn: Lsn) {
  const { pageserver, baseline, remoteLsn } = input;
  const best = bestReplica(input, foreignTerm);
  const lowestLsn = pageserver.kind === 'Position' ? pageserver.lowestLsn : INVALID_LSN;
  const none = { survivor: undefined, source: undefined, lsn: lowestLsn, tailBytes: 0n };
  if (best === undefined) return none;
  const endLsn = soundEnd(baseline, best);
  const tailBytes = minLsn(committedLsn, best.flushLsn) - minLsn(committedLsn, endLsn);
  const copy = { ...none, survivor: best.id, lsn: best.flushLsn, tailBytes };
  if (pageserver.kind !== 'Position') return copy;
  const isForeign = hasFilledSegment(input.replicas, foreignTerm, lowestLsn);
  if (remoteLsn !== undefined && remoteLsn > endLsn && !isForeign) return none;
  // Only seeds show whether the compute that brings a branch point back is the old one. None does once its history was replaced.
  const mayRegainBranch = (baseline?.replacedBytes ?? 0n) === 0n && branchesBeyond(pageserver, endLsn).length > 0;
  const isFed = endLsn < best.flushLsn || mayRegainBranch || mayHideMore(input, best, committedLsn);
  return isFed ? { ...none, source: best.id, lsn: endLsn } : copy;
}

/** Once another history has passed a branch point, only the earlier plan knows of that branch. */
function lostBranchesOf({ pageserver, baseline }: RescueInput, lsn: Lsn, earlier: EarlierPlan | undefined) {
  const isKept = baseline?.replacedBytes !== undefined || pageserver.kind !== 'Position';
  const beyond = branchesBeyond(pageserver, lsn).map(({ timelineId }) => timelineId);
  return [...new Set([...beyond, ...(isKept ? (earlier?.lostBranches ?? []) : [])])].sort().slice(0, LOST_BRANCHES_MAX);
}

/** Committed WAL that is known to be nowhere, unless a running compute has it. */
export function lostBytesOf(plan: Pick<RescuePlan, 'committedLsn' | 'lsn' | 'remoteLsn' | 'replacedBytes'>): bigint {
  const { committedLsn, lsn, remoteLsn, replacedBytes } = plan;
  const kept = maxLsn(lsn, remoteLsn ?? INVALID_LSN);
  return replacedBytes + (committedLsn > kept ? committedLsn - kept : 0n);
}

/**
 * The most advanced replica from which the timeline can go on. What the operator remembers does not count against it: it may
 * be the most that still exists. Without a pageserver nothing shows that, so it has to be a witness.
 */
function bestReplica(input: RescueInput, foreignTerm: Term | undefined) {
  const { replicas, pageserver, baseline, recorded, ingested } = input;
  const usable = replicas.flatMap((replica) => {
    const { id, state, status } = replica;
    if (status === undefined || state === 'Damaged' || isRelay(status) || awaitsPageserver(replica, recorded, ingested))
      return [];
    const flushLsn = soundEnd(baseline, status);
    // Terms in which nothing was written do no harm.
    const isOther = baseline !== undefined && relate(baseline, status).kind === 'Other' && flushLsn < status.flushLsn;
    if (isOther || differsFromPageserver(status) || (status.lastLogTerm === foreignTerm && !isWitness(replica)))
      return [];
    // A seed that an earlier rescue has left has nothing to give.
    if (isSeed(status, { lsn: status.timelineStartLsn, relayUntilLsn: undefined }) && !isWitness(replica)) return [];
    const fits =
      pageserver.kind === 'Position' ? reachesPageserver({ ...status, flushLsn }, pageserver) : isWitness(replica);
    return fits && status.flushLsn !== INVALID_LSN ? [{ ...status, id }] : [];
  });
  const [best] = mostAdvanced(usable);
  if (best === undefined || pageserver.kind !== 'Position' || baseline?.replacedBytes !== undefined) return best;
  const logs = replicas.flatMap(({ status }) => status ?? []);
  return mayFollowAnother(best, logs, pageserver) ? undefined : best;
}

/**
 * A replica's file hides the remote segment in which it ends, and copying it would overwrite that. If it may lag, nobody knows
 * how far the others got. Without `restore` looking there deletes the replica, which takes commits that are known to fill the segment.
 */
function mayHideMore(input: RescueInput, replica: ReplicaStatus, committedLsn: Lsn): boolean {
  const { remoteLsn, managed } = input;
  const [size, endLsn] = [BigInt(SEGMENT_BYTES), replica.flushLsn];
  if (managed.length === 0) return remoteLsn === undefined && committedLsn / size > endLsn / size;
  return committedLsn > endLsn || (remoteLsn === undefined && mayLagUnseen(input, replica));
}

/** The pageserver would show the lag, unless it has restarted since. That matters where safekeepers upload their WAL. */
function mayLagUnseen({ lastCommit, baseline }: RescueInput, replica: ReplicaStatus): boolean {
  const { backupLsn = INVALID_LSN, timelineStartLsn, flushLsn } = replica;
  if (lastCommit === undefined || backupLsn <= timelineStartLsn || replica.compute === 'Streaming') return false;
  const wasLevel = baseline !== undefined && baseline.commitLsn >= flushLsn;
  return lastCommit.pageserverStartedMs > Math.max(lastCommit.atMs, wasLevel ? baseline.readAtMs : 0);
}

/** The member that looks for partial segments. */
export function readerOf({ replicas, readers }: RescueInput): SafekeeperId | undefined {
  return replicas.find(
    (replica) => readers?.has(replica.id) === true && !isUnheard(replica) && replica.state !== 'Corrupt',
  )?.id;
}

/** Whether a compute has written its history to the replica since the loss: it is connected, or has created the replica. */
export function showsCompute(status: ReplicaStatus): boolean {
  const { termHistory, term, computes, hasMetCompute } = status;
  return hasMetCompute === true && termHistory?.at(-1)?.term === term && (computes > 0 || !hasWal(status));
}

export function isUnheard({ state }: Replica): boolean {
  return state === 'Unreachable' || state === 'Unknown';
}

function refusalOf(input: RescueInput, plan: Draft): RescueRefusal | undefined {
  const { pageserver, members, unrestartable = [] } = input;
  const present = members.all.filter((id) => !plan.absent.includes(id));
  if (!areMajority(present, members.sets)) return 'TooFewSafekeepers';
  if (pageserver.kind === 'Unknown') return 'PageserverUnreachable';
  if (pageserver.kind === 'NoTimeline') return 'NotOnPageserver';
  const refusal = plan.survivor === undefined ? refusalOfSeeds(input, plan) : undefined;
  const isStuck = restartsOf(input, plan).some((id) => unrestartable.includes(id));
  return refusal ?? (isStuck ? 'PodNotRestartable' : undefined);
}

function refusalOfSeeds(input: RescueInput, plan: Draft): RescueRefusal | undefined {
  const { pageserver, members, replicas, membership, managed, baseline } = input;
  if (pageserver.kind !== 'Position') return 'PageserverNotNamed';
  if (membership === undefined || members.sets.length > 1) return 'ConfigurationUnknown';
  const { remoteLsn = INVALID_LSN, foreignTerm } = plan;
  const lsn = [pageserver.highestLsn, remoteLsn].reduce(maxLsn, plan.lsn);
  // Remote WAL that the rescue will leave out closes no gap.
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
  // Remote WAL may still change the position, and a running compute levels the shards.
  const isFinal =
    plan.remoteLsn === INVALID_LSN && !plan.readsPartialSegments && !plan.hasCompute && plan.source === undefined;
  return isFinal && pageserver.lowestLsn !== pageserver.highestLsn ? 'ShardsDiffer' : undefined;
}

/** The members whose pod the plan restarts, to replace a seal or a replica, or to look for partial segments. */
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
