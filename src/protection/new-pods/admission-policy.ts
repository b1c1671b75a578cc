import { labels, MANAGED_BY } from '../../api/names.ts';
import { Failure } from '../../base/failure.ts';
import { isObject, parseJson } from '../../base/json.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ObjectName, OwnerReference, ResourceType } from '../../kube/object.ts';
import { unlessMissing } from '../api-calls.ts';
import { KEEP, type StandingInjections } from './standing-injection.ts';

// Manages the operator's single MutatingAdmissionPolicy and the policy's binding. The operator's MutatingWebhookConfiguration is the
// Kubernetes owner of the policy and of the binding. All three objects have the same name.

interface Mutation {
  readonly patchType: string;
  readonly jsonPatch?: { readonly expression: string };
}

type Policy = KubeObject & { readonly spec?: { readonly mutations?: readonly Mutation[] } };
type Client = Pick<KubeClient, 'get' | 'apply' | 'delete'>;

/** The API version of the admission policy, and its owner. Kubernetes deletes the policy together with that owner. */
export interface PolicyPlace {
  readonly version: string;
  readonly owner: OwnerReference;
}

const GROUP = 'admissionregistration.k8s.io';
const PLURAL = 'mutatingadmissionpolicies';
/** The API versions of mutating policies. `v1` exists since Kubernetes 1.36, and the earlier versions need a feature gate. */
const VERSIONS = ['v1', 'v1beta1', 'v1alpha1'];
/**
 * The maximum size of the admission policy: a third of etcd's limit for one object. That is enough for about a hundred safekeepers, in
 * clusters of three.
 */
const POLICY_BYTES_MAX = 512 * 1024;
/**
 * Matches the comment in the first line of each of the policy's CEL expressions. That comment names the cluster and the safekeeper that the
 * expression is for.
 */
const HEADING = /^\/\/ ([^/\n]+)\/([^/\n]+), safekeeper (\d+)\n/;
const APPLY = { fieldManager: MANAGED_BY, force: true };

/** The API version of MutatingAdmissionPolicies; undefined if the API server has none. */
export async function findPolicyVersion(client: Pick<KubeClient, 'text'>, signal: AbortSignal) {
  for (const version of VERSIONS) {
    const text = await unlessMissing(client.text(`/apis/${GROUP}/${version}`, {}, signal));
    const api = parseJson(text ?? '{}');
    const resources: unknown[] = isObject(api) && Array.isArray(api['resources']) ? api['resources'] : [];
    if (resources.some((each) => isObject(each) && each['name'] === PLURAL)) return version;
  }
  return undefined;
}

/**
 * Updates the MutatingAdmissionPolicy that adds `restore` to new pods. All clusters share this policy, which has one CEL expression for
 * each safekeeper. Only the expressions of the given cluster are changed.
 */
export async function writePolicy(
  client: Client,
  { version, owner }: PolicyPlace,
  cluster: Required<ObjectName>,
  wanted: StandingInjections,
  signal: AbortSignal,
): Promise<void> {
  const [policies, bindings] = typesOf(version);
  const at = { name: owner.name };
  const present = await unlessMissing(client.get(policies, at, signal));
  const before = present?.spec?.mutations?.flatMap(({ jsonPatch }) => jsonPatch?.expression ?? []) ?? [];
  const others = before.filter((each) => !each.startsWith(headingOf(cluster, '').slice(0, -1)) && HEADING.test(each));
  const own = [...wanted].flatMap(([id, expression]) =>
    expression === KEEP
      ? before.filter((each) => each.startsWith(headingOf(cluster, id)))
      : headingOf(cluster, id) + expression,
  );
  const fits = Buffer.byteLength([...others, ...own].join('')) <= POLICY_BYTES_MAX;
  const expressions = [...others, ...(fits ? own : [])].sort();
  const metadata = { ...at, labels: { [labels.managedBy]: MANAGED_BY }, ownerReferences: [owner] };
  const { resourceVersion } = present?.metadata ?? {};
  const unchanged = resourceVersion === undefined ? {} : { resourceVersion };
  if (expressions.length === 0 && present !== undefined) {
    await unlessMissing(client.delete(policies, at, { preconditions: unchanged }, signal));
    await unlessMissing(client.delete(bindings, at, {}, signal));
  }
  if (expressions.length > 0) {
    // Create the policy by server-side apply instead of `create`. RBAC can limit the permission for an apply to one object name, but cannot
    // limit a `create` request in that way.
    if (!semanticEqual(expressions, before) || ownerOf(present?.metadata) !== owner.uid)
      await client.apply(
        policies,
        { metadata: { ...metadata, ...unchanged }, spec: specOf(expressions) },
        APPLY,
        signal,
      );
    const binding = await unlessMissing(client.get(bindings, at, signal));
    if (ownerOf(binding?.metadata) !== owner.uid)
      await client.apply(bindings, { metadata, spec: { policyName: at.name } }, APPLY, signal);
  }
  if (!fits)
    throw new Failure('TooLarge', `the policy would be larger than ${POLICY_BYTES_MAX} bytes`, { retry: 'never' });
}

function headingOf({ namespace, name }: Required<ObjectName>, id: number | ''): string {
  return `// ${namespace}/${name}, safekeeper ${id}\n`;
}

function specOf(expressions: readonly string[]): object {
  const namespaces = [...new Set(expressions.map((each) => HEADING.exec(each)?.[1]))];
  return {
    matchConstraints: {
      namespaceSelector: {
        matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'In', values: namespaces }],
      },
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }],
    },
    // Tell the API server to ignore errors in this policy. The policy applies to all pods in the safekeepers' namespaces, and must not
    // block unrelated pods. If the policy fails on a safekeeper's pod, the webhook still handles that pod, with the webhook's own
    // `failurePolicy`.
    failurePolicy: 'Ignore',
    reinvocationPolicy: 'Never',
    mutations: expressions.map((expression) => ({ patchType: 'JSONPatch', jsonPatch: { expression } })),
  };
}

function typesOf(version: string): [ResourceType<Policy>, ResourceType] {
  const common = { group: GROUP, version, namespaced: false };
  return [
    { ...common, plural: PLURAL, kind: 'MutatingAdmissionPolicy' },
    { ...common, plural: 'mutatingadmissionpolicybindings', kind: 'MutatingAdmissionPolicyBinding' },
  ];
}

function ownerOf(metadata?: { readonly ownerReferences?: ReadonlyArray<{ readonly uid?: string }> | undefined }) {
  return metadata?.ownerReferences?.[0]?.uid;
}
