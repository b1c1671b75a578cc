import type { Clock } from '../../base/clock.ts';
import { SharedReading } from '../../base/shared-reading.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import { minLsn } from '../../domain/lsn.ts';
import type { Answer, ReplicaStatus } from '../../domain/observation.ts';
import { effectiveHorizon } from '../../domain/recovery/horizon-probe.ts';
import type { NodeStatus, TimelineStatus } from '../../safekeeper/http-api/api.ts';
import { WalClient } from '../../safekeeper/http-api/wal-client.ts';
import { segmentCount, snapshotSegmentRange } from '../../safekeeper/wal/wal-segment.ts';
import { DiskProbes } from './disk-probes.ts';
import type { Identified } from './read-replicas.ts';

/** Access to one safekeeper at one address. Both the operator and the commands use it. */
export interface SafekeeperAccess<Client extends WalClient = WalClient> {
  readonly id: SafekeeperId;
  /** Without a trailing slash. */
  readonly url: string;
  readonly client: Client;
  /** The safekeeper that responds at `url` now ("Verified ids" in docs/internals/recovery.md). */
  readonly identity: SharedReading<NodeStatus>;
  /** Checks whether the safekeeper can read its WAL files. */
  readonly disk: DiskProbes;
}

export function accessTo<Client extends WalClient>(
  { id, url }: Pick<SafekeeperAccess, 'id' | 'url'>,
  client: Client,
  clock: Pick<Clock, 'monotonicMs'>,
): SafekeeperAccess<Client> {
  const identity = new SharedReading((signal) => client.nodeStatus(signal), clock);
  return { id, url, client, identity, disk: new DiskProbes(client, clock) };
}

/** See `ReplicaSource.identify`. */
export async function identify(
  safekeeper: SafekeeperAccess | undefined,
  signal: AbortSignal,
): Promise<Identified | undefined> {
  return safekeeper === undefined ? undefined : { id: (await safekeeper.identity.get(signal)).id, url: safekeeper.url };
}

/**
 * Reads a safekeeper's replica of a timeline. `onStatus` is called with the full status, of which the result has only a
 * part. Throws only the signal's reason.
 */
export async function askReplica(
  { client }: { readonly client: Pick<WalClient, 'timelineStatus'> },
  timeline: TenantTimelineId,
  signal: AbortSignal,
  onStatus?: (status: TimelineStatus) => void,
): Promise<Answer> {
  const answer = await client.timelineStatus(timeline, signal);
  signal.throwIfAborted();
  if (answer.kind !== 'Status') return answer;
  onStatus?.(answer.status);
  return { kind: 'Status', status: toReplicaStatus(answer.status) };
}

/** The part of a status that recovery decisions need. */
export function toReplicaStatus(status: TimelineStatus): ReplicaStatus {
  const { walSegmentSize } = status.server;
  const range = snapshotSegmentRange({ ...status, walSegmentSize });
  const snapshotSizeBytes = range === undefined ? 0n : segmentCount(range) * BigInt(walSegmentSize);
  // Count only the WAL receivers that have a connection id. A receiver without one is no compute: the safekeeper itself
  // is fetching WAL from a peer.
  const computes = status.walreceivers.filter(({ connId }) => connId !== null);
  const streaming = computes.some((compute) => compute.status === 'Streaming');
  return {
    lastLogTerm: status.lastLogTerm,
    flushLsn: status.flushLsn,
    term: status.term,
    commitLsn: status.commitLsn,
    membership: status.membership,
    peerHorizonLsn: effectiveHorizon({ ...status, walSegmentSize }),
    compute: streaming ? 'Streaming' : computes.length > 0 ? 'Connected' : 'None',
    computes: computes.length,
    peers: status.peers.map(({ id }) => id),
    pgAddresses: new Map(status.peers.map(({ id, pgConnstr }) => [id, pgConnstr])),
    walSegmentSize,
    horizonLsn: minLsn(status.remoteConsistentLsn, status.backupLsn),
    timelineStartLsn: status.timelineStartLsn,
    backupLsn: status.backupLsn,
    termHistory: status.termHistory,
    hasMetCompute: status.server.systemId !== 0n,
    isRead: status.walsenders.length > 0,
    // Limit the size, because it is computed from unchecked LSNs, and a safekeeper may report any value.
    snapshotSizeBytes: Math.min(Number(snapshotSizeBytes), Number.MAX_SAFE_INTEGER),
  };
}
