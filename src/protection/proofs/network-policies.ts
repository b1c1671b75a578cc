import type {
  V1NetworkPolicy,
  V1NetworkPolicyEgressRule,
  V1NetworkPolicyIngressRule,
  V1NetworkPolicyPeer,
} from '@kubernetes/client-node';
import { type LabelSelector, matchesSelector, type PodSelector } from '../../api/pod-selection.ts';
import type { AsJson, With } from '../../base/json.ts';
import type { BuiltIn, ResourceType } from '../../kube/object.ts';
import type { Pod } from '../pods/pod.ts';

type Labels = Readonly<Record<string, string>>;
export type Direction = 'Ingress' | 'Egress';

type Peer = AsJson<V1NetworkPolicyPeer>;
type Rule = AsJson<V1NetworkPolicyIngressRule & V1NetworkPolicyEgressRule>;

export type NetworkPolicy = With<BuiltIn<V1NetworkPolicy>, 'spec'>;

export const NETWORK_POLICIES: ResourceType<NetworkPolicy> = {
  group: 'networking.k8s.io',
  version: 'v1',
  plural: 'networkpolicies',
  kind: 'NetworkPolicy',
  namespaced: true,
};

/** The pod at the other end of a connection to or from a safekeeper's pod, as NetworkPolicies see it. */
export interface Party {
  readonly namespace: string;
  readonly labels: Labels;
  /**
   * Whether a NetworkPolicy rule that the operator cannot evaluate is assumed to allow the connection. The operator cannot evaluate rules
   * that match by IP address, or by a namespace label other than the namespace's name.
   */
  readonly inDoubt: 'Allowed' | 'Refused';
}

const NAMESPACE_NAME = 'kubernetes.io/metadata.name';

/**
 * The NetworkPolicies that block the connection between `pod` and `party`, the pod at the other end. Empty if any policy allows the
 * connection. If a policy gives a port by name, the name is looked up in `pod`, on the assumption that all safekeepers name their ports
 * alike.
 */
export function blockingPolicies(
  policies: readonly NetworkPolicy[],
  direction: Direction,
  pod: Pod,
  party: Party,
  port: number,
): NetworkPolicy[] {
  const isolating = policies.filter(
    ({ spec: { podSelector = {}, policyTypes = ['Ingress'] } }) =>
      policyTypes.includes(direction) && matchesSelector(podSelector, pod.metadata.labels ?? {}),
  );
  const names = pod.spec.containers.flatMap(({ ports = [] }) =>
    ports.filter((each) => each.containerPort === port).map(({ name }) => name),
  );
  const hasPort = ({ port: first, endPort, protocol = 'TCP' }: NonNullable<Rule['ports']>[number]) =>
    protocol === 'TCP' &&
    (first === undefined ||
      (typeof first === 'string' ? names.includes(first) : first <= port && port <= (endPort ?? first)));
  const isAllowed = isolating.some(({ metadata, spec }) =>
    ((direction === 'Ingress' ? spec.ingress : spec.egress) ?? []).some(
      ({ from, to, ports }: Rule) =>
        anyOf(ports, hasPort) && anyOf(from ?? to, (peer) => isParty(peer, party, metadata.namespace)),
    ),
  );
  return isAllowed ? [] : isolating;
}

/**
 * The NetworkPolicies that may keep the pods from reaching each other. The operator cannot evaluate every rule, so by default the result
 * includes policies that only might block the connection. Pass `'Allowed'` as `inDoubt` to leave those out.
 */
export function blockingPeers(
  policies: readonly NetworkPolicy[],
  namespace: string,
  pods: readonly Pod[],
  port: number,
  inDoubt: Party['inDoubt'] = 'Refused',
) {
  const blocking = pods.flatMap((pod) =>
    pods.flatMap((peer) => {
      const party = { namespace, labels: peer.metadata.labels ?? {}, inDoubt };
      const directions = peer === pod ? [] : (['Ingress', 'Egress'] as const);
      return directions.flatMap((direction) => blockingPolicies(policies, direction, pod, party, port));
    }),
  );
  return [...new Set(blocking)];
}

