import type { Action, Advice } from '../advice.ts';
import type { Reason, Remedy } from '../conditions/reasons.ts';
import type { SafekeeperId } from '../ids.ts';
import { USUAL_MEMBER_COUNT } from '../membership.ts';
import { afterComputeList, type HandCause, insteadOf, workFor } from './by-hand.ts';
import { giveUpRescue, type LastResort } from './late-rescue.ts';
import { BRING_DISK_BACK, type LostQuorum, offerRescue, rescueInstead } from './lost-quorum.ts';
import { liftSealInPlace, type PodRestart, type Refusal, repairInPlace, restartAll, restartPod } from './restart.ts';
import { type Alternative, marked } from './way.ts';

// The table that says what a person should do about one timeline.

/** The details of a timeline's problem, from the rule that found it. */
export type PlanCause = LostQuorum | HandCause;

/** Why a bad replica has not been replaced yet. */
export type RepairCause = { readonly id: SafekeeperId } & (
  | {
      readonly kind: /** `restore` fails for a reason that a restart does not change. */
        | 'RestoreFails'
        /** `fencing: Never` forbids the copy while a compute is connected. */
        | 'FenceForbidden'
        /** The operator does not restart this safekeeper by itself, so a person has to. */
        | 'LeftToPerson'
        | 'RestartChangedNothing'
        | 'RestartsKeepFailing'
        /** The operator will restart the pod, but only after a pause. */
        | 'RestartPaused'
        | 'RestartDue';
    }
  /**
   * Restarting the pod would stop commits, because another member (`member`) gets no WAL. `hasCompute` says whether a compute is at least
   * connected to that member.
   */
  | { readonly kind: 'MemberGetsNoWal'; readonly member: SafekeeperId; readonly hasCompute: boolean }
  /** `obstacle` forbids the operator to restart the pod. */
  | { readonly kind: 'RestartBlocked'; readonly obstacle: Refusal }
);

/** Whether a recovery setting comes from the spec of the SafekeeperCluster or from that of the SafekeeperTimeline. */
export type SettingOwner = 'Cluster' | 'Timeline';

/** The facts about a timeline's problem. They decide which advice a person gets. */
export interface TimelineTrouble {
  readonly reason: Reason;
  /** The reason of the condition Stalled. Set if waiting no longer helps and a person has to act. */
  readonly stalled?: Reason | undefined;
  readonly remedy?: Remedy | undefined;
  readonly cause?: PlanCause | undefined;
  readonly repair?: RepairCause | undefined;
  /** What is known about restarting the safekeeper in `repair`. Undefined if safekeepers do not run in pods. */
  readonly restart?: PodRestart | undefined;
  readonly hasObject: boolean;
  /** Whether the command `rescue` would accept the plan without further options. */
  readonly isRescuable?: boolean;
  /** Whether `spec.recovery.fencing` is `Never`. */
  readonly forbidsFence?: boolean;
  readonly owners?: Readonly<Record<'mode' | 'fencing', SettingOwner>>;
  /**
   * Whether the storm brake is on because too many safekeepers are unreachable. In that case the brake goes off by itself once those
   * safekeepers are back.
   */
  readonly areTooManyAway?: boolean;
  /**
   * The members that `spec.replace` declares gone for good, if they are so many that the other members are no majority. Set only for a
   * timeline with membership generations.
   */
  readonly replacedMajority?: readonly SafekeeperId[] | undefined;
  /**
   * The safekeepers on which the operator has seen the timeline, even if their replica is bad, lost or unreachable now. An entry is
   * undefined if its safekeeper has left the cluster.
   */
  readonly holders?: ReadonlyArray<SafekeeperId | undefined>;
  /** Members that give no usable response. */
  readonly unheard?: readonly SafekeeperId[];
  /** What a person can do instead, if the timeline's rescue is stalled and may be given up. */
  readonly lastResort?: LastResort | undefined;
}

/**
 * One rule of the table `ROWS`. It returns advice, or `Nothing` if the operator does the work itself. If it returns undefined or false,
 * the next rule is tried.
 */
type Row = (trouble: TimelineTrouble) => Advice | 'Nothing' | false | undefined;

/**
 * The advice when the storm brake has stopped all recoveries because too many replicas were lost at once. It does not apply if unreachable
 * safekeepers have turned the brake on.
 */
export const RELEASE_BRAKE = {
  text: 'If the disks are really lost, raise spec.recovery.maxLost, so that all timelines with a quorum are restored',
  action: { kind: 'SetCluster', spec: { recovery: { maxLost: '100%' } } },
  note: 'Set maxLost back afterwards.',
} satisfies Advice;

