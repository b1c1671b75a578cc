import { mapBounded } from '../../../base/concurrency.ts';
import { describeError } from '../../../base/failure.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import { USUAL_MEMBER_COUNT } from '../../../domain/membership.ts';
import { isBeingRestored } from '../../../safekeeper/http-api/client.ts';
import type { IdConflict } from '../connection/access-causes.ts';
import type { SafekeeperPod } from './pods.ts';
import { toSafekeeperId } from '../../../api/fields.ts';
import type { PodTrouble } from '../../../kube/pod-trouble.ts';

/** The address and the pod at which a safekeeper was last found. */
export interface Place {
  readonly url: string;
  /**
   * The pod's UID. Undefined if two pods report this safekeeper's id, or if the address was read from a cluster status that did not store
   * the UID.
   */
  readonly podUid: string | undefined;
}

/** A safekeeper found by its pod. */
export interface FoundSafekeeper extends Place {
  readonly id: SafekeeperId;
  /** Whether the safekeeper has no pod now. Its old address must then not be used, because another safekeeper may have got that address. */
  readonly isGone: boolean;
  /** Why the pod at this address has no running safekeeper, if that is known. */
  readonly trouble: string | undefined;
}

interface SilentPod extends PodTrouble {
  readonly pod: string;
  readonly isRestoring?: true;
}

/** Result of a search for pods. */
export interface Discovery {
  readonly safekeepers: readonly FoundSafekeeper[];
  /**
   * Safekeeper ids that must not be used, because two processes may be running with the same id. The value says why ("Verified ids" in
   * docs/internals/recovery.md).
   */
  readonly conflicts: ReadonlyMap<SafekeeperId, IdConflict>;
  /**
   * The pods for which the operator does not know which safekeeper they run. Each entry says why the pod has not reported a safekeeper id.
   */
  readonly unidentified: readonly SilentPod[];
  /** Whether the safekeeper's id is known for every pod. If not, the size of the cluster is unknown. */
  readonly isComplete: boolean;
  /** Safekeepers that this search has found at a new address. The operator uses the new address from now on. */
  readonly moved: ReadonlyArray<Pick<FoundSafekeeper, 'id' | 'url'>>;
}

export interface PodProbes {
  /** Reads the id of the safekeeper at an address. */
  readonly ask: (url: string, signal: AbortSignal) => Promise<SafekeeperId>;
  /** UIDs of the running pods with this address, in any SafekeeperCluster. Empty if that is not known. */
  readonly podsAt: (url: string, signal: AbortSignal) => Promise<readonly string[]>;
}

interface KnownPlace extends Place {
  /** Monotonic time in ms since when the safekeeper has had no pod. */
  readonly goneSinceMs: number | undefined;
}

interface Claim {
  readonly pod: SafekeeperPod & { readonly url: string };
  readonly id: SafekeeperId;
}

/** A snapshot of the cluster's pods, taken when there were more pods than known safekeepers because some pods had not reported an id. */
interface Shortfall {
  readonly podCount: number;
  /** Names of the pods that have never reported a safekeeper id. */
  readonly strangers: readonly string[];
  /** Monotonic time at which the pods were counted. */
  readonly atMs: number;
}

const ASK_CONCURRENCY = 16;
/** A safekeeper without timelines is forgotten when its pod has been gone for this long. */
const FORGET_AFTER_MS = 60 * 60_000;
/** If a deleted pod has no replacement after this time, the operator assumes that the pod was removed on purpose. */
const AWAIT_NEXT_POD_MS = 5 * 60_000;

/**
 * Knows which safekeeper runs in which pod. A pod is asked for its safekeeper's id when the pod is new or has a new address, and every scan
 * checks that id again. If a pod disappears, its safekeeper counts as unreachable, and still counts towards the size of the cluster.
 *
 * When a new pod reports a known id at a new address, the old process may still be running, and one of the two processes may have an old
 * disk. So neither address is used until both of these are true:
 * - Kubernetes no longer lists the old pod.
 * - Nothing responds with that id at the old address. The exception is an old address that now belongs to another pod, such as another
 *   cluster's safekeeper with the same id.
 */
export class PodDirectory {
  private readonly probes: PodProbes;
  private readonly homes: Map<SafekeeperId, KnownPlace>;
  /** UIDs of the current pods that have reported a safekeeper id at some time. */
  private identified: ReadonlySet<string> = new Set();
  private shortfall: Shortfall | undefined;

  /**
   * `known` maps the safekeepers that are already known to their addresses. They were found by the previous operator process, or under an
   * earlier spec. A safekeeper whose address is no longer valid maps to undefined.
   */
  constructor(probes: PodProbes, known: ReadonlyMap<SafekeeperId, Place | undefined>) {
    this.probes = probes;
    const home = (place: Place = { url: '', podUid: undefined }): KnownPlace => ({ ...place, goneSinceMs: undefined });
    this.homes = new Map([...known].map(([id, place]) => [id, home(place)]));
  }

