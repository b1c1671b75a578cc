import { posix } from 'node:path';
import { badUsage, Failure, refused } from '../base/failure.ts';
import { findRestore } from '../protection/pods/layout.ts';
import { type Container, PODS } from '../protection/pods/pod.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import { findCluster } from './find.ts';
import { findSafekeeperPod, type SafekeeperPod } from './safekeeper-pod.ts';
import { poll, type Session } from './session.ts';

export interface InspectPodOptions {
  readonly cluster?: string;
  readonly image?: string;
  readonly deep?: boolean;
  readonly json?: boolean;
  readonly timeline?: string;
}

const MOUNT_PATH = '/volume';
const START_TIMEOUT_MS = 2 * 60_000;
const RUN_TIMEOUT_MS = 60 * 60_000;

export async function inspectPod(session: Session, id: SafekeeperId, flags: InspectPodOptions): Promise<number> {
  const { client, namespace, console, clock, signal } = session;
  const found = await findSafekeeperPod(session, await findCluster(session, flags.cluster), id);
  const { metadata, spec } = found.pod;
  if (spec.nodeName === undefined) throw refused(`pod ${metadata.name} is not scheduled, so its volume is not mounted`);
  const name = `inspect-${Math.floor(clock.wallTimeMs()).toString(36)}`;
  const patch = {
    metadata: { uid: metadata.uid },
    spec: { ephemeralContainers: [inspectContainer(name, found, flags)] },
  };
  await client.patchEphemeralContainers(PODS, metadata, patch, signal);
  const what = `container ${name} of pod ${metadata.name}`;
  const readState = async () => {
    const pod = await client.get(PODS, metadata, signal);
    if (pod.metadata.uid !== metadata.uid) throw new Failure('ResourceGone', `pod ${metadata.name} was replaced`);
    const state = pod.status?.ephemeralContainerStatuses?.find((each) => each.name === name)?.state;
    if (state?.waiting?.message !== undefined)
      throw new Failure('Unreachable', `${what} does not start: ${state.waiting.message}`);
    return state?.waiting === undefined ? state : undefined;
  };
  await poll(session, START_TIMEOUT_MS, `${what} has not started`, readState);
  const { exitCode } = await poll(
    session,
    RUN_TIMEOUT_MS,
    `${what} still runs`,
    async () => (await readState())?.terminated,
  );
  const log = await client.text(
    `/api/v1/namespaces/${namespace}/pods/${metadata.name}/log`,
    { container: name },
    signal,
  );
  for (const line of log.trimEnd().split('\n')) console.print(line);
  return exitCode;
}

/**
 * Builds the ephemeral container that runs `inspect` on the safekeeper's volume. Ephemeral containers cannot mount a `subPath`. So the
 * whole volume is mounted, and the `subPath` becomes a part of the directory that is passed to `inspect`.
 */
function inspectContainer(name: string, { pod, layout }: SafekeeperPod, flags: InspectPodOptions): Container {
  const restore = findRestore(pod);
  const image = flags.image ?? restore?.image;
  if (image === undefined)
    throw badUsage(`pod ${pod.metadata.name} has no restore container: name the operator's image with --image`);
  const { mount, dataDirectory, container } = layout;
  const below = mount.subPath ?? mount.subPathExpr ?? '';
  return {
    name,
    image,
    imagePullPolicy: restore?.imagePullPolicy ?? 'IfNotPresent',
    args: [
      'inspect',
      posix.join(MOUNT_PATH, below, posix.relative(mount.mountPath, dataDirectory)),
      // Use only one thread, because this container shares the resource limits of the safekeeper's pod.
      '--threads=1',
      ...(['deep', 'json'] as const).filter((flag) => flags[flag] === true).map((flag) => `--${flag}`),
      ...(flags.timeline === undefined ? [] : [`--timeline=${flags.timeline}`]),
    ],
    env: container.env?.filter((each) => below.includes(`$(${each.name})`)) ?? [],
    volumeMounts: [{ name: mount.name, mountPath: MOUNT_PATH, readOnly: true }],
    securityContext: (restore ?? container).securityContext ?? {},
  };
}
