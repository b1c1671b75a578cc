import { cut } from '../../api/bounds.ts';
import type { Outage } from '../../api/outages.ts';
import { mayReboot, REBOOT_MS } from '../../domain/next-steps/outage-steps.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { absentIds, mayHaveAllTimelines } from '../disruptions/may-go.ts';
import { doubtAboutNextPod } from '../disruptions/next-pod-rules.ts';
import type { Evidence } from '../findings/evidence.ts';
import { entryOf, idOf } from '../pods/cluster-view.ts';
import { restoreReport, restoreState } from '../pods/layout.ts';
import { nodeOfVolume } from '../pods/nodes.ts';
import { isPinned, isReady, type Pod, readinessChangedAtMs } from '../pods/pod.ts';
import { awaitedBefore, holdsBackAnother } from '../pods/workloads.ts';
import { claimNameOf, type DiskFacts, earlierDisk, podsOf, startableSinceMs, type Surroundings } from './facts.ts';
import { planNewDisk, whyIndispensable } from './new-disk-plan.ts';
import { whyCommandDoubts, withoutUnreachedPeers } from './next-pod-problem.ts';
import { MOUNT_TIMEOUT_MS } from './unmounted.ts';

// Chooses what to advise when a safekeeper's node is down. `repair --new-disk` is advised only if that command would not refuse.

/**
 * What is known about one safekeeper whose node is down. `disk` and `surroundings` are undefined if the operator lacks the permission to
 * read them. It gets the permission for `surroundings` only if `replaceVolumesAfter` is set.
 */
export interface OutageFacts {
  readonly outage: Outage;
  readonly disk: Pick<DiskFacts, 'claim' | 'volume'> | undefined;
  readonly surroundings: Surroundings | undefined;
}

type Verdict = Pick<Outage, 'remedy' | 'heldBy' | 'newDiskAt' | 'isPlaceUnchecked'>;

/** The facts about the other safekeepers' outages that affect the advice for one outage. */
interface Others {
  readonly mayGiveUp: boolean;
  /** Safekeepers whose nodes may come back by themselves. */
  readonly rebooting: readonly number[];
}

/** How long it may take until a new pod is scheduled, or until a compute has reconnected to a safekeeper that is back. */
const SETTLING_MS = 60_000;

/**
 * Adds to each outage the advice on what a person should do. The riskiest advice is `GiveUpDisk`: discard a disk that may have the last
 * copy of some commits. If several safekeepers are down, at most one gets that advice, because the others' disks may still come back with
 * those commits.
 */
export function withRemedies(view: Evidence, all: readonly OutageFacts[]): Outage[] {
  const mayGiveUp = isDeadlocked(view, all);
  const rebooting = all.flatMap(({ outage }) => (mayReboot(outage, view.nowMs) ? outage.safekeeper : []));
  const outages = all.map((facts) => ({ ...facts.outage, ...judge(view, facts, { mayGiveUp, rebooting }) }));
  const offered = outages.filter(({ remedy }) => remedy === 'GiveUpDisk');
  const down = outages.flatMap(({ safekeeper }) => podsOf(view, safekeeper));
  // Choose the one safekeeper whose disk the person should give up. Its pod must be able to come back, so skip a pod that an `OrderedReady`
  // StatefulSet would not create again because a pod with a lower ordinal is down too.
  const first = offered.find(({ safekeeper }) =>
    podsOf(view, safekeeper).every((pod) => awaitedBefore(pod, down, view.owners.get(pod)?.workload) === undefined),
  );
  return outages.map((each) => (offered.includes(each) && each !== first ? { ...each, remedy: 'BringBack' } : each));
}

function judge(view: Evidence, facts: OutageFacts, others: Others): Verdict {
  const { outage } = facts;
  const { safekeeper, state, backSince, newDiskAt, heldBy } = outage;
  const [pod] = podsOf(view, safekeeper);
  const finalizer = whyNotDeleted(view, facts);
  if (finalizer !== undefined) return { remedy: 'RemoveFinalizer', heldBy: cut(finalizer) };
  if (hasEmptyClaim(view, facts)) {
    const isOverdue = view.nowMs - Date.parse(pod?.metadata.creationTimestamp ?? '') >= SETTLING_MS;
    return { remedy: isOverdue ? 'AddNode' : 'Wait', heldBy: undefined, newDiskAt: undefined };
  }
  if (newDiskAt !== undefined && heldBy === undefined) return { remedy: 'Wait' };
  if (backSince !== undefined && (pod === undefined || !isLasting(view, outage)))
    return { remedy: 'Wait', heldBy: undefined, newDiskAt: undefined };
  if (state !== 'Cordoned' && !isLasting(view, outage)) return { remedy: 'BringBack' };
  return canMove(facts) ? { remedy: 'TaintOutOfService' } : judgeCommand(view, facts, others);
}

