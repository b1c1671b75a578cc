import { isUnderWay } from '../../api/protection.ts';
import { EMPTY_CLAIM_LENGTH_MAX, type NewDisk } from '../../api/outages.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { Claim } from '../../kube/core-objects.ts';
import { blockersOf } from '../disruptions/gate.ts';
import { objectionTo, whyDiskStays } from '../disruptions/may-go.ts';
import { type ClusterView, entryOf, idOf, isReplaced } from '../pods/cluster-view.ts';
import { isUp, type Node, nodeOfVolume, type PersistentVolume, stateOf, zoneOf } from '../pods/nodes.ts';
import { hasTemplate, isReady, isTerminating, type Pod } from '../pods/pod.ts';
import { disksUnderWay, isFitSuccessor, usesClaim } from '../pods/steering.ts';
import { type DiskFacts, podsOf, startableSinceMs } from './facts.ts';
import { homeOf, isHomeGivenUp, placeSuccessor } from './placement.ts';
import { MOUNT_TIMEOUT_MS } from './unmounted.ts';

// "A node that is gone" in docs/internals/starts.md. Each step follows from the stored decision and from the objects as they are,
// so whoever comes after a crash goes on.

export type DiskStep =
  /** Nothing has been deleted, and nothing may be. A stored decision is void. */
  | { readonly kind: 'Refuse'; readonly why: string }
  | { readonly kind: 'Delay' }
  | { readonly kind: 'Decide'; readonly disk: NewDisk }
  | DiskWrite
  /** The claim's deletion cannot be undone, but the pod has to stay. */
  | { readonly kind: 'Hold'; readonly why: string }
  | { readonly kind: 'Await'; readonly what: 'Release' | 'Successor' }
  | { readonly kind: 'Done' };

export type DiskWrite =
  | { readonly kind: 'Retain'; readonly volume: PersistentVolume }
  | { readonly kind: 'DeleteClaim'; readonly claim: Claim }
  /** `Force`: no kubelet will confirm its end. `Evict`: it may serve, so the budget has a say. */
  | { readonly kind: 'DeletePod'; readonly pod: Pod; readonly how: 'Delete' | 'Force' | 'Evict' }
  | { readonly kind: 'CreateClaim'; readonly disk: NewDisk };

/** Between two replacements by the operator, so that a fault which kills node after node does not take disk after disk. */
const REPLACEMENT_INTERVAL_MS = 60 * 60_000;
/** Nodes that go down within this time of each other have a common cause, which usually ends. */
const AT_ONCE_MS = 15 * 60_000;
/** By these Kubernetes ties a claim to its volume and node. The last would bring them back. */
const BINDING_ANNOTATION =
  /^(pv|volume)\.kubernetes\.io\/|^volume\.beta\.kubernetes\.io\/storage-provisioner$|\/last-applied-configuration$/;

/** The next step towards an empty volume for the safekeeper. A pure function, for the operator and for `repair --new-disk`. */
export function planNewDisk(facts: DiskFacts): DiskStep {
  const { decided, claim, volume } = facts;
  if (decided === undefined) return decide(facts);
  if (claim === undefined || claim.metadata.uid !== decided.claimUid) return finish(facts, decided);
  const isIntact = claim.metadata.deletionTimestamp === undefined;
  // A safekeeper that has returned too late would lose its disk at any next restart. Better now, with the budget's consent.
  const alive = isIntact || !isHomeUp(facts) ? whyAlive(facts) : undefined;
  const why = alive ?? whyNeeded(facts) ?? (isIntact ? whyNotNow(facts, claim) : undefined);
  if (why !== undefined) return { kind: isIntact ? 'Refuse' : 'Hold', why };
  const retain = volume !== undefined && volume.spec?.persistentVolumeReclaimPolicy !== 'Retain';
  if (retain) return { kind: 'Retain', volume };
  // A pod without a node does not hold the claim, and would take the new one as it is.
  const unfit = unfitPod(facts, decided);
  if (unfit !== undefined) return deletePod(facts, unfit);
  if (isIntact) return { kind: 'DeleteClaim', claim };
  const holder = [...facts.view.pods, ...facts.ended].find((pod) => usesClaim(pod, decided.claim) && isScheduled(pod));
  return holder === undefined ? { kind: 'Await', what: 'Release' } : deletePod(facts, holder);
}

