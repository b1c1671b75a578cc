import { isUnderWay } from '../../api/protection.ts';
import { EMPTY_CLAIM_LENGTH_MAX, type NewDisk } from '../../api/outages.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { Claim } from '../../kube/core-objects.ts';
import { blockersOf } from '../disruptions/gate.ts';
import { objectionTo, wasEverRead, whyDiskStays } from '../disruptions/may-go.ts';
import { type ClusterView, entryOf, idOf, isReplaced } from '../pods/cluster-view.ts';
import { isUp, type Node, nodeOfVolume, type PersistentVolume, stateOf, zoneOf } from '../pods/nodes.ts';
import { hasTemplate, isReady, isTerminating, type Pod } from '../pods/pod.ts';
import { disksUnderWay, isFitNextPod, usesClaim } from '../pods/steering.ts';
import { type DiskFacts, podsOf, startableSinceMs } from './facts.ts';
import { homeOf, isHomeGivenUp, placeByNames, placeNextPod } from './placement.ts';
import { MOUNT_TIMEOUT_MS } from './unmounted.ts';

// Plans a new volume for a safekeeper ("A node that is gone" in docs/internals/starts.md). The decision to replace the volume is stored in
// the SafekeeperCluster. Each step is derived from that decision and from the current pod, claim and volume, so the operator or
// `repair --new-disk` can continue after a crash.

/** Why a safekeeper gets no new volume. `why` is the message. `reason` is set only for the objections that callers need to recognize. */
interface Objection {
  readonly why: string;
  readonly reason?: 'NotSilent' | 'Indispensable' | 'MajorityOnOneNode' | 'MajorityInOneZone' | undefined;
}

export type DiskStep =
  /** The replacement is refused. Nothing has been deleted yet, and a stored decision is dropped. */
  | ({ readonly kind: 'Refuse' } & Objection)
  | { readonly kind: 'Delay' }
  | { readonly kind: 'Decide'; readonly disk: NewDisk }
  | DiskWrite
  /** The claim is already being deleted, which cannot be undone, but the pod has to stay for now. */
  | ({ readonly kind: 'Hold' } & Objection)
  | { readonly kind: 'Await'; readonly what: 'Release' | 'NextPod' }
  | { readonly kind: 'Done' };

export type DiskWrite =
  | { readonly kind: 'Retain'; readonly volume: PersistentVolume }
  | { readonly kind: 'DeleteClaim'; readonly claim: Claim }
  /**
   * Removes the pod. `how` is `Force` if the node's kubelet is down, and so will never confirm that the pod has ended. It is `Evict` if the
   * safekeeper may be serving, so that the PodDisruptionBudget can refuse the removal.
   */
  | { readonly kind: 'DeletePod'; readonly pod: Pod; readonly how: 'Delete' | 'Force' | 'Evict' }
  | { readonly kind: 'CreateClaim'; readonly disk: NewDisk };

/**
 * The minimum time between two volume replacements by the operator. Without this limit, a fault that kills one node after another would
 * make the operator give up one disk after another.
 */
const REPLACEMENT_INTERVAL_MS = 60 * 60_000;
/** If several nodes go down within this time, the operator assumes a common cause. Such a cause is usually temporary. */
const AT_ONCE_MS = 15 * 60_000;
/**
 * Matches the annotations by which Kubernetes ties a claim to its volume and node. `last-applied-configuration` matches
 * too, because it contains copies of them.
 */
const BINDING_ANNOTATION =
  /^(pv|volume)\.kubernetes\.io\/|^volume\.beta\.kubernetes\.io\/storage-provisioner$|\/last-applied-configuration$/;

