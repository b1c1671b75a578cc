import { describeError, Failure } from '../base/failure.ts';
import { detached } from '../base/text.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import { INVALID_LSN, type Lsn, maxLsn } from '../domain/lsn.ts';
import { type Generation, isMember } from '../domain/membership.ts';
import type { Hearsay } from '../domain/start/start-rule.ts';
import { describeUnreachablePeer, type Peer, type Peers } from '../recovery/access/peers.ts';
import type { TimelineActivity } from '../safekeeper/http-api/activity.ts';

/** A timeline that may belong in the data directory. */
export interface KnownTimeline extends TenantTimelineId {
  /** The peers that list the timeline, sorted by id. */
  readonly listedBy: readonly SafekeeperId[];
  /**
   * Whether the timeline is explicitly wanted here: a person's or the storage controller's list names it, or its replica needs a
   * repair.
   */
  readonly isNamed: boolean;
  /** The highest `flush_lsn` and the highest `peer_horizon_lsn` that any peer reports; 0 if no peer reports them. */
  readonly flushLsn: Lsn;
  readonly peerHorizonLsn: Lsn;
  /** How much WAL has to be copied: the largest amount that any peer reports, or 0. */
  readonly walBytes: number;
  /**
   * Whether at least one peer has the timeline, and each such peer has reported the timeline's LSNs and computes. The
   * check for a hollow replica can then usually do without a request for the timeline's status.
   */
  readonly isReported: boolean;
  /**
   * Whether the timeline has a membership generation; undefined when no peer has reported on it. With a generation, a missing
   * replica that a compute creates again cannot vote.
   */
  readonly hasGeneration: boolean | undefined;
  /**
   * Whether the peers' replicas all end at the same LSN, or all have a connected compute. If so, none of them is merely
   * left over from a move of the timeline to other safekeepers.
   */
  readonly isInStep?: boolean;
}

/** Source of the timelines that belong here. */
export type TimelineSource =
  /** The timelines that the peers list. If `only` is set, all others are left out. */
  | { readonly kind: 'Peers'; readonly only?: ReadonlySet<string> }
  /**
   * A complete list from a person or the storage controller, which is read once. `NotOffered` means that there is no such list,
   * so the peers' timelines are used.
   */
  | {
      readonly kind: 'List';
      readonly read: (signal: AbortSignal) => Promise<readonly TenantTimelineId[] | 'NotOffered'>;
    };

export interface InventoryOptions {
  readonly source: TimelineSource;
  readonly peers: Peers;
  readonly ownId: SafekeeperId;
  /** Whether an unreachable peer has a disk. A peer without a disk has no timelines, so its list is not waited for. */
  readonly hasDisk?: ((url: string, signal: AbortSignal) => Promise<boolean>) | undefined;
}

/**
 * A timeline's positions and computes on one peer. It has no strings, because a string that is cut from the peer's response would
 * keep that whole response in memory.
 */
interface Activity extends Omit<TimelineActivity, keyof TenantTimelineId | 'membership'> {
  readonly generation: Generation;
  /** Whether the timeline's configuration names this safekeeper as a member. */
  readonly isOurs: boolean;
}

/** Responses of one peer: its list of timelines, and their positions and computes if the peer has an API for those. */
interface PeerView {
  readonly timelines: ReadonlyMap<string, TenantTimelineId>;
  readonly activity: ReadonlyMap<string, Activity>;
}

/**
 * Finds the timelines to restore with two requests for each peer, however many timelines it has. A peer that does not
 * respond is asked again at the next scan, and the timelines of the others are known meanwhile.
 */
export class Inventory {
  private readonly options: InventoryOptions;
  private readonly views = new Map<SafekeeperId, PeerView>();
  private readonly problems = new Map<string, unknown>();
  private readonly handedOut = new Set<string>();
  private source: TimelineSource;
  private list: readonly TenantTimelineId[] | undefined;
  private othersCount = 0;
  private withoutDisk: ReadonlySet<string> = new Set();

  constructor(options: InventoryOptions) {
    this.options = options;
    this.source = options.source;
  }

  /** Why the result may be incomplete: one line for each missing peer or list. Empty when it is complete. */
  get missing(): readonly string[] {
    const { peers } = this.options;
    const problems = [...this.problems.values()].map(describeProblem);
    if (this.source.kind === 'List') return this.list === undefined ? problems : [];
    const silent = peers.silent.filter(({ url }) => !this.withoutDisk.has(url));
    return [...silent.map(describeUnreachablePeer), ...problems];
  }

