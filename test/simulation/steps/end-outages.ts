import type { World } from '../world.ts';
import { bringBack } from './outages.ts';

/** Everything runs and is reachable again, but for scrapped nodes. What has happened to the data stays. */
export function endOutages(world: World): void {
  const { neon, operator, nodes, pageserver } = world;
  world.kubernetes.isUp = true;
  world.kubernetes.refusesWrites = false;
  world.storageController.isUp = true;
  if (pageserver) Object.assign(pageserver, { isDown: false, takesNoWal: false });
  for (const node of nodes?.down ?? []) nodes!.bringBack(node);
  if (!world.setup.cordonsStay) for (const node of nodes?.names ?? []) nodes!.cordon(node, false);
  Object.assign(world.network.faults, { lost: 0, late: 0 });
  Object.assign(world.clockErrorsMs, { operator: 0, restore: 0 });
  world.resources.edit({ paused: false, auth: null, recovery: { mode: 'Automatic' } });
  world.protection?.controller.stopped.clear();
  for (const safekeeper of world.inService) bringBack(world, safekeeper);
  for (const { compute } of neon.timelines) if (compute) Object.assign(compute, { cutOffFrom: [], delayedTo: [] });
  for (const timeline of neon.timelines)
    if (world.resources.objectOf(timeline)?.spec.paused) world.resources.editObject(timeline, { paused: false });
  world.rival.kill();
  if (!operator.isRunning) operator.start();
}

/** Whether something is left in the way that may take a person, even for what otherwise heals by itself. */
export function hasLastingObstacle({ nodes, protection, resources, inService, setup }: World): boolean {
  const isOut = (node: string) => nodes!.scrapped.has(node) || nodes!.isCordoned(node);
  return (
    inService.some((each) => nodes && isOut(nodes.hostOf(each))) ||
    protection?.obstacles.exceedsQuota === true ||
    resources.spec.recovery?.fencing === 'Never' ||
    setup.volume !== 'Claim'
  );
}
