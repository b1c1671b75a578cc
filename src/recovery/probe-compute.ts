import type { Clock } from '../base/clock.ts';
import type { TenantTimelineId } from '../domain/ids.ts';
import type { Probe } from '../domain/recovery/plan.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';

/**
 * How often the replica is read. The interval is short, because the sign of a live compute is visible only from the
 * compute's message until the storage broker's next message. Each of the two sends a message every second.
 */
const POLL_MS = 20;

/**
 * Tests whether a compute is alive: true if the replica gets a message during this call from the compute that was
 * elected in the replica's term. False does not prove that the compute is dead. See domain/recovery/horizon-probe.ts
 * for how the test works.
 */
export async function probeCompute(
  client: Pick<SafekeeperClient, 'setPeerHorizon' | 'timelineStatus' | 'peerHorizons'>,
  timeline: TenantTimelineId,
  { horizonLsn, timeoutMs }: Omit<Probe, 'id'>,
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  await client.setPeerHorizon(timeline, horizonLsn, signal);
  const endMs = clock.monotonicMs() + timeoutMs;
  while (clock.monotonicMs() < endMs) {
    await clock.sleep(POLL_MS, signal);
    const answer = await client.timelineStatus(timeline, signal);
    if (answer.kind !== 'Status') return false;
    const unsavedMax = horizonLsn + BigInt(answer.status.server.walSegmentSize);
    if (answer.status.peerHorizonLsn <= unsavedMax) continue;
    // The status has shown that `peer_horizon_lsn` was raised in memory. Now check that it is still lowered in the
    // control file. `peerHorizons` alone would not prove that: the safekeeper reads its control file first and its
    // memory second, and a message of the storage broker may raise both values in between.
    const { savedLsn, currentLsn } = await client.peerHorizons(timeline, signal);
    if (savedLsn === horizonLsn && currentLsn > unsavedMax) return true;
    await client.setPeerHorizon(timeline, horizonLsn, signal);
  }
  return false;
}
