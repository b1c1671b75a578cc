import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { bundleSimulator, loadSimulator } from './bundle.ts';
import { deal } from './deal.ts';
import { type Entry, entryOf, parseEntries } from './entries.ts';
import { MUTANTS } from './mutants.ts';
import { Thread } from './thread.ts';

// `make simulate`; docs/internals/simulation.md has its settings.
const { COUNT = '500', SEEDS, HISTORIES, SHRINK, JOBS, REPLAY, WITHOUT, YEAR } = process.env;

process.exitCode = (await main()) ? 0 : 1;

async function main(): Promise<boolean> {
  if (REPLAY) return await (await loadSimulator()).replay(REPLAY, console.log);
  if (WITHOUT) {
    const { failuresOf } = await loadSimulator();
    return await findMutants(WITHOUT === 'each' ? Object.keys(MUTANTS) : WITHOUT.split(','), failuresOf);
  }
  const first = randomInt(1e6, 2e9);
  if (YEAR) {
    const { playYear } = await loadSimulator();
    return await playYear(SEEDS ? parseCount('SEEDS', SEEDS) : first, parseCount('YEAR', YEAR), console.log);
  }
  if (HISTORIES) return await playOnAllCores(readEntries(HISTORIES), parseCount('SHRINK', SHRINK ?? '0'));
  const range = SEEDS || `${first}-${first + parseCount('COUNT', COUNT) - 1}`;
  console.log(`SEEDS=${range}`);
  return await playOnAllCores(parseSeeds(range).map(entryOf), parseCount('SHRINK', SHRINK ?? '1'));
}

async function playOnAllCores(entries: readonly Entry[], shrunkMax: number): Promise<boolean> {
  const jobsMax = JOBS ? parseCount('JOBS', JOBS) || refuse('JOBS must be at least 1') : Infinity;
  const code = await bundleSimulator();
  const length = Math.min(jobsMax, availableParallelism(), entries.length);
  const threads = Array.from({ length }, () => new Thread(code));
  try {
    return (await deal(entries, threads, shrunkMax, console.log)).size === 0;
  } finally {
    await Promise.all(threads.map((thread) => thread.close()));
    const { user, system } = process.cpuUsage();
    console.log(`${((user + system) / 1e6).toFixed(0)} s of CPU time`);
  }
}

/** A rule is found by a history that fails without it, and passes with it. */
async function findMutants(
  rules: readonly string[],
  failuresOf: (seed: number) => Promise<string[]>,
): Promise<boolean> {
  let foundCount = 0;
  for (const rule of rules) {
    const mutant = MUTANTS[rule] ?? refuse(`WITHOUT must be "each" or some of: ${Object.keys(MUTANTS).join(',')}`);
    const hit = await (await loadSimulator(mutant.edits)).hunt(mutant);
    const isFound = hit !== undefined && (await failuresOf(hit.seed)).length === 0;
    console.log(`${rule}: ${isFound ? `${mutant.fails} (seed ${hit.seed}, history ${hit.played})` : 'NOT FOUND'}`);
    if (isFound) foundCount++;
  }
  return foundCount === rules.length;
}

function readEntries(path: string): Entry[] {
  try {
    return parseEntries(readFileSync(path, 'utf8'));
  } catch (error) {
    return refuse(`HISTORIES=${path}: ${(error as Error).message}`);
  }
}

function parseCount(name: string, text: string): number {
  return /^\d+$/.test(text) ? Number(text) : refuse(`${name} must be a whole number, not "${text}"`);
}

function parseSeeds(text: string): number[] {
  return text.split(',').flatMap((part) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(part) ?? [];
    const length = Number(last) - Number(first) + 1;
    if (!(length > 0)) refuse(`SEEDS must be numbers or ranges like 7,100-200, not "${part}"`);
    return Array.from({ length }, (_, offset) => Number(first) + offset);
  });
}

function refuse(problem: string): never {
  console.error(problem);
  process.exit(2);
}
