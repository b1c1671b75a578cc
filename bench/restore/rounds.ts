import { median, type Run } from '../pairs.ts';
import { childrenCpuSeconds, cpuSeconds, readBytes, type ServerProcess } from '../processes.ts';

const ROUNDS = 3;

export interface MeasuredRun extends Run {
  /** The process that works in the run, if it was started before. */
  readonly recipient?: () => ServerProcess | undefined;
}

/** What one run took. */
interface Cost {
  readonly seconds: number;
  /** Of the recipient, and of processes that began and ended within the run. */
  readonly cpuSeconds: number;
  readonly allCpuSeconds: number;
  readonly donorCpuSeconds: number;
  readonly donorReadBytes: number;
}

export interface Rounds<Name extends string> {
  /** The median of all rounds. */
  cost(name: Name, key?: keyof Cost): number;
  /** The median of the ratios within each round. */
  ratio(name: Name, baseline: Name, key?: keyof Cost): number;
}

/** The runs of a round follow each other, so that other load slows all of them. Every other round goes backwards. */
export async function runInRounds<Name extends string>(
  title: string,
  runs: Readonly<Record<Name, MeasuredRun>>,
  donors: readonly ServerProcess[],
): Promise<Rounds<Name>> {
  const names = Object.keys(runs) as Name[];
  const rounds: Array<Record<Name, Cost>> = [];
  for (let index = 0; index < ROUNDS; index++) {
    const round = {} as Record<Name, Cost>;
    for (const name of index % 2 === 0 ? names : names.toReversed()) round[name] = await measure(runs[name], donors);
    rounds.push(round);
    const times = names.map((name) => {
      const { seconds, allCpuSeconds } = round[name];
      return `${name} ${seconds.toFixed(2)} s (CPU ${allCpuSeconds.toFixed(2)})`;
    });
    console.log(`${title}, round ${index + 1}: ${times.join(', ')}`);
  }
  return {
    cost: (name, key = 'seconds') => median(rounds.map((round) => round[name][key])),
    ratio: (name, baseline, key = 'seconds') => median(rounds.map((round) => round[name][key] / round[baseline][key])),
  };
}

async function measure(
  { prepare, run, cleanUp, recipient }: MeasuredRun,
  donors: readonly ServerProcess[],
): Promise<Cost> {
  const sum = async (read: (donor: ServerProcess) => Promise<number>) =>
    (await Promise.all(donors.map(read))).reduce((total, value) => total + value, 0);
  const readOwn = async () => {
    const running = recipient?.();
    return (await childrenCpuSeconds()) + (running === undefined ? 0 : await cpuSeconds(running));
  };
  const read = () => Promise.all([readOwn(), sum(cpuSeconds), sum(readBytes)]);
  await prepare?.();
  const before = await read();
  const startMs = performance.now();
  await run();
  const seconds = (performance.now() - startMs) / 1000;
  const after = await read();
  await cleanUp?.();
  return {
    seconds,
    cpuSeconds: after[0] - before[0],
    allCpuSeconds: after[0] - before[0] + after[1] - before[1],
    donorCpuSeconds: after[1] - before[1],
    donorReadBytes: after[2] - before[2],
  };
}
