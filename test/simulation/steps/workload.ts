import { ROUND_S, STORE_S } from '../checks/record.ts';
import { isMajority } from '../neon/membership.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Actions } from './action.ts';

const TIMELINES_MAX = 6;

/** What computes and the control plane do. */
export const WORKLOAD_ACTIONS = {
  compute({ neon }, { timeline }) {
    if (timeline.compute) timeline.compute = undefined;
    else neon.startCompute(timeline);
    return `the compute of ${timeline.name} ${timeline.compute ? 'starts' : 'stops'}`;
  },

  async calm(world) {
    await world.pass(ROUND_S + STORE_S + 10);
    return 'the operator has had the time to read and store all';
  },

  burst(_world, { timeline }) {
    if (timeline.compute === undefined) return;
    for (let count = 0; count < 300; count++) timeline.compute?.advance();
    return `the compute of ${timeline.name} writes a segment`;
  },

  partitionCompute(_world, { timeline: { compute, name }, safekeeper }) {
    if (compute === undefined) return;
    compute.cutOffFrom = compute.cutOffFrom.length === 0 ? [safekeeper.id] : [];
    return `the compute of ${name} is cut off from [${compute.cutOffFrom.join()}]`;
  },

  create(world, { safekeeper }) {
    const { neon } = world;
    const members = world.placement(safekeeper.id);
    if (neon.timelines.length === TIMELINES_MAX || !isMajority(members, neon.isReachable)) return;
    return `${neon.createTimeline(members).name} is created on ${members.join()}`;
  },

  /** Only those that are reachable now get it, unless its compute runs on. */
  async branch(world, { safekeeper, timeline: ancestor, pick }) {
    const { neon, pageserver } = world;
    if (pageserver?.isDown || pageserver?.cannotServe(ancestor)) return;
    const members = world.placement(safekeeper.id);
    if (neon.timelines.length === TIMELINES_MAX || !isMajority(members, neon.isReachable)) return;
    const timeline = neon.createTimeline(members);
    pageserver?.branch(timeline, ancestor);
    neon.startCompute(timeline);
    await world.pass(pick([3, 45]));
    if (pick([true, false])) timeline.compute = undefined;
    return `${timeline.name} has branched off ${ancestor.name} on ${members.join()}, and ${timeline.compute ? 'is' : 'was'} written to`;
  },

  delete(world, { timeline }) {
    const { neon } = world;
    if (!mayDelete(world, timeline)) return;
    neon.deleteTimeline(timeline, [...timeline.members, ...timeline.computeList]);
    return `${timeline.name} is deleted`;
  },

  /** By a control plane for which a majority is enough. */
  deleteWithLeftover(world, { timeline, safekeeper }) {
    const { neon } = world;
    const told = timeline.members.filter((id) => id !== safekeeper.id && neon.isReachable(id));
    if (!mayDelete(world, timeline) || !isMajority(timeline.members, (id) => told.includes(id))) return;
    neon.deleteTimeline(timeline, told);
    return `${timeline.name} is deleted, but only on ${told.join()}`;
  },

  /** By a control plane that crashes after the first safekeeper. */
  beginDeletion(world, { timeline, pick }) {
    const { neon } = world;
    const first = pick(timeline.members.filter(neon.isReachable));
    if (!mayDelete(world, timeline) || first === undefined) return;
    neon.deleteTimeline(timeline, [first]);
    return `${timeline.name} is deleted, but only on ${first}`;
  },

  expireTombstones({ neon }) {
    for (const { process } of neon.safekeepers) process?.tombstones.clear();
    return 'the safekeepers forget deletions';
  },

  detachTenant({ storageController, setup }) {
    if (!setup.storageController) return;
    storageController.isTenantDetached = !storageController.isTenantDetached;
    return `the tenant is ${storageController.isTenantDetached ? 'detached' : 'attached'}`;
  },
} satisfies Actions;

/** Never the last timeline, and none that has branches. */
function mayDelete({ neon, pageserver }: World, timeline: Timeline): boolean {
  const others = neon.liveTimelines.filter((each) => each !== timeline);
  return others.length > 0 && !others.some((each) => pageserver?.lineOf(each).includes(timeline));
}
