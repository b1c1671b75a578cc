import { createHash } from 'node:crypto';
import { authorAt, type Log } from './log.ts';
import type { Neon } from './neon.ts';
import type { Pageserver } from './pageserver.ts';
import type { Replica } from './safekeeper.ts';
import type { Timeline } from './timeline.ts';
import { bytesAt, positionAt, SEGMENT_BYTES } from './wire.ts';

// The few bytes of WAL that the product looks at. Each simulated record ends with a commit, whose time tells its author.

export const [PAGE_BYTES, COMMIT_BYTES] = [8192, 40];
const POSTGRES_EPOCH_US = 946_684_800_000_000n;

const numbers = new WeakMap<object, number>();
const counts = new WeakMap<Neon, number>();

/** Tells authors apart, the same way in every run of a seed. */
export function numberOf(neon: Neon, author: object | undefined): number {
  if (author === undefined) return 0;
  if (!numbers.has(author)) numbers.set(author, counts.set(neon, (counts.get(neon) ?? 0) + 1).get(neon)!);
  return numbers.get(author)!;
}

export const sha256 = (data: string | Uint8Array) => createHash('sha256').update(data).digest('hex');

/** The digest of a window that ends at `until`. */
export function fingerprintOf(neon: Neon, log: Log, until: number): string {
  return sha256(`${until} ${numberOf(neon, authorAt(log, positionAt(until)))}`);
}

/** The addresses of the commit that ends at this position. Every position is 40 bytes into a page, so a page header splits it. */
export function commitAddresses(position: number): number[] {
  const page = bytesAt(position) - (bytesAt(position) % PAGE_BYTES);
  const after = page % SEGMENT_BYTES === 0 ? 0 : 16;
  const before = COMMIT_BYTES - after;
  return Array.from({ length: COMMIT_BYTES }, (_, at) => (at < before ? page - before + at : page + 24 + at - before));
}

/** The digest of one byte; undefined for a byte that is not simulated. */
export function digestOfByte(neon: Neon, timeline: Timeline, replica: Replica, address: number): string | undefined {
  const { pageserver } = neon;
  if (pageserver === undefined) return undefined;
  const position = Math.round(positionAt(address));
  // A replica without WAL of its own reads remote storage.
  const isOwn = position > (replica.start ?? 0) && position <= replica.log.end;
  const log = isOwn ? replica.log : timeline.remoteFrom(position);
  // Replicas that begin in the middle of a segment upload zeros before their start.
  const isHole = !isOwn && position < (timeline.remoteLog?.history[0]?.start ?? 0) && log.end === 0;
  if (isHole) return sha256(Buffer.alloc(1));
  const inLink = address - bytesAt(position) - 8;
  if (inLink >= 0 && inLink < 8) {
    const link = Buffer.from(timeline.rowBytes);
    // At the pageserver's position, a replica with another history has the middle of a record. In remote storage the records of all
    // histories have the same boundaries, so that only their bytes tell them apart.
    const isRemote = !isOwn && log.end > position;
    const isSplit = pageserver
      .shardsOf(timeline)
      .some((shard) => position === shard.memory && pageserver.contradicts(timeline, replica, shard));
    const isCommon = pageserver.commonBoundaries.get(timeline) === position;
    if (isRemote || isCommon || !isSplit) link.writeBigUInt64LE(BigInt(commitAddresses(position)[0]!));
    return sha256(link.subarray(inLink, inLink + 1));
  }
  const inCommit = commitAddresses(position).indexOf(address);
  const author = position > (log.history[0]?.start ?? 0) && position <= log.end ? authorAt(log, position) : undefined;
  if (inCommit < 0 || (!isOwn && author === undefined)) return undefined;
  return sha256(commitRecord(pageserver, authorAt(log, position)!, position).subarray(inCommit, inCommit + 1));
}

/** The commit that ends at this position, without its checksum. */
export function commitRecord(pageserver: Pageserver, author: object, position: number): Buffer {
  const commit = Buffer.alloc(COMMIT_BYTES);
  commit.writeUInt32LE(34);
  commit.writeBigUInt64LE(BigInt(bytesAt(position - 1)), 8);
  commit.set([1, 0, 0, 0, 0, 0, 0, 255, 8], 17);
  commit.writeBigInt64LE(pageserver.commitTimeUs(author, position) - POSTGRES_EPOCH_US, 26);
  return commit;
}
