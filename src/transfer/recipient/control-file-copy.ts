import type { TenantTimelineId } from '../../domain/ids.ts';
import { INVALID_LSN, type Lsn, minLsn } from '../../domain/lsn.ts';
import { CONTROL_FILE_NAME, encodeControlFile } from '../../safekeeper/control-file/control-file-codec.ts';
import type { WalServiceView } from '../../safekeeper/http-api/wal-service.ts';
import type { PeerStatus } from '../peer-statuses.ts';
import { smallFile, writeArchive } from '../stream/tar-writer.ts';
import { generatedBody, type SnapshotBody } from '../stream/watched-body.ts';

/**
 * Builds an archive that has only the donor's control file, for a timeline whose WAL ends on a segment boundary and is
 * all in remote storage and on the pageservers. A safekeeper's snapshot of such a timeline breaks off, because the next
 * segment does not exist yet. Returns undefined for all other timelines, and when the donor does not report its control
 * file. Throws only the signal's reason.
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

/**
 * Whether remote storage and the pageservers have all of the donor's WAL, which ends at `endLsn`. Always false for an
 * agent (it has no `port`), because an agent's snapshot works in this case too.
 */
function isAllElsewhere({ port, controlFile, flushLsn }: WalServiceView, endLsn: Lsn): boolean {
  const { commitLsn, backupLsn, remoteConsistentLsn, eviction } = controlFile;
  const isIdle = flushLsn === endLsn && commitLsn === endLsn && eviction.kind === 'Present';
  return port !== undefined && isIdle && minLsn(backupLsn, remoteConsistentLsn) === endLsn;
}
