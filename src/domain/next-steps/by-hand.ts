import { type Action, type Advice, DELETE_REPLICA, MENTIONS } from '../advice.ts';
import type { SafekeeperId } from '../ids.ts';
import { type AccessCause, restoreAccess } from './access-steps.ts';
import type { Alternative } from './way.ts';

// For each cause of a timeline's problem, the manual work that removes it: on a disk, on a Kubernetes object or in Neon. timeline-steps.ts
// decides whether to advise that work. For a safekeeper in a pod, for example, it advises a restart instead of work on the disk.

type Ids = readonly SafekeeperId[];

/** The details that the advice needs, for each kind of cause. */
interface Causes {
  /** `members` is set if `restore` cannot find out the timeline's members by itself. */
  BadReplica: {
    readonly id: SafekeeperId;
    readonly members: Ids | undefined;
    readonly origin: keyof typeof NOTES_ON_ORIGIN | undefined;
    /** Set for a hollow replica if a compute streams to other members, but is not connected to this one. */
    readonly isLeftOut?: boolean;
  };
  /**
   * A damaged replica cannot be repaired yet, because too few other members are intact and reachable. Meanwhile the compute may need the
   * damaged replica for a majority.
   */
  RepairLacksWitnesses: { readonly id: SafekeeperId };
  CopyNotLoaded: { readonly id: SafekeeperId };
  Sealed: { readonly id: SafekeeperId };
  Stuck: { readonly id: SafekeeperId; readonly hasCompute: boolean };
  /** `target` is undefined if the new members are unknown. */
  ChangeUnfinished: { readonly target: Ids | undefined };
  ChangeMissed: { readonly knownBy: Ids };
  /**
   * The storage controller has changed the members, but no safekeeper has the new configuration.
   *
   * `finished` is set if the controller regards the migration as complete. The safekeepers' disks may then have been rolled back since the
   * migration. Requesting the migration again does not help in that case, because the controller never repeats a complete one.
   */
  ChangeUnknown: {
    readonly target: Ids;
    readonly finished: { readonly generation: number; readonly holder: SafekeeperId } | undefined;
  };
  /** The storage controller's list of members differs from the user's list. `declaredIn` is the field or flag that has the user's list. */
  MembersDiffer: { readonly declaredIn: string; readonly members: Ids };
  /** The storage controller's list of members differs from the list in the safekeepers' membership configuration. */
  ConfigurationDiffers: object;
  /** A safekeeper that is not in `spec.members` has later WAL than every safekeeper in that list. */
  OutsiderAhead: { readonly id: SafekeeperId };
  DeletedAtController: object;
  PartlyDeleted: { readonly left: Ids };
  /** `keep` is the annotation by which a person decides to keep the branch instead of retiring it. */
  BranchInDoubt: {
    readonly keep: { readonly key: string; readonly value: string };
    readonly doubt: BranchDoubt;
  };
  /**
   * The pageserver lacks the WAL up to a branch point. The replicas have that WAL, but do not send it, because they have forgotten that it
   * is committed.
   */
  CommitForgotten: object;
  /** The replicas were created anew at some LSN, and part of the WAL before that LSN exists only in the pageserver's memory. */
  NotUploaded: object;
  /** A branch begins in WAL that only the pageserver's memory has, of a retired or unknown parent. `detach` ends that dependency. */
  ParentNotUploaded: { readonly detach: Action };
  /** `selector` finds the objects that the operator made for a cluster which no longer exists. */
  ClusterGone: { readonly selector: string };
}

export type HandCause = AccessCause | { [Kind in keyof Causes]: { readonly kind: Kind } & Causes[Kind] }[keyof Causes];

const NOTES_ON_ORIGIN = {
  NoGenerations: 'Use membership generations, so that computes cannot create timelines.',
  ComputeIgnoresGenerations:
    'Prefix neon.safekeepers of all computes with g#N: (N is the generation), so that computes cannot create timelines.',
  PerhapsCopy:
    'The replica may also be an intact copy that the safekeeper has not loaded, because a pull was interrupted. In that case a restart of the safekeeper loads the replica.',
};