/** The next step towards an empty volume for the safekeeper. A pure function, for the operator and for `repair --new-disk`. */
export function planNewDisk(facts: DiskFacts): DiskStep {
  const { decided, claim, volume } = facts;
  if (decided === undefined) return decide(facts);
  if (claim === undefined || claim.metadata.uid !== decided.claimUid) return finish(facts, decided);
  const isIntact = claim.metadata.deletionTimestamp === undefined;
  // If the safekeeper comes back after the deletion of its claim has begun, finish the replacement anyway. The deletion cannot be undone:
  // Kubernetes completes it as soon as the pod ends. So the safekeeper will lose its disk in any case. It is safer to evict the pod when
  // the PodDisruptionBudget allows than to lose the disk at some unplanned restart.
  const alive = isIntact || !isHomeUp(facts) ? whyAlive(facts) : undefined;
  const objection = alive ?? whyNeeded(facts) ?? objectionOf(isIntact ? whyNotNow(facts, claim) : undefined);
  if (objection !== undefined) return { kind: isIntact ? 'Refuse' : 'Hold', ...objection };
  const retain = volume !== undefined && volume.spec?.persistentVolumeReclaimPolicy !== 'Retain';
  if (retain) return { kind: 'Retain', volume };
  // Before deleting the claim, delete any unscheduled pod that must not start on the new, empty volume, for example a pod without
  // `restore`. Such a pod would survive the deletion of the old claim, and would then start on the new volume.
  const unfit = unfitPod(facts, decided);
  if (unfit !== undefined) return deletePod(facts, unfit);
  if (isIntact) return { kind: 'DeleteClaim', claim };
  const holder = [...facts.view.pods, ...facts.ended].find((pod) => usesClaim(pod, decided.claim) && isScheduled(pod));
  return holder === undefined ? { kind: 'Await', what: 'Release' } : deletePod(facts, holder);
}

function decide(facts: DiskFacts): DiskStep {
  const { view, id, claim, operator, acceptsLoss, nowMs } = facts;
  const [pod] = podsOf(view, id);
  if (pod === undefined) return refuse(`no pod is known to run safekeeper ${id}`);
  if (claim === undefined) return refuse(`the data of pod ${pod.metadata.name} is on no PersistentVolumeClaim`);
  const objection =
    objectionOf(whyNotOurs(facts, claim)) ??
    whyAlive(facts) ??
    whyNeeded(facts) ??
    objectionOf(whyNotYet(facts) ?? whyNotAlone(facts));
  if (objection !== undefined) return { kind: 'Refuse', ...objection };
  const placement = placeNextPod(facts, claim);
  if (!placement.ok) return { kind: 'Refuse', why: placement.error.why, reason: placement.error.finding };
  const emptyClaim = JSON.stringify(emptyLike(claim));
  if (emptyClaim.length > EMPTY_CLAIM_LENGTH_MAX)
    return refuse(`the manifest of claim ${claim.metadata.name} is too long to store in the cluster's status`);
  if (operator !== undefined && !(nowMs >= dueAtMs(facts))) return { kind: 'Delay' };
  const { name, uid: claimUid = '' } = claim.metadata;
  const disk = { safekeeper: id, podUid: pod.metadata.uid, claim: name, claimUid, emptyClaim, ...placement.value };
  const volume =
    facts.volume === undefined
      ? undefined
      : { volume: facts.volume.metadata.name, safekeeper: id, node: homeOf(facts) };
  return { kind: 'Decide', disk: { ...disk, volume, acceptsLoss, decidedAt: formatTimestamp(nowMs) } };
}

/**
 * The earliest time at which the operator may replace the volume. That is the time at which the safekeeper stopped, plus the delay
 * `replaceVolumesAfter`. If the node has come back, the operator waits longer, so that the node can start the pod. NaN while the safekeeper
 * may still be running.
 */
