import { isUnderWay, POD_EVENTS_MAX, type PodEvent } from '../../api/protection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { type ClusterView, idOf, isVerified, podAfter } from '../pods/cluster-view.ts';
import { findRestore } from '../pods/layout.ts';
import { isTerminating, type Pod } from '../pods/pod.ts';

/** Returns the list of pod events in `status.protection.history`, and fills in the result of each restart whose result has become known. */
export function withResults(view: ClusterView): PodEvent[] {
  const { history = [] } = view.status.protection ?? {};
  return history.map((event, index) => {
    if (event.result !== undefined) return event;
    const isSuperseded = history
      .slice(0, index)
      .some(({ safekeeper, action }) => safekeeper === event.safekeeper && action !== 'Refilled');
    const result = isSuperseded ? 'Failed' : resultOf(view, event);
    return result === undefined ? event : { ...event, result };
  });
}

function resultOf(view: ClusterView, { safekeeper, podUid, cause }: PodEvent): PodEvent['result'] {
  const next = podAfter(view, safekeeper, podUid);
  if (next === undefined) return undefined;
  if (cause === 'AddRestore' && findRestore(next) === undefined) return 'Unchanged';
  const backoff = view.status.protection?.backoffs?.find(
    (each) => each.safekeeper === safekeeper && each.cause === cause,
  );
  return isVerified(view, next)
    ? 'Succeeded'
    : backoff?.result === 'Succeeded' || isBeingRepaired(view, podUid)
      ? undefined
      : backoff?.result;
}

/**
 * Whether this pod's repair is still under way. If so, the safekeeper's `result` in `status.protection.backoffs` belongs to an earlier
 * repair, and must be ignored.
 */
function isBeingRepaired({ status }: ClusterView, podUid: string | undefined): boolean {
  const repair = status.protection?.repair;
  return repair?.podUid === podUid && isUnderWay(repair);
}

/** Events for pods that somebody else has evicted or deleted between two reconciles. */
export function removalsBetween(before: ClusterView | undefined, now: ClusterView, nowMs: number): PodEvent[] {
  const isKnown = ({ metadata }: Pod) =>
    now.status.protection?.history?.some(({ podUid, action }) => podUid === metadata.uid && action !== 'Refilled') ===
    true;
  return (before?.pods ?? []).flatMap((pod) => {
    const same = now.pods.find(({ metadata }) => metadata.uid === pod.metadata.uid);
    if (before === undefined || isTerminating(pod) || (same !== undefined && !isTerminating(same)) || isKnown(pod))
      return [];
    const isEvicted = same?.status?.conditions?.some(
      ({ type, status }) => type === 'DisruptionTarget' && status === 'True',
    );
    return podEvent(before, pod, isEvicted === true ? 'Evicted' : 'Deleted', 'External', nowMs);
  });
}

export function podEvent(
  view: ClusterView,
  pod: Pod,
  action: PodEvent['action'],
  cause: string,
  nowMs: number,
): PodEvent {
  const { name, uid } = pod.metadata;
  return { at: formatTimestamp(nowMs), action, cause, pod: name, podUid: uid, safekeeper: idOf(view, pod) };
}

/** Adds events to the list of pod events in the status. That list is sorted newest first, whereas `added` is sorted oldest first. */
export function extend(history: readonly PodEvent[], added: readonly PodEvent[]): PodEvent[] | undefined {
  const all = [...added.toReversed(), ...history].slice(0, POD_EVENTS_MAX);
  return all.length === 0 ? undefined : all;
}