  /**
   * Finds out which safekeeper runs in each pod. `mayForget` says whether a safekeeper whose pod has long been gone may
   * be dropped. Throws only if the signal is aborted.
   */
  async refresh(
    pods: readonly SafekeeperPod[],
    mayForget: (id: SafekeeperId) => boolean,
    nowMs: number,
    signal: AbortSignal,
  ): Promise<Discovery> {
    const { claims, unreachable } = await this.identify(pods, signal);
    const conflicts = new Map<SafekeeperId, IdConflict>();
    const moved: Array<Pick<FoundSafekeeper, 'id' | 'url'>> = [];
    /**
     * The safekeeper ids that are new to the operator, and that several pods report at once. Each id maps to the URL of the first of those
     * pods.
     */
    const disputed = new Map<SafekeeperId, string>();
    let extraCount = 0;
    for (const [id, [first, second, ...more]] of groupById(claims)) {
      if (first === undefined) continue;
      const { url, uid } = first.pod;
      const home = this.homes.get(id);
      const former = second === undefined ? await this.formerAddress(first, home, { pods, claims }, signal) : undefined;
      if (second !== undefined || former !== undefined) {
        conflicts.set(
          id,
          former === undefined
            ? { problem: `${url} and ${second?.pod.url} both respond with id ${id}` }
            : {
                problem: `${url} responds with id ${id}, but the old process of that safekeeper may still run at ${former}`,
                hasFormerProcess: true,
              },
        );
        extraCount += second === undefined ? 0 : more.length + 1;
        if (home === undefined) disputed.set(id, url);
        continue;
      }
      if (home !== undefined && home.url !== '' && home.url !== url) moved.push({ id, url });
      this.homes.set(id, { url, podUid: uid, goneSinceMs: undefined });
    }
    this.noteStated(pods.filter(({ name }) => unreachable.some(({ pod }) => pod === name)));
    const owners = new Map(claims.map(({ pod, id }) => [pod.url, id]));
    this.noteGone((id, url) => owners.get(url) !== id, mayForget, nowMs);
    const homes = [...this.homes].map(([id, { url, podUid, goneSinceMs }]) => {
      return { id, url, podUid, isGone: goneSinceMs !== undefined };
    });
    const troubles = new Map(pods.map(({ url, trouble }) => [url, trouble?.problem]));
    const claimed = [...disputed].map(([id, url]) => ({ id, url, podUid: undefined, isGone: false }));
    const safekeepers = [...homes, ...claimed].map((safekeeper) => {
      return { ...safekeeper, trouble: troubles.get(safekeeper.url) };
    });
    const homeUrls = new Set(homes.map(({ url }) => url));
    const podCount = pods.length - extraCount;
    const strangers = this.noteIdentified(pods, claims);
    const isShort = safekeepers.length < podCount;
    if (isShort) this.shortfall = { podCount, strangers, atMs: nowMs };
    const awaited = isShort ? [] : this.awaitedPods(pods, safekeepers.length, nowMs);
    return {
      safekeepers: safekeepers.sort((a, b) => (a.id < b.id ? -1 : 1)),
      conflicts,
      unidentified: [...unreachable.filter(({ url }) => url === undefined || !homeUrls.has(url)), ...awaited],
      isComplete: !isShort && awaited.length === 0,
      moved,
    };
  }

  /** Remembers which pods have reported an id, and returns the names of those that never have. */
  private noteIdentified(pods: readonly SafekeeperPod[], claims: readonly Claim[]): string[] {
    const uids = new Set([...this.identified, ...claims.map(({ pod }) => pod.uid)]);
    this.identified = new Set(pods.map(({ uid }) => uid).filter((uid) => uids.has(uid)));
    return pods.filter(({ uid }) => !uids.has(uid)).map(({ name }) => name);
  }

  /**
   * The pods that were deleted before they reported a safekeeper id, and that Kubernetes will probably create again. They still count as
   * part of the cluster. Otherwise a cluster of three could be mistaken for a cluster of two while its third pod is being replaced.
   */
  private awaitedPods(pods: readonly SafekeeperPod[], knownCount: number, nowMs: number): SilentPod[] {
    if (this.shortfall === undefined) return [];
    const { podCount, atMs } = this.shortfall;
    if (knownCount >= Math.min(podCount, USUAL_MEMBER_COUNT) || nowMs - atMs >= AWAIT_NEXT_POD_MS) return [];
    const strangers = this.shortfall.strangers.filter(
      (pod) => !pods.some(({ name, uid }) => name === pod && this.identified.has(uid)),
    );
    this.shortfall = { podCount, strangers, atMs };
    return strangers
      .filter((pod) => pods.every(({ name }) => name !== pod))
      .map((pod) => ({ pod, problem: 'it was deleted before it reported its id' }));
  }

