import type { KubeClient } from '../../kube/kube-client.ts';
import { apiVersionOf, type OwnerReference, type ResourceType } from '../../kube/object.ts';
import { getIfPossible } from '../api-calls.ts';
import { CONFIGURATIONS, type WebhookEndpoint } from './registration.ts';

// Chooses owner references so that Kubernetes' garbage collector cleans up after the operator is uninstalled. The operator's namespace owns
// the webhook's configuration, and that configuration owns the admission policy and the PodDisruptionBudgets. Every way of uninstalling
// deletes the namespace or the configuration.

const NAMESPACES: ResourceType = {
  group: '',
  version: 'v1',
  plural: 'namespaces',
  kind: 'Namespace',
  namespaced: false,
};

/** The operator's namespace as an owner reference. Undefined if the operator may not read it. */
export async function readNamespaceOwner(client: Pick<KubeClient, 'get'>, name: string, signal: AbortSignal) {
  return await readOwner(client, NAMESPACES, name, signal);
}

/**
 * An owner reference to the MutatingWebhookConfiguration. Undefined if that object does not exist, or if the operator lacks the permission
 * to read it. `check` prints manifests that grant this permission.
 */
export async function readConfigurationOwner(
  client: Pick<KubeClient, 'get'>,
  { service }: WebhookEndpoint,
  signal: AbortSignal,
) {
  return await readOwner(client, CONFIGURATIONS, service.name, signal);
}

async function readOwner(
  client: Pick<KubeClient, 'get'>,
  type: ResourceType,
  name: string,
  signal: AbortSignal,
): Promise<OwnerReference | undefined> {
  const object = await getIfPossible(client, type, { name }, signal);
  const uid = typeof object === 'object' ? object.metadata.uid : undefined;
  return uid === undefined ? undefined : { apiVersion: apiVersionOf(type), kind: type.kind, name, uid };
}
