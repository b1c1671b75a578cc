// Decides which id a pod's safekeeper has, and whether the pod's *roster* can be trusted. The roster is the annotation in which the
// operator tells `restore` the safekeeper's id, peers and timelines ("Starts in pods" in docs/internals/starts.md).

/** The fields of a roster that say which pod it was written for. */
export interface RosterAddress {
  readonly namespace?: string | undefined;
  readonly pod?: string | undefined;
  readonly podIp?: string | undefined;
}

/** A peer that the roster names, and the response that has just come from its address. */
export interface ProbedPeer {
  readonly id?: number | undefined;
  readonly url?: string | undefined;
  readonly isSpare?: boolean | undefined;
  /** The id that the peer reported, and whether it has no timelines; undefined without a response. */
  readonly response: { readonly id: number; readonly isEmpty: boolean } | undefined;
}

export interface PodStart {
  /** The pod's roster; undefined if it has none, or only one that was written for another pod. */
  readonly roster:
    | (RosterAddress & { readonly replaced: readonly number[]; readonly isNew: boolean; readonly isComplete: boolean })
    | undefined;
  readonly peers: readonly ProbedPeer[];
  readonly id: number | undefined;
  readonly podIp: string | undefined;
  /** Whether the disk has timelines, and no refill is under way. */
  readonly isUsed: boolean;
  readonly waitedMs: number;
}

/** How `restore` begins in a pod. `RestoreAlone`: the disk is checked, but no peer is asked. `Start`: there is nothing to restore. */
export type PodStartPlan =
  | { readonly kind: 'Restore' }
  | { readonly kind: 'RestoreAlone' | 'Start'; readonly why: string }
  /** `isForGood`: the safekeeper must never start, so no message may say how to start it anyway. */
  | { readonly kind: 'Wait'; readonly why: string; readonly isForGood?: boolean };

/**
 * How long a pod with an empty disk waits for its peers, before it assumes that a new SafekeeperCluster has no timelines yet. The peers may
 * have timelines from before the SafekeeperCluster was created, and need this long to start and respond.
 */
const NEW_CLUSTER_GRACE_MS = 5_000;
/**
 * How long `restore` waits for the operator to update the pod's roster (the annotation that names its peers). The wait is short, because
 * the operator may be down. The limit applies only if `restore` can go on without the update:
 * - The disk has timelines, so the safekeeper can start without its peers.
 * - The outdated roster has the peers' DNS names, by which `restore` can still reach them.
 */
export const ROSTER_TIMEOUT_MS = 5_000;

/** Decides how `restore` begins in a pod: restore, start or wait. It never guesses the safekeeper's id. */
// oxlint-disable-next-line complexity
export function planPodStart({ roster, peers, id, podIp, isUsed, waitedMs }: PodStart): PodStartPlan {
  if (id !== undefined && roster?.replaced.includes(id) === true)
    return {
      kind: 'Wait',
      why: `safekeeper ${id} was replaced and must not run again`,
      isForGood: true,
    };
  if (roster === undefined || isOutdated(roster, podIp)) {
    const why =
      roster === undefined
        ? 'the operator has not told this pod who its peers are'
        : 'the pod has a new address, and the operator has not confirmed the addresses of its peers yet';
    return isUsed && waitedMs >= ROSTER_TIMEOUT_MS ? { kind: 'RestoreAlone', why } : wait(why);
  }
  for (const { url, response, id: expected } of peers) {
    if (response === undefined) continue;
    if (response.id === id) return wait(`safekeeper ${id} still runs at ${url}`);
    if (expected !== undefined && response.id !== expected)
      return wait(`${url} responds as safekeeper ${response.id} instead of ${expected}`);
  }
  if (isUsed) return { kind: 'Restore' };
  const unreachable = peers.filter(({ response }) => response === undefined);
  if (roster.isNew && peers.every(({ response }) => response?.isEmpty !== false)) {
    if (unreachable.length > 0 && waitedMs < NEW_CLUSTER_GRACE_MS) return wait('other pods are starting');
    return { kind: 'Start', why: 'the cluster is new' };
  }
  if (id !== undefined) return { kind: 'Restore' };
  if (roster.isNew || !roster.isComplete)
    return wait("this pod's id is unknown, so the pod may be a member that the operator has never seen");
  const absent = unreachable.flatMap((peer) => (peer.isSpare === true ? [] : (peer.id ?? [])));
  if (absent.length > 0) return wait(`this pod's id is unknown, so the pod may be safekeeper ${absent.join(' or ')}`);
  return { kind: 'Start', why: 'every known member runs elsewhere, so this safekeeper is new' };
}

/**
 * Whether the roster was written for another pod. That happens when a backup tool copies a pod with its annotations. The copied roster then
 * names the peers of the original pod.
 */
export function isForeign(roster: RosterAddress, own: RosterAddress): boolean {
  return differ(roster.namespace, own.namespace) || differ(roster.pod, own.pod);
}

/**
 * Whether the pod has got a new IP address since the operator wrote its roster, as happens after a reboot. The peers may then have new
 * addresses too. Their addresses in the roster may now belong to other pods, even to safekeepers of another cluster.
 */
export function isOutdated(roster: RosterAddress, podIp: string | undefined): boolean {
  return differ(roster.podIp, podIp);
}

function differ(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other;
}

function wait(why: string): PodStartPlan {
  return { kind: 'Wait', why };
}
