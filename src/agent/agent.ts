import type { Clock } from '../base/clock.ts';
import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import type { Logger } from '../base/log.ts';
import type { DiskUsageProbe } from '../disk/disk-usage.ts';
import type { FileSystem } from '../disk/file-system.ts';
import { acquirePidLock } from '../disk/pid-lock.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import type { HttpClient } from '../http/client.ts';
import { listen, type ListenOptions, type RunningServer } from '../http/server.ts';
import type { TokenVerifier } from '../http/token-verifier.ts';
import { createAgentMetrics } from '../observability/agent-metrics.ts';
import { createRegistry, type Registry } from '../observability/metrics.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import type { DonateOptions } from '../transfer/donor/donate.ts';
import { claimDataDirectory, readSafekeeperId } from '../transfer/timelines/safekeeper-identity.ts';
import { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import { TransferRegistry } from '../transfer/transfer-progress.ts';
import { observeAgent } from './context.ts';
import { createDispatcher, type Dispatcher } from './request-listener.ts';
import { createRoutes } from './routes.ts';

/** Limits for clients of the agent's server; the defaults are those of {@link ListenOptions}. */
export interface AgentServerOptions extends Omit<ListenOptions, 'host' | 'port'> {
  /** By default `limits.requestBodyBytesMax`. */
  readonly requestBodyBytesMax?: number;
}

export interface AgentOptions {
  /** Absolute; the directory must exist. */
  readonly dataDirectory: string;
  /** Needed only while the data directory has no `safekeeper.id`. */
  readonly safekeeperId?: SafekeeperId;
  readonly host: string;
  /** 0 lets the system choose. */
  readonly port: number;
  readonly server?: AgentServerOptions;
  /** Checks the tokens of clients. Without it no token is required. */
  readonly tokens?: TokenVerifier;
  /** The registry that `GET /metrics` serves. The agent adds its own metrics to it. By default a new registry. */
  readonly registry?: Registry;
  readonly files: FileSystem;
  readonly diskUsage: DiskUsageProbe;
  /** For requests to other safekeepers. The caller closes it. */
  readonly http: HttpClient;
  /** Remote storage of the safekeepers. The caller closes it. */
  readonly remoteStorage?: RemoteStorage;
  readonly clock: Clock;
  /** Returns letters and digits, different at each call. */
  readonly random: () => string;
  readonly log: Logger;
  /** How long a snapshot or a pull may make no progress; by default `limits.snapshotStallTimeoutMs`. */
  readonly stallTimeoutMs?: number;
  /** Test hook that keeps a snapshot under way. */
  readonly afterSnapshotList?: DonateOptions['afterList'];
}

/** An agent that serves requests. Disposing it interrupts running work. */
export interface RunningAgent extends AsyncDisposable {
  readonly safekeeperId: SafekeeperId;
  /** Without a trailing slash: `http://127.0.0.1:7676`. */
  readonly url: string;
  /**
   * Refuses new connections, lets running requests finish for `graceMs`, interrupts the rest, and then releases the
   * data directory.
   */
  close(graceMs: number): Promise<void>;
}

/**
 * Serves a data directory with the HTTP API of a safekeeper. It holds the directory's pid lock, so that neither a
 * safekeeper nor another agent can run there. Throws the failures of the lock, of `safekeeper.id` and of reading the
 * directory, or `CannotListen`.
 */
export async function startAgent(options: AgentOptions, signal: AbortSignal): Promise<RunningAgent> {
  const lock = await acquirePidLock(options.dataDirectory);
  try {
    return await startLocked(options, lock, signal);
  } catch (error) {
    await lock[Symbol.asyncDispose]();
    throw error;
  }
}

/** The running agent takes over the lock. When this throws, the lock stays with the caller. */
async function startLocked(options: AgentOptions, lock: AsyncDisposable, signal: AbortSignal): Promise<RunningAgent> {
  const { files, dataDirectory, clock, random, log } = options;
  const startedAtMs = clock.wallTimeMs();
  const safekeeperId = await readSafekeeperId(files, dataDirectory, options.safekeeperId);
  await claimDataDirectory(files, dataDirectory, safekeeperId);
  const timelines = await TimelineMap.open({ files, dataDirectory, safekeeperId, clock, random, log }, signal);
  const stallTimeoutMs = options.stallTimeoutMs ?? limits.snapshotStallTimeoutMs;
  const transfers = new TransferRegistry(clock);
  const registry = options.registry ?? createRegistry();
  const metrics = createAgentMetrics(registry, observeAgent(timelines, transfers, startedAtMs));
  let listenAddress = '';
  const router = createRoutes({
    safekeeperId,
    dataDirectory,
    timelines,
    transfers,
    metrics,
    registry,
    files,
    diskUsage: options.diskUsage,
    http: options.http,
    remoteStorage: options.remoteStorage,
    clock,
    stallTimeoutMs,
    afterSnapshotList: options.afterSnapshotList,
    listenAddress: () => listenAddress,
  });
  const dispatcher = createDispatcher({
    router,
    tokens: options.tokens,
    metrics,
    clock,
    log,
    newRequestId: random,
    stallTimeoutMs,
    requestBodyBytesMax: options.server?.requestBodyBytesMax ?? limits.requestBodyBytesMax,
  });
  const server = await listenOrExplain(dispatcher, options);
  listenAddress = `${server.host}:${server.port}`;
  const close = async (graceMs: number) => {
    await server.close(graceMs);
    // Handlers of closed connections may still be cleaning up.
    await dispatcher.settled();
    await lock[Symbol.asyncDispose]();
  };
  return { safekeeperId, url: server.url, close, [Symbol.asyncDispose]: () => close(0) };
}

async function listenOrExplain(dispatcher: Dispatcher, options: AgentOptions): Promise<RunningServer> {
  const { host, port, server } = options;
  try {
    return await listen(dispatcher.listener, { ...server, host, port });
  } catch (cause) {
    throw new Failure('CannotListen', `cannot listen on ${host}:${port}`, { retry: 'after-change', cause });
  }
}