  /** How many peers have listed timelines, and whether the result is complete. A complete list from elsewhere counts as one such peer. */
  get hearsay(): Omit<Hearsay, 'expectsTimelines'> {
    const { peers } = this.options;
    const sizes = this.list === undefined ? [...this.views.values()].map(({ timelines }) => timelines.size) : [1];
    const holderCount = sizes.filter((size) => size > 0).length;
    const otherCount = peers.known.length + peers.silent.length - holderCount;
    return { holderCount, otherCount, isComplete: this.missing.length === 0 };
  }

  /**
   * Stops waiting for a list that could not be read, and uses the peers' timelines from the next scan on. Returns false if no
   * list was awaited.
   */
  doWithoutList(): boolean {
    if (this.source.kind === 'Peers' || this.list !== undefined) return false;
    this.source = { kind: 'Peers' };
    return true;
  }

  /**
   * Returns what the peers have reported about a timeline that this safekeeper should have, even if no peer lists it.
   * Later scans do not return that timeline again.
   */
  claim({ tenantId, timelineId }: TenantTimelineId): KnownTimeline {
    return this.describe({ tenantId, timelineId }).known;
  }

  /** Number of timelines that the last scan left out, because they belong to other safekeepers. */
  get ofOthers(): number {
    return this.othersCount;
  }

  /**
   * Asks all peers that have not responded yet for their timelines, in parallel. Returns the timelines that no earlier
   * scan has returned, except those that are known to belong on other safekeepers. Timelines with a connected compute
   * come first, and then the most recently written ones. Throws the signal's reason, a Failure `SafekeeperIdConflict`,
   * or `CredentialsInvalid` when every peer refuses the token.
   */
  async scan(signal: AbortSignal): Promise<readonly KnownTimeline[]> {
    const { peers } = this.options;
    await peers.identify(signal);
    const unread = peers.known.filter(({ id }) => !this.views.has(id));
    const readings = unread.map((peer) => this.readPeer(peer, signal));
    await Promise.all([...readings, this.readList(signal), this.lookForDisks(signal)]);
    signal.throwIfAborted();
    this.requireToken();
    return this.takeNew();
  }

  /** Throws if all peers refuse the token, because waiting is then useless. A single peer that refuses it counts as unreachable. */
  private requireToken(): void {
    const problems = [...this.options.peers.silent.map(({ problem }) => problem), ...this.problems.values()];
    if (this.views.size > 0 || problems.length === 0 || !problems.every(isRefusal)) return;
    throw new Failure('CredentialsInvalid', describeProblem(problems[0]));
  }

  private async readPeer(peer: Peer, signal: AbortSignal): Promise<void> {
    try {
      const { ownId } = this.options;
      const [timelines, activity] = await Promise.all([readTimelines(peer, signal), readActivity(peer, ownId, signal)]);
      this.views.set(peer.id, { timelines, activity });
      this.problems.delete(peer.url);
    } catch (error) {
      this.problems.set(peer.url, error);
    }
  }

  private async lookForDisks(signal: AbortSignal): Promise<void> {
    const { hasDisk, peers } = this.options;
    if (hasDisk === undefined) return;
    const urls = await Promise.all(peers.silent.map(async ({ url }) => ((await hasDisk(url, signal)) ? [] : [url])));
    this.withoutDisk = new Set(urls.flat());
  }

  private async readList(signal: AbortSignal): Promise<void> {
    const { source } = this;
    if (source.kind === 'Peers' || this.list !== undefined) return;
    try {
      const list = await source.read(signal);
      if (list === 'NotOffered') this.source = { kind: 'Peers' };
      else this.list = list;
      this.problems.delete('list');
    } catch (error) {
      if (isRefusal(error)) throw error;
      this.problems.set('list', error);
    }
  }

