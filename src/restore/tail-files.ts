import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { openBlocking } from '../disk/blocking-directory.ts';
import { QUARANTINE_DIRECTORY_NAME } from '../disk/data-directory.ts';
import { explainDiskFailures } from '../disk/disk-failure.ts';
import { ensureDirectory, moveDirectory } from '../disk/durable.ts';
import type { FileSystem, OpenFile } from '../disk/file-system.ts';
import { createTempDirectory } from '../disk/temp-directory.ts';
import { limits } from '../base/limits.ts';
import type { TenantTimelineId } from '../domain/ids.ts';
import { type Lsn, lsn, maxLsn, minLsn } from '../domain/lsn.ts';
import type { ReplicaStatus } from '../domain/observation.ts';
import { hasTail } from '../domain/start/tail.ts';
import { CONTROL_FILE_NAME, decodeControlFile } from '../safekeeper/control-file/control-file-codec.ts';
import { findTimelineEnd } from '../safekeeper/control-file/timeline-wal.ts';
import { segmentFileName, segmentNumber, segmentsOf, segmentStart } from '../safekeeper/wal/wal-segment.ts';
import { openSegment, type WalFile } from '../safekeeper/wal/wal-walk.ts';
import { ownStatus } from './own-replica.ts';
import { SPARE_SUFFIX, TAIL_SUFFIX } from './quarantine.ts';
import { readControlFile } from './set-aside.ts';

// A copy of a tail is a directory in quarantine/, with the replica's control file and the segments that the tail touches. Of the
// WAL before the tail, only the segment's first page is copied, which pg_waldump needs to read the file.

/** A replica whose WAL goes on after the commit position in its control file. */
export interface Tail {
  readonly id: TenantTimelineId;
  readonly status: ReplicaStatus;
}

/** The copy of a tail that was made only because no peer could confirm it. */
export interface Spare extends Tail {
  remove(): Promise<void>;
  /** Keeps the copy until a person deletes it, and returns its path. */
  keep(): Promise<string>;
}

export interface Tails {
  /** Finds the replicas that have a tail. Replicas that cannot be read are left out. */
  find(ids: readonly TenantTimelineId[], signal: AbortSignal): Promise<Tail[]>;
  /** Copies the tail durably to quarantine, and returns the copy's path. A tail that has a copy already is not copied again. */
  copy(tail: Tail, isSpare: boolean): Promise<string>;
  listSpares(): Promise<Spare[]>;
}

interface Disk {
  readonly files: FileSystem;
  readonly dataDirectory: string;
}

const PAGE_BYTES = 8_192;
const CHUNK_BYTES = 2 ** 20;
/** After this many replicas the search yields, so that signals can be handled. It reads synchronously, like the check of the disk. */
const YIELD_COUNT = 100;

export function tailsOn(disk: Disk): Tails {
  return {
    find: (ids, signal) => findTails(disk, ids, signal),
    copy: (tail, isSpare) =>
      explainDiskFailures('the end of its WAL cannot be copied', () => copy(disk, tail, isSpare)),
    listSpares: () => listSpares(disk),
  };
}

async function findTails({ dataDirectory }: Disk, ids: readonly TenantTimelineId[], signal: AbortSignal) {
  const buffer = Buffer.allocUnsafeSlow(limits.controlFileBytesMax);
  const read = async ({ tenantId, timelineId }: TenantTimelineId) => {
    const source = openBlocking(join(dataDirectory, tenantId, timelineId), true);
    await using file = await source.open(CONTROL_FILE_NAME);
    if (file === undefined) return undefined;
    const controlFile = decodeControlFile(buffer.subarray(0, await file.readAt(buffer, 0)));
    return ownStatus({ controlFile, flushLsn: await findTimelineEnd(source, controlFile, signal) });
  };
  const tails: Tail[] = [];
  for (const [at, id] of ids.entries()) {
    if (at % YIELD_COUNT === 0) await setImmediate();
    const status = await read(id).catch(() => undefined);
    signal.throwIfAborted();
    if (status !== undefined && hasTail(status)) tails.push({ id, status });
  }
  return tails;
}

