import { X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../base/clock.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { listen, type RunningServer } from '../../http/server.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { PODS } from '../pods/pod.ts';
import { ensureCertificate, type WebhookCertificate } from './certificate.ts';
import { admissionHandler } from './handler.ts';
import { readNamespaceOwner } from './installation-owner.ts';
import type { OperatorImage, WebhookEndpoint } from './registration.ts';

export interface WebhookOptions {
  readonly client: KubeClient;
  /** The webhook's Service. The server listens on the Service's port. */
  readonly service: WebhookEndpoint['service'];
  readonly host: string;
  /** The name of the operator's own pod. The `restore` container that the webhook adds uses this pod's image. */
  readonly podName: string;
  readonly clock: Clock;
  readonly log: Logger;
}

const RELOAD_MS = 10_000;
/**
 * Keep serving for this long after the stop signal, because Kubernetes needs a moment to remove the operator's pod from the Service. If a
 * call to the webhook failed in that moment, a new safekeeper pod could be created without `restore`.
 */
const LINGER_MS = 5_000;
const CLOSE_GRACE_MS = 2_000;
/** The most open connections. This limits memory, because each connection may buffer the JSON of a whole pod. */
const CONNECTIONS_MAX = 64;

/**
 * The webhook server, which runs in every operator pod, whether or not that pod is the leader. If the server cannot start, the operator
 * still restores lost replicas.
 */
export class WebhookServer implements WebhookEndpoint, AsyncDisposable {
  readonly service: WebhookEndpoint['service'];
  operator: OperatorImage | undefined;
  namespaceOwner: WebhookEndpoint['namespaceOwner'];
  scanned: WebhookEndpoint['scanned'];
  private readonly options: WebhookOptions;
  private readonly stop = new AbortController();
  private readonly running: Promise<void>;
  private certificate: WebhookCertificate | undefined;
  private server: RunningServer | undefined;
  private problem: string | undefined;

  constructor(options: WebhookOptions) {
    this.options = options;
    this.service = options.service;
    this.running = this.run(this.stop.signal);
  }

  /** Whether the server's first attempt to start is still under way. Until that attempt ends, this pod should get no webhook requests. */
  get isStarting(): boolean {
    return this.server === undefined && this.problem === undefined;
  }

  get certificateExpiresAtMs(): number | undefined {
    return this.certificate === undefined ? undefined : Date.parse(new X509Certificate(this.certificate.cert).validTo);
  }

  caBundle(): string {
    if (this.server !== undefined && this.certificate !== undefined) return this.certificate.ca;
    throw new Failure('WebhookUnavailable', this.problem ?? 'the webhook is starting');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stop.abort();
    await this.running;
    if (this.server !== undefined) await this.options.clock.sleep(LINGER_MS, new AbortController().signal);
    await this.server?.close(CLOSE_GRACE_MS);
  }

  private async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.options;
    while (!signal.aborted) {
      const problem = await this.refresh(signal).then(() => undefined, describeError);
      if (problem !== undefined && problem !== this.problem && !signal.aborted)
        log.warn({ error: problem }, 'Cannot set up the webhook');
      this.problem = problem;
      await clock.sleep(RELOAD_MS, signal).catch(() => undefined);
    }
  }

  private async refresh(signal: AbortSignal): Promise<void> {
    const { client, service, host, podName, clock, log } = this.options;
    const certificate = await ensureCertificate(client, service, clock.wallTimeMs(), signal);
    if (!isDeepStrictEqual(certificate, this.certificate)) this.certificate = certificate;
    if (this.server !== undefined) return;
    const { spec } = await client.get(PODS, { namespace: service.namespace, name: podName }, signal);
    const image = spec.containers.find(({ name }) => name === 'operator')?.image;
    if (image === undefined) throw new Failure('WebhookUnavailable', `pod ${podName} has no container named operator`);
    this.namespaceOwner = await readNamespaceOwner(client, service.namespace, signal);
    const current = async () => this.certificate ?? certificate;
    const address = { host, port: service.port, connectionsMax: CONNECTIONS_MAX, tls: { current, refresh: current } };
    this.server = await listen(
      admissionHandler({ client, image, clock, log, scanned: (key) => this.scanned?.(key) }),
      address,
    );
    const pullSecrets = spec.imagePullSecrets?.flatMap(({ name }) => name ?? []) ?? [];
    this.operator = { image, namespace: service.namespace, pullSecrets };
    log.info({ url: this.server.url, image }, 'Serving the webhook');
  }
}
