import type { Clock } from '../../../base/clock.ts';
import { mapBounded } from '../../../base/concurrency.ts';
import { describeError, Failure } from '../../../base/failure.ts';
import type { TenantId } from '../../../domain/ids.ts';
import type { HttpSender } from '../../../http/client.ts';
import { PageserverClient, type Shard } from '../../../safekeeper/pageserver.ts';

export interface PlacedShard extends Shard {
  readonly client: PageserverClient;
  /**
   * Set if the shard's pageserver no longer lists the shard, or does not respond. The entry is still kept, so that an older copy of the
   * shard on another pageserver is recognized as outdated. An older copy has a lower `generation`, which Neon increases each time it
   * assigns the shard to a pageserver.
   */
  readonly isGone: boolean;
  /**
   * Whether the shard's location is certain, because every pageserver has responded in a search that found the shard. If false, a
   * pageserver that did not respond may have a newer copy of the shard.
   */
  readonly isConfirmed: boolean;
}

export interface ShardDirectoryOptions {
  readonly http: HttpSender;
  /** Returns an entry for each pageserver: its address, or a `Failure` that says why it has none. The call has its own deadline. */
  readonly findUrls: (signal: AbortSignal) => Promise<ReadonlyArray<string | Failure>>;
  readonly clock: Clock;
}

interface Listing {
  readonly tenants: ReadonlyMap<TenantId, readonly PlacedShard[]>;
  /** The error of the first pageserver that did not list its shards, or the reason why no pageserver was found. */
  readonly problem: string | undefined;
}

const CONCURRENCY = 8;
export const LASTING_MS = 30_000;
const LISTING_AGE_MIN_MS = 3_000;

/** Which pageserver has which shard. */
export class ShardDirectory {
  private readonly options: ShardDirectoryOptions;
  private last: Listing = { tenants: new Map(), problem: undefined };
  private listedAtMs = Number.NEGATIVE_INFINITY;
  /** Monotonic time at which the attempts to list the shards began to fail. Meaningful only while there is a problem. */
  private troubleSinceMs = Number.POSITIVE_INFINITY;
  private listing: Promise<void> | undefined;

  constructor(options: ShardDirectoryOptions) {
    this.options = options;
  }

  get problem(): string | undefined {
    return this.last.problem;
  }

  /** Why the pageservers' shards cannot be listed. Undefined until the problem has lasted longer than a pageserver takes to restart. */
  get lastingProblem(): string | undefined {
    return this.listedAtMs - this.troubleSinceMs >= LASTING_MS ? this.problem : undefined;
  }

  /** The URL of a pageserver that has a shard of the tenant. */
  urlOf(tenant: TenantId): string | undefined {
    return this.last.tenants.get(tenant)?.[0]?.client.url;
  }

  /** Whether all pageservers have responded, and none has the tenant. */
  lacks(tenant: TenantId): boolean {
    return this.problem === undefined && (this.last.tenants.get(tenant) ?? []).every(({ isGone }) => isGone);
  }

  /**
   * Returns a warning if the tenant may have moved to a pageserver that does not respond. The positions from the tenant's known pageservers
   * may then be out of date. They still show how far the commits reach at least, because a pageserver reads only committed WAL.
   */
  doubtAbout(tenant: TenantId): string | undefined {
    if (this.last.tenants.get(tenant)?.every(({ isConfirmed }) => isConfirmed) !== false) return undefined;
    return `the tenant may have moved to a pageserver that does not respond (${this.problem}). If that pageserver is gone for good, take it out of spec.pageservers`;
  }

  /**
   * Forgets the shards that have disappeared from the pageservers, unless their tenant is in `wanted`. Otherwise, if a deleted tenant were
   * created again, its new shards would be ignored as outdated: they start at generation 1, which is lower than the remembered one.
   */
  keepOnly(wanted: ReadonlySet<TenantId>): void {
    const kept = [...this.last.tenants].flatMap(([tenant, all]) => {
      const shards = wanted.has(tenant) ? all : all.filter(({ isGone }) => !isGone);
      return shards.length === 0 ? [] : [[tenant, shards] as const];
    });
    this.last = { ...this.last, tenants: new Map(kept) };
  }

  /** The tenant's shards, as the pageservers last listed them. Throws a Failure `PageserverSilent` if a shard is missing or not active. */
  shardsOf(tenant: TenantId): readonly PlacedShard[] {
    const newest = new Map<number, PlacedShard>();
    const all = this.last.tenants.get(tenant) ?? [];
    // While a tenant is being split into more shards, the pageservers list both the old and the new shards. Use only the new shards, which
    // have the higher shard count.
    const count = Math.max(...all.map((shard) => shard.count));
    for (const shard of all)
      if (shard.count === count && shard.generation >= (newest.get(shard.number)?.generation ?? 0))
        newest.set(shard.number, shard);
    const shards = [...newest.values()].sort((a, b) => a.number - b.number);
    if (shards.length === count && shards.every(({ isActive }) => isActive)) return shards;
    const gone = shards.find(({ isGone }) => isGone);
    const newer = `the newest copy of the timeline's tenant. That copy (tenant generation ${gone?.generation}) was last seen on ${gone?.client.url}. If the tenant was deleted and created again, restart the operator`;
    const inactive = gone === undefined ? "the timeline's tenant in the state Active" : newer;
    const what = this.lacks(tenant)
      ? "the timeline's tenant"
      : shards.length < count
        ? "every shard of the timeline's tenant"
        : inactive;
    throw new Failure('PageserverSilent', this.problem ?? `no pageserver has ${what}`);
  }

  /** Lists the shards of all pageservers again, unless that has just been done. Never rejects. */
  refresh(signal: AbortSignal): Promise<void> {
    const { clock } = this.options;
    if (clock.monotonicMs() - this.listedAtMs >= LISTING_AGE_MIN_MS)
      this.listing ??= this.list(signal).then((listing) => {
        this.listedAtMs = clock.monotonicMs();
        if (this.problem === undefined) this.troubleSinceMs = this.listedAtMs;
        this.last = listing;
        this.listing = undefined;
      });
    return this.listing ?? Promise.resolve();
  }

  private async list(signal: AbortSignal): Promise<Listing> {
    const { http, findUrls } = this.options;
    const tenants = new Map<TenantId, PlacedShard[]>();
    let problem: string | undefined;
    const note = (error: unknown) => {
      problem ??= describeError(error);
      return [];
    };
    const urls = await findUrls(signal).catch(note);
    if (urls.length === 0) problem ??= 'no pageserver was found';
    const listed = await mapBounded(urls, CONCURRENCY, async (url) => {
      if (typeof url !== 'string') return note(url);
      const client = new PageserverClient({ http, url });
      return (await client.shards(signal).catch(note)).map((shard) => ({ ...shard, client }));
    });
    const add = (shard: PlacedShard) => tenants.set(shard.tenantId, [...(tenants.get(shard.tenantId) ?? []), shard]);
    const isConfirmed = ({ tenantId, id }: Shard) =>
      problem === undefined ||
      this.last.tenants.get(tenantId)?.some((each) => each.id === id && each.isConfirmed) === true;
    for (const shard of listed.flat()) add({ ...shard, isGone: false, isConfirmed: isConfirmed(shard) });
    for (const shard of [...this.last.tenants.values()].flat()) {
      const isNewest = (each: Shard) => each.id !== shard.id || each.generation < shard.generation;
      if ((tenants.get(shard.tenantId) ?? []).every(isNewest))
        add({ ...shard, isActive: false, isGone: true, isConfirmed: isConfirmed(shard) });
    }
    return { tenants, problem };
  }
}
