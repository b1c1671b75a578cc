import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createWriteStream, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { MACHINE, run } from './commands.ts';

export const [TENANT, TIMELINE] = ['c'.repeat(32), 'd'.repeat(32)];
/** The node's own address, where pods reach what runs beside them. */
export const [BROKER, PAGESERVER] = ['http://10.99.0.1:50051', 'http://10.99.0.1:9898'];

const { NEON_BIN = '', POSTGRES_DISTRIB_DIR = '', NODE_VOLUMES = '' } = process.env;
export const isReal = NEON_BIN !== '';
const DIRECTORY = join(NODE_VOLUMES, '../compute');
const LOGS = join(NODE_VOLUMES, '../../log');
const PSQL = [join(POSTGRES_DISTRIB_DIR, 'v17/bin/psql'), '-XAtq', 'postgresql://cloud_admin@127.0.0.1:55433/postgres'];
const COMMIT_INTERVAL_MS = 100;
/** What the manual promises. Waiting for a cached name would take up to 30 s. */
const PAUSE_MAX_S = 2;
const BASELINE_MS = 10_000;
const COMPUTE_START_MS = 45_000;

/**
 * A compute that commits ten rows a second, and finds its safekeepers by names that the node's DNS caches for 30 s. With NEON_BIN it
 * is Neon's, with a pageserver and a storage broker. Otherwise it is stand-in/compute.mjs.
 */
export class Compute {
  private readonly children: ChildProcessWithoutNullStreams[] = [];
  private readonly acknowledgedAtMs: number[] = [];
  private safekeepers = '';

  get rowCount(): number {
    return this.acknowledgedAtMs.length;
  }

  /** `safekeepers` is the value of `neon.safekeepers`. */
  async start(safekeepers: string): Promise<void> {
    // The pageserver of an earlier file has a timeline with the same id.
    rmSync(DIRECTORY, { recursive: true, force: true });
    mkdirSync(DIRECTORY, { recursive: true });
    if (isReal) await this.startNeon(safekeepers);
    this.safekeepers = safekeepers;
    await this.startClient();
  }

  /** After `stop`, which has let the pageserver upload nothing. A compute that does not come up is started anew, as by a startup probe. */
  async startAgain(timeout: number): Promise<void> {
    if (isReal) {
      this.startStorage();
      let startedMs = -Infinity;
      const isUp = async () => {
        if (performance.now() - startedMs > COMPUTE_START_MS) {
          for (const child of this.children.splice(2)) end(child);
          await sleep(1_000);
          this.startComputeCtl();
          startedMs = performance.now();
        }
        return await this.sql('select 1').catch(() => 'down');
      };
      await expect.poll(isUp, { timeout }).toBe('1');
    }
    await this.startClient(timeout);
  }

  private async startClient(timeout?: number): Promise<void> {
    const standIn = [
      process.execPath,
      join(import.meta.dirname, 'stand-in/compute.mjs'),
      this.safekeepers,
      `${this.rowCount}`,
    ];
    void this.write(this.spawn('client', isReal ? [...PSQL, '-v', 'ON_ERROR_STOP=1'] : standIn));
    await this.untilCommitting(timeout);
  }

  async untilCommitting(timeout?: number): Promise<void> {
    const goal = this.rowCount + 10;
    await expect.poll(() => this.rowCount, timeout === undefined ? {} : { timeout }).toBeGreaterThan(goal);
  }

  /** A busy machine pauses commits by itself. The baseline is the longest such pause, before the steps and after them. */
  async expectNoPause(what: string, steps: () => Promise<unknown>): Promise<void> {
    const beforeS = await this.longestPauseDuring(() => sleep(BASELINE_MS));
    const pauseS = await this.longestPauseDuring(steps);
    const baselineS = Math.max(beforeS, await this.longestPauseDuring(() => sleep(BASELINE_MS)));
    const who = isReal ? "Neon's compute" : 'stand-in';
    console.log(
      `${what}: commits paused for at most ${pauseS.toFixed(1)} s, and ${baselineS.toFixed(1)} s at rest (${who})`,
    );
    expect(pauseS).toBeLessThan(PAUSE_MAX_S + baselineS);
  }

  /** The longest time without an acknowledged commit. */
  private async longestPauseDuring(steps: () => Promise<unknown>): Promise<number> {
    const first = this.rowCount - 1;
    await steps();
    await this.untilCommitting();
    const times = this.acknowledgedAtMs.slice(first);
    return Math.max(...times.slice(1).map((atMs, index) => atMs - times[index]!)) / 1_000;
  }

  /** Acknowledged rows that a new compute lacks, which has only what the safekeepers and the pageserver give it. */
  async countLostRows(): Promise<number> {
    for (const child of this.children.splice(2)) end(child);
    await expect.poll(() => this.sql('select 1').catch(() => 'down')).toBe('down');
    const { rowCount } = this;
    await this.startPostgres();
    return rowCount - Number(await this.sql(`select count(*) from acknowledged where id <= ${rowCount}`));
  }

