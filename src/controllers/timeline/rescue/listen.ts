import type { Clock } from '../../../base/clock.ts';
import { Failure } from '../../../base/failure.ts';
import type { TenantTimelineId } from '../../../domain/ids.ts';
import { COMPUTE_RECONNECT_MS } from '../../../domain/rescue/take-over.ts';
import type { SafekeeperClient } from '../../../safekeeper/http-api/client.ts';

// Finds out whether a compute still runs, although no safekeeper lists it as connected.

/**
 * Whether a compute connects to one of these seeds within `COMPUTE_RECONNECT_MS`. Throws a Failure if a seed cannot be asked.
 *
 * A compute that cannot stream to a seed is connected for only about 10 ms each second, so the seed's list of connections nearly always
 * misses it. But at each connection the compute sends its system id, which the seed stores. So this function erases the stored id, and
 * checks whether the id comes back. If no compute connects, the id stays erased. That does no harm, because a new seed has no system id
 * either.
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
