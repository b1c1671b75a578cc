import { describeError } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import { voidedHorizon } from '../../../domain/recovery/horizon-probe.ts';
import { witnessesOf } from '../../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../../domain/recovery/recovery-plan.ts';
import { statusOf } from '../../../domain/replicas/replica-state.ts';
import { correlation, type Observed } from '../steps.ts';

/**
 * Marks as void each `peer_horizon_lsn` that comes from a history which a rescue has given up. A `restore` without the
 * baseline would otherwise take all replicas for hollow, and seal its own. If a request fails, the next reconcile
 * repeats it.
 */
export async function voidOldHorizons(
  observed: Observed,
  planned: Planned,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  const { cluster, timeline, observation } = observed;
  if (!isAsDecided(observed, planned) || planned.replicas.every(({ id }) => cluster.mayRepair(id))) return;
  for (const { id, status: judged } of witnessesOf(planned.replicas)) {
    const { peerHorizonLsn, flushLsn } = statusOf(observation, id) ?? judged;
    if (peerHorizonLsn <= flushLsn || peerHorizonLsn === judged.peerHorizonLsn) continue;
    try {
      await cluster.safekeepers.get(id)?.client.setPeerHorizon(timeline, voidedHorizon(peerHorizonLsn), signal);
    } catch (error) {
      signal.throwIfAborted();
      log.warn(
        { ...correlation(observed), problem: describeError(error) },
        "Cannot mark a replica's peer_horizon_lsn from before the rescue as void",
      );
    }
  }
}

/**
 * Whether the timeline still ends where the rescue has left it. Once it has gone on, a `peer_horizon_lsn` past its end
 * may show a new loss, and must stay.
 */
function isAsDecided({ rescue }: Observed, { baseline }: Planned): boolean {
  return (
    rescue?.phase === 'Copying' || (rescue?.phase === 'Done' && baseline !== undefined && baseline.endLsn <= rescue.lsn)
  );
}
