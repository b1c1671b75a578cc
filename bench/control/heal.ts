import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { TenantTimelineId } from '../../src/domain/ids.ts';
import { idleCoreMs, type ServerProcess, startAgentProcess } from '../processes.ts';
import { layTimeline } from '../timelines.ts';
import { type BenchCluster, createObjects } from './cluster.ts';
import { OperatorProcess, sum } from './operator.ts';
import { PullMeter } from './pull-meter.ts';
import { pause } from './start.ts';

const TIMEOUT_MS = 900_000;
const POLL_MS = 100;
/** The shortest valid settings. */
const SPEC = { recovery: { gracePeriod: '15s' }, inventory: { interval: '5s' } };

/**
 * An agent with idle timelines loses its disk. Measures the time from its return until the last timeline is Ready, and
 * the part of the time since the first pull in which no pull was running.
 */
export async function benchHeal(cluster: BenchCluster, root: string, ids: readonly TenantTimelineId[]) {
  const namespace = 'heal';
  const dataOf = (id: number) => join(root, `heal-${id}`);
  const lay = async (id: number): Promise<ServerProcess> => {
    await mkdir(dataOf(id));
    for (const timeline of ids) await layTimeline(dataOf(id), timeline);
    return await startAgentProcess(dataOf(id), id);
  };
  await using one = await lay(1);
  await using three = await lay(3);
  const first = await lay(2);
  const safekeepers = [
    { id: 1, url: one.url },
    { id: 2, url: first.url },
    { id: 3, url: three.url },
  ];
  await createObjects(cluster.client, namespace, safekeepers, SPEC, ids);
  await using operator = await OperatorProcess.start(cluster.kubeconfigPath, namespace);
  await operator.untilTimelines('AllReplicasPresent', ids.length, TIMEOUT_MS);
  // No pull starts within the grace period anyway.
  await pause(20_000);

  await first[Symbol.asyncDispose]();
  await rm(dataOf(2), { recursive: true });
  await mkdir(dataOf(2));
  const before = { writes: await operator.writes(), cpu: await operator.cpuSeconds() };
  const meter = new PullMeter();
  await using _second = await startAgentProcess(dataOf(2), 2, {
    port: Number(new URL(first.url).port),
    onLogLine: meter.readLine,
  });
  const returnedMs = Date.now();
  // Requests to the operator would slow it down.
  const arePulled = () => meter.pulls.length >= ids.length;
  const areRecovered = async () => {
    const text = await operator.metrics();
    return sum(text, 'safekeeper_operator_recoveries_total', 'result="Recovered"') >= ids.length;
  };
  let idleBeforeMs = idleCoreMs();
  while (!arePulled() || !(await areRecovered())) {
    if (Date.now() - returnedMs > TIMEOUT_MS) throw new Error('the timelines do not come back');
    if (meter.pulls.length === 0) idleBeforeMs = idleCoreMs();
    await pause(POLL_MS);
  }
  await operator.untilTimelines('AllReplicasPresent', ids.length, TIMEOUT_MS);
  const readyMs = Date.now();
  const { firstPullMs } = meter;
  console.log(`heal: ${((firstPullMs - returnedMs) / 1_000).toFixed(1)} s until the first pull, grace period included`);
  return {
    heal_1000_s: (readyMs - returnedMs) / 1_000,
    heal_cpu_ms_each: (1_000 * ((await operator.cpuSeconds()) - before.cpu)) / ids.length,
    heal_writes_per_timeline: ((await operator.writes()) - before.writes) / ids.length,
    heal_overhead_fraction: meter.idleFraction(readyMs),
    heal_idle_cores: (idleCoreMs() - idleBeforeMs) / (readyMs - firstPullMs),
  };
}
