import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { findRecreated } from '../../../src/controllers/cluster/recreated.ts';
import { readWrittenWal } from '../../../src/safekeeper/http-api/metrics-page.ts';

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

function find(processBefore: number, processNow: number) {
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
  const timelines = { get: (name: string) => ({ memberFacts: { holders: name.endsWith(NEW) ? [] : [3n] } }) };
  const cluster = { inventory: scan(processNow), safekeepers: new Map([[3n, { client }]]), timelines };
  return findRecreated(cluster, scan(processBefore), AbortSignal.any([]));
}

test('a replica whose whole WAL a new process has written was created again, if the old process had it', async () => {
  expect(await find(1, 2)).toEqual([{ id: 3n, timelines: [`${TENANT}/${REFILLED}`] }]);
  expect(await find(2, 2)).toEqual([]);
});
