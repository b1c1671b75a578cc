import type { V1MutatingWebhookConfiguration } from '@kubernetes/client-node';
import type { ProtectionSettings } from '../../api/protection-spec.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { BuiltIn, ObjectName, OwnerReference, ResourceType } from '../../kube/object.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import type { LabelSelector, PodSelector } from '../../api/pod-selection.ts';
import type { ScannedClusters } from '../scanned-cluster.ts';
import { HAS_RESTORE } from './cel.ts';
import { choosesAvoidedNode, type GuardedClaim } from './claim-guard.ts';

/** How the API server reaches the webhook. The MutatingWebhookConfiguration has the same name as `service`. */
export interface WebhookEndpoint {
  /**
   * Looks up what the operator's scans know about a cluster. Set only while the controllers run in this process, that is, in the leader.
   */
  scanned?: ScannedClusters | undefined;
  readonly service: { readonly namespace: string; readonly name: string; readonly port: number };
  /** The operator's namespace as an owner reference; undefined while it is not known. */
  readonly namespaceOwner?: OwnerReference | undefined;
  /** Returns the CA bundle in PEM. If the webhook is not being served, it throws an error that says why. */
  caBundle(): string;
  /** The image that the webhook injects. Like `certificateExpiresAtMs`, it is undefined while the webhook's server is not running. */
  readonly operator: OperatorImage | undefined;
  readonly certificateExpiresAtMs: number | undefined;
}

/** The image that the webhook injects, and the pull secrets of the operator's own pod. */
export interface OperatorImage {
  readonly image: string;
  readonly namespace: string;
  readonly pullSecrets: readonly string[];
}

type Configuration = BuiltIn<V1MutatingWebhookConfiguration>;

type Client = Pick<KubeClient, 'get' | 'replace'>;
type Injection = Pick<ProtectionSettings, 'failurePolicy'> & {
  readonly selector: PodSelector;
  /** A pod that uses one of these claims must go through the webhook. Its creation fails while the webhook is down. */
  readonly awaitedClaims?: readonly string[];
  readonly guardedClaim?: GuardedClaim | undefined;
};
/** The requests about a cluster's pods and claims that the API server should send to the webhook. */
export interface WebhookEntries {
  readonly inject?: Injection | undefined;
  readonly evict?: boolean;
  /** The eviction of these pods must go through the webhook. While the webhook is down, the API server refuses to evict them. */
  readonly heldPods?: readonly string[];
}
export type Route = 'inject' | 'evict';
type ClusterName = Required<ObjectName>;

export const WEBHOOK_TIMEOUT_SECONDS = 5;

export const CONFIGURATIONS: ResourceType<Configuration> = {
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  plural: 'mutatingwebhookconfigurations',
  kind: 'MutatingWebhookConfiguration',
  namespaced: false,
};

function pathOf(route: Route, { namespace, name }: ClusterName): string {
  return `/${route}/${namespace}/${name}`;
}

export function clusterOfPath(path: string): (ClusterName & { readonly route: Route }) | undefined {
  const [, route, namespace, name] = /^\/(inject|evict)\/([a-z0-9-]+)\/([a-z0-9][a-z0-9.-]*)$/.exec(path) ?? [];
  return namespace === undefined || name === undefined ? undefined : { namespace, name, route: route as Route };
}

export async function registeredClusters(client: Client, { service }: WebhookEndpoint, signal: AbortSignal) {
  const { webhooks = [] } = await client.get(CONFIGURATIONS, { name: service.name }, signal);
  return webhooks.flatMap(({ clientConfig }) => clusterOfPath(clientConfig.service?.path ?? '') ?? []);
}

/**
 * Adds or removes one cluster's entries in the webhook's configuration. The entries apply only to that cluster, so that other pods do not
 * depend on the webhook being up. All clusters share the configuration. Kubernetes deletes the configuration together with the operator's
 * namespace, so uninstalling the operator removes all entries.
 */
export async function register(
  client: Client,
  endpoint: WebhookEndpoint,
  cluster: ClusterName,
  { inject, evict = false, heldPods = [] }: WebhookEntries,
  signal: AbortSignal,
): Promise<void> {
  const held = heldPods.length === 0 ? [] : [`request.name in ${JSON.stringify(heldPods)}`];
  const entries = [
    ...(inject === undefined ? [] : failingFor(injectionEntry(endpoint, cluster, inject), waitingPods(inject))),
    ...(inject?.guardedClaim === undefined ? [] : [claimEntry(endpoint, cluster, inject.guardedClaim)]),
    ...(evict ? failingFor(evictionEntry(endpoint, cluster), held) : []),
  ];
  const configuration = await client.get(CONFIGURATIONS, { name: endpoint.service.name }, signal);
  const { webhooks = [] } = configuration;
  const paths = [pathOf('inject', cluster), pathOf('evict', cluster)];
  const present = webhooks.filter(({ clientConfig }) => paths.includes(clientConfig.service?.path ?? ''));
  // Ignore the namespace selector in the comparison, because some cloud providers add their own system namespaces to it.
  const comparable = (each: object) => ({ ...each, namespaceSelector: undefined });
  const metadata = withOwner(configuration.metadata, endpoint.namespaceOwner);
  if (metadata === configuration.metadata && semanticEqual(present.map(comparable), entries.map(comparable))) return;
  const changed = [...webhooks.filter((each) => !present.includes(each)), ...entries];
  await client.replace(CONFIGURATIONS, { ...configuration, metadata, webhooks: changed }, signal);
}

