import { Counter, Gauge, Histogram, type Registry } from 'prom-client';

export interface ObservedTransfer {
  readonly kind: string;
  readonly tenant: string;
  readonly timeline: string;
  readonly bytes: number;
  readonly segments: number;
  /** Undefined until known. */
  readonly totalBytes: number | undefined;
  /** The average rate since the transfer started. */
  readonly bytesPerSecond: number;
}

/** Totals of one kind of transfer since the process started. */
export interface ObservedTotals {
  readonly kind: string;
  readonly bytes: number;
  readonly segments: number;
  readonly started: number;
}

/** State of an agent that is read at each scrape. */
export interface ObservedAgent {
  /** Wall time at which it began to serve its data directory. */
  readonly startedAtMs: number;
  timelines(): number;
  /** Directories that could not be loaded. */
  unloadedDirectories(): number;
  tombstones(): number;
  runningTransfers(): readonly ObservedTransfer[];
  totals(): readonly ObservedTotals[];
}

/** Metrics that the agent updates itself. */
export interface AgentMetrics {
  /** The label `status` is `broken` for a response that was not sent completely. */
  readonly requests: Counter<'method' | 'route' | 'status'>;
  readonly requestSeconds: Histogram<'method' | 'route'>;
  readonly transferFailures: Counter<'kind' | 'reason'>;
}

/** The buckets cover a wide range: a small response takes about a millisecond, and a large snapshot takes minutes. */
const LATENCY_BUCKETS_SECONDS = [0.001, 0.005, 0.025, 0.1, 0.5, 1, 5, 15, 60, 300];
const PREFIX = 'safekeeper_agent_';
const START_TIME = 'process_start_time_seconds';
/** The labels of a running transfer. Its time series disappear when the transfer ends. */
const TRANSFER_LABELS = ['kind', 'tenant', 'timeline'] as const;

/** Call it once per registry. */
export function createAgentMetrics(registry: Registry, agent: ObservedAgent): AgentMetrics {
  registerStart(registry, agent);
  registerState(registry, agent);
  registerRunningTransfers(registry, agent);
  registerTotals(registry, agent);
  const registers = [registry];
  return {
    requests: new Counter({
      name: `${PREFIX}http_requests_total`,
      help: 'Requests served. The status is "broken" if the response was not sent completely.',
      labelNames: ['method', 'route', 'status'],
      registers,
    }),
    requestSeconds: new Histogram({
      name: `${PREFIX}http_request_duration_seconds`,
      help: 'Time from receiving the headers of a request until the end of its response.',
      labelNames: ['method', 'route'],
      buckets: LATENCY_BUCKETS_SECONDS,
      registers,
    }),
    transferFailures: new Counter({
      name: `${PREFIX}transfer_failures_total`,
      help: 'Pulls and snapshots that failed, by reason.',
      labelNames: ['kind', 'reason'],
      registers,
    }),
  };
}

/**
 * Exports the agent's start time under the same name as safekeepers do. A recovery reads this metric to notice that the
 * recipient has restarted. It replaces prom-client's own metric, which is rounded to seconds and would miss a quick
 * restart.
 */
function registerStart(registry: Registry, agent: ObservedAgent): void {
  registry.removeSingleMetric(START_TIME);
  const help = 'Start time of the process since unix epoch in seconds.';
  new Gauge({ name: START_TIME, help, registers: [registry] }).set(agent.startedAtMs / 1000);
}

function registerState(registry: Registry, agent: ObservedAgent): void {
  const gauge = (name: string, help: string, read: () => number) =>
    new Gauge({
      name: PREFIX + name,
      help,
      registers: [registry],
      collect() {
        this.set(read());
      },
    });
  gauge('timelines', 'Timelines that are served.', () => agent.timelines());
  gauge('unloaded_directories', 'Timeline directories that could not be loaded.', () => agent.unloadedDirectories());
  gauge('tombstones', 'Deleted timelines that the agent still remembers as deleted.', () => agent.tombstones());
}

function registerRunningTransfers(registry: Registry, agent: ObservedAgent): void {
  const gauge = (name: string, help: string, read: (transfer: ObservedTransfer) => number | undefined) =>
    new Gauge({
      name: `${PREFIX}transfer_${name}`,
      help,
      labelNames: TRANSFER_LABELS,
      registers: [registry],
      collect() {
        this.reset();
        for (const transfer of agent.runningTransfers()) {
          const { kind, tenant, timeline } = transfer;
          const value = read(transfer);
          // The same timeline may be pulled twice at once.
          if (value !== undefined) this.inc({ kind, tenant, timeline }, value);
        }
      },
    });
  gauge('running', 'Pulls and snapshots under way.', () => 1);
  gauge('running_bytes', 'Bytes that a running transfer has moved.', (transfer) => transfer.bytes);
  gauge(
    'running_expected_bytes',
    'Bytes that a running transfer will move, where known.',
    (transfer) => transfer.totalBytes,
  );
  gauge('running_segments', 'WAL segments that a running transfer has moved.', (transfer) => transfer.segments);
  gauge(
    'running_bytes_per_second',
    'Rate of a running transfer since its start.',
    (transfer) => transfer.bytesPerSecond,
  );
}

function registerTotals(registry: Registry, agent: ObservedAgent): void {
  const counter = (name: string, help: string, read: (total: ObservedTotals) => number) =>
    new Counter({
      name: `${PREFIX}${name}`,
      help,
      labelNames: ['kind'],
      registers: [registry],
      collect() {
        this.reset();
        for (const total of agent.totals()) this.inc({ kind: total.kind }, read(total));
      },
    });
  counter('transfers_started_total', 'Pulls and snapshots that were started.', (total) => total.started);
  counter('transfer_bytes_total', 'Bytes moved by pulls and snapshots.', (total) => total.bytes);
  counter('transfer_segments_total', 'WAL segments moved by pulls and snapshots.', (total) => total.segments);
}
