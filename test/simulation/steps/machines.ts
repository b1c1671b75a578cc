import type { Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Actions, Target } from './action.ts';

/** What a disk has afterwards: nothing, the last backup, all but the last seconds, or either of the first two. */
type Fate = 'empty' | 'old' | 'recent' | 'mixed';

/** Something that has died with a machine. */
interface Victim {
  readonly name: string;
  readonly start: () => void;
  /** Whether it tends to return late, like the operator, which waits for its lease. */
  readonly isSlow?: boolean;
}

/** Machines die with all that runs on them, and close no socket. */
export const MACHINE_ACTIONS = {
  machineFails: (world, { pick }) =>
    failAtOnce(
      world,
      pick,
      pick(['empty', 'empty', 'empty', 'old', 'old', 'recent', 'mixed']),
      pick([true, false, false, false]),
    ),

  /** Some disks had not written what they had confirmed. */
  powerFails: (world, { pick }) => failAtOnce(world, pick, 'recent', true),

  computeMachineDies({ neon }, { timeline, pick }) {
    if (timeline.compute === undefined) return;
    neon.killComputeSilently(timeline);
    if (pick([true, false])) neon.startCompute(timeline);
    return `the machine of ${timeline.name}'s compute dies${timeline.compute ? ', and another compute starts' : ''}`;
  },

  async machineDies(world, { safekeeper, timeline, pick }) {
    await killMachine(world, [safekeeper], pick);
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
    await killMachine(world, others, pick);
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
  async rollBackAllLater(world, { pick }) {
    world.backUp();
    await world.pass(170);
    for (const safekeeper of world.inService) world.deletePod(safekeeper);
    const neighbours = killNeighbours(world, pick, pick([true, false]));
    for (const { start } of neighbours) start();
    for (const safekeeper of world.inService) world.rollBack(safekeeper);
    return ['all safekeepers start from backups of three minutes ago', ...neighbours.map(({ name }) => name)].join(
      ', with ',
    );
  },
} satisfies Actions;

export const BULK_LOAD_ACTIONS = {
  /** The safekeepers that are spared may lag by segments, which only remote storage and the computes have besides. */
  machineFailsInBulkLoad: (world, { pick }) =>
    failAtOnce(world, pick, pick(['empty', 'empty', 'empty', 'old', 'mixed']), pick([true, false]), pick([300, 700])),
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

/** Any parts die at once. Some safekeepers return on other disks, and all parts in any order. */
async function failAtOnce(
  world: World,
  pick: Target['pick'],
  fate: Fate,
  takesAll: boolean,
  bulkRecords = 0,
): Promise<string> {
  const all = shuffle(world.inService, pick);
  const majority = (all.length >> 1) + 1;
  const struck = all.slice(0, pick([1, majority, majority, majority, all.length, all.length]));
  const spared = all.slice(struck.length);
  if (fate === 'recent') world.backUp();
  const lagging = pick([[], spared.map(({ id }) => id)]);
  const computes = world.neon.liveTimelines.flatMap(({ compute }) => compute ?? []);
  if (fate === 'recent') await world.pass(pick([3, 10]));
  for (const compute of computes) compute.delayedTo = lagging;
  for (let count = 0; count < bulkRecords; count++) world.neon.advance();
  await world.pass(pick([2, 5]));
  const victims = killNeighbours(world, pick, takesAll);
  for (const compute of computes) compute.delayedTo = [];
  const kill = (group: readonly Safekeeper[], disks: string, start: (each: Safekeeper) => void) => {
    for (const each of group) world.deletePod(each);
    const name = `safekeepers ${group.map(({ id }) => id).join()} with ${disks} disks`;
    if (group.length > 0) victims.push({ name, start: () => group.forEach(start), isSlow: group === spared });
  };
  const isEmpty = () => fate === 'empty' || (fate === 'mixed' && pick([true, false]));
  kill(struck, fate, (each) => (isEmpty() ? world.wipe(each) : world.rollBack(each)));
  kill(takesAll ? spared : pick([[], [], spared]), 'their', (each) => world.restart(each));
  const returns: string[] = [];
  const late = shuffle(victims, pick).filter(({ isSlow }) => pick([true, false, isSlow, isSlow]));
  const early = shuffle(victims, pick).filter((each) => !late.includes(each));
  for (const { name, start } of [...early, ...late]) {
    const seconds = pick(name === late[0]?.name ? [20, 45] : [0, 0, 3, 15]);
    world.neon.emit('fault');
    await world.pass(seconds);
    world.trace?.(`>>> back: ${name}`);
    start();
    returns.push(`after ${seconds} s ${name}`);
  }
  return `a machine has died${lagging.length > 0 ? ` while ${lagging.join()} lagged` : ''}; back are ${returns.join(', ')}`;
}

/** The operator, the pageserver and the computes may each have run on the machine. */
export function killNeighbours(world: World, pick: Target['pick'], takesAll = false): Victim[] {
  const { operator, pageserver, neon } = world;
  const victims: Victim[] = [];
  if (pick([true, takesAll, takesAll]) && operator.isRunning) {
    operator.kill();
    victims.push({ name: 'the operator', start: () => operator.isRunning || operator.start(), isSlow: true });
  }
  if (pick([true, takesAll, takesAll]) && pageserver?.isDown === false) {
    pageserver.isDown = true;
    pageserver.crash();
    victims.push({ name: 'the pageserver', start: () => pageserver.isDown && pageserver.start() });
  }
  const successors = pick([...(takesAll ? [] : [undefined, undefined]), 'no', 'waiting', 'new']);
  const busy = successors === undefined ? [] : neon.liveTimelines.filter(({ compute }) => compute);
  const start = () => busy.forEach((each) => successors === 'no' || each.compute || neon.startCompute(each));
  for (const timeline of busy) neon.killComputeSilently(timeline);
  if (successors === 'waiting') start();
  if (busy.length > 0) victims.push({ name: `${successors} computes`, start });
  return victims;
}

async function killMachine(world: World, safekeepers: readonly Safekeeper[], pick: Target['pick']): Promise<void> {
  for (const timeline of world.neon.liveTimelines) if (timeline.compute) world.neon.killComputeSilently(timeline);
  const neighbours = killNeighbours(world, pick);
  for (const each of safekeepers) world.deletePod(each);
  world.neon.emit('fault');
  await world.pass(pick([0, 20]));
  for (const { start } of neighbours) start();
  for (const each of safekeepers) world.wipe(each);
}

export function shuffle<Item>(items: readonly Item[], pick: Target['pick']): Item[] {
  const left = [...items];
  return items.flatMap(() => left.splice(left.indexOf(pick(left)), 1));
}
