import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { type AgentOptions, type RunningAgent, startAgent } from '../../../src/agent/agent.ts';
import { API_VERSION, CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../../../src/api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../../src/api/resources.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { runControllers } from '../../../src/controllers/run-controllers.ts';
import { HttpClient, type HttpClientOptions } from '../../../src/http/client.ts';
import type { OpenHttp } from '../../../src/http/renewable-client.ts';
import { EVENTS, EventRecorder, type KubeEvent } from '../../../src/kube/reporting/events.ts';
import { fixedAccess } from '../../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../../src/kube/kube-client.ts';
import { createRegistry, createRuntimeMetrics } from '../../../src/observability/metrics.ts';
import { type ApiServer, openApi } from '../kubernetes/api-server.ts';
import { agentOptions, placeTimeline, safekeeperId, TENANT } from '../agent/test-agent.ts';
import { PATIENCE_MS } from '../eventually.ts';
import { fastClock } from '../fast-clock.ts';
import { type Proxy, startProxy } from './proxy.ts';
import { TimelineHistory } from './timeline-history.ts';

export { conditionOf, isReady, reasonsOf } from './conditions.ts';

/** Speed of the operator's clock: a grace period of 15 s takes 0.6 s. */
const SPEED = 25;
/** For a machine that is busy with other things. */
const WAIT_MS = PATIENCE_MS;

/** A safekeeper whose process and disk a test can remove. */
export interface TestSafekeeper {
  readonly id: number;
  readonly dataDirectory: string;
  /** The address that everybody uses. */
  readonly proxy: Proxy;
  /** The address behind the proxy. */
  readonly url: string;
  stop(): Promise<void>;
  start(): Promise<void>;
  wipe(): void;
}

export interface OperatorOptions {
  /** Receives all log lines. */
  readonly logTo?: { write(line: string): void };
  /** Opens connections to safekeepers. */
  readonly openHttp?: OpenHttp;
}

/** A Kubernetes API, a KubeClient, and agents; without an operator. */
export class TestWorld implements AsyncDisposable {
  readonly api: ApiServer;
  readonly client: KubeClient;
  readonly clock: Clock = fastClock(SPEED);
  readonly safekeepers: TestSafekeeper[] = [];
  /** Metrics of the last started operator. */
  registry = createRegistry();
  private readonly never = new AbortController().signal;
  private readonly watching = new AbortController();
  private readonly history: TimelineHistory;
  private readonly warnings = new Set<string>();
  private readonly disposals: Array<() => Promise<void> | void> = [];

  static async start(
    safekeeperCount: number,
    prepare: (dataDirectory: string, id: number) => Promise<void>,
    { ownApi = false, ...changes }: Partial<AgentOptions> & { readonly ownApi?: boolean } = {},
  ): Promise<TestWorld> {
    const world = new TestWorld(await openApi({ own: ownApi }));
    for (let id = 1; id <= safekeeperCount; id++) {
      const dataDirectory = mkdtempSync(join(tmpdir(), `safekeeper-${id}-`));
      await prepare(dataDirectory, id);
      const safekeeper = await startSafekeeper(id, dataDirectory, changes);
      world.safekeepers.push(safekeeper);
      world.disposals.push(async () => {
        await safekeeper.proxy[Symbol.asyncDispose]();
        await safekeeper.stop();
        rmSync(dataDirectory, { recursive: true, force: true });
      });
    }
    return world;
  }

  private constructor(api: ApiServer) {
    this.api = api;
    const runtime = this.runtime();
    const access = { server: api.url, headers: {}, tls: { verify: true }, namespace: undefined };
    this.client = new KubeClient(fixedAccess(access), runtime);
    this.history = new TimelineHistory(this.client, this.api.namespace, this.watching.signal);
  }

  private runtime(logTo?: OperatorOptions['logTo']) {
    const metrics = createRuntimeMetrics(createRegistry());
    const kept = { write: (line: string) => void this.warnings.add(JSON.parse(line).msg) };
    const log = logTo === undefined ? pino({ level: 'warn' }, kept) : pino({ level: 'trace' }, logTo);
    return { clock: this.clock, random: Math.random, log, metrics };
  }

  /** Starts the controllers in this process. Disposing the world, or calling `stop`, stops them. */
  startOperator(operator: OperatorOptions = {}): { stop(): Promise<void> } {
    const openHttp = operator.openHttp ?? ((http: HttpClientOptions) => new HttpClient(http));
    const runtime = this.runtime(operator.logTo);
    this.registry = createRegistry();
    const drain = new AbortController();
    const events = new EventRecorder({
      client: this.client,
      runtime,
      component: 'safekeeper-operator',
      instance: 'test',
    });
    const sending = events.run(drain.signal);
    const options = {
      client: this.client,
      events,
      runtime,
      openHttp,
      isLeading: () => true,
      registry: this.registry,
      namespace: this.api.namespace,
    };
    const running = runControllers(options, drain.signal, this.never);
    const stop = async () => {
      drain.abort();
      await Promise.all([running, sending]);
    };
    this.disposals.unshift(stop);
    return { stop };
  }

  /** Messages of all warnings and errors in the operator's log, each once. */
  complaints(): string[] {
    return [...this.warnings].sort();
  }

  /** Creates a cluster of all safekeepers with the shortest grace period. */
  async createCluster(spec: Record<string, unknown> = {}): Promise<void> {
    const recovery = { gracePeriod: '15s', ...(spec.recovery as object | undefined) };
    const inventory = { interval: '3s', ...(spec.inventory as object | undefined) };
    const safekeepers = this.safekeepers.map(({ id, proxy }) => ({ id, url: proxy.url }));
    const object = {
      apiVersion: API_VERSION,
      kind: CLUSTER_RESOURCE.kind,
      metadata: { name: 'main', namespace: this.api.namespace },
      spec: { safekeepers, ...spec, recovery, inventory },
    };
    await this.client.create(CLUSTER_RESOURCE, object as unknown as SafekeeperCluster, this.never);
  }

  /** Creates a timeline object like a person. `name` is also the digit that its timeline id repeats. */
  async createTimeline(
    name: string,
    spec: Record<string, unknown> = {},
    annotations: Record<string, string> = {},
  ): Promise<void> {
    const object = {
      apiVersion: API_VERSION,
      kind: TIMELINE_RESOURCE.kind,
      metadata: { name: `timeline-${name}`, namespace: this.api.namespace, annotations },
      spec: { clusterRef: { name: 'main' }, tenantId: TENANT, timelineId: timelineId(name), ...spec },
    };
    await this.client.create(TIMELINE_RESOURCE, object as unknown as SafekeeperTimeline, this.never);
  }

  /** Merge-patches `cluster`, or the object of the timeline with this digit. */
  async patch(what: string, patch: Record<string, unknown>): Promise<void> {
    if (what === 'cluster') {
      await this.client.mergePatch(
        CLUSTER_RESOURCE,
        { namespace: this.api.namespace, name: 'main' },
        patch,
        this.never,
      );
      return;
    }
    const { name } = (await this.timeline(what)).metadata;
    await this.client.mergePatch(TIMELINE_RESOURCE, { namespace: this.api.namespace, name }, patch, this.never);
  }

  async annotate(what: string, annotations: Record<string, string | null>): Promise<void> {
    await this.patch(what, { metadata: { annotations } });
  }

  async deleteCluster(): Promise<void> {
    await this.client.delete(CLUSTER_RESOURCE, { namespace: this.api.namespace, name: 'main' }, {}, this.never);
  }

  async deleteTimeline(digit: string): Promise<void> {
    const { name } = (await this.timeline(digit)).metadata;
    await this.client.delete(TIMELINE_RESOURCE, { namespace: this.api.namespace, name }, {}, this.never);
  }

  async timeline(digit: string): Promise<SafekeeperTimeline> {
    const found = (await this.timelines()).find(({ spec }) => spec.timelineId === timelineId(digit));
    if (found === undefined) throw new Error(`timeline ${digit} has no object`);
    return found;
  }

  /** Stops the safekeeper, deletes its disk, and starts it again. */
  async wipe(id: number): Promise<void> {
    const safekeeper = this.safekeeper(id);
    await safekeeper.stop();
    safekeeper.wipe();
    await safekeeper.start();
  }

  safekeeper(id: number): TestSafekeeper {
    const found = this.safekeepers[id - 1];
    if (found === undefined) throw new Error(`there is no safekeeper ${id}`);
    return found;
  }

  /** Bodies of all pull requests to any safekeeper. */
  pulls(): Array<{ readonly timeline_id: string; readonly http_hosts: readonly string[]; readonly mconf?: unknown }> {
    const requests = this.safekeepers.flatMap(({ proxy }) => proxy.requests);
    return requests.filter(({ path }) => path === '/v1/pull_timeline').map(({ body }) => JSON.parse(body));
  }

  /** Number of requests to the safekeeper that match `METHOD path`. */
  askedFor(id: number, pattern: RegExp): number {
    return this.safekeeper(id).proxy.requests.filter(({ method, path }) => pattern.test(`${method} ${path}`)).length;
  }

  /** Lets this many seconds of operator time pass. */
  async pass(seconds: number): Promise<void> {
    await this.clock.sleep(seconds * 1_000, this.never);
  }

  /** Waits until nothing was written for 30 seconds of operator time. */
  async settles(): Promise<void> {
    const versions = async () =>
      [await this.cluster(), ...(await this.timelines())].map(({ metadata }) => metadata.resourceVersion).join();
    let before: string;
    let tries = 0;
    do {
      if (++tries > 10) throw new Error('resourceVersions do not stay still');
      before = await versions();
      await this.pass(30);
    } while (before !== (await versions()));
  }

  async eventReasons(): Promise<string[]> {
    return (await this.events()).map(({ reason }) => reason);
  }

  /** Events are sent beside the status writes, a little later. */
  async untilEvents(...reasons: string[]): Promise<void> {
    const deadlineMs = performance.now() + WAIT_MS;
    for (;;) {
      const seen = await this.eventReasons();
      if (reasons.every((reason) => seen.includes(reason))) return;
      if (performance.now() > deadlineMs) throw new Error(`no event ${reasons.join(', ')}, only ${seen.join(', ')}`);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  async cluster(): Promise<SafekeeperCluster> {
    return await this.client.get(CLUSTER_RESOURCE, { namespace: this.api.namespace, name: 'main' }, this.never);
  }

  async timelines(): Promise<readonly SafekeeperTimeline[]> {
    const { items } = await this.client.list<SafekeeperTimeline>(
      TIMELINE_RESOURCE,
      { namespace: this.api.namespace },
      undefined,
      this.never,
    );
    return items;
  }

  async events(): Promise<readonly KubeEvent[]> {
    const { items } = await this.client.list(EVENTS, { namespace: this.api.namespace }, undefined, this.never);
    return items;
  }

  /** Waits until every timeline, and at least `countMin` of them, matches. */
  async untilTimelines(
    what: string,
    countMin: number,
    fits: (timeline: SafekeeperTimeline) => boolean,
    waitMs = WAIT_MS,
  ): Promise<readonly SafekeeperTimeline[]> {
    const found = await poll(
      what,
      () => this.timelines(),
      (all) => all.length >= countMin && all.every(fits),
      waitMs,
    );
    for (const timeline of found) this.history.forgetUntil(timeline);
    return found;
  }

  /** Waits until the timeline `digit` matches, or has matched since the last wait for it. */
  async untilTimeline(
    digit: string,
    what: string,
    fits: (timeline: SafekeeperTimeline) => boolean,
    waitMs = WAIT_MS,
  ): Promise<SafekeeperTimeline> {
    const isIt = (timeline: SafekeeperTimeline) => timeline.spec.timelineId === timelineId(digit) && fits(timeline);
    const read = async () => {
      const timelines = await this.timelines();
      return { timelines, found: timelines.find(isIt) ?? this.history.find(isIt) };
    };
    const { found } = await poll(what, read, (seen) => seen.found !== undefined, waitMs);
    if (found === undefined) throw new Error('poll returns what fits');
    this.history.forgetUntil(found);
    return found;
  }

  async untilCluster(
    what: string,
    fits: (cluster: SafekeeperCluster) => boolean,
    waitMs = WAIT_MS,
  ): Promise<SafekeeperCluster> {
    return await poll(what, () => this.cluster(), fits, waitMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.watching.abort();
    for (const dispose of this.disposals) await dispose();
    await this.client[Symbol.asyncDispose]();

    await this.api[Symbol.asyncDispose]();
  }
}

export function timelineId(digit: string): string {
  return digit.repeat(32);
}

/** Writes timelines 1, 2, … to every data directory, by default as recorded with generation 0. */
export function place(count: number, snapshot = 'gen0_v9'): (dataDirectory: string) => Promise<void> {
  return async (dataDirectory) => {
    for (let digit = 1; digit <= count; digit++) {
      await placeTimeline(dataDirectory, { snapshot, tenantId: TENANT, timelineId: timelineId(String(digit)) });
    }
  };
}

async function poll<Value>(
  what: string,
  read: () => Promise<Value>,
  fits: (value: Value) => boolean,
  waitMs = WAIT_MS,
): Promise<Value> {
  const deadlineMs = performance.now() + waitMs;
  for (;;) {
    const value = await read();
    if (fits(value)) return value;
    if (performance.now() > deadlineMs)
      throw new Error(`never happened: ${what}\n${JSON.stringify(value, undefined, 1)}`);
    await new Promise((resolve) => setTimeout(resolve, 30));
  }
}

async function startSafekeeper(
  id: number,
  dataDirectory: string,
  changes: Partial<AgentOptions>,
): Promise<TestSafekeeper> {
  const proxy = await startProxy();
  const http = new HttpClient();
  let agent: RunningAgent | undefined;
  const safekeeper: TestSafekeeper = {
    id,
    dataDirectory,
    proxy,
    get url() {
      return agent?.url ?? '';
    },
    async start() {
      const options = { ...agentOptions(dataDirectory), http, safekeeperId: safekeeperId(id), ...changes };
      agent = await startAgent(options, new AbortController().signal);
      proxy.target = agent.url;
    },
    async stop() {
      proxy.target = undefined;
      await agent?.[Symbol.asyncDispose]();
      agent = undefined;
    },
    wipe() {
      rmSync(dataDirectory, { recursive: true, force: true });
      mkdirSync(dataDirectory);
    },
  };
  await safekeeper.start();
  return safekeeper;
}
