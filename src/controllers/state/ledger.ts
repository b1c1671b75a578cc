import { hash } from 'node:crypto';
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
import type { TimelineRecord } from './record.ts';
import { memoized, shared } from './shared.ts';
import type { TimelineTable } from './table.ts';

/** Where the pages of one cluster are stored. */
export interface PageStore {
  readonly namespace: string;
  read(page: number, signal: AbortSignal): Promise<Buffer | undefined>;
  write(page: number, bytes: Buffer, signal: AbortSignal): Promise<void>;
}

/** About 400 KiB, of the 1 MiB that a ConfigMap may have. */
export const JOURNAL_ENTRIES_MAX = 4_000;

/** Keeps a cluster's stored pages equal to its table. Changes go to the journal; a shard is written only to make room there. */
export class Ledger {
  private readonly table: TimelineTable;
  private readonly store: PageStore;
  private readonly onDamage: (page: number) => void;
  /** Timelines of which the shards have no entry, or an outdated one. */
  private readonly journal = new Set<string>();
  /** Of the pages as they were last read or written. */
  private readonly digests = new Map<number, string>();
  private isJournalStored = true;
  private checkCount = 0;

  constructor(table: TimelineTable, store: PageStore, onDamage: (page: number) => void) {
    this.table = table;
    this.store = store;
    this.onDamage = onDamage;
  }

  get isBehind(): boolean {
    return !this.isJournalStored || this.table.hasUnsaved;
  }

  /** Gives a new table what former operators have stored. */
  async load(signal: AbortSignal): Promise<void> {
    await this.compare((key, entry) => this.table.inherit(key, entry), signal);
    this.table.takeUnsaved();
  }

  /** Reads one page. If somebody has changed or deleted it, the next save puts that right. */
  async check(signal: AbortSignal): Promise<void> {
    const [page, digest] = [...this.digests][this.checkCount++ % this.digests.size] ?? [];
    if (page !== undefined && digestOf(await this.store.read(page, signal)) !== digest)
      await this.compare((key) => this.table.get(key), signal);
  }

  /** Returns the number of shards that it has written. The journal comes last, so an interruption loses nothing stored. */
  async save(signal: AbortSignal): Promise<number> {
    for (const key of this.table.takeUnsaved()) this.journal.add(key);
    this.isJournalStored = false;
    const folded = this.journal.size > JOURNAL_ENTRIES_MAX ? await this.fold(signal) : 0;
    const shards = [...this.digests.keys()].filter((page) => page !== JOURNAL);
    for (const key of this.journal)
      if (this.entryOf(key) === undefined && !shards.includes(shardOf(key))) this.journal.delete(key);
    await this.write(JOURNAL, [...this.journal], shards, signal);
    this.isJournalStored = true;
    return folded;
  }

  /** Writes the shards with the most changes, until the other changes fit the journal. */
  private async fold(signal: AbortSignal): Promise<number> {
    const all = byShard([...this.table.values()].map(({ name }) => name.key));
    let count = 0;
    for (const [shard, changed] of [...byShard(this.journal)].sort(([, a], [, b]) => b.length - a.length)) {
      if (this.journal.size <= JOURNAL_ENTRIES_MAX) break;
      await this.write(shard, all.get(shard) ?? [], [], signal);
      for (const key of changed) this.journal.delete(key);
      count++;
    }
    return count;
  }

  private async write(page: number, keys: readonly string[], shards: number[], signal: AbortSignal): Promise<void> {
    const entries = new Map(keys.map((key) => [key, this.entryOf(key)]));
    const bytes = encodePage({ namespace: this.store.namespace, shards, entries });
    await this.store.write(page, bytes, signal);
    this.digests.set(page, digestOf(bytes));
  }

  private entryOf(key: string): LedgerEntry | undefined {
    const record = this.table.get(key);
    return record?.wasSeen === true ? record : undefined;
  }

  /** Reads all pages, one at a time, and puts every timeline into the journal that they lack or have wrong. */
  private async compare(
    recordFor: (key: string, entry: LedgerEntry) => TimelineRecord | undefined,
    signal: AbortSignal,
  ): Promise<void> {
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
    const [equal, differing] = [new Set<TimelineRecord>(), [] as string[]];
    const share = memoized(shared<LedgerEntry['memberFacts']>);
    for (const number of [JOURNAL, ...journal.shards]) {
      const page = number === JOURNAL ? journal : await read(number);
      for (const [key, { memberFacts, packed }] of page === undefined ? [] : currentEntries(page, journal)) {
        const entry = { memberFacts: share(memberFacts), packed };
        const record = recordFor(key, entry);
        if (record === undefined) differing.push(key);
        else if (record.matches(entry)) equal.add(record);
      }
    }
    for (const record of this.table.values()) if (record.wasSeen && !equal.has(record)) differing.push(record.name.key);
    for (const key of [...journal.entries.keys(), ...differing]) this.journal.add(key);
    this.digests.clear();
    for (const [page, digest] of digests) this.digests.set(page, digest);
    this.isJournalStored = differing.length + damaged.size === 0 && journal.shards.every((shard) => digests.has(shard));
    for (const page of damaged) this.onDamage(page);
  }
}

/** Part of the stored format: an entry in another shard would never be replaced. */
function shardOf(key: string): number {
  return 1 + (crc32(key) % SHARD_COUNT);
}

function byShard(keys: Iterable<string>): Map<number, string[]> {
  const groups = new Map<number, string[]>();
  for (const key of keys) {
    const shard = shardOf(key);
    const group = groups.get(shard) ?? [];
    group.push(key);
    groups.set(shard, group);
  }
  return groups;
}

function digestOf(bytes: Buffer | undefined): string {
  return bytes === undefined ? '' : hash('sha256', bytes);
}
