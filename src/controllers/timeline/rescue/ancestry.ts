import type { RescueEntry } from '../../../api/rescue.ts';
import { formatTenantTimelineId, type TimelineId } from '../../../domain/ids.ts';
import { type BranchFacts, causeOfLoss, NO_BRANCH_FACTS, NO_RESCUE } from '../../../domain/rescue/branch-facts.ts';
import { type Ancestry, type BranchLink, judgeAncestry, LOST_BRANCHES_MAX } from '../../../domain/rescue/branches.ts';
import type { TimelineVerdict } from '../../../domain/maintenance/timeline-verdict.ts';
import type { ReconcileContext } from '../steps.ts';
import type { TimelineRecord } from '../../state/record.ts';

/**
 * The maximum number of ancestors that are checked for one branch. The operator checks a branch's ancestors to find out whether one of them
 * has given up WAL that the branch needs.
 */
export const DEPTH_MAX = 1_000;

/** A timeline in its cluster. Unlike a `ReconcileContext`, this also exists for a timeline that the operator has forgotten. */
export type InCluster = Pick<ReconcileContext, 'cluster' | 'timeline' | 'clock'>;

export function ancestryOf({
  cluster,
  timeline: { tenantId, timelineId },
  status,
  record: own,
}: ReconcileContext): Ancestry | undefined {
  const positionOf = (id: TimelineId) => cluster.pageservers?.positions.ingested({ tenantId, timelineId: id });
  const others = [...cluster.timelines.withBranchFacts(tenantId)].filter((each) => each !== own);
  const causeFor = (id: TimelineId) => others.find(({ branches }) => branches.lost.has(id))?.branches.lost.get(id);
  const named = causeFor(timelineId);
  if (named !== undefined) return { ancestor: undefined, lostWith: named };
  const links: BranchLink[] = [];
  for (let branch = timelineId; links.length < DEPTH_MAX;) {
    const point = cluster.pageservers?.positions.ancestorOf({ tenantId, timelineId: branch });
    if (point === undefined) break;
    const ancestor = point.timelineId;
    const record = cluster.timelines.get(formatTenantTimelineId({ tenantId, timelineId: ancestor }));
    const lost = record?.verdict?.lostBranches;
    const lostWith = causeOfLoss(record?.branches ?? NO_BRANCH_FACTS, branch) ?? causeFor(ancestor);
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
  return judgeAncestry(links, lostWithOf(status.rescue) ?? own.branches.lost.get(timelineId));
}

export function lostWithOf(entry: RescueEntry | undefined): string | undefined {
  return entry?.refusal === 'BranchPointLost' ? (entry.lostWith ?? NO_RESCUE) : undefined;
}

/**
 * Whether the operator must wait for the pageserver's list of branches before it reports this timeline as safe. The wait is needed if
 * another timeline of the tenant has given up WAL, because only that list shows whether this timeline branches off the lost WAL. `isNew`
 * says that the operator has only just learned of this timeline's WAL, so the last list that it read may not have the timeline yet.
 */
export function awaitsAncestry({ cluster, timeline, record }: ReconcileContext, isNew: boolean): boolean {
  const others = [...cluster.timelines.withBranchFacts(timeline.tenantId)].filter((each) => each !== record);
  const positions = cluster.pageservers?.positions;
  if (others.length === 0 || positions === undefined) return false;
  if (others.some(({ branches }) => branches.cutLsn !== undefined)) return true;
  const wasWaiting = record.verdict?.conditions.some(({ reason }) => reason === 'Observing') === true;
  if (!(isNew || wasWaiting) || positions.ingested(timeline) !== undefined) return false;
  return positions.read(timeline)?.answer.kind !== 'NoTimeline' || isNew;
}

/**
 * A rescue may give up WAL that branches are built on. This function returns what the reconciles of this timeline's branches need to know
 * about that:
 * - `lostBranches`: the branches whose branch point is in WAL that this timeline gives up.
 * - `lostWith`: set if this timeline's own branch point is in WAL that an ancestor has given up.
 *
 * It also requests a reconcile of each branch when the rescue ends, or when `lostWith` changes.
 */
export function tellBranches(
  { cluster, timeline, record }: ReconcileContext,
  entry: RescueEntry | undefined,
): Pick<TimelineVerdict, 'lostBranches' | 'lostWith'> | undefined {
  if (entry === undefined) return undefined;
  const { id: rescue, phase } = entry;
  const lostWith = lostWithOf(entry);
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

/** The timeline and its ancestors, the oldest first. */
export function lineOf({ cluster, timeline: { tenantId, timelineId } }: ReconcileContext): TimelineId[] {
  const line: TimelineId[] = [];
  for (let next: TimelineId | undefined = timelineId; next !== undefined && line.length < DEPTH_MAX;) {
    line.unshift(next);
    next = cluster.pageservers?.positions.ancestorOf({ tenantId, timelineId: next })?.timelineId;
  }
  return line;
}

export function withDescendants(
  { cluster, timeline: { tenantId } }: InCluster,
  branches: readonly TimelineId[],
): TimelineId[] {
  const all = new Set(branches);
  for (const timelineId of all) {
    if (all.size >= LOST_BRANCHES_MAX) break;
    for (const each of cluster.pageservers?.positions.branchesOf({ tenantId, timelineId }) ?? [])
      all.add(each.timelineId);
  }
  return [...all];
}

/**
 * Stores new `BranchFacts` for the timeline `owner`. They list the branches whose branch point is lost, and the branches in doubt. Requests
 * a reconcile of each branch whose entry in those lists has changed, except for the timeline that is being reconciled now.
 */
export function learnBranchFacts(context: ReconcileContext, owner: TimelineRecord, facts: BranchFacts): void {
  const known = owner.branches;
  owner.learn({ branches: facts });
  for (const timelineId of [known, facts].flatMap(({ lost, doubted }) => [...lost.keys(), ...doubted.keys()])) {
    const stateIn = ({ lost, doubted }: BranchFacts) => lost.has(timelineId) || doubted.get(timelineId);
    if (stateIn(known) === stateIn(facts) || timelineId === context.timeline.timelineId) continue;
    recheckBranch(context, timelineId);
  }
}

/** Requests a reconcile of another timeline of the tenant. Until then, that timeline does not count as safe. */
export function recheckBranch({ cluster, timeline, clock }: InCluster, timelineId: TimelineId): void {
  const branch = cluster.timelines.get(formatTenantTimelineId({ tenantId: timeline.tenantId, timelineId }));
  branch?.invalidateVerdict(clock.monotonicMs());
  if (branch !== undefined) cluster.enqueue(branch, 'user');
}
