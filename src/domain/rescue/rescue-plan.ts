import { hasWal } from '../history/history.ts';
import type { SafekeeperId, TenantTimelineId, TimelineId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import type { ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { isWitness, type Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';
import type { Ancestry } from './branches.ts';
import type { PageserverCommit } from './pageserver.ts';
import { isRemoteWalForeign, mayStorageDiffer } from './remote-history.ts';
import { isAbsent, type SourceInput } from './source.ts';

// The types for the input and the result of planning a rescue, and functions that derive facts from a plan. plan-rescue.ts makes the plan.

/** What a rescue knows in addition to the input of `planRecovery`. */
export interface RescueInput extends SourceInput, Pick<PlanInput, 'observation' | 'committedLsn' | 'policy'> {
  readonly timeline: TenantTimelineId;
  readonly wallTimeMs: number;
  readonly members: Members;
  /** Safekeepers that a person has declared gone for good. */
  readonly replaced?: readonly SafekeeperId[] | undefined;
  /**
   * Set if remote storage has whole segments that the rescue does not use, because they are not proven to continue the pageserver's WAL. It
   * is the LSN at which those segments end.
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
   * The members for which the operator cannot tell whether their quarantine has a replica of this timeline. Either the pod has no `restore`
   * to report that, or the report was truncated. The member whose disk seems to be the most recent comes last.
   */
  readonly uninspected?: readonly SafekeeperId[] | undefined;
  /**
   * Whether a member runs an old Neon in which a tombstone lasts until the safekeeper restarts. After an exclusion, such a safekeeper
   * refuses to create the timeline again, even for the rescue.
   */
  readonly hasLastingTombstones?: boolean | undefined;
  /**
   * Set if all WAL that the pageserver has not uploaded consists of records that change no data. A pageserver never uploads such records by
   * themselves, so the rescue may tell the pageserver to drop them (`Droppable`). `Needed` means that the records must not be dropped,
   * because a branch begins within them.
   */
  readonly emptyRecords?: 'Droppable' | 'Needed' | undefined;
  /** Whether outdated replicas could have elected a compute since the timeline last had a quorum (`MemberFacts.hadOutdatedVoters`). */
  readonly hadOutdatedVoters?: boolean | undefined;
  readonly ancestry?: Ancestry | undefined;
  /** A person's decision from the annotation `safekeeper.dev/rescue`. Undefined once the operator has marked that value as handled. */
  readonly decision?: { readonly id: string; readonly order: RescueOrder } | undefined;
}

/** `Unclear`: the annotation has an unknown word, or words that contradict each other. */
export type RescueOrder = 'Begin' | 'Cancel' | 'Retire' | 'KeepBranch' | 'SkipPartialSegments' | 'Unclear';

export interface StorageReader {
  /** False if the running pod's `restore` has no access to remote storage, and only a replacement pod would have access. */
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
  /** The member whose replica is copied to the others. If there is none, the timeline goes on at the pageserver's position. */
  readonly survivor: SafekeeperId | undefined;
  /** A replica that is not copied. The pageserver reads its WAL before the seeds are created. */
  readonly source: SafekeeperId | undefined;
  /** The LSN at which the timeline goes on. It may increase during the rescue, if more WAL is found. */
  readonly lsn: Lsn;
  /**
   * The LSN up to which the rescue promises to keep the WAL. If less is left, the rescue is abandoned.
   * - In a plan, it is the `lsn` that the plan had when it got its id.
   * - When the rescue begins, it rises to the plan's current `lsn`. It rises again if a replica with more WAL turns up for the pageserver.
   * - It is lowered only to leave out WAL records that change no data.
   *
   * It is 0 if an earlier release of the operator began the rescue.
   */
  readonly keepLsn: Lsn;
  /** Branches that begin after `lsn`, or in a history that was replaced. */
  readonly lostBranches: readonly TimelineId[];
  /** The furthest position that is known to have been committed. */
  readonly committedLsn: Lsn;
  /** The pageserver's position; undefined if no pageserver was asked. */
  readonly pageserverLsn: Lsn | undefined;
  /**
   * The LSN at which the last whole segment in remote storage ends. 0 if the rescue expects no further WAL from whole segments. Undefined
   * if no safekeeper could check remote storage.
   */
  readonly remoteLsn: Lsn | undefined;
  /** The end of WAL in remote storage that the rescue does not use, because it is not proven to continue the pageserver's WAL. */
  readonly unusedRemoteLsn: Lsn | undefined;
  /** Whether `restore` looks for partial segments before the seeds are created. */
  readonly readsPartialSegments: boolean;
  /** Whether a compute has written its term history to a replica since the loss. A compute cannot do that on a sealed replica. */
  readonly hasCompute: boolean;
  /** The term of a compute that has started on outdated replicas, and so writes another history (see `knownForeignTerm`). */
  readonly foreignTerm: Term | undefined;
  /** How many bytes of known commits before `lsn` have been replaced by other WAL. */
  readonly replacedBytes: bigint;
  /**
   * Members that are unreachable or cannot load their replica, and so may have more WAL than the plan keeps. The person's decision has to
   * declare them gone.
   */
  readonly absent: readonly SafekeeperId[];
  /**
   * Members whose outdated replica has to be deleted, because no `restore` can move it to quarantine. A person has to allow the deletion.
   */
  readonly deletes: readonly SafekeeperId[];
  readonly refusal: RescueRefusal | undefined;
}

/** The plan, or the abandoned rescue, that is stored in the timeline's status. */
export type EarlierPlan = Pick<
  RescuePlan,
  'id' | 'keepLsn' | 'committedLsn' | 'pageserverLsn' | 'lostBranches' | 'foreignTerm'
>;

/** A rescue's plan that is still being made. The omitted fields are computed last, from the fields of this draft. */
export type Draft = Omit<RescuePlan, 'id' | 'keepLsn' | 'refusal'>;

/** How many bytes of committed WAL are known to be lost, unless a running compute still has them. */
export function lostBytesOf(plan: Pick<RescuePlan, 'committedLsn' | 'lsn' | 'remoteLsn' | 'replacedBytes'>): bigint {
  const { committedLsn, lsn, remoteLsn, replacedBytes } = plan;
  const kept = maxLsn(lsn, remoteLsn ?? INVALID_LSN);
  return replacedBytes + (committedLsn > kept ? committedLsn - kept : 0n);
}

/**
 * Whether the rescue would reject a running compute whose term is higher than any that the operator has seen. It does so if it creates
 * empty replicas (seeds), and outdated replicas could have elected a compute unnoticed. Such a compute may have another history, so it must
 * not write to the seeds, and its commits are given up.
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
 * Whether a compute has written its term history to the replica since the timeline lost its quorum. A replica does not report when its term
 * history was written. So the term history counts as recent only in two cases:
 * - A compute is still connected.
 * - The replica has no WAL, which means that the compute has created it after the loss.
 */
export function showsCompute(status: ReplicaStatus): boolean {
  const { termHistory, term, computes, hasMetCompute } = status;
  return hasMetCompute === true && termHistory?.at(-1)?.term === term && (computes > 0 || !hasWal(status));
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
