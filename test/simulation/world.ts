import { setLimits } from './limits.ts';
import { Kubernetes } from './machine/kubernetes.ts';
import { Network, type Server } from './machine/network.ts';
import { Nodes } from './machine/nodes.ts';
import { POD_LABELS, Pods } from './machine/pods.ts';
import { Random } from './machine/random.ts';
import { Time } from './machine/time.ts';
import { Neon } from './neon/neon.ts';
import { Bucket } from './neon/bucket.ts';
import { Pageserver, PAGESERVER_URL } from './neon/pageserver.ts';
import { SafekeeperApi } from './neon/safekeeper-api.ts';
import { type Disk, marksOf, type Safekeeper, snapshotOf } from './neon/safekeeper.ts';
import { STORAGE_CONTROLLER_URL, StorageController } from './neon/storage-controller.ts';
import type { Timeline } from './neon/timeline.ts';
import { connectWalService } from './neon/wal-push.ts';
import type { Host } from './product/host.ts';
import { KUBERNETES_URL, Operator } from './product/operator.ts';
import { Protection } from './product/protection.ts';
import { Resources } from './product/resources.ts';
import { Restore, type RestoreFlags } from './product/restore.ts';
import type { Setup } from './setup.ts';

const SPARE_NODES = 3;

/** Neon on Kubernetes, and the product that looks after it. */
export class World {
  readonly setup: Setup;
  readonly time = new Time();
  readonly kubernetes = new Kubernetes(this.time);
  readonly network: Network;
  readonly neon: Neon;
  readonly storageController: StorageController;
  readonly resources: Resources;
  readonly operator: Operator;
  readonly protection: Protection | undefined;
  /** Those of the set-up. With them, only Kubernetes starts pods. */
  readonly nodes: Nodes | undefined;
  /** A second operator, whose lease has run out unnoticed. */
  readonly rival: Operator;
  readonly clockErrorsMs = { operator: 0, rival: 0, restore: 0 };
  /** Snapshots of the safekeepers' volumes. */
  readonly backups = new Map<Safekeeper, Disk>();
  /** Safekeepers that people have given up, and those that they have taken out of the SafekeeperCluster. */
  readonly retired = new Set<number>();
  readonly unlisted = new Set<number>();
  /** The arguments of the `kubectl safekeepers` that a person is running now. */
  command: readonly string[] = [];
  /** Stacks of errors that the product did not expect. */
  readonly bugs: string[] = [];
  readonly trace: ((line: string) => void) | undefined;
  private readonly random: Random;
  /** Unprotected safekeepers that run `restore` before their starts, until their disks are complete. With their flags. */
  private readonly restoring = new Map<
    Safekeeper,
    { repair?: Timeline; members?: number[]; peers?: number[] } | undefined
  >();
  readonly pods = new Pods(this.kubernetes);

  constructor(setup: Setup, seed: number, print?: (line: string) => void) {
    this.setup = setup;
    setLimits(setup.tinyLimits);
    this.trace = print && ((line) => print(`${(this.time.nowMs / 1_000).toFixed(2).padStart(8)} ${line}`));
    this.random = new Random(seed).fork();
    this.network = new Network(this.time, this.random.fork(), (origin) => this.connect(origin));
    this.network.hasSlowDigests = setup.slowDigests;
    this.network.hasFlushes = setup.flushesOnRequest;
    this.network.connectBeside = connectWalService;
    this.neon = new Neon(setup, this.time, this.random.fork());
    if (setup.pageserver) new Pageserver(this).hasRemoteStorage = setup.remoteWal;
    if (setup.hasShards && setup.storageController) this.pageserver?.addShard();
    if (setup.pageserver && setup.remoteWal && setup.partialUploadS > 0)
      this.neon.bucket = new Bucket(this.neon, setup.partialUploadS);
    this.storageController = new StorageController(this.neon, setup);
    this.operator = new Operator(this.hostOf('operator'), 'operator', setup.isProtected);
    this.rival = new Operator(this.hostOf('rival'), 'rival');
    this.protection = setup.isProtected ? new Protection(this) : undefined;
    for (let count = 0; count < setup.safekeepers; count++) this.restart(this.neon.addSafekeeper());
    for (let count = 0; count < setup.timelines; count++) this.neon.createTimeline(this.placement(count));
    for (const timeline of this.neon.timelines.slice(0, setup.busy)) this.neon.startCompute(timeline);
    const { failurePolicy, restartPods } = setup;
    this.resources = new Resources(this.kubernetes, {
      ...this.source(),
      ...(setup.storageController && { storageController: { url: STORAGE_CONTROLLER_URL } }),
      ...(setup.isProtected && {
        protection: { injectRestore: true, guardRollouts: true, failurePolicy, ...(restartPods && { restartPods }) },
      }),
      ...(setup.pageserver && { pageservers: { urls: [PAGESERVER_URL], autoRescue: setup.autoRescue } }),
      inventory: { timelines: setup.inventory },
      recovery: { unknownTimeout: '60s', witnesses: setup.witnesses, fencing: setup.fencing },
    });
    if (setup.nodes === 'None') return;
    this.nodes = new Nodes(this, setup.autoscaler ? 0 : SPARE_NODES);
    if (setup.autoscaler) this.nodes.startAutoscaler();
    this.nodes.createsClaims = setup.nodes !== 'Deployments';
    if (setup.replacesVolumes) this.resources.edit({ protection: { replaceVolumesAfter: '20s' } });
  }

