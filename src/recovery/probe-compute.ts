import type { Clock } from '../base/clock.ts';
import type { TenantTimelineId } from '../domain/ids.ts';
import type { Probe } from '../domain/recovery/plan.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';

/** The proof lasts only from the compute's message to the broker's next one. Each sends one a second. */
const POLL_MS = 20;

/**
 * Whether the replica gets a message from the leader of its term during this call; see domain/recovery/horizon-probe.ts. False
 * proves nothing.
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
    // The dump alone would not do: it reads the control file first, and the broker may come before it reads the memory.
    const { savedLsn, currentLsn } = await client.peerHorizons(timeline, signal);
    if (savedLsn === horizonLsn && currentLsn > unsavedMax) return true;
    await client.setPeerHorizon(timeline, horizonLsn, signal);
  }
  return false;
}
