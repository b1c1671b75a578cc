import type { Clock } from '../../base/clock.ts';
import { startDeadline } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { isProbed } from '../../domain/recovery/horizon-probe.ts';
import type { SafekeeperClient } from '../../safekeeper/http-api/client.ts';
import type { ScannedCluster } from '../scanned-cluster.ts';

/**
 * The result of looking for signs that a safekeeper still runs. `Unclear` means that no sign was found, but a request to another safekeeper
 * failed.
 */
export type Heard = { readonly kind: 'Silent' | 'Unclear' } | { readonly kind: 'Alive'; readonly sign: string };

/** How many timelines are read in one search for signs that a safekeeper still runs. Successive searches cycle through all timelines. */
export const SAMPLE_SIZE = 16;
/**
 * To tell whether an unreachable safekeeper still runs, the operator reads its timelines on other safekeepers twice, this long apart. If
 * `peer_horizon_lsn` has advanced in between, all members are still acknowledging WAL, including the unreachable one.
 */
const LISTEN_MS = 2_000;
const READ_TIMEOUT_MS = 5_000;

/**
 * Looks for a sign that a safekeeper still runs. The operator may be cut off from that safekeeper, so this function also asks the other
 * safekeepers. They can show two signs:
 * - They receive the safekeeper's messages through the storage broker.
 * - Their `peer_horizon_lsn` advances, which happens only while every member acknowledges WAL.
 */
export async function listenFor(
  { id, url, turn }: { readonly id: number; readonly url: string | undefined; readonly turn: number },
  cluster: Pick<ScannedCluster, 'clientAt' | 'clientOf' | 'sharedWith'>,
  clock: Pick<Clock, 'sleep'>,
  signal: AbortSignal,
): Promise<Heard> {
  const sample = cluster.sharedWith(id, turn * SAMPLE_SIZE, SAMPLE_SIZE);
  const read = async () => {
    using deadline = startDeadline(READ_TIMEOUT_MS, 'reading the peers', signal);
    const answers = sample.map(({ name, witness }) =>
      cluster
        .clientOf(witness)
        ?.timelineStatus(name, deadline.signal)
        .catch(() => undefined),
    );
    return (await Promise.all(answers.map(async (each) => await each))).map((each) =>
      each?.kind === 'Status' ? each.status : undefined,
    );
  };
  const before = await read();
  const [response] = await Promise.all([
    url === undefined ? undefined : responseOf(cluster.clientAt(url), id, signal),
    clock.sleep(LISTEN_MS, signal),
  ]);
  if (response !== undefined) return { kind: 'Alive', sign: response };
  const after = await read();
  signal.throwIfAborted();
  // A rising `peer_horizon_lsn` shows that all members are acknowledging WAL, so this safekeeper is alive. But the value is sometimes
  // lowered on purpose, to test whether a compute is alive. Ignore it then, because it rises again even if this safekeeper is dead.
  if (
    before.some(
      (old, index) => old !== undefined && !isProbed(old) && (after[index] ?? old).peerHorizonLsn > old.peerHorizonLsn,
    )
  )
    return { kind: 'Alive', sign: 'it acknowledges WAL that a compute sends' };
  if (after.some((status) => status?.peers.some((peer) => Number(peer.id) === id) === true))
    return { kind: 'Alive', sign: 'other safekeepers receive its messages through the storage broker' };
  return { kind: [...before, ...after].includes(undefined) ? 'Unclear' : 'Silent' };
}

/**
 * Looks for a sign of life at the safekeeper's last known address. Any response counts, unless it names another safekeeper id. Even a
 * certificate error counts, because a running safekeeper can cause one: the request goes to an IP address, but the certificate may contain
 * only a host name.
 */
async function responseOf(client: SafekeeperClient, id: number, signal: AbortSignal): Promise<string | undefined> {
  using deadline = startDeadline(LISTEN_MS, 'reading its last address', signal);
  try {
    return Number((await client.nodeStatus(deadline.signal)).id) === id ? `it responds at ${client.url}` : undefined;
  } catch (error) {
    signal.throwIfAborted();
    const isUnreachable = error instanceof Failure && ['Unreachable', 'DeadlineExceeded'].includes(error.reason);
    return isUnreachable && !/certificate/i.test(describeError(error))
      ? undefined
      : `something responds at ${client.url}`;
  }
}
