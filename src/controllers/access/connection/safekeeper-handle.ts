import type { SafekeeperAddress } from '../../../api/cluster-spec.ts';
import type { Clock } from '../../../base/clock.ts';
import { startDeadline } from '../../../base/deadline.ts';
import { describeError, Failure } from '../../../base/failure.ts';
import { SharedReading } from '../../../base/shared-reading.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import type { ProcessStart, Reading } from '../../../domain/observation.ts';
import type { HttpSender } from '../../../http/client.ts';
import { DiskSpace } from '../../../recovery/access/disk-space.ts';
import { accessTo, type SafekeeperAccess } from '../../../recovery/access/safekeeper-access.ts';
import { SafekeeperClient } from '../../../safekeeper/http-api/client.ts';
import { WalClient } from '../../../safekeeper/http-api/wal-client.ts';

/** The operator's access to one safekeeper. */
export interface SafekeeperHandle extends SafekeeperAccess {
  /** The address at which the other safekeepers reach this one. */
  readonly peerUrl: string;
  /**
   * A client for `peerUrl`, if `peerUrl` differs from `url`. The client is used only for optional checks, because the operator may be
   * unable to reach `peerUrl`.
   */
  readonly peerClient: SafekeeperClient | undefined;
  /** A quick check whether anything responds at `url`. It is used to make sure that a replaced safekeeper no longer runs. */
  readonly presence: SharedReading<Presence>;
  /** Free space on the safekeeper's disk. */
  readonly space: DiskSpace;
  /** When the safekeeper's current process started. */
  readonly process: SharedReading<ProcessStart | 'NotOffered'>;
  /** Whether the safekeeper has no address, so that every request fails as `Unreachable`. */
  readonly isAbsent: boolean;
}

type ReadingClock = Pick<Clock, 'monotonicMs'>;

export function connectSafekeeper(address: SafekeeperAddress, http: HttpSender, clock: ReadingClock): SafekeeperHandle {
  return { ...handleOf(address, http, clock), isAbsent: false };
}

/**
 * Stands in for a safekeeper that has no pod, but is still a member of its timelines. Every request fails without being sent, because the
 * safekeeper's old address may belong to another safekeeper by now.
 */
export function absentSafekeeper(id: SafekeeperId, url: string, clock: ReadingClock): SafekeeperHandle {
  const fail = () => Promise.reject(new Failure('Unreachable', `no pod responds as safekeeper ${id}`));
  const nobody: HttpSender = { request: fail, stream: fail };
  return { ...handleOf({ id, url, peerUrl: url }, nobody, clock), isAbsent: true };
}

function handleOf({ id, url, peerUrl }: SafekeeperAddress, http: HttpSender, clock: ReadingClock) {
  const client = new WalClient({ http, url });
  return {
    ...accessTo({ id, url }, client, clock),
    peerUrl,
    peerClient: peerUrl === url ? undefined : new SafekeeperClient({ http, url: peerUrl }),
    presence: new SharedReading((signal) => readPresence(client, clock, signal), clock),
    space: new DiskSpace((signal) => readUsage(client, signal), clock),
    process: new SharedReading((signal) => client.processStart(signal), clock),
  };
}

async function readUsage(client: SafekeeperClient, signal: AbortSignal) {
  const usage = await client.filesystemUsage(signal);
  return usage === undefined ? undefined : { capacityBytes: usage.capacityBytes, usedBytes: usage.usageBytes };
}

/** When the safekeeper's process started; undefined if it does not say. Never throws. */
export async function readProcess(
  safekeeper: Pick<SafekeeperHandle, 'process'> | undefined,
  signal: AbortSignal,
): Promise<ProcessStart | undefined> {
  const process = await safekeeper?.process.get(signal).catch(() => undefined);
  return process === 'NotOffered' ? undefined : process;
}

/**
 * The timeout of the check that a safekeeper which was replaced by a successor no longer runs. The check normally gets no response, and so
 * may last for the whole timeout. Each recovery waits for the check before it copies, so the timeout is short.
 */
const PRESENCE_TIMEOUT_MS = 1_000;

/** Whether a safekeeper responds at all, and when it was asked. */
export type Presence = Omit<Reading, 'id'>;

/**
 * Checks whether a process runs at the address, by asking for the safekeeper's id, which needs no token. Any response
 * counts, even a refusal.
 */
export async function readPresence(
  client: Pick<SafekeeperClient, 'nodeStatus' | 'url'>,
  clock: Pick<Clock, 'monotonicMs'>,
  signal: AbortSignal,
): Promise<Presence> {
  const startedMs = clock.monotonicMs();
  using deadline = startDeadline(PRESENCE_TIMEOUT_MS, `GET ${client.url}/v1/status`, signal);
  const answer = await client.nodeStatus(deadline.signal).then(
    ({ id }) => ({ kind: 'Unknown', problem: `${client.url} responds with id ${id}` }) as const,
    (error: unknown) => {
      const isUnreachable = error instanceof Failure && ['Unreachable', 'DeadlineExceeded'].includes(error.reason);
      return { kind: isUnreachable ? 'Unreachable' : 'Unknown', problem: describeError(error) } as const;
    },
  );
  return { startedMs, finishedMs: clock.monotonicMs(), answer };
}
