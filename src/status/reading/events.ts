import { API_VERSION } from '../../api/names.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { EVENTS, type KubeEvent } from '../../kube/reporting/events.ts';
import { listObjects } from '../objects/objects.ts';

export interface LastEvents {
  /** The latest first. */
  readonly events: readonly KubeEvent[];
  /** The number of all events, including those that were left out. */
  readonly total: number;
}

/** The last events about clusters and timelines, in one namespace or in all. */
export async function readLastEvents(
  client: KubeClient,
  namespace: string | undefined,
  countMax: number,
  signal: AbortSignal,
): Promise<LastEvents> {
  let events: KubeEvent[] = [];
  let total = 0;
  const latest = () => events.sort((a, b) => timeOf(b) - timeOf(a)).slice(0, countMax);
  const selection = {
    ...(namespace === undefined ? {} : { namespace }),
    fieldSelector: `involvedObject.apiVersion=${API_VERSION}`,
  };
  for await (const event of listObjects(client, EVENTS, selection, signal, () => ([events, total] = [[], 0]))) {
    total++;
    // The API server lists events by name, and a name contains the event's time. Inserting each event at the front therefore puts the later
    // of two events first, even if their timestamps have the same second.
    if (events.unshift(event) >= 2 * countMax) events = latest();
  }
  return { events: latest(), total };
}

/**
 * The time of an event. Falls back on the creation time, because other programs may write events without
 * `lastTimestamp`.
 */
function timeOf({ lastTimestamp, metadata }: KubeEvent): number {
  return Date.parse(lastTimestamp) || Date.parse(metadata.creationTimestamp ?? '') || 0;
}
