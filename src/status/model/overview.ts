import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { type TimelineGroup, TimelineGroups } from './groups.ts';
import { isAbsent, type OperatorNotice } from './operator-notice.ts';
import { keyOf } from '../../kube/object.ts';
import { isGivenUp, type SeverityCounts } from './severity.ts';
import { totalOf, WorstOf } from './worst.ts';

/** What one status output or page shows. */
export interface Overview {
  /** The shown clusters, the worst first. */
  readonly clusters: readonly SafekeeperCluster[];
  /** Counts of all clusters, including those that are not shown. */
  readonly clusterCounts: SeverityCounts;
  readonly timelines: readonly SafekeeperTimeline[];
  readonly timelineCounts: SeverityCounts;
  /** All timelines, including those that are not shown, in groups with the same state and faults; the worst first. */
  readonly groups: readonly TimelineGroup[];
  /** Why the statuses may be outdated. */
  readonly notices?: readonly OperatorNotice[];
}

/** Keeps the worst timelines, and the groups of all. */
export class WorstTimelines extends WorstOf<SafekeeperTimeline> {
  readonly groups = new TimelineGroups();

  override add(timeline: SafekeeperTimeline): void {
    super.add(timeline);
    this.groups.add(timeline);
  }
}

export function overviewOf(clusters: WorstOf<SafekeeperCluster>, timelines: WorstTimelines): Overview {
  return {
    clusters: clusters.worst(),
    clusterCounts: clusters.counts,
    timelines: timelines.worst(),
    timelineCounts: timelines.counts,
    groups: timelines.groups.worstFirst(),
  };
}

/**
 * Whether an operator is running, and every cluster and timeline is redundant, including those that are not shown. A deleted or retired
 * timeline is ignored if its cluster is shown, because the cluster's status says whether that timeline still counts.
 */
export function isAllRedundant({ clusters, clusterCounts, groups, notices = [] }: Overview): boolean {
  const keys = new Set<string>(clusters.map(keyOf));
  return (
    !notices.some(isAbsent) &&
    clusterCounts.Redundant === totalOf(clusterCounts) &&
    groups.every(
      ({ severity, example, cluster }) => severity === 'Redundant' || (isGivenUp(example) && keys.has(cluster)),
    )
  );
}
