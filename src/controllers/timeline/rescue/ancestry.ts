import type { RescueEntry } from '../../../api/rescue.ts';
import { formatTenantTimelineId, type TimelineId } from '../../../domain/ids.ts';
import { type Ancestry, type BranchLink, judgeAncestry } from '../../../domain/rescue/branches.ts';
import type { TimelineVerdict } from '../../../domain/maintenance/timeline-verdict.ts';
import type { ReconcileContext } from '../steps.ts';

// What the rescues of a tenant's timelines tell each other, through their verdicts.

const DEPTH_MAX = 1_000;

export function ancestryOf({
  cluster,
  timeline: { tenantId, timelineId },
  status,
}: ReconcileContext): Ancestry | undefined {
  const positionOf = (id: TimelineId) => cluster.pageservers?.positions.ingested({ tenantId, timelineId: id });
  const links: BranchLink[] = [];
  for (let branch = timelineId; links.length < DEPTH_MAX; ) {
    const point = positionOf(branch)?.ancestor;
    if (point === undefined) break;
    const ancestor = point.timelineId;
    const record = cluster.timelines.get(formatTenantTimelineId({ tenantId, timelineId: ancestor }));
    const { lostBranches: lost, lostWith } = record?.verdict ?? {};
    const isJudged = record === undefined || record.verdict !== undefined;
    links.push({
      branch,
      ancestor,
      lost,
      lostWith,
      isReached: isJudged && (positionOf(ancestor)?.lowestLsn ?? 0n) >= point.lsn,
    });
    branch = ancestor;
  }
  return judgeAncestry(links, status.rescue?.lostWith);
}

/** The part of the verdict that branches read. They are reconciled when it says that they are lost. */
export function tellBranches(
  { cluster, timeline, record }: ReconcileContext,
  entry: RescueEntry | undefined,
): Pick<TimelineVerdict, 'lostBranches' | 'lostWith'> | undefined {
  if (entry === undefined) return undefined;
  const { id: rescue, phase, lostWith } = entry;
  const lostBranches = {
    rescue,
    ids: (phase === 'Abandoned' ? [] : (entry.lostBranches ?? [])) as TimelineId[],
    isFinal: phase === 'Done' || phase === 'Retired',
  };
  const before = record.verdict;
  const hasLost = lostWith !== undefined || lostBranches.ids.length + (before?.lostBranches?.ids.length ?? 0) > 0;
  const isNews = lostWith !== before?.lostWith || lostBranches.isFinal !== before?.lostBranches?.isFinal;
  const branches = hasLost && isNews ? cluster.pageservers?.positions.ingested(timeline)?.branches : undefined;
  for (const { timelineId } of branches ?? []) {
    const branch = cluster.timelines.get(formatTenantTimelineId({ tenantId: timeline.tenantId, timelineId }));
    if (branch !== undefined) cluster.enqueue(branch, 'user');
  }
  return { lostBranches, lostWith };
}
