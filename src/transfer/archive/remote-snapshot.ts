import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { fenceTerm, INITIAL_TERM, term, type Term } from '../../domain/term.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../../domain/ids.ts';
import { formatLsn, type Lsn, lsn, maxLsn, minLsn } from '../../domain/lsn.ts';
import { NO_MEMBERSHIP } from '../../domain/membership.ts';
import type { RemoteStorage } from '../../remote-storage/remote-storage.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import { CONTROL_FILE_NAME, encodeControlFile } from '../../safekeeper/control-file/control-file-codec.ts';
import { remoteObjectKey } from '../../safekeeper/control-file/uploaded-segment.ts';
import {
  LONG_PAGE_HEADER_BYTES,
  POSTGRES_VERSIONS,
  readWalCluster,
  readWalPageHeader,
  SHORT_PAGE_HEADER_BYTES,
  WAL_PAGE_BYTES,
  type WalCluster,
} from '../../safekeeper/wal/wal-page.ts';
import {
  parseSegmentFileName,
  partialSegmentFileName,
  segmentFileName,
  segmentNumber,
  type SegmentNumber,
  segmentsOf,
  segmentStart,
} from '../../safekeeper/wal/wal-segment.ts';
import { allocateWalBuffers, verifyWal } from '../../safekeeper/wal/verify-wal.ts';
import { requirePageMagic, type WalSource } from '../../safekeeper/wal/wal-end.ts';
import { smallFile, type TarEntry, writeArchive } from '../stream/tar-writer.ts';
import { generatedBody } from '../stream/watched-body.ts';
import type { SnapshotSource } from './snapshot-source.ts';

/** WAL without a gap, as safekeepers have uploaded it. */
export interface UploadedWal {
  readonly fromLsn: Lsn;
  /** End of the whole segments. */
  readonly toLsn: Lsn;
  readonly walSegmentSize: number;
  /** The partial segment that follows the whole segments, if there is one. */
  readonly partial:
    | { readonly name: string; readonly term: Term; readonly flushLsn: Lsn; readonly commitLsn: Lsn }
    | undefined;
}

export interface RemoteSnapshotOptions {
  /**
   * The archive begins with the segment that holds this LSN, or with the nearest possible segment. Undefined selects
   * the newest `USUAL_SEGMENT_COUNT` whole segments.
   */
  readonly sinceLsn: Lsn | undefined;
  /** A term in which a safekeeper of the timeline is known to have voted; 0 when none is known. */
  readonly knownTerm: Term;
  readonly wallTimeMs: number;
}

/** The default number of whole segments in an archive. Safekeepers read older segments from remote storage. */
const USUAL_SEGMENT_COUNT = 16;
const PIECE_BYTES = 1024 * 1024;

/** The archive's content, and where its WAL begins. */
export interface RemoteSnapshot extends SnapshotSource {
  readonly fromLsn: Lsn;
}

/** Where the uploaded WAL ends. `flushLsn` is the end, and `commitLsn` is a record boundary at or before it. */
interface UploadedEnd {
  readonly commitLsn: Lsn;
  readonly flushLsn: Lsn;
  readonly lastLogTerm: Term;
}

/**
 * Makes a snapshot from the WAL in remote storage. Control files are never uploaded, so the snapshot gets a new one.
 * That file has a term history with one entry, no membership configuration, and a term in which no member can have
 * voted. Failures: `WalMissing`, `TooManySegments`, and those of remote storage.
 */
