import type { Reason } from './reasons.ts';
import { DELETE_REPLICA } from '../advice.ts';
import { code, link, type Prose, prose } from './prose.ts';

/**
 * What a person should do about a reason. Together with the meanings in `reasons.ts` it becomes
 * docs/runbooks/troubleshooting.md.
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
    more: 'Leave the other safekeepers alone until the replica is restored, because another lost disk may lose commits.',
  },
  ReplicaUnreachable: {
    todo: 'Bring the safekeeper back: its pod, its node, the network, its certificate.',
    more: prose`Nothing is restored in its place, because its disk may be intact. If it is gone for good, ${link('give it a new disk', '../guides/dead-nodes.md')}.`,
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
    more: 'After two minutes the stopped safekeeper counts as unreachable, and gets a warning.',
  },
  Queued: {
    todo: 'Nothing.',
    more: prose`${code('spec.recovery.maxConcurrent')}, ${code('maxPerRecipient')}, ${code('maxPerDonor')} and ${code('maxRate')} of the cluster limit the copies.`,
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
    more: 'If the condition Stalled is True, remove the cause that it names. Then find out why the other member lags: its disk, or its connection to the compute.',
  },
  RecoveryStarted: { todo: undefined },
  RecoveryFailed: {
    todo: 'Read the message.',
    more: 'The operator tries again, and waits longer each time.',
  },
  RecoveryKeepsFailing: {
    todo: 'Remove the cause that the message names.',
    more: 'The recipient copies with its own token and certificates, not with the operator’s: check that it reaches its peers. Changing the annotation safekeeper.dev/reconcile-at starts the next attempt at once.',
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
    more: prose`If the timeline is stalled, ${code('status.rescue')} has the problem and the next command, and ${link('Lost timelines', 'lost-timelines.md#refusals')} explains them.`,
  },
  NoMajorityReachable: {
    todo: 'Bring the unreachable safekeepers back, with their disks.',
    more: prose`No commit is known to be lost unless ${code('QuorumIntact')} is False, so do not force a donor. If computes still commit, check the network between the operator and the safekeepers.`,
  },
  AllReplicasLost: {
    todo: 'Keep computes and pageservers running: they have all that is left.',
    more: prose`Bring the disks back if you can. Otherwise ${link('rescue the timeline', 'lost-timelines.md')}, which then goes on from the pageserver under its old id.`,
  },
  Retired: {
    todo: 'Start no compute on this timeline.',
    more: prose`${code('status.rescue')} says ${link('why it was given up', 'lost-timelines.md#retired-timelines')}. Keep this object until the timeline is deleted in Neon: only this object stores that the timeline is retired, unless the timeline is a branch whose branch point was lost.`,
  },
  TimelineDeleted: {
    todo: 'If the timeline was deleted on purpose, delete this object. That deletes no WAL.',
    more: prose`The operator removes its own objects once no safekeeper has the timeline.\n\nIf the message names a safekeeper with a leftover replica, send it ${DELETE_REPLICA}.\n\nIf the deletion was a mistake, restart any safekeeper that responds "deleted", and then delete the object, so that the safekeeper and the operator both forget the deletion. The replica is then restored, if a majority still has the timeline, and a storage controller still names it.`,
  },
  BranchInDoubt: {
    todo: 'Find out when the branch was created, and keep or retire it with the annotation in its message.',
    more: prose`See ${link('branches in doubt', 'lost-timelines.md#branches-in-doubt')}.`,
  },
  ReplicaHollow: {
    todo: prose`${link('Repair the replica', '../guides/restore.md#repairs')} soon, unless the message says that a compute refills it.`,
    more: prose`With ${code('injectRestore')} the operator restarts the pod to do that. Until then the replica may vote with incomplete WAL, so commits can be lost; the message says whether it does. Computes create no such replicas if their ${code('neon.safekeepers')} begins with the generation (${code('g#N:')}).`,
  },
  ReplicaDamaged: {
    todo: prose`${link('Repair the replica', '../guides/restore.md#repairs')}, unless the operator does (${code('injectRestore')}).`,
    more: 'The restore container fetches a good copy and keeps this one in quarantine. If the message names remote storage, check that the safekeeper reaches it, and replace the bad segment there with a healthy member’s file, or with an earlier version from the bucket.',
  },
  ReplicaCorrupt: {
    todo: prose`${link('Repair the replica', '../guides/restore.md#repairs')}, unless the operator does (${code('injectRestore')}).`,
    more: 'The restore container fetches a good copy and keeps this one in quarantine. If the cause is only an interrupted copy, the safekeeper loads the replica at its next start.',
  },
  GenerationConflict: {
    todo: prose`Finish or repeat the membership change, or make ${code('spec.members')} name the members that the replicas report.`,
  },
  ReplacedSafekeeperRuns: {
    todo: 'Stop that safekeeper now, and make sure that nothing starts it again.',
    more: prose`If it should come back instead, remove its entry from ${code('spec.replace')} of the cluster, which is possible only while the timelines have not been copied yet.`,
  },
  RecipientDiskFull: {
    todo: 'Free space on the recipient’s disk or enlarge its volume.',
    more: prose`A reserve of 10 % stays free, because a full disk stops the healthy timelines too. Look for ${link('leftovers', '../guides/operations.md#what-grows-over-time')} in ${code('quarantine/')} and ${code('tmp/')} of its data directory.`,
  },
  DonorAtSegmentBoundary: {
    todo: 'Have the compute write one more WAL record; the next attempt succeeds.',
  },
  Duplicate: {
    todo: 'Delete the object that you do not want to keep; the message names the other one.',
    more: 'No timeline is deleted.',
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
    todo: prose`Compare ${code('spec.tenantId')} and ${code('spec.timelineId')} with what was meant.`,
    more: 'The ids cannot be changed. If one is wrong, delete the object and create it again.',
  },
  SafekeeperNotFound: {
    todo: 'Add the safekeeper that the message names to the cluster.',
    more: prose`If that safekeeper is gone for good, ${link('replace it', '../guides/replacing.md')} after you have added it. Name other members in ${code('spec.members')} only if the compute uses them already. Otherwise the safekeeper that you leave out could have commits that the named members lack.`,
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
    todo: 'Before anything is copied, find out why several disks were lost at once: a wrong volume, a restored backup, a network that hides safekeepers.',
    more: prose`Recoveries continue by themselves when the replicas or the safekeepers are back. If the disks are really lost, raise ${code('spec.recovery.maxLost')}, which lets the operator restore all timelines that still have a quorum. Set ${code('maxLost')} back afterwards (5% by default). Timelines that have lost their quorum need ${link('a rescue', 'lost-timelines.md')} instead, which the brake does not hold back.`,
  },
  DefinitionsOutdated: {
    todo: prose`Apply the CRDs (${code('crds/')}) of the same release as the operator.`,
    more: 'Timelines are healed without them, but statuses have fewer fields, and a rescue can stall.',
  },
  BeingDeleted: {
    todo: 'Let the program that set the object’s finalizer finish, or remove the finalizer.',
    more: 'While a SafekeeperTimeline is being deleted, its timeline is still healed. While a SafekeeperCluster is being deleted, nothing is restored in that cluster. No timeline is deleted. If the object was deleted by mistake, create it again afterwards.',
  },
  LeftoverReplicas: {
    todo: 'Nothing is urgent: the leftover replicas only take disk space.',
    more: prose`Without membership generations, Neon leaves replicas behind whenever a timeline is deleted. To remove one, send ${DELETE_REPLICA} to each safekeeper that still has it. The operator then removes its SafekeeperTimeline. If you delete that object earlier, it is created again.`,
  },
  LeftoverSeals: {
    todo: 'If the disks were wiped on purpose, lift the seals with the commands in the condition’s message.',
    more: 'The pods may keep running while you lift the seals. A compute then creates the timeline again, empty. If its commits are wanted, bring the old disks back instead.',
  },
  ReplicaRecreated: {
    todo: prose`Give the pods ${code('restore')} with ${{ kind: 'Check' }}, so that the next lost disk is refilled before its safekeeper starts.`,
    more: 'If no compute was started meanwhile, no commit is lost.',
  },
  ReplicaSealed: {
    todo: prose`If the timeline’s message says why ${code('restore')} has failed, remove that cause; then restart the safekeeper with ${code('restore')}, which replaces the seal.`,
    more: prose`With ${code('protection.injectRestore')} the operator restarts the pod, unless the message says that it does not.`,
  },
  ReplicaStuck: {
    todo: 'Look at the log and the disk of that safekeeper, and restart it. A safekeeper whose disk was full writes nothing until it is restarted.',
    more: 'Leave the other safekeepers alone meanwhile, because every commit needs them.',
  },
  StorageControllerSilent: {
    todo: prose`Compare ${code('spec.storageController.url')} with the address of the storage controller, and check that it runs and that the operator reaches it.`,
    more: prose`If there is none any more, remove ${code('spec.storageController')}.`,
  },
  PageserverSilent: {
    todo: prose`Check that the pageservers run, and that ${code('spec.pageservers')} has the addresses of all of them and a token with the scope ${code('pageserverapi')}.`,
    more: 'Recoveries go on meanwhile, but a rescue waits.',
  },
  PageserverStuck: {
    todo: 'Read the log of the pageserver.',
    more: 'If the pageserver does not reach the broker or the safekeepers, fix that. If it cannot decode their WAL, their volumes may have been rolled back unnoticed: the pageserver then has the only copy of the earlier commits, and the safekeepers have the only copy of the later commits. Keep the data of both, and do not restart the pageserver.',
  },
  ObjectsRefused: {
    todo: 'Raise the quota, exempt SafekeeperTimelines from the policy, or give the operator permission to create them: the message has the API server’s response.',
    more: 'Until then the cluster’s status and events report on its timelines.',
  },
  TermAheadOfClock: {
    todo: prose`Check the clocks of the nodes that run the operator and ${code('restore')}.`,
    more: prose`Terms never go back. If a clock was ahead, this warning stays until the real time has caught up. Recoveries go on, and are safe as long as only one runs for a timeline: keep leader election on, and pause the cluster before you run ${code('restore')} or ${code('install')} by hand.`,
  },
  RecordsIncomplete: {
    todo: prose`The operator cannot write the ConfigMaps of its ${link('ledger', '../reference/inventory.md#the-ledger')}, and the message says why.`,
    more: prose`Apply the RBAC rules of this release, or make room in the quota for ConfigMaps. Recoveries go on. But a restarted operator and ${code('restore')} may know only old WAL positions, and so miss a rolled-back volume.`,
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
    todo: 'Please report this error of the operator, with the message and its log.',
    more: 'Other objects are not affected.',
  },
  SafekeeperIdZero: {
    todo: 'Do nothing for now: the timelines are healed like any others.',
    more: prose`${link('Replace it', '../guides/replacing.md')} with a safekeeper that has another id, before you turn membership generations on. Never change the id of a safekeeper.`,
  },
};
