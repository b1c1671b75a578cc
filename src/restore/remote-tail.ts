import type { TenantTimelineId } from '../domain/ids.ts';
import { type Lsn, minLsn, SEGMENT_BYTES } from '../domain/lsn.ts';
import type { Baseline } from '../domain/history/baseline.ts';
import { mayContinue, soundEndOf } from '../domain/rescue/partial-segments.ts';
import { fingerprintToMatch } from '../domain/rescue/remote-history.ts';
import { type Seed, seedSettings } from '../domain/rescue/seed.ts';
import { type PartialUpload, readRemoteWal, withoutStale } from '../inspect/remote-wal.ts';
import { type RemoteStorage, remoteStorageFailed } from '../remote-storage/remote-storage.ts';
import { allocateWalBuffers, verifyWal } from '../safekeeper/wal/verify-wal.ts';
import { LONG_PAGE_HEADER_BYTES, WAL_PAGE_BYTES } from '../safekeeper/wal/wal-page.ts';
import { partialSegmentFileName, segmentNumber, segmentStart } from '../safekeeper/wal/wal-segment.ts';
import { UploadedObjects } from '../transfer/archive/remote-snapshot.ts';
import type { SegmentFile } from '../transfer/timelines/create-timeline.ts';
import { differsFrom, hasPageserverCommit } from './remote-commit.ts';
import { findReplacedLsn } from './replaced-segment.ts';
import { findBeginnings } from './rolled-back-uploads.ts';

/** The WAL in remote storage that continues a seed without a gap. */
export interface RemoteTail {
  /** End of its last whole record. */
  readonly endLsn: Lsn;
  /**
   * The partial segment in which that WAL ends, if any. `restore` has to write it to the disk, because a safekeeper finds only
   * whole segments by itself.
   */
  readonly lastSegment: SegmentFile | undefined;
}

/** Looks for WAL in remote storage that continues the seed; undefined when there is none. Throws if remote storage cannot be read. */
export type FindRemoteTail = (
  id: TenantTimelineId,
  seed: Seed,
  baseline: Baseline | undefined,
  signal: AbortSignal,
) => Promise<RemoteTail | undefined>;

const PIECE_BYTES = 1024 * 1024;

const segmentOf = (position: Lsn) => segmentNumber(position, SEGMENT_BYTES);
const startOf = (position: Lsn) => segmentStart(segmentOf(position), SEGMENT_BYTES);
const offsetOf = (position: Lsn) => Number(position - startOf(position));

