import type { Reason } from './reasons.ts';
import { DELETE_REPLICA } from '../advice.ts';
import { code, link, type Prose, prose } from './prose.ts';

/**
 * What a person should do when a status shows a given reason. docs/runbooks/troubleshooting.md is generated from these texts and from the
 * meanings in `reasons.ts`.
 */
export interface ReasonGuide {
  /** The first step, which the status shows. Undefined when there is nothing to do. */
  readonly todo: Prose | undefined;
  readonly more?: Prose;
}

export const REASON_GUIDES: Readonly<Record<Reason, ReasonGuide>> = {
  Observing: {
    todo: 'Wait a few seconds.',
    more: 'If this state lasts, no operator is running: check its pods and their log.',
  },
  AllReplicasPresent: { todo: undefined },
  QuorumPresent: { todo: undefined },
  MajorityReachable: { todo: undefined },
  Idle: { todo: undefined },
  Progressing: { todo: undefined },
  NotPaused: { todo: undefined },
  Recovered: { todo: undefined },
  Resumed: { todo: undefined },
  ReplicaLost: {
    todo: 'Do nothing while Stalled is False: the operator restores the replica.',
    more: 'Leave the other safekeepers alone until the replica is restored, because commits may be lost if a second disk is lost.',
  },
  ReplicaUnreachable: {
    todo: 'Bring the safekeeper back: check its pod, its node, the network and its certificate.',
    more: prose`The operator does not replace an unreachable safekeeper’s replicas, because its disk may be intact. If the disk is gone for good, ${link('give the safekeeper a new disk', '../guides/dead-nodes.md')}.`,
  },
  GracePeriod: { todo: undefined },
  WaitingForWitnesses: {
    todo: 'Bring back the members that the message names.',
    more: 'Without those members, the copy might lack acknowledged commits.',
  },
  WaitingForCompute: {
    todo: prose`Do nothing, unless ${code('spec.recovery.fencing')} is Never. In that case stop the compute for a moment, or set the field to Always, which allows a restart of the compute's walproposer.`,
  },
  ReplicaDetached: {
    todo: 'If a pod has just returned, wait a minute: computes may have cached its old address.',
    more: prose`If this state lasts, check that ${code('neon.safekeepers')} of each compute names this safekeeper, and that the computes can reach its WAL port. Until this safekeeper has caught up, no other safekeeper may stop.`,
  },
  Repairing: {
    todo: 'Nothing.',
    more: prose`The cluster's ${code('status.protection.history')} has ${link('each restart and its result', '../guides/protection.md#repairs')}.`,
  },
  Restarting: {
    todo: 'Do nothing, and stop no other safekeeper.',
    more: 'After two minutes the stopped safekeeper counts as unreachable, and the operator warns about it.',
  },
  Queued: {
    todo: 'Nothing.',
    more: prose`${code('spec.recovery.maxConcurrent')}, ${code('maxPerRecipient')}, ${code('maxPerDonor')} and ${code('maxRate')} of the cluster limit how many copies run at once, and how fast they start.`,
  },
  Migrating: {
    todo: 'Nothing.',
    more: 'If the migration does not end, the message has the last response of the storage controller. Until a migration ends, every commit needs a majority of both the old and the new safekeepers.',
  },
  Pulling: { todo: undefined },
  Verifying: { todo: undefined },
  RetryBackoff: { todo: 'Do nothing yet. The message has the error of the last attempt.' },
  CommitsWaiting: {
    todo: prose`Do nothing while Stalled is False. After the grace period the operator restores this timeline first, ignoring ${code('spec.recovery.maxRate')}.`,
    more: 'If the condition Stalled is True, remove the cause that it names. Then find out why a remaining member lags behind the compute: check that member’s disk, and its connection to the compute.',
  },
  RecoveryStarted: { todo: undefined },
  RecoveryFailed: {
    todo: 'Read the message.',
    more: 'The operator tries again, and waits longer each time.',
  },
  RecoveryKeepsFailing: {
    todo: 'Remove the cause that the message names.',
    more: 'Check that the safekeeper that receives the copy reaches its peers: it makes the copy with its own token and certificates, not with the operator’s. Changing the annotation safekeeper.dev/reconcile-at starts the next attempt at once.',
  },
  RecoveryProposed: { todo: 'Approve the proposed recovery if you agree with it.' },
  ApprovalNeeded: {
    todo: 'Approve the proposal.',
    more: 'The timeline’s message names the donor and the recipient.',
  },
  QuorumLost: {
    todo: 'Keep computes and pageservers running: they may have the last copy of commits.',
    more: prose`Bring a lost disk back if you can. Otherwise ${link('rescue the timeline', 'lost-timelines.md')}: the command says what is left and what is lost, and asks before it acts.`,
  },
  Rescuing: {
    todo: 'Keep computes and pageservers running.',
    more: prose`If Stalled is True, read ${code('status.rescue')}. That field says what is wrong, and which command to run next. The page ${link('Lost timelines', 'lost-timelines.md#refusals')} explains each case.`,
  },
  NoMajorityReachable: {
    todo: 'Bring the unreachable safekeepers back, with their disks.',
    more: prose`An unreachable safekeeper may still have all its commits. So do not use ${code('force-donor')}, which gives up missing commits, unless the condition ${code('QuorumIntact')} is False. If computes still commit, check the network between the operator and the safekeepers.`,
  },
  AllReplicasLost: {
    todo: 'Keep computes and pageservers running: they have all that is left.',
    more: prose`Bring the disks back if you can. Otherwise ${link('rescue the timeline', 'lost-timelines.md')}. The timeline then keeps its id, and goes on from the data that the pageserver has.`,
  },
  Retired: {
    todo: 'Start no compute on this timeline.',
    more: prose`${code('status.rescue')} says ${link('why it was given up', 'lost-timelines.md#retired-timelines')}. Keep this object until the timeline is deleted in Neon. If you delete the object earlier, the operator forgets that the timeline is retired. The only exception is a branch that was retired because the WAL at its branch point was lost.`,
  },
  TimelineDeleted: {
    todo: 'If the timeline was deleted on purpose, delete this object. That deletes no WAL.',
    more: prose`If this object was created by the operator, the operator removes it as soon as no safekeeper has the timeline.\n\nIf the message names a safekeeper with a leftover replica, send ${DELETE_REPLICA} to that safekeeper.\n\nIf the deletion was a mistake, restart any safekeeper that responds "deleted", and then delete the object. The restart makes the safekeeper forget the deletion, and deleting the object makes the operator forget it. The replica is then restored, provided that a majority of the members still has the timeline. If you use a storage controller, the controller must also still list the timeline.`,
  },
  BranchInDoubt: {
    todo: 'Find out when the branch was created, and then keep or retire the branch with the annotation that the timeline’s message gives.',
    more: prose`See ${link('branches in doubt', 'lost-timelines.md#branches-in-doubt')}.`,
  },
  BranchWaitsForWal: {
    todo: 'Start a compute on this timeline, not on the branch.',
    more: prose`A safekeeper sends the pageserver only WAL that it knows to be committed, and saves its commit position only every five minutes. After a power failure, the pageserver has to read the last WAL again, but the safekeepers may have forgotten that this WAL is committed. A compute’s election tells them the commit position. You can stop the compute as soon as it runs.`,
  },
  PageserverHasLastCopy: {
    todo: 'Keep the pageserver running. Write to the timeline once, unless the message names a parent timeline.',
    more: prose`If the message names a parent timeline, see ${link('Branches of a retired timeline', 'lost-timelines.md#branches-of-a-retired-timeline')}. Otherwise, all replicas were lost, and a compute or a rescue has created them again at the pageserver’s position. The pageserver has not uploaded the WAL before that position to remote storage yet. The pageserver uploads within the tenant’s ${code('checkpoint_timeout')}, ten minutes by default, but only if some WAL since its last upload changes data. ${code('SELECT txid_current()')} writes such WAL, and changes no table. The operator notices the upload within a minute.`,
  },
  ReplicaHollow: {
    todo: prose`${link('Repair the replica', '../guides/restore.md#repairs')} soon, unless the message says that a compute is sending the missing WAL.`,
    more: prose`With ${code('injectRestore')} the operator restarts the pod, which repairs the replica. Until the repair, the replica may vote in a compute’s election although it lacks WAL, and that can lose commits. The timeline’s message says whether the replica can vote. To keep computes from creating empty replicas in place of lost ones, make sure that their ${code('neon.safekeepers')} begins with the generation (${code('g#N:')}).`,
  },
  ReplicaDamaged: {
    todo: prose`${link('Repair the replica', '../guides/restore.md#repairs')}, unless the operator does that for you because ${code('injectRestore')} is on.`,
    more: 'The restore container fetches a good copy, and moves the damaged replica to quarantine. If the message names remote storage, check that the safekeeper reaches that storage. Then replace the bad segment in the bucket, either with a healthy member’s file or with an earlier version that the bucket has kept.',
  },
  ReplicaCorrupt: {
    todo: prose`${link('Repair the replica', '../guides/restore.md#repairs')}, unless the operator does that for you because ${code('injectRestore')} is on.`,
    more: 'The restore container fetches a good copy, and moves the corrupt replica to quarantine. The replica may also be an intact copy that the safekeeper has not loaded, because a pull was interrupted. In that case a restart of the safekeeper loads the replica.',
  },
  GenerationConflict: {
    todo: prose`Finish or repeat the membership change, or set ${code('spec.members')} to the members that the replicas report.`,
  },
  ReplacedSafekeeperRuns: {
    todo: 'Stop that safekeeper now, and make sure that nothing starts it again.',
    more: prose`If the replaced safekeeper should come back instead, remove its entry from ${code('spec.replace')} of the cluster. That is possible only before the timelines are copied to the successor.`,
  },
  RecipientDiskFull: {
    todo: 'Free up space on the recipient’s disk, or enlarge its volume.',
    more: prose`A reserve of 10 % stays free, because a full disk stops the healthy timelines too. Look for ${link('leftovers', '../guides/operations.md#what-grows-over-time')} in ${code('quarantine/')} and ${code('tmp/')} of the recipient’s data directory.`,
  },
  DonorAtSegmentBoundary: {
    todo: 'Have the compute write one more WAL record; the next attempt succeeds.',
  },
  Duplicate: {
    todo: 'Delete one of the two objects that refer to the same timeline or the same safekeepers. The message says which object is in charge.',
    more: 'Deleting an object deletes no timeline in Neon.',
  },
  InvalidSpec: {
    todo: 'Correct the field that the message names.',
  },
  ClusterNotFound: {
    todo: 'Create the SafekeeperCluster, in the same namespace.',
    more: prose`${code('spec.clusterRef')} is immutable: if it is wrong, delete this object and create it again.`,
  },
  MembersUnknown: {
    todo: prose`Name the safekeepers of the timeline in ${code('spec.members')}, including any that has lost its replica. Otherwise that loss is not noticed.`,
    more: 'A wrong list may lose commits, so the operator does not guess.',
  },
  TimelineNotFound: {
    todo: prose`Compare ${code('spec.tenantId')} and ${code('spec.timelineId')} with the ids of the timeline that you meant.`,
    more: 'The ids cannot be changed. If one is wrong, delete the object and create it again.',
  },
  SafekeeperNotFound: {
    todo: 'Add the missing safekeeper to the SafekeeperCluster. The message gives its id.',
    more: prose`Even if that safekeeper is gone for good, first add it to the SafekeeperCluster, and then ${link('give it a successor', '../guides/replacing.md')}. You can instead set ${code('spec.members')} to a list without that safekeeper, but only if the compute already uses the safekeepers in that list. Otherwise the omitted safekeeper could have commits that the listed ones lack.`,
  },
  SafekeeperIdConflict: {
    todo: 'Give every safekeeper its own id, and its own disk.',
    more: 'The message names the addresses that respond with the same id.',
  },
  CredentialsInvalid: {
    todo: 'Correct the Secret or ConfigMap that the message names; it is read again within 10 s.',
    more: prose`The token needs the scope ${code('safekeeperdata')}.`,
  },
  StormBrake: {
    todo: 'Before anything is copied, find out why several disks were lost at once: a wrong volume, a restored backup, a network that cuts safekeepers off.',
    more: prose`Recoveries continue by themselves when the replicas or the safekeepers are back. If the disks are really lost, raise ${code('spec.recovery.maxLost')}, which lets the operator restore all timelines that still have a quorum. Set ${code('maxLost')} back afterwards (5% by default). Timelines that have lost their quorum need ${link('a rescue', 'lost-timelines.md')} instead. The storm brake does not hold back a rescue.`,
  },
  DefinitionsOutdated: {
    todo: prose`Apply the CRDs (${code('crds/')}) of the same release as the operator.`,
    more: 'Until then the operator still heals timelines, but statuses lack some fields, and a rescue can stall.',
  },
  BeingDeleted: {
    todo: 'Let the program that set the object’s finalizer finish, or remove the finalizer.',
    more: 'While a SafekeeperTimeline is being deleted, its timeline is still healed. While a SafekeeperCluster is being deleted, nothing is restored in that cluster. Deleting either object deletes no timeline in Neon. If the object was deleted by mistake, create it again afterwards.',
  },
  LeftoverReplicas: {
    todo: 'Nothing is urgent: the leftover replicas only take disk space.',
    more: prose`Without membership generations, Neon does not remove a timeline’s replicas when the timeline is deleted. To remove one, send ${DELETE_REPLICA} to each safekeeper that still has it. The operator then removes that timeline’s SafekeeperTimeline. If you delete that object while a replica is left, the operator creates the object again.`,
  },
  LeftoverSeals: {
    todo: 'If the disks were wiped on purpose, lift the seals with the commands in the condition’s message.',
    more: 'The pods may keep running while you lift the seals. A compute then creates the timeline again, empty. If you still need the timeline’s commits, bring the old disks back instead. If those disks are gone, set spec.pageservers and create a SafekeeperTimeline for the timeline, whose status then offers a rescue.',
  },
  ReplicaRecreated: {
    todo: prose`Add the init container ${code('restore')} to the pods, so that the next lost disk is refilled before its safekeeper starts. ${{ kind: 'Check' }} shows how.`,
    more: 'If no compute was started while the replica lacked its WAL, no commit is lost.',
  },
  ReplicaSealed: {
    todo: prose`If the timeline’s message says why ${code('restore')} has failed, remove that cause; then restart the safekeeper with ${code('restore')}, which replaces the seal.`,
    more: prose`With ${code('protection.injectRestore')} the operator normally restarts the pod itself. If the operator will not restart the pod, the timeline’s message says why.`,
  },
  ReplicaStuck: {
    todo: 'Look at the log and the disk of that safekeeper, and restart it. A safekeeper whose disk was full writes nothing until it is restarted.',
    more: 'Leave the other safekeepers alone meanwhile, because every commit needs them.',
  },
  StorageControllerSilent: {
    todo: prose`Compare ${code('spec.storageController.url')} with the address of the storage controller. Check that the controller runs, and that the operator reaches it.`,
    more: prose`If you no longer have a storage controller, remove ${code('spec.storageController')}.`,
  },
  PageserverSilent: {
    todo: prose`Check that the pageservers run, and that ${code('spec.pageservers')} has all their addresses. The token in ${code('spec.pageservers.tokenSecretRef')} needs the scope ${code('pageserverapi')}.`,
    more: 'Recoveries go on meanwhile, but a rescue waits.',
  },
  PageserverStuck: {
    todo: 'Read the log of the pageserver.',
    more: 'If the pageserver does not reach the broker or the safekeepers, fix that. If the pageserver cannot decode the WAL, the safekeepers’ volumes may have been rolled back unnoticed. The pageserver then has the only copy of the commits that the rollback removed, and the safekeepers have the only copy of the commits made since the rollback. Keep the data of both the pageserver and the safekeepers, and do not restart the pageserver.',
  },
  ObjectsRefused: {
    todo: 'The message says why the API server refuses. Depending on that cause, raise the quota, exempt SafekeeperTimelines from the admission policy, or give the operator permission to create SafekeeperTimelines.',
    more: 'Until the objects can be created, the status and the events of the SafekeeperCluster report on its timelines.',
  },
  TermAheadOfClock: {
    todo: prose`Check the clocks of the nodes that run the operator and ${code('restore')}.`,
    more: prose`A fence’s term is derived from the time of day, and terms never go back. So if a clock was ahead, this warning stays until the real time has caught up. Recoveries go on, and are safe as long as no two of them run for the same timeline at once. To ensure that, keep leader election on, and pause the cluster before you run ${code('restore')} or ${code('install')} by hand.`,
  },
  RecordsIncomplete: {
    todo: prose`Read the message, which says why the operator cannot write the ConfigMaps of its ${link('ledger', '../reference/inventory.md#the-ledger')}.`,
    more: prose`Apply the RBAC rules of this release, or make room in the quota for ConfigMaps. Recoveries go on. But the WAL positions in the ledger may be out of date. ${code('restore')} may therefore fail to notice a rolled-back volume, and so may the operator after a restart.`,
  },
  AnotherOperator: {
    todo: prose`Stop one of the two operators, or limit it to other namespaces with ${code('--namespace')}.`,
  },
  RecoveryDisabled: {
    todo: prose`Set ${code('spec.recovery.mode')} to ${code('Automatic')} or ${code('Propose')}, or restore the replica by hand.`,
  },
  Paused: {
    todo: 'Resume when your work is done.',
    more: 'Until then nothing is restored.',
  },
  InternalError: {
    todo: 'Please report this error of the operator, with the message and the operator’s log.',
    more: 'Other objects are not affected.',
  },
  SafekeeperIdZero: {
    todo: 'Do nothing for now: the timelines are healed like any others.',
    more: prose`${link('Replace safekeeper 0', '../guides/replacing.md')} with a safekeeper that has another id, before you turn membership generations on. Never change the id of a safekeeper.`,
  },
};