/** The NetworkPolicies that may keep the operator from reaching the pods. */
export function blockingOperator(
  policies: readonly NetworkPolicy[],
  operator: Party,
  pods: readonly Pod[],
  port: number,
) {
  return [...new Set(pods.flatMap((pod) => blockingPolicies(policies, 'Ingress', pod, operator, port)))];
}

/** The operator's pods have this label whatever the Helm release is called. */
export const OPERATOR_LABELS = { 'app.kubernetes.io/component': 'safekeeper-operator' };

export function operatorIn(namespace: string, labels: Labels = OPERATOR_LABELS): Party {
  return { namespace, labels, inDoubt: 'Refused' };
}

/**
 * The user's NetworkPolicy `blocking` keeps the operator or `restore` from reaching the safekeepers. This function builds a second policy
 * that lets them in.
 *
 * The second policy has no rule for computes, so it would shut them out of any pod that no other policy selects. It therefore selects only
 * pods that `blocking` selects too, and is deleted together with `blocking`.
 */
export function policyBeside(
  blocking: NetworkPolicy,
  cluster: { readonly name: string; readonly selector: PodSelector; readonly ports: readonly number[] },
  operatorNamespace: string,
): NetworkPolicy {
  const { apiVersion, kind, metadata, spec } = blocking;
  const { name, namespace = '', uid = '' } = metadata;
  const { podSelector: theirs = {}, policyTypes = ['Ingress'] } = spec;
  const ours = cluster.selector as LabelSelector;
  const matchLabels = { ...theirs.matchLabels, ...ours.matchLabels };
  const matchExpressions = [...(theirs.matchExpressions ?? []), ...(ours.matchExpressions ?? [])];
  const [peers, ports] = [{ podSelector: ours }, cluster.ports.map((port) => ({ port }))];
  const operator = {
    namespaceSelector: { matchLabels: { [NAMESPACE_NAME]: operatorNamespace } },
    podSelector: { matchLabels: OPERATOR_LABELS },
  };
  return {
    apiVersion,
    kind,
    metadata: {
      name: `${name}-${cluster.name}-safekeepers`,
      namespace,
      ownerReferences: [{ apiVersion, kind, name, uid }],
    },
    spec: {
      podSelector: { matchLabels, ...(matchExpressions.length === 0 ? {} : { matchExpressions }) },
      policyTypes,
      ...(policyTypes.includes('Ingress') ? { ingress: [{ from: [peers, operator], ports }] } : {}),
      ...(policyTypes.includes('Egress') ? { egress: [{ to: [peers], ports }] } : {}),
    },
  };
}

/** Whether any item fits. An empty or absent list counts as a match, because in a NetworkPolicy it allows everything. */
function anyOf<Item>(items: readonly Item[] | undefined, fits: (item: Item) => boolean): boolean {
  return items === undefined || items.length === 0 || items.some(fits);
}

function isParty(
  { podSelector = {}, namespaceSelector, ipBlock }: Peer,
  party: Party,
  ownNamespace: string | undefined,
): boolean {
  if (ipBlock !== undefined) return party.inDoubt === 'Allowed';
  if (!matchesSelector(podSelector, party.labels)) return false;
  if (namespaceSelector === undefined) return party.namespace === ownNamespace;
  const { matchLabels = {}, matchExpressions = [] } = namespaceSelector;
  const isByName = [...Object.keys(matchLabels), ...matchExpressions.map(({ key }) => key)].every(
    (key) => key === NAMESPACE_NAME,
  );
  return isByName
    ? matchesSelector(namespaceSelector, { [NAMESPACE_NAME]: party.namespace })
    : party.inDoubt === 'Allowed';
}