function decide(facts: DiskFacts): DiskStep {
  const { view, id, claim, operator, acceptsLoss, nowMs } = facts;
  const [pod] = podsOf(view, id);
  if (pod === undefined) return refuse(`no pod is known to be safekeeper ${id}`);
  if (claim === undefined) return refuse(`the data of pod ${pod.metadata.name} is on no PersistentVolumeClaim`);
  const why = whyNotOurs(facts, claim) ?? whyAlive(facts) ?? whyNeeded(facts) ?? whyNotYet(facts) ?? whyNotAlone(facts);
  if (why !== undefined) return refuse(why);
  const placement = placeSuccessor(facts, claim);
  if (!placement.ok) return refuse(placement.error.why);
  const emptyClaim = JSON.stringify(emptyLike(claim));
  if (emptyClaim.length > EMPTY_CLAIM_LENGTH_MAX)
    return refuse(`claim ${claim.metadata.name} is too large to store in the status`);
  if (operator !== undefined && !(nowMs >= dueAtMs(facts))) return { kind: 'Delay' };
  const { name, uid: claimUid = '' } = claim.metadata;
  const disk = { safekeeper: id, podUid: pod.metadata.uid, claim: name, claimUid, emptyClaim, ...placement.value };
  const volume =
    facts.volume === undefined
      ? undefined
      : { volume: facts.volume.metadata.name, safekeeper: id, node: homeOf(facts) };
  return { kind: 'Decide', disk: { ...disk, volume, acceptsLoss, decidedAt: formatTimestamp(nowMs) } };
}

/** When the operator's delay ends; NaN while the safekeeper is not silent. A node that is back gets the time to start the pod. */
export function dueAtMs({ view, outage, operator }: DiskFacts): number {
  const delayMs = operator?.delayMs ?? 0;
  // On a cordoned node the kubelet has confirmed the end of the process.
  const endedAt = outage?.state === 'Cordoned' ? outage.since : outage?.silentSince;
  const dueMs = Date.parse(endedAt ?? '') + delayMs;
  return outage?.backSince === undefined
    ? dueMs
    : Math.max(dueMs, startableSinceMs(view, outage) + Math.max(delayMs, MOUNT_TIMEOUT_MS));
}

/** The old claim is gone. */
function finish(facts: DiskFacts, decided: NewDisk): DiskStep {
  if (hasOldVolume(facts)) return { kind: 'Done' };
  const users = usersOf(facts, decided);
  // Somebody has removed the claim's finalizer, so the old pod may have outlived it.
  const old = users.find((pod) => pod.metadata.uid === decided.podUid && isScheduled(pod));
  const pod = old ?? unfitPod(facts, decided);
  const why = old === undefined ? facts.successorProblem : (whyAlive(facts) ?? whyNeeded(facts));
  if (pod !== undefined) return why === undefined ? deletePod(facts, pod) : { kind: 'Hold', why };
  if (facts.claim === undefined) return { kind: 'CreateClaim', disk: decided };
  return users.some(isScheduled) ? { kind: 'Done' } : { kind: 'Await', what: 'Successor' };
}

/** The old claim still has it, or a person has bound a new one to it. */
export function hasOldVolume({ claim, decided }: DiskFacts): boolean {
  return decided?.volume !== undefined && claim?.spec.volumeName === decided.volume.volume;
}

