import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { TenantTimelineId } from '../../src/domain/ids.ts';
import { compareInPairs, median, type Run } from '../pairs.ts';
import { type ServerProcess, startAgentProcess } from '../processes.ts';
import { readRounds } from '../scale.ts';
import { layUninitialized } from '../timelines.ts';
import { type BenchCluster, createObjects, deleteTimelines, type SafekeeperAddress } from './cluster.ts';
import {
  buildMinimalController,
  type ControllerCosts,
  runMinimalController,
  runMinimalNodeController,
} from './minimal-controller.ts';
import { OperatorProcess } from './operator.ts';

const START_TIMEOUT_MS = 600_000;
const SETTLE_MS = 20_000;
const STEADY_MS = 60_000;

/**
 * Three agents have all timelines, and their objects exist. Measures the operator from its start until every status is
 * written, against a minimal controller in Go, and then the operator at rest.
 */
export async function benchStart(cluster: BenchCluster, root: string, ids: readonly TenantTimelineId[]) {
  await using one = await startFullAgent(root, 1, ids);
  await using two = await startFullAgent(root, 2, ids);
  await using three = await startFullAgent(root, 3, ids);
  const safekeepers = [one, two, three].map(({ url }, at) => ({ id: at + 1, url }));
  const runs = { seconds: [] as number[], cpuSeconds: [] as number[], peakMib: [] as number[] };
  let operator: OperatorProcess | undefined;
  let steady: Record<string, number> | undefined;
  await using _last = { [Symbol.asyncDispose]: async () => await operator?.[Symbol.asyncDispose]() };
  const ours = inFreshNamespace(cluster, safekeepers, ids, async (namespace) => {
    const startMs = performance.now();
    operator = await OperatorProcess.start(cluster.kubeconfigPath, namespace);
    await operator.untilTimelines('AllReplicasPresent', ids.length, START_TIMEOUT_MS);
    console.log(`start: ${((await operator.writes()) / ids.length).toFixed(2)} writes a timeline`);
    runs.seconds.push((performance.now() - startMs) / 1_000);
    runs.cpuSeconds.push(await operator.cpuSeconds());
  });
  const cleanUp = async () => {
    if (operator === undefined) return;
    steady ??= await atRest(operator);
    runs.peakMib.push(await operator.peakMib());
    await operator[Symbol.asyncDispose]();
    await ours.cleanUp?.();
  };
  const program = await buildMinimalController();
  const costs: ControllerCosts[] = [];
  const minimal = inFreshNamespace(cluster, safekeepers, ids, async (namespace) => {
    costs.push(await runMinimalController(program, cluster.kubeconfigPath, namespace, ids.length));
  });
  const ratio = await compareInPairs('start', { ...ours, cleanUp }, minimal, readRounds());
  const goCpuSeconds = median(costs.map(({ cpuSeconds }) => cpuSeconds));
  await createObjects(cluster.client, 'node', safekeepers, {}, ids);
  const node = await runMinimalNodeController(cluster.address, 'node');
  await deleteTimelines(cluster.client, 'node');
  return {
    start_10k_vs_go: ratio,
    cpu_10k_vs_go: median(runs.cpuSeconds) / goCpuSeconds,
    minimal_node_cpu_vs_go: node.cpuSeconds / goCpuSeconds,
    start_10k_s: median(runs.seconds),
    cpu_s_10k: median(runs.cpuSeconds),
    rss_mib_10k: Math.max(...runs.peakMib),
    ...steady,
  };
}

async function startFullAgent(root: string, id: number, ids: readonly TenantTimelineId[]): Promise<ServerProcess> {
  const dataDirectory = join(root, `start-${id}`);
  await mkdir(dataDirectory);
  for (const timeline of ids) await layUninitialized(dataDirectory, timeline);
  return await startAgentProcess(dataDirectory, id);
}

async function atRest(operator: OperatorProcess): Promise<Record<string, number>> {
  await pause(SETTLE_MS);
  const before = { writes: await operator.writes(), cpu: await operator.cpuSeconds() };
  await pause(STEADY_MS);
  return {
    steady_writes: (await operator.writes()) - before.writes,
    steady_core_fraction: ((await operator.cpuSeconds()) - before.cpu) / (STEADY_MS / 1_000),
  };
}

/** Only `work` is timed. */
function inFreshNamespace(
  { client }: BenchCluster,
  safekeepers: readonly SafekeeperAddress[],
  ids: readonly TenantTimelineId[],
  work: (namespace: string) => Promise<void>,
): Run {
  let namespace = '';
  return {
    prepare: async () => {
      namespace = `run-${crypto.randomUUID()}`;
      await createObjects(client, namespace, safekeepers, {}, ids);
    },
    run: () => work(namespace),
    cleanUp: () => deleteTimelines(client, namespace),
  };
}

export async function pause(ms: number): Promise<void> {
  await new Promise((wake) => setTimeout(wake, ms));
}
