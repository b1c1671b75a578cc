import type { ClusterSpec } from '../../../api/cluster-spec.ts';
import { limits } from '../../../base/limits.ts';
import type { Clock } from '../../../base/clock.ts';
import { startDeadline } from '../../../base/deadline.ts';
import { describeError } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import type { HttpClientOptions, HttpSender } from '../../../http/client.ts';
import { type OpenHttp, RenewableHttpClient } from '../../../http/renewable-client.ts';
import type { TokenSource } from '../../../http/tokens.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import type { ObjectName } from '../../../kube/object.ts';
import { PodAddresses } from './pod-addresses.ts';
import { type CredentialProblem, type Credentials, type CredentialSettings, readCredentials } from './credentials.ts';

export interface ClusterConnectionOptions {
  readonly cluster: Required<ObjectName>;
  readonly client: Pick<KubeClient, 'get'>;
  readonly openHttp: OpenHttp;
  readonly clock: Clock;
  readonly log: Logger;
}

export type ConnectionSettings = CredentialSettings & {
  readonly recovery: Pick<ClusterSpec['recovery'], 'maxPerRecipient'>;
};

/** The result of reading a cluster's credentials: they are current, outdated, or unusable. */
export type Readiness =
  | { readonly kind: 'Ready'; readonly credentials: Credentials; readonly problem: undefined }
  /** The referenced Secrets or ConfigMaps are unusable now. Their last usable content stays in use. */
  | { readonly kind: 'Outdated'; readonly credentials: Credentials; readonly problem: CredentialProblem }
  /** The referenced Secrets or ConfigMaps are unusable, and there is no earlier content to fall back on. */
  | { readonly kind: 'Unusable'; readonly problem: CredentialProblem };

interface Applied {
  readonly settings: ConnectionSettings;
  readonly credentials: Credentials;
}

/**
 * One cluster's connections to its safekeepers, storage controller and pageservers. The credentials come from the Secrets and ConfigMaps
 * that the cluster's spec names. Watching those objects would need permission to list all Secrets, so they are read by name:
 * - at every call of {@link read},
 * - when a request is sent, if the last read is older than `limits.secretRecheckMs`,
 * - after a server has refused the credentials.
 *
 * A new token is used from the next request on. New certificates or keys make this class open new connections.
 */
export class ClusterConnection implements AsyncDisposable {
  readonly safekeepers: HttpSender;
  readonly storageController: HttpSender;
  readonly pageservers: HttpSender;
  private readonly options: ClusterConnectionOptions;
  private readonly toPageservers: RenewableHttpClient;
  private readonly toSafekeepers: RenewableHttpClient;
  private readonly toStorageController: RenewableHttpClient;
  private readonly closing = new AbortController();
  private applied: Applied | undefined;
  /** The IP addresses of the safekeepers' pods, as far as the operator has found those pods. Connections use them to avoid stale DNS. */
  readonly addresses = new PodAddresses();
  private readAtMs = Number.NEGATIVE_INFINITY;
  private reading: Promise<void> | undefined;

  constructor(options: ClusterConnectionOptions) {
    this.options = options;
    this.toSafekeepers = new RenewableHttpClient(options.openHttp);
    this.toStorageController = new RenewableHttpClient(options.openHttp);
    this.toPageservers = new RenewableHttpClient(options.openHttp);
    this.pageservers = this.toPageservers;
    this.safekeepers = this.toSafekeepers;
    this.storageController = this.toStorageController;
  }

  /**
   * Reads the Secrets and ConfigMaps that the settings refer to; {@link apply} puts the result to use. Throws when the
   * API server is unreachable.
   */
  async read(settings: CredentialSettings, signal: AbortSignal): Promise<Readiness> {
    const { client, cluster, log, clock } = this.options;
    const known = sameReferences(this.applied?.settings, settings) ? this.applied?.credentials : undefined;
    this.readAtMs = clock.monotonicMs();
    try {
      const read = await readCredentials(client, cluster.namespace, settings, known, signal);
      if (read.kind === 'Read') return { kind: 'Ready', credentials: read.credentials, problem: undefined };
      const { problem } = read;
      return known === undefined ? { kind: 'Unusable', problem } : { kind: 'Outdated', credentials: known, problem };
    } catch (error) {
      signal.throwIfAborted();
      if (known === undefined) throw error;
      log.debug(
        { cluster: `${cluster.namespace}/${cluster.name}`, error: describeError(error) },
        'The credentials for the safekeepers cannot be read',
      );
      return { kind: 'Ready', credentials: known, problem: undefined };
    }
  }

