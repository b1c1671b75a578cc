import { type History, historyOf } from './history.ts';
import type { Mutant } from './mutants.ts';
import { type Outcome, play } from './play.ts';
import { PLAIN_SETUP } from './setup.ts';
import { shrink } from './shrink.ts';

export { playYear } from './year.ts';

type Print = (line: string) => void;

const PROGRESS_INTERVAL = 1_000;
const HUNTED_MAX = 200;
const SEEDS_SHOWN = 12;

/** Plays the seeds, and prints the first `shrunkMax` failures of each kind. Returns the failing seeds by kind. */
export async function runCampaign(seeds: readonly number[], shrunkMax: number, print: Print) {
  const failing = new Map<string, number[]>();
  const excused = new Map<string, number>();
  const total = { histories: 0, failed: 0, seconds: 0, requests: 0, fences: 0, copies: 0 };
  for (const seed of seeds) {
    const { failures, excuses, counts } = await attempt(historyOf(seed));
    for (const name of ['seconds', 'requests', 'fences', 'copies'] as const) total[name] += counts[name];
    for (const name of excuses) excused.set(name, (excused.get(name) ?? 0) + 1);
    // Later failures mostly follow from the first.
    const [kind] = failures.keys();
    if (kind !== undefined) {
      total.failed++;
      failing.set(kind, [...(failing.get(kind) ?? []), seed]);
      if (failing.get(kind)!.length <= shrunkMax) print(await explain(seed, kind));
    }
    if (++total.histories % PROGRESS_INTERVAL === 0) print(`${total.histories} histories, ${total.failed} failed`);
  }
  for (const [name, count] of excused) print(`Outside the assumption "${name}": ${count} histories`);
  for (const [kind, all] of failing)
    print(`FAILED ${all.length} times, ${kind}: SEEDS=${all.slice(0, SEEDS_SHOWN).join()}`);
  const work = `${(total.seconds / 3_600).toFixed(1)} hours, ${total.requests} requests, ${total.fences} raised terms, ${total.copies} copies`;
  print(`${total.failed} of ${total.histories} histories failed (${work})`);
  return failing;
}

/** Empty unless one of the seeds fails. */
export async function reportOf(first: number, count: number): Promise<string> {
  const lines: string[] = [];
  const seeds = Array.from({ length: count }, (_, offset) => first + offset);
  return (await runCampaign(seeds, 1, (line) => lines.push(line))).size === 0 ? '' : lines.join('\n');
}

/** Plays a history as a failure has printed it, with everything that the product logs and writes. */
export async function replay(text: string, print: Print): Promise<boolean> {
  return (await play(parseHistory(text), print)).failures.size === 0;
}

/** Takes a seed, or a history as a failure has printed it. */
export async function failuresOf(history: number | string): Promise<string[]> {
  return [...(await attempt(parseHistory(String(history)))).failures.keys()];
}

function parseHistory(text: string): History {
  if (/^\d+$/.test(text)) return historyOf(Number(text));
  const history = JSON.parse(text) as History;
  return { ...history, setup: { ...PLAIN_SETUP, ...history.setup } };
}

/** The first seed in which the mutant's check fails. */
export async function hunt({
  fails,
  needs,
  suits = () => true,
}: Mutant): Promise<{ seed: number; played: number } | undefined> {
  for (let seed = 1, played = 0; played < HUNTED_MAX; seed++) {
    const { setup, steps } = historyOf(seed);
    if (!suits(setup) || !needs.every((needed) => steps.some(([kind]) => kind === needed))) continue;
    played++;
    if ((await failuresOf(seed)).includes(fails)) return { seed, played };
  }
  return undefined;
}

async function explain(seed: number, kind: string): Promise<string> {
  const history = await shrink(historyOf(seed), async (simpler) => (await attempt(simpler)).failures.has(kind));
  const { story, failures } = await attempt(history);
  const plain = new Map(Object.entries(PLAIN_SETUP));
  const setup = Object.fromEntries(Object.entries(history.setup).filter(([name, value]) => value !== plain.get(name)));
  const command = `make simulate REPLAY='${JSON.stringify({ ...history, setup })}'`;
  return [`Seed ${seed}: ${kind}`, ...story, `  ${failures.get(kind)}`, `  ${command}`, ''].join('\n');
}

/** A history that cannot be played to its end is a failure like any other. */
async function attempt(history: History): Promise<Outcome> {
  // Only a turn of the event loop frees what weak references have kept, and lets signals in.
  await new Promise(setImmediate);
  return await play(history).catch((error: Error) => ({
    failures: new Map([['the simulation breaks off', error.stack ?? error.message]]),
    excuses: new Set(),
    story: [],
    counts: { seconds: 0, requests: 0, writes: 0, fences: 0, copies: 0 },
  }));
}