  get pageserver(): Pageserver | undefined {
    return this.neon.pageserver;
  }

  /** The safekeepers in the SafekeeperCluster that are meant to run. */
  get inService(): Safekeeper[] {
    return this.neon.safekeepers.filter(({ id }) => !this.retired.has(id) && !this.unlisted.has(id));
  }

  /** Entries of `spec.replace` and `spec.drain`. */
  get moves(): Array<{ readonly from: number; readonly to: number }> {
    const { replace = [], drain = [] } = this.resources?.spec ?? {};
    return [...replace, ...drain].map((move) => ({ from: move.safekeeper, to: 'by' in move ? move.by : move.to }));
  }

  /** Members for a new timeline: they take turns. */
  placement(turn: number): number[] {
    const ids = this.inService.map(({ id }) => id).filter((id) => !this.moves.some(({ from }) => from === id));
    const count = Math.min(this.setup.members, this.setup.safekeepers);
    return ids.filter((_, index) => (index + turn) % ids.length < count);
  }

  /** Whether the safekeeper has all acknowledged WAL that was counted as stored there, in files that it can read. */
  isIntact(timeline: Timeline, id: number): boolean {
    const replica = this.neon.safekeeper(id).replica(timeline);
    if (replica === undefined || replica.damage !== undefined) return false;
    return timeline.heldIn(replica.log) >= Math.max(1, timeline.promiseOf(id).stored);
  }

  pass(seconds: number): Promise<void> {
    return this.time.sleep(seconds * 1_000);
  }

  /** Waits for the condition, and returns whether it came true in time. */
  async within(seconds: number, condition: () => boolean): Promise<boolean> {
    for (let left = seconds; left > 0 && !condition(); left--) await this.pass(1);
    return condition();
  }

  addSafekeeper(): Safekeeper {
    const added = this.neon.addSafekeeper();
    this.restart(added);
    this.resources.edit(this.source());
    return added;
  }

  /** Adds it to the SafekeeperCluster, or takes it out. */
  setListed({ id }: Safekeeper, isListed: boolean): void {
    if (isListed) this.unlisted.delete(id);
    else this.unlisted.add(id);
    this.resources.edit(this.source());
  }

  /** Starts it in a new pod, with this disk. */
  restart(safekeeper: Safekeeper, disk = safekeeper.disk, podUrl?: string): void {
    if (this.nodes === undefined) return this.startPod(safekeeper, disk, podUrl);
    this.deletePod(safekeeper);
    this.nodes.overwriteVolume(safekeeper, disk);
  }

  startPod(safekeeper: Safekeeper, disk: Disk, podUrl?: string): void {
    this.deletePod(safekeeper);
    if (disk !== safekeeper.disk) this.restoring.delete(safekeeper);
    safekeeper.disk = this.protection && this.setup.volume !== 'Claim' ? new Map() : disk;
    if (!this.nodes && this.protection?.createsPod(safekeeper) === false) return;
    if (this.setup.source === 'Pods')
      safekeeper.podUrl = this.pods.create(
        safekeeper.id,
        () => safekeeper.process !== undefined,
        this.protection?.admit,
        podUrl && new URL(podUrl).hostname,
      );
    const pod = this.protection?.annotationOf(safekeeper);
    if (pod || (!this.protection && this.restoring.has(safekeeper))) void this.runRestore(safekeeper, pod);
    else {
      this.neon.emit('unguardedStart', safekeeper);
      safekeeper.start(this.time.wallMs);
    }
    this.neon.emit('pod');
  }

  /** As the kubelet does after a crash, which runs no init container. */
  restartContainer(safekeeper: Safekeeper): void {
    safekeeper.stop();
    safekeeper.start(this.time.wallMs);
    this.pods.countRestart(safekeeper.id);
  }

  wipeUnderPod(safekeeper: Safekeeper): void {
    const disk: Disk = new Map();
    this.neon.emit('wipeUnderPod');
    safekeeper.stop();
    this.nodes?.overwriteVolume(safekeeper, disk);
    safekeeper.disk = disk;
    this.restartContainer(safekeeper);
  }

