import { expect, test } from 'vitest';
import type { SafekeeperHandle } from '../../../src/controllers/access/connection/safekeeper-handle.ts';
import { Tracking } from '../../../src/controllers/state/tracking.ts';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import { safekeeperId } from '../../support/agent/test-agent.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const [ONE, TWO, THREE] = [1, 2, 3].map(safekeeperId) as [SafekeeperId, SafekeeperId, SafekeeperId];

test('of a moved safekeeper only its damage is remembered, and everything about the others', () => {
  const handle = (id: SafekeeperId) => [id, { id } as SafekeeperHandle] as const;
  const safekeepers = new Map([ONE, TWO, THREE].map(handle));
  const tracking = new Tracking({ damaged: [THREE] }, {}, new FakeClock());
  const all = () => new Map([ONE, TWO, THREE].map((id) => [id, {} as never]));
  tracking.memory = { ...tracking.memory, since: all(), positions: all() };
  tracking.follow(safekeepers);
  tracking.follow(new Map(safekeepers));
  expect(tracking.memory.since.size).toBe(3);

  tracking.follow(new Map([...safekeepers, handle(THREE)]));
  expect([...tracking.memory.since.keys()]).toEqual([ONE, TWO]);
  expect([...tracking.memory.positions.keys()]).toEqual([ONE, TWO]);
  expect([...tracking.disks.valid().keys()]).toEqual([THREE]);
});
