import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Branch } from './branch.ts';
import { DIRECTORY, run, start, until } from './machine.ts';
import { POSTGRES } from './programs.ts';

const PROGRAM = join(POSTGRES, 'v17/bin/pgbench');
const CLIENTS = 8;
/** It runs until `stop`. */
const DURATION_S = 86_400;
const TOTALS =
  'select count(*), coalesce(sum(delta), 0), (select sum(abalance) from pgbench_accounts) from pgbench_history';

/** `pgbench -N -c 8` on one branch. Each transaction adds an amount to an account, and a row with that amount to the history. */
export class Pgbench {
  private readonly branch: Branch;
  private running: { readonly process: ChildProcess; readonly ends: number } | undefined;
  /** Since the last audit. */
  private acknowledged = 0;
  /** Transactions since the last audit whose clients lost their connection, and which may have been committed. */
  private inDoubt = 0;
  /** The sum of all accounts at the last audit. */
  private balance = 0;

  private constructor(branch: Branch) {
    this.branch = branch;
  }

  static async initialize(branch: Branch): Promise<Pgbench> {
    await run('pgbench', [PROGRAM, ...branch.login(), '--initialize', '--quiet', 'postgres']);
    return new Pgbench(branch);
  }

  /** Resolves when its clients are at work. */
  async start(): Promise<void> {
    const load = [
      '-N',
      '-c',
      `${CLIENTS}`,
      '--no-vacuum',
      `--time=${DURATION_S}`,
      '--log',
      '--log-prefix=transactions',
    ];
    const process = start('pgbench', [PROGRAM, ...this.branch.login(), ...load, 'postgres']);
    this.running = { process, ends: this.branch.ends };
    await until('the start of pgbench', () => existsSync(logOf(process)));
  }

  /** Returns when each transaction was acknowledged, on the clock of `seconds`. */
  async stop(): Promise<number[]> {
    if (this.running === undefined) return [];
    const { process, ends } = this.running;
    this.running = undefined;
    // This signal tells pgbench that its time is over. It finishes its transactions, and flushes its log.
    if (process.kill('SIGALRM')) await once(process, 'exit', { signal: AbortSignal.timeout(180_000) });
    if (process.exitCode !== 0) this.inDoubt += CLIENTS;
    if (process.exitCode !== 0 && ends === this.branch.ends) this.branch.errors.push('pgbench has failed: see its log');
    const lines = (await readFile(logOf(process), 'utf8')).split('\n').filter(Boolean);
    await rm(logOf(process));
    this.acknowledged += lines.length;
    return lines.map((line) => {
      const [epochS = 0, microseconds = 0] = line.split(' ').slice(4).map(Number);
      return epochS + microseconds / 1e6 - performance.timeOrigin / 1_000;
    });
  }

  /** Stops it, and compares the tables with what its clients were told. Then it empties the history, so that no audit is slow. */
  async audit(): Promise<{ readonly lost: number; readonly faults: readonly string[] }> {
    await this.stop();
    const { acknowledged, inDoubt } = this;
    const [rows = 0, amounts = 0, balance = 0] = (await this.branch.sql(TOTALS, 600)).split('|').map(Number);
    const faults = [
      ...(rows <= acknowledged + inDoubt ? [] : [`pgbench has committed ${acknowledged} times, but has ${rows} rows`]),
      ...(balance === this.balance + amounts ? [] : [`the accounts hold ${balance}, not ${this.balance + amounts}`]),
    ];
    await this.branch.sql('truncate pgbench_history');
    [this.acknowledged, this.inDoubt, this.balance] = [0, 0, balance];
    return { lost: Math.max(0, acknowledged - rows), faults };
  }
}

function logOf({ pid }: ChildProcess): string {
  return join(DIRECTORY, `transactions.${pid}`);
}