export async function openRemoteSnapshot(
  storage: RemoteStorage,
  id: TenantTimelineId,
  wal: UploadedWal,
  { sinceLsn, knownTerm, wallTimeMs }: RemoteSnapshotOptions,
  signal: AbortSignal,
): Promise<RemoteSnapshot> {
  const objects = new UploadedObjects(storage, id, wal, signal);
  const { walSegmentSize } = wal;
  const cluster = await findCluster(objects, wal);
  if (cluster === undefined)
    throw missing(
      id,
      `the stored data is not WAL of Postgres ${POSTGRES_VERSIONS}, or too short to have a page header`,
    );
  const server = { ...cluster, walSegmentSize };
  const usualLsn = wal.toLsn - BigInt(USUAL_SEGMENT_COUNT * walSegmentSize);
  const wantedLsn = maxLsn(wal.fromLsn, sinceLsn ?? lsn(usualLsn < 0n ? 0n : usualLsn));
  const startLsn = await findStart(objects, wal, server.pgVersion, signal);
  const end = await findEnd(objects, wal, startLsn, server.pgVersion, knownTerm, signal);
  if (end === undefined) throw missing(id, 'no WAL record begins in the stored data');
  const first = segmentNumber(maxLsn(startLsn, minLsn(wantedLsn, end.commitLsn)), walSegmentSize);
  const last = segmentNumber(lsn(end.flushLsn - 1n), walSegmentSize);
  const count = Number(last - first) + 1;
  if (count > limits.snapshotSegmentCountMax) {
    const problem = `the archive would have ${count} segments, more than ${limits.snapshotSegmentCountMax}: begin later with --since, at most at ${formatLsn(end.flushLsn)}`;
    throw new Failure('TooManySegments', problem, { retry: 'never' });
  }
  const fromLsn = segmentStart(first, walSegmentSize);
  const horizonLsn = maxLsn(startLsn, fromLsn);
  // The next compute overwrites everything after the end of the WAL, so the segment in which the WAL ends has to be
  // uploaded again.
  const backupLsn = minLsn(wal.toLsn, segmentStart(segmentNumber(end.flushLsn, walSegmentSize), walSegmentSize));
  const controlFile: ControlFile = {
    ...id,
    membership: NO_MEMBERSHIP,
    term: fenceTerm(end.lastLogTerm > knownTerm ? end.lastLogTerm : knownTerm, wallTimeMs),
    termHistory: [{ term: end.lastLogTerm, lsn: startLsn }],
    server,
    proposerUuid: '0'.repeat(32),
    timelineStartLsn: startLsn,
    localStartLsn: startLsn,
    commitLsn: end.commitLsn,
    backupLsn: maxLsn(horizonLsn, backupLsn),
    peerHorizonLsn: end.commitLsn,
    remoteConsistentLsn: horizonLsn,
    partialBackup: [],
    eviction: { kind: 'Present' },
    creation: { seconds: BigInt(Math.floor(wallTimeMs / 1_000)), nanoseconds: 0 },
  };
  return {
    fromLsn,
    claims: { id, donor: storage.description, server, flushLsn: end.flushLsn, lastLogTerm: end.lastLogTerm },
    body: generatedBody((stopped) =>
      writeArchive(
        entriesOf(controlFile, objects.until(AbortSignal.any([stopped, signal])), { first, last }, end.flushLsn),
      ),
    ),
    sizeBytes: count * walSegmentSize,
    explain: (cause) => cause,
  };
}

/**
 * Finds the end of the uploaded WAL. If there is a usable partial segment, its name contains the LSNs. Otherwise the
 * end is that of the last complete record, which counts as committed because whole segments hold only committed WAL.
 */
