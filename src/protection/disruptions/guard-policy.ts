import { podMarks } from '../../api/protection.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ObjectMeta, ObjectName, ResourceType } from '../../kube/object.ts';
import { unlessMissing } from '../api-calls.ts';

export type Manifest = KubeObject & Readonly<Record<string, unknown>>;

export type GuardPolicyState = 'Installed' | 'Missing' | 'Unsupported';

const LABEL = 'safekeeper.dev/rollout-guard';
const BINDINGS: ResourceType = {
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  plural: 'validatingadmissionpolicybindings',
  kind: 'ValidatingAdmissionPolicyBinding',
  namespaced: false,
};
export const GUARD_BINDINGS = { type: BINDINGS, labelSelector: LABEL };
/**
 * The user names under which Kubernetes' controllers delete pods. `system:kube-controller-manager` is the name of all controllers that have
 * no service account of their own.
 */
const CONTROLLERS = [
  'system:serviceaccount:kube-system:statefulset-controller',
  'system:serviceaccount:kube-system:replicaset-controller',
  'system:kube-controller-manager',
];

export async function readGuardPolicy(
  client: Pick<KubeClient, 'list'>,
  signal: AbortSignal,
): Promise<GuardPolicyState> {
  const list = await unlessMissing(client.list(BINDINGS, { labelSelector: LABEL }, undefined, signal));
  if (list === undefined) return 'Unsupported';
  return list.items.length > 0 ? 'Installed' : 'Missing';
}

/**
 * The admission policy that keeps StatefulSets and ReplicaSets from deleting pods with the label `guarded`, so that the operator can
 * replace those pods one at a time.
 *
 * If the policy is left over after the operator was uninstalled, it must block nothing. So it applies only while the operator's service
 * account still has two permissions: to evict those pods, and to update Leases in the operator's namespace.
 */
export function guardPolicy(name: string, account: Required<ObjectName>): Manifest[] {
  const operator = `authorizer.serviceAccount('${account.namespace}', '${account.name}')`;
  const allowed = [
    'has(oldObject.metadata.deletionTimestamp)',
    "namespaceObject.status.phase == 'Terminating'",
    '!has(oldObject.status.conditions)',
    "!oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')",
    `!${operator}.group('').resource('pods').subresource('eviction').namespace(request.namespace).check('create').allowed()`,
    `!${operator}.group('coordination.k8s.io').resource('leases').namespace('${account.namespace}').check('update').allowed()`,
  ];
  const spec = {
    matchConstraints: onPods('DELETE', { matchExpressions: [{ key: podMarks.guarded, operator: 'Exists' }] }),
    matchConditions: [
      { name: 'controllers', expression: `request.userInfo.username in ['${CONTROLLERS.join("', '")}']` },
    ],
    validations: [
      {
        expression: allowed.join(' || '),
        message:
          'safekeeper-operator holds this deletion back, and replaces the pod once each timeline has a replica to spare',
      },
    ],
  };
  return denying({ name, labels: { [LABEL]: 'true' } }, spec);
}

/**
 * The admission policy that lets the operator create pods only in dry runs, a limit that RBAC cannot express. The policy applies to the
 * operator's service account, and to any other service account that has the operator's role.
 *
 * A policy cannot ask which role an account has, only which permissions. So the operator's role contains a dummy permission by which the
 * policy recognizes it: to update a SafekeeperCluster named `ONLY-DRY-RUN`. That name is invalid, so the permission gives no real access.
 * Anybody who may deploy the operator may also grant this permission.
 *
 * Test at most two permissions in one CEL expression. A third test exceeds the API server's cost limit, and the pod is refused.
 */
export function dryRunPolicy(name: string, account: Required<ObjectName>): Manifest[] {
  const clusters = "authorizer.group('safekeeper.dev').resource('safekeeperclusters').namespace(request.namespace)";
  const expression =
    `request.userInfo.username in ['system:serviceaccount:${account.namespace}:${account.name}'] || ` +
    "request.userInfo.username.startsWith('system:serviceaccount:') && " +
    `${clusters}.name('ONLY-DRY-RUN').check('update').allowed() && !${clusters}.check('update').allowed()`;
  return denying(
    { name },
    {
      matchConstraints: onPods('CREATE', {}),
      matchConditions: [{ name: 'operator', expression }],
      validations: [{ expression: 'request.dryRun', message: 'safekeeper-operator creates pods only in dry runs' }],
    },
  );
}

/**
 * The `matchConstraints` of an admission policy for pods. The API server's defaults are spelled out, as they are in the Helm chart, because
 * Helm takes over an existing policy only if its `matchConstraints` equal the chart's exactly.
 */
function onPods(operation: string, objectSelector: object): object {
  const rule = { apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: [operation], scope: '*' };
  return { matchPolicy: 'Equivalent', namespaceSelector: {}, objectSelector, resourceRules: [rule] };
}

export function denying(metadata: Pick<ObjectMeta, 'name' | 'labels'>, spec: object): Manifest[] {
  const apiVersion = `${BINDINGS.group}/v1`;
  return [
    { apiVersion, kind: 'ValidatingAdmissionPolicy', metadata, spec },
    { apiVersion, kind: BINDINGS.kind, metadata, spec: { policyName: metadata.name, validationActions: ['Deny'] } },
  ];
}