export function dueAtMs({ view, outage, operator }: DiskFacts): number {
  const delayMs = operator?.delayMs ?? 0;
  // Find out when the safekeeper stopped. If its node is only cordoned, the kubelet has confirmed the stop, so take the start of the
  // outage. Otherwise take the time at which the operator first found no sign of life.
  const endedAt = outage?.state === 'Cordoned' ? outage.since : outage?.silentSince;
  const dueMs = Date.parse(endedAt ?? '') + delayMs;
  return outage?.backSince === undefined
    ? dueMs
    : Math.max(dueMs, startableSinceMs(view, outage) + Math.max(delayMs, MOUNT_TIMEOUT_MS));
}

/** Plans the next step of the replacement once the old claim has been deleted. */
function finish(facts: DiskFacts, decided: NewDisk): DiskStep {
  if (hasOldVolume(facts)) return { kind: 'Done' };
  const users = usersOf(facts, decided);
  // Look for the old pod. It may still be there although its claim is gone, if somebody has removed the claim's
  // finalizer.
  const old = users.find((pod) => pod.metadata.uid === decided.podUid && isScheduled(pod));
  const pod = old ?? unfitPod(facts, decided);
  const objection = old === undefined ? objectionOf(facts.nextPodProblem) : (whyAlive(facts) ?? whyNeeded(facts));
  if (pod !== undefined) return objection === undefined ? deletePod(facts, pod) : { kind: 'Hold', ...objection };
  if (facts.claim === undefined) return { kind: 'CreateClaim', disk: decided };
  return users.some(isScheduled) ? { kind: 'Done' } : awaitNode(facts, facts.claim, decided);
}

/**
 * Plans the next step of a volume replacement while the new pod is waiting for a node. Usually the step is to wait.
 *
 * But the pod may wait for ever, if the scheduler keeps choosing another safekeeper's node and our webhook keeps refusing that node. If
 * there is such a risk, the step stores a list of nodes to avoid. A later step deletes the pod, so that it is created again with a node
 * affinity that excludes those nodes.
 */
function awaitNode(facts: DiskFacts, claim: Claim, decided: NewDisk): DiskStep {
  const placement = facts.operator === undefined ? undefined : placeByNames(facts, claim, decided);
  return placement === undefined
    ? { kind: 'Await', what: 'NextPod' }
    : { kind: 'Decide', disk: { ...decided, ...placement } };
}

/**
 * Whether the safekeeper still has the volume that is to be replaced. That can be true even after the old claim was deleted, if a person
 * has bound a new claim to the old volume.
 */
export function hasOldVolume({ claim, decided }: DiskFacts): boolean {
  return decided?.volume !== undefined && claim?.spec.volumeName === decided.volume.volume;
}

function whyNotOurs({ view, id, foreign }: DiskFacts, { metadata: { name } }: Claim): string | undefined {
  if (isReplaced(view, id)) return `safekeeper ${id} is replaced by another one (spec.replace)`;
  const sharing = [...view.pods.filter((other) => idOf(view, other) !== id), ...foreign].find((other) =>
    usesClaim(other, name),
  );
  return sharing === undefined ? undefined : `pod ${sharing.metadata.name} uses claim ${name}, too`;
}

/**
 * Why the volume replacement has to wait: another safekeeper has just got a new volume, and its pod has no node yet. Each new pod is told
 * at its creation which nodes to avoid. While the other pod's node is unknown, that list cannot include it, so both pods could end up on
 * the same node.
 */
function whyNotYet(facts: DiskFacts): string | undefined {
  const others = disksUnderWay(facts.view, facts.nowMs).filter(({ safekeeper }) => safekeeper !== facts.id);
  const [waiting] = others.flatMap((disk) =>
    usersOf(facts, disk).filter((pod) => !isScheduled(pod) && isFitNextPod(pod, disk)),
  );
  return waiting === undefined
    ? undefined
    : `pod ${waiting.metadata.name} is also getting a new disk and has no node yet, so two safekeepers could end up on the same node`;
}

/**
 * Why the safekeeper has to keep its old disk: timelines still need its data, `restore` could not refill a new disk, or the pod may not be
 * removed now. This is checked when the replacement is decided, and again before the old claim or the old pod is deleted.
 */
