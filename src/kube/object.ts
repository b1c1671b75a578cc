import type { V1ObjectMeta, V1OwnerReference } from '@kubernetes/client-node';
import type { Brand } from '../base/brand.ts';
import type { AsJson, With } from '../base/json.ts';

export type ObjectMeta = With<AsJson<V1ObjectMeta>, 'name'>;
export type OwnerReference = AsJson<V1OwnerReference>;

/** Any object of the Kubernetes API, as plain JSON. The library's model classes could drop unknown fields. */
export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: ObjectMeta;
}

/** An object of a built-in Kubernetes kind. `Model` is the client library's class for that kind. */
export type BuiltIn<Model> = KubeObject & AsJson<Omit<Model, keyof KubeObject>>;

/** One page of a list. `continue` is set while there are more. */
export interface KubeList<T extends KubeObject> {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly T[];
}

/** Location of a kind in the API. The core group is the empty string. */
export interface ResourceType<T extends KubeObject = KubeObject> {
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly kind: string;
  readonly namespaced: boolean;
  /** Never set; it lets the compiler infer the result of calls with this type. */
  readonly objectType?: T;
}

/** Names an object of a known type. `namespace` is absent for cluster-scoped objects. */
export interface ObjectName {
  readonly namespace?: string;
  readonly name: string;
}

/** `namespace/name`, or `name` for a cluster-scoped object; the key of stores and queues. */
export type ObjectKey = Brand<string, 'ObjectKey'>;

export function objectKey({ namespace, name }: ObjectName): ObjectKey {
  return (namespace === undefined ? name : `${namespace}/${name}`) as ObjectKey;
}

export function keyOf(object: KubeObject): ObjectKey {
  return objectKey(object.metadata);
}

export function nameOf(key: ObjectKey): ObjectName {
  const slash = key.indexOf('/');
  return slash < 0 ? { name: key } : { namespace: key.slice(0, slash), name: key.slice(slash + 1) };
}

export function apiVersionOf(type: ResourceType): string {
  return type.group === '' ? type.version : `${type.group}/${type.version}`;
}

/** Path of a collection, an object or a subresource. */
export function resourcePath(type: ResourceType, at: Partial<ObjectName>, subresource?: string): string {
  const parts = [type.group === '' ? '/api' : '/apis', apiVersionOf(type)];
  if (type.namespaced && at.namespace !== undefined) parts.push('namespaces', encodeURIComponent(at.namespace));
  parts.push(type.plural);
  if (at.name !== undefined) parts.push(encodeURIComponent(at.name));
  if (subresource !== undefined) parts.push(subresource);
  return parts.join('/');
}