const FINISH = 'Finish or repeat the membership change';

/**
 * A branch is in doubt if it may depend on WAL that its ancestor (the parent timeline) has lost. This type says what causes the doubt:
 * - `UnseenAncestor`: the ancestor is retired, or no safekeeper has it.
 * - `Compute`: the ancestor's compute may have sent the lost WAL again, but nothing proves that it has.
 * - `Shards`: the ancestor was given up, and its pageserver shards may have read different histories of WAL.
 * - `Fork`: the ancestor has had two different histories of WAL.
 */
export type BranchDoubt = 'UnseenAncestor' | 'Compute' | 'Shards' | 'Fork';

const BRANCH_QUESTIONS: Record<BranchDoubt, string> = {
  UnseenAncestor:
    'The branch needs the WAL of its parent up to the branch point. If that WAL is neither on a disk nor in remote storage, give the branch up: run this command with "retire" in place of "keep-branch". If the pageserver has that WAL again, keep the branch',
  Compute:
    'Run select pg_postmaster_start_time() on the parent\'s compute. If the compute started after the parent lost its WAL, give the branch up: run this command with "retire" in place of "keep-branch". If it has been running since before the loss, keep the branch',
  Shards:
    'Find out whether a compute has started on the parent since the parent first lost its replicas. If so, compare this branch with the branch that you created to replace the parent. If this branch begins at a higher LSN, give this branch up: run this command with "retire" in place of "keep-branch". In all other cases, keep the branch',
  Fork: 'Find out whether the pageserver restarted when the parent\'s WAL split into two histories. If the branch was created before that restart, give the branch up: run this command with "retire" in place of "keep-branch". If the branch was created after that restart, or the pageserver did not restart, keep the branch',
};

const WORK: { readonly [Kind in keyof Causes]: (cause: Causes[Kind]) => Advice } = {
  BadReplica: (cause) => {
    const { id, members, origin } = cause;
    const flags = members === undefined ? '' : `--members ${members.join()} and `;
    return {
      text: afterComputeList(
        { kind: 'BadReplica', ...cause },
        `Stop safekeeper ${id}. On its disk, run ${MENTIONS.restoreRepair} for this timeline with ${flags}a --peer for each other member. Then start the safekeeper again`,
      ),
      note: origin === undefined ? undefined : NOTES_ON_ORIGIN[origin],
    };
  },
  RepairLacksWitnesses: ({ id }) => ({
    text: `Keep safekeeper ${id} running. The repair of its replica has to wait for the unreachable members`,
  }),
  CopyNotLoaded: ({ id }) => ({ text: `Restart safekeeper ${id}` }),
  Sealed: ({ id }) => ({ text: `Restart safekeeper ${id} with restore` }),
  Stuck: (cause) => ({
    text: afterComputeList(
      { kind: 'Stuck', ...cause },
      `Check the safekeeper's log and disk, and restart safekeeper ${cause.id}`,
    ),
  }),
  ChangeUnfinished: ({ target }) =>
    target === undefined
      ? { text: FINISH }
      : { ...finishChange(target), note: `Or abort the change with ${MENTIONS.abortMigration}.` },
  ChangeMissed: ({ knownBy }) => ({
    text: `Send the configuration of safekeeper ${knownBy.join(' and ')} to the members that missed it`,
    action: { kind: 'Request', method: 'PUT', rest: '/membership' },
  }),
  ChangeUnknown: ({ target, finished }) => ({
    ...finishChange(target),
    note:
      finished === undefined
        ? undefined
        : 'If all these safekeepers run and the request still changes nothing, their disks were rolled back to before the membership change, and commits made after the change may be lost. ' +
          `To go on without those commits, set the membership configuration by hand. Send ${MENTIONS.putMembership} to safekeeper ${finished.holder}, with generation ${finished.generation} and the members ${target.join(', ')}.`,
  }),
  MembersDiffer: ({ declaredIn, members }) => ({ text: `Set ${declaredIn} to [${members.join(', ')}]` }),
  ConfigurationDiffers: () => ({
    text: 'Repeat the migration that the storage controller ran most recently for this timeline',
  }),
  OutsiderAhead: ({ id }) => ({
    text:
      `Keep the replica of safekeeper ${id}, which may have the last copy of commits, and name that safekeeper in spec.members. ` +
      `If safekeeper ${id} has a successor (spec.replace), stop the compute before you change spec.members. In that case also list safekeeper ${id} instead of the successor in neon.safekeepers`,
  }),
  DeletedAtController: () => ({
    text: 'If any safekeepers still have the timeline, delete it there with this request',
    action: DELETE_REPLICA,
  }),
  PartlyDeleted: ({ left }) => ({
    text: `If the deletion was intended, delete the timeline on safekeeper ${left.join(' and ')}, too`,
    action: DELETE_REPLICA,
    note: 'Otherwise see docs/runbooks/troubleshooting.md#timelinedeleted.',
  }),
  BranchInDoubt: ({ keep, doubt }) => ({
    text: BRANCH_QUESTIONS[doubt],
    action: { kind: 'AnnotateTimeline', ...keep },
  }),
  CommitForgotten: () => ({
    text: 'Start a compute on this timeline, not on the branch. Its election tells the safekeepers that the WAL is committed. You can stop the compute as soon as it runs',
  }),
  NotUploaded: () => ({
    text: 'Keep the pageserver running. Connect to a compute of this timeline, starting one if none runs, and run "SELECT txid_current()". The pageserver then uploads the WAL by itself, by default within ten minutes',
  }),
  ParentNotUploaded: ({ detach }) => ({
    text: "Keep the pageserver running, and commit nothing important on this timeline yet. The operator makes the pageserver upload the WAL, which normally takes less than a minute. If it takes longer, the WAL may change no data, and a pageserver never uploads such WAL. In that case detach the branch from its parent, which copies the parent's data into the branch",
    action: detach,
  }),
  ClusterGone: ({ selector }) => ({
    text: 'This command deletes those SafekeeperTimeline objects, but no timeline in Neon',
    action: { kind: 'DeleteObjects', selector },
  }),
};

