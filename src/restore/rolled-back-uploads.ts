import type { TenantTimelineId } from '../domain/ids.ts';
import { SEGMENT_BYTES } from '../domain/lsn.ts';
import { type PartialUpload, type RemoteWal, supersedes } from '../inspect/remote-wal.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import { remoteObjectKey } from '../safekeeper/control-file/uploaded-segment.ts';
import { segmentFileName, segmentNumber } from '../safekeeper/wal/wal-segment.ts';

// A safekeeper whose volume was rolled back uploads its shorter partial segment again. By its name and time, that upload looks like a
// new history, which makes the safekeeper's earlier upload stale. But the earlier upload has the very commits that the rollback has lost.
// Only the bytes tell the two cases apart.

const PIECE_BYTES = 1024 * 1024;

/** For each partial segment, finds the later uploads whose WAL is merely a prefix of that segment's WAL. */
export async function findBeginnings(
  storage: RemoteStorage,
  id: TenantTimelineId,
  { ranges, partials }: Pick<RemoteWal, 'ranges' | 'partials'>,
  signal: AbortSignal,
): Promise<Map<PartialUpload, PartialUpload[]>> {
  const isBeginning = async (short: PartialUpload, long: PartialUpload) => {
    const name = objectToCompare(short, long, ranges);
    if (name === undefined) return false;
    const end = Number(short.flushLsn % BigInt(SEGMENT_BYTES));
    for (let position = 0; position < end; position += PIECE_BYTES) {
      const read = (object: string) =>
        storage.read(remoteObjectKey(id, object), position, Math.min(PIECE_BYTES, end - position), signal);
      if (Buffer.compare(await read(short.name), await read(name)) !== 0) return false;
    }
    return true;
  };
  const beginnings = new Map<PartialUpload, PartialUpload[]>();
  for (const long of partials) {
    const found: PartialUpload[] = [];
    for (const short of partials.filter((each) => supersedes(each, long))) {
      if (short.term > long.term || short.flushLsn > long.flushLsn || !(await isBeginning(short, long))) break;
      found.push(short);
    }
    beginnings.set(long, found);
  }
  return beginnings;
}

/**
 * The name of the object to compare `short` with. That is `long` if both are uploads of the same segment, and otherwise
 * the whole segment with the number of `short`. Undefined if remote storage lacks that whole segment.
 */
function objectToCompare(short: PartialUpload, long: PartialUpload, ranges: RemoteWal['ranges']): string | undefined {
  const segment = segmentNumber(short.flushLsn, SEGMENT_BYTES);
  if (segment === segmentNumber(long.flushLsn, SEGMENT_BYTES)) return long.name;
  const isWhole = ranges.some(({ fromLsn, toLsn }) => fromLsn <= short.flushLsn && short.flushLsn < toLsn);
  return isWhole ? segmentFileName(segment, SEGMENT_BYTES) : undefined;
}
