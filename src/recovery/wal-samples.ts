import { type Lsn, lsn, maxLsn, minLsn } from '../domain/lsn.ts';
import type { WalPlacement } from '../safekeeper/http-api/debug-dump.ts';
import type { WalRange } from '../safekeeper/http-api/wal-digest.ts';
import { type SegmentNumber, segmentNumber, segmentStart, segmentsOf } from '../safekeeper/wal/wal-segment.ts';

const PAGE_BYTES = 8192n;
/** Size of the long header at the start of a segment; other pages have a shorter one. Neither is ever all zeros. */
const PAGE_HEADER_BYTES = 40n;
/** The last bytes of a segment, which show that its file has its full length. */
const SEGMENT_TAIL_BYTES = 8n;

/** About how many samples `samplesOfTurn` returns at most. Reading that many takes about a second. */
const TURN_SAMPLES_MAX = 100;

/** A few bytes of one segment. */
export interface WalSample extends WalRange {
  readonly segment: SegmentNumber;
  /**
   * Whether an intact segment may have only zeros in this range. That is so at the end of a segment, because a WAL
   * switch record ends a segment early, and zeros follow it.
   */
  readonly mayBeZeros: boolean;
}

/**
 * The first and the last bytes of each segment that is not uploaded yet. A safekeeper can read all these ranges only if
 * all those segments are on its disk. A small timeline has one or two samples, and a fully uploaded timeline has none.
 */
export function walSamples(placement: WalPlacement): WalSample[] {
  const { backupLsn, localStartLsn, timelineStartLsn, removedBeforeLsn, flushLsn, walSegmentSize } = placement;
  // Sample only the WAL after `start`. Earlier WAL is also stored elsewhere, or is no longer needed.
  const start = [backupLsn, localStartLsn, timelineStartLsn].reduce(maxLsn, removedBeforeLsn);
  if (flushLsn <= start) return [];
  const first = segmentNumber(start, walSegmentSize);
  const last = segmentNumber(lsn(flushLsn - 1n), walSegmentSize);
  return [...segmentsOf({ first, last })].flatMap((segment) => {
    const begin = maxLsn(start, segmentStart(segment, walSegmentSize));
    const end = minLsn(flushLsn, segmentStart((segment + 1n) as SegmentNumber, walSegmentSize));
    const isFull = end % BigInt(walSegmentSize) === 0n;
    // Extend the first sample over a page header, which is never all zeros. The segment's first bytes alone might be
    // zeros even if they are intact, because they may continue a record from the previous segment.
    const headEnd = minLsn(end, lsn(pageStart(begin + PAGE_BYTES - 1n) + PAGE_HEADER_BYTES));
    const tailStart = maxLsn(begin, isFull ? lsn(end - SEGMENT_TAIL_BYTES) : pageStart(end - 1n));
    const sample = (from: Lsn, until: Lsn): WalSample => {
      return { segment, from, until, mayBeZeros: until % BigInt(walSegmentSize) === 0n };
    };
    // If the first and the last bytes are close together, read them as one range, which costs less than two requests.
    const isShort = tailStart <= headEnd + PAGE_BYTES;
    return isShort ? [sample(begin, end)] : [sample(begin, headEnd), sample(tailStart, end)];
  });
}

/**
 * Picks the samples of the last segment and of every n-th segment. Each `turn` picks other segments, so that n
 * consecutive turns cover all of them.
 */
export function samplesOfTurn(samples: readonly WalSample[], turn: number): WalSample[] {
  const stride = BigInt(Math.max(1, Math.ceil(samples.length / TURN_SAMPLES_MAX)));
  const last = samples.at(-1)?.segment;
  return samples.filter(({ segment }) => segment === last || (segment + BigInt(turn)) % stride === 0n);
}

export function pageStart(position: bigint): Lsn {
  return lsn(position - (position % PAGE_BYTES));
}
