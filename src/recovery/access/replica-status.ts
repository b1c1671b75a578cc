import { minLsn } from '../../domain/lsn.ts';
import type { ReplicaStatus } from '../../domain/observation.ts';
import type { TimelineStatus } from '../../safekeeper/http-api/api.ts';
import { segmentCount, snapshotSegmentRange } from '../../safekeeper/wal/wal-segment.ts';

/** The part of a status that recovery decisions need. */
export function toReplicaStatus(status: TimelineStatus): ReplicaStatus {
  const { walSegmentSize } = status.server;
  const range = snapshotSegmentRange({ ...status, walSegmentSize });
  const snapshotSizeBytes = range === undefined ? 0n : segmentCount(range) * BigInt(walSegmentSize);
  // An entry without a connection is the safekeeper's own recovery from a peer.
  const computes = status.walreceivers.filter(({ connId }) => connId !== null);
  const streaming = computes.some((compute) => compute.status === 'Streaming');
  return {
    lastLogTerm: status.lastLogTerm,
    flushLsn: status.flushLsn,
    term: status.term,
    commitLsn: status.commitLsn,
    membership: status.membership,
    peerHorizonLsn: status.peerHorizonLsn,
    compute: streaming ? 'Streaming' : computes.length > 0 ? 'Connected' : 'None',
    computes: computes.length,
    peers: status.peers.map(({ id }) => id),
    pgAddresses: new Map(status.peers.map(({ id, pgConnstr }) => [id, pgConnstr])),
    walSegmentSize,
    horizonLsn: minLsn(status.remoteConsistentLsn, status.backupLsn),
    // Unchecked: a remote safekeeper may send any position.
    timelineStartLsn: status.timelineStartLsn,
    backupLsn: status.backupLsn,
    snapshotSizeBytes: Math.min(Number(snapshotSizeBytes), Number.MAX_SAFE_INTEGER),
  };
}
