import { expect, test } from 'vitest';
import { EMPTY_INVENTORY, type Inventory, scanCluster } from '../../../src/controllers/access/inventory/inventory.ts';
import { TimelineNames } from '../../../src/recovery/access/timeline-names.ts';
import {
  formatTenantTimelineId,
  parseTenantId,
  parseTimelineId,
  type SafekeeperId,
  type TenantTimelineId,
} from '../../../src/domain/ids.ts';
import { safekeeperId, TENANT } from '../../support/agent/test-agent.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const never = new AbortController().signal;
const id = (digit: string): TenantTimelineId => ({
  tenantId: parseTenantId(TENANT)!,
  timelineId: parseTimelineId(digit.repeat(32))!,
});
const key = (digit: string) => formatTenantTimelineId(id(digit));

/** Scans safekeepers that list these digits; undefined for a list that breaks off after the first. */
function scanner() {
  const names = new TimelineNames();
  const clock = new FakeClock();
  return async (
    before: Inventory,
    lists: Readonly<Record<number, string | undefined>>,
    disputed: ReadonlyMap<SafekeeperId, { problem: string }> = new Map(),
  ): Promise<Inventory> => {
    const handles = Object.entries(lists).map(([number, digits]) => {
      const client = {
        nodeStatus: () => Promise.resolve({ id: safekeeperId(Number(number)) }),
        async *listTimelines() {
          for (const digit of digits ?? '1') yield await Promise.resolve([id(digit)]);
          if (digits === undefined) throw new Error('broken');
        },
      };
      return {
        id: safekeeperId(Number(number)),
        url: `http://${number}`,
        client,
        process: { get: async () => 'NotOffered' },
      };
    });
    return await scanCluster(handles, disputed, before, { names, clock }, never);
  };
}
const listed = (inventory: Inventory, number: number) => [
  ...(inventory.views.get(safekeeperId(number))?.timelines?.keys() ?? []),
];

test('a scan with the same timelines in another order, or twice, reuses the last result', async () => {
  const scan = scanner();
  const first = await scan(EMPTY_INVENTORY, { 1: '12', 2: '12' });
  const again = await scan(first, { 1: '21', 2: '121' });

  expect(again.views.get(safekeeperId(2))?.timelines).toBe(first.views.get(safekeeperId(2))?.timelines);
});

test('other timelines are noticed even if their number is the same', async () => {
  const scan = scanner();
  const first = await scan(EMPTY_INVENTORY, { 1: '12', 2: '12' });
  const twice = await scan(first, { 1: '11', 2: '13' });
  expect([listed(twice, 1), listed(twice, 2)]).toEqual([[key('1')], [key('1'), key('3')]]);
});

test('an interrupted list leaves the last one in place', async () => {
  const scan = scanner();
  const first = await scan(EMPTY_INVENTORY, { 1: '12' });
  const broken = await scan(first, { 1: undefined });
  expect(broken.views.get(safekeeperId(1))?.state.kind).toBe('Unreachable');
  expect(listed(broken, 1)).toEqual([key('1'), key('2')]);
});

test('a list under a disputed id does not count', async () => {
  const scan = scanner();
  const first = await scan(EMPTY_INVENTORY, { 1: '12', 2: '12' });
  const now = await scan(first, { 1: '12', 2: '9' }, new Map([[safekeeperId(2), { problem: 'two of them' }]]));
  expect(now.views.get(safekeeperId(2))?.state).toEqual({ kind: 'IdConflict', problem: 'two of them' });
  expect(listed(now, 2)).toEqual([key('1'), key('2')]);
});

test('names that come and go are not kept forever', () => {
  const names = new TimelineNames();
  const digits = (n: number) => n.toString(16).padStart(32, '0');
  let before: ReadonlyMap<string, TenantTimelineId> = new Map();
  for (let round = 0; round < 50; round++) {
    const list = Array.from({ length: 100 }, (_, n) =>
      names.intern({ tenantId: id('1').tenantId, timelineId: parseTimelineId(digits(round * 100 + n))! }),
    );
    before = names.toMap(list, before);
    names.keepOnly(before);
  }
  expect((names as unknown as { names: Map<string, unknown> }).names.size).toBeLessThanOrEqual(1_200);
});
