import type { NewDisk } from '../../api/outages.ts';
import { matchesSelector } from '../../api/pod-selection.ts';
import { err, ok, type Result } from '../../base/result.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import type { Claim } from '../../kube/core-objects.ts';
import { isAccepted } from '../findings/finding.ts';
import { type ClusterView, idOf, isReplaced, memberSetsOf, neededIds } from '../pods/cluster-view.ts';
import {
  HOSTNAME,
  isUp,
  type Node,
  nodeOfVolume,
  type PersistentVolume,
  SELECTED_NODE,
  stateOf,
  zoneOf,
} from '../pods/nodes.ts';
import type { Pod } from '../pods/pod.ts';
import { amountOf, matchesNode, whyNotOn } from '../pods/scheduling.ts';
import { usesClaim } from '../pods/steering.ts';
import { type DiskFacts, podsOf } from './facts.ts';

export type Placement = Pick<NewDisk, 'avoidNodes' | 'avoidZones' | 'isSpread'>;

export interface NoPlace {
  readonly why: string;
  /**
   * Set if the new volume is refused because it could put a majority of the safekeepers on one node or in one zone. To get the volume
   * anyway, a person can add this value to `acceptedFindings`.
   */
  readonly finding?: 'MajorityOnOneNode' | 'MajorityInOneZone';
}

const NO_PROVISIONER = 'kubernetes.io/no-provisioner';
const ANYWHERE: Placement = { avoidNodes: [], avoidZones: [] };

/** The node that has the safekeeper's data. If the volume is not tied to a node, the node on which the safekeeper last ran. */
export function homeOf({ view, id, volume, nodes }: DiskFacts): string | undefined {
  return nodeOfVolume(volume, nodes) ?? lastNodeOf(view, id);
}

function lastNodeOf(view: ClusterView, id: number): string | undefined {
  const place = view.status.internal?.places?.find(({ safekeeper }) => safekeeper === id);
  return podsOf(view, id)[0]?.spec.nodeName ?? place?.node;
}

/** The nodes and zones that the new pod must avoid, or why there is no place for it. */
// oxlint-disable-next-line complexity
export function placeNextPod(facts: DiskFacts, claim: Claim): Result<Placement, NoPlace> {
  const { view, operator } = facts;
  const fitting = fittingNodes(facts, claim);
  const tie = fitting.length === 0 ? whyTied(facts) : undefined;
  if (tie !== undefined) return err({ why: tie });
  const placement = crowdedPlaces(facts, claim);
  const isFree = (node: Node) => isAllowedBy(placement, node);
  const isFirstToBind = bindsAtOnce(facts, claim);
  const canSteer = view.spec.protection?.injectRestore === true && !isFirstToBind;
  if (canSteer && fitting.some(isFree))
    return ok(facts.autoscaler === 'Karpenter' ? forAutoscalers(facts, placement) : placement);
  if (canSteer && mayAwaitNode(facts, claim))
    return ok(facts.autoscaler === 'ClusterAutoscaler' ? placement : forAutoscalers(facts, placement));
  if (fitting.length === 0)
    return err({ why: 'no ready node can take the new pod and also provide a new volume for it. Add a node' });
  const reachable = isFirstToBind ? facts.nodes.filter((node) => hasVolume(facts, claim, node)) : fitting;
  const wrong = reachable.find((node) => !isFree(node) || !fitting.includes(node));
  if (wrong === undefined) return ok(ANYWHERE);
  const isNodeShared = placement.avoidNodes.includes(wrong.metadata.name) || isFree(wrong);
  const hasOtherNode = canSteer && fitting.some(({ metadata }) => !placement.avoidNodes.includes(metadata.name));
  const reason = isNodeShared && !hasOtherNode ? 'MajorityOnOneNode' : 'MajorityInOneZone';
  if (operator === undefined && isAccepted(view.spec, { reason })) return ok(ANYWHERE);
  const shared = `the new pod could share ${reason === 'MajorityOnOneNode' ? 'a node' : 'a zone'} with another safekeeper`;
  const why = isFirstToBind
    ? `the new volume might be created on node ${wrong.metadata.name}. There the pod either could not run, or would share a node or a zone with another safekeeper. Use a StorageClass with WaitForFirstConsumer`
    : `${shared}. ${fitting.some(isFree) ? 'Set spec.protection.injectRestore, so that the webhook can steer the pod away from the other safekeepers' : 'Add a node'}`;
  return err({ why, finding: reason });
}

