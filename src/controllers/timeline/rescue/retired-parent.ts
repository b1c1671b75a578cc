import { describeError } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import type { Outcome } from '../../../domain/conditions/conditions.ts';
import { branchesInMemory } from '../../../domain/history/ingested.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../../../domain/ids.ts';
import { formatLsn } from '../../../domain/lsn.ts';
import { isRetired } from '../../../domain/maintenance/timeline-verdict.ts';
import { blocked } from '../../../domain/recovery/plan.ts';
import { causeOfLoss, NO_BRANCH_FACTS } from '../../../domain/rescue/branch-facts.ts';
import { type Acted, correlation, type Observed, type ReconcileContext } from '../steps.ts';
import { type InCluster, lineOf, recheckBranch, withDescendants } from './ancestry.ts';
import { toPageserver } from './last-resort.ts';

// A branch reads its parent's data up to the branch point. After a crash, the pageserver normally reads the parent's last WAL from the
// safekeepers again. But a retired parent has no usable replicas, so its branches survive a crash only once the pageserver has uploaded
// that WAL ("Branches of a retired timeline" in docs/internals/rescue.md). The same holds for a parent that no safekeeper has, and that the
// operator does not know. That is how a retired timeline looks once its SafekeeperTimeline is deleted.

/** The branches of `parent` that begin in WAL which the pageserver has not uploaded, and that are not lost anyway. */
function exposedBranches({ cluster }: InCluster, parent: TenantTimelineId) {
  const ingested = cluster.pageservers?.positions.ingested(parent);
  const { verdict, branches = NO_BRANCH_FACTS } = cluster.timelines.get(formatTenantTimelineId(parent)) ?? {};
  if (ingested === undefined || verdict?.lostWith !== undefined) return [];
  return branchesInMemory(ingested).filter(({ timelineId }) => causeOfLoss(branches, timelineId) === undefined);
}

/** Looks at this timeline and its ancestors, and finds the oldest one that a crash of the pageserver would cut off from its parent. */
function findExposure(context: ReconcileContext) {
  const { cluster, timeline } = context;
  const { tenantId } = timeline;
  for (const branch of lineOf(context)) {
    const point = cluster.pageservers?.positions.ancestorOf({ tenantId, timelineId: branch });
    if (point === undefined) continue;
    const parent = { tenantId, timelineId: point.timelineId };
    const record = cluster.timelines.get(formatTenantTimelineId(parent));
    if (record !== undefined && !isRetired(record.verdict)) continue;
    const isExposed = () => exposedBranches(context, parent).some(({ timelineId }) => timelineId === branch);
    if (isExposed()) return { branch, parent, lsn: point.lsn, isParentKnown: record !== undefined, isExposed };
  }
  return undefined;
}

/**
 * Called when a timeline has just been retired or forgotten. Its branches may count as safe from before, although a crash of the pageserver
 * would now break them. So their statuses count as unknown until they have been reconciled.
 */
export function recheckExposedBranches(context: InCluster): void {
  const ids = exposedBranches(context, context.timeline).map(({ timelineId }) => timelineId);
  for (const timelineId of withDescendants(context, ids)) recheckBranch(context, timelineId);
}

/**
 * The timeline whose WAL this reconcile should have uploaded, because a branch needs that WAL, and no replica could send it again. A
 * retired timeline has its own WAL uploaded, so that its branches are protected before they have replicas. An unknown parent is never
 * reconciled, so its branches ask for the upload.
 */
export function parentToUpload(observed: Observed, { rescuing }: Acted): TenantTimelineId | undefined {
  const { timeline } = observed;
  if (rescuing?.retired !== undefined) return exposedBranches(observed, timeline).length > 0 ? timeline : undefined;
  const exposure = findExposure(observed);
  return exposure?.isParentKnown === false ? exposure.parent : undefined;
}

/** Makes the pageserver upload the WAL of `parent`, if a branch still needs that. If a request fails, the next reconcile repeats it. */
export async function uploadForBranches(
  observed: Observed,
  parent: TenantTimelineId,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  const { cluster, timeline } = observed;
  if (cluster.pageservers === undefined) return;
  const { positions, uploads } = cluster.pageservers;
  try {
    await positions.readNow(timeline, signal);
    const position = positions.ingested(parent)?.highestLsn;
    if (position === undefined || exposedBranches(observed, parent).length === 0) return;
    await uploads.hasten(parent, position, signal);
    await positions.readNow(timeline, signal);
  } catch (error) {
    signal.throwIfAborted();
    log.warn(
      { ...correlation(observed), parent: parent.timelineId, problem: describeError(error) },
      "Cannot make the pageserver upload the WAL that a parent timeline's branches need",
    );
  }
}

/**
 * Returns a problem to report if this timeline, or one of its ancestors, branches off a retired or unknown timeline in WAL that is only in
 * the pageserver's memory. Otherwise returns undefined.
 */
export function judgeRetiredParent(context: ReconcileContext): Outcome | undefined {
  const { cluster, record, timeline } = context;
  const exposure = findExposure(context);
  if (exposure === undefined) return undefined;
  const { branch, parent, lsn, isParentKnown, isExposed } = exposure;
  // The safekeepers' statuses would show neither an upload nor a crash of the pageserver. So ask the pageserver again.
  cluster.pageservers?.positions.read(timeline, () => !isExposed() && cluster.enqueue(record, 'user'));
  const subject = branch === timeline.timelineId ? 'This timeline' : `This timeline's ancestor ${branch}`;
  const state = isParentKnown ? 'That parent is retired' : 'No safekeeper of this cluster has that parent';
  return blocked(
    'PageserverHasLastCopy',
    `${subject} branches off the timeline ${parent.timelineId} at ${formatLsn(lsn)}. ${state}, and its last WAL before that LSN exists only in the pageserver's memory. A restart of the pageserver would lose that WAL, and break this timeline.`,
    undefined,
    {
      kind: 'ParentNotUploaded',
      detach: toPageserver(context, 'PUT', `timeline/${branch}/detach_ancestor?detach_behavior=v2`, {}),
    },
  );
}
