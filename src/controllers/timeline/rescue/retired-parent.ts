import { describeError } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import type { Outcome } from '../../../domain/conditions/conditions.ts';
import { branchesInMemory } from '../../../domain/history/ingested.ts';
import { formatTenantTimelineId } from '../../../domain/ids.ts';
import { formatLsn } from '../../../domain/lsn.ts';
import { isRetired } from '../../../domain/maintenance/timeline-verdict.ts';
import { blocked } from '../../../domain/recovery/plan.ts';
import { causeOfLoss } from '../../../domain/rescue/branch-facts.ts';
import { correlation, type Observed, type ReconcileContext } from '../steps.ts';
import { lineOf, recheckBranch, withDescendants } from './ancestry.ts';
import { toPageserver } from './last-resort.ts';

// A branch reads its parent's data up to the branch point. After a crash, the pageserver normally reads the parent's last WAL from the
// safekeepers again. But a retired parent has no usable replicas, so its branches survive a crash only once the pageserver has uploaded
// that WAL ("Branches of a retired timeline" in docs/internals/rescue.md).

/** The branches of the retired timeline `parent` that a crash of the pageserver would break, and that are not lost anyway. */
function exposedBranches({ cluster }: ReconcileContext, parent: ReconcileContext['record']) {
  const ingested = cluster.pageservers?.positions.ingested(parent.name);
  if (ingested === undefined || parent.verdict?.lostWith !== undefined) return [];
  return branchesInMemory(ingested).filter(({ timelineId }) => causeOfLoss(parent.branches, timelineId) === undefined);
}

/**
 * Called when a timeline has just been retired. Its branches may count as safe from before, although a crash of the pageserver would now
 * break them. So their statuses count as unknown until they have been reconciled.
 */
export function recheckExposedBranches(context: ReconcileContext): void {
  const ids = exposedBranches(context, context.record).map(({ timelineId }) => timelineId);
  for (const timelineId of withDescendants(context, ids)) recheckBranch(context, timelineId);
}

/**
 * Makes the pageserver upload the WAL of this retired timeline, if a branch needs WAL that is only in the pageserver's memory. If a request
 * fails, the next reconcile repeats it.
 */
export async function uploadForBranches(observed: Observed, log: Logger, signal: AbortSignal): Promise<void> {
  const { cluster, record, timeline } = observed;
  if (cluster.pageservers === undefined || exposedBranches(observed, record).length === 0) return;
  const { positions, uploads } = cluster.pageservers;
  try {
    await positions.readNow(timeline, signal);
    const position = positions.ingested(timeline)?.highestLsn;
    if (position === undefined || exposedBranches(observed, record).length === 0) return;
    await uploads.hasten(timeline, position, signal);
    await positions.readNow(timeline, signal);
  } catch (error) {
    signal.throwIfAborted();
    log.warn(
      { ...correlation(observed), problem: describeError(error) },
      'Cannot make the pageserver upload the WAL that the branches of this retired timeline need',
    );
  }
}

/**
 * Returns a problem to report if this timeline, or one of its ancestors, branches off a retired timeline in WAL that is only in the
 * pageserver's memory. Otherwise returns undefined.
 */
export function judgeRetiredParent(context: ReconcileContext): Outcome | undefined {
  const { cluster, record, timeline } = context;
  const { tenantId } = timeline;
  const positions = cluster.pageservers?.positions;
  for (const branch of lineOf(context)) {
    const point = positions?.ancestorOf({ tenantId, timelineId: branch });
    if (point === undefined) continue;
    const parent = cluster.timelines.get(formatTenantTimelineId({ tenantId, timelineId: point.timelineId }));
    if (parent === undefined || !isRetired(parent.verdict)) continue;
    const isExposed = () => exposedBranches(context, parent).some(({ timelineId }) => timelineId === branch);
    if (!isExposed()) continue;
    // The safekeepers' statuses would show neither an upload nor a crash of the pageserver. So ask the pageserver again.
    positions?.read(timeline, () => !isExposed() && cluster.enqueue(record, 'user'));
    const subject = branch === timeline.timelineId ? 'This timeline' : `This timeline's ancestor ${branch}`;
    return blocked(
      'PageserverHasLastCopy',
      `${subject} branches off the retired timeline ${point.timelineId} at ${formatLsn(point.lsn)}, and the last WAL before that LSN exists only in the pageserver's memory. A restart of the pageserver would lose that WAL, and break this timeline.`,
      undefined,
      {
        kind: 'ParentNotUploaded',
        detach: toPageserver(context, 'PUT', `timeline/${branch}/detach_ancestor?detach_behavior=v2`, {}),
      },
    );
  }
  return undefined;
}
