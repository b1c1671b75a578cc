import { nameAll } from '../../base/text.ts';
import type { Action, Advice } from '../advice.ts';
import type { SafekeeperId } from '../ids.ts';

/** A reason why a pod must not be restarted. The rules are in protection/disruptions/gate.ts. */
export interface Refusal {
  readonly reason: string;
  /** The words that follow "because" in "Pod X must not be restarted, because …". */
  readonly message: string;
  /** Whether the refusal is temporary, and ends without any action by a person. */
  readonly isPassing: boolean;
  readonly advice?: Advice | undefined;
}

/** What is known about stopping a safekeeper that runs in a pod. */
export interface PodStop {
  readonly id: SafekeeperId;
  /** The pod's name. Undefined until the operator has read the pod. */
  readonly pod: string | undefined;
  /** The reasons why a person must not restart the pod. */
  readonly refusals: readonly Refusal[];
  /** Set if the safekeeper's data is known to be on a volume, and so outlasts a restart of its container. */
  readonly hasPodVolume?: boolean | undefined;
}

/** What is known about restarting a safekeeper's pod. */
export interface PodRestart extends PodStop {
  /** Whether the new pod needs `restore`. False if a plain restart is enough. */
  readonly needsRestore: boolean;
  /**
   * Set if repairs are deadlocked. This pod cannot be restarted, because another unhealthy timeline needs its safekeeper. Nor can any
   * other pod be restarted first.
   */
  readonly deadlock?: Deadlock | undefined;
  /**
   * Set if the pod cannot be restarted, but a person may repair the replica by stopping only the safekeeper's container. With
   * `WithoutComputes`, the person must first stop the computes of all timelines that lack a replica.
   *
   * This is offered only after the pod's restart has been refused for a long time, for one of two reasons:
   * - The pod's data would be deleted with the pod.
   * - The repairs of several pods wait for each other, and `repair --all` cannot restart the pods together (see {@link isUnmanaged}).
   */
  readonly mayStopInPlace?: 'AnyTime' | 'WithoutComputes' | undefined;
  /**
   * The command that removes the timeline's seal without a restart. Set if the restart has been refused for a long time because the pod's
   * data would be deleted with the pod.
   */
  readonly liftsSeal?: Action | undefined;
}

export interface Deadlock {
  /** Why the command `repair --all` would refuse to restart all pods together; undefined if it would not refuse. */
  readonly refusalOfAll: Refusal | undefined;
}

/**
 * True if deadlocked repairs involve a pod that the operator never restarts, such as one that no controller would create again. Restarting
 * all pods together (`repair --all`) then cannot end the deadlock.
 */
export function isUnmanaged(deadlock: Deadlock | undefined): boolean {
  return deadlock?.refusalOfAll?.reason === 'NoController' || deadlock?.refusalOfAll?.reason === 'Unmanaged';
}

/**
 * The advice when the repairs of several pods wait for each other: restart all pods together. Undefined while a temporary obstacle
 * prevents that.
 */
export function restartAll({ refusalOfAll }: Deadlock): Advice | undefined {
  if (refusalOfAll === undefined)
    return {
      text: 'Restart all pods together. They keep their volumes, and commits pause on every timeline until the pods are back',
      action: { kind: 'RepairAll' },
    };
  const { isPassing, message, advice } = refusalOfAll;
  return isPassing ? undefined : followedBy(`Restarting all pods together would end this wait, but ${message}`, advice);
}

/** Whether the pod must not be restarted because that would delete its data, and no change of a setting can end that refusal. */
export function hasToKeepData(refusals: readonly Refusal[]): boolean {
  return refusals.some(({ reason }) => reason === 'DiskNeeded' || reason === 'RefillFailed');
}

function whyDataStays({ id, refusals }: PodStop): string {
  const why = refusals.some(({ reason }) => reason === 'RefillFailed')
    ? 'the new pod might be unable to copy that data again, because a restore container has reported a problem'
    : 'other timelines need that data';
  return `The data of safekeeper ${id} would be deleted with its pod, and ${why}.`;
}

/**
 * The advice to remove a seal in the running pod, which stops no safekeeper. The operator then restores the replica like any other lost
 * replica.
 */
export function liftSealInPlace(restart: PodRestart): Advice {
  const { id, liftsSeal } = restart;
  return {
    text:
      `${whyDataStays(restart)} ` +
      `So keep the pod running. First, stop this timeline's compute until safekeeper ${id} has its copy, because the compute would create an empty replica once the seal is gone. ` +
      'Then remove the seal inside the pod, so that the operator can copy the replica',
    action: liftsSeal,
  };
}

