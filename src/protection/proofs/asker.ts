import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import { getIfPossible } from '../api-calls.ts';
import type { Admission } from './dry-run.ts';

// The operator sends the dry run of a pod's creation, but a workload's controller creates the real pod. An admission policy may treat these
// two callers differently. This file recognizes refusals that may apply only to the operator.

export const POLICIES: ResourceType<KubeObject & { readonly spec?: object }> = {
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  plural: 'validatingadmissionpolicies',
  kind: 'ValidatingAdmissionPolicy',
  namespaced: false,
};

export const NO_POLICIES = 'before Kubernetes 1.30 the operator may not send dry runs';

export interface AskerOptions {
  readonly client: Pick<KubeClient, 'get'>;
  /** Whether this Kubernetes is known to have no admission policies. */
  readonly lacksPolicies: () => Promise<boolean>;
}

/**
 * Looks at why the API server has refused the operator's dry run of a new pod. Returns `NotAllowed` if the refusal may be aimed at the
 * operator, for example by a policy that checks the caller's name. The real pod, which a controller creates, might then still be accepted.
 */
export async function discountAsker(
  { client, lacksPolicies }: AskerOptions,
  admission: Admission,
  signal: AbortSignal,
): Promise<Admission> {
  if (admission.kind === 'Unknown' && admission.isForbidden)
    return (await lacksPolicies()) ? { kind: 'NotAllowed', message: NO_POLICIES } : admission;
  if (admission.kind !== 'PodRefused' && admission.kind !== 'RestoreRefused') return admission;
  const [, name] = /ValidatingAdmissionPolicy '([^']+)'/.exec(admission.message) ?? [];
  const policy = name === undefined ? undefined : await getIfPossible(client, POLICIES, { name }, signal);
  const isAboutAsker =
    /system:serviceaccount:|does not support dry run/.test(admission.message) ||
    (typeof policy === 'object' && /request\.(userInfo|dryRun)|authorizer\./.test(JSON.stringify(policy.spec)));
  return isAboutAsker ? { ...admission, kind: 'NotAllowed' } : admission;
}