function whyNeeded({ view, id, decided, acceptsLoss, nextPodProblem, nowMs }: DiskFacts): Objection | undefined {
  const [pod] = podsOf(view, id);
  const purpose = (acceptsLoss ?? decided?.acceptsLoss) === true ? 'GiveUpDisk' : 'NewVolume';
  const [blocker] = pod === undefined ? [] : blockersOf({ ...view, nowMs }, pod, purpose);
  // The first two checks below repeat checks of `blockersOf`, because that function is not called for a safekeeper without a pod.
  return (
    objectionOf(purpose === 'NewVolume' ? whyIndispensable(view, id) : undefined, 'Indispensable') ??
    objectionOf(nextPodProblem) ??
    objectionOf(
      blocker?.advice?.action?.kind === 'SetCluster' ? `${blocker.message}. ${blocker.advice.text}` : blocker?.message,
    )
  );
}

/** Why the safekeeper's disk may have the last copy of some commits. Only a person may decide to give up such a disk. */
export function whyIndispensable(view: ClusterView, id: number): string | undefined {
  const [pod] = podsOf(view, id);
  return (pod === undefined ? whyTimelinesNeed(view, id) : objectionTo(view, pod, true)) ?? whyDiskStays(view, id);
}

function whyTimelinesNeed({ status }: ClusterView, id: number): string | undefined {
  const isSpare = status.maintenance?.allowed === true || status.maintenance?.needed?.includes(id) === false;
  return isSpare && status.timelines?.unavailable === undefined
    ? undefined
    : 'some timelines still need this safekeeper';
}

/**
 * Why the safekeeper's old process may still be running. Only the node's kubelet can confirm that the process has ended. A Node object that
 * is NotReady or deleted does not prove that the process has ended.
 */
function whyAlive(facts: DiskFacts): Objection | undefined {
  const { view, id, outage } = facts;
  const pods = podsOf(view, id);
  if (outage?.signOfLife !== undefined)
    return { why: `safekeeper ${id} still runs on node ${outage.node ?? '(unknown)'}: ${outage.signOfLife}` };
  const responds = view.status.safekeepers?.some((each) => each.id === id && each.reachable) === true;
  if (responds || (isHomeUp(facts) && pods.some((pod) => isReady(pod) || entryOf(view, pod)?.reachable === true)))
    return { why: `safekeeper ${id} runs, so its disk is not lost` };
  const hasKubelet =
    isHomeUp(facts) && (outage === undefined || outage.state === 'Cordoned' || outage.backSince !== undefined);
  return hasKubelet || outage?.silentSince !== undefined
    ? undefined
    : { why: `the operator has not confirmed yet that safekeeper ${id} has stopped responding`, reason: 'NotSilent' };
}

function isHomeUp(facts: DiskFacts): boolean {
  return isUp(facts.nodes.find(({ metadata }) => metadata.name === homeOf(facts)));
}

function objectionOf(why: string | undefined, reason?: Objection['reason']): Objection | undefined {
  return why === undefined ? undefined : { why, reason };
}

/**
 * Checks the conditions for a volume replacement again, between the decision and the deletion of the old claim. Returns the reason if one
 * of them no longer holds.
 */
function whyNotNow(facts: DiskFacts, claim: Claim): string | undefined {
  // Check that the new pod can be scheduled on some node. Skip this check while the safekeeper has no pod, because the new pod's spec is
  // then unknown.
  const placement = facts.next === undefined ? undefined : placeNextPod(facts, claim);
  return whyNotAlone(facts) ?? (placement?.ok === false ? placement.error.why : undefined);
}

