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
    // Find out whether `restore` is running in the pod. Search by the pod's name, because `restore` reports no safekeeper id until the
    // operator has written the id into a pod annotation.
    const isRestoring = unidentified.some((each) => each.pod === pod && each.isRestoring === true);
    return {
      ...entry,
      ...(isRestoring ? { waiting: true } : {}),
      pod,
      node: pods.find(({ name }) => name === pod)?.node ?? last?.node,
    };
  });
}
