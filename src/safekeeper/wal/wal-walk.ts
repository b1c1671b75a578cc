import { type Lsn, lsn } from '../../domain/lsn.ts';
import type { WalAudit } from './wal-audit.ts';
import { LONG_PAGE_HEADER_BYTES, readStatedSegmentSize } from './wal-page.ts';
import { type WalProblem, WalScanner } from './wal-scanner.ts';
import {
  partialSegmentFileName,
  type SegmentNumber,
  segmentFileName,
  segmentNumber,
  segmentStart,
} from './wal-segment.ts';

/** A segment file that is open for reading. */
export interface WalFile extends AsyncDisposable {
  /** Fills `buffer` from `position` on. Returns fewer bytes only at the end of the file. */
  readAt(buffer: Uint8Array, position: number): Promise<number>;
  /** The extent that contains `position`. Known holes need not be read. */
  extentAt?(position: number): Promise<{ readonly kind: 'Data' | 'Hole'; readonly end: number }>;
}

/** Source of segments: a timeline directory, or memory in tests. */
export interface WalSource {
  /** Undefined when there is no file of that name. */
  open(fileName: string): Promise<WalFile | undefined>;
}

export interface WalWalkRequest {
  readonly source: WalSource;
  /** A record boundary. With `insideRecord`, the start of a page inside a record, whose rest is skipped. */
  readonly startLsn: Lsn;
  readonly insideRecord?: boolean;
  /** The walk stops with the first record that ends here or later. */
  readonly limitLsn?: Lsn;
  /** The size of the segment files. It may differ from the segment size of the Postgres cluster that wrote the WAL. */
  readonly walSegmentSize: number;
  /** Magic of the cluster's pages. */
  readonly magic: number;
  readonly audit?: WalAudit;
  /**
   * Read buffers of equal size. The size must be a multiple of a page and divide 1 MiB. With two buffers, one is filled
   * while the other is scanned, so the walk may read one chunk that it does not need.
   */
  readonly buffers: readonly [Uint8Array] | readonly [Uint8Array, Uint8Array];
  readonly signal: AbortSignal;
}

/** Why a walk ended. */
export type WalkStop =
  | { readonly kind: 'Limit' }
  /** The segment's file does not exist, or no further segment is possible. */
  | { readonly kind: 'FileMissing'; readonly lsn: Lsn }
  /** The file ends before its segment does. */
  | { readonly kind: 'FileShort'; readonly lsn: Lsn }
  | { readonly kind: 'Invalid'; readonly problem: WalProblem; readonly lsn: Lsn };

export interface WalkEnd {
  /** End of the last whole valid record, aligned; after a switch record, the start of the next segment. */
  readonly endLsn: Lsn;
  /** End of the last record if it was a switch record. */
  readonly switchedAt: Lsn | undefined;
  /** With `insideRecord`, the first record boundary; the start of the page if a record begins there. */
  readonly boundaryLsn: Lsn | undefined;
  readonly stop: WalkStop;
}

/** The only segment size of clusters that safekeepers accept. */
export const CLUSTER_SEGMENT_BYTES = 16 * 1024 * 1024;
/** The number of possible LSNs. The very last segment is never read, because its end would not be a valid LSN. */
export const LSN_VALUES = 2n ** 64n;

/**
 * Reads records one after another through all consecutive files. If a segment has two files, `.partial` is read. Throws
 * errors of the source.
 */
export async function walkWal(request: WalWalkRequest): Promise<WalkEnd> {
  const { source, startLsn, walSegmentSize, magic, limitLsn } = request;
  const limit = limitLsn === undefined ? {} : { limitLsn };
  const audited = request.audit === undefined ? {} : { audit: request.audit };
  let scanner = new WalScanner(startLsn, magic, {
    insideRecord: request.insideRecord ?? false,
    ...limit,
    ...audited,
  });
  const first = scanner;
  let switched: { readonly at: Lsn; readonly to: Lsn } | undefined;
  const end = (endLsn: Lsn, stop: WalkStop): WalkEnd => {
    const switchedAt = switched?.to === endLsn ? switched.at : undefined;
    return { endLsn, switchedAt, boundaryLsn: first.boundaryLsn, stop };
  };
  for (let position = startLsn; ;) {
    const segment = segmentNumber(position, walSegmentSize);
    const start = segmentStart(segment, walSegmentSize);
    await using file = isLastOfAll(segment, walSegmentSize)
      ? undefined
      : await openSegment(source, segment, walSegmentSize);
    if (file === undefined) return end(scanner.endLsn, { kind: 'FileMissing', lsn: position });
    const result = await scanFile(file, start, position, scanner, request);
    position = lsn(start + BigInt(walSegmentSize));
    if (result === 'Read') continue;
    if (result !== 'Switched') return end(scanner.endLsn, result);
    position = nextMultiple(scanner.endLsn, await clusterSegmentSize(file, start, walSegmentSize, magic));
    switched = { at: scanner.endLsn, to: position };
    scanner = new WalScanner(position, magic, { ...limit, ...audited });
    if (limitLsn !== undefined && position >= limitLsn) return end(position, { kind: 'Limit' });
  }
}

