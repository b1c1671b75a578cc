import type { ClusterSpec } from '../../api/cluster-spec.ts';
import { configMapName, PAGES } from '../../api/ledger.ts';
import { podMarks } from '../../api/protection.ts';
import { ok, type Result } from '../../base/result.ts';
import type { ClusterView } from './cluster-view.ts';
import { layoutOf, learnedFor } from './identities.ts';
import { type LayoutProblem, subPathVariables } from './layout.ts';
import type { Container, Pod, SecurityContext, Volume } from './pod.ts';
import { storageAccessOf } from './storage-access.ts';

/** What is added to a pod to give it `restore`, either by the webhook or by a patch that `check` prints. */
export interface Injection {
  readonly container: Container;
  readonly volume: Volume;
  /** The pull secrets that the pod does not have yet. */
  readonly imagePullSecrets: ReadonlyArray<{ readonly name: string }>;
}

const VOLUME = 'safekeeper-operator';
const MOUNT_PATH = '/run/safekeeper-operator';
/**
 * The ledger's ConfigMaps, as sources of a projected volume. They are marked optional, because a small cluster has only the first of them,
 * and a pod must never wait for the operator to create one.
 *
 * The same volume also has the file `roster`, which tells `restore` its peers. The roster must be listed after these sources, because a
 * later source overwrites an earlier file of the same name. Otherwise anybody who can write a ConfigMap could forge the roster.
 */
export const LEDGER_SOURCES = PAGES.map((page) => ({ configMap: { name: configMapName(page), optional: true } }));
/** The user `neon` of Neon's image. */
export const NEON_USER = 1000;

/**
 * Builds the `restore` container and its volume for a pod. `image` must be the operator's own image, because the author of a
 * SafekeeperCluster must not be able to choose the image or the command.
 */
export function injectionFor(view: ClusterView, pod: Pod, image: string): Result<Injection, LayoutProblem> {
  const layout = layoutOf(pod, view.identities);
  if (!layout.ok) return layout;
  const { container: main, dataDirectory, mount } = layout.value;
  const { protection } = view.spec;
  const credentials = credentialsOf(view.spec);
  const isTaken = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])].some(({ name }) => name === 'restore');
  const name = isTaken ? 'safekeeper-restore' : 'restore';
  const fields = { POD_NAME: 'metadata.name', POD_NAMESPACE: 'metadata.namespace', POD_IP: 'status.podIP' };
  const inherited = main.env?.filter((each) => subPathVariables(mount).includes(each.name)) ?? [];
  const own = Object.entries(fields).map(([key, fieldPath]) => ({ name: key, valueFrom: { fieldRef: { fieldPath } } }));
  const storage = storageAccessOf(main);
  const container: Container = {
    name,
    image,
    imagePullPolicy: 'IfNotPresent',
    args: [
      'restore',
      `--data-dir=${dataDirectory}`,
      `--roster=${MOUNT_PATH}/roster`,
      '--on-partial=wait',
      ...flagsOf(view.spec),
      ...credentials.map(({ flag, path }) => `--${flag}=${MOUNT_PATH}/${path}`),
    ],
    env: [
      ...inherited,
      ...own.filter((each) => inherited.every((other) => other.name !== each.name)),
      ...(isTaken ? [{ name: 'CONTAINER_NAME', value: name }] : []),
      ...(storage?.env ?? []),
    ],
    ...(storage?.envFrom === undefined ? {} : { envFrom: storage.envFrom }),
    volumeMounts: [
      mount,
      { name: VOLUME, mountPath: MOUNT_PATH, readOnly: true },
      ...(storage?.mounts.filter(({ mountPath }) => mountPath !== mount.mountPath) ?? []),
    ],
    // Give `restore` the same resource requests and limits as the safekeeper. These values already pass the namespace's quotas and
    // policies, and Kubernetes reserves nothing extra for an init container that asks for no more than the main container.
    resources: main.resources ?? {},
    securityContext: securityContextOf(pod, main, learnedFor(pod, view.identities, 'user') ?? protection?.runAsUser),
  };
  const roster = { path: 'roster', fieldRef: { fieldPath: `metadata.annotations['${podMarks.roster}']` } };
  const sources = [...LEDGER_SOURCES, { downwardAPI: { items: [roster] } }, ...credentials.map(({ source }) => source)];
  const isNew = (secret: { readonly name: string }) =>
    pod.spec.imagePullSecrets?.some((each) => each.name === secret.name) !== true;
  const imagePullSecrets = protection?.imagePullSecrets?.filter(isNew) ?? [];
  return ok({ container, volume: { name: VOLUME, projected: { sources } }, imagePullSecrets });
}

