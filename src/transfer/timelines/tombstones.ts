import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { Semaphore } from '../../base/concurrency.ts';
import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { TOMBSTONE_FILE_NAME } from '../../disk/data-directory.ts';
import { explainDiskFailures } from '../../disk/disk-failure.ts';
import { readSmallFile, writeFileDurably } from '../../disk/durable.ts';
import type { FileSystem } from '../../disk/file-system.ts';
import { formatTenantTimelineId, parseTenantId, parseTimelineId } from '../../domain/ids.ts';
import type { TenantId, TenantTimelineId } from '../../domain/ids.ts';
import { generation, type Generation } from '../../domain/membership.ts';

export { TOMBSTONE_FILE_NAME };

/**
 * A line with this value as its time lifts a tombstone: the timeline is back, and its earlier lines no longer count.
 */
const LIFTED = 0;
const LINE = /^([0-9]{1,15}) ([0-9a-f]{32}) ([0-9a-f]{32}|-) ([0-9]{1,10}|-)$/;

interface Tombstone {
  readonly deletedAtMs: number;
  readonly tenantId: TenantId;
  /** Undefined for the whole tenant. */
  readonly timelineId: TenantTimelineId['timelineId'] | undefined;
  /** Generation of an exclusion. Undefined for a deletion, which no generation overrules. */
  readonly generation: Generation | undefined;
}

/**
 * The tombstones of the last 24 hours, which keep a late pull from bringing a deleted timeline back. They are stored in
 * an append-only file of lines `<ms since epoch> <tenant> <timeline or -> <generation or ->`. Each start rewrites it
 * without expired lines.
 */
export class Tombstones {
  private readonly files: FileSystem;
  private readonly path: string;
  private readonly clock: Clock;
  private readonly mutex = new Semaphore(1);
  /** The key is `tenant/timeline`, or `tenant` alone. */
  private readonly byKey = new Map<string, Tombstone>();
  private readonly sizeBytesMax: number;
  private sizeBytes = 0;

  private constructor(files: FileSystem, path: string, clock: Clock, sizeBytesMax: number) {
    this.files = files;
    this.path = path;
    this.clock = clock;
    this.sizeBytesMax = sizeBytesMax;
  }

  /** `sizeBytesMax` limits the file; an entry needs about 90 bytes. */
  static async open(
    files: FileSystem,
    dataDirectory: string,
    clock: Clock,
    sizeBytesMax: number = limits.tombstoneFileBytesMax,
  ): Promise<Tombstones> {
    const path = join(dataDirectory, TOMBSTONE_FILE_NAME);
    const content = await readSmallFile(files, path, sizeBytesMax);
    const text = content === undefined ? '' : Buffer.from(content).toString('utf8');
    const tombstones = new Tombstones(files, path, clock, sizeBytesMax);
    for (const entry of parseLines(text, path)) tombstones.remember(entry);
    const compacted = tombstones.format();
    if (compacted !== text) await writeFileDurably(files, path, Buffer.from(compacted));
    else if (text !== '') await syncFile(files, path);
    tombstones.sizeBytes = compacted.length;
    return tombstones;
  }

  /**
   * Resolves when the tombstone is durable. `generation` is that of an exclusion. Failures: `TooManyTombstones`,
   * `DiskFull`, `DiskFailed`.
   */
  async add(id: TenantTimelineId, generation: Generation | undefined, signal: AbortSignal): Promise<void> {
    await this.append({ ...id, generation, deletedAtMs: this.clock.wallTimeMs() }, signal);
  }

  async addTenant(tenantId: TenantId, signal: AbortSignal): Promise<void> {
    const entry = { tenantId, timelineId: undefined, generation: undefined, deletedAtMs: this.clock.wallTimeMs() };
    await this.append(entry, signal);
  }

  /**
   * Removes the tombstone of a timeline that is back, but not its tenant's. Resolves when that is durable. The timeline
   * itself must be durable before. Failures as in {@link Tombstones.add}.
   */
  async lift(id: TenantTimelineId, signal: AbortSignal): Promise<void> {
    if (this.find(formatTenantTimelineId(id)) === undefined) return;
    await this.append({ ...id, generation: undefined, deletedAtMs: LIFTED }, signal);
  }

  /**
   * Whether a tombstone forbids creating the timeline with generation `withGeneration` (undefined: no configuration).
   */
  blocks(id: TenantTimelineId, withGeneration: Generation | undefined): boolean {
    if (this.find(id.tenantId) !== undefined) return true;
    const tombstone = this.find(formatTenantTimelineId(id));
    if (tombstone === undefined) return false;
    return tombstone.generation === undefined || withGeneration === undefined || withGeneration <= tombstone.generation;
  }

