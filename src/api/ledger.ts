import { constants, gunzipSync, gzipSync } from 'node:zlib';
import * as z from 'zod';
import type { MemberFacts } from '../domain/replicas/timeline-facts.ts';
import { memberFactsEntry, memberFactsSchema, parseMemberFacts } from './cluster-records.ts';
import { TIMELINE_FORM } from './fields.ts';

// The ledger stores the members, baseline and positions of every timeline, in ConfigMaps that the operator writes and `restore` mounts
// ("The ledger" in docs/reference/inventory.md). A *page* is one cluster's file in one of these ConfigMaps. Page 0 is the *journal*, with
// the latest changes. The other pages are *shards*, each with a sixteenth of the timelines. They are unrelated to Neon's shards of a
// tenant.
//
// A page is gzipped text: a header in JSON, then a line for each timeline. Add only optional fields, because existing pods still have the
// older `restore` after an upgrade of the operator.

export interface LedgerEntry {
  readonly memberFacts: MemberFacts;
  /** The timeline's baseline and its replicas' positions, as encoded by `packPositions`. */
  readonly packed: string;
}

export interface Page {
  /**
   * The namespace for which the page was written. It is stored because a backup tool may copy the ConfigMaps to another namespace, and the
   * page does not describe the safekeepers there.
   */
  readonly namespace: string;
  /**
   * Only in the journal (page 0): the numbers of the other pages that are in use. A page that is not listed here is a leftover, and is
   * ignored.
   */
  readonly shards: readonly number[];
  /** The entries by `tenant/timeline`. In the journal (page 0), the value undefined cancels the timeline's entry on any other page. */
  readonly entries: ReadonlyMap<string, LedgerEntry | undefined>;
}

/** The number of the page with the latest changes. Its entries overrule those on the other pages. A small cluster has only this page. */
export const JOURNAL = 0;
/** The number of pages besides the journal. It is fixed, because the pods' volumes and the RBAC rules list each ConfigMap by name. */
export const SHARD_COUNT = 16;
export const PAGES = Array.from({ length: SHARD_COUNT + 1 }, (_, page) => page);

// Limits for decoding a page, because a few bytes of gzip can expand to millions of lines. The limits are several times higher than what a
// normal page can reach within the size limit of a ConfigMap.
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

/**
 * The name of the ConfigMap for a page. All clusters of a namespace share the same ConfigMaps, so that the operator needs permission only
 * for this fixed list of names.
 */
export function configMapName(page: number): string {
  return `safekeeper-operator-ledger-${page}`;
}

/** The key of a cluster's page in its ConfigMap. It is also the name of the file in a pod that mounts the ConfigMap. */
export function fileName(clusterUid: string, page: number): string {
  return `ledger.${clusterUid}.${page}.gz`;
}

/** The cluster's UID in the file name of a ledger page; undefined if the file is no ledger page. */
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
  // `Z_FILTERED` makes gzip ignore short repetitions. In hexadecimal digits, encoding such a repetition takes more space than it saves.
  return gzipSync(`${[header, ...lines.sort()].join('\n')}\n`, { level: 4, strategy: constants.Z_FILTERED });
}

/** Decodes a page of the ledger. Returns undefined unless the bytes are a complete, valid page. */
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

/**
 * An empty journal (page 0) to use if the real one cannot be read. If the real journal is damaged, it may have listed any of the other
 * pages, so all of them are used. If it does not exist, the other pages are leftovers, and none is used.
 */
export function standInForJournal(namespace: string, isDamaged: boolean): Page {
  return { namespace, shards: isDamaged ? PAGES.slice(1) : [], entries: new Map() };
}

/**
 * Copies a substring. Without the copy, JavaScript would keep the text of the whole page in memory for as long as the substring is used.
 */
function copyOf(slice: string): string {
  return Buffer.from(slice, 'latin1').toString('latin1');
}

/** The entries of a page that the journal has neither replaced nor cancelled. */
export function* currentEntries(page: Page, journal: Page): Generator<[string, LedgerEntry]> {
  for (const [key, entry] of page.entries)
    if (entry !== undefined && (page === journal || !journal.entries.has(key))) yield [key, entry];
}
