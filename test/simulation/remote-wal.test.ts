import { expect, test } from 'vitest';
import { type Hour, hour, TYPICAL } from './hour.ts';
import { PAGESERVER_URL } from './neon/pageserver.ts';

// The comparison of remote WAL with the pageserver's last commit is disturbed. That must not cost the remote WAL.

const ONE = { ...TYPICAL, timelines: 1 } as const;

/** Only remote storage has the WAL after the pageserver's upload. Returns the end of its whole segments. */
async function loseAllButUploads(it: Hour): Promise<number> {
  const [timeline] = it.timelines;
  it.pageserver.upload();
  const { uploaded } = it.pageserver.of(timeline!);
  expect(await it.world.within(300, () => timeline!.remoteEnd! > uploaded + 1)).toBe(true);
  await it.stopComputes();
  it.strike([1, 2, 3], 'Empty', () => it.pageserver.crash());
  await it.untilPlanned();
  return Math.floor(timeline!.remoteEnd!);
}

test.each([404, 429, 503])('the rescue waits while the pageserver responds %i about its last commit', (status) =>
  hour(ONE, async (it) => {
    const [timeline] = it.timelines;
    const remoteEnd = await loseAllButUploads(it);
    const refusing = {
      serve: async (request, server) =>
        request.path.endsWith('/get_timestamp_of_lsn') ? { status, text: '{}' } : server(request),
    };
    it.world.network.proxyOf = (origin) => (origin === PAGESERVER_URL ? refusing : undefined);
    it.decide();
    await it.world.pass(90);
    expect(it.entryOf(timeline!)).toMatchObject({ phase: 'Probing', problem: expect.stringContaining('last commit') });
    it.world.network.proxyOf = () => undefined;
    await it.untilSafe();
    expect(it.pageserver.of(timeline!).memory).toBe(remoteEnd);
  }),
);

test('the status names the failing request while restore cannot be told the last commit', () =>
  hour({ ...ONE, pageserver: true, remoteWal: true, partialUploadS: 5 }, async (it) => {
    const [timeline] = it.timelines;
    const remoteEnd = await loseAllButUploads(it);
    const failing = {
      serve: async (request, server) =>
        request.path.endsWith('/get_timestamp_of_lsn') ? { status: 500, text: '{}' } : server(request),
    };
    it.world.network.proxyOf = (origin) => (origin === PAGESERVER_URL ? failing : undefined);
    it.decide();
    await it.world.pass(300);
    expect(it.entryOf(timeline!)).toMatchObject({
      phase: 'Probing',
      problem: expect.stringContaining('get_timestamp_of_lsn fails'),
    });
    it.world.network.proxyOf = () => undefined;
    await it.untilSafe();
    expect(it.pageserver.of(timeline!).memory).toBeGreaterThanOrEqual(remoteEnd);
  }));

test("an operator that dies while a seed's start is lowered leaves that to the next one", () =>
  hour(ONE, async (it) => {
    const { world, timelines } = it;
    const remoteEnd = await loseAllButUploads(it);
    const isLowered = () => world.inService.some((each) => each.replica(timelines[0]!)?.patchedStart !== undefined);
    const die = () => isLowered() && (world.operator.stop(), world.network.observers.delete(die));
    world.network.observers.add(die);
    it.decide();
    await world.pass(60);
    expect(isLowered()).toBe(true);
    world.operator.start();
    await it.untilSafe();
    expect([isLowered(), it.pageserver.of(timelines[0]!).memory]).toEqual([false, remoteEnd]);
  }));

test('segments that one rescue has given up do not take the place of later commits in the next rescue', () =>
  hour(ONE, async (it) => {
    const { world, pageserver } = it;
    const [timeline] = it.timelines;
    const hiding = {
      serve: async (request, server) =>
        request.path.endsWith('/get_timestamp_of_lsn') ? { status: 200, text: '""' } : server(request),
    };
    world.network.proxyOf = (origin) => (origin === PAGESERVER_URL ? hiding : undefined);
    const remoteEnd = await loseAllButUploads(it);
    await it.decideUntilSafe();
    expect(pageserver.of(timeline!).memory).toBeLessThan(remoteEnd);

    world.network.proxyOf = () => undefined;
    await it.restartComputes(2);
    await it.stopComputes();
    await world.pass(120);
    it.strike([1, 2, 3], 'Empty', () => pageserver.crash());
    await it.untilPlanned();
    await it.decideUntilSafe();
    expect(pageserver.of(timeline!).memory).toBeLessThan(remoteEnd);
    expect(it.entryOf(timeline!)!.walLostBytes).toBeGreaterThan(0);
  }));

test.each(['intact', 'damaged'])('remote WAL is kept if the last replica is ahead of the pageserver, and %s', (state) =>
  hour(ONE, async (it) => {
    const { world, pageserver } = it;
    const [timeline] = it.timelines;
    world.operator.kill();
    await world.pass(3);
    // It forgets its commit position, so the pageserver cannot read the end of its WAL.
    world.deletePod(world.neon.safekeeper(3));
    const replica = world.neon.safekeeper(3).replica(timeline!)!;
    const { end } = replica.log;
    if (state === 'damaged') replica.damage = { atMs: world.time.nowMs, position: 2 };
    expect(await world.within(900, () => timeline!.remoteEnd! > end + 300)).toBe(true);
    await it.stopComputes();
    for (const each of world.inService) world.deletePod(each);
    pageserver.crash();
    world.operator.start();
    await world.pass(10);
    it.strike([1, 2]);
    await it.untilPlanned();
    expect(pageserver.of(timeline!).memory).toBeLessThan(end);
    // Damage shows only when the replica is to be copied, and then takes a second decision.
    await it.decideUntilSafe();
    expect(pageserver.of(timeline!).memory).toBe(Math.floor(timeline!.remoteEnd!));
  }),
);
