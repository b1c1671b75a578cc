import { annotations } from '../../../src/api/names.ts';
import { hasEnoughWitnesses, hasGoneBack, hasPersonsObject, rescueOf, waitsForCompute } from '../checks/truth.ts';
import type { World } from '../world.ts';
import { withLostQuorum } from './decisions.ts';
import { bringBack } from './outages.ts';

/** Everything runs and is reachable again. What has happened to the data stays. */
export function endOutages(world: World): void {
  const { neon, operator, nodes, pageserver } = world;
  world.kubernetes.isUp = true;
  world.kubernetes.refusesWrites = false;
  world.storageController.isUp = true;
  if (pageserver) Object.assign(pageserver, { isDown: false, takesNoWal: false });
  for (const node of nodes?.down ?? []) nodes!.bringBack(node);
  for (const node of nodes?.names ?? []) nodes!.cordon(node, false);
  Object.assign(world.network.faults, { lost: 0, late: 0 });
  Object.assign(world.clockErrorsMs, { operator: 0, restore: 0 });
  world.resources.edit({ paused: false, auth: null, recovery: { mode: 'Automatic' } });
  for (const safekeeper of world.inService) bringBack(world, safekeeper);
  for (const { compute } of neon.timelines) if (compute) Object.assign(compute, { cutOffFrom: [], delayedTo: [] });
  for (const timeline of neon.timelines)
    if (world.resources.objectOf(timeline)?.spec.paused) world.resources.editObject(timeline, { paused: false });
  world.rival.kill();
  if (!operator.isRunning) operator.start();
}

/**
 * Does what docs/runbooks/troubleshooting.md leaves to a person, short of accepting a loss. Yields what it has done.
 */
export function* followAdvice(world: World): Generator<string> {
  const { neon, resources, retired, unlisted } = world;
  if (resources.status.state === 'StormBrake') {
    resources.edit({ recovery: { maxLost: '100%', maxUnavailable: '100%' } });
    yield 'releases the storm brake';
  }
  for (const safekeeper of neon.safekeepers) {
    const { id } = safekeeper;
    if (retired.has(id) && (safekeeper.process || world.isInitializing(safekeeper))) {
      world.deletePod(safekeeper);
      yield `stops safekeeper ${id}`;
    } else if (unlisted.has(id) && !retired.has(id)) {
      world.setListed(safekeeper, true);
      bringBack(world, safekeeper);
      yield `brings safekeeper ${id} back`;
    } else if (world.isInitializing(safekeeper)) {
      world.orderStart(safekeeper);
      yield `lets safekeeper ${id} start`;
    } else if (safekeeper.seals.size > 0 && !world.protection?.annotationOf(safekeeper) && !retired.has(id)) {
      const lifted = (world.protection ? [] : withLostQuorum(world)).filter((each) => safekeeper.seals.delete(each));
      if (lifted.length === 0) world.restart(safekeeper);
      yield lifted.length === 0 ? `restarts safekeeper ${id} with restore` : `lifts seals of safekeeper ${id}`;
    }
  }
  for (const timeline of neon.timelines.filter(
    (each) => each.isDeleted && neon.holdersOf(each).some(neon.isReachable),
  )) {
    neon.deleteTimeline(timeline, neon.holdersOf(timeline));
    yield `deletes what is left of ${timeline.name}`;
  }
  for (const timeline of neon.timelines.filter((each) => each.isDeleted && hasPersonsObject(world, each))) {
    resources.deleteObject(timeline);
    yield `deletes the object of ${timeline.name}`;
  }
  for (const timeline of neon.liveTimelines) {
    const [, doubt] = /=(\w+) keep-branch/.exec(resources.describe(timeline)) ?? [];
    if (doubt !== undefined) {
      const word = world.pageserver!.cannotServe(timeline) ? 'retire' : 'keep-branch';
      resources.annotate(timeline, annotations.rescue, `${doubt} ${word}`);
      yield `says ${word} of ${timeline.name}`;
    }
    if (waitsForCompute(world, timeline)) {
      neon.startCompute(timeline);
      yield `starts a compute of ${timeline.name}`;
    }
    const strays = world.inService.filter(
      ({ id, disk }) => disk.has(timeline) && !timeline.computeList.includes(id) && !timeline.members.includes(id),
    );
    const isRescued = world.pageserver !== undefined && !hasEnoughWitnesses(world, timeline);
    const { phase, survivor, problem } = rescueOf(world, timeline) ?? {};
    const mayGo = (id: number) => !isRescued || (phase === 'Copying' && problem !== undefined && id !== survivor);
    const broken = world.inService.filter(
      ({ id, disk }) => mayGo(id) && disk.has(timeline) && hasGoneBack(world, timeline, id),
    );
    for (const safekeeper of new Set([...strays, ...broken])) {
      safekeeper.lose(timeline);
      world.restart(safekeeper);
      yield `moves ${timeline.name} away on safekeeper ${safekeeper.id}`;
    }
    if (
      world.setup.generations === 'None' &&
      (strays.length > 0 || (!resources.saysSafe && neon.safekeepers.length !== 3))
    ) {
      resources.editObject(timeline, { members: timeline.computeList });
      yield `declares the members of ${timeline.name}`;
    }
  }
}