/** Why the operator does not replace the volume by itself now. Always undefined if a person runs `repair --new-disk`. */
function whyNotAlone(facts: DiskFacts): string | undefined {
  const { view, id, operator, volume, nodes } = facts;
  if (operator === undefined) return undefined;
  const home = nodeOfVolume(volume, nodes);
  if (home === undefined) return 'the volume is not bound to a node, so it can move with its pod';
  if (!podsOf(view, id).every(hasTemplate)) return 'its pod has no StatefulSet or Deployment';
  if (view.spec.recovery.mode !== 'Automatic') return 'spec.recovery.mode is not Automatic';
  if (!wasEverRead(view, id))
    return 'the operator has never read this disk, so the disk may have a timeline that no other safekeeper has';
  if (isUnderWay(view.status.protection?.repair) && view.status.protection?.repair?.safekeeper !== id)
    return 'the repair of another safekeeper is under way';
  if (view.status.replacements?.some(({ copied, timelines }) => copied < timelines) === true)
    return 'timelines are moving to another safekeeper';
  return operator.heldBy ?? whyAwaitHome(facts, home);
}

/** Why the operator keeps waiting for the node that has the old disk, in case that disk can still be used. */
function whyAwaitHome(facts: DiskFacts, home: string): string | undefined {
  if (holdsUpDrain(facts, home)) return undefined;
  if (isHomeUp(facts) && !isBackWithoutDisk(facts)) return `its node ${home} is up`;
  return whyTooSoon(facts) ?? whyWidespread(facts, home, Date.parse(facts.outage?.since ?? ''));
}

/**
 * Whether this safekeeper's outage seems to block an upgrade of the Kubernetes nodes. The signs are:
 * - This safekeeper's node was drained.
 * - Another safekeeper's node is cordoned too, so its drain is probably waiting for this safekeeper.
 * - There is a new node, or an autoscaler that can add one. Otherwise this may be mere maintenance, after which the old node returns.
 *
 * Waiting is risky then, because the second drain may time out, and remove the other safekeeper's pod despite the PodDisruptionBudget.
 */
function holdsUpDrain({ view, id, nodes, volume, autoscaler }: DiskFacts, home: string): boolean {
  const isCordoned = (name: string | undefined) =>
    stateOf(nodes.find(({ metadata }) => metadata.name === name)).state === 'Cordoned';
  const isDrained = isCordoned(home) && !podsOf(view, id).some(isScheduled);
  const hasNewNode = nodes.some((node) => stateOf(node).state === 'Ready' && isNewerThan(volume, node));
  if (!hasNewNode && autoscaler === undefined) return false;
  return isDrained && view.pods.some(({ spec }) => spec.nodeName !== home && isCordoned(spec.nodeName));
}

/**
 * Whether the safekeeper's node is up again but has lost the disk, as when a new or wiped machine registers under the old node's name.
 *
 * If the node came back after the decision to replace the volume, the result is always false, so that its return cancels the replacement.
 */
function isBackWithoutDisk(facts: DiskFacts): boolean {
  const { outage, decided } = facts;
  if (outage?.backSince === undefined || (decided !== undefined && outage.backSince >= decided.decidedAt)) return false;
  return outage.state !== 'Unknown' || isNewMachine(facts);
}

function isNewMachine(facts: DiskFacts): boolean {
  const node = facts.nodes.find(({ metadata }) => metadata.name === homeOf(facts));
  return isNewerThan(facts.volume, node);
}

function isNewerThan(volume: DiskFacts['volume'], node: Node | undefined): boolean {
  return Date.parse(node?.metadata.creationTimestamp ?? '') > Date.parse(volume?.metadata.creationTimestamp ?? '');
}

/**
 * Enforces the limit of one volume replacement an hour, and returns a message if this replacement has to wait. The limit does not apply if
 * the disk's machine is gone, as after an upgrade of a node pool, because waiting cannot bring that disk back.
 */
