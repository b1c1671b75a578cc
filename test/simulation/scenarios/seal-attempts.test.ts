import { expect, test } from 'vitest';
import { type Hour, hour, TYPICAL } from '../hour.ts';
import { json } from '../machine/network.ts';

/**
 * Loses all disks, and returns the members that any plan of the next two minutes calls absent. A running compute tries to create a sealed
 * timeline once a second, and a real safekeeper responds "creation is in progress" during each attempt. Here only safekeeper 1 does.
 */
async function absentWithAttemptsOf(attemptMs: number, it: Hour): Promise<number[]> {
  const { network, kubernetes, time } = it.world;
  it.strike([1, 2, 3], 'Empty');
  await it.untilPlanned();
  const { url } = it.world.resources.status.safekeepers![0]!;
  let hitCount = 0;
  network.proxyOf = (origin) => ({
    async serve(request, server) {
      const [, tenant, timeline] = /^\/v1\/tenant\/(\w+)\/timeline\/(\w+)$/.exec(request.path) ?? [];
      const reply = await server(request);
      if (origin !== url || timeline === undefined || time.nowMs % 1_000 >= attemptMs) return reply;
      hitCount++;
      return json({ msg: `Timeline ${tenant}/${timeline} creation is in progress` }, 500);
    },
  });
  const absent = new Set<number>();
  kubernetes.observers.add(({ object }) => object.status?.rescue?.absent.forEach((id: number) => absent.add(id)));
  await it.world.pass(120);
  expect(hitCount).toBeGreaterThan(0);
  return [...absent].sort((a, b) => a - b);
}

test("a compute's attempts to create a sealed timeline make no plan give up a safekeeper", () =>
  hour(TYPICAL, async (it) => expect(await absentWithAttemptsOf(400, it)).toEqual([])));

test('a creation that does not end is not taken for a missing replica', () =>
  hour(TYPICAL, async (it) => expect(await absentWithAttemptsOf(1_000, it)).toEqual([1])));
