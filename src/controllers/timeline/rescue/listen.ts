import type { Clock } from '../../../base/clock.ts';
import { Failure } from '../../../base/failure.ts';
import type { TenantTimelineId } from '../../../domain/ids.ts';
import { COMPUTE_RECONNECT_MS } from '../../../domain/rescue/take-over.ts';
import type { SafekeeperClient } from '../../../safekeeper/http-api/client.ts';

// Finds out whether a compute still runs, although no safekeeper lists it as connected.

/**
 * Whether a compute connects to one of the rescue's new replicas (`seeds`) within `COMPUTE_RECONNECT_MS`. Throws a Failure if a safekeeper
 * cannot be asked.
 *
 * The safekeeper's list of connections would nearly always miss the compute, because a compute that cannot stream WAL is connected for only
 * about 10 ms each second. But each time it connects, the compute sends its Postgres system id, and the replica stores that id. So this
 * function erases the stored id, and checks whether it comes back. If it does not, no harm is done: a new replica has no system id either.
 */
export async function hearsCompute(
  seeds: readonly SafekeeperClient[],
  timeline: TenantTimelineId,
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  const serverOf = async (seed: SafekeeperClient) => {
    const answer = await seed.timelineStatus(timeline, signal);
    if (answer.kind === 'Status') return answer.status.server;
    throw new Failure('Unreachable', `${seed.url} does not report its new replica`);
  };
  for (const seed of seeds) await seed.eraseSystemId(timeline, await serverOf(seed), signal);
  await clock.sleep(COMPUTE_RECONNECT_MS, signal);
  for (const seed of seeds) if ((await serverOf(seed)).systemId !== 0n) return true;
  return false;
}