function whyTooSoon(facts: DiskFacts): string | undefined {
  const { view, claim, decided, nowMs } = facts;
  if (decided !== undefined || isHomeGivenUp(facts) || isNewMachine(facts)) return undefined;
  // A replacement by `repair --new-disk` counts towards the limit too. The exception is an interrupted replacement of this same claim,
  // which the operator should be able to finish.
  const order = view.orderedDisk?.claimUid === claim?.metadata.uid ? undefined : view.orderedDisk;
  const last = [view.status.internal?.newDisk, order].find(
    (each) => Math.abs(nowMs - Date.parse(each?.decidedAt ?? '')) < REPLACEMENT_INTERVAL_MS,
  );
  return last === undefined
    ? undefined
    : `the operator replaces at most one volume an hour, and the last replacement was at ${last.decidedAt}`;
}

function whyWidespread({ nodes }: DiskFacts, home: string, sinceMs: number): string | undefined {
  // A node that is both down and cordoned was drained and switched off on purpose. Do not count it as a sign of a widespread failure.
  const others = nodes.filter(
    (node) => node.metadata.name !== home && (isUp(node) || node.spec?.unschedulable !== true),
  );
  const down = others.filter((node) => !isUp(node));
  const total = others.length + 1;
  if (2 * (down.length + 1) >= total) return `${down.length + 1} of ${total} nodes are down`;
  const zone = zoneOf(nodes.find(({ metadata }) => metadata.name === home));
  const inZone = others.filter((node) => zone !== undefined && zoneOf(node) === zone);
  if (inZone.length > 0 && !inZone.some(isUp)) return `all nodes of zone ${zone} are down`;
  const atOnce = down.filter((node) => !(Math.abs(stateOf(node).sinceMs - sinceMs) > AT_ONCE_MS)).length + 1;
  return atOnce > Math.max(1, total / 10) ? `${atOnce} of ${total} nodes went down at once` : undefined;
}

function usersOf({ view }: DiskFacts, { claim }: NewDisk): Pod[] {
  return view.pods.filter((pod) => usesClaim(pod, claim));
}

function unfitPod(facts: DiskFacts, decided: NewDisk): Pod | undefined {
  return usersOf(facts, decided).find((pod) => !isScheduled(pod) && !isTerminating(pod) && !isFitNextPod(pod, decided));
}

function isScheduled({ spec }: Pod): boolean {
  return spec.nodeName !== undefined;
}

function deletePod(facts: DiskFacts, pod: Pod): DiskStep {
  const { nodes } = facts;
  const isForced = isScheduled(pod) && !isUp(nodes.find(({ metadata }) => metadata.name === pod.spec.nodeName));
  const isAsked = isTerminating(pod) && (!isForced || pod.metadata.deletionGracePeriodSeconds === 0);
  const how = isScheduled(pod) && whyAlive(facts) !== undefined ? 'Evict' : 'Delete';
  return isAsked ? { kind: 'Await', what: 'Release' } : { kind: 'DeletePod', pod, how: isForced ? 'Force' : how };
}

function refuse(why: string): DiskStep {
  return { kind: 'Refuse', why };
}

function emptyLike({ metadata, spec }: Claim): Pick<Claim, 'metadata' | 'spec'> {
  const { name, labels = {}, ownerReferences = [] } = metadata;
  const annotations = Object.fromEntries(
    Object.entries(metadata.annotations ?? {}).filter(([key]) => !BINDING_ANNOTATION.test(key)),
  );
  const { volumeName: _volume, dataSource: _source, dataSourceRef: _reference, ...request } = spec;
  // Do not make the old pod an owner of the new claim, or Kubernetes would delete the claim with that pod. For other owners, clear
  // `blockOwnerDeletion`, because setting it requires a permission on the owner.
  const owners = ownerReferences
    .filter(({ kind }) => kind !== 'Pod')
    .map((owner) => ({ ...owner, blockOwnerDeletion: false }));
  return { metadata: { name, labels, annotations, ownerReferences: owners }, spec: request };
}
