import type { SafekeeperId } from '../../../domain/ids.ts';
import { INVALID_LSN, type Lsn, parseLsn } from '../../../domain/lsn.ts';
import type { RescueInput } from '../../../domain/rescue/rescue-plan.ts';
import type { SafekeeperPod } from '../../access/discovery/pods.ts';

type Pod = Partial<Pick<SafekeeperPod, 'sealed' | 'hasRestore'>> | undefined;

/**
 * Collects what the pods report about this timeline's replicas in their `quarantine/` directories. `restore` moves a replica there if it is
 * outdated, typically because the volume was rolled back to a snapshot.
 */
export function findSnapshots(
  pods: ReadonlyMap<SafekeeperId, Pod>,
  timelineId: string,
): Pick<RescueInput, 'quarantined' | 'uninspected'> {
  const hiding = [...pods].filter(([, pod]) => mayHide(pod, timelineId));
  return {
    quarantined: new Map([...pods].map(([id, pod]) => [id, endOf(pod, timelineId)])),
    uninspected: hiding
      .sort(([, a], [, b]) => countLeads(b, a) - countLeads(a, b))
      .map(([id]) => id)
      .toReversed(),
  };
}

function endOf(pod: Pod, timelineId: string): Lsn | undefined {
  const { timelines = [], ends = [] } = pod?.sealed ?? {};
  const lsn = parseLsn(ends[timelines.indexOf(timelineId)] ?? '');
  return lsn === INVALID_LSN ? undefined : lsn;
}

/**
 * Whether the pod may have a replica of this timeline in its `quarantine/` directory without reporting it. That is possible in two cases:
 * - The pod has no `restore` container, which would report the replica.
 * - The list of timelines that `restore` reports was truncated, and this timeline is not in it. The list begins with the timelines that
 *   have a quarantined replica. So if the last entry has none, no such timeline was cut off.
 */
function mayHide(pod: Pod, timelineId: string): boolean {
  const { count = 0, timelines = [] } = pod?.sealed ?? {};
  const isCut = count > timelines.length && endOf(pod, timelines.at(-1) ?? '') !== undefined;
  return pod?.hasRestore === false || (isCut && !timelines.includes(timelineId));
}

/**
 * Compares the quarantined replicas of two pods, and counts the timelines whose WAL ends at a higher LSN in `pod` than in `other`. A
 * snapshot takes all timelines of a volume back to the same moment, so the count suggests which pod has the more recent disk.
 */
function countLeads(pod: Pod, other: Pod): number {
  return (pod?.sealed?.timelines ?? []).filter((id) => (endOf(pod, id) ?? INVALID_LSN) > (endOf(other, id) ?? Infinity))
    .length;
}
