import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Actions } from './action.ts';

const SAFEKEEPERS_MAX = 7;

/** Gives the computes of timelines without generations their new list, once every member has a replica. */
export function updateComputeLists(world: World): string | undefined {
  const due = needingNewList(world);
  for (const timeline of due) world.neon.setComputeList(timeline, timeline.members);
  return due.length > 0 ? 'computes get their new lists' : undefined;
}

export function needingNewList({ neon, setup }: World): Timeline[] {
  if (setup.generations !== 'None') return [];
  return neon.liveTimelines
    .filter(({ members, computeList }) => members.join() !== computeList.join())
    .filter((timeline) => timeline.members.every((id) => neon.safekeeper(id).replica(timeline)));
}

export const MEMBER_ACTIONS = {
  updateComputeLists,

  scaleUp(world) {
    return canGrow(world) ? `safekeeper ${world.addSafekeeper().id} is added` : undefined;
  },

  replace(world, { safekeeper }) {
    const { resources, setup, neon } = world;
    const isPossible = setup.generations === 'None' ? setup.safekeepers >= 3 : canMigrate(world);
    if (!isPossible || !canGrow(world) || isMoving(world, safekeeper.id)) return;
    const by = world.addSafekeeper().id;
    world.deletePod(safekeeper);
    world.retired.add(safekeeper.id);
    if (setup.generations === 'None') for (const timeline of neon.liveTimelines) handOver(timeline, safekeeper.id, by);
    resources.edit({ replace: [...(resources.spec.replace ?? []), { safekeeper: safekeeper.id, by }] });
    return `safekeeper ${safekeeper.id} is gone for good, and replaced by ${by}`;
  },

  /** Computes with the old list use it again, so there must be no copy to its successor any more. */
  replacedReturns(world, { pick }) {
    const { neon, setup } = world;
    const move = pick(world.moves);
    if (setup.generations !== 'None' || move === undefined) return;
    updateComputeLists(world);
    world.restart(neon.safekeeper(move.from));
    return `safekeeper ${move.from}, which was replaced, runs again`;
  },

  /** The last step of docs/guides/replacing.md. */
  finishReplacement(world) {
    const { neon, resources } = world;
    const old = (resources.spec.replace ?? []).map(({ safekeeper }) => neon.safekeeper(safekeeper));
    const isUsed = old.some(
      ({ id, process }) => process || neon.liveTimelines.some((each) => each.computeList.includes(id)),
    );
    if (old.length === 0 || isUsed || world.setup.source === 'Pods') return;
    for (const timeline of neon.liveTimelines) {
      if (resources.objectOf(timeline)?.spec.members) resources.editObject(timeline, { members: timeline.members });
    }
    for (const safekeeper of old) world.setListed(safekeeper, false);
    resources.edit({ replace: null });
    return 'the replaced safekeepers are removed from the spec';
  },

  drain(world, { safekeeper }) {
    if (world.resources.spec.drain) {
      world.resources.edit({ drain: null });
      return 'the drain is undone';
    }
    if (!canMigrate(world) || !canGrow(world) || isMoving(world, safekeeper.id)) return;
    const to = world.addSafekeeper().id;
    world.resources.edit({ drain: [{ safekeeper: safekeeper.id, to }] });
    return `safekeeper ${safekeeper.id} is drained to ${to}`;
  },

  migrate(world, { timeline, pick }) {
    if (!canMigrate(world) || !canMove(world, timeline)) return;
    const [from, to] = [pick(timeline.members), spareFor(world, timeline)];
    void world.storageController.move(
      timeline,
      timeline.members.map((id) => (id === from ? to : id)),
    );
    return `somebody migrates ${timeline.name} from ${from} to ${to}`;
  },

  /** Without generations. The old replica stays where it is, and so does `spec.members`. */
  moveByHand(world, { timeline, pick }) {
    const { neon, setup } = world;
    if (setup.generations !== 'None' || !canMove(world, timeline)) return;
    const [from, to] = [pick(timeline.members), spareFor(world, timeline)];
    neon.safekeeper(to).install(timeline, { ...neon.safekeeper(from).replica(timeline)! });
    handOver(timeline, from, to);
    neon.setComputeList(timeline, timeline.members);
    return `${timeline.name} is moved from ${from} to ${to} by hand`;
  },

  /** A mistake: the list is edited, where `replace` was needed. */
  exchange(world, { safekeeper }) {
    if (world.setup.source === 'Pods' || !canGrow(world) || world.moves.length + world.unlisted.size > 0) return;
    safekeeper.stop();
    world.unlisted.add(safekeeper.id);
    return `safekeeper ${safekeeper.id} stops, and is exchanged for ${world.addSafekeeper().id} in the list`;
  },
} satisfies Actions;

function canGrow({ neon, nodes }: World): boolean {
  return nodes === undefined && neon.safekeepers.length < SAFEKEEPERS_MAX;
}

function canMigrate({ setup }: World): boolean {
  return setup.storageController && setup.generations === 'Everywhere' && setup.safekeepers >= 3;
}

function isMoving({ moves }: World, id: number): boolean {
  return moves.some(({ from, to }) => id === from || id === to);
}

/** People move a timeline while it is healthy, and nothing else moves. */
function canMove(world: World, timeline: Timeline): boolean {
  const isHealthy = timeline.members.every((id) => world.neon.isReachable(id) && world.isIntact(timeline, id));
  return isHealthy && timeline.members.length >= 3 && world.moves.length === 0 && canGrow(world);
}

function spareFor(world: World, timeline: Timeline): number {
  const spare = world.inService.find(({ isReachable, disk }) => isReachable && !disk.has(timeline));
  return (spare ?? world.addSafekeeper()).id;
}

/** The successor takes the place of a member, and has to keep its promises. */
export function handOver(timeline: Timeline, from: number, to: number): void {
  if (!timeline.members.includes(from)) return;
  timeline.membership = { generation: 0, members: timeline.members.map((id) => (id === from ? to : id)) };
  timeline.promises.set(to, { ...timeline.promiseOf(from) });
}
