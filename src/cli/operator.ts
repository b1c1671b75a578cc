import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { CLUSTER_RESOURCE } from '../api/names.ts';
import { systemClock } from '../base/clock.ts';
import { badUsage, Failure } from '../base/failure.ts';
import { createLogger, type Logger, type LogLevel } from '../base/log.ts';
import { WebhookServer } from '../protection/webhook/server.ts';
import { runControllers } from '../controllers/run-controllers.ts';
import { HttpClient, type HttpClientOptions } from '../http/client.ts';
import { acknowledgeAtOnce } from '../http/quick-ack.ts';
import { isLinkLocal } from '../http/addresses.ts';
import { listen } from '../http/server.ts';
import { EventRecorder } from '../kube/reporting/events.ts';
import { type AccessSource, UNATTENDED } from '../kube/access/kube-access.ts';
import { KubeClient } from '../kube/kube-client.ts';
import { lead, LeaderElector } from '../kube/leadership/lease.ts';
import { DEFAULT_LEASE_TIMES, type LeaseTimes } from '../kube/leadership/lease-record.ts';
import type { Runtime } from '../kube/runtime.ts';
import { createHealthHandler } from '../observability/health-server.ts';
import { createRegistry, createRuntimeMetrics, registerProcessMetrics } from '../observability/metrics.ts';
import { durationOption, type ListenAddress, listenOption } from './options/values.ts';
import { errorText } from './process/errors.ts';
import { withExamples } from './process/help.ts';
import { accessOf, addConnectionOptions, type NamespaceFlags } from './options/kube-options.ts';
import { keepHeapSmall, keepNewObjectsYoung, OPERATOR_YOUNG_BYTES } from './process/v8-tuning.ts';
import { stopSignal } from './process/stop-signal.ts';
import { statusPages } from '../status/page/serve.ts';

interface OperatorFlags extends NamespaceFlags {
  readonly leaseNamespace?: string;
  readonly leaderElect: boolean;
  readonly leaseDuration: number;
  readonly leaseRenewDeadline: number;
  readonly leaseRetryPeriod: number;
  readonly healthListen: ListenAddress;
  readonly webhook?: string;
  readonly webhookListen: ListenAddress;
  readonly statusPage?: 'all' | 'local';
  readonly allowLinkLocal?: boolean;
  readonly logLevel: LogLevel;
  readonly debug?: boolean;
}

const NOT_CONNECTED = 'there is no connection to the API server yet';
const LEASE_NAME = 'safekeeper-operator';
/** The leader election waits up to this multiple of `--lease-retry-period` between attempts, because of jitter. */
const LEASE_RETRY_JITTER_MAX = 1.2;

/**
 * `safekeeper-operator operator`: runs the controllers until SIGTERM or SIGINT. Exit code 0 after an orderly end, 1
 * when it cannot start or has lost its leadership, 2 for bad usage.
 */
