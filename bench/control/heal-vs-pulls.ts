import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { mapBounded } from '../../src/base/concurrency.ts';
import type { TenantTimelineId } from '../../src/domain/ids.ts';
import { compareInPairs, median, type Run } from '../pairs.ts';
import { type AgentProcessOptions, idleCoreMs } from '../processes.ts';
import { pullFromAny } from '../pull.ts';
import { donorKind, startDonor, startPeer } from '../safekeepers.ts';
import { layTimeline } from '../timelines.ts';
import { type BenchCluster, createObjects } from './cluster.ts';
import { OperatorProcess, sum } from './operator.ts';
import { PullMeter } from './pull-meter.ts';
import { pause } from './start.ts';

const RECIPIENT_ID = 2;
const TIMEOUT_MS = 600_000;
const POLL_MS = 100;
const PAIRS = 3;
/** The default of `maxPerRecipient`. */
const PULLS_AT_ONCE = 4;
const SPEC = { recovery: { gracePeriod: '15s' }, inventory: { interval: '5s' } };

type LoseDisk = (options?: AgentProcessOptions) => Promise<void>;

/**
 * A safekeeper with idle timelines loses its disk. Compares the operator's recoveries, from the first to the last, with
 * the safekeeper's own pulls one after another. As many bare pulls at once as the operator allows show what the machine
 * can do at best. Without SAFEKEEPER an agent stands in for it.
 */
export async function benchHealVsPulls(cluster: BenchCluster, root: string, ids: readonly TenantTimelineId[]) {
  const namespace = 'heal-vs-pulls';
  const kind = donorKind([]);
  const directoryOf = (id: number) => join(root, `heal-vs-pulls-${id}`);
  for (const id of [1, RECIPIENT_ID, 3]) {
    await mkdir(directoryOf(id));
    for (const timeline of ids) await layTimeline(directoryOf(id), timeline);
  }
  await using one = await startDonor(kind, directoryOf(1), 1);
  await using three = await startDonor(kind, directoryOf(3), 3);
  let recipient = await startPeer(kind, directoryOf(RECIPIENT_ID), RECIPIENT_ID);
  const port = Number(new URL(recipient.url).port);
  const loseDisk: LoseDisk = async (options) => {
    await recipient[Symbol.asyncDispose]();
    await rm(directoryOf(RECIPIENT_ID), { recursive: true });
    await mkdir(directoryOf(RECIPIENT_ID));
    recipient = await startPeer(kind, directoryOf(RECIPIENT_ID), RECIPIENT_ID, { ...options, port });
  };
  const safekeepers = [one, recipient, three].map(({ url }, at) => ({ id: at + 1, url }));
  await createObjects(cluster.client, namespace, safekeepers, SPEC, ids);
  {
    // It must know that the timelines were there.
    await using operator = await OperatorProcess.start(cluster.kubeconfigPath, namespace);
    await operator.untilTimelines('AllReplicasPresent', ids.length, TIMEOUT_MS);
  }
  try {
    const ours = operatorRun(cluster, namespace, ids.length, loseDisk);
    const pulls = (atOnce: number): Run => ({
      prepare: loseDisk,
      run: async () => {
        await mapBounded(ids, atOnce, (id) => pullFromAny(recipient, [one, three], id));
      },
    });
    return {
      heal_vs_pulls: await compareInPairs(`heal, donors: ${kind}`, ours, pulls(1), PAIRS),
      heal_50_overhead_fraction: median(ours.idleFractions),
      heal_50_idle_cores: median(ours.cores.map(({ idle }) => idle)),
      heal_50_operator_cores: median(ours.cores.map(({ operator }) => operator)),
      four_pulls_vs_pulls: await compareInPairs('four pulls at once', pulls(PULLS_AT_ONCE), pulls(1), PAIRS),
    };
  } finally {
    await recipient[Symbol.asyncDispose]();
  }
}

/** The grace period is not timed. */
function operatorRun(cluster: BenchCluster, namespace: string, count: number, loseDisk: LoseDisk) {
  const idleFractions: number[] = [];
  const cores: Array<{ readonly idle: number; readonly operator: number }> = [];
  let meter = new PullMeter();
  let operator: OperatorProcess | undefined;
  const until = async (name: string, label: string, least: number) => {
    const endMs = performance.now() + TIMEOUT_MS;
    while (sum((await operator?.metrics().catch(() => '')) ?? '', name, label) < least) {
      if (performance.now() > endMs) throw new Error(`${name} does not become ${least}`);
      await pause(POLL_MS);
    }
  };
  const cpuMs = async () => 1_000 * ((await operator?.cpuSeconds()) ?? NaN);
  return {
    idleFractions,
    cores,
    prepare: async () => {
      meter = new PullMeter();
      await loseDisk({ onLogLine: meter.readLine });
      operator = await OperatorProcess.start(cluster.kubeconfigPath, namespace);
      await until('safekeeper_operator_recoveries_running', '', 1);
    },
    run: async () => {
      const before = { ms: performance.now(), idleMs: idleCoreMs(), cpuMs: await cpuMs() };
      // Requests to the operator would slow it down.
      for (const endMs = performance.now() + TIMEOUT_MS; meter.pulls.length < count && performance.now() < endMs;)
        await pause(POLL_MS);
      await until('safekeeper_operator_recoveries_total', 'result="Recovered"', count);
      const ms = performance.now() - before.ms;
      cores.push({ idle: (idleCoreMs() - before.idleMs) / ms, operator: ((await cpuMs()) - before.cpuMs) / ms });
    },
    cleanUp: async () => {
      const endMs = Date.now();
      await operator?.untilTimelines('AllReplicasPresent', count, TIMEOUT_MS);
      await operator?.[Symbol.asyncDispose]();
      idleFractions.push(meter.idleFraction(endMs));
    },
  };
}