  /** Uses these settings and credentials from the next request on. Running requests are not affected. */
  apply(settings: ConnectionSettings, credentials: Credentials): void {
    const before = this.applied;
    this.applied = { settings, credentials };
    if (before !== undefined && poolKey(before) === poolKey(this.applied)) return;
    const { tls } = credentials;
    const { serverName } = settings.tls ?? {};
    this.toSafekeepers.renew({
      ...tls,
      token: this.tokenSource((current) => current.token),
      // Allow one extra connection for each pull (a copy of a timeline) that a safekeeper may receive at the same time. A running pull
      // occupies a connection, and status requests to that safekeeper must still get through.
      connectionsPerHostMax: PROBE_CONNECTIONS + settings.recovery.maxPerRecipient,
      ...(serverName === undefined ? {} : { serverName }),
      lookup: this.addresses.lookup,
    });
    const controller: HttpClientOptions = {
      token: this.tokenSource((current) => current.storageControllerToken),
      connectionsPerHostMax: CONTROLLER_CONNECTIONS,
      ...(tls.ca === undefined ? {} : { ca: tls.ca }),
    };
    this.toStorageController.renew(controller);
    this.toPageservers.renew({ ...controller, token: this.tokenSource((current) => current.pageserverToken) });
  }

  /** A signal that {@link close} aborts. */
  get closed(): AbortSignal {
    return this.closing.signal;
  }

  /** Closes the connections, so that no further request is sent. */
  close(): void {
    this.closing.abort();
    this.toSafekeepers.close();
    this.toStorageController.close();
    this.toPageservers.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    const clients = [this.toSafekeepers, this.toStorageController, this.toPageservers];
    await Promise.all(clients.map((client) => client[Symbol.asyncDispose]()));
  }

  /**
   * Gives each request the last known token, without waiting for the API server, which may be down for hours. Only after a token was
   * refused does a request wait until the token's Secret has been read again.
   */
  private tokenSource(select: (credentials: Credentials) => string | undefined): TokenSource {
    const token = () => (this.applied === undefined ? undefined : select(this.applied.credentials));
    return {
      current: () => {
        if (this.ageMs() >= limits.secretRecheckMs) void this.readAgain();
        return Promise.resolve(token());
      },
      refresh: async () => {
        if (this.reading !== undefined || this.ageMs() >= limits.credentialRecheckMs) await this.readAgain();
        return token();
      },
    };
  }

  private ageMs(): number {
    return this.options.clock.monotonicMs() - this.readAtMs;
  }

  /**
   * Reads the credentials again. Simultaneous callers share one read. Errors are ignored, because the cluster's next reconcile reports any
   * problem with the credentials.
   */
  private readAgain(): Promise<void> {
    this.reading ??= this.readAndApply()
      .catch(() => undefined)
      .finally(() => (this.reading = undefined));
    return this.reading;
  }

  private async readAndApply(): Promise<void> {
    const { applied } = this;
    if (applied === undefined) return;
    using deadline = startDeadline(limits.probeTimeoutMs, 'reading credentials', this.closing.signal);
    const readiness = await this.read(applied.settings, deadline.signal);
    // If the spec has changed during the read, discard the result: the credentials for the new spec have already been applied.
    if (readiness.kind !== 'Unusable' && this.applied === applied) this.apply(applied.settings, readiness.credentials);
  }
}

const PROBE_CONNECTIONS = 8;
/**
 * The limit on connections to the storage controller. It is higher than the number of concurrent migrations, because each migration may
 * occupy a connection for a minute.
 */
const CONTROLLER_CONNECTIONS = 12;

function sameReferences(a: CredentialSettings | undefined, b: CredentialSettings): boolean {
  return a !== undefined && referenceKey(a) === referenceKey(b);
}

function referenceKey({ tokenSecretRef, tls, storageController, pageservers }: CredentialSettings): string {
  return JSON.stringify([tokenSecretRef, tls, storageController?.tokenSecretRef, pageservers?.tokenSecretRef]);
}

/** Combines the settings that connections depend on into one string. When the string changes, new connections must be opened. */
function poolKey({ settings, credentials }: Applied): string {
  return JSON.stringify([credentials.tls, settings.tls?.serverName, settings.recovery.maxPerRecipient]);
}
