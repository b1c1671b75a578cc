import { once } from 'node:events';
import { createServer } from 'node:http';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { findRecreated } from '../../../src/controllers/cluster/recreated.ts';
import { readWrittenWal } from '../../../src/safekeeper/http-api/metrics-page.ts';
import { ClusterController } from '../../support/controllers/cluster-controller.ts';

const TENANT = '1'.repeat(32);
const [REFILLED, KEPT, NEW] = ['a', 'b', 'c'].map((digit) => digit.repeat(32)) as [string, string, string];
const START_LSN = 1_000n;

const metric = (name: string, timeline: string, value: number) =>
  `safekeeper_${name}{tenant_id="${TENANT}",timeline_id="${timeline}"} ${value}\n`;
const METRICS = [
  ...[REFILLED, KEPT, NEW].map((timeline) => metric('flush_lsn', timeline, 5_000)),
  '# TYPE safekeeper_written_wal_bytes_total gauge\n',
  metric('written_wal_bytes_total', REFILLED, 4_000),
  metric('written_wal_bytes_total', KEPT, 3_999),
  metric('written_wal_bytes_total', NEW, 4_000),
].join('');

function find(processBefore: number, processNow: number, record = {}, pod = {}) {
  const client = {
    // In pieces that end within lines.
    listWrittenWal: () => readWrittenWal(Readable.from(METRICS.match(/[^]{1,50}/g)!.map((each) => Buffer.from(each)))),
    listActivity: () => [
      [REFILLED, KEPT, NEW].map((timelineId) => ({
        tenantId: TENANT,
        timelineId,
        timelineStartLsn: START_LSN,
        membership: { generation: 0 },
      })),
    ],
  };
  const scan = (process: number) => ({ views: new Map([[3n, { id: 3n, process }]]) });
  const timelines = {
    get: (name: string) => ({ memberFacts: { holders: name.endsWith(NEW) ? [] : [3n] }, positions: {}, ...record }),
  };
  const cluster = {
    inventory: scan(processNow),
    safekeepers: new Map([[3n, { client }]]),
    timelines,
    podOf: () => pod,
  };
  return findRecreated(cluster, scan(processBefore), AbortSignal.any([]));
}

test('a replica whose whole WAL a new process has written was created again, if the old process had it', async () => {
  expect(await find(1, 2)).toEqual([{ id: 3n, timelines: [`${TENANT}/${REFILLED}`] }]);
  expect(await find(2, 2)).toEqual([]);
});

const RESCUED = { positions: { baseline: { rescue: 'a1' } } };

test.each([
  [
    'a rescue is under way, and the pod with restore is new',
    { verdict: { rescue: 'Resuming' } },
    { hasRestore: true },
    0,
  ],
  ['a rescue has ended, and the pod with restore is new', RESCUED, { hasRestore: true }, 0],
  ['only the container has restarted', RESCUED, { hasRestore: true, restarts: 1 }, 1],
  ['the pod has no restore', RESCUED, {}, 1],
  ['there was no rescue', {}, { hasRestore: true }, 1],
])('whether such a replica is reported, or may be a seed, if %s', async (_, record, pod, count) => {
  expect(await find(1, 2, record, pod)).toHaveLength(count);
});

test('a restart is searched once, also if the reconcile that has noticed it fails to write the status', async () => {
  const safekeeper = { startedS: 1, metricsReads: 0 };
  const server = createServer(({ url }, response) => {
    if (!url!.startsWith('/metrics')) return response.end(url === '/v1/status' ? '{"id": 1}' : '[]');
    safekeeper.metricsReads++;
    return response.end(`process_start_time_seconds ${safekeeper.startedS}\n`);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${server.address().port}`;
  const metadata = { name: 'main', namespace: 'default', uid: 'uid', generation: 1 };
  const controller = new ClusterController();
  /** Each scan reads the metrics once, for the start time. */
  const searches = async () => {
    safekeeper.metricsReads = 0;
    await controller.clock.advance(10_000);
    await controller.visit({ metadata, spec: { safekeepers: [{ id: 1, url }] } });
    return safekeeper.metricsReads - 1;
  };
  expect(await searches()).toBe(0);

  safekeeper.startedS = 2;
  controller.writeFailure = new Error('a conflict');
  await expect(searches()).rejects.toThrow('a conflict');
  controller.writeFailure = undefined;
  expect([await searches(), await searches()]).toEqual([1, 0]);
});
