import { randomInt } from 'node:crypto';
import { loadSimulator } from './bundle.ts';
import { MUTANTS } from './mutants.ts';

// `make simulate`; docs/internals/simulation.md has its settings.
const { COUNT = '500', SEEDS, SHRINK = '1', REPLAY, WITHOUT, YEAR } = process.env;

process.exitCode = (await main()) ? 0 : 1;

async function main(): Promise<boolean> {
  const simulator = await loadSimulator();
  if (REPLAY) return await simulator.replay(REPLAY, console.log);
  if (WITHOUT)
    return await findMutants(WITHOUT === 'each' ? Object.keys(MUTANTS) : WITHOUT.split(','), simulator.failuresOf);
  const first = randomInt(1e6, 2e9);
  if (YEAR)
    return await simulator.playYear(SEEDS ? parseCount('SEEDS', SEEDS) : first, parseCount('YEAR', YEAR), console.log);
  const range = SEEDS || `${first}-${first + parseCount('COUNT', COUNT) - 1}`;
  console.log(`SEEDS=${range}`);
  const failing = await simulator.runCampaign(parseSeeds(range), parseCount('SHRINK', SHRINK), console.log);
  const { user, system } = process.cpuUsage();
  console.log(`${((user + system) / 1e6).toFixed(0)} s of CPU time`);
  return failing.size === 0;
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
