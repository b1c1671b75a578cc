import { nameAll } from '../../base/text.ts';
import type { Action, Advice } from '../advice.ts';
import type { SafekeeperId, TimelineId } from '../ids.ts';
import { namePageserver } from './late-rescue.ts';
import { adviseNewBranch, type NewBranch } from './new-branch.ts';
import { beforeStop, type PodRestart, type PodStop, type Refusal, restartPod, warnOfNoVolume } from './restart.ts';
import { setRecovery, undoReplacements } from './timeline-steps.ts';

// For each cause that stops a rescue, what a person should do.

/** `problem` says in whole sentences what stops a rescue, and what a person should do. `action` is the command for that. */
export interface RescueObstacle {
  readonly problem: string;
  readonly action?: Action | undefined;
}

/** An annotation on the SafekeeperTimeline by which a person tells the rescue what to do. */
interface Order {
  readonly key: string;
  readonly value: string;
}

/** The details that the advice needs, for each kind of cause. */
interface Causes {
  RecoveryDisabled: { readonly enable: Action };
  PageserverNotNamed: { readonly hasController: boolean };
  PageserverUnreachable: { readonly problem: string | undefined };
  NotOnPageserver: { readonly unarchive: Action };
  TooFewSafekeepers: { readonly replacedMajority: readonly SafekeeperId[] | undefined };
  /** A member runs, but cannot load its replica, and the rescue needs that member. The member's pod has `restore`. */
  ReplicaNotLoaded: { readonly restart: PodRestart };
  /** `url` is the storage controller's endpoint that returns the timeline's members. */
  ConfigurationUnknown: { readonly url: string };
  /** A safekeeper that has left the timeline (`former`) still has a replica. `members` are the storage controller's current members. */
  FormerMemberInTheWay: { readonly members: readonly SafekeeperId[]; readonly former: PodStop };
  FormerMemberUnreachable: { readonly id: SafekeeperId };
  MembersDiffer: { readonly members: readonly SafekeeperId[] };
  WalBehindGap: NewBranch;
  /**
   * A compute writes to a damaged replica, and has to be stopped before the operator can plan the rescue. While the compute writes, the
   * pageserver is always behind the replica. So the operator cannot tell whether the pageserver is stuck at the damaged WAL, or merely
   * lags.
   */
  ComputeOnDamaged: { readonly timelineId: TimelineId };
  ShardsDiffer: NewBranch;
  HistoriesJoined: NewBranch;
  /**
   * To start at the pageserver's position, Postgres has to know the previous WAL record, but the pageserver has forgotten that record in a
   * crash. The rescue solves this by writing a new record, and has not been able to. `failure` says why the write failed. It is absent if
   * the rescue has not tried yet, because a compute is connected.
   */
  NoPreviousRecord: NewBranch & { readonly timelineId: TimelineId; readonly failure?: string | undefined };
  /**
   * The rescue waits for the pageserver to upload its last WAL records, which the new replicas do not have. But these records change no
   * data, so the pageserver does not upload them until a compute writes again.
   */
  NothingToUpload: { readonly timelineId: TimelineId };
  SafekeeperTooOld: { readonly pods: readonly PodStop[] };
  PodNotRestartable: { readonly id: SafekeeperId | undefined; readonly stranding: Refusal | undefined };
  BranchPointLost: object;
  /** `fencing: Never` forbids the copy to safekeeper `id` while a compute is connected. */
  FenceForbidden: { readonly id: SafekeeperId };
  /**
   * A person has to remove the seal on safekeeper `id`. A compute that is trying to connect could then create an empty replica, which would
   * block the rescue. If there is such a risk, `waitingCompute` is set to the timeline's id.
   */
  SealInTheWay: {
    readonly id: SafekeeperId;
    readonly lift: Action;
    readonly waitingCompute: TimelineId | undefined;
    readonly pods: readonly PodStop[];
  };
  DirectoryInTheWay: {
    readonly own: PodStop;
    /**
     * A person has to move the timeline's directory away on `own`. Other safekeepers may need the same work. This field lists those that
     * the advice names together, including `own`.
     */
    readonly alike: readonly PodStop[];
    /** Set if a compute has to be stopped before the directory is moved away. Otherwise that compute would create the replica again. */
    readonly compute: { readonly timelineId: TimelineId; readonly writes: boolean } | undefined;
    readonly mayInjectRestore: boolean;
  };
  /**
   * The rescue is being abandoned after it has removed the replica of safekeeper `id`. That safekeeper refuses to create the timeline again
   * until it restarts. If a person has cancelled the rescue, `goOn` is the annotation that resumes it.
   */
  Tombstone: { readonly id: SafekeeperId; readonly restart: PodRestart | undefined; readonly goOn: Order | undefined };
  /**
   * Partial segments in remote storage could not be read. `failure` is undefined if `restore` has not even tried, because its version is
   * too old or it has no access to remote storage.
   */
  StorageUnread: { readonly id: SafekeeperId; readonly failure: string | undefined; readonly skip: Order };
  UnclearAnnotation: { readonly rescue: string };
  /** A request has failed. The rescue sends it again by itself. */
  RequestFailed: { readonly failure: string };
}