function judgeCommand(view: Evidence, facts: OutageFacts, { mayGiveUp, rebooting }: Others): Verdict {
  const need = whyIndispensable(view, facts.outage.safekeeper);
  const refusal = need !== undefined && !mayGiveUp ? need : otherRefusal(withoutUnreachedPeers(view), facts);
  if (refusal !== undefined) return { remedy: 'BringBack', heldBy: cut(refusal) };
  // Do not advise a new disk while this safekeeper's node may just be rebooting. If the old disk may have the last copy of some commits,
  // also wait while any other safekeeper's node may be rebooting, because that safekeeper may have those commits too.
  const awaited = rebooting.find((id) => need !== undefined || id === facts.outage.safekeeper);
  if (awaited !== undefined) {
    const heldBy = `the node of safekeeper ${awaited} may just be rebooting, so that node gets ${REBOOT_MS / 60_000} minutes to come back`;
    return { remedy: 'BringBack', heldBy: facts.outage.heldBy ?? heldBy };
  }
  const isPlaceUnchecked = facts.surroundings === undefined || facts.disk === undefined || undefined;
  return need === undefined
    ? { remedy: 'NewDisk', isPlaceUnchecked }
    : { remedy: 'GiveUpDisk', heldBy: cut(need), isPlaceUnchecked };
}

/** The reason why `repair --new-disk --accept-loss` would refuse to replace this safekeeper's disk. Undefined if no reason is known. */
function otherRefusal(view: Evidence, { outage, disk, surroundings }: OutageFacts): string | undefined {
  const id = outage.safekeeper;
  const [pod] = podsOf(view, id);
  // An interrupted `repair --new-disk` may already have deleted the claim. Running the command again then finishes the replacement, so
  // there is no refusal.
  if (disk !== undefined && disk.claim === undefined && earlierDisk(view, id) !== undefined) return undefined;
  if (claimNameOf(view, pod) === undefined) return `safekeeper ${id} has no pod with a PersistentVolumeClaim`;
  const doubt = doubtAboutNextPod(view);
  if (doubt !== undefined) return `the new pod's empty disk would not be refilled (${doubt.reason})`;
  const nextPodProblem = whyCommandDoubts(view, surroundings?.next ?? pod);
  if (disk === undefined || surroundings === undefined) return nextPodProblem;
  const asked = { view, id, outage, nextPodProblem, decided: undefined, acceptsLoss: true, nowMs: view.nowMs };
  const step = planNewDisk({ ...surroundings, ...disk, ...asked });
  return step.kind === 'Refuse' ? step.why : undefined;
}

/**
 * Whether the outages are deadlocked: every safekeeper that is down would need a new disk, but none may get a new disk, because the
 * timelines need the old disks. The deadlock ends only when a dead node returns, or when a person gives a disk up.
 */
function isDeadlocked(view: Evidence, all: readonly OutageFacts[]): boolean {
  const { conditions, timelines, missing } = view.status;
  const isStuck = (id: number) => {
    const [facts, [pod]] = [all.find(({ outage }) => outage.safekeeper === id), podsOf(view, id)];
    // A safekeeper that has just got a new disk is not stuck, because its new pod may still start.
    if (Math.abs(view.nowMs - Date.parse(earlierDisk(view, id)?.decidedAt ?? '')) < SETTLING_MS) return false;
    if (pod === undefined) return facts === undefined || isLasting(view, facts.outage);
    if (facts !== undefined) return isLasting(view, facts.outage) && !hasEmptyClaim(view, facts) && !canMove(facts);
    // If the pod's `restore` container is still running after `SETTLING_MS`, assume that it waits for a safekeeper that is down. This pod
    // then cannot start either.
    const isOld = view.nowMs - Date.parse(pod.metadata.creationTimestamp ?? '') >= SETTLING_MS;
    return isOld && restoreState(pod)?.running !== undefined;
  };
  const absent = absentIds(view, undefined);
  const isLost =
    (timelines?.unavailable ?? 0) > 0 ||
    findCondition(conditions, 'QuorumIntact')?.status === 'False' ||
    missing !== undefined ||
    absent.some((id) => mayHaveAllTimelines(view, id));
  const isRejoining = view.pods.some(
    (pod) => isReady(pod) && Math.abs(view.nowMs - readinessChangedAtMs(pod)) < SETTLING_MS,
  );
  const isRepairHeld = absent.length > 0 && view.pods.some((pod) => awaitsRepair(view, pod));
  const areSeveralDown = absent.length > 1 || absent.some((id) => holdsBackPod(view, id));
  return (areSeveralDown || isLost || isRepairHeld) && !isRejoining && absent.every(isStuck);
}