/**
 * Gives the webhook's configuration an owner reference, unless another program has already given it one. Kubernetes deletes an object only
 * when all its owners are gone, so a second owner would break that program's cleanup.
 */
function withOwner(metadata: Configuration['metadata'], owner: OwnerReference | undefined): Configuration['metadata'] {
  const isFree = metadata.ownerReferences?.every(({ kind, uid }) => kind === owner?.kind && uid !== owner.uid) ?? true;
  return owner !== undefined && isFree ? { ...metadata, ownerReferences: [owner] } : metadata;
}

/**
 * CEL conditions that match the pods whose creation must fail while the webhook is down:
 * - with `failurePolicy: Fail`, pods whose template has no `restore` container;
 * - pods that use one of the PersistentVolumeClaims in `awaitedClaims`, for example because that volume is being replaced.
 */
function waitingPods({ failurePolicy, awaitedClaims = [] }: Injection): string[] {
  return [
    ...(failurePolicy === 'Fail' ? [`!${HAS_RESTORE}`] : []),
    ...(awaitedClaims.length === 0 ? [] : [usesClaimIn(JSON.stringify(awaitedClaims))]),
  ];
}

/**
 * Splits a webhook entry into two entries. Requests that meet one of the conditions go to an entry with `failurePolicy: Fail`, so they are
 * refused while no operator runs. All other requests go to an entry with `failurePolicy: Ignore`, so they are allowed while no operator
 * runs.
 */
function failingFor<Entry extends { name: string; failurePolicy: string }>(
  entry: Entry,
  conditions: readonly string[],
): Entry[] {
  if (conditions.length === 0) return [entry];
  const expression = conditions.join(' || ');
  return [
    { ...entry, matchConditions: [{ name: 'others', expression: `!(${expression})` }] },
    {
      ...entry,
      name: entry.name.replace(/safekeeper\.dev$/, 'safekeeper-required.$&'),
      failurePolicy: 'Fail',
      matchConditions: [{ name: 'named', expression }],
    },
  ];
}

function usesClaimIn(list: string): string {
  return `has(object.spec.volumes) && object.spec.volumes.exists(v, has(v.persistentVolumeClaim) && v.persistentVolumeClaim.claimName in ${list})`;
}

function entryFor(
  endpoint: WebhookEndpoint,
  route: Route,
  cluster: ClusterName,
  resource: string,
  operation = 'CREATE',
) {
  return {
    clientConfig: {
      service: { ...endpoint.service, path: pathOf(route, cluster) },
      caBundle: Buffer.from(endpoint.caBundle()).toString('base64'),
    },
    rules: [
      { apiGroups: [''], apiVersions: ['v1'], resources: [resource], operations: [operation], scope: 'Namespaced' },
    ],
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': cluster.namespace } },
    matchPolicy: 'Equivalent',
    reinvocationPolicy: 'Never',
    timeoutSeconds: WEBHOOK_TIMEOUT_SECONDS,
    admissionReviewVersions: ['v1'],
  };
}

function injectionEntry(endpoint: WebhookEndpoint, cluster: ClusterName, wanted: Injection) {
  return {
    ...entryFor(endpoint, 'inject', cluster, 'pods'),
    name: `${cluster.name}.${cluster.namespace}.safekeeper.dev`,
    objectSelector: {
      ...(wanted.selector as LabelSelector),
      matchExpressions: [
        ...((wanted.selector as LabelSelector).matchExpressions ?? []),
        // Exclude the operator's own pods. With `failurePolicy: Fail`, creating an operator pod would otherwise require a running operator.
        { key: 'app.kubernetes.io/component', operator: 'NotIn', values: ['safekeeper-operator'] },
      ],
    },
    failurePolicy: 'Ignore',
    sideEffects: 'None',
  };
}

/**
 * The webhook entry that keeps a new volume off other safekeepers' nodes.
 *
 * It reuses the URL path of the entry that injects `restore`, for the sake of downgrades. An older operator does not know this entry, but
 * finds it by that path, and so can still remove it.
 */
function claimEntry(endpoint: WebhookEndpoint, cluster: ClusterName, guarded: GuardedClaim) {
  return {
    ...entryFor(endpoint, 'inject', cluster, 'persistentvolumeclaims', 'UPDATE'),
    name: `${cluster.name}.${cluster.namespace}.safekeeper-volumes.safekeeper.dev`,
    objectSelector: {},
    failurePolicy: 'Fail',
    sideEffects: 'None',
    matchConditions: [{ name: 'avoided-node', expression: choosesAvoidedNode(guarded) }],
  };
}

/**
 * The webhook entry for evictions. An Eviction object does not carry its pod's labels, so the entry cannot select the cluster's pods, and
 * the webhook gets all evictions of the namespace.
 */
function evictionEntry(endpoint: WebhookEndpoint, cluster: ClusterName) {
  return {
    ...entryFor(endpoint, 'evict', cluster, 'pods/eviction'),
    name: `${cluster.name}.${cluster.namespace}.safekeeper-evictions.safekeeper.dev`,
    objectSelector: {},
    failurePolicy: 'Ignore',
    sideEffects: 'NoneOnDryRun',
  };
}
