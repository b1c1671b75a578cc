import { describeError } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import { givenUpEnd } from '../../../domain/history/old-horizons.ts';
import { voidedHorizon } from '../../../domain/recovery/horizon-probe.ts';
import { witnessesOf } from '../../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../../domain/recovery/recovery-plan.ts';
import { statusOf } from '../../../domain/replicas/replica-state.ts';
import { correlation, type Observed } from '../steps.ts';

/**
 * After a rescue, a replica's `peer_horizon_lsn` (the LSN that all members have reached) may point into WAL that the rescue has given up.
 * This function marks such a value as invalid. If the request fails, the next reconcile repeats it.
 *
 * Say that the rescue kept the WAL up to 0/300, but `peer_horizon_lsn` still says 0/400. All replicas then seem to have lost WAL. A
 * `restore` container that does not know of the rescue would treat an intact replica as bad, and seal it.
 */
export async function voidOldHorizons(
  observed: Observed,
  planned: Planned,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  const { cluster, timeline, observation } = observed;
  const { baseline, replicas } = planned;
  if (baseline === undefined || replicas.every(({ id }) => cluster.mayRepair(id))) return;
  const oldEndLsn = givenUpEnd(
    baseline,
    replicas.flatMap(({ status }) => status ?? []),
  );
  for (const { id, status: judged } of witnessesOf(replicas)) {
    const { peerHorizonLsn, flushLsn } = statusOf(observation, id) ?? judged;
    if (peerHorizonLsn <= flushLsn || peerHorizonLsn === judged.peerHorizonLsn) continue;
    if (!isAsDecided(observed, planned) && peerHorizonLsn > oldEndLsn) continue;
    try {
      await cluster.safekeepers.get(id)?.client.setPeerHorizon(timeline, voidedHorizon(peerHorizonLsn), signal);
    } catch (error) {
      signal.throwIfAborted();
      log.warn(
        { ...correlation(observed), problem: describeError(error) },
        "Cannot mark a replica's peer_horizon_lsn as invalid. That LSN points into WAL that the rescue has given up",
      );
    }
  }
}

/**
 * Whether a rescue is copying the survivor, or has ended and nothing has been committed since.
 *
 * The caller has found a `peer_horizon_lsn` beyond the end of the WAL. If the result is true, that value is assumed to point into the WAL
 * that the rescue gave up. After a new commit, it could also mean that WAL was lost again, so the caller needs more evidence before it
 * marks the value as invalid.
 */
function isAsDecided({ rescue }: Observed, { baseline }: Planned): boolean {
  if (rescue?.phase !== 'Done' || baseline === undefined) return rescue?.phase === 'Copying';
  const endsInOwnRecord = rescue.way === 'Pageserver' && baseline.term === rescue.ownTerm;
  return baseline.endLsn <= rescue.lsn || endsInOwnRecord;
}
