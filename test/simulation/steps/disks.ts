import type { Actions } from './action.ts';

export const DISK_ACTIONS = {
  wipe(world, { safekeeper }) {
    world.wipe(safekeeper);
    return `safekeeper ${safekeeper.id} starts with an empty disk`;
  },

  wipeTwo(world, { safekeeper, pick }) {
    const other = pick(world.inService.filter((each) => each !== safekeeper));
    if (other === undefined) return;
    for (const each of [safekeeper, other]) world.wipe(each);
    return `safekeepers ${safekeeper.id} and ${other.id} start with empty disks`;
  },

  wipeAndRestore(world, { safekeeper }) {
    if (world.inService.length === 1) return;
    world.wipeAndRestore(safekeeper);
    return `safekeeper ${safekeeper.id} loses its disk, and restore runs`;
  },

  /** The reason for the fence. */
  async wipeAhead(world, { safekeeper, timeline }) {
    const { compute, computeList } = timeline;
    if (compute === undefined) return;
    compute.cutOffFrom = computeList.filter((id) => id !== safekeeper.id);
    await world.pass(3);
    compute.cutOffFrom = computeList;
    world.wipe(safekeeper);
    return `safekeeper ${safekeeper.id} alone gets WAL of ${timeline.name} and loses its disk; the compute is cut off`;
  },

  /** The reason for the witness bound, and for the choice of the donor. */
  async wipeWhileOneLags(world, { safekeeper, timeline, pick }) {
    const lagging = pick(timeline.members.filter((id) => id !== safekeeper.id));
    if (timeline.compute === undefined || lagging === undefined) return;
    timeline.compute.cutOffFrom = [lagging];
    await world.pass(5);
    timeline.compute = undefined;
    world.wipe(safekeeper);
    return `safekeeper ${lagging} misses the last commits of ${timeline.name}; ${safekeeper.id} loses its disk`;
  },

  /** The reason for a term above all old votes. */
  wipeAfterVote(world, { safekeeper, timeline }) {
    const replica = safekeeper.replica(timeline);
    if (timeline.compute !== undefined || !safekeeper.process || !replica) return;
    // A candidate takes the next term after those of a quorum.
    const others = timeline.members.filter((id) => id !== safekeeper.id);
    if (!others.every((id) => world.neon.safekeeper(id).replica(timeline)?.term === replica.term)) return;
    timeline.promiseOf(safekeeper.id).term = ++replica.term;
    world.wipe(safekeeper);
    return `safekeeper ${safekeeper.id} alone votes for a compute of ${timeline.name}, and loses its disk`;
  },

  loseReplica(world, { safekeeper, timeline }) {
    if (!safekeeper.process || !safekeeper.lose(timeline)) return;
    world.restart(safekeeper);
    return `safekeeper ${safekeeper.id} starts without ${timeline.name}`;
  },

  storm(world) {
    const running = world.inService.filter(({ process }) => process !== undefined);
    const losses = world.neon.liveTimelines.flatMap((timeline, index) => {
      const safekeeper = running[index];
      if (!safekeeper?.lose(timeline)) return [];
      world.restart(safekeeper);
      return `safekeeper ${safekeeper.id} starts without ${timeline.name}`;
    });
    return losses.join(', ') || undefined;
  },

  damageWal(world, { safekeeper, timeline }) {
    const replica = safekeeper.replica(timeline);
    if (!safekeeper.process || !replica || replica.commit <= (replica.start ?? 0)) return;
    replica.damage ??= { atMs: world.time.nowMs, position: replica.commit };
    return `safekeeper ${safekeeper.id} loses WAL files of ${timeline.name}`;
  },

  corruptControlFile(world, { safekeeper, timeline, pick }) {
    const replica = safekeeper.replica(timeline);
    if (!safekeeper.process || !replica) return;
    replica.isCorrupt = true;
    const isCrash = world.protection !== undefined && pick([true, false]);
    if (isCrash) world.restartContainer(safekeeper);
    else world.restart(safekeeper);
    return `safekeeper ${safekeeper.id} starts${isCrash ? ' in its pod' : ''}, and cannot load ${timeline.name}`;
  },

  backUp(world) {
    world.backUp();
    return 'all volumes are backed up';
  },

  rollBack(world, { safekeeper }) {
    world.rollBack(safekeeper);
    return `safekeeper ${safekeeper.id} starts from its backup`;
  },

  rollBackAll(world) {
    for (const safekeeper of world.inService) world.rollBack(safekeeper);
    return 'all safekeepers start from their backups';
  },
} satisfies Actions;
