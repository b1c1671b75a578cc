import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  clusterUidOf,
  currentEntries,
  decodePage,
  fileName,
  JOURNAL,
  type LedgerEntry,
  standInForJournal,
} from '../../api/ledger.ts';
import type { Roster } from '../../api/roster.ts';

/** By name. */
export type LedgerFiles = ReadonlyMap<string, Buffer>;

export interface LedgerContent {
  /** By `tenant/timeline`. */
  readonly entries: ReadonlyMap<string, LedgerEntry>;
  /** Whether every page could be read. */
  readonly isWhole: boolean;
}

export const NO_LEDGER: LedgerContent = { entries: new Map(), isWhole: false };

/** Leaves out what cannot be read. */
export async function readLedgerFiles(directory: string): Promise<LedgerFiles> {
  const files = new Map<string, Buffer>();
  const names = await readdir(directory).catch(() => []);
  // A journal sorts first. Shards that are newer than their journal lack nothing, but older ones may.
  for (const name of names.filter((each) => clusterUidOf(each) !== undefined).sort()) {
    const bytes = await readFile(join(directory, name)).catch(() => undefined);
    if (bytes !== undefined) files.set(name, bytes);
  }
  return files;
}

/** The operator's ledger, as the kubelet provides it. It is parsed again only when it has changed. */
export class MountedLedger {
  private readonly readFiles: () => Promise<LedgerFiles>;
  private readonly namespace: string | undefined;
  private last: { readonly source: unknown; readonly content: LedgerContent } | undefined;

  constructor(readFiles: () => Promise<LedgerFiles>, namespace: string | undefined) {
    this.readFiles = readFiles;
    this.namespace = namespace;
  }

  /** Of the cluster that the roster names. Without a roster, of the only cluster in the namespace. */
  async read(roster: Pick<Roster, 'clusterUid'> | undefined): Promise<LedgerContent> {
    const files = await this.readFiles();
    const [uid, other] = roster === undefined ? new Set([...files.keys()].map(clusterUidOf)) : [roster.clusterUid];
    if (uid === undefined || other !== undefined) return NO_LEDGER;
    const source = [uid, files];
    if (this.last === undefined || !isDeepStrictEqual(this.last.source, source))
      this.last = { source, content: this.parse(uid, files) };
    return this.last.content;
  }

  private parse(uid: string, files: LedgerFiles): LedgerContent {
    const read = (number: number) => {
      const page = decodePage(files.get(fileName(uid, number)));
      return page?.namespace === (this.namespace ?? page?.namespace) ? page : undefined;
    };
    const stored = read(JOURNAL);
    const journal = stored ?? standInForJournal(this.namespace ?? '', files.has(fileName(uid, JOURNAL)));
    const entries = new Map(currentEntries(journal, journal));
    let isWhole = stored !== undefined;
    for (const shard of journal.shards) {
      const page = read(shard);
      if (page === undefined) isWhole = false;
      else for (const [key, entry] of currentEntries(page, journal)) entries.set(key, entry);
    }
    return { entries, isWhole };
  }
}
