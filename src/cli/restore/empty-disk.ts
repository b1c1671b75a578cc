import type { Roster, RosterPeer } from '../../api/roster.ts';

/** A peer of the roster, and what its address has just responded. */
export interface ProbedPeer extends RosterPeer {
  /** Undefined without a response. */
  readonly response: { readonly id: number; readonly isEmpty: boolean } | undefined;
}

export interface EmptyDisk {
  readonly roster: Omit<Roster, 'peers'>;
  readonly peers: readonly ProbedPeer[];
  readonly id: number | undefined;
  readonly podIp: string | undefined;
  readonly waitedMs: number;
}

export type EmptyDiskPlan = { readonly kind: 'Restore' } | { readonly kind: 'Start' | 'Wait'; readonly why: string };

/** Pods that start together on old disks, under a new SafekeeperCluster, need this long to respond. */
const NEW_CLUSTER_GRACE_MS = 5_000;

/**
 * What a pod does whose disk has no timelines ("Empty disks in pods" in docs/internals/safety.md). An id is never
 * guessed.
 */
export function planEmptyDisk({ roster, peers, id, podIp, waitedMs }: EmptyDisk): EmptyDiskPlan {
  if (isOutdated(roster, podIp))
    return wait('the pod has a new address, and the operator has not confirmed those of its peers');
  if (id !== undefined && roster.replaced.includes(id))
    return wait(`safekeeper ${id} was replaced and must not run again`);
  for (const { url, response, id: expected } of peers) {
    if (response === undefined) continue;
    if (response.id === id) return wait(`safekeeper ${id} still runs at ${url}`);
    if (expected !== undefined && response.id !== expected)
      return wait(`${url} responds as safekeeper ${response.id} instead of ${expected}`);
  }
  const unreachable = peers.filter(({ response }) => response === undefined);
  if (roster.isNew && peers.every(({ response }) => response?.isEmpty !== false)) {
    if (unreachable.length > 0 && waitedMs < NEW_CLUSTER_GRACE_MS) return wait('other pods are starting');
    return { kind: 'Start', why: 'the cluster is new' };
  }
  if (id !== undefined) return { kind: 'Restore' };
  if (roster.isNew || !roster.isComplete)
    return wait("this pod's id is unknown, and it may be a member that the operator has never seen");
  const absent = unreachable.flatMap((peer) => (peer.isSpare === true ? [] : (peer.id ?? [])));
  if (absent.length > 0) return wait(`this pod's id is unknown, and it may be safekeeper ${absent.join(' or ')}`);
  return { kind: 'Start', why: 'every known member runs elsewhere, so this safekeeper is new' };
}

/** After a reboot the addresses in a roster may belong to other pods, even to safekeepers of another cluster. */
export function isOutdated(roster: Pick<Roster, 'podIp'>, podIp: string | undefined): boolean {
  return roster.podIp !== undefined && podIp !== undefined && roster.podIp !== podIp;
}

function wait(why: string): EmptyDiskPlan {
  return { kind: 'Wait', why };
}