/** Opens a segment's file; if there are two, the one that is being written. */
export async function openSegment(
  source: WalSource,
  segment: SegmentNumber,
  walSegmentSize: number,
): Promise<WalFile | undefined> {
  return (
    (await source.open(partialSegmentFileName(segment, walSegmentSize))) ??
    (await source.open(segmentFileName(segment, walSegmentSize)))
  );
}

/** The first multiple of `size` at or after `position`. */
function nextMultiple(position: Lsn, size: number): Lsn {
  const past = position % BigInt(size);
  return past === 0n ? position : lsn(position - past + BigInt(size));
}

/** Scans one file from `position` to its end. */
async function scanFile(
  file: WalFile,
  start: Lsn,
  position: Lsn,
  scanner: WalScanner,
  { walSegmentSize, buffers, signal }: WalWalkRequest,
): Promise<'Read' | 'Switched' | WalkStop> {
  const offset = Number(position - start);
  const chunkBytes = buffers[0].length;
  const read = async (chunk: number, turn: number) => {
    const bytes = buffers[turn % buffers.length] ?? buffers[0];
    const from = Math.max(offset - chunk, 0);
    return { bytes, from, to: from + (await file.readAt(bytes.subarray(from), chunk + from)) };
  };
  const first = offset - (offset % chunkBytes);
  let next = read(first, 0);
  for (let chunk = first, turn = 1; chunk < walSegmentSize; chunk += chunkBytes, turn++) {
    const piece = await next;
    signal.throwIfAborted();
    const hasNext = chunk + chunkBytes < walSegmentSize;
    const isAhead = buffers.length > 1 && hasNext;
    if (isAhead) next = read(chunk + chunkBytes, turn);
    const result = scanner.scan({ ...piece, address: lsn(start + BigInt(chunk)) });
    const stop = stopOf(result, scanner, lsn(start + BigInt(chunk + piece.to)), piece.to < chunkBytes);
    if (stop !== 'Read') {
      // Let the read-ahead finish before the file is closed. Ignore its errors, because its data is not needed.
      if (isAhead) await next.catch(() => undefined);
      return stop;
    }
    if (!isAhead && hasNext) next = read(chunk + chunkBytes, turn);
  }
  return 'Read';
}

function stopOf(
  result: ReturnType<WalScanner['scan']>,
  scanner: WalScanner,
  readTo: Lsn,
  isShort: boolean,
): 'Read' | 'Switched' | WalkStop {
  if (result === 'Switched') return result;
  if (result === 'Reached') return { kind: 'Limit' };
  if (result === 'Read') return isShort ? { kind: 'FileShort', lsn: readTo } : result;
  const problem = scanner.invalid;
  return problem === undefined ? { kind: 'FileShort', lsn: readTo } : { kind: 'Invalid', ...problem };
}

function isLastOfAll(segment: SegmentNumber, walSegmentSize: number): boolean {
  return segment >= LSN_VALUES / BigInt(walSegmentSize) - 1n;
}

/**
 * The segment size of the Postgres cluster, which decides where the WAL continues after a switch record.
 *
 * It is the file size if the file's first page header states that size. Otherwise it can only be
 * {@link CLUSTER_SEGMENT_BYTES}. Page headers have no checksum, so any other stated size is damage, and using it would
 * put the end of the WAL much too far. A file has no such header if it begins in the middle of one of the cluster's
 * segments, or if the timeline starts in it.
 */
async function clusterSegmentSize(file: WalFile, start: Lsn, walSegmentSize: number, magic: number): Promise<number> {
  const header = new Uint8Array(LONG_PAGE_HEADER_BYTES);
  const sizeBytes = await file.readAt(header, 0);
  const stated = readStatedSegmentSize(header.subarray(0, sizeBytes), start, magic);
  return stated === walSegmentSize ? walSegmentSize : CLUSTER_SEGMENT_BYTES;
}
