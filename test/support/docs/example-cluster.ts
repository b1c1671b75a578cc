import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { DEMO_TIMELINES } from '../../../demo/timelines.ts';
import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../../../src/api/names.ts';
import type { Stored } from '../../simulation/machine/kubernetes.ts';
import type { Request, Response } from '../../simulation/machine/network.ts';
import { SafekeeperApi } from '../../simulation/neon/safekeeper-api.ts';
import { TENANT_ID, timelineId } from '../../simulation/neon/timeline.ts';
import { PLAIN_SETUP, type Setup, TYPICAL_SETUP } from '../../simulation/setup.ts';
import { World } from '../../simulation/world.ts';

const TENANT = DEMO_TIMELINES[0]!.tenantId;
/** Names in the simulation, and in the manual. */
const NAMES: ReadonlyArray<readonly [string, string]> = [
  [TENANT_ID, TENANT],
  [`main-${TENANT_ID.slice(0, 8)}`, `neon-${TENANT.slice(0, 8)}`],
  ['"name":"main"', '"name":"neon"'],
  ['/cluster":"main"', '/cluster":"neon"'],
  ['cluster%3Dmain', 'cluster%3Dneon'],
  ['clusters/main', 'clusters/neon'],
  ['main-safekeepers', 'neon-safekeepers'],
  ...Array.from({ length: 100 }, (_, index) => {
    const shown =
      DEMO_TIMELINES[index]?.timelineId ?? createHash('sha256').update(`${index}`).digest('hex').slice(0, 32);
    return [timelineId(index + 1), shown] as const;
  }),
];
const POD_PROXY = /\/pods\/http(?::|%3A)safekeeper-(\d+)(?::|%3A)\d+\/proxy(\/.*)$/;
const toManual = (json: string) => NAMES.reduce((sofar, [own, shown]) => sofar.replaceAll(own, shown), json);
const fromManual = (json: string) => NAMES.reduce((sofar, [own, shown]) => sofar.replaceAll(shown, own), json);

/**
 * The cluster `neon` of the manual: the real controllers in the simulation, so that its output is the same in every run.
 * Time passes only in `pass` and `until`, and after a command has written something.
 */
export class ExampleCluster implements AsyncDisposable {
  readonly world: World;
  private readonly directory = mkdtempSync(join(tmpdir(), 'example-cluster-'));
  readonly kubeconfigPath = join(this.directory, 'kubeconfig');
  private readonly server = createServer((request, response) => {
    void this.serve(request).then(({ status, text }) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(toManual(text)),
    );
  });

  /** Three safekeepers in pods, five minutes after somebody applied the SafekeeperCluster. */
  static async start(
    manifest: object,
    { seed = 1, ...setup }: Partial<Setup> & { seed?: number } = {},
    timelines: object[] = [],
  ): Promise<ExampleCluster> {
    const cluster = new ExampleCluster({ ...PLAIN_SETUP, ...TYPICAL_SETUP, isProtected: true, ...setup }, seed);
    await cluster.listen();
    cluster.world.kubernetes.delete(CLUSTER_RESOURCE.plural, 'main');
    cluster.apply(CLUSTER_RESOURCE.plural, manifest);
    for (const timeline of timelines) cluster.apply(TIMELINE_RESOURCE.plural, timeline);
    await cluster.change(({ operator }) => operator.start());
    // One at a time, as a person or the operator gives them the restore container.
    for (const safekeeper of cluster.world.neon.safekeepers) {
      await cluster.pass(30);
      if (cluster.world.resources.spec.protection) await cluster.change((world) => world.restart(safekeeper));
    }
    await cluster.pass(300 - cluster.world.time.nowMs / 1_000);
    return cluster;
  }

  private constructor(setup: Setup, seed: number) {
    this.world = new World(setup, seed);
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  private apply(plural: string, manifest: object): void {
    const sent = JSON.parse(fromManual(JSON.stringify(manifest))) as Stored;
    this.world.kubernetes.put(plural, sent);
  }

  /** Sorted by name. */
  list(plural: string): Stored[] {
    const objects: Stored[] = JSON.parse(toManual(JSON.stringify(this.world.kubernetes.list(plural))));
    return objects.sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  }

  /** Calls `onChange` with every later version of these objects. */
  watch(plural: string, onChange: (object: Stored) => void): void {
    this.world.kubernetes.observers.add((change) => {
      if (change.plural === plural) onChange(JSON.parse(toManual(JSON.stringify(change.object))));
    });
  }

  /** The pods of these safekeepers come back with empty disks. */
  loseDisks(...ids: number[]): Promise<void> {
    return this.change((world) => ids.forEach((id) => world.wipe(world.neon.safekeeper(id))));
  }

  /** Whatever starts timers has to run in virtual time. */
  change(action: (world: World) => void): Promise<void> {
    return this.world.time.run(async () => action(this.world));
  }

  pass(seconds: number): Promise<void> {
    return this.world.time.run(() => this.world.pass(seconds));
  }

  async until(condition: () => boolean): Promise<void> {
    for (let tenths = 0; !condition(); tenths++) {
      if (tenths > 6_000)
        throw new Error(`never happened: ${condition.toString()}\n${this.world.resources.describe()}`);
      await this.pass(0.1);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.change((world) => world.shutDown());
    this.server.closeAllConnections();
    await once(this.server.close(), 'close');
    rmSync(this.directory, { recursive: true });
  }

  private async listen(): Promise<void> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'prod', cluster: { server: this.url, 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'prod', user: {} }],
      contexts: [{ name: 'prod', context: { cluster: 'prod', user: 'prod' } }],
      'current-context': 'prod',
    };
    writeFileSync(this.kubeconfigPath, JSON.stringify(config));
  }

  private async serve(incoming: IncomingMessage): Promise<Response> {
    const { method, headers, url = '' } = incoming;
    const [path, query] = fromManual(url).split('?');
    const request = { method, path, query, headers, body: fromManual(await text(incoming)) || undefined } as Request;
    const [, id, proxied] = POD_PROXY.exec(request.path) ?? [];
    if (proxied !== undefined) {
      const { neon } = this.world;
      return new SafekeeperApi(neon, neon.safekeeper(Number(id))).serve({ ...request, path: proxied }) as Response;
    }
    const response = this.world.protection!.serve(request) as Response;
    if (method !== 'GET') await this.pass(1);
    return response;
  }
}
