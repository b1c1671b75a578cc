import type { World } from '../world.ts';
import type { Actions } from './action.ts';

/** Faults that stay when the outages end. They need `nodes` in the set-up. */
export const LASTING_ACTIONS = {
  nodeDies({ nodes }, { safekeeper }) {
    nodes?.scrap(nodes.hostOf(safekeeper));
    return nodes && `${nodes.hostOf(safekeeper)} dies for good`;
  },

  /** After six minutes Kubernetes evicts their pods. */
  async twoNodesDie(world, { safekeeper, pick }) {
    const { nodes, inService } = world;
    if (nodes === undefined) return;
    const [first, second] = [
      nodes.hostOf(safekeeper),
      nodes.hostOf(pick(inService.filter((each) => each !== safekeeper))),
    ];
    const returnS = pick([60, 360, 360, undefined, undefined]);
    nodes.scrap(first);
    if (returnS === undefined) {
      nodes.scrap(second);
      return `${first} and ${second} die for good`;
    }
    nodes.fail(second, 'Off');
    world.neon.emit('fault');
    await world.pass(returnS);
    nodes.bringBack(second);
    return `${first} and ${second} have died, and ${second} is back after ${returnS} s`;
  },

  /** For each node: add a new one, drain the old one, and remove it. */
  async upgradePool(world) {
    const { nodes, protection, resources, kubernetes } = world;
    if (nodes === undefined || !kubernetes.isUp) return;
    for (const safekeeper of world.inService) {
      const old = nodes.hostOf(safekeeper);
      nodes.add(`${old}-upgraded`);
      nodes.cordon(old);
      await world.within(200, () => resources.allowsStop);
      if (!(await protection!.drain(safekeeper))) return `the upgrade of the nodes stops at ${old}`;
      await world.pass(10);
      nodes.scrap(old);
      nodes.deleteObject(old);
      world.neon.emit('fault');
    }
    return 'all nodes have been drained and replaced';
  },

  lowerQuota({ nodes, protection }) {
    if (nodes === undefined) return;
    protection!.obstacles.exceedsQuota = true;
    return 'a quota admits no new pod';
  },
} satisfies Actions;

/** Wipes Neon on purpose. Its scripts have fixed ids, and create each timeline again once it is forgotten and has no seal. */
export function startOver(world: World): void {
  const { neon, inService, resources } = world;
  for (const timeline of neon.liveTimelines) {
    neon.deleteTimeline(timeline, []);
    timeline.isWantedAgain = true;
  }
  for (const safekeeper of inService) world.deletePod(safekeeper);
  for (const safekeeper of inService) world.wipe(safekeeper);
  world.time.every(20_000, () => {
    for (const [at, old] of neon.timelines.entries()) {
      const isFree = inService.every(({ isReachable, seals }) => isReachable && !seals.has(old));
      if (old.isWantedAgain && isFree && !resources.objectOf(old)) neon.createTimeline(old.members, at + 1);
    }
  });
}