async function findEnd(
  objects: UploadedObjects,
  wal: UploadedWal,
  firstRecordLsn: Lsn,
  pgVersion: number,
  knownTerm: Term,
  signal: AbortSignal,
): Promise<UploadedEnd | undefined> {
  const { fromLsn, toLsn, partial, walSegmentSize } = wal;
  const lastLogTerm = partial?.term ?? (knownTerm === INITIAL_TERM ? term(1n) : knownTerm);
  if (partial !== undefined && partial.commitLsn >= fromLsn && partial.flushLsn > toLsn) {
    return { ...partial, lastLogTerm };
  }
  const bounds = { breakCountMax: 1, oddityCountMax: 0 };
  const [buffer] = allocateWalBuffers();
  const newest = segmentNumber(partial?.flushLsn ?? lsn(toLsn - 1n), walSegmentSize);
  for (
    let segment = newest;
    segment >= segmentNumber(fromLsn, walSegmentSize);
    segment = (segment - 1n) as SegmentNumber
  ) {
    // The first segment of a timeline begins with zeros.
    const startLsn = maxLsn(segmentStart(segment, walSegmentSize), firstRecordLsn);
    const insideRecord = startLsn % BigInt(WAL_PAGE_BYTES) === 0n;
    const stretch = { startLsn, insideRecord, limitLsn: undefined, walSegmentSize, pgVersion, systemId: 0n };
    const { boundaryLsn, endLsn } = await verifyWal(objects, stretch, [buffer], bounds, signal);
    if (boundaryLsn !== undefined && endLsn >= boundaryLsn && endLsn > startLsn) {
      return { commitLsn: endLsn, flushLsn: endLsn, lastLogTerm };
    }
  }
  return undefined;
}

function* entriesOf(
  controlFile: ControlFile,
  objects: UploadedObjects,
  range: { readonly first: SegmentNumber; readonly last: SegmentNumber },
  flushLsn: Lsn,
): Generator<TarEntry, void, undefined> {
  const { walSegmentSize } = controlFile.server;
  async function* read(segment: SegmentNumber) {
    for (let position = 0; position < walSegmentSize; position += PIECE_BYTES) {
      const piece = Buffer.alloc(Math.min(PIECE_BYTES, walSegmentSize - position));
      // The rest of a partial segment is zeros, as on a disk.
      piece.set(await objects.read(segment, position, piece.length));
      yield piece;
    }
  }
  yield smallFile(CONTROL_FILE_NAME, encodeControlFile(controlFile));
  for (const segment of segmentsOf(range)) {
    const isWhole = segmentStart((segment + 1n) as SegmentNumber, walSegmentSize) <= flushLsn;
    const name = (isWhole ? segmentFileName : partialSegmentFileName)(segment, walSegmentSize);
    yield { name, sizeBytes: walSegmentSize, modifiedMs: 0, content: read(segment) };
  }
}

/**
 * Reads the Postgres version and the system id from a WAL page header. The newest segment is tried first, because a
 * timeline may begin in the middle of its first segment, which then has no header at its start.
 */
async function findCluster(
  objects: UploadedObjects,
  { fromLsn, toLsn, partial, walSegmentSize }: UploadedWal,
): Promise<WalCluster | undefined> {
  const newest = partial === undefined ? toLsn - BigInt(walSegmentSize) : toLsn;
  for (const start of new Set([newest, toLsn - BigInt(walSegmentSize)])) {
    if (start < fromLsn) continue;
    const bytes = await objects.read(segmentNumber(lsn(start), walSegmentSize), 0, LONG_PAGE_HEADER_BYTES);
    const cluster = readWalCluster(bytes, start);
    if (cluster !== undefined) return cluster;
  }
  // A timeline that was created over HTTP has no page header before its first record.
  for (let position = 0; position < walSegmentSize; position += PIECE_BYTES) {
    const bytes = await objects.read(segmentNumber(fromLsn, walSegmentSize), position, PIECE_BYTES);
    for (let page = 0; page < bytes.length; page += WAL_PAGE_BYTES) {
      const cluster = readWalCluster(bytes.subarray(page), fromLsn + BigInt(position + page));
      if (cluster !== undefined) return cluster;
    }
  }
  return undefined;
}

/**
 * Finds the start of the first record in the first segment. That record follows the remainder of a record from the
 * previous segment, or follows zeros if the timeline begins in this segment.
 */
