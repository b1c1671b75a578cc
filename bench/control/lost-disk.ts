import { type BenchCluster, createObjects } from './cluster.ts';
import { OperatorProcess, sum } from './operator.ts';
import { startSimulated } from './simulated.ts';
import { pause } from './start.ts';

const SPEC = { recovery: { gracePeriod: '15s' }, inventory: { timelines: 'UnderReplicated', interval: '10s' } };
const TIMEOUT_MS = 3_600_000;
const POLL_MS_MIN = 2_000;
/** As often as Prometheus would ask: each look makes the operator read all its timelines. */
const POLL_MS_MAX = 30_000;
const never = new AbortController().signal;

/**
 * A simulated safekeeper loses `lostCount` of `count` timelines, and gets them back without copying anything. Measures
 * what the operator, the API server and etcd need for that: an object for each lost timeline, until it is whole again.
 */
export async function benchLostDisk(cluster: BenchCluster, count: number, lostCount: number) {
  const namespace = 'lost-disk';
  await using safekeepers = await startSimulated(count);
  const { addresses } = safekeepers;
  await createObjects(cluster.client, namespace, addresses, SPEC, []);
  await using operator = await OperatorProcess.start(cluster.kubeconfigPath, namespace);
  const read = async (name: string, label = '') => sum(await operator.metrics().catch(() => ''), name, label);
  await operator.untilTimelines('AllReplicasPresent', count, TIMEOUT_MS);
  const before = { writes: await operator.writes(), cpu: await operator.cpuSeconds(), etcdMib: await etcdMib(cluster) };

  const lostMs = performance.now();
  await fetch(`${addresses[1]?.url}/lose-first/${lostCount}`, { method: 'POST', body: '{}' });
  let peakMib = before.etcdMib;
  let recovered = 0;
  let firstMs: number | undefined;
  while (recovered < lostCount) {
    const restMs = firstMs === undefined ? 0 : ((performance.now() - firstMs) / recovered) * (lostCount - recovered);
    await pause(Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, restMs / 3)));
    recovered = await read('safekeeper_operator_recoveries_total', 'result="Recovered"');
    if (recovered > 0) firstMs ??= performance.now();
    peakMib = Math.max(peakMib, await etcdMib(cluster));
    if (performance.now() - lostMs > TIMEOUT_MS) throw new Error(`only ${recovered} of ${lostCount} are back`);
  }
  const seconds = (performance.now() - lostMs) / 1_000;
  const cpuSeconds = (await operator.cpuSeconds()) - before.cpu;
  const writes = (await operator.writes()) - before.writes;
  console.log(`lost disk: the first timeline was back after ${(((firstMs ?? lostMs) - lostMs) / 1_000).toFixed(0)} s`);
  return {
    lost_20k_s: seconds,
    lost_20k_cpu_s: cpuSeconds,
    lost_cpu_ms_each: (1_000 * cpuSeconds) / lostCount,
    // Healthy timelines that the recoveries have overtaken: their CPU time is still to come.
    lost_unread_fraction: (await read('safekeeper_operator_timelines', 'reason="Observing"')) / (count - lostCount),
    lost_20k_writes_per_timeline: writes / lostCount,
    lost_20k_writes_per_s: writes / seconds,
    lost_20k_etcd_mib: peakMib - before.etcdMib,
    rss_mib_lost_20k: await operator.peakMib(),
  };
}

/** Size of etcd's database, with the old versions that it has not removed yet. */
async function etcdMib({ client }: BenchCluster): Promise<number> {
  const text = await client.text('/metrics', {}, never);
  return sum(text, 'apiserver_storage_size_bytes', '') / 1024 / 1024;
}
