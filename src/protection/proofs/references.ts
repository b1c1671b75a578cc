import { CONFIG_MAPS, SECRETS } from '../../kube/core-objects.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import { getIfPossible } from '../api-calls.ts';
import type { Container, Pod, Volume } from '../pods/pod.ts';

type Keyed = KubeObject & { readonly data?: object; readonly binaryData?: object };

interface Reference {
  readonly type: ResourceType<Keyed>;
  readonly name?: string | undefined;
  readonly optional?: boolean | undefined;
  readonly key?: string | undefined;
  readonly items?: ReadonlyArray<{ readonly key: string }> | undefined;
}

/** The name of a ConfigMap that need not be checked, because Kubernetes creates it again at once. */
const ROOT_CA = 'kube-root-ca.crt';

export async function findMissingReference(client: Pick<KubeClient, 'get'>, pod: Pod, signal: AbortSignal) {
  return (await readReferences(client, pod, signal)).missingReference;
}

/**
 * The first missing ConfigMap, Secret or key that the kubelet needs to start the pod. Deleting such an object does not affect a running
 * pod, so nobody would notice until the next start fails.
 */
export async function readReferences(
  client: Pick<KubeClient, 'get'>,
  { metadata: { namespace = '' }, spec }: Pod,
  signal: AbortSignal,
): Promise<Record<'missingReference' | 'unreadReference', string | undefined>> {
  const containers = [...(spec.initContainers ?? []), ...spec.containers];
  // Check only volumes that a container mounts, because the kubelet ignores the others.
  const isMounted = ({ name }: Volume) =>
    containers.some(({ volumeMounts = [] }) => volumeMounts.some((mount) => mount.name === name));
  const references = [...(spec.volumes ?? []).filter(isMounted).flatMap(ofVolume), ...containers.flatMap(ofVariables)];
  const read = new Map<string, Keyed | 'Missing' | undefined>();
  const result = (missingReference?: string) => ({
    missingReference,
    unreadReference: [...read.keys()].find((what) => read.get(what) === undefined),
  });
  for (const { type, name = '', optional, key, items = [] } of references) {
    if (optional === true || name === '' || name === ROOT_CA) continue;
    const what = `${type.kind} ${name}`;
    if (!read.has(what)) read.set(what, await getIfPossible(client, type, { namespace, name }, signal));
    const object = read.get(what);
    if (object === 'Missing') return result(what);
    const keys = key === undefined ? items.map((item) => item.key) : [key];
    const lacking = keys.find((each) => !Object.hasOwn({ ...object?.data, ...object?.binaryData }, each));
    if (object !== undefined && lacking !== undefined) return result(`the key ${lacking} of ${what}`);
  }
  return result();
}

function ofVolume({ configMap, secret, projected }: Volume): Reference[] {
  return [
    { type: CONFIG_MAPS, ...configMap },
    { type: SECRETS, ...secret, name: secret?.secretName },
    ...(projected?.sources ?? []).flatMap((source) => either(source.configMap, source.secret)),
  ];
}

function ofVariables({ env = [], envFrom = [] }: Container): Reference[] {
  return [
    ...envFrom.flatMap(({ configMapRef, secretRef }) => either(configMapRef, secretRef)),
    ...env.flatMap(({ valueFrom }) => either(valueFrom?.configMapKeyRef, valueFrom?.secretKeyRef)),
  ];
}

function either(configMap?: Omit<Reference, 'type'>, secret?: Omit<Reference, 'type'>): Reference[] {
  return [
    { type: CONFIG_MAPS, ...configMap },
    { type: SECRETS, ...secret },
  ];
}
