import type { ObjectName } from '../../kube/object.ts';
import { denying, type Manifest } from '../disruptions/guard-policy.ts';

const RBAC = 'rbac.authorization.k8s.io';

export const ONLY_RETAINS = [
  "object.spec.persistentVolumeReclaimPolicy == 'Retain'",
  ...unchanged('spec', 'persistentVolumeReclaimPolicy'),
  ...unchanged('metadata', 'managedFields'),
].join(' && ');

/**
 * The manifests with the permissions that `replaceVolumesAfter` needs. The operator does not have these permissions by default. RBAC cannot
 * limit a patch of PersistentVolumes to one field, so an admission policy enforces that limit. The policy comes first in the list, so that
 * the policy exists before the permissions are granted.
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
  const resourceRules = [
    { apiGroups: [''], apiVersions: ['v1'], resources: ['persistentvolumes'], operations: ['UPDATE'] },
  ];
  return [
    ...denying(metadata, {
      matchConstraints: { resourceRules },
      matchConditions: [{ name: 'operator', expression: `request.userInfo.username == '${user}'` }],
      validations: [{ expression: ONLY_RETAINS, message: 'safekeeper-operator only retains volumes' }],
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

/**
 * CEL conditions that allow only one field, `exception`, to change in the object's `spec` or `metadata`. They compare all other fields
 * without naming them, and so also cover fields that later Kubernetes versions add.
 */
function unchanged(part: string, exception: string): string[] {
  const within = (one: string, other: string) =>
    `${one}.all(k, k == '${exception}' || k in ${other} && ${one}[k] == ${other}[k])`;
  const [after, before] = [`dyn(object.${part})`, `dyn(oldObject.${part})`];
  return [within(after, before), within(before, after)];
}
