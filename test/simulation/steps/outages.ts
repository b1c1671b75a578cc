import type { Safekeeper } from '../neon/safekeeper.ts';
import type { World } from '../world.ts';
import type { Actions } from './action.ts';

const TEN_YEARS_S = 315_360_000;
const NOISES = [
  { status: 200, text: '<html>Welcome</html>' },
  { status: 200, text: '[{"tenant_id":' },
  { status: 401, text: '{"msg":"Unauthorized"}' },
  { status: 404, text: 'default backend - 404' },
  { status: 500, text: '{"msg":"Internal Server Error"}' },
];

export function bringBack(world: World, safekeeper: Safekeeper): void {
  safekeeper.noise = undefined;
  safekeeper.refusesWrites = false;
  const node = world.nodes?.hostOf(safekeeper);
  if (node && world.nodes!.scrapped.has(node)) return;
  if (node && world.nodes!.down.includes(node)) world.nodes!.bringBack(node);
  safekeeper.partition = 'None';
  if (!safekeeper.process && !safekeeper.initContainer) world.restart(safekeeper);
}

export const OUTAGE_ACTIONS = {
  stop(_world, { safekeeper }) {
    safekeeper.stop();
    return `safekeeper ${safekeeper.id} stops`;
  },

  partition(_world, { safekeeper, pick }) {
    safekeeper.partition = pick(['All', 'Http']);
    safekeeper.noise = undefined;
    return `safekeeper ${safekeeper.id} is cut off${safekeeper.partition === 'Http' ? ', but not from computes' : ''}`;
  },

  garble(_world, { safekeeper, pick }) {
    safekeeper.partition = 'Http';
    safekeeper.noise = pick(NOISES);
    return `a proxy responds for safekeeper ${safekeeper.id}: ${safekeeper.noise.status} ${safekeeper.noise.text}`;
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

  /** Each gets the address that the other has had. */
  async swapAddresses(world, { safekeeper, pick }) {
    const other = pick(world.inService.filter((each) => each !== safekeeper && each.podUrl !== undefined));
    if (other === undefined || safekeeper.podUrl === undefined) return;
    const urls = [other.podUrl, safekeeper.podUrl];
    for (const each of [safekeeper, other]) world.deletePod(each);
    await world.pass(1);
    for (const [at, each] of [safekeeper, other].entries()) world.restart(each, each.disk, urls[at]);
    return `safekeepers ${safekeeper.id} and ${other.id} restart with each other's addresses`;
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

  cutWatches({ kubernetes }) {
    kubernetes.cutWatches();
    return 'the watches are cut';
  },

  silenceWatches({ kubernetes }) {
    kubernetes.silenceWatches();
    return 'the open watches deliver nothing more';
  },

  admissionOutage({ kubernetes }) {
    kubernetes.refusesWrites = !kubernetes.refusesWrites;
    return `a webhook for the custom resources ${kubernetes.refusesWrites ? 'stops' : 'is back'}`;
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

  async operatorCrashLoop(world, { pick }) {
    for (let count = 0; count < 6; count++) {
      world.operator.start();
      await world.pass(pick([0.2, 1, 3, 8, 20]));
    }
    return 'the operator has restarted six times';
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
