import type { ClusterSpec } from '../../api/cluster-spec.ts';
import { podMarks } from '../../api/protection.ts';
import { ok, type Result } from '../../base/result.ts';
import type { ClusterView } from './cluster-view.ts';
import { layoutOf, learnedFor } from './identities.ts';
import type { LayoutProblem } from './layout.ts';
import type { Container, Pod, SecurityContext, Volume } from './pod.ts';

/** What a pod gets, from the webhook or from a printed patch. */
export interface Injection {
  readonly container: Container;
  readonly volume: Volume;
}

const VOLUME = 'safekeeper-operator';
const MOUNT_PATH = '/run/safekeeper-operator';
/** The user `neon` of Neon's image. */
const NEON_USER = 1000;

/** `image` is the operator's own: the author of a SafekeeperCluster chooses neither image nor command. */
export function injectionFor(view: ClusterView, pod: Pod, image: string): Result<Injection, LayoutProblem> {
  const layout = layoutOf(pod, view.identities);
  if (!layout.ok) return layout;
  const { container: main, dataDirectory, mount } = layout.value;
  const credentials = credentialsOf(view.spec);
  const isTaken = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])].some(({ name }) => name === 'restore');
  const name = isTaken ? 'safekeeper-restore' : 'restore';
  const fields = { POD_NAME: 'metadata.name', POD_NAMESPACE: 'metadata.namespace', POD_IP: 'status.podIP' };
  const inherited = main.env?.filter((each) => mount.subPathExpr?.includes(`$(${each.name})`) === true) ?? [];
  const own = Object.entries(fields).map(([key, fieldPath]) => ({ name: key, valueFrom: { fieldRef: { fieldPath } } }));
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
      ...credentials.map(({ flag }) => `--${flag}=${MOUNT_PATH}/${flag}`),
    ],
    env: [
      ...inherited,
      ...own.filter((each) => inherited.every((other) => other.name !== each.name)),
      ...(isTaken ? [{ name: 'CONTAINER_NAME', value: name }] : []),
    ],
    volumeMounts: [mount, { name: VOLUME, mountPath: MOUNT_PATH, readOnly: true }],
    // Those of the safekeeper pass the same quotas and policies, and reserve nothing more.
    resources: main.resources ?? {},
    securityContext: securityContextOf(pod, main, learnedFor(pod, view.identities, 'user')),
  };
  const roster = { path: 'roster', fieldRef: { fieldPath: `metadata.annotations['${podMarks.roster}']` } };
  const sources = [{ downwardAPI: { items: [roster] } }, ...credentials.map(({ source }) => source)];
  return ok({ container, volume: { name: VOLUME, projected: { sources } } });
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

/** Optional sources, because a missing Secret must not keep a pod with a whole disk from starting. */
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
    return { flag, source: { [kind]: { name: from.name, optional: true, items: [{ key: from.key, path: flag }] } } };
  });
}

/**
 * The safekeeper must be able to write the restored files. Where the pod leaves the user to the image and the kubelet has
 * not reported it, the container starts as root if it may, and takes the user from the volume.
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

/** JSON Patch for a pod, or below `root` for a pod template. The container runs last, after those that prepare the volume. */
export function injectionPatch(spec: Pod['spec'], { container, volume }: Injection, root = ''): object[] {
  const append = (list: 'initContainers' | 'volumes', value: object) =>
    spec[list] === undefined
      ? { op: 'add', path: `${root}/spec/${list}`, value: [value] }
      : { op: 'add', path: `${root}/spec/${list}/-`, value };
  return [append('initContainers', container), append('volumes', volume)];
}
