import type { Safekeeper } from '../neon/safekeeper.ts';
import type { World } from '../world.ts';
import type { Actions, Target } from './action.ts';
import { shuffle } from './machines.ts';

export const SHUTDOWN_ACTIONS = {
  /** The whole cluster is stopped in order and started again, so every pod is a new one, and often comes before the operator. */
  async coldStart(world, { safekeeper, pick }) {
    const { neon, operator, pageserver } = world;
    const busy = neon.liveTimelines.filter(({ compute }) => compute);
    const [first, ...others] = shuffle(world.inService, pick);
    const goesFirst = pick([true, false]);
    if (goesFirst) operator.kill();
    stop(world, first!);
    await world.pass(pick([0, 15]));
    for (const timeline of busy) timeline.compute = undefined;
    if (pageserver?.isDown === false) Object.assign(pageserver, { isDown: true }).crash();
    for (const each of others) stop(world, each);
    await world.pass(pick([0, 10]));
    operator.kill();
    neon.emit('fault');
    await world.pass(pick([30, 120]));
    const disk = pick(['empty', 'empty', 'intact']);
    const returns = await startAll(world, pick, disk === 'empty' ? safekeeper : undefined, () => {
      if (pageserver?.isDown) pageserver.start();
      for (const timeline of busy) if (timeline.compute === undefined) neon.startCompute(timeline);
    });
    return `all is stopped in order, safekeeper ${first!.id} first; disk ${safekeeper.id} is ${disk}; back are ${returns}`;
  },

  /** No init container runs then. */
  wipeUnderPod(world, { safekeeper }) {
    if (!safekeeper.process) return;
    world.wipeUnderPod(safekeeper);
    return `the disk of safekeeper ${safekeeper.id} is wiped under its running pod`;
  },
} satisfies Actions;

function stop(world: World, safekeeper: Safekeeper): void {
  world.protection?.controller.stopped.add(safekeeper);
  world.deletePod(safekeeper);
}

async function startAll(world: World, pick: Target['pick'], wiped: Safekeeper | undefined, startOthers: () => void) {
  const { operator, protection } = world;
  const start = (each: Safekeeper) => {
    protection?.controller.stopped.delete(each);
    world.restart(each, each === wiped ? new Map() : each.disk);
  };
  const late = pick(world.inService);
  const parts = [
    { name: `all but safekeeper ${late.id}`, start: () => world.inService.filter((each) => each !== late).map(start) },
    { name: 'pageserver and computes', start: startOthers },
    ...shuffle(
      [
        { name: `safekeeper ${late.id}`, start: () => start(late) },
        { name: 'the operator', start: () => operator.isRunning || operator.start() },
      ],
      pick,
    ),
  ];
  const returns: string[] = [];
  for (const [at, part] of parts.entries()) {
    const seconds = at < 2 ? 0 : pick([0, 20, 60, 200]);
    await world.pass(seconds);
    world.trace?.(`>>> back: ${part.name}`);
    world.neon.emit('fault');
    part.start();
    returns.push(`after ${seconds} s ${part.name}`);
  }
  return returns.join(', ');
}
