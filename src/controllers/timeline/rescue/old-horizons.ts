import { describeError } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import { givenUpEnd } from '../../../domain/history/old-horizons.ts';
import { voidedHorizon } from '../../../domain/recovery/horizon-probe.ts';
import { witnessesOf } from '../../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../../domain/recovery/recovery-plan.ts';
import { statusOf } from '../../../domain/replicas/replica-state.ts';
import { correlation, type Observed } from '../steps.ts';

/**
 * Marks a replica's `peer_horizon_lsn` as invalid if the value comes from a history that a rescue has given up. Such a value lies past the
 * end of the WAL that was kept, and so suggests that every member once had more WAL than it has now. A `restore` that lacks the baseline
 * would conclude that all replicas are hollow, and would seal its own safekeeper's replica. If a request fails, the next reconcile repeats
 * the request.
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
 * True while the rescue copies its survivor, and from the rescue's end until a compute's first commit. In both periods, a
 * `peer_horizon_lsn` past the end of the WAL is taken to come from the history that was given up. After new commits, such a value may
 * instead show that WAL was lost again. `voidOldHorizons` then marks the value as invalid only if some replica still has WAL of the old
 * history up to that `peer_horizon_lsn`.
 */
function isAsDecided({ rescue }: Observed, { baseline }: Planned): boolean {
  if (rescue?.phase !== 'Done' || baseline === undefined) return rescue?.phase === 'Copying';
  const endsInOwnRecord = rescue.way === 'Pageserver' && baseline.term === rescue.ownTerm;
  return baseline.endLsn <= rescue.lsn || endsInOwnRecord;
}
