import type { V1SelfSubjectAccessReview } from '@kubernetes/client-node';
import { isApiError } from '../kube/api-error.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import type { BuiltIn, KubeObject, ObjectName, ResourceType } from '../kube/object.ts';

type AccessReview = BuiltIn<V1SelfSubjectAccessReview>;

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

export async function unlessForbidden<Value>(call: Promise<Value>): Promise<Value | undefined> {
  try {
    return await call;
  } catch (error) {
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  }
}

/** Returns `Missing` if the object does not exist, and undefined if reading it is forbidden. */
export async function getIfPossible<T extends KubeObject>(
  client: Pick<KubeClient, 'get'>,
  type: ResourceType<T>,
  at: ObjectName,
  signal: AbortSignal,
): Promise<T | 'Missing' | undefined> {
  try {
    return await client.get(type, at, signal);
  } catch (error) {
    if (isApiError(error, 'NotFound')) return 'Missing';
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  }
}

/** Whether an administrator has allowed the operator to change the pods of a namespace. */
export function mayChangePods(client: Pick<KubeClient, 'create'>, namespace: string, signal: AbortSignal) {
  return isAllowed(client, { namespace, verb: 'patch', resource: 'pods' }, signal);
}

export async function isAllowed(
  client: Pick<KubeClient, 'create'>,
  resourceAttributes: { readonly namespace?: string; readonly verb: string; readonly resource: string },
  signal: AbortSignal,
): Promise<boolean> {
  const review = {
    apiVersion: 'authorization.k8s.io/v1',
    kind: ACCESS_REVIEWS.kind,
    metadata: { name: '' },
    spec: { resourceAttributes },
  };
  // An API server without authorization offers no access reviews, and allows everything.
  return (await unlessMissing(client.create<AccessReview>(ACCESS_REVIEWS, review, signal)))?.status?.allowed ?? true;
}

/** All objects of a type; undefined when they may not be listed, or the API server does not know the type. */
export async function listIfPossible<T extends KubeObject>(
  client: Pick<KubeClient, 'list'>,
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
  client: Pick<KubeClient, 'list'>,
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