  /** Number of tombstones that have not expired. */
  count(): number {
    return [...this.byKey.values()].filter((tombstone) => !isExpired(tombstone, this.clock)).length;
  }

  private find(key: string): Tombstone | undefined {
    const tombstone = this.byKey.get(key);
    if (tombstone === undefined || !isExpired(tombstone, this.clock)) return tombstone;
    this.byKey.delete(key);
    return undefined;
  }

  private async append(entry: Tombstone, signal: AbortSignal): Promise<void> {
    using _lock = await this.mutex.acquire(signal);
    const line = Buffer.from(formatLine(entry));
    await explainDiskFailures('the tombstone cannot be written', () => this.write(line));
    this.remember(entry);
  }

  private async write(line: Buffer): Promise<void> {
    if (this.sizeBytes + line.length > this.sizeBytesMax) await this.compact(line.length);
    await using file = await this.files.open(this.path, 'Update');
    // A failed append may have left bytes in the file.
    await file.truncate(this.sizeBytes);
    await file.writev([line], this.sizeBytes);
    await file.sync();
    if (this.sizeBytes === 0) await this.files.syncDirectory(join(this.path, '..'));
    this.sizeBytes += line.length;
  }

  /** Makes room for `neededBytes` by dropping expired and repeated lines. */
  private async compact(neededBytes: number): Promise<void> {
    const compacted = Buffer.from(this.format());
    if (compacted.length + neededBytes > this.sizeBytesMax) {
      throw new Failure('TooManyTombstones', `${this.path} is full: too many timelines were deleted within 24 hours`);
    }
    // If the write below fails, the file may or may not have been replaced, so its size is unknown. Count it as full,
    // so that the next append compacts again.
    this.sizeBytes = this.sizeBytesMax;
    await writeFileDurably(this.files, this.path, compacted);
    this.sizeBytes = compacted.length;
  }

  /** The file without expired, repeated and lifted entries. */
  private format(): string {
    for (const key of this.byKey.keys()) this.find(key);
    return [...this.byKey.values()].map(formatLine).join('');
  }

  private remember(entry: Tombstone): void {
    const key = entry.timelineId === undefined ? entry.tenantId : `${entry.tenantId}/${entry.timelineId}`;
    if (entry.deletedAtMs === LIFTED) this.byKey.delete(key);
    else this.byKey.set(key, { ...entry, generation: strictest(this.find(key), entry) });
  }
}

/**
 * The generation to keep when a timeline gets a second tombstone. A deletion (undefined) wins over any exclusion, and
 * of two exclusions the higher generation wins.
 */
function strictest(known: Tombstone | undefined, { generation }: Tombstone): Generation | undefined {
  if (known === undefined || generation === undefined) return generation;
  return known.generation === undefined || known.generation > generation ? known.generation : generation;
}

function isExpired(tombstone: Tombstone, clock: Clock): boolean {
  return clock.wallTimeMs() - tombstone.deletedAtMs > limits.tombstoneLifetimeMs;
}

function formatLine(entry: Tombstone): string {
  return `${entry.deletedAtMs} ${entry.tenantId} ${entry.timelineId ?? '-'} ${entry.generation ?? '-'}\n`;
}

/** A killed process may have left a line that is only in the page cache. Sync it, because we now rely on that line. */
async function syncFile(files: FileSystem, path: string): Promise<void> {
  await using file = await files.open(path, 'Update');
  await file.sync();
}

/** The complete lines. A crash may have cut off the last append, which then was never confirmed. */
function wholeLines(text: string): string[] {
  // Text after the last line feed is incomplete.
  const lines = text.split('\n').slice(0, -1);
  // Zero bytes mean that the file's new size reached the disk before a crash, but one of its pages did not.
  if (lines.at(-1)?.includes('\0') === true) lines.pop();
  return lines;
}

function parseLines(text: string, path: string): Tombstone[] {
  return wholeLines(text).map((line, index) => {
    const [, deletedAt, tenant, timeline, ofGeneration] = LINE.exec(line) ?? [];
    const tenantId = parseTenantId(tenant ?? '');
    if (tenantId === undefined) {
      throw new Failure(
        'TombstonesUnreadable',
        `${path} line ${index + 1} is damaged: expected "<ms> <tenant> <timeline or -> <generation or ->"`,
        { retry: 'after-change' },
      );
    }
    return {
      deletedAtMs: Number(deletedAt),
      tenantId,
      timelineId: parseTimelineId(timeline ?? ''),
      generation: ofGeneration === undefined || ofGeneration === '-' ? undefined : generation(Number(ofGeneration)),
    };
  });
}
