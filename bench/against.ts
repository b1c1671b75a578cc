import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { isDeepStrictEqual } from 'node:util';
import { median } from './pairs.ts';
import { PROGRAM } from './program.ts';
import { readRounds } from './scale.ts';

const ROOT = resolve(import.meta.dirname, '..');

/** A benchmark's last line. */
type Results = Readonly<Record<string, unknown>>;

export interface Round {
  readonly ours: Results;
  readonly theirs: Results;
}

/** Runs the benchmark. With `AGAINST=<commit>` it measures that commit's build and ours in turns, `ROUNDS` times each. */
export async function runBenchmark(main: () => Promise<void>): Promise<void> {
  const { AGAINST: against = '' } = process.env;
  if (against === '') return await main();
  const count = readRounds();
  const directory = await mkdtemp(join(tmpdir(), 'bench-against-'));
  try {
    const other = await buildCommit(against, directory);
    const rounds: Round[] = [];
    while (rounds.length < count) {
      const first = rounds.length % 2 === 0 ? await measure(against, other) : undefined;
      const ours = await measure('this build', PROGRAM);
      rounds.push({ ours, theirs: first ?? (await measure(against, other)) });
    }
    const rows = compareRounds(rounds);
    console.table(rows);
    const ratios = Object.fromEntries(rows.map(({ result, ratio }) => [result, ratio]));
    console.log(JSON.stringify({ bench: rounds[0]?.ours['bench'], against, ...ratios }));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Medians of each figure. A ratio is taken within each round, because the machine's load changes between rounds. */
export function compareRounds(rounds: readonly Round[]) {
  const names = Object.entries(rounds[0]?.ours ?? {}).flatMap(([name, value]) =>
    typeof value === 'number' ? name : [],
  );
  return names.map((result) => {
    const medianOf = (figure: (ours: number, theirs: number) => number) =>
      Number(
        median(rounds.map(({ ours, theirs }) => figure(Number(ours[result]), Number(theirs[result])))).toPrecision(3),
      );
    return {
      result,
      against: medianOf((_ours, theirs) => theirs),
      ours: medianOf((ours) => ours),
      ratio: medianOf((ours, theirs) => (ours === theirs ? 1 : ours / theirs)),
    };
  });
}

/** Returns the path of its program. */
async function buildCommit(commit: string, directory: string): Promise<string> {
  const run = (cwd: string, command: string, ...args: string[]) =>
    execFileSync(command, args, { cwd, stdio: 'inherit' });
  try {
    run(ROOT, 'git', 'archive', `--output=${join(directory, 'source.tar')}`, '--end-of-options', commit);
  } catch {
    throw new Error(`AGAINST is ${JSON.stringify(commit)}: it must be a commit of this repository`);
  }
  run(directory, 'tar', '-xf', 'source.tar');
  if (isDeepStrictEqual(await lockedPackages(directory), await lockedPackages(ROOT)))
    await symlink(join(ROOT, 'node_modules'), join(directory, 'node_modules'));
  else run(directory, 'npm', 'ci', '--ignore-scripts', '--loglevel=error');
  run(directory, 'npm', 'run', '--silent', 'build');
  return join(directory, 'dist/safekeeper-operator.js');
}

/** Without the project itself, whose version changes. */
async function lockedPackages(directory: string): Promise<object> {
  const { packages } = JSON.parse(await readFile(join(directory, 'package-lock.json'), 'utf8')) as { packages: object };
  return { ...packages, '': undefined };
}

/** Runs this benchmark again, in a process of its own. */
async function measure(name: string, program: string): Promise<Results> {
  const child = spawn(process.execPath, [...process.execArgv, ...process.argv.slice(1)], {
    env: { ...process.env, AGAINST: '', BENCH_PROGRAM: program },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let last = '';
  createInterface(child.stdout).on('line', (line) => {
    console.log(`${name}: ${line}`);
    last = line;
  });
  const [code] = (await once(child, 'close')) as [number | null];
  if (code !== 0) throw new Error(`the benchmark of ${name} ended with ${code}`);
  return JSON.parse(last) as Results;
}
