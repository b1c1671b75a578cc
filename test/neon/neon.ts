import { createPrivateKey, randomBytes } from 'node:crypto';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { parseLsn } from '../../src/domain/lsn.ts';
import { ask, DIRECTORY, ENVIRONMENT, killDaemon, run, TOKENS, until } from './machine.ts';
import { CONTROLLERS_POSTGRES, NEON_BIN, POSTGRES } from './programs.ts';

export const IDS = [1, 2, 3];
/** Started only by the histories that need a fourth. */
export const SPARE_ID = 4;
export const BROKER = '127.0.0.1:50051';
export const CONTROLLER_URL = 'http://127.0.0.1:11234';
export const PAGESERVER_URL = 'http://127.0.0.1:9898';
export const PAGESERVER_TLS_PORT = 9899;
export const [HTTP_PORT, WAL_PORT] = [7676, 5454];

export const addressOf = (id: number) => `127.0.0.1${id}`;
export const urlOf = (id: number) => `http://${addressOf(id)}:${HTTP_PORT}`;
/** Where computes reach a safekeeper, at 127.0.0.1. */
export const gatePortOf = (id: number) => 6450 + id;

/** All of Neon but its safekeepers, run by its own `neon_local`. */
export class Neon {
  readonly tenant = randomBytes(16).toString('hex');
  readonly hasGenerations: boolean;
  /** Ids of the tenant's shards. */
  readonly shards: readonly string[];
  private readonly flushesSoon: boolean;
  private readonly isHosted: boolean;
  private nextPort = 25_000;

  constructor({ hasGenerations = false, flushesSoon = false, isHosted = false }) {
    this.flushesSoon = flushesSoon;
    this.hasGenerations = hasGenerations;
    this.isHosted = isHosted;
    this.shards = (isHosted ? ['-0002', '-0102'] : ['']).map((suffix) => this.tenant + suffix);
  }

  /** What the operator needs where pageserver and storage controller have tokens and TLS. */
  get credentials() {
    const [pageserver, controller] = [TOKENS.get(PAGESERVER_URL), TOKENS.get(CONTROLLER_URL)];
    return { pageserver, controller, 'ca.crt': readFileSync(join(ENVIRONMENT.NEON_REPO_DIR, 'rootCA.crt'), 'utf8') };
  }

  local(...args: Array<string | number>): Promise<void> {
    return run('neon_local', [join(NEON_BIN, 'neon_local'), ...args.map(String)]);
  }

  async start(): Promise<void> {
    const config = join(DIRECTORY, 'neon.toml');
    writeFileSync(config, this.config());
    await this.local('init', '--config', config);
    if (this.isHosted) {
      const key = createPrivateKey(readFileSync(join(ENVIRONMENT.NEON_REPO_DIR, 'auth_private_key.pem')));
      const issue = (scope: string) => new SignJWT({ scope }).setProtectedHeader({ alg: 'EdDSA' }).sign(key);
      TOKENS.set(PAGESERVER_URL, await issue('pageserverapi')).set(CONTROLLER_URL, await issue('admin'));
    }
    // Its Postgres would leave a socket in /tmp, which all histories share.
    const database = join(ENVIRONMENT.NEON_REPO_DIR, 'storage_controller_db');
    const postgres = join(POSTGRES, CONTROLLERS_POSTGRES);
    const initdb = [join(postgres, 'bin/initdb'), '--no-sync', '--username', ENVIRONMENT.USER, '--pgdata', database];
    await run('initdb', initdb, { LD_LIBRARY_PATH: join(postgres, 'lib') });
    appendFileSync(join(database, 'postgresql.auto.conf'), "unix_socket_directories=''\n");
    await this.local('storage-broker', 'start', '--start-timeout=120s');
    await this.local('storage-controller', 'start', '--start-timeout=120s');
    // neon_local registers them at 127.0.0.1.
    for (const id of this.hasGenerations ? [...IDS, SPARE_ID] : []) {
      const place = { host: addressOf(id), port: WAL_PORT, http_port: HTTP_PORT, availability_zone_id: `zone-${id}` };
      const body = { id, region_id: 'local', version: 1, ...place };
      await until('the registration', () => ask(`${CONTROLLER_URL}/control/v1/safekeeper/${id}`, 'POST', body));
    }
    if (this.hasGenerations) await this.schedule(SPARE_ID, 'Pause');
    await this.startPageserver();
  }

  async schedule(id: number, policy: 'Active' | 'Pause'): Promise<void> {
    const url = `${CONTROLLER_URL}/control/v1/safekeeper/${id}/scheduling_policy`;
    await until('the policy', () => ask(url, 'POST', { scheduling_policy: policy }));
  }

  async startPageserver(): Promise<void> {
    await this.local('pageserver', 'start', '--start-timeout=180s');
    await until(
      'an active pageserver',
      async () => (await ask(`${CONTROLLER_URL}/control/v1/node/1`))?.availability === 'Active',
    );
  }

