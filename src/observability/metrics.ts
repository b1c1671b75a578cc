import {
  collectDefaultMetrics,
  Counter,
  Gauge,
  Histogram,
  type Metric,
  type MetricObjectWithValues,
  type MetricValueWithName,
  Registry,
} from 'prom-client';

export type { Registry } from 'prom-client';

/** Metrics of the controller runtime. The queue's metrics have the names of client-go, which dashboards know. */
export interface RuntimeMetrics {
  readonly queueDepth: Gauge<'name' | 'priority'>;
  readonly queueAdds: Counter<'name'>;
  readonly queueRetries: Counter<'name'>;
  readonly queueWaitSeconds: Histogram<'name'>;
  readonly reconciles: Counter<'controller' | 'result'>;
  readonly reconcileSeconds: Histogram<'controller'>;
  readonly activeWorkers: Gauge<'controller'>;
  readonly apiCalls: Counter<'method' | 'code'>;
  readonly listSeconds: Histogram<'resource'>;
  readonly watchRestarts: Counter<'resource' | 'reason'>;
  readonly watchMalformedLines: Counter<'resource'>;
  readonly cachedObjects: Gauge<'resource'>;
  readonly eventsSent: Counter<'outcome'>;
  readonly leader: Gauge<'name'>;
}

const LATENCY_BUCKETS_SECONDS = [0.001, 0.005, 0.025, 0.1, 0.5, 1, 5, 15, 60, 300];

/** A separate registry; prom-client's global one is not used. */
export function createRegistry(): Registry {
  return new Registry();
}

/** CPU, memory, event loop and garbage collection of this process. */
export function registerProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry });
}

/** Call it once per registry. */
export function createRuntimeMetrics(registry: Registry): RuntimeMetrics {
  const registers = [registry];
  const counter = <Label extends string>(name: string, help: string, labelNames: Label[]) =>
    new Counter({ name, help, labelNames, registers });
  const gauge = <Label extends string>(name: string, help: string, labelNames: Label[]) =>
    new Gauge({ name, help, labelNames, registers });
  const histogram = <Label extends string>(name: string, help: string, labelNames: Label[]) =>
    new Histogram({ name, help, labelNames, registers, buckets: LATENCY_BUCKETS_SECONDS });
  const metrics: RuntimeMetrics = {
    queueDepth: gauge('workqueue_depth', 'Items in the work queue that wait for a worker.', ['name', 'priority']),
    queueAdds: counter('workqueue_adds_total', 'Items that were added to the work queue.', ['name']),
    queueRetries: counter('workqueue_retries_total', 'Items that were put back into the work queue after a failure.', [
      'name',
    ]),
    queueWaitSeconds: histogram(
      'workqueue_queue_duration_seconds',
      'How long items waited in the work queue for a worker.',
      ['name'],
    ),
    reconciles: counter('controller_reconcile_total', 'Reconciles by result.', ['controller', 'result']),
    reconcileSeconds: histogram('controller_reconcile_duration_seconds', 'How long reconciles took.', ['controller']),
    activeWorkers: gauge('controller_active_workers', 'Workers that are busy.', ['controller']),
    apiCalls: counter('kube_api_requests_total', 'Responses of the Kubernetes API server.', ['method', 'code']),
    listSeconds: histogram(
      'reflector_list_duration_seconds',
      'How long it took to list all Kubernetes objects of a resource.',
      ['resource'],
    ),
    watchRestarts: counter('reflector_watch_restarts_total', 'Watches of Kubernetes resources that ended, by reason.', [
      'resource',
      'reason',
    ]),
    watchMalformedLines: counter(
      'reflector_watch_malformed_lines_total',
      'Lines in the response to a Kubernetes watch that could not be parsed.',
      ['resource'],
    ),
    cachedObjects: gauge('reflector_cached_objects', "Kubernetes objects in the operator's cache.", ['resource']),
    eventsSent: counter('kube_events_total', 'Kubernetes events by outcome.', ['outcome']),
    leader: gauge('leader_election_leader', '1 while this process is the leader, which holds the Lease.', ['name']),
  };
  // Also export these metrics under the names that controller-runtime and client-go use.
  registerAlias(registry, metrics.reconciles, 'controller_runtime_reconcile_total');
  registerAlias(registry, metrics.reconcileSeconds, 'controller_runtime_reconcile_time_seconds');
  registerAlias(registry, metrics.activeWorkers, 'controller_runtime_active_workers');
  registerAlias(registry, metrics.apiCalls, 'rest_client_requests_total');
  registerAlias(registry, metrics.leader, 'leader_election_master_status');
  return metrics;
}

/** Exports a metric under a second name, which ready-made dashboards and alerts use. */
function registerAlias<Label extends string>(registry: Registry, original: Metric<Label>, name: string): void {
  const get = async () => {
    const shown = (await original.get()) as MetricObjectWithValues<MetricValueWithName<Label>>;
    const values = shown.values.map((value) => ({
      ...value,
      // Histograms name each series: …_bucket, …_sum, …_count.
      metricName: value.metricName?.replace(shown.name, name) ?? name,
    }));
    return { ...shown, name, help: `${shown.help} The same as ${shown.name}.`, values };
  };
  const { labelNames } = original as unknown as { readonly labelNames: readonly Label[] };
  // The alias is no real metric. It has only the members that the registry uses.
  const alias = { name, labelNames, get, reset: () => undefined };
  registry.registerMetric(alias as unknown as Metric<Label>);
}