/**
 * Whether another safekeeper's pod cannot be created until this safekeeper's pod is ready, as happens in an `OrderedReady` StatefulSet.
 * This also finds safekeepers that the operator has never seen.
 */
function holdsBackPod(view: Evidence, id: number): boolean {
  return podsOf(view, id).some((pod) => holdsBackAnother(pod, view.pods, view.owners.get(pod)?.workload));
}

/**
 * Whether the pod is ready, but has sealed or bad replicas that need a repair. This causes a deadlock if another safekeeper's node is dead.
 * The repair has to wait until that safekeeper is back, but that safekeeper gets no new volume until the repair is done.
 */
function awaitsRepair(view: Evidence, pod: Pod): boolean {
  const hasSeals = restoreReport(pod)?.sealed !== undefined && (entryOf(view, pod)?.lost ?? 0) > 0;
  const own = view.identities.find(({ id }) => id === idOf(view, pod));
  return isReady(pod) && (hasSeals || own?.badReplicas !== undefined);
}

/** Whether the safekeeper shows no sign of life, and is not about to start. */
function isLasting(view: Evidence, outage: Outage): boolean {
  return (
    outage.silentSince !== undefined &&
    !isMereRestart(view, outage) &&
    !(view.nowMs - startableSinceMs(view, outage) < MOUNT_TIMEOUT_MS)
  );
}

/**
 * Names the finalizer that holds up the deletion of the pod or the claim. Even a forced deletion removes no finalizer. The claim's
 * finalizer `pvc-protection` is ignored, because Kubernetes removes it as soon as the pod is gone.
 */
function whyNotDeleted(view: Evidence, { outage, disk }: OutageFacts): string | undefined {
  const forced = podsOf(view, outage.safekeeper).filter(({ metadata }) => metadata.deletionGracePeriodSeconds === 0);
  for (const { metadata } of [...forced, disk?.claim ?? []].flat()) {
    const finalizer = metadata.finalizers?.find((each) => each !== 'kubernetes.io/pvc-protection');
    if (finalizer !== undefined && view.nowMs - Date.parse(metadata.deletionTimestamp ?? '') >= SETTLING_MS)
      return `the finalizer ${finalizer} blocks the deletion of ${metadata === disk?.claim?.metadata ? 'claim' : 'pod'} ${metadata.name}`;
  }
  return undefined;
}

/** Whether the safekeeper already has a new, empty PersistentVolumeClaim, but no scheduled pod yet. */
function hasEmptyClaim(view: Evidence, { outage: { safekeeper, since }, disk }: OutageFacts): boolean {
  if (disk?.claim === undefined || podsOf(view, safekeeper)[0]?.spec.nodeName !== undefined) return false;
  const { decidedAt = '', claimUid } = earlierDisk(view, safekeeper) ?? {};
  return (disk.claim.spec.volumeName ?? '') === '' || (decidedAt >= since && claimUid !== disk.claim.metadata.uid);
}

/**
 * If the operator may not read Nodes (state `Unknown`), it cannot tell a dead node from a mere restart of the pod. This function then
 * assumes a restart, unless the scheduler reports that the pod is waiting for the node that has its volume.
 */
function isMereRestart(view: Evidence, { safekeeper, state, backSince }: Outage): boolean {
  return state === 'Unknown' && backSince === undefined && !podsOf(view, safekeeper).some(isPinned);
}

/**
 * Whether the pod has a network volume, and so could move from its NotReady node to another node. Before the pod can move, somebody has to
 * taint the old node as out of service, because the volume stays attached to that node until then.
 */
function canMove({ outage, disk, surroundings }: OutageFacts): boolean {
  const spec = disk?.volume?.spec;
  const isLocal = spec === undefined || spec.local !== undefined || spec.hostPath !== undefined;
  const isRemote = !isLocal && nodeOfVolume(disk?.volume, surroundings?.nodes ?? []) === undefined;
  return isRemote && outage.state === 'NotReady' && outage.backSince === undefined;
}