/** The rules that choose the advice for a timeline. They are tried in this order, and the first rule that applies decides. */
const ROWS = {
  AllowFence: (trouble) =>
    (trouble.repair?.kind === 'FenceForbidden' ||
      (trouble.reason === 'WaitingForCompute' && trouble.forbidsFence === true)) &&
    allowFence(trouble),
  EnableRecovery: ({ reason, owners }) =>
    reason === 'RecoveryDisabled' && {
      text: 'Restore the replica by hand, or change spec.recovery.mode',
      action: setRecovery(owners?.mode, 'mode', 'Automatic'),
    },
  ReleaseBrake: ({ reason, areTooManyAway }) => reason === 'StormBrake' && areTooManyAway !== true && RELEASE_BRAKE,
  // If a majority of the members is in `spec.replace`, neither a repair nor a rescue can begin. So this rule comes before the rules that
  // advise a repair or a rescue.
  UndoReplacements: (trouble) =>
    trouble.replacedMajority !== undefined && waitsForReplaced(trouble) && undoReplacements(trouble.replacedMajority),
  ConnectMember: ({ repair }) =>
    repair?.kind === 'MemberGetsNoWal' && {
      text: afterComputeList(
        { kind: 'Stuck', id: repair.member, hasCompute: repair.hasCompute },
        `Check the log, the disk and the network of safekeeper ${repair.member}`,
      ),
    },
  LiftSealInPlace: ({ reason, restart }) =>
    reason === 'ReplicaSealed' && restart?.liftsSeal !== undefined && liftSealInPlace(restart),
  RepairInPlace: ({ restart }) => restart?.mayStopInPlace !== undefined && repairInPlace(restart),
  RestartAll: ({ restart }) => restart?.deadlock !== undefined && restartAll(restart.deadlock),
  // If an obstacle keeps the operator from restarting the pod, and a restart by hand would be refused for the same reason, advise how to
  // remove the obstacle.
  RemoveObstacle: ({ repair, restart }) =>
    repair?.kind === 'RestartBlocked' &&
    restart?.refusals.some(({ reason }) => reason === repair.obstacle.reason) === true &&
    (repair.obstacle.advice ?? 'Nothing'),
  ReadPodLog: (trouble) =>
    trouble.repair?.kind === 'RestartChangedNothing' &&
    readLog(
      trouble,
      afterComputeList(handCause(trouble.cause), `Check the log and the disk of safekeeper ${trouble.repair.id}`),
    ),
  ReadRestoreLog: (trouble) =>
    trouble.repair?.kind === 'RestartsKeepFailing' &&
    readLog(
      trouble,
      // Repairs also keep failing if the compute does not write to this safekeeper. Each new copy then falls behind at once, and again
      // looks as if it had lost WAL (`ReplicaHollow`).
      trouble.reason === 'ReplicaHollow'
        ? `If no compute connects to safekeeper ${trouble.repair.id}, check that neon.safekeepers names it. If a compute does connect, see the log of that safekeeper's restore container`
        : "See the log of the safekeeper's restore container",
      'restore',
    ),
  RemoveCauseAndRestart: ({ repair, restart, cause }) =>
    repair?.kind === 'RestoreFails' &&
    restart !== undefined &&
    restartPod(restart, byHand(cause), "Remove the cause, and restart the safekeeper's pod"),
  RestartEarlier: ({ repair, restart, cause }) =>
    repair?.kind === 'RestartPaused' &&
    restart?.refusals.length === 0 &&
    restartPod(restart, byHand(cause), 'To avoid the wait, restart the pod yourself'),
  LeaveToOperator: ({ repair }) => (repair?.kind === 'RestartPaused' || repair?.kind === 'RestartDue') && 'Nothing',
  RestartPod: ({ restart, cause }) =>
    restart !== undefined &&
    restartPod(
      restart,
      byHand(cause),
      afterComputeList(handCause(cause), `Restart the pod of safekeeper ${restart.id}`),
    ),
  Rescue: ({ cause, hasObject, isRescuable }) =>
    isLostQuorum(cause) && adviseOnLoss(cause, hasObject && isRescuable === true),
  WorkByHand: ({ cause }) => byHand(cause),
  DeleteObject: ({ remedy }) =>
    remedy === 'DeleteObject' && {
      text: 'No timeline is deleted when you delete this object',
      action: { kind: 'DeleteObject' },
    },
  NameMembers: ({ remedy, holders = [] }) => remedy === 'NameMembers' && nameMembers(holders),
} satisfies Record<string, Row>;

export type TimelineRow = keyof typeof ROWS;
export const TIMELINE_ROWS = Object.keys(ROWS) as TimelineRow[];

const NEED_OBJECT: ReadonlySet<Action['kind'] | undefined> = new Set([
  'DeleteObject',
  'SetTimeline',
  'AnnotateTimeline',
] as const);

export interface NextStep {
  /** The name of the rule in `ROWS` that applied to the timeline. */
  readonly row?: TimelineRow;
  /** Absent if there is nothing to do, or if the timeline's message already says what to do. */
  readonly advice?: Advice;
  /** What a person can do if `advice` is impossible, or does not help. */
  readonly alternative?: Alternative | undefined;
}

export function nextStepOf(trouble: TimelineTrouble): NextStep {
  return { ...firstAnswer(trouble), alternative: alternativeOf(trouble) };
}

