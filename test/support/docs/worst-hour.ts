import { vi } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { Pageserver, PAGESERVER_URL } from '../../simulation/neon/pageserver.ts';
import { Postgres } from '../../simulation/neon/postgres.ts';
import { ExampleCluster } from './example-cluster.ts';

/** The cluster of the manual with a pageserver and three timelines. Only the first still has its compute. A command's waits pass virtual time. */
export async function beforeWorstHour(spec: object = { protection: { injectRestore: true } }) {
  const manifest = {
    apiVersion: 'safekeeper.dev/v1alpha1',
    kind: 'SafekeeperCluster',
    metadata: { name: 'neon' },
    spec: {
      discovery: { pods: { selector: { matchLabels: { app: 'safekeeper' } } } },
      pageservers: { urls: [PAGESERVER_URL] },
      ...spec,
    },
  };
  const cluster = await ExampleCluster.start(manifest, { timelines: 3 });
  const { neon } = cluster.world;
  const pageserver = new Pageserver(cluster.world);
  for (let count = 0; count < 2; count++) {
    for (const timeline of neon.timelines)
      Object.assign(timeline, { compute: new Postgres(neon, timeline), remoteEnd: 0 });
    await cluster.pass(20);
  }
  for (const timeline of neon.timelines.slice(1)) timeline.compute = undefined;
  await cluster.pass(70);
  const spies = [
    vi.spyOn(systemClock, 'sleep').mockImplementation((durationMs) => cluster.pass(durationMs / 1_000)),
    vi.spyOn(systemClock, 'monotonicMs').mockImplementation(() => cluster.world.time.nowMs),
  ];
  const end = async () => {
    for (const spy of spies) spy.mockRestore();
    await cluster[Symbol.asyncDispose]();
  };
  return { cluster, pageserver, [Symbol.asyncDispose]: end };
}
