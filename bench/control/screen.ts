import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { TenantTimelineId } from '../../src/domain/ids.ts';
import { HttpClient } from '../../src/http/client.ts';
import { SafekeeperClient } from '../../src/safekeeper/http-api/client.ts';
import { median } from '../pairs.ts';
import { cpuSeconds } from '../processes.ts';
import { donorKind, startPeer } from '../safekeepers.ts';
import { layTimeline } from '../timelines.ts';

const PAIRS = 5;
/** As many as the operator makes in one round of statuses. */
const SCREENS = 12;
const never = new AbortController().signal;

/**
 * CPU time of a safekeeper with idle timelines: for the screens of one round, compared with the round's statuses. What it
 * uses at rest is subtracted. Without SAFEKEEPER an agent stands in for it.
 */
export async function benchScreen(root: string, ids: readonly TenantTimelineId[]) {
  const directory = join(root, 'screen');
  for (const id of ids) await layTimeline(directory, id);
  await using safekeeper = await startPeer(donorKind([]), directory, 1);
  await using http = new HttpClient();
  const client = new SafekeeperClient({ http, url: safekeeper.url });
  const measure = async (work: () => Promise<unknown>) => {
    const [cpu, startMs] = [await cpuSeconds(safekeeper), performance.now()];
    await work();
    return { cpu: (await cpuSeconds(safekeeper)) - cpu, ms: performance.now() - startMs };
  };
  const cost = async (work: () => Promise<unknown>) => {
    const busy = await measure(work);
    return busy.cpu - (await measure(() => delay(busy.ms))).cpu;
  };
  const readStatuses = async () => {
    for (const id of ids) {
      const { kind } = await client.timelineStatus(id, never);
      if (kind !== 'Status') throw new Error(`a status is ${kind}`);
    }
  };
  const screen = async () => {
    let count = 0;
    for (let left = SCREENS; left > 0; left--)
      for await (const batch of client.listActivity(never, { withTimes: false })) count += batch.length;
    if (count !== SCREENS * ids.length) throw new Error(`the screens show ${count} replicas`);
  };
  await readStatuses();
  const pairs: Array<{ readonly screens: number; readonly statuses: number }> = [];
  while (pairs.length < PAIRS) {
    const pair = { screens: await cost(screen), statuses: await cost(readStatuses) };
    console.log(`screens: ${pair.screens.toFixed(2)} s of CPU time, statuses: ${pair.statuses.toFixed(2)} s`);
    pairs.push(pair);
  }
  return {
    screens_vs_statuses: median(pairs.map(({ screens, statuses }) => screens / statuses)),
    screen_cpu_us_each: (1e6 * median(pairs.map(({ screens }) => screens))) / SCREENS / ids.length,
  };
}
