import { hasWal } from '../history/history.ts';
import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import type { Planned } from '../recovery/recovery-plan.ts';
import { knownCommit } from '../replicas/forgotten-commits.ts';
import { isUnheard, isWitness } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';
import { branchesBeyond, LOST_BRANCHES_MAX } from './branches.ts';
import { knownForeignTerm } from './foreign-compute.ts';
import { identify, withLastRescue, withoutGrowingLoss } from './plan-id.ts';
import { refusalOf, refusalOfPageserver } from './refusals.ts';
import { mayStorageDiffer } from './remote-history.ts';
import {
  type Draft,
  type EarlierPlan,
  readerOf,
  type RescueInput,
  type RescuePlan,
  showsCompute,
  skipsRemoteWal,
} from './rescue-plan.ts';
import { isBeyond } from './seed.ts';
import { chooseSource, isAbsent } from './source.ts';

// Plans a rescue: what is left of a timeline whose quorum is lost, and at which LSN it would go on ("A rescue" in
// docs/internals/rescue.md).

const RESCUED: ReadonlySet<string> = new Set([
  'QuorumLost',
  'AllReplicasLost',
  'StormBrake',
  'RecoveryDisabled',
  'WaitingForWitnesses',
  // A rescue is also planned for a hollow or damaged replica, if the replica cannot be repaired without an unreachable member. That member
  // may never return.
  'ReplicaHollow',
  'ReplicaDamaged',
]);

/**
 * Whether the timeline needs a rescue: too few intact replicas are reachable for an ordinary recovery, and at least one replica is known to
 * be lost or bad, not merely unreachable.
 *
 * The second condition is dropped if the stored plan (`earlier`) names a compute that started on outdated replicas. Without a plan, the
 * operator would forget that compute.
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
  const { replicas, pageserver, remoteLsn, baseline } = input;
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
    deletes: survivor === undefined ? replicasToDelete(input) : [],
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
 * The members whose replica has to be deleted to make room for a new, empty one (a seed), because their pod has no `restore` to move it to
 * quarantine. A person has to allow these deletions.
 *
 * An empty replica is normally left out, because deleting it loses nothing. But it is listed if it could get WAL at any moment: a compute
 * has connected to it, and could fill it with the outdated WAL of another listed replica.
 */
function replicasToDelete({ replicas, managed }: RescueInput): SafekeeperId[] {
  const logs = replicas.flatMap(({ id, status }) =>
    status === undefined || managed.includes(id) ? [] : { id, status },
  );
  if (!logs.some(({ status }) => hasWal(status))) return [];
  return logs.flatMap(({ id, status }) => (hasWal(status) || status.hasMetCompute === true ? id : []));
}

function withoutMixedStorage(input: RescueInput): RescueInput {
  return mayStorageDiffer(input.baseline) ? { ...input, remoteLsn: INVALID_LSN, readers: undefined } : input;
}

/**
 * The furthest LSN that is known to have been committed. Branch points count as committed. So does an earlier position of the pageserver,
 * even if the pageserver has gone back since.
 */
function furthestCommit(input: RescueInput, foreignTerm: Term | undefined, earlier: EarlierPlan | undefined): Lsn {
  const { replicas, baseline, pageserver } = input;
  const known = replicas.flatMap(({ status }) =>
    status !== undefined && isBeyond(status, { lsn: INVALID_LSN, foreignTerm }, baseline) ? knownCommit(status) : [],
  );
  const ofReplicas = known.reduce(maxLsn, baseline?.endLsn ?? INVALID_LSN);
  // A compute may have begun a new history that replaced known commits. The plan reports those commits separately (`replacedBytes`), so
  // only the new history counts here. Its start is a lower bound: all WAL before it was committed, even if the replicas have forgotten that
  // in a crash.
  if (baseline?.replacedBytes !== undefined) return maxLsn(ofReplicas, baseline.startLsn);
  const { pageserverLsn = INVALID_LSN, committedLsn = INVALID_LSN } = earlier ?? {};
  const hasGoneBack = pageserver.kind !== 'Position' || pageserver.highestLsn < pageserverLsn;
  const branchPoints = branchesBeyond(pageserver, ofReplicas).map(({ lsn }) => lsn);
  const lost = hasGoneBack ? pageserverLsn : INVALID_LSN;
  const recordedLsn = isForeignCommit(input, earlier) ? INVALID_LSN : input.committedLsn;
  // One shard of the pageserver may have read further than the others. A pageserver reads only committed WAL, so count the furthest shard's
  // position as committed. If the other shards can no longer get the WAL up to there, the plan then reports that WAL as lost.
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
 * The branches that are lost because they begin after `lsn`, where the timeline goes on. In two cases, the result also includes the lost
 * branches of the earlier plan:
 * - The pageserver reports no position, so the operator cannot list the branches again.
 * - A compute has overwritten known WAL. Its new WAL may have grown past a branch point, so that a lost branch no longer looks lost.
 */
function lostBranchesOf({ pageserver, baseline }: RescueInput, lsn: Lsn, earlier: EarlierPlan | undefined) {
  const isKept = baseline?.replacedBytes !== undefined || pageserver.kind !== 'Position';
  const beyond = branchesBeyond(pageserver, lsn).map(({ timelineId }) => timelineId);
  return [...new Set([...beyond, ...(isKept ? (earlier?.lostBranches ?? []) : [])])].sort().slice(0, LOST_BRANCHES_MAX);
}