/**
 * Helps a new pod that the scheduler keeps trying to put on another safekeeper's node. That can happen while the other safekeeper has no
 * pod: its node then looks free to a topology spread constraint, although our webhook refuses that node (claim-guard.ts).
 *
 * Returns an explicit list of nodes to avoid, to replace the constraint. Returns undefined if the constraint should stay. It stays at least
 * until a suitable node is free, because the autoscaler Karpenter adds no node for a pod whose affinity lists node names.
 */
export function placeByNames(facts: DiskFacts, claim: Claim, decided: Placement): Placement | undefined {
  const hasNode = (claim.metadata.annotations?.[SELECTED_NODE] ?? claim.spec.volumeName ?? '') !== '';
  if (decided.isSpread !== true || hasNode) return undefined;
  const fitting = fittingNodes(facts, claim);
  const taken = nodesWithPeerPods(facts);
  const looksFree = ({ metadata: { name } }: Node) => decided.avoidNodes.includes(name) && !taken.includes(name);
  const placement = crowdedPlaces(facts, claim);
  const hasFreeNode = fitting.some((node) => isAllowedBy(placement, node));
  return hasFreeNode && facts.nodes.filter(isUp).some(looksFree) ? { ...placement, isSpread: undefined } : undefined;
}

function isAllowedBy({ avoidNodes, avoidZones }: Placement, node: Node): boolean {
  return !avoidNodes.includes(node.metadata.name) && !avoidZones.includes(zoneOf(node) ?? '');
}

function nodesWithPeerPods({ view, id }: DiskFacts): string[] {
  return view.pods.flatMap((pod) => (idOf(view, pod) === id ? [] : (pod.spec.nodeName ?? [])));
}

/** Whether the node with the safekeeper's data is gone for good: the Node is deleted, or tainted as out of service. */
export function isHomeGivenUp(facts: DiskFacts): boolean {
  const home = homeOf(facts);
  const { state } = stateOf(facts.nodes.find(({ metadata }) => metadata.name === home));
  return state === 'Deleted' || state === 'OutOfService';
}

/**
 * Whether the operator may delete the old claim although no node fits the new pod yet, and let the pod wait for a new node. One of these
 * must hold:
 * - There is an autoscaler. It adds a node only once the old claim no longer ties the pod to the old node.
 * - The old node is gone for good, so its disk will not return.
 *
 * The result is false if the user has accepted the finding `MajorityOnOneNode`, and so would rather share a node than wait.
 */
function mayAwaitNode(facts: DiskFacts, claim: Claim): boolean {
  const { view, next, autoscaler } = facts;
  const { provisioner = NO_PROVISIONER } = classOf(facts, claim) ?? {};
  if (next === undefined || provisioner === NO_PROVISIONER || namesItsNode(next)) return false;
  return (autoscaler !== undefined || isHomeGivenUp(facts)) && !isAccepted(view.spec, { reason: 'MajorityOnOneNode' });
}

function namesItsNode({ spec }: Pod): boolean {
  const terms = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const isNamed = terms?.every(({ matchExpressions = [], matchFields = [] }) =>
    [...matchExpressions.filter(({ key }) => key === HOSTNAME), ...matchFields].some(
      ({ operator }) => operator === 'In',
    ),
  );
  return isNamed === true || (spec.nodeName ?? spec.nodeSelector?.[HOSTNAME]) !== undefined;
}

