import { isMadeByInventory } from '../src/api/names.ts';
import type { SafekeeperTimeline } from '../src/api/resources.ts';
import type { HistoryEntry } from '../src/api/timeline-status.ts';
import { systemClock } from '../src/base/clock.ts';
import type { KubeClient } from '../src/kube/kube-client.ts';
import { findCondition } from '../src/kube/reporting/conditions.ts';
import { EVENTS, type KubeEvent } from '../src/kube/reporting/events.ts';
import { formatBytes, formatSeconds } from '../src/terminal/quantities.ts';
import { GRACE_PERIOD_MS, NAMESPACE } from './manifests.ts';
import { type Ending, type Loss, type Plot, WATCHED_SAFEKEEPER } from './scenario.ts';
import { isLostOn, timelineRow } from './timeline-row.ts';
import { DEMO_TIMELINES } from './timelines.ts';

/** Time limit of each wait. An idle machine needs a tenth of it. */
const DETECTION_TIMEOUT_MS = 30_000;
const HEALING_TIMEOUT_MS = 90_000;
const NO_BYTES = { bytesOnDisk: 0, bytesExpected: 0 };
const REASON_WIDTH = 15;
const TYPE_WIDTH = 9;
const EVENT_ATTEMPTS = 10;
const EVENT_PAUSE_MS = 200;

/** One disk is lost, and the operator heals it by itself. */
export const HEALING: Plot = { timelines: DEMO_TIMELINES, lostIds: [WATCHED_SAFEKEEPER], recover: heal };

async function heal({ view, runtime: { clock }, watch, client }: Loss, signal: AbortSignal): Promise<Ending> {
  const returnedMs = clock.monotonicMs();
  view.begin('Waiting for the operator to notice');
  const isRestored = (timeline: SafekeeperTimeline) =>
    timelineRow(timeline, WATCHED_SAFEKEEPER, NO_BYTES).state === 'Restored';
  // On a very slow machine the first timeline may be restored before the last loss is seen.
  const allSeen = (timelines: readonly SafekeeperTimeline[]) =>
    timelines.every((timeline) => isLostOn(timeline, WATCHED_SAFEKEEPER) || isRestored(timeline));
  await watch.until(allSeen, 'the wait for the operator to find the loss', DETECTION_TIMEOUT_MS, signal);
  view.done(`The operator sees the loss: ${DEMO_TIMELINES.length} timelines are down to 2 of 3 replicas`);

  const graceEndsMs = clock.monotonicMs() + GRACE_PERIOD_MS;
  view.begin(
    `Waiting ${GRACE_PERIOD_MS / 1_000} s (the grace period), in case the old disk returns`,
    () => `: ${Math.max(0, Math.ceil((graceEndsMs - clock.monotonicMs()) / 1_000))} s left`,
  );
  const someCopied = (timelines: readonly SafekeeperTimeline[]) =>
    timelines.some((timeline) => isCopying(timeline) || isRestored(timeline));
  await watch.until(someCopied, 'the wait for the first recovery', HEALING_TIMEOUT_MS, signal);
  const startedMs = clock.monotonicMs();
  view.done('The disk has not returned: each timeline is copied from the peer with the most WAL');

  view.begin('Restoring', () => `: ${watch.timelines().filter(isRestored).length} of ${DEMO_TIMELINES.length}`);
  const allRestored = (timelines: readonly SafekeeperTimeline[]) => timelines.every(isRestored);
  await watch.until(allRestored, 'the recovery', HEALING_TIMEOUT_MS, signal);
  const endedMs = clock.monotonicMs();
  view.done(
    `All timelines have 3 of 3 replicas again, ${formatSeconds(endedMs - returnedMs)} after the empty disk came up`,
  );
  const timelines = watch.timelines();
  const histories = timelines.flatMap(({ status }) => status?.history?.slice(0, 1) ?? []);
  return async ({ timelineCount, walFileCount, walBytes, peerCopyCount, raisedTermCount }) => [
    'Healed.',
    `  timelines  ${timelineCount}, all back on safekeeper ${WATCHED_SAFEKEEPER}`,
    `  copied     ${donorsLine(histories)}, never from a peer that lags`,
    `  WAL        ${walFileCount} files, ${formatBytes(walBytes)}, identical to the lost ones and to ${peerCopyCount} copies on the peers`,
    `  safety     before the copies, the peers of ${raisedTermCount} timelines cancelled the lost disk's old votes`,
    `  time       ${formatSeconds(startedMs - returnedMs)} waiting in case the old disk returns, then ${formatSeconds(endedMs - startedMs)} copying`,
    '',
    ...(await apiLines(client, timelines, signal)),
    '',
    'docs/start/recovery.md explains what has happened, and why.',
    'To lose two disks and rescue their timelines, add --rescue (make demo ARGS=--rescue).',
  ];
}

function isCopying({ status }: SafekeeperTimeline): boolean {
  return findCondition(status?.conditions, 'Reconciling')?.reason === 'Pulling';
}

function donorsLine(histories: readonly HistoryEntry[]): string {
  const counts = new Map<number, number>();
  for (const { donor } of histories) counts.set(donor, (counts.get(donor) ?? 0) + 1);
  return [...counts]
    .sort(([a], [b]) => a - b)
    .map(([donor, count]) => `${count} from safekeeper ${donor}`)
    .join(' and ');
}

/** Conditions and events of one timeline. */
async function apiLines(
  client: KubeClient,
  timelines: readonly SafekeeperTimeline[],
  signal: AbortSignal,
): Promise<string[]> {
  const [shown] = timelines.filter(({ metadata }) => !isMadeByInventory(metadata.labels));
  if (shown === undefined) return [];
  const events = await eventsOf(shown, client, signal);
  return [
    `What the operator has recorded about one of them (kubectl describe skt ${shown.metadata.name}):`,
    ...conditionLines(shown),
    ...events.map(eventLine),
  ];
}

/** Events, oldest first. They are sent a little after the status, so this waits briefly for the last one. */
async function eventsOf(timeline: SafekeeperTimeline, client: KubeClient, signal: AbortSignal): Promise<KubeEvent[]> {
  const selection = { namespace: NAMESPACE, fieldSelector: `involvedObject.name=${timeline.metadata.name}` };
  for (let attempt = 1; ; attempt++) {
    const { items } = await client.list(EVENTS, selection, undefined, signal);
    const isTold = items.some(({ reason }) => reason === 'Recovered');
    if (isTold || attempt === EVENT_ATTEMPTS) return items.toSorted(byTime);
    await systemClock.sleep(EVENT_PAUSE_MS, signal);
  }
}

function conditionLines({ status }: SafekeeperTimeline): string[] {
  return (status?.conditions ?? []).map(
    ({ type, status: value, reason }) =>
      `  condition  ${type.padEnd(REASON_WIDTH)}  ${value.padEnd(TYPE_WIDTH)}${reason}`,
  );
}

function eventLine({ type, reason, message }: KubeEvent): string {
  return `  event      ${reason.padEnd(REASON_WIDTH)}  ${type.padEnd(TYPE_WIDTH)}${message}`;
}

/** Events of the same second are sorted by creation. */
function byTime(a: KubeEvent, b: KubeEvent): number {
  const version = ({ metadata }: KubeEvent) => Number(metadata.resourceVersion);
  if (a.lastTimestamp !== b.lastTimestamp) return a.lastTimestamp < b.lastTimestamp ? -1 : 1;
  return version(a) - version(b);
}