/** Finds the WAL in remote storage that continues the seed. It checks every WAL record, and writes nothing. */
export async function findRemoteTail(
  storage: RemoteStorage,
  ...[id, seed, baseline, signal]: Parameters<FindRemoteTail>
): Promise<RemoteTail | undefined> {
  const { ranges, partials } = await readRemoteWal(storage, id, signal);
  const buffers = allocateWalBuffers();
  const verify = (objects: UploadedObjects, startLsn: Lsn, limitLsn?: Lsn) => {
    const stretch = { ...seedSettings(seed).server, startLsn, limitLsn, insideRecord: false };
    return verifyWal(objects, stretch, buffers, { breakCountMax: 1, oddityCountMax: 0 }, signal);
  };
  const fromLsn = startOf(seed.lsn);
  const fitting = partials.filter((partial) => mayContinue(partial, seed, baseline));
  const logs = withoutStale(fitting, await findBeginnings(storage, id, { ranges, partials: fitting }, signal));
  const replacesWhole = async (partial: PartialUpload, segmentLsn: Lsn) => {
    const replacedLsn = await findReplacedLsn(storage, id, partial, seed.lsn, signal);
    const wal = { fromLsn, toLsn: segmentLsn, walSegmentSize: SEGMENT_BYTES, partial };
    const objects = new UploadedObjects(storage, id, wal, signal);
    if (replacedLsn === undefined || (await isFromBefore(objects, segmentLsn, baseline))) return false;
    // A damaged partial segment would differ too, so require that its records are valid past the first difference.
    return (await verify(objects, seed.lsn, partial.flushLsn)).endLsn > replacedLsn;
  };
  let toLsn = ranges.find((range) => range.fromLsn <= seed.lsn && seed.lsn < range.toLsn)?.toLsn ?? fromLsn;
  for (const partial of logs) {
    const segmentLsn = startOf(partial.flushLsn);
    if (segmentLsn < toLsn && (await replacesWhole(partial, segmentLsn))) toLsn = segmentLsn;
  }
  // The pageserver's last commit may be in an earlier segment.
  const startLsn = ranges.find((range) => range.fromLsn <= fromLsn && fromLsn <= range.toLsn)?.fromLsn ?? fromLsn;
  const uploaded = { fromLsn, toLsn, walSegmentSize: SEGMENT_BYTES, partial: undefined };
  const wholeOnes = new UploadedObjects(storage, id, uploaded, signal);
  // Whether remote storage has another history than the baseline, judged by the baseline's fingerprint. A mismatch
  // counts only if valid records lead from the seed to the end of the fingerprint's WAL. Otherwise the usable WAL ends
  // before that point anyway. That happens, for example, if the baseline's history has overwritten the first segments,
  // and a segment of an old history follows them.
  const isOtherHistory = async (objects: UploadedObjects, endLsn: Lsn) => {
    const known = fingerprintToMatch(baseline, seed.lsn, { startLsn, endLsn });
    if (known === undefined || !(await differsFrom(known, objects))) return false;
    return (await verify(objects, seed.lsn, endLsn)).endLsn >= known.lsn;
  };
  const continuesSeed = async (objects: UploadedObjects, endLsn: Lsn) =>
    (await hasPageserverCommit(objects, { startLsn, endLsn }, seed, baseline)) &&
    !(await isOtherHistory(objects, endLsn));
  if (toLsn > fromLsn && !(await continuesSeed(wholeOnes, toLsn))) toLsn = fromLsn;
  const stored = { ...uploaded, toLsn };
  const whole = await verify(new UploadedObjects(storage, id, stored, signal), seed.lsn);
  // Where the usable whole segments end. That is before `toLsn` if one of them is damaged, or belongs to another history.
  const lastLsn = minLsn(toLsn, startOf(whole.breaks[0]?.lsn ?? toLsn));
  let best: { readonly endLsn: Lsn; readonly objects?: UploadedObjects } = { endLsn: whole.endLsn };
  for (const partial of logs.filter(({ flushLsn }) => startOf(flushLsn) === lastLsn)) {
    const limitLsn = soundEndOf(partial, logs, seed, baseline);
    const objects = new UploadedObjects(storage, id, { ...stored, toLsn: lastLsn, partial }, signal);
    if (limitLsn <= best.endLsn || (await isFromBefore(objects, lastLsn, baseline))) continue;
    // If whole segments come first, they were already found to have the pageserver's last commit.
    const isUsable =
      lastLsn === fromLsn ? await continuesSeed(objects, limitLsn) : !(await isOtherHistory(objects, limitLsn));
    if (!isUsable) continue;
    const { endLsn } = await verify(objects, whole.endLsn, limitLsn);
    if (endLsn > best.endLsn && startOf(endLsn) === lastLsn) best = { endLsn, objects };
  }
  return best.endLsn > seed.lsn ? await tailOf(storage, best.endLsn, best.objects) : undefined;
}

async function tailOf(storage: RemoteStorage, endLsn: Lsn, partial: UploadedObjects | undefined): Promise<RemoteTail> {
  return { endLsn, lastSegment: partial === undefined ? undefined : await readLastSegment(storage, partial, endLsn) };
}

/**
 * Whether a segment belongs to an old history: it was uploaded before the timeline began again on new replicas, as in a
 * rescue. The segment's term does not always show that, because terms may start over too. But the bytes do: in the
 * first segment of the new replicas, everything before their start LSN is zero, except for page headers.
 */
async function isFromBefore(objects: UploadedObjects, segmentLsn: Lsn, baseline: Baseline | undefined) {
  if (baseline === undefined || (baseline.rescue ?? baseline.replacedBytes) === undefined) return false;
  if (startOf(baseline.startLsn) !== segmentLsn || baseline.startLsn === segmentLsn) return false;
  const end = offsetOf(baseline.startLsn);
  const start = Math.max(0, end - WAL_PAGE_BYTES);
  const bytes = await objects.read(segmentOf(segmentLsn), start, end - start);
  return bytes.some((byte, at) => byte !== 0 && (start + at) % WAL_PAGE_BYTES >= LONG_PAGE_HEADER_BYTES);
}

/**
 * Reads the last segment up to `endLsn`. The rest is filled with zeros, because a safekeeper would accept any WAL record that it
 * found there.
 */
async function readLastSegment(storage: RemoteStorage, objects: UploadedObjects, endLsn: Lsn): Promise<SegmentFile> {
  const [segment, end] = [segmentOf(endLsn), offsetOf(endLsn)];
  const name = partialSegmentFileName(segment, SEGMENT_BYTES);
  const bytes = Buffer.alloc(SEGMENT_BYTES);
  for (let position = 0; position < end; position += PIECE_BYTES) {
    const sizeBytes = Math.min(PIECE_BYTES, end - position);
    const piece = await objects.read(segment, position, sizeBytes);
    if (piece.length !== sizeBytes)
      throw remoteStorageFailed(storage, `${name} in remote storage has become shorter`, undefined);
    bytes.set(piece, position);
  }
  return { name, bytes };
}