async function copy({ files, dataDirectory }: Disk, { id, status }: Tail, isSpare: boolean): Promise<string> {
  const { commitLsn, flushLsn, lastLogTerm, walSegmentSize } = status;
  const name = `${id.tenantId}_${id.timelineId}_${lastLogTerm}_${hexOf(commitLsn)}-${hexOf(flushLsn)}`;
  const parent = join(dataDirectory, QUARANTINE_DIRECTORY_NAME);
  const path = join(parent, name + (isSpare ? SPARE_SUFFIX : TAIL_SUFFIX));
  for (const present of [join(parent, name + TAIL_SUFFIX), path])
    if ((await files.status(present)) !== undefined) return present;
  const source = openBlocking(join(dataDirectory, id.tenantId, id.timelineId), true);
  await using temp = await createTempDirectory(files, dataDirectory, name, () => undefined);
  const write = async (fileName: string, fill: (target: OpenFile) => Promise<void>) => {
    await using target = await files.open(join(temp.path, fileName), 'Create');
    await fill(target);
    await target.sync();
  };
  await using controlFile = await source.open(CONTROL_FILE_NAME);
  await write(CONTROL_FILE_NAME, (target) => copyRange(controlFile, target, 0, limits.controlFileBytesMax));
  const [first, last] = [segmentNumber(commitLsn, walSegmentSize), segmentNumber(lsn(flushLsn - 1n), walSegmentSize)];
  for (const segment of segmentsOf({ first, last })) {
    const startLsn = segmentStart(segment, walSegmentSize);
    const from = Number(maxLsn(commitLsn, startLsn) - startLsn);
    const until = Number(minLsn(flushLsn, lsn(startLsn + BigInt(walSegmentSize))) - startLsn);
    await using file = await openSegment(source, segment, walSegmentSize);
    await write(segmentFileName(segment, walSegmentSize), async (target) => {
      await copyRange(file, target, 0, PAGE_BYTES);
      await copyRange(file, target, from - (from % PAGE_BYTES), until);
      await target.truncate(walSegmentSize);
    });
  }
  await files.syncDirectory(temp.path);
  await ensureDirectory(files, parent);
  await moveDirectory(files, temp.path, path, parent);
  temp.release();
  return path;
}

async function copyRange(source: WalFile | undefined, target: OpenFile, from: number, until: number): Promise<void> {
  if (source === undefined) throw new Error('one of its files is missing');
  const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, until - from));
  for (let at = from; at < until; at += buffer.length) {
    const count = await source.readAt(buffer.subarray(0, until - at), at);
    if (count === 0) return;
    await target.writev([buffer.subarray(0, count)], at);
  }
}

async function listSpares({ files, dataDirectory }: Disk): Promise<Spare[]> {
  const parent = join(dataDirectory, QUARANTINE_DIRECTORY_NAME);
  const spares: Spare[] = [];
  for (const { name } of await files.list(parent).catch(() => [])) {
    const [path, stem] = [join(parent, name), name.slice(0, -SPARE_SUFFIX.length)];
    const end = name.endsWith(SPARE_SUFFIX) ? /-([0-9A-F]{16})$/.exec(stem)?.[1] : undefined;
    const controlFile = end === undefined ? undefined : await readControlFile(files, path);
    if (controlFile === undefined) continue;
    const { tenantId, timelineId } = controlFile;
    const kept = join(parent, stem + TAIL_SUFFIX);
    spares.push({
      id: { tenantId, timelineId },
      status: ownStatus({ controlFile, flushLsn: lsn(BigInt(`0x${end}`)) }),
      remove: () => files.remove(path),
      async keep() {
        await ((await files.status(kept)) === undefined ? files.rename(path, kept) : files.remove(path));
        return kept;
      },
    });
  }
  return spares;
}

function hexOf(position: Lsn): string {
  return position.toString(16).toUpperCase().padStart(16, '0');
}
