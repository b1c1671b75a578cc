import type { OperatorLease, SafekeeperClusterStatus } from '../../../src/api/cluster-status.ts';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { createLogger } from '../../../src/base/log.ts';
import { ClusterRegistry } from '../../../src/controllers/state/registry.ts';
import { ClusterReconciler, type ClusterReconcilerOptions } from '../../../src/controllers/cluster/reconcile.ts';
import { ClusterReporter } from '../../../src/controllers/cluster/report.ts';
import { HttpClient } from '../../../src/http/client.ts';
import type { OpenHttp } from '../../../src/http/renewable-client.ts';
import { keyOf } from '../../../src/kube/object.ts';
import { createRegistry } from '../../../src/observability/metrics.ts';
import { createOperatorMetrics } from '../../../src/observability/operator-metrics.ts';
import { FakeClock } from '../fake-clock.ts';

export interface OperatorChanges {
  readonly openHttp?: OpenHttp;
  readonly lease?: OperatorLease | undefined;
}

/** The cluster controller without an API server: `client` has the calls that a test needs. */
export class ClusterController {
  readonly clock = new FakeClock();
  readonly events: string[] = [];
  readonly metrics = createOperatorMetrics(createRegistry(), {
    timelines: () => [],
    clusters: () => [],
    runningRecoveries: () => 0,
    scans: () => [],
  });
  /** While it is set, each write of the status fails with it. */
  writeFailure: Error | undefined;
  private readonly registry = new ClusterRegistry();
  private readonly reconciler: ClusterReconciler;
  private object: SafekeeperCluster | undefined;
  private written: SafekeeperClusterStatus | undefined;

  constructor(client: object = {}, { openHttp = (options) => new HttpClient(options), lease }: OperatorChanges = {}) {
    this.reconciler = new ClusterReconciler({
      ledgers: { load: async () => {} },
      clusters: { get: () => this.object, values: () => [].values() },
      objects: { byIndex: () => [] },
      registry: this.registry,
      client: client as ClusterReconcilerOptions['client'],
      reporter: new ClusterReporter({
        statusWriter: {
          write: (_object, status) => {
            if (this.writeFailure !== undefined) return Promise.reject(this.writeFailure);
            this.written = status;
            return Promise.resolve({ kind: 'Unchanged' });
          },
        },
        events: { record: (_object, { reason }) => void this.events.push(reason) },
        clock: this.clock,
        log: createLogger('silent'),
        lease,
        outdated: () => undefined,
        storable: (status) => status,
      }),
      metrics: this.metrics,
      openHttp,
      clock: this.clock,
      log: createLogger('silent'),
      random: () => 0,
      enqueueScan: () => undefined,
      enqueueTimeline: () => undefined,
    });
  }

  /** Reconciles the object and returns its status. */
  async visit(object: SafekeeperCluster) {
    this.object = object;
    this.written = object.status;
    const result = await this.reconciler.reconcile(keyOf(object), new AbortController().signal);
    return { result, status: this.written, entry: this.registry.get(keyOf(object)) };
  }
}