  /** Has the pageserver upload all that it has now. */
  async upload(): Promise<void> {
    const set = (value: string | null) =>
      until('the setting', () =>
        ask(`${CONTROLLER_URL}/v1/tenant/config`, 'PATCH', { tenant_id: this.tenant, checkpoint_timeout: value }),
      );
    const goals = new Map((await this.positions()).map((each) => [each.timeline_id, each.last_record_lsn]));
    await set('1s');
    const isUploaded = (each) => parseLsn(each.remote_consistent_lsn)! >= parseLsn(goals.get(each.timeline_id))!;
    await until('the upload', async () => (await this.positions()).every(isUploaded));
    await set(null);
  }

  /** Only the second shard uploads, as it does when it has got more data than the first. */
  async uploadSecondShard(): Promise<void> {
    const url = `${PAGESERVER_URL}/v1/tenant/${this.shards[1]}`;
    const location = await ask(`${PAGESERVER_URL}/v1/location_config/${this.shards[1]}`);
    const set = (settings: object) =>
      until('the setting', () =>
        ask(`${url}/location_config`, 'PUT', { ...location, tenant_conf: { ...location.tenant_conf, ...settings } }),
      );
    const read = async (field: string) => parseLsn((await ask(`${url}/timeline`))[0][field])!;
    const goal = await read('last_record_lsn');
    await set({ checkpoint_timeout: '1s' });
    await until('the upload', async () => (await read('remote_consistent_lsn')) >= goal);
    await set({});
  }

  /** Of each timeline on each shard. */
  async positions() {
    const list = (shard: string) => until('the timelines', () => ask(`${PAGESERVER_URL}/v1/tenant/${shard}/timeline`));
    return (await Promise.all(this.shards.map(list))).flat();
  }

  killPageserver(): Promise<void> {
    return killDaemon(join(ENVIRONMENT.NEON_REPO_DIR, 'pageserver_1/pageserver.pid'));
  }

  /** Returns the id of the tenant's first timeline, or of a branch of it. */
  async createTimeline(name: string, parent?: string): Promise<string> {
    const timeline = randomBytes(16).toString('hex');
    const ids = ['--tenant-id', this.tenant, '--timeline-id', timeline];
    if (parent !== undefined)
      await this.local('timeline', 'branch', ...ids, '--branch-name', name, '--ancestor-branch-name', parent);
    else {
      const sharding = this.isHosted ? ['--shard-count=2', '--shard-stripe-size=8'] : [];
      await this.local('tenant', 'create', ...ids, '--pg-version=17', ...sharding);
      await this.local('mappings', 'map', '--branch-name', name, ...ids);
    }
    return timeline;
  }

  /** Returns its port. */
  async createEndpoint(name: string): Promise<number> {
    const port = (this.nextPort += 3);
    const ports = ['--pg-port', port, '--external-http-port', port + 1, '--internal-http-port', port + 2];
    await this.local('endpoint', 'create', name, '--tenant-id', this.tenant, '--branch-name', name, ...ports);
    const settings = "unix_socket_directories=''\nshared_buffers=16MB\nwal_sender_timeout=60s\n";
    appendFileSync(join(ENVIRONMENT.NEON_REPO_DIR, 'endpoints', name, 'postgresql.conf'), settings);
    return port;
  }

  private config(): string {
    const safekeepers = (this.hasGenerations ? [...IDS, SPARE_ID] : IDS).map(
      (id) => `[[safekeepers]]\nid = ${id}\npg_port = ${gatePortOf(id)}\nhttp_port = ${HTTP_PORT}`,
    );
    return `
      control_plane_api = '${CONTROLLER_URL}/upcall/v1/'
      pg_distrib_dir = '${POSTGRES}'
      neon_distrib_dir = '${NEON_BIN}'
      default_tenant_id = '${this.tenant}'
      generate_local_ssl_certs = ${this.isHosted}
      broker = { listen_addr = '${BROKER}' }
      endpoint_storage = { listen_addr = '127.0.0.1:9993' }
      storage_controller = { timelines_onto_safekeepers = ${this.hasGenerations}, max_offline = '60s', heartbeat_interval = '3s' }
      [[pageservers]]
      id = 1
      listen_pg_addr = '127.0.0.1:6400'
      listen_http_addr = '${new URL(PAGESERVER_URL).host}'
      pg_auth_type = 'Trust'
      http_auth_type = '${this.isHosted ? 'NeonJWT' : 'Trust'}'
      ${this.isHosted ? `listen_https_addr = '127.0.0.1:${PAGESERVER_TLS_PORT}'` : ''}
      grpc_auth_type = 'Trust'
      no_sync = false
      virtual_file_io_engine = 'std-fs'
      # Otherwise the pageserver evicts all its layers every minute if other files fill four fifths of this machine's disk.
      disk_usage_based_eviction = { enabled = false }
      ${this.flushesSoon ? "tenant_config = { checkpoint_timeout = '5s', compaction_period = '5s' }" : ''}
      ${safekeepers.join('\n')}`;
  }
}
