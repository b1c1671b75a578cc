import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { Discovery } from '../access/discovery/pod-directory.ts';
import type { SafekeeperPod } from '../access/discovery/pods.ts';

type Entry = NonNullable<SafekeeperClusterStatus['safekeepers']>[number];

/**
 * Adds the last known pod and node to unreachable safekeepers that have no pod now. People need to know them most
 * during such an outage.
 */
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
    // Do not name a pod that another entry already has, because commands look a safekeeper up by its pod's name.
    if (pod === undefined || entries.some((other) => other.pod === pod)) return { ...entry, node: last?.node };
    // Match by pod name, because a `restore` without a roster does not report its id.
    const isRestoring = unidentified.some((each) => each.pod === pod && each.isRestoring === true);
    return {
      ...entry,
      ...(isRestoring ? { waiting: true } : {}),
      pod,
      node: pods.find(({ name }) => name === pod)?.node ?? last?.node,
    };
  });
}
