import { createHash } from 'node:crypto';
import { readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { INVALID_LSN } from '../../src/domain/lsn.ts';
import { exchange } from '../support/agent/exchange.ts';
import { placeTimeline, startTestAgent, TENANT, type TestAgent } from '../support/agent/test-agent.ts';

const RESIDENT = `a${'1'.padStart(31, '0')}`;
const DAMAGED = `a${'2'.padStart(31, '0')}`;
const UNINITIALIZED = `a${'3'.padStart(31, '0')}`;
const OFFLOADED = `a${'4'.padStart(31, '0')}`;
const FIRST_FULL = '000000010000000000000047';
const PARTIAL = '000000010000000000000048.partial';

let agent: TestAgent;

/** WAL from 0/466DF60 to 0/4800030 in segments of 1 MiB. */
beforeAll(async () => {
  agent = await startTestAgent({
    prepare: async (directory) => {
      await placeTimeline(directory, { snapshot: 'resident_partial', timelineId: RESIDENT });
      await placeTimeline(directory, { snapshot: 'resident_partial', timelineId: DAMAGED });
      await placeTimeline(directory, {
        snapshot: 'uninitialized',
        timelineId: UNINITIALIZED,
        change: (controlFile) => ({ ...controlFile, timelineStartLsn: INVALID_LSN, localStartLsn: INVALID_LSN }),
      });
      await placeTimeline(directory, { snapshot: 'offloaded', timelineId: OFFLOADED });
    },
  });
  rmSync(join(agent.directoryOf(DAMAGED), FIRST_FULL));
  truncateSync(join(agent.directoryOf(DAMAGED), PARTIAL), 0x20);
});

afterAll(() => agent[Symbol.asyncDispose]());

async function ask(timelineId: string, query: string) {
  const path = `/v1/tenant/${TENANT}/timeline/${timelineId}/digest?${query}`;
  const { status, body } = await exchange(agent.url, { path });
  return { status, ...(JSON.parse(body.toString()) as { sha256?: string; msg?: string }) };
}

test('a range is read across segments, the partial one included', async () => {
  const read = (name: string) => readFileSync(join(agent.directoryOf(RESIDENT), name));
  const bytes = Buffer.concat([read(FIRST_FULL).subarray(-8), read(PARTIAL).subarray(0, 0x30)]);
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  expect(await ask(RESIDENT, 'from_lsn=0/47FFFF8&until_lsn=0/4800030')).toEqual({ status: 200, sha256 });
});

test('an empty range is answered without reading the disk', async () => {
  const sha256 = createHash('sha256').digest('hex');
  expect(await ask(DAMAGED, 'from_lsn=0/4700000&until_lsn=0/4700000')).toEqual({ status: 200, sha256 });
});

test.each([
  ['a segment that is gone', DAMAGED, '0/4700000', '0/4700010', 'WAL segment is not found'],
  ['a segment that was cut', DAMAGED, '0/4800000', '0/4800030', 'early eof'],
  ['WAL behind the last segment', RESIDENT, '0/4900000', '0/4900010', 'WAL segment is not found'],
  ['WAL that was moved to remote storage', OFFLOADED, '0/4800000', '0/4800030', 'WAL segment is not found'],
  ['a timeline without WAL', UNINITIALIZED, '0/0', '0/10', 'state uninitialized, no data to read'],
  ['a range that ends before it begins', RESIDENT, '0/4800030', '0/4800000', 'from_lsn is greater than until_lsn'],
])('%s cannot be read', async (_, timelineId, from, until, msg) => {
  expect(await ask(timelineId, `from_lsn=${from}&until_lsn=${until}`)).toEqual({ status: 500, msg });
});

test.each([
  ['from_lsn=4800000&until_lsn=0/4800030', 'cannot parse query param from_lsn'],
  ['from_lsn=0/1&from_lsn=0/2&until_lsn=0/3', 'param from_lsn specified more than once'],
  ['until_lsn=0/3', 'from_lsn is required'],
])('%s is refused', async (query, problem) => {
  expect(await ask(RESIDENT, query)).toEqual({ status: 400, msg: expect.stringContaining(problem) as string });
});