export function repairInPlace(restart: PodRestart): Advice {
  const { id, mayStopInPlace, refusals } = restart;
  const why = hasToKeepData(refusals)
    ? whyDataStays(restart)
    : `Other timelines need safekeeper ${id}, and those timelines cannot be repaired first.`;
  const first =
    mayStopInPlace === 'WithoutComputes'
      ? 'The hollow replicas of those timelines must not vote while this safekeeper is stopped. So stop the computes of all timelines that lack a replica, until those timelines have all their replicas again.'
      : `So the replica has to be replaced inside the pod. Once the old replica is gone, a compute would create an empty one, so stop this timeline's compute until safekeeper ${id} has its copy. Commits of other timelines may pause while the safekeeper is stopped.`;
  return {
    text: `${why} ${first} On safekeeper ${id}, ${inPlace("move the replica's directory into quarantine/ while the safekeeper's container is stopped")}`,
  };
}

/** The advice to do `work` without deleting the pod, for a pod without a persistent volume. */
export function inPlace(work: string): string {
  return `keep the pod and ${work}, but first read docs/runbooks/lost-timelines.md#pods-without-a-persistent-volume`;
}

/** A warning if stopping the container of one of these pods may erase its data; otherwise undefined. */
export function warnOfNoVolume(pods: readonly PodStop[]): string | undefined {
  const names = pods.flatMap(({ pod, hasPodVolume }) => (pod === undefined || hasPodVolume === true ? [] : pod));
  if (names.length === 0) return undefined;
  return (
    `The operator finds no volume for the data of ${nameAll('pod', names)}, so even stopping the container or changing its image may erase ` +
    'the replicas. Save them to files before any such step, as docs/runbooks/lost-timelines.md#data-on-no-volume describes'
  );
}

/** The advice to restart the pod, in the words of `text`. If the pod may not be restarted, the advice says what has to happen first. */
export function restartPod(
  { id, pod, refusals, needsRestore }: PodRestart,
  byHand: Advice | undefined,
  text = `Restart the pod of safekeeper ${id}`,
): Advice {
  if (pod === undefined) return { text: `Wait until the operator has read the pod of safekeeper ${id}` };
  const note = byHand?.note;
  const refusal = refusals.find(({ reason }) => reason !== 'NoRestore' || needsRestore);
  if (refusal !== undefined) return { ...(workByHand(byHand, refusals) ?? keepPod(pod, refusal)), note };
  return {
    text,
    note,
    action: refusals.length > 0 ? { kind: 'DeletePod', pod } : { kind: 'Repair', safekeeper: Number(id) },
  };
}

/**
 * Checks whether a person may stop these safekeepers during a rescue, to work on their disks. Returns undefined if so, and otherwise the
 * advice on what has to happen first. During a rescue, a stop may pause commits, but must not lose a disk.
 *
 * If deleting a pod would delete a disk that is still needed, the advice is to keep the pod and do `work` inside it. If even stopping the
 * container may erase the data, the advice warns of that instead.
 */
export function beforeStop(pods: readonly PodStop[], work: string): Advice | undefined {
  for (const { pod, refusals } of pods) {
    const refusal = refusals.find((each) => (each.isPassing ? each.reason === 'DiskNeeded' : !allowsWorkByHand(each)));
    if (pod === undefined || refusal === undefined) continue;
    const advice = keepPod(pod, refusal);
    if (!refusal.isPassing) return advice;
    return { text: `${advice.text}. ${warnOfNoVolume(pods) ?? `If that does not change, ${inPlace(work)}`}` };
  }
  return undefined;
}

/** The advice to repair the replica by hand. It applies if the safekeeper may be stopped, but deleting its pod would not repair it. */
function workByHand(byHand: Advice | undefined, refusals: readonly Refusal[]): Advice | undefined {
  const [first] = refusals;
  if (byHand === undefined || first === undefined || !refusals.every(allowsWorkByHand)) return undefined;
  return followedBy(`${byHand.text}. Deleting its pod does not help, because ${first.message}`, first.advice);
}

export function allowsWorkByHand({ reason }: Refusal): boolean {
  return reason === 'NoController' || reason === 'NoRestore';
}

export function keepPod(pod: string, { message, advice, isPassing }: Refusal): Advice {
  return followedBy(`Pod ${pod} must not be restarted${isPassing ? ' yet' : ''}, because ${message}`, advice);
}

function followedBy(text: string, advice: Advice | undefined): Advice {
  return advice === undefined ? { text } : { ...advice, text: `${text}. ${advice.text}` };
}