export function workFor(cause: HandCause): Advice {
  if (cause.kind === 'IdConflict' || cause.kind === 'TokenRefused' || cause.kind === 'ControllerRefuses')
    return restoreAccess(cause);
  return (WORK[cause.kind] as (cause: HandCause) => Advice)(cause);
}

/**
 * Puts "check the compute's `neon.safekeepers`" before the advice `text`, if a compute streams to other members but is not connected to
 * this safekeeper. The check costs nothing, and a restart is useless if that setting omits the safekeeper.
 */
export function afterComputeList(cause: HandCause | undefined, text: string): string {
  if (cause?.kind !== 'Stuck' && cause?.kind !== 'BadReplica') return text;
  if (cause.kind === 'Stuck' ? cause.hasCompute : cause.isLeftOut !== true) return text;
  return `Make sure that the compute's neon.safekeepers names safekeeper ${cause.id}. If the timeline was moved to other safekeepers on purpose, set spec.members to their ids instead. If neon.safekeepers already names safekeeper ${cause.id}, ${text.charAt(0).toLowerCase()}${text.slice(1)}`;
}

/** The alternative to the manual work, if the cause has one. An alternative always gives something up. */
export function insteadOf(cause: HandCause): Alternative | undefined {
  if (cause.kind !== 'OutsiderAhead') return undefined;
  return {
    onlyIf: `no compute uses safekeeper ${cause.id}, and no pageserver has read the WAL that only this safekeeper has`,
    price: `commits that only safekeeper ${cause.id} has are lost`,
    text: `Delete that replica by sending this request to safekeeper ${cause.id}`,
    action: DELETE_REPLICA,
  };
}

function finishChange(target: Ids): Advice {
  return {
    text: `${FINISH}. Send this request to the storage controller until it returns 200`,
    action: { kind: 'Request', method: 'POST', rest: `/safekeeper_migrate {"new_sk_set": [${target.join(', ')}]}` },
  };
}