  wipe(safekeeper: Safekeeper): void {
    this.restart(safekeeper, new Map());
  }

  /** Loses the disk of a safekeeper that has `restore` as its init container. */
  wipeAndRestore(safekeeper: Safekeeper): void {
    if (this.nodes) return this.wipe(safekeeper);
    safekeeper.stop();
    safekeeper.disk = new Map();
    this.restoring.set(safekeeper, undefined);
    this.restart(safekeeper);
  }

  /** Stops a safekeeper that has no `restore` container, runs `restore --repair` on its disk, and starts it. */
  repairByHand(safekeeper: Safekeeper, timeline: Timeline | undefined, members?: number[], peers?: number[]): void {
    this.restoring.set(safekeeper, { repair: timeline, peers, ...(members && { members }) });
    this.restart(safekeeper);
  }

  restartWithoutRestore(safekeeper: Safekeeper): void {
    this.restoring.delete(safekeeper);
    this.restart(safekeeper);
  }

  isInitializing(safekeeper: Safekeeper): boolean {
    return safekeeper.initContainer !== undefined;
  }

  /** A person ends the wait of its `restore`. */
  orderStart(safekeeper: Safekeeper): void {
    this.neon.emit('ordered', safekeeper);
    marksOf(safekeeper.disk).isOrdered = true;
  }

  letStart(safekeeper: Safekeeper): void {
    if (safekeeper.seals.size === 0) this.restoring.delete(safekeeper);
    safekeeper.start(this.time.wallMs);
  }

  /** Node keeps a combined signal that has listeners, and so the whole world, until it is aborted. */
  shutDown(): void {
    for (const process of [this.operator, this.rival]) process.kill();
    for (const { initContainer } of this.neon.safekeepers) initContainer?.kill();
  }

  backUp(): void {
    for (const safekeeper of this.inService) this.backups.set(safekeeper, snapshotOf(safekeeper.disk));
  }

  rollBack(safekeeper: Safekeeper): void {
    this.restart(safekeeper, snapshotOf(this.backups.get(safekeeper) ?? new Map()));
  }

  deletePod(safekeeper: Safekeeper): void {
    this.neon.emit('pod');
    safekeeper.stop();
    safekeeper.podUrl = undefined;
    if (!this.nodes?.down.includes(this.nodes.hostOf(safekeeper))) this.pods.delete(safekeeper.id);
    this.neon.emit('pod');
  }

  private async runRestore(safekeeper: Safekeeper, pod: RestoreFlags['pod']): Promise<void> {
    const restore = new Restore(this.neon, safekeeper, this.hostOf('restore'));
    const { members } = this.neon.liveTimelines[0] ?? this.neon.timelines[0]!;
    const { peers = [], ...byHand } = this.restoring.get(safekeeper) ?? {};
    const named = new Set([...this.inService, ...peers.map((id) => this.neon.safekeeper(id))]);
    const byFlags = {
      peerUrls: [...named].filter((peer) => peer !== safekeeper).map(({ url }) => url),
      // Other numbers than three have to be declared.
      members: this.setup.generations === 'None' && members.length !== 3 ? members : undefined,
      ...byHand,
    };
    const storageControllerUrl = this.setup.storageController ? STORAGE_CONTROLLER_URL : undefined;
    safekeeper.initContainer = restore;
    const flags = pod
      ? { peerUrls: [], members: undefined, pod, fencing: this.protection!.fencingOf(safekeeper) }
      : byFlags;
    if (!(await restore.run({ ...flags, storageControllerUrl }))) return;
    if (pod) this.pods.endInitContainer(safekeeper.id, JSON.stringify(restore.report));
    this.letStart(safekeeper);
  }

  private source(): object {
    if (this.setup.source === 'Pods') return { discovery: { pods: { selector: { matchLabels: POD_LABELS } } } };
    const listed = this.neon.safekeepers.filter(({ id }) => !this.unlisted.has(id));
    return { safekeepers: listed.map(({ id, url }) => ({ id, url })) };
  }

  connect(origin: string): Server {
    if (origin === KUBERNETES_URL) return (this.protection ?? this.kubernetes).serve;
    if (origin === STORAGE_CONTROLLER_URL) return this.storageController.serve;
    if (origin === PAGESERVER_URL && this.pageserver) return this.pageserver.serve;
    const safekeeper = this.neon.safekeeperAt(origin);
    return safekeeper === undefined ? () => 'Reset' : new SafekeeperApi(this.neon, safekeeper).serve;
  }

  private hostOf(name: keyof World['clockErrorsMs']): Host {
    const { network, trace } = this;
    const clock = this.time.clock(() => this.clockErrorsMs[name]);
    return { network, clock, trace, random: this.random.fork(), onBug: (stack) => void this.bugs.push(stack) };
  }
}
