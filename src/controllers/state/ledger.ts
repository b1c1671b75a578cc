import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { crc32 } from '@node-rs/crc32';
import {
  currentEntries,
  decodePage,
  encodePage,
  JOURNAL,
  type LedgerEntry,
  type Page,
  SHARD_COUNT,
  standInForJournal,
} from '../../api/ledger.ts';
import { havePositionsChanged } from '../../api/packed-positions.ts';
import { KubeApiError } from '../../kube/api-error.ts';
import { memoized, shared } from './shared.ts';
import type { TimelineTable } from './table.ts';

/** Reads and writes the pages (ConfigMaps) of one cluster's ledger. */
export interface PageStore {
  readonly namespace: string;
  /** Whether the ledger's ConfigMap for recent changes (the *journal*) also holds another cluster's data, as of its last read or write. */
  readonly isJournalShared: boolean;
  read(page: number, signal: AbortSignal): Promise<Buffer | undefined>;
  write(page: number, bytes: Buffer, signal: AbortSignal): Promise<void>;
}

/**
 * The maximum number of entries in the journal, which is the ledger's ConfigMap for recent changes. That many entries take about 600 KiB,
 * and a ConfigMap may have 1 MiB.
 */
export const JOURNAL_ENTRIES_MAX = 4_000;
/**
 * Up to this many unchanged entries may stay in the ledger's ConfigMap for recent changes (the *journal*). They take under 10 KiB, so
 * moving them to the long-term ConfigMaps is not worth an extra write.
 */
export const SMALL_JOURNAL_ENTRIES = 50;

/**
 * Stores what the operator knows about a cluster's timelines (the `TimelineTable`) in ConfigMaps, which together are the *ledger*. There
 * are two kinds of ConfigMap:
 * - One *journal* has the recent changes. Every change is written there.
 * - Several long-term *shards* have the other entries. Each timeline belongs to one shard.
 *
 * The code calls each ConfigMap a *page*, and calls moving entries from the journal to their shard a *fold*.
 */
export class Ledger {
  private readonly table: TimelineTable;
  private readonly store: PageStore;
  private readonly onDamage: (page: number) => void;
  /**
   * The timelines that belong in the *journal*, the ConfigMap for recent changes. The ledger's other ConfigMaps lack the current entries of
   * these timelines.
   */
  private readonly journal = new Set<string>();
  /** A digest of this cluster's data in each of the ledger's ConfigMaps, as it was last read or written. */
  private readonly digests = new Map<number, string>();
  /**
   * For each long-term ConfigMap, the work that was wasted by not moving entries there yet. Every save rewrites all entries in the
   * ConfigMap for recent changes, even the unchanged ones. Each such needless rewrite of an entry counts as one. `compact` moves the
   * entries when the count gets high.
   */
  private readonly repeats = new Map<number, number>();
  /** The timelines whose changes the last save has stored. */
  private lastChanged: ReadonlySet<string> = new Set();
  private isJournalStored = true;
  private checkCount = 0;

  constructor(table: TimelineTable, store: PageStore, onDamage: (page: number) => void) {
    this.table = table;
    this.store = store;
    this.onDamage = onDamage;
  }

  get needsSave(): boolean {
    return !this.isJournalStored || this.table.hasUnsaved;
  }

  /**
   * Whether other clusters keep their recent ledger changes in the same ConfigMap as this cluster. If so, every write by one of those
   * clusters makes Kubernetes store the whole ConfigMap again, including this cluster's unchanged data.
   */
  get isJournalShared(): boolean {
    return this.store.isJournalShared;
  }

  /** Reads the ledger that earlier operator processes have stored, and adds its entries to the new `TimelineTable`. */
  async load(signal: AbortSignal): Promise<void> {
    await this.compare((key, entry) => this.table.inherit(key, entry), signal);
    this.table.takeUnsaved();
  }

  /**
   * Checks one of the ledger's ConfigMaps, a different ConfigMap at each call. If somebody has changed or deleted the ConfigMap, the next
   * `save` stores the affected entries again.
   */
  async check(signal: AbortSignal): Promise<void> {
    const [page, digest] = [...this.digests][this.checkCount++ % this.digests.size] ?? [];
    if (page !== undefined && digestOf(await this.store.read(page, signal)) !== digest)
      await this.compare(() => undefined, signal);
  }

  /**
   * Writes the changed timelines to the ledger's ConfigMap for recent changes (the *journal*). If the journal is too full, entries are
   * first copied to the long-term ConfigMaps. The journal is written last, so an interruption loses no stored entry. Returns the number of
   * long-term ConfigMaps written.
   */
  async save(signal: AbortSignal): Promise<number> {
    this.lastChanged = this.table.takeUnsaved();
    for (const key of this.lastChanged) this.journal.add(key);
    this.isJournalStored = false;
    let foldCount = 0;
    for (let room = JOURNAL_ENTRIES_MAX; ; room = Math.floor(this.journal.size / 2)) {
      foldCount += await this.makeRoom(room, signal);
      try {
        await this.writeJournal(signal);
        return foldCount;
      } catch (error) {
        // If the API server refuses the ConfigMap as too large, move half of its entries to the ledger's other ConfigMaps, and try again.
        // Only the API server knows what fits, because entries differ in size, and other clusters may share the ConfigMap.
        if (this.journal.size === 0 || !isTooLarge(error)) throw error;
      }
    }
  }

