import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { Discovery } from '../access/discovery/pod-directory.ts';
import type { SafekeeperPod } from '../access/discovery/pods.ts';

type Entry = NonNullable<SafekeeperClusterStatus['safekeepers']>[number];

/** Names pod and node of the safekeepers that are at no pod's address. That is when people need them most. */
export function withLastPlaces(
  entries: readonly Entry[],
  before: readonly Entry[],
  pods: ReadonlyArray<Pick<SafekeeperPod, 'name' | 'node' | 'waitingId'>>,
  unidentified: Discovery['unidentified'] = [],
): Entry[] {
  return entries.map((entry) => {
    if (entry.pod !== undefined || entry.reachable) return entry;
    const last = before.find(({ id }) => id === entry.id);
    const pod = pods.find(({ waitingId }) => waitingId === entry.id)?.name ?? last?.pod;
    // Commands take the name of a pod for its safekeeper, so it belongs to one entry.
    if (pod === undefined || entries.some((other) => other.pod === pod)) return { ...entry, node: last?.node };
    // A `restore` without a roster does not tell its id.
    const isRestoring = unidentified.some((each) => each.pod === pod && each.isRestoring === true);
    return {
      ...entry,
      ...(isRestoring ? { waiting: true } : {}),
      pod,
      node: pods.find(({ name }) => name === pod)?.node ?? last?.node,
    };
  });
}