export type RescueCause = { [Kind in keyof Causes]: { readonly kind: Kind } & Causes[Kind] }[keyof Causes];

export const BRANCH_POINT_LOST =
  'This timeline branches off WAL that its ancestor has lost, so a compute on this timeline would read rows of another history. Delete the branch in Neon, and create it again.';

const MOVE_IN_PLACE = "move the replica's directory into quarantine/ while the safekeeper's container is stopped";

const STEPS: { readonly [Kind in keyof Causes]: (cause: Causes[Kind]) => RescueObstacle } = {
  RecoveryDisabled: ({ enable }) => ({
    problem:
      'spec.recovery.mode is Disabled. Set it to Propose: the rescue can then run, and other recoveries wait for your approval.',
    action: enable,
  }),
  PageserverNotNamed: ({ hasController }) => ({
    problem: `No replica is known to be usable, and spec.pageservers does not say where the pageserver is.${hasController ? '' : " Put the pageserver's host in place of PAGESERVER."}`,
    action: namePageserver(hasController),
  }),
  PageserverUnreachable: ({ problem = 'it does not respond' }) => ({
    problem: `The pageserver's position is unknown: ${problem}. The operator plans the rescue once the pageserver responds. Start the pageserver if it is down, but do not restart one that runs.`,
    action: { kind: 'ShowSetting', field: 'pageservers' },
  }),
  NotOnPageserver: ({ unarchive }) => ({
    problem:
      'The pageserver does not list this timeline. So the timeline was either deleted or archived. If it is archived, unarchive it.',
    action: unarchive,
  }),
  TooFewSafekeepers: ({ replacedMajority }) => {
    const { text, note } =
      replacedMajority === undefined
        ? { text: 'Start the stopped safekeepers, on empty disks if their disks are lost', note: undefined }
        : undoReplacements(replacedMajority);
    return {
      problem: `Fewer than a majority of the timeline's safekeepers are running. ${text}.${note === undefined ? '' : ` ${note}`}`,
      action: { kind: 'ListPods' },
    };
  },
  ReplicaNotLoaded: ({ restart }) => {
    const { text, action } = restartPod(
      restart,
      undefined,
      'Restart its pod, so that restore moves that replica to quarantine',
    );
    return { problem: `Safekeeper ${restart.id} cannot load its replica. ${text}.`, action };
  },
  ConfigurationUnknown: ({ url }) => ({
    problem:
      "The timeline's membership configuration is unknown, or is being changed. The storage controller has to name the members before the rescue can go on. So make sure that spec.storageController is set, and finish or abort any migration of this timeline. The following command shows which members the controller names.",
    action: { kind: 'Get', url },
  }),
  FormerMemberInTheWay: setOldReplicaAside,
  FormerMemberUnreachable: ({ id }) => ({
    problem: `Safekeeper ${id} was a member before a migration, and may still have an old replica, from which the pageserver could read outdated WAL. Bring that safekeeper back; if its disk is lost, start it on an empty disk. If the safekeeper can never run again, name it in spec.replace instead.`,
    action: { kind: 'ListPods' },
  }),
  MembersDiffer: ({ members }) => ({
    problem: `The storage controller has migrated the timeline to ${nameAll('safekeeper', members)}, but spec.members names others. Correct spec.members.`,
    action: { kind: 'SetTimeline', spec: { members: members.map(Number) } },
  }),
  WalBehindGap: (cause) =>
    goOnInBranch(
      "A replica has WAL beyond the pageserver's position, but the pageserver cannot read it. Either the WAL in between is missing, or the replica has another history than the pageserver.",
      cause,
    ),
  ComputeOnDamaged: ({ timelineId }) => ({
    problem: `A compute writes to a damaged replica, so the pageserver cannot get to the end of the WAL. ${stopCompute(timelineId)}If the pageserver then reads all commits, the timeline can be rescued without a new branch.`,
  }),
  ShardsDiffer: (cause) =>
    goOnInBranch(
      "The tenant's shards have read this timeline up to different positions, and no usable WAL is left to bring them to the same position.",
      cause,
    ),
  HistoriesJoined: (cause) =>
    goOnInBranch(
      "The database is corrupt: a compute started on outdated replicas that lacked some older commits. The pageserver had those commits, and has appended that compute's WAL to them. A new branch keeps the older commits, and leaves out all commits of that compute.",
      cause,
    ),
  NoPreviousRecord: ({ timelineId, failure, ...cause }) => {
    const why =
      'After a crash the pageserver no longer knows the WAL record before its position, so Postgres cannot start there.';
    if (failure === undefined)
      return {
        problem: `${why} The rescue has to write a new record, but doing so would crash the running compute. ${stopCompute(timelineId)}The rescue then goes on.`,
      };
    return goOnInBranch(
      `${why} The rescue needs a new record, but that record cannot be written: ${failure}. The rescue goes on once the operator reaches the safekeepers' Postgres port. Give the timeline up only if you cannot open that port to the operator.`,
      cause,
    );
  },
  NothingToUpload: ({ timelineId }) => ({
    problem:
      'The new replicas are ready, but the pageserver will not upload its last WAL records until a compute writes again. Until then, a restart of the pageserver would break the timeline. ' +
      `Connect to a compute of timeline ${timelineId}, starting one if none runs, and run "SELECT txid_current()". If that hangs, dump the compute's data, restart the compute, and try again. The rescue then ends by itself.`,
  }),
  SafekeeperTooOld: ({ pods }) => {
    const { text, action }: Advice = beforeStop(pods, 'upgrade only its container') ?? {
      text: 'Upgrade the safekeepers, or give their pods the restore container, which replaces the replicas',
      action: { kind: 'Check' },
    };
    return {
      problem: `The rescue has to remove the timeline from safekeepers and create it there again. Safekeepers before release-9129 of Neon cannot do that without a restart. ${text}.`,
      action,
    };
  },
  PodNotRestartable: ({ id, stranding }) => {
    const { message, advice } = stranding ?? {};
    return {
      problem: `The rescue has to restart safekeeper ${id}, but ${message}.${advice === undefined ? '' : ` ${advice.text}.`}`,
      action: advice?.action ?? { kind: 'ListPods' },
    };
  },
  BranchPointLost: () => ({ problem: BRANCH_POINT_LOST }),
  FenceForbidden: ({ id }) => ({
    problem: `Safekeeper ${id} gets no copy while a compute is connected, because spec.recovery.fencing is Never. Allow a short pause of the compute's commits.`,
    action: setRecovery('Cluster', 'fencing', 'Always'),
  }),
  SealInTheWay: ({ id, lift, waitingCompute, pods }) => {
    // If a compute is trying to connect, it creates an empty replica as soon as the seal is lifted. The rescue has to remove that replica.
    // Before release-9129 of Neon, that takes a restart of the pod, and `restore` would then seal all timelines again. So the person is
    // advised to do one of these first:
    // - Upgrade Neon, which loses nothing.
    // - Stop the compute, which gives up the WAL that only the compute has.
    const first =
      waitingCompute === undefined
        ? ''
        : `If a compute is still trying to connect when you lift the seal, it creates an empty replica on this safekeeper. A rescue can replace that empty replica only if the safekeeper runs release-9129 of Neon or later. ${keepCompute(waitingCompute, pods)}`;
    return {
      problem: `Safekeeper ${id} has sealed its replica of this timeline, and the operator does not restart that safekeeper's pod. ${first}Lift the seal. The rescue then goes on within a minute.`,
      action: lift,
    };
  },
  DirectoryInTheWay: moveDirectory,
  Tombstone: clearTombstone,
  StorageUnread: readStorage,
  UnclearAnnotation: ({ rescue }) => ({
    problem: `The rescue waits, because the value of the annotation safekeeper.dev/rescue is unclear, and may be meant to cancel the rescue. Set the annotation to "${rescue} cancel" to cancel, or remove the annotation to go on.`,
    action: { kind: 'CancelRescue' },
  }),
  RequestFailed: ({ failure }) => ({ problem: `${failure}.` }),
};

