import type { ObjectName } from '../../kube/object.ts';
import { denying, type Manifest } from '../disruptions/guard-policy.ts';

const RBAC = 'rbac.authorization.k8s.io';

/**
 * What `replaceVolumesAfter` needs, and no installation has without it. RBAC cannot limit a patch of volumes to one field, so a
 * policy does, and comes first.
 */
export function volumePermissions(name: string, account: Required<ObjectName>, namespace: string): Manifest[] {
  const metadata = {
    name: `${name}-volumes`,
    labels: { 'app.kubernetes.io/name': name, 'safekeeper.dev/volumes': 'true' },
  };
  const bound = (kind: string, scope: object, rules: readonly object[]) => [
    { apiVersion: `${RBAC}/v1`, kind, metadata: { ...metadata, ...scope }, rules },
    {
      apiVersion: `${RBAC}/v1`,
      kind: `${kind}Binding`,
      metadata: { ...metadata, ...scope },
      roleRef: { apiGroup: RBAC, kind, name: metadata.name },
      subjects: [{ kind: 'ServiceAccount', ...account }],
    },
  ];
  const user = `system:serviceaccount:${account.namespace}:${account.name}`;
  const kept = [
    ...['claimRef', 'storageClassName', 'nodeAffinity', 'capacity', 'accessModes', 'mountOptions'].map(
      (each) => `spec.?${each}`,
    ),
    ...['labels', 'annotations', 'finalizers', 'ownerReferences'].map((each) => `metadata.?${each}`),
  ];
  const expression = [
    "object.spec.persistentVolumeReclaimPolicy == 'Retain'",
    ...kept.map((field) => `object.${field} == oldObject.${field}`),
  ].join(' && ');
  const resourceRules = [
    { apiGroups: [''], apiVersions: ['v1'], resources: ['persistentvolumes'], operations: ['UPDATE'] },
  ];
  return [
    ...denying(metadata, {
      matchConstraints: { resourceRules },
      matchConditions: [{ name: 'operator', expression: `request.userInfo.username == '${user}'` }],
      validations: [{ expression, message: 'safekeeper-operator only retains volumes' }],
    }),
    ...bound('ClusterRole', {}, [
      { apiGroups: [''], resources: ['nodes'], verbs: ['get', 'list'] },
      { apiGroups: [''], resources: ['persistentvolumes'], verbs: ['get', 'list', 'patch'] },
      { apiGroups: ['storage.k8s.io'], resources: ['storageclasses'], verbs: ['list'] },
    ]),
    ...bound('Role', { namespace }, [
      { apiGroups: [''], resources: ['persistentvolumeclaims'], verbs: ['get', 'create', 'delete'] },
    ]),
  ];
}