function whyNotOurs({ view, id, foreign }: DiskFacts, { metadata: { name } }: Claim): string | undefined {
  if (isReplaced(view, id)) return `safekeeper ${id} is replaced by another one`;
  const sharing = [...view.pods.filter((other) => idOf(view, other) !== id), ...foreign].find((other) =>
    usesClaim(other, name),
  );
  return sharing === undefined ? undefined : `pod ${sharing.metadata.name} uses claim ${name}, too`;
}

/** A successor is kept off the nodes that its peers have when it is created. */
function whyNotYet(facts: DiskFacts): string | undefined {
  const others = disksUnderWay(facts.view, facts.nowMs).filter(({ safekeeper }) => safekeeper !== facts.id);
  const [waiting] = others.flatMap((disk) =>
    usersOf(facts, disk).filter((pod) => !isScheduled(pod) && isFitSuccessor(pod, disk)),
  );
  return waiting === undefined
    ? undefined
    : `pod ${waiting.metadata.name} has no node for its new disk yet, and both could get the same`;
}

/** Whether the disk is dispensable, and can be refilled. Asked again before each deletion. */
function whyNeeded({ view, id, decided, acceptsLoss, successorProblem, nowMs }: DiskFacts): string | undefined {
  const [pod] = podsOf(view, id);
  const purpose = (acceptsLoss ?? decided?.acceptsLoss) === true ? 'GiveUpDisk' : 'NewVolume';
  const [blocker] = pod === undefined ? [] : blockersOf({ ...view, nowMs }, pod, purpose);
  // The first two also hold between two pods.
  return (
    (purpose === 'NewVolume' ? whyIndispensable(view, id) : undefined) ??
    successorProblem ??
    (blocker?.advice?.action?.kind === 'SetCluster' ? `${blocker.message}. ${blocker.advice.text}` : blocker?.message)
  );
}

/** Why the safekeeper's disk may have the last copy of something. Only a person overrules that. */
export function whyIndispensable(view: ClusterView, id: number): string | undefined {
  const [pod] = podsOf(view, id);
  return (pod === undefined ? whyTimelinesNeed(view, id) : objectionTo(view, pod, true)) ?? whyDiskStays(view, id);
}

function whyTimelinesNeed({ status }: ClusterView, id: number): string | undefined {
  const isSpare = status.maintenance?.allowed === true || status.maintenance?.needed?.includes(id) === false;
  return isSpare && status.timelines?.unavailable === undefined ? undefined : 'timelines cannot do without it';
}

/** Only a kubelet can confirm the end of a process. The state of a Node, and its deletion, are signs. */
function whyAlive(facts: DiskFacts): string | undefined {
  const { view, id, outage } = facts;
  const pods = podsOf(view, id);
  if (outage?.signOfLife !== undefined)
    return `safekeeper ${id} still runs on node ${outage.node ?? '(unknown)'}: ${outage.signOfLife}`;
  const responds = view.status.safekeepers?.some((each) => each.id === id && each.reachable) === true;
  if (responds || (isHomeUp(facts) && pods.some((pod) => isReady(pod) || entryOf(view, pod)?.reachable === true)))
    return `safekeeper ${id} runs, so its disk is there`;
  const hasKubelet =
    isHomeUp(facts) && (outage === undefined || outage.state === 'Cordoned' || outage.backSince !== undefined);
  return hasKubelet || outage?.silentSince !== undefined ? undefined : notSilent(id);
}

function isHomeUp(facts: DiskFacts): boolean {
  return isUp(facts.nodes.find(({ metadata }) => metadata.name === homeOf(facts)));
}

export function notSilent(id: number): string {
  return `the operator has not found safekeeper ${id} silent yet`;
}

/** What a decision rests on until the claim is deleted. */
function whyNotNow(facts: DiskFacts, claim: Claim): string | undefined {
  // Between two pods there is none to place.
  const placement = facts.next === undefined ? undefined : placeSuccessor(facts, claim);
  return whyNotAlone(facts) ?? (placement?.ok === false ? placement.error.why : undefined);
}

