import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { SCAN_S } from './checks/knowledge.ts';
import type { Referee } from './checks/referee.ts';
import { isHealthy } from './checks/truth.ts';
import { ACTIONS } from './history.ts';
import { Random } from './machine/random.ts';
import type { Person } from './person/person.ts';
import { scenario } from './play.ts';
import { TYPICAL_SETUP } from './setup.ts';
import type { Action, Target } from './steps/action.ts';
import { endOutages } from './steps/end-outages.ts';
import type { World } from './world.ts';

// One operator lives through a fault a day. A day is played until all is well again, and the calendar skips the rest.

const [DAYS, DAYS_MIN, DAY_MS] = [365, 60, 86_400_000];
const BRANCH_DAYS = 5;
/** More than are written in a branch's life. */
const KEPT_RECORDS = 5_000;
const HEALING_S = 480;
const SETUP = { ...TYPICAL_SETUP, isProtected: true, pageserver: true, timelines: 2, busy: 1 } as const;
/** None of them ends the operator. */
const FAULTS = [
  'wipe',
  'wipe',
  'wipeTwo',
  'loseReplica',
  'corruptControlFile',
  'rollBack',
  'computeMachineDies',
  'stop',
  'partition',
  'garble',
  'evict',
  'rollOut',
  'network',
  'kubernetesOutage',
  'cutWatches',
] as Array<keyof typeof ACTIONS>;
const STORED = ['safekeeperclusters', 'safekeepertimelines', 'configmaps', 'pods', 'poddisruptionbudgets'];

/** The share by which each may grow in a third of the days. The heap is also the simulator's. */
const SLACK = { heapKiB: 0.05, timers: 0.15, storedBytes: 0.05, metricLines: 0.05 };
type Sample = Record<keyof typeof SLACK, number>;

/** Plays as many days as fit the minutes. Returns whether all stays within its bound, and throws when a check of the referee fails. */
export async function playYear(seed: number, minutes: number, print: (line: string) => void): Promise<boolean> {
  const [random, endMs, samples] = [new Random(seed), performance.now() + minutes * 60_000, [] as Sample[]];
  print(`SEEDS=${seed}`);
  await scenario(SETUP, async (world, referee, person) => {
    for (let day = 1; day <= DAYS && performance.now() < endMs && referee.findings.failures.size === 0; day++) {
      if (day % BRANCH_DAYS === 0) await renewBranch(world, referee);
      const fault = await playDay(world, referee, person, random);
      samples.push(await measure(world, referee));
      print(`day ${day} ${JSON.stringify(samples.at(-1))} ${fault}`);
      world.time.skippedMs = day * DAY_MS - Math.floor(world.time.nowMs);
    }
    if (world.operator.starts > 1) throw new Error('the operator has restarted');
  });
  const problems = samples.length < DAYS_MIN ? [`fewer than ${DAYS_MIN} days show no trend`] : findGrowth(samples);
  print(`${samples.length} days: ${problems.join('; ') || 'all is within its bound'}`);
  return problems.length === 0;
}

/** The first third fills caches and bounded lists. Then the middle values of the other two are compared. */
function findGrowth(samples: readonly Sample[]): string[] {
  const third = Math.floor(samples.length / 3);
  return (Object.keys(SLACK) as Array<keyof Sample>).flatMap((name) => {
    const [before, after] = [samples.slice(-2 * third, -third), samples.slice(-third)].map(
      (part) => part.map((each) => each[name]).sort((a, b) => a - b)[third >> 1]!,
    );
    return after! > before! * (1 + SLACK[name]) ? `${name} grows from ${before} to ${after}` : [];
  });
}

async function playDay(world: World, referee: Referee, person: Person, random: Random): Promise<string> {
  const { neon, resources } = world;
  const pick: Target['pick'] = (items) => random.pick(items);
  const action: Action = ACTIONS[pick(FAULTS)];
  referee.advice.noteChange();
  referee.noteDisturbance();
  const fault = await action(world, { safekeeper: pick(world.inService), timeline: pick(neon.liveTimelines), pick });
  neon.emit('fault');
  referee.noteDisturbance();
  await world.pass(SCAN_S);
  endOutages(world);
  for (const { deadConnections } of neon.timelines) deadConnections.clear();
  referee.noteDisturbance();
  await world.within(HEALING_S, () => referee.isWatching);
  const isWell = () => resources.saysSafe && neon.liveTimelines.every((each) => isHealthy(world, each));
  if (!(await world.within(SCAN_S, isWell))) await person.attend(() => referee.findings.failures.size > 0);
  if (!(await world.within(HEALING_S, isWell)))
    referee.findings.add([{ kind: 'a day does not end well', detail: resources.describe() }]);
  if (neon.timelines[0]!.compute === undefined) neon.startCompute(neon.timelines[0]!);
  world.backUp();
  await world.pass(10);
  return fault ?? 'nothing happens';
}

async function renewBranch(world: World, referee: Referee): Promise<void> {
  const { neon, pageserver } = world;
  neon.deleteTimeline(neon.liveTimelines.at(-1)!);
  pageserver!.branch(neon.createTimeline(world.placement(0)), neon.timelines[0]!);
  referee.noteDisturbance();
  await world.pass(SCAN_S);
  world.backUp();
}

/** First drops the simulator's own past. Kubernetes, too, keeps neither events nor old versions for a day. */
async function measure({ kubernetes, neon, pageserver, time, operator }: World, referee: Referee): Promise<Sample> {
  for (const { metadata } of kubernetes.list('events')) kubernetes.delete('events', metadata.name);
  kubernetes.compact();
  pageserver!.compact(KEPT_RECORDS);
  for (const timeline of neon.timelines)
    if (timeline.isDeleted) referee.knowledge.of(timeline).commits.update(undefined);
  return {
    heapKiB: await time.standStill(measureHeapKiB),
    timers: time.timerCount - kubernetes.watchTimeoutCount,
    storedBytes: JSON.stringify(STORED.map((plural) => kubernetes.list(plural))).length,
    metricLines: (await operator.metrics()).split('\n').length,
  };
}

/** Without compiled code. Only turns of the event loop free what weak references and finalizers keep. */
async function measureHeapKiB(): Promise<number> {
  setFlagsFromString('--expose-gc');
  await new Promise(setImmediate);
  runInNewContext('gc()');
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name));
  return Math.round(spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0) / 1_024);
}