export function stepOfRescue(cause: RescueCause): RescueObstacle {
  return (STEPS[cause.kind] as (cause: RescueCause) => RescueObstacle)(cause);
}

function goOnInBranch(why: string, cause: NewBranch): RescueObstacle {
  return { problem: `${why} ${adviseNewBranch(cause)}.`, action: cause.branch };
}

function readStorage({ id, failure, skip }: Causes['StorageUnread']): RescueObstacle {
  const cannot = `Safekeeper ${id} cannot look for partial segments in remote storage.`;
  if (failure === undefined)
    return {
      problem: `${cannot} Its pod needs a restore container that is up to date and can read remote storage. The following command says how to set that container up. To give up the commits in those segments instead, set the timeline's annotation ${skip.key} to "${skip.value}".`,
      action: { kind: 'Check' },
    };
  return {
    problem: `${cannot} Correct the following error, or use the command to give up the commits in those segments. ${failure}`,
    action: { kind: 'AnnotateTimeline', ...skip },
  };
}

function moveDirectory({ own, alike, compute, mayInjectRestore }: Causes['DirectoryInTheWay']): RescueObstacle {
  const aboutCompute =
    compute === undefined
      ? ''
      : `A compute ${compute.writes ? 'is writing a history that the rescue gives up' : 'may be connected without sending WAL'}. A replica has to be moved to quarantine before the rescue can go on, but that compute would then create a new replica in its place. ${stopCompute(compute.timelineId)}`;
  const first = beforeStop([own], MOVE_IN_PLACE);
  if (first !== undefined)
    return {
      problem: `${aboutCompute}Safekeeper ${own.id} has a directory of this timeline that blocks the rescue. That directory can be moved away only while the safekeeper is stopped. ${first.text}.`,
      action: first.action,
    };
  const ids = (beforeStop(alike, MOVE_IN_PLACE) === undefined ? alike : [own]).map(({ id }) => id);
  const who = ids.length === 1 ? `Safekeeper ${own.id} has` : `Each of ${nameAll('safekeeper', ids)} has`;
  const parts = [
    aboutCompute,
    `${who} a directory of this timeline that blocks the rescue. Without a restore container, the operator cannot move that directory away. `,
    ids.length === 1
      ? ''
      : 'Handle one safekeeper at a time, and start no compute on the timeline until each of these safekeepers has a new copy. ',
    'Stop the safekeeper, run the command in its data directory, and start it again. Do not run restore in between, because restore would seal the replica',
    mayInjectRestore ? '. Or set spec.protection.injectRestore' : '',
    '. The rescue then goes on.',
  ];
  return { problem: parts.join(''), action: { kind: 'Quarantine' } };
}

