import { expect, test } from 'vitest';
import { scenario } from './play.ts';
import type { World } from './world.ts';

// A majority of the disks is lost. "A compute's survivor" in docs/internals/recovery.md must tell the compute from the broker.

/** Each safekeeper sleeps for a second after it has published its horizon, and all take that `delayMs` later. */
function addBroker({ neon, time }: World, delayMs: number): void {
  const timeline = neon.timelines[0]!;
  for (const sender of neon.safekeepers) {
    const publish = () => {
      const horizon = sender.process && sender.replica(timeline)?.horizon;
      if (horizon === undefined) return;
      time.after(delayMs, () => {
        for (const replica of neon.safekeepers.flatMap((each) => (each.process && each.replica(timeline)) || [])) {
          replica.horizon = Math.max(replica.horizon, horizon);
          delete replica.savedHorizon;
        }
      });
    };
    time.after(500 * (sender.id - 1), () => time.every(1_001, publish));
  }
}

/** `script` runs before the loss. Returns how many lost members have a replica `seconds` after they have started again. */
async function loseMajority(
  members: 3 | 5,
  seconds: number,
  script: (world: World, survivors: number[]) => Promise<void>,
) {
  let restored = 0;
  await scenario(
    { isProtected: true, source: 'Pods', timelines: 1, busy: 1, safekeepers: members, members },
    async (world) => {
      const timeline = world.neon.timelines[0]!;
      const [survivors, lost] = [world.inService.slice(0, members >> 1), world.inService.slice(members >> 1)];
      if (members === 5) world.resources.editObject(timeline, { members: timeline.members });
      await world.pass(70);
      await script(
        world,
        survivors.map(({ id }) => id),
      );
      for (const each of lost) world.deletePod(each);
      await world.pass(5);
      for (const each of lost) world.wipe(each);
      await world.pass(seconds);
      restored = lost.filter((each) => each.replica(timeline) !== undefined).length;
    },
  );
  return restored;
}

test.each([
  [3, 990],
  [3, 20_000],
  [5, 400],
  [5, 4_000],
] as const)(
  '%i members and a broker that takes %i ms: nothing is copied for a dead compute',
  async (members, delayMs) => {
    const restored = await loseMajority(members, 120, async (world, survivors) => {
      const timeline = world.neon.timelines[0]!;
      addBroker(world, delayMs);
      timeline.compute!.delayedTo = survivors;
      await world.pass(3 + delayMs / 1_000);
      world.neon.killComputeSilently(timeline);
    });
    expect(restored).toBe(0);
  },
);

test('a new compute does not pass for the dead one whose connection is still open', async () => {
  const restored = await loseMajority(3, 120, async (world, survivors) => {
    const timeline = world.neon.timelines[0]!;
    addBroker(world, 4_000);
    timeline.compute!.delayedTo = survivors;
    await world.pass(3);
    world.neon.killComputeSilently(timeline);
    world.neon.startCompute(timeline);
  });
  expect(restored).toBe(0);
});

test.each([
  [3, 1],
  [3, 500],
  [3, 990],
  [3, 4_300],
  [5, 400],
] as const)('%i members heal under an idle compute, with a broker that takes %i ms', async (members, delayMs) => {
  const restored = await loseMajority(members, 60, async (world, survivors) => {
    const compute = world.neon.timelines[0]!.compute!;
    addBroker(world, delayMs);
    compute.uncommittedMax = 0;
    world.time.every(1_000, () => {
      compute.delayedTo = [];
      compute.advance();
      compute.delayedTo = survivors;
    });
    await world.pass(5);
  });
  expect(restored).toBe((members + 1) / 2);
});