/**
 * The autoscaler Karpenter adds no node for a pod whose affinity lists node names. So this function switches from the list of nodes to
 * avoid to a topology spread constraint, which also keeps the new pod off the other safekeepers' nodes.
 *
 * It switches only if both exclude the same nodes. They differ if, for example, another safekeeper has no pod for the constraint to count.
 */
function forAutoscalers(facts: DiskFacts, placement: Placement): Placement {
  const taken = nodesWithPeerPods(facts);
  const isAlike = facts.nodes
    .filter(isUp)
    .every(({ metadata: { name } }) => placement.avoidNodes.includes(name) === taken.includes(name));
  return isAlike ? { ...placement, isSpread: true } : placement;
}

function fittingNodes(facts: DiskFacts, claim: Claim): Node[] {
  const { view, id, next, nodes, candidates, neighbours } = facts;
  const own = podsOf(view, id).map(({ metadata }) => metadata.uid);
  const all = new Map([...neighbours, ...view.pods].map((pod) => [pod.metadata.uid, pod]));
  const around = { nodes, pods: [...all.values()].filter(({ metadata }) => !own.includes(metadata.uid)) };
  const kept = facts.otherClaims.map((other) => volumeOf(facts, other)?.spec?.nodeAffinity?.required);
  return candidates
    .filter((node) => kept.every((selector) => matchesNode(selector, node)))
    .filter(
      (node) => next !== undefined && whyNotOn(next, node, around) === undefined && hasVolume(facts, claim, node),
    );
}

/**
 * Says which of the pod's other claims ties the pod to its node, if any does. The operator replaces only the claim with the safekeeper's
 * data, because `restore` could not refill any other volume.
 */
function whyTied(facts: DiskFacts): string | undefined {
  for (const claim of facts.otherClaims) {
    const node = nodeOfVolume(volumeOf(facts, claim), facts.nodes);
    if (node !== undefined)
      return `claim ${claim.metadata.name} also ties the pod to node ${node}. If you do not need that claim's data, delete that claim. Then create it again, unless a StatefulSet does that for you`;
  }
  return undefined;
}

function volumeOf({ volumes }: DiskFacts, { spec }: Claim): PersistentVolume | undefined {
  return volumes.find(({ metadata }) => metadata.name === spec.volumeName);
}

/**
 * The nodes and zones that the new pod should avoid because other safekeepers are there.
 *
 * The safekeeper's current node and zone are never on the list. Staying there makes nothing worse. And as long as the old claim exists, its
 * volume keeps any new pod from running elsewhere.
 */
function crowdedPlaces(facts: DiskFacts, claim: Claim): Placement {
  const { view, id, nodes } = facts;
  const home = homeOf(facts);
  const zoneOfNode = (name: string | undefined) => zoneOf(nodes.find(({ metadata }) => metadata.name === name));
  const others = neededIds(view).flatMap((other) => {
    const node = lastNodeOf(view, other);
    return other === id || node === undefined ? [] : { id: other, zone: zoneOfNode(node) };
  });
  const sets = memberSetsOf(view).filter((members) => members.includes(id));
  // Whether moving this safekeeper to the zone would give that zone a majority of some timeline's members. If the members are not known,
  // assume that there are three, so that a second safekeeper in a zone creates the majority.
  const tipsOver = (zone: string) => {
    const there = others.filter((each) => each.zone === zone).map((each) => each.id);
    const countIn = (members: readonly number[]) => members.filter((each) => there.includes(each)).length;
    return sets.length === 0
      ? there.length === 1
      : sets.some((members) => countIn(members) === Math.floor(members.length / 2));
  };
  const expectedCount = Math.max(USUAL_MEMBER_COUNT, facts.podCount ?? 0);
  const unseen = others.length + 1 < expectedCount ? nodesOfIdleSiblings(facts, claim) : [];
  const zones = isAccepted(view.spec, { reason: 'MajorityInOneZone' }) ? [] : others.flatMap(({ zone }) => zone ?? []);
  return {
    avoidNodes: [...new Set([...nodesOfOthers(facts), ...unseen])].filter((node) => node !== home).sort(),
    avoidZones: [...new Set(zones)].filter((zone) => zone !== zoneOfNode(home) && tipsOver(zone)).sort(),
  };
}

