/**
 * Every reason that appears in conditions, events, logs and metrics, with its meaning. `conditions.ts` chooses the reasons for the result
 * of a reconcile.
 */
export const REASONS = {
  // Nothing is wrong, or nothing is known yet.
  Observing: 'The replicas have not been read yet.',
  AllReplicasPresent: 'Every member has its replica.',
  QuorumPresent: 'Enough replicas are there to keep every acknowledged commit.',
  MajorityReachable: 'A majority of the members is reachable and has the timeline.',
  Idle: 'The operator has nothing to do here.',
  Progressing: 'The operator is not blocked.',
  NotPaused: 'Recovery is not paused.',
  Recovered: 'Every member has its replica again.',
  Resumed: 'Recovery is no longer paused.',
  // In progress.
  ReplicaLost: 'A member reports that it does not have the timeline.',
  ReplicaUnreachable: 'A member is unreachable, or its responses cannot be trusted.',
  GracePeriod: 'A replica is lost; recovery waits in case it returns by itself.',
  WaitingForWitnesses: 'Recovery waits for unreachable members.',
  WaitingForCompute:
    "Recovery has to restart the connected compute's walproposer, and waits until that restart is allowed.",
  ReplicaSealed:
    'A replica is sealed, so that it does not vote. It is restored when its safekeeper restarts with the restore container.',
  ReplicaDetached: 'A member gets no WAL from the compute, or has not caught up with the compute.',
  Repairing: "The operator is restarting a safekeeper's pod, so that the restore container can replace a bad replica.",
  Restarting:
    "The operator or a drain has stopped one safekeeper's pod. At that time every timeline had a quorum without that safekeeper.",
  Queued: 'Recovery waits until other copies have finished.',
  Migrating: 'The storage controller is migrating the timeline to another safekeeper.',
  Pulling: 'A replica is being copied from the donor.',
  Rescuing: 'A timeline whose quorum was lost is being brought back from the WAL and data that are left.',
  Verifying: 'The copy is being compared with the donor.',
  RetryBackoff: 'The last attempt failed; the operator waits before it tries again.',
  CommitsWaiting: 'A replica is lost and another one lags behind the compute, so commits wait.',
  RecoveryStarted: 'A recovery has started.',
  RecoveryFailed: 'An attempt to restore a replica failed.',
  // A person is needed.
  RecoveryKeepsFailing: 'Attempts keep failing; the operator continues to try.',
  RecoveryProposed: 'A recovery waits for approval.',
  ApprovalNeeded: 'A recovery waits for approval.',
  QuorumLost: 'Too few replicas are left: acknowledged commits may be missing from all of them.',
  NoMajorityReachable: 'No majority of the replicas is reachable, so commits have probably stopped.',
  AllReplicasLost: 'No member has the timeline.',
  TimelineDeleted: 'A member or the storage controller reports that the timeline was deleted.',
  Retired: 'The timeline cannot go on under its id, and was given up. It does not block maintenance.',
  BranchInDoubt: 'This branch may depend on WAL that its parent has lost. The branch’s replicas are healed as usual.',
  BranchWaitsForWal:
    'A branch of this timeline cannot be read, because the pageserver lacks WAL before the branch point. The replicas have that WAL.',
  PageserverHasLastCopy:
    'Some committed WAL exists only in the pageserver’s memory, so a restart of the pageserver would lose it.',
  ReplicaHollow: 'A replica exists, but lacks WAL that it once had.',
  ReplicaDamaged: 'A replica lacks WAL files that it should have, or has wrong bytes in them.',
  ReplicaCorrupt: 'A replica is on its disk, but could not be loaded.',
  ReplicaStuck: 'A replica accepts no WAL, although its safekeeper responds.',
  GenerationConflict: 'The replicas disagree with each other, or with the spec, on who the members are.',
  ReplacedSafekeeperRuns: 'A safekeeper that was replaced still responds.',
  RecipientDiskFull: "The recipient's disk has no space for the replica.",
  DonorAtSegmentBoundary: "The donor's WAL ends exactly on a segment boundary, and Neon cannot copy such a replica.",
  Duplicate: 'Another object is already in charge of the same timeline, or the same safekeepers.',
  InvalidSpec: 'The spec has an invalid value.',
  ClusterNotFound: 'The referenced SafekeeperCluster does not exist.',
  BeingDeleted: 'The object is being deleted, and a finalizer keeps it from going away.',
  TimelineNotFound: 'No safekeeper has this timeline, and none was ever seen to have it.',
  SafekeeperNotFound: 'A member of the timeline is not among the safekeepers of its cluster.',
  MembersUnknown: 'It is not known which safekeepers are the members of the timeline.',
  SafekeeperIdConflict: 'Two addresses report the same safekeeper id, or a safekeeper has changed its id.',
  SafekeeperIdZero:
    'A safekeeper has id 0. Computes that use membership generations do not count it toward the quorum.',
  CredentialsInvalid: 'A safekeeper refuses the token or certificate.',
  StormBrake:
    'No recovery is started, because too many safekeepers are unreachable, or because several safekeepers have lost too many replicas at once.',
  InternalError: 'An unexpected error in the operator: please report it.',
  DefinitionsOutdated:
    'The CRDs on the API server are older than the operator, so the statuses that it writes lack some fields.',
  ObjectsRefused: 'The API server refuses to create SafekeeperTimelines. The timelines are healed all the same.',
  StorageControllerSilent: 'The storage controller gives no usable response, so no lost replica is restored.',
  PageserverSilent:
    'A pageserver gives no usable response, so the operator cannot compare the replicas with that pageserver’s position.',
  PageserverStuck:
    'A pageserver has not read newly committed WAL for minutes. The replicas and the pageserver may have different histories of WAL.',
  TermAheadOfClock:
    "Recoveries derive their terms from the time of day, and a timeline's term corresponds to a time in the future. Until that time, two simultaneous recoveries may get the same term.",
  LeftoverReplicas: 'Safekeepers still have replicas of deleted timelines.',
  LeftoverSeals:
    'Safekeepers have seals of timelines that the operator does not know. No compute can start on those timelines.',
  ReplicaRecreated:
    'A compute has created an empty replica in place of a lost one. The new replica was able to vote while it still lacked its WAL.',
  RecordsIncomplete: 'The operator cannot store the last known WAL positions of some or all timelines.',
  AnotherOperator: 'Another operator manages the same cluster.',
  RecoveryDisabled: 'Recovery is disabled in the spec.',
  Paused: 'Recovery is paused.',
} as const;

export type Reason = keyof typeof REASONS;

/**
 * What a person can do about a timeline's problem. The reason in the timeline's status often implies what to do. A remedy is set only where
 * the reason alone leaves that open.
 */
export type Remedy =
  | 'BringBack'
  | 'CorrectMembers'
  | 'DeleteObject'
  | 'MoveReplicaAway'
  | 'NameMembers'
  | 'ReplaceReplica'
  | 'Rescue'
  | 'RestartSafekeeper'
  | 'SendMembership'
  | 'WaitForRefill';

export type ConditionType = 'Ready' | 'Reconciling' | 'Stalled' | 'Paused' | 'QuorumIntact' | 'Available';

export interface Condition {
  readonly type: ConditionType;
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason: Reason;
  readonly message: string;
}
