import { MANAGED_BY } from '../../api/names.ts';
import { guardPolicy, type GuardPolicyState, readGuardPolicy } from '../disruptions/guard-policy.ts';
import { workloadType } from '../disruptions/workloads.ts';
import { flagValue, hasFlag } from '../pods/layout.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ObjectName, ResourceType } from '../../kube/object.ts';

/** The operator that manages a namespace. Where none is found, the one that deploy/ would install. */
export interface Installation {
  readonly name: string;
  readonly account: Required<ObjectName>;
  /** Undefined when no operator was found. */
  readonly image: string | undefined;
  readonly guard: GuardPolicyState;
}

/** All objects of a type; undefined when they may not be listed, or the API server does not know the type. */
export async function listIfPossible<T extends KubeObject>(
  client: KubeClient,
  type: ResourceType<T>,
  namespace: string | undefined,
  signal: AbortSignal,
): Promise<T[] | undefined> {
  try {
    return await listAll(client, type, namespace, signal);
  } catch (error) {
    if (isApiError(error, 'Forbidden') || isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}

export async function listAll<T extends KubeObject>(
  client: KubeClient,
  type: ResourceType<T>,
  namespace: string | undefined,
  signal: AbortSignal,
): Promise<T[]> {
  const all: T[] = [];
  let token: string | undefined;
  do {
    const { items, metadata } = await client.list(type, namespace === undefined ? {} : { namespace }, token, signal);
    all.push(...items);
    token = metadata.continue;
  } while (token !== undefined && token !== '');
  return all;
}

export async function findInstallation(
  client: KubeClient,
  namespace: string,
  signal: AbortSignal,
): Promise<Installation> {
  const guard = await readGuardPolicy(client, signal).catch((): GuardPolicyState => 'Missing');
  for (const { metadata, spec } of (await listIfPossible(client, workloadType('Deployment'), undefined, signal)) ??
    []) {
    const { containers, serviceAccountName = 'default' } = spec.template.spec;
    const operator = containers.find((each) => each.args?.[0] === 'operator' && hasFlag(each, '--health-listen'));
    if (operator === undefined || (flagValue(operator, '--namespace|-n') ?? namespace) !== namespace) continue;
    const account = { namespace: metadata.namespace ?? '', name: serviceAccountName };
    return { name: metadata.name, account, image: operator.image, guard };
  }
  return { name: MANAGED_BY, account: { namespace: MANAGED_BY, name: MANAGED_BY }, image: undefined, guard };
}

/** What an administrator applies so that the operator may protect the pods of a namespace, as in deploy/protection. */
export function permissionsFor({ name, account, guard }: Installation, namespace: string): object[] {
  const apiGroup = 'rbac.authorization.k8s.io';
  const binding = (kind: string, role: string, scope: object) => ({
    apiVersion: `${apiGroup}/v1`,
    kind,
    metadata: { name: role, ...scope, labels: { 'app.kubernetes.io/name': name } },
    roleRef: { apiGroup, kind: 'ClusterRole', name: role },
    subjects: [{ kind: 'ServiceAccount', ...account }],
  });
  return [
    binding('RoleBinding', `${name}-pods`, { namespace }),
    binding('ClusterRoleBinding', `${name}-admission`, {}),
    ...(guard === 'Unsupported' ? [] : guardPolicy(`${name}-rollouts`, account)),
  ];
}
