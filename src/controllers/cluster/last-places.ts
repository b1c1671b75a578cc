import type { FoundSafekeeper, SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { Discovery } from '../access/discovery/pod-directory.ts';
import type { SafekeeperPod } from '../access/discovery/pods.ts';

type Entry = NonNullable<SafekeeperClusterStatus['safekeepers']>[number];

/**
 * If an unreachable safekeeper has no pod now, adds the names of its last known pod and node to the safekeeper's status entry. People need
 * these names most while the safekeeper is down.
 */
export function withLastPlaces(
  entries: readonly Entry[],
  before: readonly FoundSafekeeper[],
  pods: ReadonlyArray<Pick<SafekeeperPod, 'name' | 'node' | 'waitingId'>>,
  unidentified: Discovery['unidentified'] = [],
): Entry[] {
  return entries.map((entry) => {
    if (entry.pod !== undefined || entry.reachable) return entry;
    const last = before.find(({ id }) => id === entry.id);
    const pod = pods.find(({ waitingId }) => waitingId === entry.id)?.name ?? last?.pod;
    // Do not name a pod that already appears in another safekeeper's entry, because commands find a safekeeper by the name of its pod.
    if (pod === undefined || entries.some((other) => other.pod === pod)) return { ...entry, node: last?.node };
    // Check by the pod's name, not by the safekeeper's id, whether `restore` is running. `restore` reports no id until the operator has
    // told it the id in a pod annotation.
    const isRestoring = unidentified.some((each) => each.pod === pod && each.isRestoring === true);
    return {
      ...entry,
      ...(isRestoring ? { waiting: true } : {}),
      pod,
      node: pods.find(({ name }) => name === pod)?.node ?? last?.node,
    };
  });
}