function alternativeOf({ lastResort, cause }: TimelineTrouble): Alternative | undefined {
  if (lastResort !== undefined) return giveUpRescue(lastResort);
  return cause === undefined || isLostQuorum(cause) ? undefined : insteadOf(cause);
}

function firstAnswer(trouble: TimelineTrouble): NextStep {
  for (const row of TIMELINE_ROWS) {
    const advice = (ROWS[row] as Row)(trouble);
    if (advice === undefined || advice === false) continue;
    if (advice === 'Nothing') return { row };
    return trouble.hasObject || !NEED_OBJECT.has(advice.action?.kind)
      ? { row, advice }
      : { row, advice: { text: 'The timeline has no SafekeeperTimeline object. Create one first' } };
  }
  return {};
}

function isLostQuorum(cause: PlanCause | undefined): cause is LostQuorum {
  return cause?.kind === 'DisksLost' || cause?.kind === 'TwoHistories';
}

function handCause(cause: PlanCause | undefined): HandCause | undefined {
  return isLostQuorum(cause) ? undefined : cause;
}

function byHand(cause: PlanCause | undefined): Advice | undefined {
  return cause === undefined || isLostQuorum(cause) ? undefined : workFor(cause);
}

/**
 * The advice after a lost quorum. It has two parts: a step that loses no commits, and the rescue. Both parts are joined into one piece of
 * advice, because users' scripts expect the rescue's command in `status.advice.command`.
 */
function adviseOnLoss({ kind, note }: LostQuorum, isRescuable: boolean): Advice {
  const [lead, { text, action }] =
    kind === 'TwoHistories'
      ? [
          `Keep pageservers running. Of the two histories of WAL, ${isRescuable ? 'a rescue keeps the one that the pageserver has' : 'only one can go on'}`,
          offerRescue(isRescuable),
        ]
      : [`Keep computes and pageservers running. ${BRING_DISK_BACK.text}`, marked(rescueInstead(isRescuable))];
  return { text: `${lead}. ${text}`, action, note };
}

function allowFence({ owners }: TimelineTrouble): Advice {
  return {
    text: 'Stop the compute until the replica is restored, or allow a short pause of its commits',
    action: setRecovery(owners?.fencing, 'fencing', 'Always'),
  };
}

export function setRecovery(owner: SettingOwner | undefined, field: 'mode' | 'fencing', value: string): Action {
  return { kind: owner === 'Timeline' ? 'SetTimeline' : 'SetCluster', spec: { recovery: { [field]: value } } };
}

function readLog({ restart, cause }: TimelineTrouble, text: string, container?: string): Advice {
  const pod = restart?.pod;
  return { text, action: pod === undefined ? undefined : { kind: 'Logs', pod, container }, note: byHand(cause)?.note };
}

/** Status reasons that mean that the timeline needs either a copy from other members or a rescue. */
const NEED_MAJORITY: ReadonlySet<Reason> = new Set([
  'ReplicaHollow',
  'ReplicaDamaged',
  'ReplicaCorrupt',
  'ReplicaSealed',
  'QuorumLost',
  'SafekeeperNotFound',
] as const);

function waitsForReplaced({ reason, stalled, replacedMajority = [], unheard = [] }: TimelineTrouble): boolean {
  if (stalled === 'ReplicaUnreachable') return true;
  return NEED_MAJORITY.has(reason) && replacedMajority.every((id) => unheard.includes(id));
}

export function undoReplacements(gone: readonly SafekeeperId[]): Advice {
  return {
    text: `The storage controller can move a timeline only while a majority of its members respond. Take safekeepers ${gone.join(' and ')} out of spec.replace, and start them with their old ids and with the restore container`,
    note: 'If the disk of such a safekeeper is gone for good, start the safekeeper on an empty disk. Commits that only the lost disk had are then lost, and the timeline needs a rescue.',
  };
}

/**
 * The placeholder for an unknown id. It is not a number, so the patch is invalid until a person has replaced the placeholder with an id.
 */
const PLACEHOLDER = 'ID';

/**
 * Advises a value for `spec.members`: the safekeepers on which the operator has seen the timeline, filled up with placeholders to an odd
 * number of at least three. If the timeline was seen on 1 and 2, the value is [1, 2, "ID"]. The placeholder stands for a member that may
 * have lost its replica before the operator first looked. Without that member in the list, the timeline would wrongly count as safe.
 */
function nameMembers(holders: ReadonlyArray<SafekeeperId | undefined>): Advice {
  const members = holders.map((id) => (id === undefined ? PLACEHOLDER : Number(id)));
  while (members.length < USUAL_MEMBER_COUNT || members.length % 2 === 0) members.push(PLACEHOLDER);
  const explained = members.includes(PLACEHOLDER) ? `, with an id in place of each "${PLACEHOLDER}"` : '';
  return { text: `Set the members with this patch${explained}`, action: { kind: 'SetTimeline', spec: { members } } };
}
