import { GRADES, gradeOf } from './checks/grades.ts';
import { deal } from './deal.ts';
import { type Entry, entryOf } from './entries.ts';
import { type History, historyOf } from './history.ts';
import type { Mutant } from './mutants.ts';
import { type Outcome, play } from './play.ts';
import { isRecommended } from './recommended.ts';
import { PLAIN_SETUP } from './setup.ts';
import { shrink } from './shrink.ts';
import type { Verdict } from './summary.ts';

export { playYear } from './year.ts';

type Print = (line: string) => void;

const HUNTED_MAX = 200;

/** Plays the seeds in this thread, and prints the first `shrunkMax` failures of each kind. Returns the failing seeds by kind. */
export async function runCampaign(seeds: readonly number[], shrunkMax: number, print: Print) {
  const failing = await deal(seeds.map(entryOf), [{ judge, explain }], shrunkMax, print);
  return new Map([...failing].map(([kind, entries]) => [kind, entries.map(({ seed }) => seed!)]));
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

export async function judge(entry: Entry): Promise<Verdict> {
  const history = parseHistory(entry.history);
  const { failures, excuses, counts } = await attempt(history);
  const all = [...failures].map(([kind, detail]) => ({ kind, detail }));
  const [failure] = GRADES.flatMap((grade) => all.filter(({ kind }) => gradeOf(kind) === grade));
  return { failure, excuses, counts, isRecommended: isRecommended(history.setup) };
}

export async function explain(entry: Entry, kind: string): Promise<string> {
  const history = await shrink(parseHistory(entry.history), async (simpler) =>
    (await attempt(simpler)).failures.has(kind),
  );
  const { story, failures } = await attempt(history);
  const plain = new Map(Object.entries(PLAIN_SETUP));
  const setup = Object.fromEntries(Object.entries(history.setup).filter(([name, value]) => value !== plain.get(name)));
  const command = `make simulate REPLAY='${JSON.stringify({ ...history, setup })}'`;
  return [`${entry.title}: ${kind}`, ...story, `  ${failures.get(kind)}`, `  ${command}`, ''].join('\n');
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
