import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { RecoveryEntry, ReplicaEntry } from '../../api/timeline-status.ts';
import { countOf } from '../../base/text.ts';
import { keyOf } from '../../kube/object.ts';
import { hasTwoHistories } from '../../domain/history/baseline.ts';
import { clusterKeyOf } from './scope.ts';
import { isUnavailable, reasonOf, type Severity, severityOf } from './severity.ts';
import { compareWorst } from './worst.ts';
import { describeState, needsNewList } from './timeline.ts';

/** Timelines of one cluster with the same state and the same faults on the same safekeepers. */
export interface TimelineGroup {
  readonly key: string;
  readonly cluster: string;
  readonly severity: Severity;
  readonly reason: string;
  count: number;
  unavailableCount: number;
  /** The timeline that represents the group: the one whose name sorts first. */
  example: SafekeeperTimeline;
  /**
   * The state and number of the group's replicas, by safekeeper id. The numbers can differ, because the group's timelines may have their
   * healthy replicas on different safekeepers.
   */
  readonly replicas: Map<number, { readonly state: ReplicaEntry['state']; count: number }>;
  /** When the first of the group's lost replicas was lost; Infinity if none is lost. */
  lostSinceMs: number;
  /** When the last of the group's lost replicas was lost; -Infinity if none is lost. */
  lastLostMs: number;
  readonly recoveries: Array<{ readonly key: string; readonly recovery: RecoveryEntry }>;
}

export function groupKeyOf(timeline: SafekeeperTimeline): string {
  const severity = severityOf(timeline);
  const start = `${clusterKeyOf(timeline)} ${severity}${needsNewList(timeline) ? ' NewList' : ''}`;
  if (severity === 'Redundant') return start;
  const { spec, status } = timeline;
  const { refusal, command } = status?.rescue ?? {};
  // A group shows only what blocks the rescue of its example timeline, so timelines with different refusals need separate groups.
  const obstacle = refusal ?? (command === undefined ? undefined : 'Obstacle');
  return [
    start,
    describeState(timeline),
    status?.redundancy,
    describeFaults(timeline),
    spec.recovery?.gracePeriod,
    obstacle,
    hasTwoHistories(timeline.status?.baseline) ? 'TwoHistories' : undefined,
    status?.alternative === undefined ? undefined : 'Alternative',
    // When repairs wait for each other, only some of the timelines get advice on how to end the wait. Keep those in a separate group.
    reasonOf(timeline) === 'ReplicaHollow' ? status?.advice?.text : undefined,
  ]
    .join(' ')
    .trimEnd();
}

/** `safekeeper 2 Lost, safekeeper 3 Unreachable` */
export function describeFaults({ status }: SafekeeperTimeline): string {
  return (status?.replicas ?? [])
    .filter(({ state }) => state !== 'Present')
    .sort((a, b) => a.safekeeperId - b.safekeeperId)
    .map(({ safekeeperId, state }) => `safekeeper ${safekeeperId} ${state}`)
    .join(', ');
}

/** The name of a single timeline, or `12 timelines`. */
export function nameOfGroup({ count, example }: TimelineGroup): string {
  return count === 1 ? example.metadata.name : countOf(count, 'timeline');
}

export function sizeOf(groups: readonly TimelineGroup[]): number {
  return groups.reduce((sum, { count }) => sum + count, 0);
}

/** Sorts any number of timelines into groups, and keeps only one object of each group in memory. */
export class TimelineGroups {
  private readonly groups = new Map<string, TimelineGroup>();

  add(timeline: SafekeeperTimeline): void {
    const group = this.groupOf(timeline);
    const { replicas = [], recovery } = timeline.status ?? {};
    group.count++;
    if (isUnavailable(timeline)) group.unavailableCount++;
    if (timeline.metadata.name < group.example.metadata.name) group.example = timeline;
    for (const { safekeeperId, state, lostSince } of replicas) {
      const cell = group.replicas.get(safekeeperId);
      if (cell === undefined) group.replicas.set(safekeeperId, { state, count: 1 });
      else cell.count++;
      if (lostSince === undefined) continue;
      group.lostSinceMs = Math.min(group.lostSinceMs, Date.parse(lostSince));
      group.lastLostMs = Math.max(group.lastLostMs, Date.parse(lostSince));
    }
    if (recovery !== undefined) group.recoveries.push({ key: keyOf(timeline), recovery });
  }

  worstFirst(): TimelineGroup[] {
    return [...this.groups.values()].sort((a, b) => compareWorst(a.example, b.example));
  }

  private groupOf(timeline: SafekeeperTimeline): TimelineGroup {
    const key = groupKeyOf(timeline);
    const known = this.groups.get(key);
    if (known !== undefined) return known;
    const group: TimelineGroup = {
      key,
      cluster: clusterKeyOf(timeline),
      severity: severityOf(timeline),
      reason: reasonOf(timeline),
      count: 0,
      unavailableCount: 0,
      example: timeline,
      replicas: new Map(),
      lostSinceMs: Number.POSITIVE_INFINITY,
      lastLostMs: Number.NEGATIVE_INFINITY,
      recoveries: [],
    };
    this.groups.set(key, group);
    return group;
  }
}
