/**
 * A disk as an inode graph with the history of its changes, which knows what a power loss may destroy: everything whose
 * file or directory was not synced afterwards. Data and names are lost independently, because file systems promise no
 * order between them. A rename is one change, durable with either of its directories, as in every journal.
 */

export const ROOT = 0;

/** `SyncFile` and `SyncDirectory` make all changes of that inode before the `covered`-th durable. */
export type Change =
  | { readonly kind: 'MakeFile' | 'MakeDirectory'; readonly directory: number; readonly name: string; inode: number }
  | { readonly kind: 'Unlink'; readonly directory: number; readonly name: string; readonly inode: number }
  | {
      readonly kind: 'Rename';
      readonly from: number;
      readonly name: string;
      readonly directory: number;
      readonly newName: string;
      readonly inode: number;
    }
  | { readonly kind: 'Write'; readonly inode: number; readonly position: number; readonly bytes: Buffer }
  | { readonly kind: 'Truncate'; readonly inode: number; readonly sizeBytes: number }
  | { readonly kind: 'SyncFile' | 'SyncDirectory'; readonly inode: number; readonly covered: number };

/**
 * Result of a change that was not synced. `Zeros` keeps the size of a write without its bytes, `HalfThePages` every
 * other page of it.
 */
export type Fate = 'Kept' | 'Lost' | 'Zeros' | 'HalfThePages';
export type PowerLoss = (change: Change) => Fate;

const PAGE_BYTES = 4096;
const EMPTY = Buffer.alloc(0);

/** Content of a disk. It is never changed in place, so that trees can share parts. */
export class Tree {
  readonly directories: Map<number, Map<string, number>>;
  readonly contents: Map<number, Buffer>;

  constructor(directories: ReadonlyMap<number, ReadonlyMap<string, number>>, contents: ReadonlyMap<number, Buffer>) {
    this.directories = new Map([...directories].map(([inode, entries]) => [inode, new Map(entries)]));
    this.contents = new Map(contents);
  }

  static empty(): Tree {
    return new Tree(new Map([[ROOT, new Map()]]), new Map());
  }

  clone(): Tree {
    return new Tree(this.directories, this.contents);
  }

  apply(change: Change, fate: Exclude<Fate, 'Lost'> = 'Kept'): void {
    switch (change.kind) {
      case 'MakeFile':
        this.contents.set(change.inode, this.contents.get(change.inode) ?? EMPTY);
        return void this.entries(change.directory).set(change.name, change.inode);
      case 'MakeDirectory':
        this.entries(change.inode);
        return void this.entries(change.directory).set(change.name, change.inode);
      case 'Unlink':
        return this.unlink(change.directory, change.name, change.inode);
      case 'Rename':
        this.unlink(change.from, change.name, change.inode);
        return void this.entries(change.directory).set(change.newName, change.inode);
      case 'Write':
      case 'Truncate':
        return void this.contents.set(change.inode, changed(this.contents.get(change.inode) ?? EMPTY, change, fate));
      case 'SyncFile':
      case 'SyncDirectory':
    }
  }

  /** Entries of a directory, which may have lost its own name. */
  private entries(directory: number): Map<string, number> {
    const entries = this.directories.get(directory) ?? new Map<string, number>();
    this.directories.set(directory, entries);
    return entries;
  }

  private unlink(directory: number, name: string, inode: number): void {
    const entries = this.entries(directory);
    if (entries.get(name) === inode) entries.delete(name);
  }
}

type ContentChange = Extract<Change, { kind: 'Write' | 'Truncate' }>;

/** A history is replayed for each of its steps and each power loss, and mostly leads to the same contents. */
const results = new WeakMap<ContentChange, Map<Buffer, Partial<Record<Fate, Buffer>>>>();

function changed(before: Buffer, change: ContentChange, fate: Fate): Buffer {
  if (!results.has(change)) results.set(change, new Map());
  const known = results.get(change)!;
  if (!known.has(before)) known.set(before, {});
  return (known.get(before)![fate] ??=
    change.kind === 'Write' ? written(before, change.position, change.bytes, fate) : resized(before, change.sizeBytes));
}

function resized(before: Buffer, sizeBytes: number): Buffer {
  const after = Buffer.alloc(sizeBytes);
  before.copy(after);
  return after;
}

function written(before: Buffer, position: number, bytes: Buffer, fate: Fate): Buffer {
  const after = resized(before, Math.max(before.length, position + bytes.length));
  const copied = fate === 'Zeros' ? 0 : bytes.length;
  for (let at = 0, page = 0; at < copied; page++) {
    const next = Math.min(bytes.length, at + PAGE_BYTES - ((position + at) % PAGE_BYTES));
    if (fate === 'Kept' || page % 2 === 1) bytes.copy(after, position + at, at, next);
    at = next;
  }
  return after;
}

/** A disk with its history since everything on it was durable. */
export class ModelledDisk {
  readonly changes: Change[] = [];
  /** The content as the running system sees it. */
  readonly tree: Tree;
  private readonly durable: Tree;
  private inodes: number;

  constructor(durable: Tree = Tree.empty()) {
    this.durable = durable;
    this.tree = durable.clone();
    this.inodes = Math.max(...durable.directories.keys(), ...durable.contents.keys());
  }

  newInode(): number {
    return ++this.inodes;
  }

  record(change: Change): void {
    this.changes.push(change);
    this.tree.apply(change);
  }

  /** The same disk after its first `count` changes: what a killed process leaves to the next one. */
  stoppedAfter(count: number): ModelledDisk {
    const disk = new ModelledDisk(this.durable);
    for (const change of this.changes.slice(0, count)) disk.record(change);
    disk.inodes = this.inodes;
    return disk;
  }

  /** The disk when the power fails after the first `count` changes, and a text that is equal for equal losses. */
  afterPowerLoss(count: number, loss: PowerLoss): { readonly disk: ModelledDisk; readonly signature: string } {
    const made = this.changes.slice(0, count);
    const tree = this.durable.clone();
    const kept: string[] = [];
    for (const [index, change] of made.entries()) {
      const fate = isDurable(change, index, made) ? 'Kept' : loss(change);
      if (fate === 'Lost' || isSync(change)) continue;
      tree.apply(change, fate);
      kept.push(`${index} ${fate}`);
    }
    return { disk: new ModelledDisk(tree), signature: kept.join() };
  }
}

export function isSync(change: Change): boolean {
  return change.kind === 'SyncFile' || change.kind === 'SyncDirectory';
}

export function isOfContent(change: Change): boolean {
  return change.kind === 'Write' || change.kind === 'Truncate';
}

function isDurable(change: Change, index: number, made: readonly Change[]): boolean {
  return made.some((sync) => {
    if (sync.kind === 'SyncFile') return index < sync.covered && isOfContent(change) && sync.inode === change.inode;
    if (sync.kind !== 'SyncDirectory' || index >= sync.covered) return false;
    if (change.kind === 'Rename' && sync.inode === change.from) return true;
    return 'directory' in change && sync.inode === change.directory;
  });
}
