import type { TenantTimelineId } from '../../domain/ids.ts';
import { INVALID_LSN, type Lsn, minLsn } from '../../domain/lsn.ts';
import { CONTROL_FILE_NAME, encodeControlFile } from '../../safekeeper/control-file/control-file-codec.ts';
import type { WalServiceView } from '../../safekeeper/http-api/wal-service.ts';
import type { PeerStatus } from '../peer-statuses.ts';
import { smallFile, writeArchive } from '../stream/tar-writer.ts';
import { generatedBody, type SnapshotBody } from '../stream/watched-body.ts';

/**
 * The archive of a timeline without WAL of its own: everything is in remote storage and with the pageservers, and ends on
 * a segment boundary. A safekeeper's snapshot of it breaks, because the next segment does not exist yet. Undefined for
 * all other timelines, and when the donor does not say. Throws only the signal's reason.
 */
export async function openControlFileCopy(
  id: TenantTimelineId,
  { client, status }: PeerStatus,
  signal: AbortSignal,
): Promise<SnapshotBody | undefined> {
  const { flushLsn, server } = status;
  if (flushLsn === INVALID_LSN || flushLsn % BigInt(server.walSegmentSize) !== 0n) return undefined;
  try {
    const view = await client.walServiceView(id, signal);
    if (view === undefined || !isAllElsewhere(view, flushLsn)) return undefined;
    return generatedBody(() => writeArchive([smallFile(CONTROL_FILE_NAME, encodeControlFile(view.controlFile))]));
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}

/** Agents, which have no port for WAL, send a whole snapshot also then. */
function isAllElsewhere({ port, controlFile, flushLsn }: WalServiceView, endLsn: Lsn): boolean {
  const { commitLsn, backupLsn, remoteConsistentLsn, eviction } = controlFile;
  const isIdle = flushLsn === endLsn && commitLsn === endLsn && eviction.kind === 'Present';
  return port !== undefined && isIdle && minLsn(backupLsn, remoteConsistentLsn) === endLsn;
}
