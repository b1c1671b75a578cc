import { annotations } from '../../../src/api/names.ts';
import { isUnderWay, rescueOf } from '../checks/truth.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Actions } from './action.ts';

/** A scan, the grace period, and a reading of the pageserver. */
const PLAN_S = 60;

/** They need `pageserver` in the set-up. */
export const RESCUE_ACTIONS = {
  async rescue(world, { pick }) {
    if (world.pageserver === undefined) return;
    const plans = await awaitPlans(world);
    return agreeTo(world, pick([plans, plans, plans.slice(0, 1)]));
  },

  cancelRescue(world, { pick }) {
    const timeline = pick(world.neon.liveTimelines.filter((each) => isUnderWay(rescueOf(world, each))));
    if (timeline === undefined) return;
    world.resources.annotate(timeline, annotations.rescue, `${rescueOf(world, timeline)!.id} cancel`);
    return `a person cancels the rescue of ${timeline.name}`;
  },

  pageserverUploads({ pageserver }) {
    if (pageserver?.isDown !== false) return;
    pageserver.upload();
    return 'the pageserver uploads';
  },

  pageserverCrashes({ pageserver }) {
    pageserver?.crash();
    return pageserver && 'the pageserver restarts from its upload';
  },

  pageserverOutage({ pageserver }, { pick }) {
    if (pageserver === undefined) return;
    const what = pick(['isDown', 'takesNoWal']);
    pageserver[what] = !pageserver[what];
    return `the pageserver ${pageserver.isDown ? 'is cut off' : pageserver.takesNoWal ? 'takes no WAL' : 'is back'}`;
  },
} satisfies Actions;

export async function awaitPlans(world: World): Promise<Timeline[]> {
  await world.pass(15);
  await world.within(PLAN_S, () => withPlans(world).length > 0 || world.resources.saysSafe);
  return withPlans(world);
}

/** Timelines whose plan waits for a person. */
export function withPlans(world: World): Timeline[] {
  return world.neon.liveTimelines.filter((each) => rescueOf(world, each)?.decision !== undefined);
}

/** As the runbook says, members that a plan gives up are stopped first. Nobody gives up one that is back. */
export function agreeTo(world: World, timelines: readonly Timeline[]): string | undefined {
  const { neon, resources } = world;
  const agreed = timelines.flatMap((timeline) => {
    const { decision, absent } = rescueOf(world, timeline)!;
    const isGiven = resources.objectOf(timeline)!.metadata.annotations?.[annotations.rescue] === decision;
    if (isGiven || absent.some((id) => neon.isReachable(id) && neon.safekeeper(id).replica(timeline))) return [];
    for (const id of absent) if (neon.safekeeper(id).partition !== 'None') neon.safekeeper(id).stop();
    resources.annotate(timeline, annotations.rescue, decision!);
    return timeline.name;
  });
  return agreed.length > 0 ? `a person agrees to the rescue of ${agreed.join()}` : undefined;
}
