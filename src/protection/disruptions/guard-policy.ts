import { podMarks } from '../../api/protection.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { ObjectName, ResourceType } from '../../kube/object.ts';
import { unlessMissing } from '../api-calls.ts';

export type GuardPolicyState = 'Installed' | 'Missing' | 'Unsupported';

const LABEL = 'safekeeper.dev/rollout-guard';
const BINDINGS: ResourceType = {
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  plural: 'validatingadmissionpolicybindings',
  kind: 'ValidatingAdmissionPolicyBinding',
  namespaced: false,
};
/** The last is all controllers, where they have no accounts of their own. */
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
 * The policy that leaves the deletion of guarded pods to the operator. It holds only while the operator's service account
 * may evict them, so one that is left behind after uninstalling blocks nothing.
 */
export function guardPolicy(name: string, account: Required<ObjectName>): object[] {
  const common = (kind: string) => ({
    apiVersion: `${BINDINGS.group}/v1`,
    kind,
    metadata: { name, labels: { [LABEL]: 'true' } },
  });
  const allowed = [
    'has(oldObject.metadata.deletionTimestamp)',
    "namespaceObject.status.phase == 'Terminating'",
    '!has(oldObject.status.conditions)',
    "!oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')",
    `!authorizer.serviceAccount('${account.namespace}', '${account.name}').group('').resource('pods')` +
      ".subresource('eviction').namespace(request.namespace).check('create').allowed()",
  ];
  const spec = {
    matchConstraints: {
      objectSelector: { matchExpressions: [{ key: podMarks.guarded, operator: 'Exists' }] },
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['DELETE'] }],
    },
    matchConditions: [
      { name: 'controllers', expression: `request.userInfo.username in ['${CONTROLLERS.join("', '")}']` },
    ],
    validations: [
      {
        expression: allowed.join(' || '),
        message: 'safekeeper-operator replaces this pod when its timelines have a replica to spare',
      },
    ],
  };
  return [
    { ...common('ValidatingAdmissionPolicy'), spec },
    { ...common(BINDINGS.kind), spec: { policyName: name, validationActions: ['Deny'] } },
  ];
}
