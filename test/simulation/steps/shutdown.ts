import type { Safekeeper } from '../neon/safekeeper.ts';
import type { World } from '../world.ts';
import type { Actions, Target } from './action.ts';
import { shuffle } from './machines.ts';

export const SHUTDOWN_ACTIONS = {
  /** The whole cluster is stopped in order and started again, so every pod is a new one, and often comes before the operator. */
  async coldStart(world, { safekeeper, pick }) {
    const [first, ...others] = shuffle(world.inService, pick);
    const startOthers = await stopAll(world, pick, first!, others, [0, 15]);
    const disk = pick(['empty', 'empty', 'intact']);
    const wiped = disk === 'empty' ? safekeeper : undefined;
    const returns = await startAll(world, pick, wiped, pick(world.inService), startOthers);
    return `all is stopped in order, safekeeper ${first!.id} first; disk ${safekeeper.id} is ${disk}; back are ${returns}`;
  },

  /** The same in the worst order: of those that have the last commits one loses its disk, and one comes late. */
  async coldStartWithoutLastCommits(world, { pick }) {
    const [first, ...others] = shuffle(world.inService, pick);
    const [wiped, late] = others;
    if (late === undefined) return;
    const startOthers = await stopAll(world, pick, first!, others, [5, 15, 40]);
    const returns = await startAll(world, pick, wiped, late, startOthers);
    return `all is stopped in order, safekeeper ${first!.id} first; disk ${wiped!.id} is empty; back are ${returns}`;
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

/** Computes write for one of `leadsS` after the first safekeeper has stopped. Returns what starts them and the pageserver again. */
async function stopAll(
  world: World,
  pick: Target['pick'],
  first: Safekeeper,
  others: readonly Safekeeper[],
  leadsS: readonly number[],
) {
  const { neon, operator, pageserver } = world;
  const busy = neon.liveTimelines.filter(({ compute }) => compute);
  if (pick([true, false])) operator.kill();
  stop(world, first);
  await world.pass(pick(leadsS));
  for (const timeline of busy) timeline.compute = undefined;
  if (pageserver?.isDown === false) Object.assign(pageserver, { isDown: true }).crash();
  for (const each of others) stop(world, each);
  await world.pass(pick([0, 10]));
  operator.kill();
  neon.emit('fault');
  await world.pass(pick([30, 120]));
  return () => {
    if (pageserver?.isDown) pageserver.start();
    for (const timeline of busy) if (timeline.compute === undefined) neon.startCompute(timeline);
  };
}

async function startAll(
  world: World,
  pick: Target['pick'],
  wiped: Safekeeper | undefined,
  late: Safekeeper,
  startOthers: () => void,
) {
  const { operator, protection } = world;
  const start = (each: Safekeeper) => {
    protection?.controller.stopped.delete(each);
    world.restart(each, each === wiped ? new Map() : each.disk);
  };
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
