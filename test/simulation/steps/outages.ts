import type { Safekeeper } from '../neon/safekeeper.ts';
import type { World } from '../world.ts';
import type { Actions } from './action.ts';

const TEN_YEARS_S = 315_360_000;

export function bringBack(world: World, safekeeper: Safekeeper): void {
  safekeeper.partition = 'None';
  safekeeper.refusesWrites = false;
  if (!safekeeper.process && !safekeeper.initContainer) world.restart(safekeeper);
}

export const OUTAGE_ACTIONS = {
  stop(_world, { safekeeper }) {
    safekeeper.stop();
    return `safekeeper ${safekeeper.id} stops`;
  },

  partition(_world, { safekeeper, pick }) {
    safekeeper.partition = pick(['All', 'Http']);
    return `safekeeper ${safekeeper.id} is cut off${safekeeper.partition === 'Http' ? ', but not from computes' : ''}`;
  },

  refuseWrites(_world, { safekeeper }) {
    safekeeper.refusesWrites = !safekeeper.refusesWrites;
    return `a proxy ${safekeeper.refusesWrites ? 'refuses' : 'forwards'} writes to safekeeper ${safekeeper.id}`;
  },

  bringBack(world, { pick }) {
    const away = pick(world.inService.filter(({ isReachable }) => !isReachable));
    if (away === undefined) return;
    bringBack(world, away);
    return `safekeeper ${away.id} is back`;
  },

  restart(world, { safekeeper }) {
    world.restart(safekeeper);
    return `safekeeper ${safekeeper.id} restarts`;
  },

  async rollOut(world) {
    if (world.protection) {
      world.protection.changeTemplate();
      return 'the template of the pods changes';
    }
    for (const safekeeper of world.inService) {
      world.deletePod(safekeeper);
      await world.pass(4);
      world.restart(safekeeper);
      await world.pass(8);
    }
    return 'the safekeepers restart one by one';
  },

  /** A drain of a node, which respects the budget. A local volume stays behind. */
  async evict(world, { safekeeper, pick }) {
    if (world.protection) {
      const [keepsDisk, chosen] = [pick([true, false]), pick([[safekeeper], world.inService])];
      const evicted = chosen.filter((each) => world.protection!.evict(each, keepsDisk)).map(({ id }) => id);
      return `a drain evicts [${evicted.join()}], ${keepsDisk ? 'with' : 'without'} their disks`;
    }
    if (!world.resources.allowsStop || !world.inService.every(({ process }) => process)) return;
    const keepsDisk = pick([true, false]);
    world.deletePod(safekeeper);
    await world.pass(8);
    world.restart(safekeeper, keepsDisk ? safekeeper.disk : new Map());
    return `safekeeper ${safekeeper.id} is evicted, and returns ${keepsDisk ? 'with' : 'without'} its disk`;
  },

  network({ network }, { pick }) {
    const [lost, late] = network.isReliable
      ? pick([
          [0.1, 0],
          [0, 0.1],
          [0.03, 0.03],
        ])
      : [0, 0];
    Object.assign(network.faults, { lost, late });
    return `the network loses ${lost * 100}% of messages and delays ${late * 100}%`;
  },

  kubernetesOutage({ kubernetes }) {
    kubernetes.isUp = !kubernetes.isUp;
    kubernetes.cutWatches();
    return `the API server ${kubernetes.isUp ? 'is back' : 'stops'}`;
  },

  storageControllerOutage({ storageController, setup }) {
    if (!setup.storageController) return;
    storageController.isUp = !storageController.isUp;
    return `the storage controller ${storageController.isUp ? 'is back' : 'stops'}`;
  },

  restartOperator({ operator }) {
    operator.start();
    return 'the operator restarts';
  },

  operatorOutage({ operator }) {
    if (operator.isRunning) operator.kill();
    else operator.start();
    return `the operator ${operator.isRunning ? 'starts' : 'stops'}`;
  },

  secondOperator({ rival }) {
    if (rival.isRunning) rival.kill();
    else rival.start();
    return `a second operator ${rival.isRunning ? 'starts' : 'stops'}`;
  },

  clock({ clockErrorsMs }, { pick }) {
    const whose = pick(['operator', 'operator', 'rival', 'restore']);
    const errorS = clockErrorsMs[whose] === 0 ? pick([-TEN_YEARS_S, -10, 10, 3_600, TEN_YEARS_S]) : 0;
    clockErrorsMs[whose] = errorS * 1_000;
    return `the clock of ${whose} is off by ${errorS} s`;
  },
} satisfies Actions;