  /**
   * Shrinks the *journal*, the ledger's ConfigMap for recent changes. Each save rewrites the whole journal, including the entries that have
   * not changed since the previous save. This method moves such entries to the long-term ConfigMaps (the *shards*). Call it after each
   * `save`. Returns the number of shards written. A failure loses no entry.
   *
   * Writing a shard is costly too. So entries are moved only once rewriting them in the journal has cost as much as one write of an average
   * shard. That way, the shards at most double the amount of data that is written.
   */
  async compact(signal: AbortSignal): Promise<number> {
    const unchanged = [...this.journal].filter((key) => !this.lastChanged.has(key));
    this.lastChanged = new Set();
    if (unchanged.length <= SMALL_JOURNAL_ENTRIES) return 0;
    const shardSize = this.table.size / SHARD_COUNT;
    const due: number[] = [];
    for (const [shard, { length }] of byShard(unchanged)) {
      const repeats = (this.repeats.get(shard) ?? 0) + length;
      this.repeats.set(shard, repeats);
      if (repeats >= shardSize) due.push(shard);
    }
    if (due.length === 0) return 0;
    const all = byShard(this.table.entryKeys());
    for (const shard of due) await this.fold(shard, all, signal);
    return due.length;
  }

  /**
   * Moves entries from the ledger's ConfigMap for recent changes (the *journal*) to the long-term ConfigMaps, until the journal has at most
   * `room` entries. Each entry belongs in one particular long-term ConfigMap. The ConfigMap that will receive the most entries is written
   * first.
   */
  private async makeRoom(room: number, signal: AbortSignal): Promise<number> {
    if (this.journal.size <= room) return 0;
    const all = byShard(this.table.entryKeys());
    let count = 0;
    for (const [shard] of [...byShard(this.journal)].sort(([, a], [, b]) => b.length - a.length)) {
      if (this.journal.size <= room) break;
      await this.fold(shard, all, signal);
      count++;
    }
    return count;
  }

  private async fold(shard: number, all: ReadonlyMap<number, string[]>, signal: AbortSignal): Promise<void> {
    // Reset the count that made this write due before trying the write. Otherwise a write that keeps failing would stay due, and be retried
    // after every save.
    this.repeats.delete(shard);
    await this.write(shard, all.get(shard) ?? [], [], signal);
    for (const key of this.journal) if (shardOf(key) === shard) this.journal.delete(key);
    this.isJournalStored = false;
  }

  private async writeJournal(signal: AbortSignal): Promise<void> {
    const shards = [...this.digests.keys()].filter((page) => page !== JOURNAL);
    for (const key of this.journal)
      if (this.table.entryOf(key) === undefined && !shards.includes(shardOf(key))) this.journal.delete(key);
    await this.write(JOURNAL, [...this.journal], shards, signal);
    this.isJournalStored = true;
  }

  private async write(page: number, keys: readonly string[], shards: number[], signal: AbortSignal): Promise<void> {
    const entries = new Map(keys.map((key) => [key, this.table.entryOf(key)]));
    const bytes = encodePage({ namespace: this.store.namespace, shards, entries });
    await this.store.write(page, bytes, signal);
    this.digests.set(page, digestOf(bytes));
  }

  /**
   * Reads the ledger's ConfigMaps one at a time, and compares them with the `TimelineTable`. If a timeline's stored entry is missing or
   * wrong, the next `save` writes the correct entry.
   */
  private async compare(onEntry: (key: string, entry: LedgerEntry) => void, signal: AbortSignal): Promise<void> {
    const digests = new Map<number, string>();
    const damaged = new Set<number>();
    const read = async (number: number): Promise<Page | undefined> => {
      const bytes = await this.store.read(number, signal);
      const page = decodePage(bytes);
      if (page !== undefined) digests.set(number, digestOf(bytes));
      else if (bytes !== undefined) damaged.add(number);
      return page;
    };
    const journal = (await read(JOURNAL)) ?? standInForJournal(this.store.namespace, damaged.has(JOURNAL));
    const [equal, differing] = [new Set<string>(), [] as string[]];
    const share = memoized(shared<LedgerEntry['memberFacts']>);
    for (const number of [JOURNAL, ...journal.shards]) {
      const page = number === JOURNAL ? journal : await read(number);
      for (const [key, { memberFacts, packed }] of page === undefined ? [] : currentEntries(page, journal)) {
        const entry = { memberFacts: share(memberFacts), packed };
        onEntry(key, entry);
        const known = this.table.entryOf(key);
        if (known === undefined) differing.push(key);
        else if (isSameEntry(known, entry)) equal.add(key);
      }
    }
    for (const key of this.table.entryKeys()) if (!equal.has(key)) differing.push(key);
    for (const key of [...journal.entries.keys(), ...differing]) this.journal.add(key);
    this.digests.clear();
    for (const [page, digest] of digests) this.digests.set(page, digest);
    this.isJournalStored = differing.length + damaged.size === 0 && journal.shards.every((shard) => digests.has(shard));
    for (const page of damaged) this.onDamage(page);
  }
}

function isSameEntry(one: LedgerEntry, other: LedgerEntry): boolean {
  return !havePositionsChanged(one.packed, other.packed) && isDeepStrictEqual(one.memberFacts, other.memberFacts);
}

/**
 * Whether the API server refused a ConfigMap for its size. A ConfigMap of more than 1 MiB is invalid (422), and a request of more than 3
 * MiB is not even read (413).
 */
function isTooLarge(error: unknown): boolean {
  return error instanceof KubeApiError && (error.code === 413 || error.code === 422);
}

/**
 * The number of the ledger's long-term ConfigMap (*shard*) in which the timeline's entry belongs. This function is part of the stored
 * format: if it changed, outdated entries would stay in their old ConfigMaps forever.
 */
function shardOf(key: string): number {
  return 1 + (crc32(key) % SHARD_COUNT);
}

function byShard(keys: Iterable<string>): Map<number, string[]> {
  return Map.groupBy(keys, shardOf);
}

function digestOf(bytes: Buffer | undefined): string {
  return bytes === undefined ? '' : hash('sha256', bytes);
}
