import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  clusterUidOf,
  configMapName,
  currentEntries,
  decodePage,
  fileName,
  JOURNAL,
  type LedgerEntry,
  standInForJournal,
} from '../../api/ledger.ts';
import type { Roster } from '../../api/roster.ts';

/** The contents of the ledger's files, by file name. */
export type LedgerFiles = ReadonlyMap<string, Buffer>;

export interface LedgerContent {
  /** By `tenant/timeline`. */
  readonly entries: ReadonlyMap<string, LedgerEntry>;
  /** Whether every ConfigMap of the ledger could be read. */
  readonly isWhole: boolean;
}

export const NO_LEDGER: LedgerContent = { entries: new Map(), isWhole: false };

/** Reads the ledger's files from the mounted directory, and leaves out those that cannot be read. */
export async function readLedgerFiles(directory: string): Promise<LedgerFiles> {
  const files = new Map<string, Buffer>();
  const names = await readdir(directory).catch(() => []);
  // Read in sorted order, which puts the journal (the file with the latest changes) before the other files. The kubelet
  // may update the files during this loop. If the journal were read last, an entry that has just moved from the journal
  // to another file could be missed.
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
  private readonly onDamage: (configMap: string) => void;
  private last: { readonly source: unknown; readonly content: LedgerContent } | undefined;

  constructor(
    readFiles: () => Promise<LedgerFiles>,
    namespace: string | undefined,
    onDamage: (configMap: string) => void,
  ) {
    this.onDamage = onDamage;
    this.readFiles = readFiles;
    this.namespace = namespace;
  }

  /**
   * Reads the ledger of the cluster that the roster names. Without a roster it reads the only mounted ledger, and nothing if
   * there are several.
   */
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
      const bytes = files.get(fileName(uid, number));
      const page = decodePage(bytes);
      if (bytes !== undefined && page === undefined) this.onDamage(configMapName(number));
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
