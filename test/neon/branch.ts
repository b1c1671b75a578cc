import { execFile, spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { parseLsn } from '../../src/domain/lsn.ts';
import { ask, ENVIRONMENT, killDaemon, longestGap, run, seconds, sleep, until, within } from './machine.ts';
import { CONTROLLER_URL, IDS, type Neon, PAGESERVER_URL, urlOf } from './neon.ts';
import { POSTGRES } from './programs.ts';

const COMMIT_INTERVAL_S = 0.1;
const START_TIMEOUT_S = 60;
const ROWS_A_PAGE = 35;

let lastRow = 0;

/** A timeline, its compute, and a client that remembers which commits were acknowledged. */
export class Branch {
  readonly name: string;
  readonly timeline: string;
  readonly rows: Set<number>;
  /** Rows that may be there although nobody has acknowledged them, or that were given up. */
  readonly possibleRows = new Set<number>();
  /** What the client got from a compute that nobody had ended. */
  readonly errors: string[] = [];
  /** Whether the client begins new commits. */
  isWriting = true;
  /** Of the last bulk load, once it is acknowledged. */
  bulkRows: number | undefined;
  /** Counts the ends of computes. */
  ends = 0;
  private readonly neon: Neon;
  private readonly acknowledgedAtS: number[] = [];
  private port: number | undefined;

  constructor(neon: Neon, name: string, timeline: string, rows: Iterable<number> = []) {
    this.neon = neon;
    this.name = name;
    this.timeline = timeline;
    this.rows = new Set(rows);
  }

  get path(): string {
    return `/v1/tenant/${this.neon.tenant}/timeline/${this.timeline}`;
  }

  get hasHadCompute(): boolean {
    return this.port !== undefined;
  }

  /** Starts a new compute from the pageserver. */
  async start(): Promise<void> {
    const { neon, name } = this;
    this.port ??= await neon.createEndpoint(name);
    const placed =
      neon.hasGenerations && (await until('its placement', () => ask(`${CONTROLLER_URL}/debug${this.path}/locate`)));
    const members = placed
      ? ['--safekeepers-generation', placed.generation, '--safekeepers', placed.sk_set.join()]
      : [];
    const start = () =>
      neon.local('endpoint', 'start', name, `--start-timeout=${START_TIMEOUT_S}s`, '--dev', ...members);
    // neon_local may ask compute_ctl too early.
    await start().catch(async (error: Error) => {
      if (!error.message.endsWith('unexpected compute status: Empty\n')) throw error;
      await this.kill();
      await start();
    });
    await this.sql('create table if not exists acknowledged(id int primary key, filler text)');
    void this.write();
  }

  async kill(): Promise<void> {
    this.ends++;
    for (const file of ['compute_ctl.pid', 'pgdata/postmaster.pid']) {
      const path = join(ENVIRONMENT.NEON_REPO_DIR, 'endpoints', this.name, file);
      await killDaemon(path);
      rmSync(path, { force: true });
    }
  }

  /** Ends the compute when the pageserver has all its WAL. */
  async suspend(): Promise<void> {
    await this.untilIngested();
    this.ends++;
    await this.neon.local('endpoint', 'stop', this.name);
  }

  async sql(text: string, limitS = 60): Promise<string> {
    const [program = '', ...args] = this.psql();
    return (
      await promisify(execFile)(program, [...args, '-c', text], { env: ENVIRONMENT, timeout: limitS * 1_000 })
    ).stdout.trim();
  }

  /** Whether that many more commits are acknowledged in time. */
  async commits(count = 5, limitS = 120): Promise<boolean> {
    const goal = this.acknowledgedAtS.length + count;
    return (await within(limitS, () => this.acknowledgedAtS.length >= goal)) === true;
  }

  /** A new compute reads the table's free space map when the first page is full. Until then its commits need the pageserver. */
  async warmUp(): Promise<void> {
    await this.commits(2 * ROWS_A_PAGE);
  }

  /** The longest time without an acknowledgement since then. */
  pauseSince(sinceS: number): number {
    return longestGap(this.acknowledgedAtS, sinceS, seconds());
  }

  async untilIngested(): Promise<void> {
    const end = parseLsn(await this.sql('select pg_current_wal_flush_lsn()'))!;
    const readLag = async () =>
      (await this.neon.positions())
        .filter((each) => each.timeline_id === this.timeline)
        .map((each) => end - parseLsn(each.last_record_lsn)!)
        .reduce((sum, bytes) => (bytes > 0n ? sum + bytes : sum), 0n);
    // A bulk load can take a busy machine many minutes to ingest, so the deadline is for making progress.
    for (let lag = await readLag(); lag > 0n; lag = await readLag()) {
      await sleep(0.1);
      await until('progress of the ingestion', async () => (await readLag()) < lag);
    }
  }

  /** Ends the compute. After its upload, the pageserver gets one more record, which changes no data. */
  async endInEmptyRecord(): Promise<void> {
    this.isWriting = false;
    // Postgres logs records by itself now and then, which the pageserver counts as data.
    await until('a record without data', async () => {
      await sleep(16);
      await this.untilIngested();
      await this.neon.upload();
      await this.sql("select pg_logical_emit_message(false, 'empty', 'x', true)");
      await this.untilIngested();
      await this.kill();
      await sleep(1);
      return (await ask(`${PAGESERVER_URL}${this.path}/layer`)).in_memory_layers.length === 0 || (await this.start());
    });
  }

  /** Until every safekeeper has the WAL that is written by now. */
  async untilLevel(): Promise<void> {
    const end = parseLsn(await this.sql('select pg_current_wal_flush_lsn()'))!;
    for (const id of IDS)
      await until('a level replica', async () => parseLsn((await this.replica(id))?.flush_lsn ?? '0/0')! >= end);
  }

  async branch(name: string): Promise<Branch> {
    const rows = [...this.rows];
    await this.untilIngested();
    const child = new Branch(this.neon, name, await this.neon.createTimeline(name, this.name), rows);
    for (const row of [...this.rows, ...this.possibleRows]) child.possibleRows.add(row);
    return child;
  }

  /** Its status on that safekeeper; undefined without a replica. */
  replica(id: number) {
    return ask(`${urlOf(id)}${this.path}`);
  }

  /** Acknowledged rows that the compute does not have. */
  async lostRows(): Promise<number[]> {
    const rows = [...this.rows];
    const found = new Set((await this.sql('select id from acknowledged')).split('\n').map(Number));
    return rows.filter((row) => !found.has(row));
  }

  /** Rows that the compute has, though nobody wrote them to this branch, or a rescue has given them up and they came back. */
  async strayRows(): Promise<number[]> {
    const found = (await this.sql('select id from acknowledged')).split('\n').filter(Boolean).map(Number);
    return found.filter((row) => !this.rows.has(row) && !this.possibleRows.has(row));
  }

  /** These are all that some part still has. Newer ones may be gone. */
  keepOnly(rows: readonly number[]): void {
    for (const row of this.rows) this.possibleRows.add(row);
    this.rows.clear();
    for (const row of rows) this.rows.add(row);
  }

  amcheck(): Promise<void> {
    const checks = ['--install-missing', '--heapallindexed', '--schema=public', '--table=pg_catalog.pg_class'];
    return run('amcheck', [join(POSTGRES, 'v17/bin/pg_amcheck'), ...this.login(), ...checks, 'postgres']);
  }

  login(): string[] {
    return ['-h', '127.0.0.1', '-p', `${this.port}`, '-U', 'cloud_admin'];
  }

  private psql(): string[] {
    return [join(POSTGRES, 'v17/bin/psql'), ...this.login(), '-XAtq', '-v', 'ON_ERROR_STOP=1', 'postgres'];
  }

  /** Ends with its connection. A warning says that the wait for the safekeepers was cancelled. */
  private async write(): Promise<void> {
    const [program = '', ...args] = this.psql();
    const client = spawn('sh', ['-c', 'exec "$@" 2>&1', 'sh', program, ...args], { env: ENVIRONMENT });
    const lines = createInterface(client.stdout)[Symbol.asyncIterator]();
    const { ends } = this;
    client.stdin.on('error', () => undefined);
    for (; client.exitCode === null; await sleep(COMMIT_INTERVAL_S)) {
      if (!this.isWriting) continue;
      const row = ++lastRow;
      this.possibleRows.add(row);
      client.stdin.write(`insert into acknowledged values (${row}, repeat('x', 200)) returning id;\n`);
      const { value } = await lines.next();
      if (value !== `${row}` && ends === this.ends) this.errors.push(`${value}`);
      if (value !== `${row}`) break;
      this.rows.add(row);
      this.acknowledgedAtS.push(seconds());
    }
    client.kill();
  }
}
