import type { Clock } from '../base/clock.ts';
import type { DiskUsageProbe } from '../disk/disk-usage.ts';
import type { FileSystem } from '../disk/file-system.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import type { HttpClient } from '../http/client.ts';
import type { AgentMetrics, ObservedAgent, ObservedTransfer } from '../observability/agent-metrics.ts';
import type { Registry } from '../observability/metrics.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import type { DonateOptions } from '../transfer/donor/donate.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import type { TransferKind, TransferProgress, TransferRegistry } from '../transfer/transfer-progress.ts';

/** Everything that handlers need. */
export interface AgentContext {
  readonly safekeeperId: SafekeeperId;
  /** Absolute. */
  readonly dataDirectory: string;
  readonly timelines: TimelineMap;
  readonly transfers: TransferRegistry;
  readonly metrics: AgentMetrics;
  /** Holds everything that `GET /metrics` shows. */
  readonly registry: Registry;
  readonly files: FileSystem;
  readonly diskUsage: DiskUsageProbe;
  /** For requests to other safekeepers. */
  readonly http: HttpClient;
  /** The safekeepers' remote storage. Without it, the agent cannot send snapshots of offloaded timelines. */
  readonly remoteStorage: RemoteStorage | undefined;
  readonly clock: Clock;
  /** How long a snapshot or a pull may make no progress. */
  readonly stallTimeoutMs: number;
  readonly afterSnapshotList: DonateOptions['afterList'];
  /** `host:port`; known once the server listens. */
  readonly listenAddress: () => string;
}

const KINDS: readonly TransferKind[] = ['Pull', 'Snapshot'];

/** State of an agent for its metrics. */
export function observeAgent(timelines: TimelineMap, transfers: TransferRegistry, startedAtMs: number): ObservedAgent {
  return {
    startedAtMs,
    timelines: () => timelines.count,
    unloadedDirectories: () => timelines.unloaded.length,
    tombstones: () => timelines.tombstones.count(),
    runningTransfers: () => transfers.list().map(observeTransfer),
    totals: () => KINDS.map((kind) => ({ kind, ...transfers.totals(kind) })),
  };
}

/** A transfer's average speed since it started, rounded to a whole number; 0 while no time has passed. */
export function bytesPerSecond({ bytes, elapsedMs }: TransferProgress): number {
  return elapsedMs > 0 ? Math.round((bytes * 1000) / elapsedMs) : 0;
}

function observeTransfer(progress: TransferProgress): ObservedTransfer {
  const { kind, id, bytes, segments, totalBytes } = progress;
  return {
    kind,
    tenant: id.tenantId,
    timeline: id.timelineId,
    bytes,
    segments,
    totalBytes,
    bytesPerSecond: bytesPerSecond(progress),
  };
}
