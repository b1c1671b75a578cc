import { MANAGED_BY } from '../../api/names.ts';
import {
  dryRunPolicy,
  guardPolicy,
  type GuardPolicyState,
  type Manifest,
  readGuardPolicy,
} from '../disruptions/guard-policy.ts';
import { workloadType } from '../pods/workloads.ts';
import { flagValue, hasFlag } from '../pods/layout.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { ObjectMeta, ObjectName } from '../../kube/object.ts';
import { listIfPossible } from '../api-calls.ts';

/**
 * The operator that manages a namespace. If no operator is found, the fields describe the operator that the manifests in deploy/ would
 * install.
 */
export interface Installation {
  readonly name: string;
  readonly account: Required<ObjectName>;
  /** The operator's image; undefined if no operator was found. */
  readonly image: string | undefined;
  readonly guard: GuardPolicyState;
  readonly lacksWebhook?: boolean;
  readonly pullSecrets?: readonly string[];
  /** The labels of the operator's pods. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Helm's annotations, if the operator was installed by Helm. */
  readonly release?: Readonly<Record<string, string>> | undefined;
}

export async function findInstallation(
  client: KubeClient,
  namespace: string,
  signal: AbortSignal,
): Promise<Installation> {
  const guard = await readGuardPolicy(client, signal).catch((): GuardPolicyState => 'Missing');
  for (const { metadata, spec } of (await listIfPossible(client, workloadType('Deployment'), undefined, signal)) ??
    []) {
    const { containers, serviceAccountName = 'default', imagePullSecrets = [] } = spec.template.spec;
    const operator = containers.find((each) => each.args?.[0] === 'operator' && hasFlag(each, '--health-listen'));
    if (operator === undefined || (flagValue(operator, '--namespace|-n') ?? namespace) !== namespace) continue;
    const account = { namespace: metadata.namespace ?? '', name: serviceAccountName };
    const pullSecrets = imagePullSecrets.flatMap(({ name }) => name ?? []);
    const { labels } = spec.template.metadata ?? {};
    return {
      name: metadata.name,
      account,
      image: operator.image,
      guard,
      lacksWebhook: !hasFlag(operator, '--webhook'),
      pullSecrets,
      labels,
      release: releaseOf(metadata),
    };
  }
  return { name: MANAGED_BY, account: { namespace: MANAGED_BY, name: MANAGED_BY }, image: undefined, guard };
}

function releaseOf({ annotations = {} }: ObjectMeta): Installation['release'] {
  const entries = Object.entries(annotations).filter(([key]) => key.startsWith('meta.helm.sh/release-'));
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/**
 * The manifests that an administrator applies to let the operator protect the pods of a namespace. They correspond to the files in
 * deploy/protection.
 */
export function permissionsFor({ name, account, guard, release }: Installation, namespace: string): Manifest[] {
  const apiGroup = 'rbac.authorization.k8s.io';
  const binding = (kind: string, role: string, scope: object) => ({
    apiVersion: `${apiGroup}/v1`,
    kind,
    metadata: { name: role, ...scope, labels: { 'app.kubernetes.io/name': name } },
    roleRef: { apiGroup, kind: 'ClusterRole', name: role },
    subjects: [{ kind: 'ServiceAccount', ...account }],
  });
  const manifests = [
    binding('RoleBinding', `${name}-pods`, { namespace }),
    binding('ClusterRoleBinding', `${name}-admission`, {}),
    ...(guard === 'Unsupported'
      ? []
      : [
          ...guardPolicy(`${name}-rollouts`, account),
          ...dryRunPolicy(`${name}-dry-runs`, account),
          binding('RoleBinding', `${name}-dry-runs`, { namespace }),
        ]),
  ];
  if (release === undefined) return manifests;
  // The Helm chart has objects with the same names. These labels and annotations make Helm adopt the objects, instead
  // of refusing a later upgrade.
  return manifests.map(({ apiVersion, kind, metadata, ...rest }: Manifest) => {
    const labels = { ...metadata.labels, 'app.kubernetes.io/managed-by': 'Helm' };
    return { apiVersion, kind, metadata: { ...metadata, labels, annotations: release }, ...rest };
  });
}