  stop(): void {
    for (const child of this.children.splice(0)) end(child);
  }

  private async startNeon(safekeepers: string): Promise<void> {
    const pageserver = [
      `broker_endpoint = '${BROKER}'`,
      `listen_http_addr = '${new URL(PAGESERVER).host}'`,
      `pg_distrib_dir = '${POSTGRES_DISTRIB_DIR}'`,
      `remote_storage = { local_path = '${DIRECTORY}/remote' }`,
      // There is no storage controller.
      "control_plane_api = 'http://127.0.0.1:1'",
      'control_plane_emergency_mode = true',
      "virtual_file_io_engine = 'std-fs'",
    ];
    writeFileSync(join(DIRECTORY, 'pageserver.toml'), pageserver.join('\n'));
    writeFileSync(join(DIRECTORY, 'identity.toml'), 'id = 1');
    this.startStorage();
    const send = (method: string, path: string, body: object) =>
      expect
        .poll(() =>
          run(
            `curl --noproxy '*' -fsS -X ${method} ${PAGESERVER}/v1/tenant/${TENANT}/${path} -d '${JSON.stringify(body)}'`,
          ),
        )
        .toBeTruthy();
    await send('PUT', 'location_config', { mode: 'AttachedSingle', generation: 1, tenant_conf: {} });
    await send('POST', 'timeline', { new_timeline_id: TIMELINE, pg_version: 17 });
    const settings = Object.entries({
      port: 55_433,
      listen_addresses: '127.0.0.1',
      unix_socket_directories: '',
      fsync: 'off',
      shared_buffers: '16MB',
      wal_log_hints: 'on',
      shared_preload_libraries: 'neon',
      synchronous_standby_names: 'walproposer',
      'neon.safekeepers': safekeepers,
      'neon.tenant_id': TENANT,
      'neon.timeline_id': TIMELINE,
      'neon.pageserver_connstring': 'host=127.0.0.1 port=64000',
    }).map(([name, value]) => ({ name, value: `${value}`, vartype: 'string' }));
    const spec = { format_version: 1, suspend_timeout_seconds: -1, cluster: { roles: [], databases: [], settings } };
    writeFileSync(join(DIRECTORY, 'config.json'), JSON.stringify({ spec, compute_ctl_config: { jwks: { keys: [] } } }));
    await this.startPostgres();
    await this.sql('create table acknowledged(id int primary key)');
  }

  private startStorage(): void {
    this.spawn('storage_broker', [join(NEON_BIN, 'storage_broker'), `--listen-addr=${new URL(BROKER).host}`]);
    this.spawn('pageserver', [join(NEON_BIN, 'pageserver'), '-D', DIRECTORY]);
  }

  private async startPostgres(): Promise<void> {
    this.startComputeCtl();
    await expect.poll(() => this.sql('select 1')).toBe('1');
  }

  private startComputeCtl(): void {
    const postgres = join(POSTGRES_DISTRIB_DIR, 'v17/bin/postgres');
    const flags = [
      '--pgdata=pgdata',
      `--connstr=${PSQL.at(-1)}`,
      `--pgbin=${postgres}`,
      '--compute-id=node',
      '--config=config.json',
      '--dev',
    ];
    this.spawn('compute', [join(NEON_BIN, 'compute_ctl'), ...flags]);
  }

  private sql(text: string): Promise<string> {
    return run(`${PSQL.join(' ')} -c '${text}'`);
  }

  private async write(client: ChildProcessWithoutNullStreams): Promise<void> {
    const lines = createInterface(client.stdout)[Symbol.asyncIterator]();
    for (let row = this.rowCount + 1; ; row++) {
      // A row that was never acknowledged may have been committed.
      const insert = `insert into acknowledged values (${row}) on conflict (id) do update set id = excluded.id`;
      client.stdin.write(`${insert} returning id;\n`);
      if ((await lines.next()).value !== `${row}`) return;
      this.acknowledgedAtMs.push(performance.now());
      await sleep(COMMIT_INTERVAL_MS);
    }
  }

  private spawn(name: string, command: readonly string[]): ChildProcessWithoutNullStreams {
    const child = spawn(MACHINE, ['inside', join(import.meta.dirname, 'beside'), ...command], {
      cwd: DIRECTORY,
      stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
    });
    const log = createWriteStream(join(LOGS, `${name}.log`), { flags: 'a' });
    for (const stream of [child.stdout, child.stderr]) stream.pipe(log, { end: false });
    child.stdin.on('error', () => undefined);
    this.children.push(child);
    return child;
  }
}

function end({ stdio }: ChildProcessWithoutNullStreams): void {
  stdio[3]?.destroy();
}