  /**
   * Asks each pod for its safekeeper's id. A known safekeeper is not asked again as long as its pod and address are the
   * same.
   */
  private async identify(pods: readonly SafekeeperPod[], signal: AbortSignal) {
    const settled = new Map([...this.homes].map(([id, { url, podUid }]) => [`${podUid} ${url}`, id]));
    const claims: Claim[] = [];
    const unreachable: (SilentPod & Pick<SafekeeperPod, 'url'>)[] = [];
    await mapBounded(pods, ASK_CONCURRENCY, async (pod) => {
      const { name, uid, url, trouble } = pod;
      if (url === undefined) {
        unreachable.push({ pod: name, url, problem: 'it has no address yet', ...trouble });
        return;
      }
      const known = settled.get(`${uid} ${url}`);
      try {
        claims.push({ pod: { ...pod, url }, id: known ?? (await this.probes.ask(url, signal)) });
      } catch (error) {
        signal.throwIfAborted();
        const problem = describeError(error);
        const restoring = isBeingRestored(error) ? ({ isRestoring: true } as const) : {};
        unreachable.push({ pod: name, url, problem, ...trouble, ...restoring });
      }
    });
    return { claims, unreachable: unreachable.sort((a, b) => (a.pod < b.pod ? -1 : 1)) };
  }

  /** The safekeeper's old address, if its previous process may still be running there. */
  private async formerAddress(
    { id, pod }: Claim,
    home: KnownPlace | undefined,
    { pods, claims }: { readonly pods: readonly SafekeeperPod[]; readonly claims: readonly Claim[] },
    signal: AbortSignal,
  ): Promise<string | undefined> {
    if (home === undefined || home.url === '' || home.url === pod.url) return undefined;
    // The safekeeper's address has changed, but its pod is the same. So no second process can be left at the old address.
    if (home.podUid === pod.uid) return undefined;
    // The safekeeper has moved, and a pod at its old address has already reported an id. So there is no need to ask that address again. A
    // different id means that the old process is gone. The same id is a conflict between two pods, which `refresh` reports.
    if (claims.some(({ pod }) => pod.url === home.url)) return undefined;
    // The safekeeper has moved, and a pod at its old address has not reported an id. Only the UID can tell that pod from the safekeeper's
    // old pod. So if the old pod's UID is unknown, assume that the old process still runs.
    if (pods.some((pod) => pod.url === home.url)) return home.podUid === undefined ? home.url : undefined;
    const answer = await this.probes.ask(home.url, signal).catch(() => undefined);
    signal.throwIfAborted();
    if (answer !== id) return undefined;
    return (await this.belongsToAnother(home, signal)) ? undefined : home.url;
  }

  /**
   * Whether the safekeeper's old address now belongs to other pods, and no longer to its old pod. False if the old pod's UID is unknown,
   * because any pod at that address could then be the old pod.
   */
  private async belongsToAnother({ url, podUid }: KnownPlace, signal: AbortSignal): Promise<boolean> {
    if (podUid === undefined) return false;
    const uids = await this.probes.podsAt(url, signal).catch((): readonly string[] => []);
    signal.throwIfAborted();
    return uids.length > 0 && !uids.includes(podUid);
  }

  /**
   * For pods whose safekeeper does not respond, takes the safekeeper's id from a pod annotation that a person has set. An id that a
   * safekeeper has reported itself always wins over the annotation. Once the safekeeper responds, the scans check that the annotated id is
   * right.
   */
  private noteStated(silent: readonly SafekeeperPod[]): void {
    for (const { statedId, url = '', uid } of silent) {
      const id = statedId === undefined ? undefined : toSafekeeperId(statedId);
      const isKnown = [...this.homes].some(([each, { podUid }]) => each === id || podUid === uid);
      if (id !== undefined && !isKnown) this.homes.set(id, { url, podUid: uid, goneSinceMs: undefined });
    }
  }

  private noteGone(
    isGone: (id: SafekeeperId, url: string) => boolean,
    mayForget: (id: SafekeeperId) => boolean,
    nowMs: number,
  ): void {
    for (const [id, home] of this.homes) {
      if (!isGone(id, home.url)) continue;
      const goneSinceMs = home.goneSinceMs ?? nowMs;
      if (nowMs - goneSinceMs >= FORGET_AFTER_MS && mayForget(id)) this.homes.delete(id);
      else this.homes.set(id, { ...home, goneSinceMs });
    }
  }
}

/** Groups the pods by the id that they report. Each group is sorted by pod name, so that messages do not change. */
function groupById(claims: readonly Claim[]): Map<SafekeeperId, Claim[]> {
  const sorted = claims.toSorted((a, b) => (a.pod.name < b.pod.name ? -1 : 1));
  return Map.groupBy(sorted, ({ id }) => id);
}
