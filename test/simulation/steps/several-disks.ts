import { ROUND_S, STORE_S } from '../checks/record.ts';
import type { Safekeeper } from '../neon/safekeeper.ts';
import type { World } from '../world.ts';
import type { Actions, Target } from './action.ts';
import { shuffle } from './machines.ts';
import { bringBack } from './outages.ts';

/** Until `restore` has given up waiting for a peer. */
const START_S = 150;

/** Faults on several members at once, each of which would be harmless alone. */
export const SEVERAL_DISK_ACTIONS = {
  async wipeWhileOneIsAway(world, target) {
    const { timeline, pick } = target;
    const [away, ...others] = membersOf(world, target);
    if (away === undefined) return;
    timeline.compute = undefined;
    const leave = pick([() => (away.partition = 'All'), () => world.deletePod(away)]);
    const leavesFirst = pick([true, false, false, false]);
    if (leavesFirst) leave();
    for (const each of others) {
      world.wipe(each);
      world.neon.emit('fault');
      await world.pass(pick([0, 0, 10]));
    }
    await world.within(START_S, () => others.every(({ process }) => process));
    if (!leavesFirst) leave();
    world.neon.emit('fault');
    world.neon.startCompute(timeline);
    await world.pass(pick([5, 20]));
    if (pick([true, true, false])) bringBack(world, away);
    return `a compute of ${timeline.name} has started while ${away.id} was away and the others had empty disks`;
  },

  /** What one member has missed, a second one forgets, which the operator may not have reached meanwhile. Neither is behind what all of them had. */
  async rollBackBesideLaggard(world, target) {
    const { timeline, pick } = target;
    const [laggard, old, ...others] = membersOf(world, target);
    if (laggard === undefined || old === undefined) return;
    if (timeline.compute === undefined) world.neon.startCompute(timeline);
    await world.pass(5);
    world.deletePod(laggard);
    const isUnread = pick([true, true, true, false]) && old.partition === 'None';
    if (isUnread) old.partition = 'Http';
    world.neon.emit('fault');
    await world.pass(pick([0, 10]));
    world.backUp();
    await world.pass(ROUND_S + STORE_S + pick([10, 40]));
    timeline.compute = undefined;
    const restartsOperator = pick([true, false]) && world.operator.isRunning;
    if (restartsOperator) world.operator.kill();
    const fate = pick(['empty', 'empty', 'empty', 'old', 'intact']);
    for (const each of [old, ...others]) world.deletePod(each);
    if (isUnread) old.partition = 'None';
    world.restart(laggard);
    world.rollBack(old);
    for (const each of others) {
      if (fate === 'old') world.rollBack(each);
      else world.restart(each, fate === 'empty' ? new Map() : each.disk);
    }
    if (restartsOperator) world.operator.start();
    return `safekeeper ${laggard.id} is back after minutes, ${old.id} starts from its backup, and the other disks are ${fate}`;
  },

  /** As by a script that frees disk space. Pods restart before anybody has noticed. */
  async damageSeveral(world, target) {
    const { timeline, pick } = target;
    const members = membersOf(world, target);
    const struck = members.slice(0, pick([2, 2, members.length])).filter((each) => {
      const replica = each.replica(timeline);
      if (!each.process || !replica || replica.commit <= (replica.start ?? 0)) return false;
      replica.damage ??= { atMs: world.time.nowMs, position: replica.commit };
      return true;
    });
    if (struck.length === 0) return;
    world.neon.emit('fault');
    const restarted = struck.slice(0, pick([1, struck.length]));
    for (const each of restarted) {
      await world.pass(pick([1, 40]));
      world.restart(each);
      await world.within(START_S, () => each.process !== undefined);
    }
    return `safekeepers ${idsOf(struck)} have lost WAL files of ${timeline.name}, and ${idsOf(restarted)} have restarted`;
  },

  /** After a power cut the kubelets start the containers again, in the same pods. */
  corruptSeveral(world, { pick }) {
    const running = shuffle(world.inService, pick).filter(({ process }) => process);
    const timelines = shuffle(world.neon.liveTimelines, pick);
    const losses = running.slice(0, pick([2, 2, 3])).flatMap((safekeeper, at) => {
      const timeline = timelines[at];
      const replica = timeline && safekeeper.replica(timeline);
      if (!timeline || !replica) return [];
      replica.isCorrupt = true;
      world.restartContainer(safekeeper);
      return `safekeeper ${safekeeper.id} starts in its pod, and cannot load ${timeline.name}`;
    });
    return losses.join('; ') || undefined;
  },
} satisfies Actions;

/** In random order; none unless all are in service. */
function membersOf({ inService }: World, { timeline, pick }: Target): Safekeeper[] {
  const members = inService.filter(({ id }) => timeline.members.includes(id));
  return members.length === timeline.members.length ? shuffle(members, pick) : [];
}

function idsOf(safekeepers: readonly Safekeeper[]): string {
  return safekeepers.map(({ id }) => id).join();
}
