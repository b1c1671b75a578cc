import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../../api/names.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { NEVER_ABORTED, startDeadline } from '../../base/deadline.ts';
import { limits } from '../../base/limits.ts';
import { KubeClient } from '../../kube/kube-client.ts';
import type { ResourceType } from '../../kube/object.ts';
import { accessOf, interactiveRuntime, namespaceOf } from '../options/kube-options.ts';
import { listObjects } from '../../status/objects/objects.ts';
import { parseTargets } from '../../status/objects/targets.ts';
import type { NameSource } from './candidates.ts';

/** Nobody waits longer for a completion. */
const TIMEOUT_MS = 2_000;

/** Asks the API server that the command line selects. Returns no names when it does not respond quickly. */
export const objectNames: NameSource = async (completes, { before, current }, { kubeconfig, context, namespace }) => {
  const flags = {
    ...(kubeconfig === undefined ? {} : { kubeconfig }),
    ...(context === undefined ? {} : { context }),
    ...(namespace === undefined ? {} : { namespace }),
  };
  using deadline = startDeadline(TIMEOUT_MS, 'the list of names', NEVER_ABORTED);
  const names: string[] = [];
  try {
    // After a type only names of that type are possible, without a prefix.
    const [kind, another] = parseTargets(before.slice(0, 1)).kinds;
    if (another !== undefined) return names;
    const access = accessOf(flags, { isAttended: false, timeoutMs: TIMEOUT_MS });
    await using client = new KubeClient(access, interactiveRuntime());
    const selection = { namespace: await namespaceOf(flags, access) };
    const read = async (type: ResourceType, nameOf: (timeline: SafekeeperTimeline) => string | undefined) => {
      for await (const object of listObjects(client, type, selection, deadline.signal, () => undefined)) {
        const name = nameOf(object as SafekeeperTimeline);
        if (name !== undefined) names.push(name);
        if (names.length >= limits.completedNamesMax) return;
      }
    };
    if (completes === 'any' && kind !== 'timeline') {
      const prefix = kind === undefined ? 'skc/' : '';
      await read(CLUSTER_RESOURCE, ({ metadata }) => `${prefix}${metadata.name}`);
    }
    if (kind === 'cluster') return names;
    const prefix = kind === undefined && current.includes('/') ? 'skt/' : '';
    await read(TIMELINE_RESOURCE, ({ metadata, status }) => {
      const isWanted = completes === 'any' || status?.proposal?.forced === (completes === 'forced');
      return isWanted ? `${prefix}${metadata.name}` : undefined;
    });
  } catch {
    // Returns what was read so far, because an error would disturb the command line.
  }
  return names;
};