/** What the operator leaves to a person. */
function whyNotAlone(facts: DiskFacts): string | undefined {
  const { view, id, operator, volume, nodes } = facts;
  if (operator === undefined) return undefined;
  const home = nodeOfVolume(volume, nodes);
  if (home === undefined) return 'it is not bound to a node, so it can move with its pod';
  if (!podsOf(view, id).every(hasTemplate)) return 'its pod has no StatefulSet or Deployment';
  if (view.spec.recovery.mode !== 'Automatic') return 'spec.recovery.mode is not Automatic';
  if (isUnderWay(view.status.protection?.repair) && view.status.protection?.repair?.safekeeper !== id)
    return 'the repair of another safekeeper is under way';
  if (view.status.replacements?.some(({ copied, timelines }) => copied < timelines) === true)
    return 'timelines are moving to another safekeeper';
  return operator.heldBy ?? whyAwaitHome(facts, home);
}

/** Why the disk may yet be of use. */
function whyAwaitHome(facts: DiskFacts, home: string): string | undefined {
  if (holdsUpDrain(facts, home)) return undefined;
  if (isHomeUp(facts) && !isBackWithoutDisk(facts)) return `its node ${home} is up`;
  return whyTooSoon(facts) ?? whyWidespread(facts, home, Date.parse(facts.outage?.since ?? ''));
}

/**
 * One drained node may be in maintenance, and take its pod back. An upgrade that has gone on to the node of another safekeeper
 * waits for this one, and after a timeout it may remove that pod in spite of the budget. Maintenance may cordon two nodes as well, but
 * only an upgrade brings a new node, unless it leaves that to an autoscaler.
 */
function holdsUpDrain({ view, id, nodes, volume, autoscaler }: DiskFacts, home: string): boolean {
  const isCordoned = (name: string | undefined) =>
    stateOf(nodes.find(({ metadata }) => metadata.name === name)).state === 'Cordoned';
  const isDrained = isCordoned(home) && !podsOf(view, id).some(isScheduled);
  const hasNewNode = nodes.some((node) => stateOf(node).state === 'Ready' && isNewerThan(volume, node));
  if (!hasNewNode && autoscaler === undefined) return false;
  return isDrained && view.pods.some(({ spec }) => spec.nodeName !== home && isCordoned(spec.nodeName));
}

/** A machine that was replaced or wiped registers under its old name. A return after the decision voids the decision. */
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

/** Waiting saves no disk that has gone with its machine, as one after another does in the upgrade of a node pool. */
function whyTooSoon(facts: DiskFacts): string | undefined {
  const { view, claim, decided, nowMs } = facts;
  if (decided !== undefined || isHomeGivenUp(facts) || isNewMachine(facts)) return undefined;
  // A command that has stopped halfway is finished.
  const order = view.orderedDisk?.claimUid === claim?.metadata.uid ? undefined : view.orderedDisk;
  const last = [view.status.internal?.newDisk, order].find(
    (each) => Math.abs(nowMs - Date.parse(each?.decidedAt ?? '')) < REPLACEMENT_INTERVAL_MS,
  );
  return last === undefined ? undefined : `it replaces one volume an hour, and the last one was at ${last.decidedAt}`;
}

function whyWidespread({ nodes }: DiskFacts, home: string, sinceMs: number): string | undefined {
  // A node that was drained has been switched off on purpose.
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
  return usersOf(facts, decided).find(
    (pod) => !isScheduled(pod) && !isTerminating(pod) && !isFitSuccessor(pod, decided),
  );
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
  // An owner that is the old pod would take the new claim along. To block an owner's deletion takes a permission for it.
  const owners = ownerReferences
    .filter(({ kind }) => kind !== 'Pod')
    .map((owner) => ({ ...owner, blockOwnerDeletion: false }));
  return { metadata: { name, labels, annotations, ownerReferences: owners }, spec: request };
}
