import type { V1MutatingWebhookConfiguration } from '@kubernetes/client-node';
import type { ProtectionSettings } from '../../api/protection.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { BuiltIn, ObjectName, ResourceType } from '../../kube/object.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import type { LabelSelector, PodSelector } from '../../api/pod-selection.ts';

/** How the API server reaches the webhook. The MutatingWebhookConfiguration has the name of the Service. */
export interface WebhookEndpoint {
  readonly service: { readonly namespace: string; readonly name: string; readonly port: number };
  /** PEM. Throws why the webhook is not served. */
  caBundle(): string;
  /** Both are undefined while it is not served. */
  readonly operator: OperatorImage | undefined;
  readonly certificateExpiresAtMs: number | undefined;
}

/** The image that the webhook injects, and what the operator's own pod has pulled it with. */
export interface OperatorImage {
  readonly image: string;
  readonly namespace: string;
  readonly pullSecrets: readonly string[];
}

type Configuration = BuiltIn<V1MutatingWebhookConfiguration>;

type Client = Pick<KubeClient, 'get' | 'replace'>;
export type WebhookEntry = Pick<ProtectionSettings, 'failurePolicy'> & { readonly selector: PodSelector };
type ClusterName = Required<ObjectName>;

export const WEBHOOK_TIMEOUT_SECONDS = 5;

const CONFIGURATIONS: ResourceType<Configuration> = {
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  plural: 'mutatingwebhookconfigurations',
  kind: 'MutatingWebhookConfiguration',
  namespaced: false,
};

function pathOf({ namespace, name }: ClusterName): string {
  return `/inject/${namespace}/${name}`;
}

export function clusterOfPath(path: string): ClusterName | undefined {
  const [, namespace, name] = /^\/inject\/([a-z0-9-]+)\/([a-z0-9][a-z0-9.-]*)$/.exec(path) ?? [];
  return namespace === undefined || name === undefined ? undefined : { namespace, name };
}

export async function registeredClusters(client: Client, { service }: WebhookEndpoint, signal: AbortSignal) {
  const { webhooks = [] } = await client.get(CONFIGURATIONS, { name: service.name }, signal);
  return webhooks.flatMap(({ clientConfig }) => clusterOfPath(clientConfig.service?.path ?? '') ?? []);
}

/**
 * Gives a cluster an entry of its own, or removes it, so that no other pod depends on the webhook. The installation owns
 * the configuration itself: uninstalling removes all entries.
 */
export async function register(
  client: Client,
  endpoint: WebhookEndpoint,
  cluster: ClusterName,
  wanted: WebhookEntry | undefined,
  signal: AbortSignal,
): Promise<void> {
  const path = pathOf(cluster);
  const entry = wanted === undefined ? undefined : entryFor(endpoint, cluster, wanted);
  const configuration = await client.get(CONFIGURATIONS, { name: endpoint.service.name }, signal);
  const { webhooks = [] } = configuration;
  const present = webhooks.find(({ clientConfig }) => clientConfig.service?.path === path);
  // Some providers add their own namespaces to the selector.
  const comparable = (each: object | undefined) => ({ ...each, namespaceSelector: undefined });
  if (semanticEqual(comparable(present), comparable(entry))) return;
  const changed = [...webhooks.filter((each) => each !== present), ...(entry === undefined ? [] : [entry])];
  await client.replace(CONFIGURATIONS, { ...configuration, webhooks: changed }, signal);
}

function entryFor(endpoint: WebhookEndpoint, { namespace, name }: ClusterName, wanted: WebhookEntry) {
  return {
    name: `${name}.${namespace}.safekeeper.dev`,
    clientConfig: {
      service: { ...endpoint.service, path: pathOf({ namespace, name }) },
      caBundle: Buffer.from(endpoint.caBundle()).toString('base64'),
    },
    rules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'], scope: 'Namespaced' }],
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
    objectSelector: {
      ...(wanted.selector as LabelSelector),
      matchExpressions: [
        ...((wanted.selector as LabelSelector).matchExpressions ?? []),
        // With Fail the operator's pods would otherwise wait for themselves.
        { key: 'app.kubernetes.io/component', operator: 'NotIn', values: ['safekeeper-operator'] },
      ],
    },
    failurePolicy: wanted.failurePolicy,
    matchPolicy: 'Equivalent',
    reinvocationPolicy: 'Never',
    sideEffects: 'None',
    timeoutSeconds: WEBHOOK_TIMEOUT_SECONDS,
    admissionReviewVersions: ['v1'],
  };
}