export function operatorCommand(): Command {
  const command = addConnectionOptions(
    new Command('operator').description(
      'watch SafekeeperCluster and SafekeeperTimeline resources and restore lost replicas',
    ),
  )
    .option('-n, --namespace <name>', 'manage only this namespace, with its own lease; by default all')
    .option('--lease-namespace <name>', 'namespace of the lease; by default that of the pod or context')
    .option('--no-leader-elect', 'run without a lease; safe only if a single operator runs')
    .addOption(
      durationOption(
        '--lease-duration',
        'time after which another operator takes over a lease that is not renewed',
        DEFAULT_LEASE_TIMES.durationMs,
      ),
    )
    .addOption(
      durationOption(
        '--lease-renew-deadline',
        'time after which the leader steps down if it cannot renew the lease; shorter than --lease-duration',
        DEFAULT_LEASE_TIMES.renewDeadlineMs,
      ),
    )
    .addOption(
      durationOption(
        '--lease-retry-period',
        'time between two attempts to take or renew the lease; shorter than --lease-renew-deadline',
        DEFAULT_LEASE_TIMES.retryPeriodMs,
      ),
    )
    .addOption(listenOption('--health-listen', 'where to serve /metrics, /healthz and /readyz', '127.0.0.1:8080'))
    .addOption(
      new Option(
        '--status-page [clients]',
        'also serve a status page at / of --health-listen, without a login; the value local admits only clients on ' +
          'this machine or in this pod, such as kubectl port-forward',
      )
        .choices(['all', 'local'])
        .preset('all'),
    )
    .option(
      '--webhook <name>',
      'in a pod: serve the webhook that adds restore to pods; <name> is the name of its Service, Secret and webhook configuration',
      parseServiceName,
    )
    .addOption(listenOption('--webhook-listen', 'where to serve the webhook; its Service has the same port', ':9443'))
    .option('--allow-link-local', 'connect to safekeepers at link-local addresses too (169.254.0.0/16, fe80::/10)')
    .addOption(
      new Option('--log-level <level>', 'lowest level of log lines on standard error')
        .choices(['trace', 'debug', 'info', 'warn', 'error', 'silent'])
        .default('info'),
    )
    .action(async (_flags: OperatorFlags, self: Command) => {
      process.exitCode = await operate(self.optsWithGlobals<OperatorFlags>());
    });
  return withExamples(command, [
    ['safekeeper-operator operator', 'manage all namespaces, with leader election'],
    ['safekeeper-operator operator --context prod -n neon --log-level debug', 'one namespace, from your own machine'],
    ['safekeeper-operator operator --health-listen :8080', 'in a pod: metrics and health on all addresses'],
  ]);
}

async function operate(flags: OperatorFlags): Promise<number> {
  const times = leaseTimes(flags);
  const namespace = managedNamespace(flags);
  const log = createLogger(flags.logLevel);
  const stop = stopSignal();
  const registry = createRegistry();
  registerProcessMetrics(registry);
  const runtime: Runtime = { clock: systemClock, random: Math.random, log, metrics: createRuntimeMetrics(registry) };
  const access = accessOf(flags, UNATTENDED);
  const state: {
    phase: 'standby' | 'starting' | 'running';
    elector?: LeaderElector | undefined;
    webhook?: WebhookServer | undefined;
  } = {
    phase: 'standby',
  };
  try {
    await using client = new KubeClient(access, runtime);
    const health = createHealthHandler({
      registry,
      pages: flags.statusPage === undefined ? {} : { '/': statusPages(client, systemClock, namespace, stop) },
      arePagesLocal: flags.statusPage === 'local',
      liveness: {},
      readiness: {
        ...(flags.leaderElect
          ? { lease: () => (state.elector === undefined ? NOT_CONNECTED : state.elector.unreadable) }
          : {}),
        ...(flags.webhook === undefined
          ? {}
          : { webhook: () => (state.webhook?.isStarting === false ? undefined : 'the webhook is starting') }),
        caches: () => (state.phase === 'starting' ? 'the caches are being filled' : undefined),
      },
    });
    await using server = await listen(health, flags.healthListen);
    log.info({ url: server.url }, 'Serving metrics and health');
    keepHeapSmall(OPERATOR_YOUNG_BYTES);
    keepNewObjectsYoung();
    const leaseNamespace = flags.leaseNamespace ?? (await access.current()).namespace ?? 'default';
    await using webhook = await serveWebhook(flags, client, access, log);
    state.webhook = webhook;
    const identity = `${process.env.HOSTNAME ?? hostname()}_${randomBytes(8).toString('hex')}`;
    const lease = flags.leaderElect ? { namespace: leaseNamespace, name: leaseName(namespace) } : undefined;
    const senior = namespace === undefined ? {} : { senior: LEASE_NAME };
    if (lease !== undefined)
      state.elector = new LeaderElector({ client, runtime, ...lease, identity, times, ...senior });
    await lead(state.elector, stop, async (signal, isLeading) => {
      state.phase = 'starting';
      const instance = process.env.HOSTNAME ?? hostname();
      const events = new EventRecorder({ client, runtime, component: 'safekeeper-operator', instance });
      const ended = new AbortController();
      const sending = events.run(ended.signal);
      const onSynced = () => {
        state.phase = 'running';
        log.info('Controllers are running');
        process.send?.({ kind: 'running', url: server.url });
        void reportIdleness(client, namespace, log, stop).catch(() => undefined);
      };
      try {
        const guard = flags.allowLinkLocal === true ? {} : { refuses: refuseLinkLocal };
        const openHttp = (options: HttpClientOptions) =>
          new HttpClient({ ...options, ...guard, onPooled: acknowledgeAtOnce });
        await runControllers(
          { client, events, runtime, openHttp, registry, namespace, isLeading, lease, webhook, onSynced },
          stop,
          signal,
        );
        await events.flush(AbortSignal.timeout(2_000)).catch(() => undefined);
      } finally {
        ended.abort();
        await sending;
      }
    });
    return 0;
  } catch (error) {
    if (stop.aborted && !(error instanceof Failure)) return 0;
    log.error({ error: errorText(error, flags.debug === true) }, 'Operator ended');
    return 1;
  } finally {
    // An open IPC channel to the parent process would keep this process running.
    if (process.connected) process.disconnect?.();
  }
}

