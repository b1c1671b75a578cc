import { isMadeByInventory } from '../src/api/names.ts';
import type { SafekeeperTimeline } from '../src/api/resources.ts';
import type { HistoryEntry } from '../src/api/timeline-status.ts';
import { systemClock } from '../src/base/clock.ts';
import { shellWord } from '../src/base/text.ts';
import { EVENTS, type KubeEvent } from '../src/kube/reporting/events.ts';
import type { KubeClient } from '../src/kube/kube-client.ts';
import { ownCommand } from '../src/terminal/output.ts';
import { formatBytes, formatSeconds } from '../src/terminal/quantities.ts';
import { NAMESPACE } from './manifests.ts';
import type { Healing } from './scenario.ts';
import { type Stage, titleOf } from './stage.ts';

const REASON_WIDTH = 15;
const TYPE_WIDTH = 9;
const EVENT_ATTEMPTS = 10;
const EVENT_PAUSE_MS = 200;

/** Results of the demo, for somebody who has not read the manual yet. */
export function summaryLines({ comparison, times, timelines, lost }: Healing): string[] {
  const histories = timelines.flatMap(({ status }) => status?.history?.slice(0, 1) ?? []);
  const { timelineCount, walFileCount, walBytes, peerCopyCount, raisedTermCount } = comparison;
  const waitedMs = times.sinceReturnMs - times.sinceGraceMs;
  return [
    'Healed.',
    `  timelines  ${timelineCount}, all back on ${titleOf(lost)}`,
    `  copied     ${donorsLine(histories)}, never from a peer that lags`,
    `  WAL        ${walFileCount} files, ${formatBytes(walBytes)}, identical to the lost ones and to ${peerCopyCount} copies on the peers`,
    `  safety     before the copies, the peers of ${raisedTermCount} timelines cancelled the lost disk's old votes`,
    `  time       ${formatSeconds(waitedMs)} waiting in case the old disk returns, then ${formatSeconds(times.sinceGraceMs)} copying`,
  ];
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
export async function apiLines({ client, timelines }: Healing, signal: AbortSignal): Promise<string[]> {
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

/** Commands to look around and lose a disk again while everything is running. */
export function keepLines({ kubeconfigPath, operatorAddress }: Stage, { lost, timelines }: Healing): string[] {
  const name = timelines.at(-1)?.metadata.name ?? '';
  const disk = shellWord(lost.path);
  return [
    'Everything keeps running until Ctrl-C. In another terminal, see whether all is well:',
    '',
    `  export KUBECONFIG=${shellWord(kubeconfigPath)}`,
    `  ${ownCommand()} status`,
    '',
    `The same is in your browser at http://${operatorAddress}/, and kubectl works too:`,
    '',
    `  kubectl describe skt ${name}`,
    '  kubectl get skt --watch',
    '',
    `While you watch, take the disk of ${titleOf(lost)} away once more. It is started again after 2 s:`,
    '',
    `  kill -9 $(cat ${disk}/safekeeper.pid) && \\`,
    `    rm -rf ${disk}`,
    '',
    'The kill is needed because a running safekeeper does not notice that its files are gone.',
  ];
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