/** The nodes of all other safekeepers. That includes safekeepers that have no timelines yet, and pods whose safekeeper id is not known. */
function nodesOfOthers(facts: DiskFacts): string[] {
  const { view, id } = facts;
  const staying = (view.status.safekeepers ?? []).flatMap((each) => (isReplaced(view, each.id) ? [] : each.id));
  return [
    ...[...neededIds(view), ...staying].flatMap((other) => (other === id ? [] : (lastNodeOf(view, other) ?? []))),
    ...nodesWithPeerPods(facts),
  ];
}

/**
 * Finds the nodes of other safekeepers that have a volume but currently no pod. The operator may never have seen such a safekeeper, if its
 * pod has been missing since before the operator was installed. So this function looks for claims whose name differs from this claim's only
 * in the final number.
 */
function nodesOfIdleSiblings({ view, volumes, nodes }: DiskFacts, { metadata }: Claim): string[] {
  const stemOf = (name: string) => name.replace(/-\d+$/, '');
  return volumes.flatMap((volume) => {
    const { name = '', namespace, uid } = volume.spec?.claimRef ?? {};
    const isSibling =
      namespace === metadata.namespace && name !== metadata.name && stemOf(name) === stemOf(metadata.name);
    const isIdle = isSibling && uid !== undefined && !view.pods.some((pod) => usesClaim(pod, name));
    return isIdle ? (nodeOfVolume(volume, nodes) ?? []) : [];
  });
}

function classOf({ classes }: DiskFacts, { spec }: Claim) {
  return classes.find(({ metadata }) => metadata.name === spec.storageClassName);
}

/** Whether a new local volume would be bound before the pod is scheduled. The pod would then have to run wherever that volume is. */
function bindsAtOnce(facts: DiskFacts, claim: Claim): boolean {
  const isLocal = nodeOfVolume(facts.volume, facts.nodes) !== undefined;
  return isLocal && classOf(facts, claim)?.volumeBindingMode !== 'WaitForFirstConsumer';
}

/** Whether the node can get a volume for the claim. A provisioner is assumed to have enough free space. */
function hasVolume(facts: DiskFacts, claim: Claim, node: Node): boolean {
  const { provisioner = NO_PROVISIONER, allowedTopologies = [] } = classOf(facts, claim) ?? {};
  const nodeSelectorTerms = allowedTopologies.map(({ matchLabelExpressions = [] }) => ({
    matchExpressions: matchLabelExpressions.map((each) => ({ ...each, operator: 'In' })),
  }));
  const isProvisioned =
    provisioner !== NO_PROVISIONER && (nodeSelectorTerms.length === 0 || matchesNode({ nodeSelectorTerms }, node));
  return (
    isProvisioned ||
    facts.volumes.some((each) => isAvailableFor(each, claim) && matchesNode(each.spec?.nodeAffinity?.required, node))
  );
}

// oxlint-disable-next-line complexity
function isAvailableFor({ metadata, spec = {} }: PersistentVolume, claim: Claim): boolean {
  const { storageClassName = '', resources, accessModes = [], selector = {} } = claim.spec;
  const { claimRef } = spec;
  const isReserved = claimRef?.name === claim.metadata.name && claimRef.namespace === claim.metadata.namespace;
  return (
    (claimRef === undefined || (isReserved && claimRef.uid === undefined)) &&
    metadata.deletionTimestamp === undefined &&
    (spec.storageClassName ?? '') === storageClassName &&
    amountOf(spec.capacity?.['storage'] ?? '') >= amountOf(resources?.requests?.['storage'] ?? '0') &&
    accessModes.every((mode) => spec.accessModes?.includes(mode) === true) &&
    matchesSelector(selector, metadata.labels ?? {})
  );
}
