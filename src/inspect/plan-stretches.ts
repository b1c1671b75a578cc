import { type Lsn, lsn, minLsn } from '../domain/lsn.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { knownStartLsn } from '../safekeeper/control-file/timeline-wal.ts';
import type { WalStretch } from '../safekeeper/wal/verify-wal.ts';
import { WAL_PAGE_BYTES } from '../safekeeper/wal/wal-page.ts';
import { type SegmentRange, segmentStart } from '../safekeeper/wal/wal-segment.ts';
import { CLUSTER_SEGMENT_BYTES } from '../safekeeper/wal/wal-walk.ts';

/**
 * Large enough that the cost of handing a stretch to another thread is negligible, and small enough that all threads
 * finish at about the same time.
 */
const STRETCH_BYTES = 64 * 1024 * 1024;

/**
 * Divides the WAL of consecutive segments into stretches that can be read in parallel. They are returned in order, and
 * each begins at the limit of the previous one.
 *
 * If commit_lsn lies within `run`, the last stretch begins there and has no limit, so that it finds the end of the WAL
 * as a safekeeper does. commit_lsn must be a record boundary.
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
 * The LSN at which the stretch that begins at `at` ends. It is always a multiple of the cluster's segment size of 16
 * MiB, even if the files are smaller. A cut elsewhere could fall into the unused space after a switch record, where no
 * record starts.
 */
function nextCut(at: Lsn, walSegmentSize: number): Lsn {
  const size = BigInt(Math.max(STRETCH_BYTES, walSegmentSize));
  return lsn((at / size + 1n) * size);
}
