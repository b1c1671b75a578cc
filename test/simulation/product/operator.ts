import { Failure } from '../../../src/base/failure.ts';
import { runControllers } from '../../../src/controllers/run-controllers.ts';
import { fixedAccess } from '../../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../../src/kube/kube-client.ts';
import { EventRecorder } from '../../../src/kube/reporting/events.ts';
import { createRegistry, createRuntimeMetrics } from '../../../src/observability/metrics.ts';
import type { WebhookEndpoint } from '../../../src/protection/webhook/registration.ts';
import { NAMESPACE } from '../machine/kubernetes.ts';
import { type Host, loggerOf } from './host.ts';

export const KUBERNETES_URL = 'http://kubernetes.invalid';
export const WEBHOOK = {
  service: { namespace: NAMESPACE, name: 'webhook', port: 9443 },
  caBundle: () => 'CA',
  operator: { image: 'operator', namespace: NAMESPACE, pullSecrets: [] },
  certificateExpiresAtMs: undefined,
};

const ACCESS = fixedAccess({ server: KUBERNETES_URL, namespace: NAMESPACE, headers: {}, tls: { verify: true } });

/** The pod of an operator, with the real controllers. It takes itself for the leader, whoever else runs. */
export class Operator {
  /** Counts its processes. */
  starts = 0;
  /** False when it knows that its lease may have run out. */
  isLeading = true;
  /** The messages of its warnings and errors. */
  readonly complaints = new Set<string>();
  readonly webhook: WebhookEndpoint = { ...WEBHOOK };
  private readonly host: Host;
  private readonly name: string;
  private readonly hasWebhook: boolean;
  private process: AbortController | undefined;
  private drain = new AbortController();
  private ended = Promise.resolve();
  private registry = createRegistry();

  constructor(host: Host, name: string, hasWebhook = false) {
    this.hasWebhook = hasWebhook;
    this.host = host;
    this.name = name;
  }

  get isRunning(): boolean {
    return this.process !== undefined;
  }

  kill(): void {
    this.process?.abort(new Failure('Stopped', 'the operator was killed'));
    this.process = undefined;
  }

  /** Ends it in order, as SIGTERM does. */
  async stop(): Promise<void> {
    this.drain.abort();
    await this.ended;
    this.kill();
  }

  /** Kills the process that runs, if any. */
  start(): void {
    this.kill();
    this.starts++;
    this.process = new AbortController();
    const killed = this.process.signal;
    this.drain = new AbortController();
    this.ended = this.run(this.drain.signal, killed).catch((error: Error) => {
      if (killed.aborted) return;
      // It exits when it cannot fill its caches, and the kubelet starts it again.
      if (error instanceof Failure) this.start();
      else this.host.onBug(error.stack ?? error.message);
    });
  }

  /** What it serves at `/metrics`. */
  metrics(): Promise<string> {
    return this.registry.metrics();
  }

  /** The sum of the series of `safekeeper_operator_NAME` that have these labels. */
  async metric(name: string, labels: Readonly<Record<string, string>> = {}): Promise<number> {
    const { values } = await this.registry.getSingleMetric(`safekeeper_operator_${name}`)!.get();
    return values
      .filter((series) => Object.entries(labels).every(([label, value]) => series.labels[label] === value))
      .reduce((sum, { value }) => sum + value, 0);
  }

  private async run(drain: AbortSignal, killed: AbortSignal): Promise<void> {
    const { network, clock, random } = this.host;
    const registry = (this.registry = createRegistry());
    const log = loggerOf(this.host, this.name, this.complaints);
    const runtime = { clock, random: random.next, log, metrics: createRuntimeMetrics(registry) };
    const openHttp = () => network.client(killed);
    const client = new KubeClient(ACCESS, runtime, { openHttp });
    const events = new EventRecorder({ client, runtime, component: 'safekeeper-operator', instance: this.name });
    const options = {
      client,
      events,
      runtime,
      openHttp,
      registry,
      namespace: NAMESPACE,
      webhook: this.hasWebhook ? this.webhook : undefined,
      isLeading: () => this.isLeading && !killed.aborted,
    };
    await Promise.all([events.run(AbortSignal.any([drain, killed])), runControllers(options, drain, killed)]);
  }
}
