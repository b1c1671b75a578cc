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
 * - The report of `restore` was truncated, and this timeline is not in it. Timelines with a quarantined replica come first in the report,
 *   so the truncation matters only if the last reported timeline still has one.
 */
function mayHide(pod: Pod, timelineId: string): boolean {
  const { count = 0, timelines = [] } = pod?.sealed ?? {};
  const isCut = count > timelines.length && endOf(pod, timelines.at(-1) ?? '') !== undefined;
  return pod?.hasRestore === false || (isCut && !timelines.includes(timelineId));
}

/**
 * Helps to guess which of two pods has the more recent disk. It compares their quarantined replicas, and counts the timelines whose WAL
 * reaches further in `pod` than in `other`. Other timelines are a useful hint, because a rollback to a snapshot takes all timelines of a
 * volume back to the same moment.
 */
function countLeads(pod: Pod, other: Pod): number {
  return (pod?.sealed?.timelines ?? []).filter((id) => (endOf(pod, id) ?? INVALID_LSN) > (endOf(other, id) ?? Infinity))
    .length;
}
