import { once } from 'node:events';
import { Command, InvalidArgumentError, Option } from 'commander';
import { startAgent } from '../agent/agent.ts';
import { systemClock } from '../base/clock.ts';
import { limits } from '../base/limits.ts';
import { createLogger, type LogLevel } from '../base/log.ts';
import { randomName } from '../base/random-name.ts';
import { nodeDiskUsage } from '../disk/disk-usage.ts';
import { openDataFileSystem } from '../disk/node-file-system.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import { HttpClient } from '../http/client.ts';
import { createRegistry, registerProcessMetrics } from '../observability/metrics.ts';
import type { RemoteStorageLocation } from '../remote-storage/location.ts';
import { openRemoteStorage } from '../remote-storage/open-remote-storage.ts';
import { addCredentialOptions, type CredentialFlags, openIncoming, openOutgoing } from './options/agent-credentials.ts';
import {
  durationOption,
  type ListenAddress,
  listenOption,
  parseSafekeeperIdArgument,
  remoteStorageOption,
} from './options/values.ts';
import { withExamples } from './process/help.ts';
import { resolveDataDirectory } from './options/resolve-data-directory.ts';
import { keepHeapSmall } from './process/v8-tuning.ts';
import { stopSignal } from './process/stop-signal.ts';

interface AgentFlags extends CredentialFlags, LimitFlags {
  readonly dataDir: string;
  readonly id?: SafekeeperId;
  readonly listen: ListenAddress;
  readonly remoteStorage?: RemoteStorageLocation;
  readonly logLevel: LogLevel;
}

const LOOPBACK = /^(127\.[0-9.]+|::1|localhost)$/;

/** Limits that the agent's HTTP server puts on its clients. The timeouts are in milliseconds. */
interface LimitFlags {
  readonly maxConnections: number;
  readonly maxBodyBytes: number;
  readonly headersTimeout: number;
  readonly requestTimeout: number;
  readonly idleTimeout: number;
}

/**
 * `safekeeper-operator agent`: serves a data directory until SIGTERM or SIGINT. Throws if the agent cannot start. If
 * the process was started with an IPC channel, it sends `{kind: 'listening', url}` to its parent, and stops when the
 * parent ends.
 */
export function agentCommand(): Command {
  const command = new Command('agent')
    .description('serve a data directory with the HTTP API of a safekeeper, to send and receive timelines')
    .requiredOption('--data-dir <directory>', 'data directory of one safekeeper; must exist')
    .option(
      '--id <number>',
      'safekeeper id, needed while the directory has no safekeeper.id',
      parseSafekeeperIdArgument,
    )
    .addOption(listenOption('--listen', 'where to listen; port 0 lets the system choose', '127.0.0.1:7676'))
    .addOption(remoteStorageOption())
    .addOption(
      new Option('--log-level <level>', 'lowest level of log lines on standard error')
        .choices(['trace', 'debug', 'info', 'warn', 'error', 'silent'])
        .default('info'),
    );
  return withExamples(addLimitOptions(addCredentialOptions(command)).action(serve), [
    ['safekeeper-operator agent --data-dir /data', 'for tools on this machine'],
    [
      'safekeeper-operator agent --data-dir /data --id 3 --listen :7676',
      'serve an empty directory to other safekeepers',
    ],
    [
      'safekeeper-operator agent --data-dir /data --listen :7676 --http-auth-public-key-path /keys ' +
        '--auth-token-path /token',
      'require tokens from clients, and send a token to other safekeepers',
    ],
  ]);
}

function addLimitOptions(command: Command): Command {
  const { connectionsMax, requestBodyBytesMax } = limits;
  const { requestHeadersTimeoutMs, requestTimeoutMs, connectionIdleTimeoutMs } = limits;
  return command
    .option('--max-connections <number>', 'most connections that may be open at once', parseCount, connectionsMax)
    .option('--max-body-bytes <number>', 'largest request body that is accepted', parseCount, requestBodyBytesMax)
    .addOption(
      durationOption(
        '--headers-timeout',
        'how long a client may take to send the headers of a request, or for a TLS handshake',
        requestHeadersTimeoutMs,
      ),
    )
    .addOption(
      durationOption('--request-timeout', 'how long a client may take to send a whole request', requestTimeoutMs),
    )
    .addOption(durationOption('--idle-timeout', 'time that an idle connection stays open', connectionIdleTimeoutMs));
}

async function serve(flags: AgentFlags): Promise<void> {
  const log = createLogger(flags.logLevel);
  const stop = stopSignal();
  const registry = createRegistry();
  registerProcessMetrics(registry);
  try {
    const { tokens, server } = await openIncoming(flags, log);
    await using http = new HttpClient(await openOutgoing(flags, process.env, log));
    await using remoteStorage =
      flags.remoteStorage === undefined ? undefined : openRemoteStorage(flags.remoteStorage, randomName);
    const dataDirectory = await resolveDataDirectory(flags.dataDir);
    const agent = await startAgent(
      {
        dataDirectory,
        ...(flags.id === undefined ? {} : { safekeeperId: flags.id }),
        ...flags.listen,
        ...(tokens === undefined ? {} : { tokens }),
        server: {
          ...server,
          connectionsMax: flags.maxConnections,
          requestBodyBytesMax: flags.maxBodyBytes,
          headersTimeoutMs: flags.headersTimeout,
          requestTimeoutMs: flags.requestTimeout,
          idleTimeoutMs: flags.idleTimeout,
        },
        registry,
        files: await openDataFileSystem(dataDirectory),
        diskUsage: nodeDiskUsage,
        http,
        ...(remoteStorage === undefined ? {} : { remoteStorage }),
        clock: systemClock,
        random: randomName,
        log,
      },
      stop,
    );
    keepHeapSmall();
    log.info({ url: agent.url, safekeeper: agent.safekeeperId.toString() }, 'listening');
    if (tokens === undefined && !LOOPBACK.test(flags.listen.host))
      log.warn('no token is required, so every client that reaches this agent may use it');
    process.send?.({ kind: 'listening', url: agent.url });
    if (!stop.aborted) await once(stop, 'abort');
    log.info({ cause: String(stop.reason) }, 'stopping');
    await agent.close(limits.agentShutdownGraceMs);
  } catch (error) {
    if (error !== stop.reason) throw error;
  } finally {
    // An open IPC channel to the parent process would keep this process running.
    if (process.connected) process.disconnect?.();
  }
}

function parseCount(text: string): number {
  const count = Number(text);
  if (/^[1-9][0-9]*$/.test(text) && Number.isSafeInteger(count)) return count;
  throw new InvalidArgumentError('It must be a whole number above 0, for example 1000.');
}
