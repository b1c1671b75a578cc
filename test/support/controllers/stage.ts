import { onTestFinished } from 'vitest';
import { API_VERSION, CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../../../src/api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../../src/api/resources.ts';
import { useTimers } from '../../../src/base/deadline.ts';
import type { KubeEvent } from '../../../src/kube/reporting/events.ts';
import { Referee } from '../../simulation/checks/referee.ts';
import { Proxy } from '../../simulation/machine/proxy.ts';
import type { Compute } from '../../simulation/neon/compute.ts';
import type { Replica } from '../../simulation/neon/safekeeper.ts';
import { STORAGE_CONTROLLER_URL } from '../../simulation/neon/storage-controller.ts';
import { TENANT_ID, type Timeline, timelineId } from '../../simulation/neon/timeline.ts';
import { KUBERNETES_URL } from '../../simulation/product/operator.ts';
import { PLAIN_SETUP, type Setup } from '../../simulation/setup.ts';
import { traceTraffic } from '../../simulation/trace.ts';
import { World } from '../../simulation/world.ts';
import { isReady } from './conditions.ts';

/** Longer than a round of the scrub, and than the longest backoff. */
const WAIT_MAX_S = 900;
const CLUSTERS = CLUSTER_RESOURCE.plural;
const TIMELINES = TIMELINE_RESOURCE.plural;

/** Timelines are on the first three safekeepers, unless `on` names others. */
type Cast = Partial<Pick<Setup, 'safekeepers' | 'timelines' | 'generations' | 'storageController'>> & {
  readonly on?: readonly number[];
};
type Spec = Readonly<Record<string, unknown>>;

/**
 * The simulated world, for one test of the controllers. Safekeepers and timelines are numbered from 1. Time passes only
 * while the test waits, and the test fails when the referee objects. With `TRACE=1` it prints what the operator does.
 */
export class Stage {
  readonly simulated: World;
  /** In front of the Kubernetes API, the storage controller, and each safekeeper. */
  readonly api: Proxy;
  readonly controller: Proxy;
  readonly proxies: readonly Proxy[];
  private readonly referee: Referee;
  private readonly waived = new Set<string>();

  /** With a cluster, and an operator that has found everything Ready. */
  static async ready(cast: Cast = {}, spec: Spec = {}): Promise<Stage> {
    const stage = new Stage(cast);
    stage.createCluster(spec);
    stage.startOperator();
    if (stage.cluster().spec.inventory?.timelines === 'All')
      await stage.untilTimelines('Ready', stage.neon.timelines.length, isReady);
    await stage.untilCluster('Ready', isReady);
    // What it has begun at its start is over then.
    await stage.pass(2);
    return stage;
  }

  /** Without a cluster and without an operator. */
  constructor({ timelines = 1, on, ...setup }: Cast = {}) {
    const print = process.env.TRACE ? console.log : undefined;
    const world = (this.simulated = new World({ ...PLAIN_SETUP, ...setup, timelines: 0 }, 1, print));
    const members = on ?? world.neon.safekeepers.slice(0, 3).map(({ id }) => id);
    for (let count = 0; count < timelines; count++) world.neon.createTimeline(members);
    world.kubernetes.delete(CLUSTERS, 'main');
    this.api = new Proxy(world.time);
    this.controller = new Proxy(world.time);
    this.proxies = world.neon.safekeepers.map(() => new Proxy(world.time));
    world.network.proxyOf = (origin) => this.proxyOf(origin);
    traceTraffic(world);
    this.referee = new Referee(world);
    const { findings } = this.referee;
    const timers = useTimers(world.time.after);
    onTestFinished(() => {
      timers[Symbol.dispose]();
      const failures = [...findings.failures].filter(([kind]) => !this.waived.has(kind));
      if (failures.length > 0) throw new Error(failures.map((failure) => failure.join(': ')).join('\n'));
    });
  }

  /** Switches checks of the referee off, where a test does what random histories never do. */
  waive(...kinds: string[]): void {
    for (const kind of kinds) this.waived.add(kind);
  }

  get neon() {
    return this.simulated.neon;
  }

  get kubernetes() {
    return this.simulated.kubernetes;
  }

  get operator() {
    return this.simulated.operator;
  }

  startOperator(): void {
    this.operator.start();
  }

  stopOperator(): Promise<void> {
    return this.simulated.time.run(() => this.operator.stop());
  }

  // Safekeepers

  /** For `spec.safekeepers`. */
  get addresses(): Array<{ id: number; url: string }> {
    return this.neon.safekeepers.map(({ id, url }) => ({ id, url }));
  }

  url(id: number): string {
    return this.neon.safekeeper(id).url;
  }

  /** Gives a safekeeper one more address, or takes that away. Returns its URL. */
  route(host: string, id: number | undefined): string {
    const url = `http://${host}:7676`;
    if (id === undefined) this.neon.aliases.delete(url);
    else this.neon.aliases.set(url, this.neon.safekeeper(id));
    return url;
  }

  proxy(id: number): Proxy {
    return this.proxies[id - 1]!;
  }

  stop(id: number): void {
    this.simulated.deletePod(this.neon.safekeeper(id));
  }

  /** Also restarts one that runs. */
  start(id: number): void {
    this.simulated.restart(this.neon.safekeeper(id));
  }

  /** Restarts them with empty disks. */
  wipe(...ids: number[]): void {
    for (const id of ids) this.simulated.wipe(this.neon.safekeeper(id));
  }

  /** What is true of the timeline, whatever its object says. */
  truth(number: number): Timeline {
    return this.neon.timelines[number - 1]!;
  }

  replica(id: number, number = 1): Replica {
    return this.neon.safekeeper(id).disk.get(this.truth(number))!;
  }

  /** Restarts the safekeeper with this replica of the timeline, or without any. Returns the one that it had. */
  exchange(id: number, number: number, replica: Replica | undefined): Replica {
    const before = this.replica(id, number);
    const safekeeper = this.neon.safekeeper(id);
    safekeeper.lose(this.truth(number));
    if (replica !== undefined) safekeeper.disk.set(this.truth(number), { ...replica });
    this.start(id);
    return before;
  }

  /** The replica loses WAL files, and its safekeeper does not notice. */
  damage(id: number, number = 1): void {
    const replica = this.replica(id, number);
    replica.damage = { atMs: this.simulated.time.nowMs, position: replica.commit };
  }

  /** Returns when it leads, and every member has got WAL from it. */
  async startCompute(number: number): Promise<Compute> {
    this.neon.startCompute(this.truth(number));
    await this.pass(10);
    return this.truth(number).compute!;
  }

  /** Bodies of all pull requests to any safekeeper. */
  pulls(): Array<{ readonly timeline_id: string; readonly http_hosts: readonly string[]; readonly mconf?: unknown }> {
    return this.proxies.flatMap((proxy) => proxy.asked(/pull_timeline/)).map(({ body }) => JSON.parse(body!));
  }

  /** Number of requests to the safekeeper that match `METHOD path`. */
  askedFor(id: number, pattern: RegExp): number {
    return this.proxy(id).asked(pattern).length;
  }

  // Objects

  /** Of all safekeepers, with the shortest grace period. */
  createCluster(spec: Spec = {}, name = 'main'): void {
    const recovery = { gracePeriod: '15s', ...(spec.recovery as object) };
    const inventory = { interval: '3s', ...(spec.inventory as object) };
    const source = 'discovery' in spec ? {} : { safekeepers: this.addresses };
    this.kubernetes.put(CLUSTERS, {
      apiVersion: API_VERSION,
      kind: CLUSTER_RESOURCE.kind,
      metadata: { name },
      spec: { ...source, ...spec, recovery, inventory },
    });
  }

  /** Creates the object `timeline-NUMBER`, like a person. */
  createTimeline(number: number, spec: Spec = {}, annotations: Record<string, string> = {}): void {
    this.kubernetes.put(TIMELINES, {
      apiVersion: API_VERSION,
      kind: TIMELINE_RESOURCE.kind,
      metadata: { name: `timeline-${number}`, annotations },
      spec: { clusterRef: { name: 'main' }, tenantId: TENANT_ID, timelineId: timelineId(number), ...spec },
    });
  }

  /** A merge patch of the cluster, or of the object of a timeline. */
  patch(what: 'cluster' | number, patch: object): void {
    if (what === 'cluster') this.kubernetes.patch(CLUSTERS, 'main', patch);
    else this.kubernetes.patch(TIMELINES, this.timeline(what).metadata.name, patch);
    this.referee.noteDisturbance();
  }

  annotate(what: 'cluster' | number, annotations: Record<string, string | null>): void {
    this.patch(what, { metadata: { annotations } });
  }

  /** With the objects that it owns, as the garbage collector would. */
  deleteCluster(): void {
    const { uid } = this.kubernetes.delete(CLUSTERS, 'main')!.metadata;
    for (const { metadata } of this.timelines())
      if (metadata.ownerReferences?.some((owner) => owner.uid === uid))
        this.kubernetes.delete(TIMELINES, metadata.name);
  }

  deleteTimeline(number: number): void {
    this.simulated.resources.acceptedAtMs.set(this.truth(number), this.simulated.time.nowMs);
    this.kubernetes.delete(TIMELINES, this.timeline(number).metadata.name);
  }

  cluster(name = 'main'): SafekeeperCluster {
    return this.kubernetes.get(CLUSTERS, name) as never;
  }

  timelines(): SafekeeperTimeline[] {
    return this.kubernetes.list(TIMELINES) as never;
  }

  timeline(number: number): SafekeeperTimeline {
    const [found] = this.objectsOf(number);
    if (found === undefined) throw new Error(`timeline ${number} has no object`);
    return found;
  }

  events(): KubeEvent[] {
    return this.kubernetes.list('events') as never;
  }

  eventReasons(): string[] {
    return this.events().map(({ reason }) => reason);
  }

  // Time

  pass(seconds: number): Promise<void> {
    return this.simulated.time.run(() => this.simulated.pass(seconds));
  }

  /** Waits until the probe, which is asked after every request and every write, returns something. */
  async until<Found>(what: string, probe: () => Found | undefined | false): Promise<Found> {
    const { time, network, kubernetes } = this.simulated;
    let found = probe();
    if (found) return found;
    let end = () => {};
    const look = () => {
      found ||= probe();
      if (found) end();
    };
    const deadline = time.after(WAIT_MAX_S * 1_000, () => end());
    for (const { observers } of [network, kubernetes]) observers.add(look);
    await time.run(() => new Promise<void>((resolve) => (end = resolve)));
    for (const { observers } of [network, kubernetes]) observers.delete(look);
    deadline.cancel();
    if (found) return found;
    const said = [...kubernetes.list(CLUSTERS), ...kubernetes.list(TIMELINES)].map(({ metadata, status }) => {
      const { state, message } = (status ?? {}) as Spec;
      return `${metadata.name}: ${String(state)}: ${String(message)}`;
    });
    throw new Error([`never happened: ${what}`, ...said].join('\n'));
  }

  untilCluster(what: string, fits: (cluster: SafekeeperCluster) => boolean | undefined): Promise<SafekeeperCluster> {
    return this.until(what, () => fits(this.cluster()) && this.cluster());
  }

  untilTimeline(number: number, what: string, fits: (timeline: SafekeeperTimeline) => boolean | undefined) {
    return this.until(what, () => this.objectsOf(number).find(fits));
  }

  /** Waits until every timeline, and at least `countMin` of them, fits. */
  untilTimelines(what: string, countMin: number, fits: (timeline: SafekeeperTimeline) => boolean | undefined) {
    return this.until(what, () => {
      const all = this.timelines();
      return all.length >= countMin && all.every(fits) && all;
    });
  }

  async untilEvents(...reasons: string[]): Promise<void> {
    await this.until(`events ${reasons.join(', ')}`, () => reasons.every((each) => this.eventReasons().includes(each)));
  }

  /** Waits until nothing was written for 30 seconds. */
  async settles(): Promise<void> {
    const versions = () => [this.cluster(), ...this.timelines()].map(({ metadata }) => metadata.resourceVersion).join();
    for (let tries = 0; tries < 10; tries++) {
      const before = versions();
      await this.pass(30);
      if (versions() === before) return;
    }
    throw new Error('resourceVersions do not stay still');
  }

  private objectsOf(number: number): SafekeeperTimeline[] {
    return this.timelines().filter(({ spec }) => spec.timelineId === timelineId(number));
  }

  private proxyOf(origin: string): Proxy | undefined {
    if (origin === KUBERNETES_URL) return this.api;
    if (origin === STORAGE_CONTROLLER_URL) return this.controller;
    const safekeeper = this.neon.safekeeperAt(origin);
    return safekeeper && this.proxy(safekeeper.id);
  }
}
