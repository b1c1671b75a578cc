import { limits } from '../base/limits.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import { type Lsn, lsn } from '../domain/lsn.ts';
import { type Term, term } from '../domain/term.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import { parseUploadedSegmentName, remoteObjectKey } from '../safekeeper/control-file/uploaded-segment.ts';
import {
  isWalSegmentSize,
  parseSegmentFileName,
  segmentFileName,
  segmentNumber,
  segmentStart,
} from '../safekeeper/wal/wal-segment.ts';

/** WAL without a gap. */
export interface WalRange {
  readonly fromLsn: Lsn;
  readonly toLsn: Lsn;
  readonly segmentCount: number;
}

/** The last, incomplete segment, as one safekeeper has uploaded it. */
export interface PartialUpload {
  readonly name: string;
  readonly safekeeperId: SafekeeperId;
  readonly term: Term;
  readonly flushLsn: Lsn;
  readonly commitLsn: Lsn;
  readonly modifiedMs?: number | undefined;
}

/** What remote storage has of a timeline's WAL. */
export interface RemoteWal {
  /** Whole segments, in order. */
  readonly ranges: readonly WalRange[];
  /** The partial segments, with the highest flush LSN first. */
  readonly partials: readonly PartialUpload[];
  /** The last range of WAL without a gap, with the partial segment that continues it. Undefined if there is no WAL. */
  readonly last: StoredWal | undefined;
  /** The LSN at which `last` ends, including its partial segment. */
  readonly endLsn: Lsn | undefined;
  /** The number of objects that are neither whole nor partial segments, judged by name and size. */
  readonly otherCount: number;
}

/** WAL without a gap, from the start of a segment on. */
export interface StoredWal {
  readonly fromLsn: Lsn;
  /** End of the whole segments. */
  readonly toLsn: Lsn;
  /** In bytes. */
  readonly walSegmentSize: number;
  /** The partial segment that follows the whole segments. Of several, the one with the highest term, then flush LSN. */
  readonly partial: PartialUpload | undefined;
}

const USUAL_SEGMENT_BYTES = 16 * 1024 * 1024;
/**
 * Modification times that differ by no more than this say nothing about the order of two uploads. Objects that were
 * copied together get about the same time, in any order.
 */
export const SAME_TIME_MS = 2_000;
const CONTENT = /^[0-9A-F]{24}_([0-9]{1,20})_([0-9A-F]{16})_([0-9A-F]{16})$/;

/** Lists a timeline's objects in remote storage, without reading their content. Throws the failures of `storage`. */
export async function readRemoteWal(
  storage: RemoteStorage,
  id: TenantTimelineId,
  signal: AbortSignal,
): Promise<RemoteWal> {
  const whole: Array<{ readonly name: string; readonly sizeBytes: number }> = [];
  const partials: PartialUpload[] = [];
  let otherCount = 0;
  for await (const object of storage.list(remoteObjectKey(id, ''), signal)) {
    const partial = parsePartial(object.name);
    if (partial !== undefined) partials.push({ ...partial, modifiedMs: object.modifiedMs });
    else if (isWalSegmentSize(object.sizeBytes) && parseSegmentFileName(object.name, object.sizeBytes) !== undefined)
      whole.push(object);
    else otherCount++;
  }
  const ranges = toRanges(whole);
  partials.sort((a, b) => (a.flushLsn === b.flushLsn ? Number(b.term - a.term) : a.flushLsn < b.flushLsn ? 1 : -1));
  const last = lastOf(ranges, partials, whole[0]?.sizeBytes);
  return { ranges, partials, last, endLsn: last?.partial?.flushLsn ?? last?.toLsn, otherCount };
}

function parsePartial(name: string): PartialUpload | undefined {
  const uploaded = parseUploadedSegmentName(name);
  const [, digits, flush, commit] = CONTENT.exec(uploaded?.content ?? '') ?? [];
  if (uploaded === undefined || digits === undefined) return undefined;
  const toLsn = (hex: string | undefined) => lsn(BigInt(`0x${hex}`));
  const value = BigInt(digits);
  if (value >= 2n ** 64n) return undefined;
  return { name, safekeeperId: uploaded.owner, term: term(value), flushLsn: toLsn(flush), commitLsn: toLsn(commit) };
}