  private takeNew(): readonly KnownTimeline[] {
    const { source } = this;
    const views = [...this.views.values()];
    const named =
      source.kind === 'List' ? (this.list ?? []) : views.flatMap(({ timelines }) => [...timelines.values()]);
    const others = new Set<string>();
    const found: Array<{ readonly known: KnownTimeline; readonly rank: number }> = [];
    for (const { tenantId, timelineId } of named) {
      const key = formatTenantTimelineId({ tenantId, timelineId });
      if (this.handedOut.has(key) || (source.kind === 'Peers' && source.only?.has(key) === false)) continue;
      const activities = views.flatMap((view) => view.activity.get(key) ?? []);
      // The newest membership configuration says whether the timeline belongs here. If every peer that has the timeline
      // has reported its configuration, a timeline of other safekeepers can be left out without a request for its
      // status.
      const newest = activities.length === this.whoHas(key).length ? newestOf(activities) : undefined;
      const isOfOthers = newest !== undefined && newest.generation > 0 && !newest.isOurs;
      if (isOfOthers && source.kind === 'Peers' && source.only === undefined) others.add(key);
      else found.push(this.describe({ tenantId, timelineId }));
    }
    this.othersCount = others.size;
    return found.sort((a, b) => b.rank - a.rank).map(({ known }) => known);
  }

  private describe(id: TenantTimelineId): { readonly known: KnownTimeline; readonly rank: number } {
    const key = formatTenantTimelineId(id);
    const activities = [...this.views.values()].flatMap((view) => view.activity.get(key) ?? []);
    const [listedBy, newest] = [this.whoHas(key), newestOf(activities)];
    this.handedOut.add(key);
    const known = {
      ...id,
      listedBy,
      isInStep: areInStep(activities),
      isNamed: this.source.kind === 'List',
      isReported: activities.length === listedBy.length && activities.length > 0,
      hasGeneration: newest === undefined ? undefined : newest.generation > 0,
      ...furthest(activities),
    };
    return { known, rank: recency(activities) };
  }

  private whoHas(key: string): SafekeeperId[] {
    const listedBy = [...this.views].filter(([, view]) => view.timelines.has(key)).map(([id]) => id);
    return listedBy.sort((a, b) => (a < b ? -1 : 1));
  }
}

function newestOf(activities: readonly Activity[]): Activity | undefined {
  return activities.reduce<Activity | undefined>(
    (best, activity) => (best === undefined || activity.generation > best.generation ? activity : best),
    undefined,
  );
}

function isRefusal(error: unknown): boolean {
  return error instanceof Failure && error.reason === 'CredentialsInvalid';
}

function describeProblem(error: unknown): string {
  return `${describeError(error)}${isRefusal(error) ? ': it needs a token with the scope safekeeperdata' : ''}`;
}

async function readTimelines({ client }: Peer, signal: AbortSignal): Promise<Map<string, TenantTimelineId>> {
  const timelines = new Map<string, TenantTimelineId>();
  for await (const batch of client.listTimelines(signal)) {
    for (const id of batch) timelines.set(formatTenantTimelineId(id), id);
  }
  return timelines;
}

/**
 * Reads the positions and computes of all timelines of a peer. If that fails, the result is empty: timelines are then restored in
 * any order, and more statuses have to be read.
 */
async function readActivity(
  { client }: Peer,
  ownId: SafekeeperId,
  signal: AbortSignal,
): Promise<Map<string, Activity>> {
  const activities = new Map<string, Activity>();
  try {
    for await (const batch of client.listActivity(signal)) {
      for (const { tenantId, timelineId, membership, ...activity } of batch) {
        const { generation } = membership;
        const isOurs = isMember(membership, ownId);
        const key = detached(formatTenantTimelineId({ tenantId, timelineId }));
        activities.set(key, { ...activity, generation, isOurs });
      }
    }
    return activities;
  } catch {
    signal.throwIfAborted();
    return new Map();
  }
}

function areInStep(activities: readonly Activity[]): boolean {
  return (
    new Set(activities.map(({ flushLsn }) => flushLsn)).size === 1 || activities.every(({ computes }) => computes > 0)
  );
}

function furthest(activities: readonly Activity[]): Pick<KnownTimeline, 'flushLsn' | 'peerHorizonLsn' | 'walBytes'> {
  return {
    flushLsn: activities.reduce<Lsn>((far, { flushLsn }) => maxLsn(far, flushLsn), INVALID_LSN),
    peerHorizonLsn: activities.reduce<Lsn>((far, { peerHorizonLsn }) => maxLsn(far, peerHorizonLsn), INVALID_LSN),
    walBytes: Math.max(0, ...activities.map(({ walBytes }) => walBytes)),
  };
}

/** The wall time in ms of the timeline's last write. A timeline with a connected compute gets the highest value. */
function recency(activities: readonly Activity[]): number {
  return Math.max(
    0,
    ...activities.map(({ computes, walModifiedMs = 0 }) => (computes > 0 ? Number.MAX_SAFE_INTEGER : walModifiedMs)),
  );
}
