/** One side of a comparison. Only `run` is timed. */
export interface Run {
  readonly prepare?: () => Promise<void>;
  readonly run: () => Promise<void>;
  readonly cleanUp?: () => Promise<void>;
}

const PAIRS = 5;

/**
 * Our time divided by the baseline's, as the median of pairs. The two runs of a pair follow each other, so that other
 * load slows both, and take turns in going first.
 */
export async function compareInPairs(name: string, ours: Run, baseline: Run, pairCount = PAIRS): Promise<number> {
  const pairs: Array<{ readonly ours: number; readonly baseline: number }> = [];
  for (let index = 0; index < pairCount; index++) {
    const [first, second] = index % 2 === 0 ? [ours, baseline] : [baseline, ours];
    const times = new Map([
      [first, await timeSeconds(first)],
      [second, await timeSeconds(second)],
    ]);
    const pair = { ours: times.get(ours) ?? NaN, baseline: times.get(baseline) ?? NaN };
    pairs.push(pair);
    console.log(`${name}, pair ${index + 1}: ${pair.ours.toFixed(2)} s, baseline ${pair.baseline.toFixed(2)} s`);
  }
  return median(pairs.map((pair) => pair.ours / pair.baseline));
}

async function timeSeconds({ prepare, run, cleanUp }: Run): Promise<number> {
  await prepare?.();
  const start = performance.now();
  await run();
  const seconds = (performance.now() - start) / 1000;
  await cleanUp?.();
  return seconds;
}

/** The number of values must be odd. */
export function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[(values.length - 1) / 2] ?? NaN;
}