async function findStart(
  objects: UploadedObjects,
  { fromLsn, walSegmentSize }: UploadedWal,
  pgVersion: number,
  signal: AbortSignal,
): Promise<Lsn> {
  const magic = requirePageMagic(pgVersion);
  const segment = segmentNumber(fromLsn, walSegmentSize);
  for (let position = 0; ; position += PIECE_BYTES) {
    const bytes = await objects.read(segment, position, PIECE_BYTES);
    if (bytes.length === 0) return fromLsn;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    for (let page = 0; page + LONG_PAGE_HEADER_BYTES <= bytes.length; page += WAL_PAGE_BYTES) {
      const address = lsn(fromLsn + BigInt(position + page));
      const header = readWalPageHeader(view, page, address, magic);
      const content = page + (header?.sizeBytes ?? 0);
      const used = bytes.subarray(content, page + WAL_PAGE_BYTES).findIndex((byte) => byte !== 0);
      if (header !== undefined && (header.isContinuation || used === 0)) {
        const stretch = { startLsn: address, insideRecord: true, limitLsn: lsn(address + 1n) };
        const bounds = { breakCountMax: 1, oddityCountMax: 0 };
        const [buffer] = allocateWalBuffers();
        const request = { ...stretch, walSegmentSize, pgVersion, systemId: 0n };
        const { boundaryLsn } = await verifyWal(objects, request, [buffer], bounds, signal);
        return boundaryLsn === undefined ? address : afterHeader(boundaryLsn, walSegmentSize);
      }
      // Round down to a multiple of 8: records are aligned to 8 bytes and begin with their length, whose first byte may
      // be zero.
      if (used >= 0) return lsn(fromLsn + BigInt(position + content + used - (used % 8)));
    }
  }
}

/** If a record boundary is at the start of a page, returns the LSN after the page header, where the record begins. */
function afterHeader(boundaryLsn: Lsn, walSegmentSize: number): Lsn {
  if (boundaryLsn % BigInt(WAL_PAGE_BYTES) !== 0n) return boundaryLsn;
  const isSegment = boundaryLsn % BigInt(walSegmentSize) === 0n;
  return lsn(boundaryLsn + BigInt(isSegment ? LONG_PAGE_HEADER_BYTES : SHORT_PAGE_HEADER_BYTES));
}

/** The uploaded segments as a source of WAL. */
export class UploadedObjects implements WalSource {
  private readonly storage: RemoteStorage;
  private readonly id: TenantTimelineId;
  private readonly wal: UploadedWal;
  private readonly signal: AbortSignal;

  constructor(storage: RemoteStorage, id: TenantTimelineId, wal: UploadedWal, signal: AbortSignal) {
    this.storage = storage;
    this.id = id;
    this.wal = wal;
    this.signal = signal;
  }

  until(signal: AbortSignal): UploadedObjects {
    return new UploadedObjects(this.storage, this.id, this.wal, signal);
  }

  /** Reads part of a segment. Returns fewer than `sizeBytes` only at the end of a partial segment. */
  async read(segment: SegmentNumber, position: number, sizeBytes: number): Promise<Uint8Array> {
    const { toLsn, walSegmentSize, partial } = this.wal;
    const isPartial = segmentStart(segment, walSegmentSize) >= toLsn;
    const name = isPartial ? partial?.name : segmentFileName(segment, walSegmentSize);
    if (name === undefined) return new Uint8Array(0);
    return await this.storage.read(remoteObjectKey(this.id, name), position, sizeBytes, this.signal);
  }

  async open(fileName: string) {
    const { fromLsn, toLsn, walSegmentSize, partial } = this.wal;
    const named = parseSegmentFileName(fileName, walSegmentSize);
    if (named === undefined) return undefined;
    const start = segmentStart(named.segment, walSegmentSize);
    const isThere = named.isPartial ? partial !== undefined && start === toLsn : start >= fromLsn && start < toLsn;
    if (!isThere) return undefined;
    return {
      readAt: async (buffer: Uint8Array, position: number) => {
        const bytes = await this.read(named.segment, position, buffer.length);
        buffer.set(bytes);
        return bytes.length;
      },
      [Symbol.asyncDispose]: async () => undefined,
    };
  }
}

function missing(id: TenantTimelineId, why: string): Failure {
  const problem = `remote storage has no usable WAL of ${formatTenantTimelineId(id)}: ${why}`;
  return new Failure('WalMissing', problem, { retry: 'after-change' });
}