function flagsOf({ source, recovery, storageController }: ClusterSpec): string[] {
  const port = source.kind === 'pods' && source.pods.scheme === 'HTTP' ? source.pods.port : undefined;
  return Object.entries({
    'own-url': port === undefined ? undefined : `http://0.0.0.0:${port}`,
    fencing: recovery.fencing,
    'max-rate': recovery.maxRate,
    'storage-controller': storageController?.url,
  }).flatMap(([flag, value]) => (value === undefined ? [] : `--${flag}=${value}`));
}

/**
 * The volume sources with the credentials of `restore`. These sources are marked `optional`, because a missing Secret must not keep a pod
 * with an intact disk from starting.
 */
function credentialsOf({ tokenSecretRef, tls, storageController }: ClusterSpec) {
  const client = tls?.clientCertSecretRef;
  const references = [
    ['auth-token-path', 'secret', tokenSecretRef],
    ['ssl-ca-file', 'secret', tls?.caSecretRef],
    ['ssl-ca-file', 'configMap', tls?.caConfigMapRef],
    ['client-cert', 'secret', client === undefined ? undefined : { name: client.name, key: client.certKey }],
    ['client-key', 'secret', client],
    ['storage-controller-token-path', 'secret', storageController?.tokenSecretRef],
  ] as const;
  return references.flatMap(([flag, kind, from]) => {
    if (from === undefined) return [];
    // The credentials share a directory with the ledger's ConfigMaps, in which each key becomes a file. So somebody could forge a missing
    // credential by adding a key to a ConfigMap. The "+" in the file name prevents that, because no ConfigMap key may contain it.
    const path = `credential+${flag}`;
    return { flag, path, source: { [kind]: { name: from.name, optional: true, items: [{ key: from.key, path }] } } };
  });
}

/**
 * Chooses the user that `restore` runs as, so that the safekeeper can write to the restored files. In order of preference:
 * - The safekeeper's user, if the pod's spec or the kubelet reports it.
 * - Root, unless the security context forbids root or drops capabilities. `restore` then switches to the owner of the volume's files.
 * - The user of Neon's image.
 */
function securityContextOf(
  { spec }: Pod,
  { securityContext: own }: Container,
  reported: number | undefined,
): SecurityContext {
  const { runAsUser, runAsNonRoot, capabilities } = { ...spec.securityContext, ...own };
  if (runAsUser !== undefined) return { ...own };
  if (runAsNonRoot === true)
    return { ...own, runAsUser: reported === undefined || reported === 0 ? NEON_USER : reported };
  return { ...own, runAsUser: reported ?? (capabilities?.drop === undefined ? 0 : NEON_USER) };
}

/**
 * The items to append to the pod's lists. `restore` goes last, so that it runs after init containers that prepare the
 * volume.
 */
function additionsOf({ container, volume, imagePullSecrets }: Injection) {
  const lists = { initContainers: [container], volumes: [volume], imagePullSecrets };
  return (Object.entries(lists) as Array<[keyof typeof lists, readonly object[]]>).filter(
    ([, added]) => added.length > 0,
  );
}

/** The JSON Patch that adds `restore` to a pod. To patch a workload instead, pass the path of its pod template as `root`. */
export function injectionPatch(spec: Pod['spec'], injection: Injection, root = ''): object[] {
  return additionsOf(injection).flatMap(([list, added]): object[] =>
    spec[list] === undefined
      ? [{ op: 'add', path: `${root}/spec/${list}`, value: added }]
      : added.map((value) => ({ op: 'add', path: `${root}/spec/${list}/-`, value })),
  );
}

/** The pod as it is after {@link injectionPatch}. */
export function withInjection(pod: Pod, injection: Injection): Pod {
  const lists = additionsOf(injection).map(([list, added]) => [list, [...(pod.spec[list] ?? []), ...added]] as const);
  return { ...pod, spec: { ...pod.spec, ...Object.fromEntries(lists) } };
}

export function withoutInjection(spec: Pod['spec']): Pod['spec'] {
  const isInjected = ({ volumeMounts = [] }: Container) => volumeMounts.some(({ name }) => name === VOLUME);
  return {
    ...spec,
    initContainers: spec.initContainers?.filter((container) => !isInjected(container)) ?? [],
    volumes: spec.volumes?.filter(({ name }) => name !== VOLUME) ?? [],
  };
}
