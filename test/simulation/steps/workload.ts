import { isMajority } from '../neon/membership.ts';
import type { Actions } from './action.ts';

const TIMELINES_MAX = 6;

/** What computes and the control plane do. The last timeline is never deleted. */
export const WORKLOAD_ACTIONS = {
  compute({ neon }, { timeline }) {
    if (timeline.compute) timeline.compute = undefined;
    else neon.startCompute(timeline);
    return `the compute of ${timeline.name} ${timeline.compute ? 'starts' : 'stops'}`;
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
  async branch(world, { safekeeper, pick }) {
    const { neon } = world;
    const members = world.placement(safekeeper.id);
    if (neon.timelines.length === TIMELINES_MAX || !isMajority(members, neon.isReachable)) return;
    const timeline = neon.createTimeline(members);
    neon.startCompute(timeline);
    await world.pass(pick([3, 45]));
    if (pick([true, false])) timeline.compute = undefined;
    return `${timeline.name} was created on ${members.join()}, and ${timeline.compute ? 'is' : 'was'} written to`;
  },

  delete({ neon }, { timeline }) {
    if (neon.liveTimelines.length === 1) return;
    neon.deleteTimeline(timeline, [...timeline.members, ...timeline.computeList]);
    return `${timeline.name} is deleted`;
  },

  /** By a control plane for which a majority is enough. */
  deleteWithLeftover({ neon }, { timeline, safekeeper }) {
    const told = timeline.members.filter((id) => id !== safekeeper.id && neon.isReachable(id));
    if (neon.liveTimelines.length === 1 || !isMajority(timeline.members, (id) => told.includes(id))) return;
    neon.deleteTimeline(timeline, told);
    return `${timeline.name} is deleted, but only on ${told.join()}`;
  },

  /** By a control plane that crashes after the first safekeeper. */
  beginDeletion({ neon }, { timeline, pick }) {
    const first = pick(timeline.members.filter(neon.isReachable));
    if (neon.liveTimelines.length === 1 || first === undefined) return;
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
