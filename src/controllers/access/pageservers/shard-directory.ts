import type { Clock } from '../../../base/clock.ts';
import { mapBounded } from '../../../base/concurrency.ts';
import { describeError, Failure } from '../../../base/failure.ts';
import type { TenantId } from '../../../domain/ids.ts';
import type { HttpSender } from '../../../http/client.ts';
import { PageserverClient, type Shard } from '../../../safekeeper/pageserver.ts';

export interface PlacedShard extends Shard {
  readonly client: PageserverClient;
}

export interface ShardDirectoryOptions {
  readonly http: HttpSender;
  /** The addresses of all pageservers. It has a deadline. */
  readonly findUrls: (signal: AbortSignal) => Promise<readonly string[]>;
  readonly clock: Clock;
}

interface Listing {
  readonly tenants: ReadonlyMap<TenantId, readonly PlacedShard[]>;
  /** The first pageserver that did not list its shards, or why none was found. */
  readonly problem: string | undefined;
}

const CONCURRENCY = 8;
const LASTING_MS = 30_000;
const LISTING_AGE_MIN_MS = 3_000;

/** Which pageserver has which shard. */
export class ShardDirectory {
  private readonly options: ShardDirectoryOptions;
  private last: Listing = { tenants: new Map(), problem: undefined };
  private listedAtMs = Number.NEGATIVE_INFINITY;
  /** When the current problem was first seen. */
  private troubleSinceMs = Number.POSITIVE_INFINITY;
  private listing: Promise<void> | undefined;

  constructor(options: ShardDirectoryOptions) {
    this.options = options;
  }

  get problem(): string | undefined {
    return this.last.problem;
  }

  /** One that is more than a restart. */
  get lastingProblem(): string | undefined {
    return this.listedAtMs - this.troubleSinceMs >= LASTING_MS ? this.problem : undefined;
  }

  /** Of a pageserver that has a shard of the tenant. */
  urlOf(tenant: TenantId): string | undefined {
    return this.last.tenants.get(tenant)?.[0]?.client.url;
  }

  /** All shards of the tenant at the last listing. Throws a Failure `PageserverSilent` unless they are complete and active. */
  shardsOf(tenant: TenantId): readonly PlacedShard[] {
    const newest = new Map<number, PlacedShard>();
    const all = this.last.tenants.get(tenant) ?? [];
    // While a shard is being split, it and its children are there.
    const count = Math.max(...all.map((shard) => shard.count));
    for (const shard of all)
      if (shard.count === count && shard.generation >= (newest.get(shard.number)?.generation ?? 0))
        newest.set(shard.number, shard);
    const shards = [...newest.values()].sort((a, b) => a.number - b.number);
    if (shards.length === count && shards.every(({ isActive }) => isActive)) return shards;
    const what =
      all.length === 0 ? 'its tenant' : shards.length < count ? 'every shard of its tenant' : 'its tenant active';
    throw new Failure('PageserverSilent', this.problem ?? `no pageserver has ${what}`);
  }

  /** Lists again, unless that has just been done. Never rejects. */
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
    const add = (shard: PlacedShard) => tenants.set(shard.tenantId, [...(tenants.get(shard.tenantId) ?? []), shard]);
    await mapBounded(urls, CONCURRENCY, async (url) => {
      const client = new PageserverClient({ http, url });
      for (const shard of await client.shards(signal).catch(note)) add({ ...shard, client });
    });
    // An outdated attachment does not count because the pageserver with the newer one is silent.
    for (const shard of problem === undefined ? [] : [...this.last.tenants.values()].flat())
      if (
        (tenants.get(shard.tenantId) ?? []).every((each) => each.id !== shard.id || each.generation < shard.generation)
      )
        add({ ...shard, isActive: false });
    return { tenants, problem };
  }
}
