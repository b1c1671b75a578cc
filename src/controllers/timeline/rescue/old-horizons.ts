import { describeError } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import { givenUpEnd } from '../../../domain/history/old-horizons.ts';
import { voidedHorizon } from '../../../domain/recovery/horizon-probe.ts';
import { witnessesOf } from '../../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../../domain/recovery/recovery-plan.ts';
import { statusOf } from '../../../domain/replicas/replica-state.ts';
import { correlation, type Observed } from '../steps.ts';

/**
 * Marks a replica's `peer_horizon_lsn` (the LSN that all members have reached) as invalid if it points into WAL that a rescue has given up.
 * A failed request is repeated in the next reconcile.
 *
 * Say that the rescue kept the WAL up to 0/300, but `peer_horizon_lsn` still says 0/400. All replicas then seem to have lost WAL, and a
 * `restore` container that does not know of the rescue would seal an intact replica.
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
 * True while a rescue copies the survivor, and from the end of a rescue until the first commit on the rescued timeline.
 *
 * In that period, a `peer_horizon_lsn` beyond the end of the WAL is assumed to point into the WAL that the rescue gave up. After the first
 * commit, such a value could also mean that WAL was lost again, so the caller needs more evidence before it invalidates the value.
 */
function isAsDecided({ rescue }: Observed, { baseline }: Planned): boolean {
  if (rescue?.phase !== 'Done' || baseline === undefined) return rescue?.phase === 'Copying';
  const endsInOwnRecord = rescue.way === 'Pageserver' && baseline.term === rescue.ownTerm;
  return baseline.endLsn <= rescue.lsn || endsInOwnRecord;
}