function toRanges(whole: ReadonlyArray<{ readonly name: string; readonly sizeBytes: number }>): WalRange[] {
  const starts = whole
    .flatMap(({ name, sizeBytes }) => {
      const segment = parseSegmentFileName(name, sizeBytes)?.segment;
      return segment === undefined ? [] : [{ fromLsn: segmentStart(segment, sizeBytes), sizeBytes }];
    })
    .sort((a, b) => (a.fromLsn < b.fromLsn ? -1 : 1));
  const ranges: WalRange[] = [];
  for (const { fromLsn, sizeBytes } of starts) {
    const toLsn = lsn(fromLsn + BigInt(sizeBytes));
    const last = ranges.at(-1);
    if (last?.toLsn !== fromLsn) ranges.push({ fromLsn, toLsn, segmentCount: 1 });
    else ranges[ranges.length - 1] = { ...last, toLsn, segmentCount: last.segmentCount + 1 };
  }
  return ranges;
}

/** The last range of whole segments, with the best partial segment among those that begin where the range ends. */
function lastOf(
  ranges: readonly WalRange[],
  partials: readonly PartialUpload[],
  sizeBytes: number | undefined,
): StoredWal | undefined {
  const range = ranges.at(-1);
  const [furthest] = withoutStale(partials);
  const walSegmentSize = sizeBytes ?? (furthest === undefined ? undefined : segmentSizeOf(furthest));
  if (walSegmentSize === undefined) return undefined;
  const startOf = ({ flushLsn }: PartialUpload) =>
    segmentStart(segmentNumber(flushLsn, walSegmentSize), walSegmentSize);
  const toLsn = range?.toLsn ?? (furthest === undefined ? undefined : startOf(furthest));
  if (toLsn === undefined) return undefined;
  const following = withoutStale(partials.filter((partial) => startOf(partial) === toLsn));
  // Prefer the higher term to the longer WAL. The longer WAL of a lower term may end in records that were discarded.
  const [partial] = following.sort((a, b) => Number(b.term - a.term) || Number(b.flushLsn - a.flushLsn));
  return { fromLsn: range?.fromLsn ?? toLsn, toLsn, walSegmentSize, partial };
}

/**
 * Removes the uploads that date from before the timeline was lost and created again. Nothing deletes those objects, and
 * their terms cannot be compared with the terms of the new history. Returns all uploads if all seem stale.
 *
 * `beginnings` maps an upload to the later uploads that are proven to hold only a prefix of its WAL. Those later
 * uploads do not make it stale.
 */
export function withoutStale(
  partials: readonly PartialUpload[],
  beginnings?: ReadonlyMap<PartialUpload, readonly PartialUpload[]>,
): PartialUpload[] {
  const isStale = (partial: PartialUpload) =>
    partials.some((other) => supersedes(other, partial) && beginnings?.get(partial)?.includes(other) !== true);
  const current = partials.filter((partial) => !isStale(partial));
  return current.length > 0 ? current : [...partials];
}

/** Whether the names and modification times suggest that `one` belongs to a newer history than `other`. */
export function supersedes(one: PartialUpload, other: PartialUpload): boolean {
  const laterByMs = one.modifiedMs === undefined ? 0 : one.modifiedMs - (other.modifiedMs ?? one.modifiedMs);
  if (Math.abs(laterByMs) <= SAME_TIME_MS) return contradicts(other, one);
  return (
    laterByMs > 0 && (one.safekeeperId === other.safekeeperId || contradicts(one, other) || contradicts(other, one))
  );
}

/**
 * Whether two uploads cannot belong to the same history. Within one history, a higher term has all WAL that a lower
 * term has committed.
 */
function contradicts(later: PartialUpload, earlier: PartialUpload): boolean {
  return later.term > earlier.term && later.flushLsn < earlier.commitLsn;
}

/** Infers the segment size from a partial segment: the size for which its name matches its flush LSN. */
function segmentSizeOf({ name, flushLsn }: PartialUpload): number | undefined {
  const sizes = [USUAL_SEGMENT_BYTES];
  for (let size = limits.walSegmentSizeMin; size <= limits.walSegmentSizeMax; size *= 2) sizes.push(size);
  return sizes.find((size) => name.startsWith(segmentFileName(segmentNumber(flushLsn, size), size)));
}