async function serveWebhook(
  { webhook: name, webhookListen: { host, port } }: OperatorFlags,
  client: KubeClient,
  access: AccessSource,
  log: Logger,
): Promise<WebhookServer | undefined> {
  if (name === undefined) return undefined;
  const service = { namespace: (await access.current()).namespace ?? 'default', name, port };
  return new WebhookServer({
    client,
    service,
    host,
    podName: process.env.HOSTNAME ?? hostname(),
    clock: systemClock,
    log,
  });
}

function parseServiceName(text: string): string {
  if (/^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$/.test(text)) return text;
  throw new InvalidArgumentError('It must be the name of a Service, for example safekeeper-operator-webhook.');
}

/**
 * Logs a line if there is no SafekeeperCluster. Without that line, an operator with a mistyped namespace would be ready
 * and show no sign of a problem.
 */
async function reportIdleness(
  client: KubeClient,
  namespace: string | undefined,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  const { items } = await client.list(
    CLUSTER_RESOURCE,
    namespace === undefined ? {} : { namespace },
    undefined,
    signal,
  );
  if (items.length === 0) log.info({ namespace: namespace ?? 'all' }, 'There is no SafekeeperCluster yet');
}

/**
 * Says why the operator must not connect to an address; undefined if it may. Link-local addresses are refused because
 * anybody who may write a SafekeeperCluster can choose the addresses to which the operator connects.
 */
function refuseLinkLocal(address: string): string | undefined {
  return isLinkLocal(address) ? 'is link-local: the operator connects there only with --allow-link-local' : undefined;
}

/**
 * The namespace to manage, or undefined for all. An empty `--namespace` throws a Failure `BadUsage`, so that an unset
 * variable in a script does not extend the operator to all namespaces. The exception is `--no-leader-elect`, where an
 * empty name still means all namespaces, as in earlier releases.
 */
function managedNamespace({ namespace, leaderElect }: OperatorFlags): string | undefined {
  if (namespace !== '') return namespace;
  if (leaderElect) throw badUsage('--namespace must not be empty: leave it out for all namespaces');
  return undefined;
}

/**
 * An operator that manages one namespace has a lease of its own, so that operators of different namespaces can lead at
 * the same time.
 */
function leaseName(namespace: string | undefined): string {
  return namespace === undefined ? LEASE_NAME : `${LEASE_NAME}-${namespace}`;
}

/**
 * Checks the `--lease-*` durations. Throws a Failure `BadUsage` if they would let two operators lead at once, or none.
 */
function leaseTimes(flags: OperatorFlags): LeaseTimes {
  const { leaseDuration, leaseRenewDeadline, leaseRetryPeriod } = flags;
  if (leaseDuration > leaseRenewDeadline && leaseRenewDeadline > leaseRetryPeriod * LEASE_RETRY_JITTER_MAX) {
    return { durationMs: leaseDuration, renewDeadlineMs: leaseRenewDeadline, retryPeriodMs: leaseRetryPeriod };
  }
  throw new Failure(
    'BadUsage',
    'error: --lease-duration must be longer than --lease-renew-deadline, which must be more than ' +
      `${LEASE_RETRY_JITTER_MAX} times as long as --lease-retry-period`,
    { retry: 'never' },
  );
}
