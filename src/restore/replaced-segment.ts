import type { TenantTimelineId } from '../domain/ids.ts';
import { type Lsn, lsn, maxLsn, minLsn, SEGMENT_BYTES } from '../domain/lsn.ts';
import { type PartialUpload, SAME_TIME_MS } from '../inspect/remote-wal.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import { remoteObjectKey } from '../safekeeper/control-file/uploaded-segment.ts';
import { segmentFileName, segmentNumber, segmentStart } from '../safekeeper/wal/wal-segment.ts';

// Detects a whole segment in remote storage that belongs to a replaced history. If a timeline begins a new history in the middle
// of a segment, the old history's segment stays in remote storage until the new history has filled that segment too. The old
// segment is hard to recognize: its WAL records are valid, and its name has no term.

const PIECE_BYTES = 1024 * 1024;

/**
 * The first position from `fromLsn` on at which the committed WAL of a partial segment differs from the whole segment of the same
 * number. Undefined if they do not differ, or if the whole segment was uploaded after the partial one.
 */
export async function findReplacedLsn(
  storage: RemoteStorage,
  id: TenantTimelineId,
  { name, flushLsn, commitLsn, modifiedMs = Infinity }: PartialUpload,
  fromLsn: Lsn,
  signal: AbortSignal,
): Promise<Lsn | undefined> {
  const segment = segmentNumber(flushLsn, SEGMENT_BYTES);
  const [startLsn, wholeName] = [segmentStart(segment, SEGMENT_BYTES), segmentFileName(segment, SEGMENT_BYTES)];
  const end = Number(minLsn(commitLsn, flushLsn) - startLsn);
  for (let position = Number(maxLsn(fromLsn, startLsn) - startLsn); position < end; position += PIECE_BYTES) {
    const read = (object: string) =>
      storage.read(remoteObjectKey(id, object), position, Math.min(PIECE_BYTES, end - position), signal);
    const [whole, partial] = [await read(wholeName), await read(name)];
    const at = partial.findIndex((byte, index) => byte !== whole[index]);
    if (at < 0) continue;
    for await (const object of storage.list(remoteObjectKey(id, ''), signal))
      if (object.name === wholeName && (object.modifiedMs ?? 0) > modifiedMs + SAME_TIME_MS) return undefined;
    return lsn(startLsn + BigInt(position + at));
  }
  return undefined;
}