function setOldReplicaAside({ members, former }: Causes['FormerMemberInTheWay']): RescueObstacle {
  const { id } = former;
  const { text, action }: Advice = beforeStop([former], MOVE_IN_PLACE) ?? {
    text: `Stop safekeeper ${id}, run the command in its data directory, and start it again`,
    action: { kind: 'Quarantine' },
  };
  return {
    problem:
      `The storage controller has migrated the timeline to ${nameAll('safekeeper', members)}. Safekeeper ${id} is no longer a member, so a rescue cannot use its old replica. ` +
      `That replica has to go to quarantine. If it has commits that the pageserver has not read, the rescue leaves them out. ${text}.`,
    action,
  };
}

function clearTombstone({ id, restart, goOn }: Causes['Tombstone']): RescueObstacle {
  const byHand: Advice = { text: 'Restart the safekeeper, and run rescue again' };
  const { text, action } =
    restart === undefined ? byHand : restartPod(restart, byHand, 'Restart its pod before you run rescue again');
  const problem = `Safekeeper ${id} refuses to create the timeline again until it restarts, because the rescue has removed its replica. ${text}.`;
  if (restart === undefined || action !== undefined || goOn === undefined) return { problem, action };
  return {
    problem: `${problem} So the rescue cannot be cancelled now. The following command lets the rescue go on, with the loss that the rescue's plan describes.`,
    action: { kind: 'AnnotateTimeline', ...goOn },
  };
}

/**
 * A sentence that is appended to every piece of advice that mentions pg_dump. A dump can hang because a query waits if it reads a page for
 * which the pageserver lacks the latest WAL.
 */
export const IF_DUMP_HANGS =
  'If pg_dump hangs, copy the tables one at a time (docs/runbooks/lost-timelines.md#saving-rows-from-a-compute).';

function keepCompute(timelineId: TimelineId, pods: readonly PodStop[]): string {
  const warning = warnOfNoVolume(pods);
  return (
    (warning === undefined ? '' : `${warning}. `) +
    `If a compute of timeline ${timelineId} still runs, it may have the last copy of commits. To keep those commits, first upgrade Neon on each safekeeper, ` +
    'without deleting its pod (read docs/runbooks/lost-timelines.md#pods-without-a-persistent-volume). Only if you cannot upgrade, ' +
    `connect to the compute, save its rows with pg_dump, and stop it. The rescue then goes on without those commits. ${IF_DUMP_HANGS} `
  );
}

/**
 * The advice to stop a compute. The cluster's status shows this text right below the general advice to keep computes running. So the text
 * names the timeline, and says that the general advice does not apply here.
 */
function stopCompute(timelineId: TimelineId): string {
  return `If a compute runs on timeline ${timelineId}, save its rows with pg_dump, and stop it, despite the general advice to keep computes running. ${IF_DUMP_HANGS} `;
}
