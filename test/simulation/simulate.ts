import { randomInt } from 'node:crypto';
import { loadSimulator } from './bundle.ts';

// `make simulate`; docs/simulation.md has its settings.
const { COUNT = '500', SEEDS, SHRINK = '1', REPLAY } = process.env;

process.exitCode = (await main()) ? 0 : 1;

async function main(): Promise<boolean> {
  const simulator = await loadSimulator();
  if (REPLAY) return await simulator.replay(REPLAY, console.log);
  const first = randomInt(1e6, 2e9);
  const range = SEEDS || `${first}-${first + parseCount('COUNT', COUNT) - 1}`;
  console.log(`SEEDS=${range}`);
  const failing = await simulator.runCampaign(parseSeeds(range), parseCount('SHRINK', SHRINK), console.log);
  const { user, system } = process.cpuUsage();
  console.log(`${((user + system) / 1e6).toFixed(0)} s of CPU time`);
  return failing.size === 0;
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
