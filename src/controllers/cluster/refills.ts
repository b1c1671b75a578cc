import type { Clock } from '../../base/clock.ts';
import { startDeadline } from '../../base/deadline.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { HttpRequest } from '../../http/client.ts';
import { RESTORE_HEADER } from '../../safekeeper/http-api/api.ts';
import { type Call, SafekeeperClient } from '../../safekeeper/http-api/client.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';

/**
 * How often the operator asks a running `restore` how far it has got. The operator also waits this long before it first asks, because in
 * most pods `restore` has finished by then.
 */
const INTERVAL_MS = 5_000;
const TIMEOUT_MS = 2_000;

/**
 * A client for a running `restore` container. `restore` lists the timelines on its disk only for the `restore` containers of other pods,
 * which it recognizes by an HTTP header. So this client sends that header too.
 */
class RestoreClient extends SafekeeperClient {
  protected override toRequest(call: Call): HttpRequest {
    return { ...super.toRequest(call), headers: { [RESTORE_HEADER]: 'true' } };
  }
}

/**
 * Reads the progress of `restore` in the pods whose safekeeper has not started yet. The progress is only shown, and affects no decision.
 */
export class Refills {
  private readonly clock: Clock;
  private readonly dueAtMs = new WeakMap<ClusterRuntime, number>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /**
   * How many timelines the running `restore` containers have yet to copy: the timelines that their safekeepers last listed, minus those
   * that are on the disks by now. Undefined if no new read was due, or if the read failed.
   */
  async readRemaining(cluster: ClusterRuntime, signal: AbortSignal): Promise<number | undefined> {
    const waiting = [...cluster.safekeepers.keys()].filter((id) => cluster.isWaiting(id));
    if (waiting.length === 0) {
      this.dueAtMs.delete(cluster);
      return undefined;
    }
    const [nowMs, dueAtMs] = [this.clock.monotonicMs(), this.dueAtMs.get(cluster)];
    if (dueAtMs !== undefined && nowMs < dueAtMs) return undefined;
    this.dueAtMs.set(cluster, nowMs + INTERVAL_MS);
    if (dueAtMs === undefined) return undefined;
    using deadline = startDeadline(TIMEOUT_MS, 'reading the progress of restore', signal);
    const counts = await Promise.all(
      waiting.map((id) => remainingOn(cluster, id, deadline.signal).catch(() => undefined)),
    );
    signal.throwIfAborted();
    return counts.reduce((sum, count) => (sum === undefined || count === undefined ? undefined : sum + count), 0);
  }
}

async function remainingOn(
  cluster: ClusterRuntime,
  id: SafekeeperId,
  signal: AbortSignal,
): Promise<number | undefined> {
  const pod = cluster.podSearch?.pods?.find(({ waitingId }) => waitingId === Number(id));
  const url = (pod ?? cluster.safekeepers.get(id))?.url;
  let remaining = cluster.timelines.listedCounts.get(id);
  if (url === undefined || remaining === undefined) return undefined;
  const client = new RestoreClient({ http: cluster.connection.safekeepers, url });
  for await (const batch of client.listTimelines(signal)) remaining -= batch.length;
  return Math.max(0, remaining);
}
