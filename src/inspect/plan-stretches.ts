import { type Lsn, lsn, minLsn } from '../domain/lsn.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { knownStartLsn } from '../safekeeper/control-file/timeline-wal.ts';
import type { WalStretch } from '../safekeeper/wal/verify-wal.ts';
import { WAL_PAGE_BYTES } from '../safekeeper/wal/wal-page.ts';
import { type SegmentRange, segmentStart } from '../safekeeper/wal/wal-segment.ts';
import { CLUSTER_SEGMENT_BYTES } from '../safekeeper/wal/wal-walk.ts';

/**
 * Large enough that a request to another thread costs nothing, small enough that all threads end at about the same
 * time.
 */
const STRETCH_BYTES = 64 * 1024 * 1024;

/**
 * Divides the WAL of consecutive segments into stretches that can be read in parallel, in order; each begins at the
 * limit of the one before. One cut is at commit_lsn, which must be a record boundary, so that the last stretch, which
 * has no limit, finds the end of the WAL as a safekeeper does. If commit_lsn is elsewhere there is no such stretch.
 */
export function planStretches(controlFile: ControlFile, run: SegmentRange): WalStretch[] {
  const { walSegmentSize, pgVersion, systemId } = controlFile.server;
  const { commitLsn } = controlFile;
  const runStart = segmentStart(run.first, walSegmentSize);
  const runEnd = lsn(segmentStart(run.last, walSegmentSize) + BigInt(walSegmentSize));
  const known = knownStartLsn(controlFile);
  const startsHere = known !== undefined && known >= runStart && known < runEnd;
  const start = startsHere ? known : runStart;
  const common = { walSegmentSize, pgVersion, systemId };
  const stretches: WalStretch[] = [];
  const end = minLsn(commitLsn, runEnd);
  for (let at = start; at < end;) {
    const limitLsn = minLsn(end, nextCut(at, walSegmentSize));
    stretches.push({ ...common, startLsn: at, insideRecord: at > start || !startsHere, limitLsn });
    at = limitLsn;
  }
  if (commitLsn >= start && commitLsn < runEnd) {
    stretches.push({ ...common, startLsn: commitLsn, insideRecord: false, limitLsn: undefined });
  }
  return stretches;
}

/**
 * The page that ends the committed WAL, from its first record to commit_lsn: a quick check that committed WAL exists.
 * Undefined without committed WAL, or when the page may be unused space after a switch record.
 */
export function lastCommittedPage(controlFile: ControlFile): WalStretch | undefined {
  const { commitLsn, server } = controlFile;
  const start = knownStartLsn(controlFile);
  if (commitLsn === 0n || (start !== undefined && commitLsn <= start)) return undefined;
  if (commitLsn % BigInt(server.walSegmentSize) === 0n || commitLsn % BigInt(CLUSTER_SEGMENT_BYTES) === 0n)
    return undefined;
  const page = lsn(((commitLsn - 1n) / BigInt(WAL_PAGE_BYTES)) * BigInt(WAL_PAGE_BYTES));
  const startsHere = start !== undefined && start >= page;
  return { ...server, startLsn: startsHere ? start : page, insideRecord: !startsHere, limitLsn: commitLsn };
}

/**
 * A switch record may leave a file without content, in which no record starts; the smallest such segment has 16 MiB.
 */
function nextCut(at: Lsn, walSegmentSize: number): Lsn {
  const size = BigInt(Math.max(STRETCH_BYTES, walSegmentSize));
  return lsn((at / size + 1n) * size);
}
