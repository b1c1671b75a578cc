import type { SafekeeperCluster } from '../../api/resources.ts';
import { podNameOf } from '../access/connection/pod-addresses.ts';

/** An address of a safekeeper, and its pod if that is known: a pod may have several addresses. */
export interface SafekeeperLocation {
  readonly url: string;
  readonly podName?: string | undefined;
  readonly podUid?: string | undefined;
}

/**
 * Finds an older SafekeeperCluster in the same namespace that also includes one of these safekeepers, for example after a rename in Git.
 * Only the older cluster may manage the safekeepers. If both clusters did, each would ignore the other cluster's pause and limits. Other
 * namespaces are not searched, so that a user of one namespace cannot disable a cluster in another namespace.
 */
export function findOlderCluster(
  object: SafekeeperCluster,
  safekeepers: Iterable<SafekeeperLocation>,
  all: Iterable<SafekeeperCluster>,
): { readonly name: string; readonly url: string } | undefined {
  const { namespace } = object.metadata;
  const own = new Set([...safekeepers].flatMap((location) => keysOf(location, namespace)));
  for (const other of all) {
    if (other.metadata.namespace !== namespace || !isOlder(other, object)) continue;
    const shared = locationsOf(other).find((location) => keysOf(location, namespace).some((key) => own.has(key)));
    if (shared !== undefined) return { name: other.metadata.name, url: shared.url };
  }
  return undefined;
}

function isOlder({ metadata: a }: SafekeeperCluster, { metadata: b }: SafekeeperCluster): boolean {
  if (a.deletionTimestamp !== undefined || a.name === b.name) return false;
  const [since = '', until = ''] = [a.creationTimestamp, b.creationTimestamp];
  return since === until ? a.name < b.name : since < until;
}

/**
 * The safekeepers of a cluster: those that its spec lists or, if the cluster discovers pods, the reachable ones in its status. The address
 * of an unreachable safekeeper in the status may belong to another cluster's pod by now.
 */
function locationsOf({ spec, status }: SafekeeperCluster): readonly SafekeeperLocation[] {
  return spec.safekeepers ?? status?.safekeepers?.filter(({ reachable }) => reachable) ?? [];
}

/** Keys that identify a location. Two locations with a common key are the same safekeeper. */
function keysOf({ url, podName, podUid }: SafekeeperLocation, namespace: string | undefined): string[] {
  const name = podName ?? podNameOf(url, namespace);
  return [
    URL.canParse(url) ? new URL(url).href : url,
    ...(name === undefined ? [] : [`pod ${name}`]),
    ...(podUid === undefined ? [] : [`pod with uid ${podUid}`]),
  ];
}
