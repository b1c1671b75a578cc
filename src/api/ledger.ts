import { constants, gunzipSync, gzipSync } from 'node:zlib';
import * as z from 'zod';
import type { MemberFacts } from '../domain/replicas/timeline-facts.ts';
import { memberFactsEntry, memberFactsSchema, parseMemberFacts } from './cluster-records.ts';
import { TIMELINE_FORM } from './fields.ts';

// The ledger: the members, baseline and positions of every timeline, in ConfigMaps that the operator writes and `restore` mounts
// ("The ledger" in docs/reference/inventory.md). A *page* is one cluster's file in one of them. Page 0 is the *journal*, with the
// latest changes. The other pages are *shards*, each with a sixteenth of the timelines.
//
// A page is gzipped text: a header in JSON, then a line for each timeline. Pods outlive upgrades, so only add optional fields.

export interface LedgerEntry {
  readonly memberFacts: MemberFacts;
  /** As `packPositions` writes them. */
  readonly packed: string;
}

export interface Page {
  /** A backup tool may copy ConfigMaps to another namespace, whose safekeepers have a history of their own. */
  readonly namespace: string;
  /** In a journal: the shards that count. Any other is a leftover. */
  readonly shards: readonly number[];
  /** By `tenant/timeline`. Undefined cancels the entry of a shard. */
  readonly entries: ReadonlyMap<string, LedgerEntry | undefined>;
}

/** Its entries overrule those of the shards. A small cluster has no other page. */
export const JOURNAL = 0;
/** Pods and RBAC name each ConfigMap, so this is fixed. */
export const SHARD_COUNT = 16;
export const PAGES = Array.from({ length: SHARD_COUNT + 1 }, (_, page) => page);

// A few bytes of gzip can stand for millions of lines. These limits are several times what fits a ConfigMap otherwise.
const PAGE_TEXT_BYTES_MAX = 32 * 2 ** 20;
const PAGE_ENTRIES_MAX = 50_000;
const HEADER_BYTES_MAX = 2 * 2 ** 20;
const LINE_BYTES_MAX = 256 * 2 ** 10;
const LINE = /[^\r\n]+/g;
const TIMELINE = new RegExp(TIMELINE_FORM.pattern);
const FILE = /^ledger\.([\w-]+)\.\d+\.gz$/;

const headerSchema = z.object({
  namespace: z.string(),
  shards: z.array(z.int().min(1).max(SHARD_COUNT)).max(SHARD_COUNT),
  facts: z.array(z.unknown()).max(PAGE_ENTRIES_MAX).pipe(z.array(memberFactsSchema)),
});

/** The clusters of a namespace share these names, so that the operator needs no permission for any other ConfigMap. */
export function configMapName(page: number): string {
  return `safekeeper-operator-ledger-${page}`;
}

/** The key in that ConfigMap, and so the file in a pod. */
export function fileName(clusterUid: string, page: number): string {
  return `ledger.${clusterUid}.${page}.gz`;
}

/** Undefined for any other file. */
export function clusterUidOf(file: string): string | undefined {
  return FILE.exec(file)?.[1];
}

export function encodePage({ namespace, shards, entries }: Page): Buffer {
  const indexes = new Map<MemberFacts, number>();
  const lines = [...entries].map(([key, entry]) => {
    if (entry === undefined) return key;
    if (!indexes.has(entry.memberFacts)) indexes.set(entry.memberFacts, indexes.size);
    return `${key} ${indexes.get(entry.memberFacts)} ${entry.packed}`;
  });
  const header = JSON.stringify({ namespace, shards, facts: [...indexes.keys()].map(memberFactsEntry) });
  // Short matches in hexadecimal digits cost more than they save.
  return gzipSync(`${[header, ...lines.sort()].join('\n')}\n`, { level: 4, strategy: constants.Z_FILTERED });
}

/** Undefined for anything but a whole page. */
export function decodePage(bytes: Buffer | undefined): Page | undefined {
  if (bytes === undefined) return undefined;
  try {
    const text = gunzipSync(bytes, { maxOutputLength: PAGE_TEXT_BYTES_MAX }).toString('latin1');
    const lines = text.matchAll(LINE);
    const [header = ''] = lines.next().value ?? [];
    if (header.length > HEADER_BYTES_MAX) return undefined;
    const { namespace, shards, facts } = headerSchema.parse(JSON.parse(header));
    const allMemberFacts = facts.map(parseMemberFacts);
    const entries = new Map<string, LedgerEntry | undefined>();
    for (const [line] of lines) {
      if (line.length > LINE_BYTES_MAX || entries.size === PAGE_ENTRIES_MAX) return undefined;
      const [key = '', index = ''] = line.split(' ', 2);
      const memberFacts = allMemberFacts[Number.parseInt(index)];
      if (!TIMELINE.test(key) || (memberFacts === undefined && line !== key)) return undefined;
      const packed = copyOf(line.slice(key.length + index.length + 2));
      entries.set(copyOf(key), memberFacts === undefined ? undefined : { memberFacts, packed });
    }
    return { namespace, shards, entries };
  } catch {
    return undefined;
  }
}

/** For a journal that cannot be read. A damaged one may have named any shard. Without one, the shards are leftovers. */
export function standInForJournal(namespace: string, isDamaged: boolean): Page {
  return { namespace, shards: isDamaged ? PAGES.slice(1) : [], entries: new Map() };
}

/** A slice would keep the text of its whole page in memory. */
function copyOf(slice: string): string {
  return Buffer.from(slice, 'latin1').toString('latin1');
}

/** The entries of a page that still count. */
export function* currentEntries(page: Page, journal: Page): Generator<[string, LedgerEntry]> {
  for (const [key, entry] of page.entries)
    if (entry !== undefined && (page === journal || !journal.entries.has(key))) yield [key, entry];
}
