import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { HistoryEntry, ReplicaEntry } from '../../api/timeline-status.ts';
import { formatLsn } from '../../domain/lsn.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import type { Style } from '../../terminal/line.ts';
import { ageOf, formatBytes } from '../../terminal/quantities.ts';
import { isPausedItself } from './advice.ts';
import { doCommitsWait, reasonOf, severityOf } from './severity.ts';
import { unseenMessage } from './words.ts';
import type { ViewContext } from './view-context.ts';
import type { ReplicaPosition } from './wal-bars.ts';

/** `Pulling`, `GracePeriod, commits wait`, `ReplicaLost, paused` */
export function describeState(timeline: SafekeeperTimeline): string {
  const isPaused = findCondition(timeline.status?.conditions, 'Paused')?.status === 'True';
  return `${reasonOf(timeline)}${doCommitsWait(timeline) ? ', commits wait' : ''}${isPaused ? ', paused' : ''}`;
}

/** Whether the timeline has moved to other safekeepers, and no compute has been seen with the new list of safekeepers yet. */
export function needsNewList({ status }: SafekeeperTimeline): boolean {
  return status?.replacement?.hasMoved === true && !status.replacement.computeHasList;
}

export function newListOf(timeline: SafekeeperTimeline): string | undefined {
  return needsNewList(timeline) ? `neon.safekeepers = '${timeline.status?.replacement?.neonSafekeepers}'` : undefined;
}

/** The messages to show for a timeline. A pause of the whole cluster is shown with the cluster, and here only in the detailed view. */
export function messagesOf(timeline: SafekeeperTimeline, { isDetailed, nowMs }: ViewContext): string[] {
  const { message = unseenMessage(timeline, nowMs), conditions, replacement } = timeline.status ?? {};
  const paused = findCondition(conditions, 'Paused');
  const showsAll = isDetailed(timeline);
  return [
    severityOf(timeline) === 'Redundant' ? '' : message,
    paused?.status === 'True' && (showsAll || isPausedItself(timeline, nowMs)) ? paused.message : '',
    showsAll && needsNewList(timeline) ? `This timeline's compute needs the setting ${newListOf(timeline)}` : '',
    showsAll && replacement?.problem !== undefined
      ? `The storage controller has not changed this timeline's safekeepers: ${replacement.problem}`
      : '',
  ].filter((text) => text !== '');
}

/** Facts about a replica, as short phrases. A line should not break within a phrase. */
export function replicaFacts(position: ReplicaPosition, isDetailed: boolean, { glyphs, nowMs }: ViewContext): string[] {
  const { entry, flushLsn, lagBytes } = position;
  const lostFor = ageOf(entry.lostSince, nowMs);
  return [
    flushLsn === undefined ? '' : formatLsn(flushLsn),
    lagBytes === undefined || lagBytes === 0n ? '' : `${glyphs.minus}${formatBytes(Number(lagBytes))}`,
    lostFor === undefined ? '' : `lost for ${lostFor}`,
    isDetailed && entry.term !== undefined ? `term ${entry.term}` : '',
    isDetailed && entry.commitLsn !== undefined ? `committed ${entry.commitLsn}` : '',
    isDetailed && entry.observedAt !== undefined ? `as of ${ageOf(entry.observedAt, nowMs)} ago` : '',
  ].filter((fact) => fact !== '');
}

/** The message to show for a replica. A lost replica gets none, because its message would only repeat its state. */
export function replicaMessage({ state, message }: ReplicaEntry): string | undefined {
  return state === 'Lost' ? undefined : message;
}

export function stateStyle(state: ReplicaEntry['state']): Style {
  if (state === 'Present') return 'green';
  return state === 'Unreachable' || state === 'Unknown' ? 'yellow' : 'red';
}

export function describeHistory(entry: HistoryEntry, nowMs: number): string {
  const { recipient, donor, duration, fencing, forced, outcome, startedAt, message } = entry;
  const age = ageOf(startedAt, nowMs);
  const when = age === undefined ? '' : `, ${age} ago`;
  const how = [forced ? ' (forced)' : '', fencing === 'ByGrace' ? ' (without a fence)' : ''].join('');
  const replica = `safekeeper ${recipient} from safekeeper ${donor}`;
  const what = {
    Recovered: `Recovered ${replica} in`,
    Failed: `Failed to recover ${replica} after`,
    Cancelled: `Cancelled the recovery of ${replica} after`,
  }[outcome];
  return `${what} ${duration}${when}${how}${message === undefined ? '' : `: ${message}`}`;
}
