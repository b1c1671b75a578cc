import type { Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Actions } from './action.ts';

/** Machines die with all that runs on them, and close no socket. */
export const MACHINE_ACTIONS = {
  computeMachineDies({ neon }, { timeline, pick }) {
    if (timeline.compute === undefined) return;
    neon.killComputeSilently(timeline);
    if (pick([true, false])) neon.startCompute(timeline);
    return `the machine of ${timeline.name}'s compute dies${timeline.compute ? ', and another compute starts' : ''}`;
  },

  async machineDies(world, { safekeeper, timeline, pick }) {
    await killMachine(world, [safekeeper], pick([0, 20]));
    if (pick([true, false])) world.neon.startCompute(timeline);
    return `the machine of safekeeper ${safekeeper.id} and of all computes has died, and its pod has a new disk`;
  },

  /** The reason for the heartbeat: the survivor lists the compute as streaming, and its commit position stands still. */
  async machineWithTwoDisksDies(world, { safekeeper, timeline, pick }) {
    const { compute } = timeline;
    const others = world.inService.filter((each) => each !== safekeeper && timeline.members.includes(each.id));
    if (compute === undefined || others.length !== 2) return;
    compute.delayedTo = [safekeeper.id];
    await world.pass(pick([2, 10]));
    await killMachine(world, others, pick([0, 20]));
    return `safekeeper ${safekeeper.id} lags; the machine of the others and of all computes has died, and they have new disks`;
  },

  /** The reason for terms in the record: the longest log is not the timeline's. */
  async longTailIsLeftBehind(world, { safekeeper, timeline }) {
    const { neon } = world;
    if (timeline.compute === undefined || !safekeeper.isReachable) return;
    await leaveTail(world, timeline, safekeeper);
    neon.startCompute(timeline);
    await world.pass(5);
    timeline.compute = undefined;
    world.restart(safekeeper);
    return `safekeeper ${safekeeper.id} has a long tail of ${timeline.name}, in whose place the others have committed less`;
  },

  /** Long enough for the operator to have read what is lost. */
  async rollBackAllLater(world) {
    world.backUp();
    await world.pass(170);
    for (const safekeeper of world.inService) world.deletePod(safekeeper);
    for (const safekeeper of world.inService) world.rollBack(safekeeper);
    return 'all safekeepers start from backups of three minutes ago';
  },
} satisfies Actions;

/** The compute writes to this safekeeper alone, and then their machine dies. */
export async function leaveTail(world: World, timeline: Timeline, safekeeper: Safekeeper): Promise<void> {
  const cutOffFrom = timeline.computeList.filter((id) => id !== safekeeper.id);
  Object.assign(timeline.compute!, { cutOffFrom, uncommittedMax: 400 });
  for (let count = 0; count < 400; count++) timeline.compute?.advance();
  await world.pass(1);
  world.neon.killComputeSilently(timeline);
  world.deletePod(safekeeper);
}

async function killMachine(world: World, safekeepers: readonly Safekeeper[], seconds: number): Promise<void> {
  for (const timeline of world.neon.liveTimelines) if (timeline.compute) world.neon.killComputeSilently(timeline);
  for (const each of safekeepers) world.deletePod(each);
  await world.pass(seconds);
  for (const each of safekeepers) world.wipe(each);
}
