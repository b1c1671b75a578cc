import { isApiError } from '../kube/api-error.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import type { KubeObject, ResourceType } from '../kube/object.ts';

interface AccessReview extends KubeObject {
  readonly spec: object;
  readonly status?: { readonly allowed: boolean };
}

const ACCESS_REVIEWS: ResourceType<AccessReview> = {
  group: 'authorization.k8s.io',
  version: 'v1',
  plural: 'selfsubjectaccessreviews',
  kind: 'SelfSubjectAccessReview',
  namespaced: false,
};

export async function unlessMissing<Value>(call: Promise<Value>): Promise<Value | undefined> {
  try {
    return await call;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}

/** Whether an administrator has allowed the operator to change the pods of a namespace. */
export async function mayChangePods(client: Pick<KubeClient, 'create'>, namespace: string, signal: AbortSignal) {
  const review = {
    apiVersion: 'authorization.k8s.io/v1',
    kind: ACCESS_REVIEWS.kind,
    metadata: { name: '' },
    spec: { resourceAttributes: { namespace, verb: 'patch', resource: 'pods' } },
  };
  // An API without authorization has no reviews.
  return (await unlessMissing(client.create<AccessReview>(ACCESS_REVIEWS, review, signal)))?.status?.allowed ?? true;
}
