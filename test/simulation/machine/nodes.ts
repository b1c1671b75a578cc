import { annotations } from '../../../src/api/names.ts';
import { parseNewDisk } from '../../../src/api/outages.ts';
import { formatTimestamp } from '../../../src/base/clock.ts';
import type { Claim } from '../../../src/kube/core-objects.ts';
import { findRestore } from '../../../src/protection/pods/layout.ts';
import { type Node, nodeOfVolume, type PersistentVolume } from '../../../src/protection/pods/nodes.ts';
import { isReady, isTerminating, type Pod } from '../../../src/protection/pods/pod.ts';
import { nodeNamed, volumeOn } from '../../support/protection/nodes.ts';
import type { Disk, Safekeeper } from '../neon/safekeeper.ts';
import { KUBERNETES_URL } from '../product/operator.ts';
import type { World } from '../world.ts';
import { json, type Reply, type Request, type Server } from './network.ts';
import { POD_LABELS } from './pods.ts';

/** In all of them the kubelet is silent. Only `Off` stops the node's safekeeper. */
export const FAULTS = ['Off', 'CutFromApi', 'CutFromOperator', 'CutFromAll'] as const;
export type Fault = (typeof FAULTS)[number];

const PARTITIONS = { Off: 'All', CutFromApi: 'None', CutFromOperator: 'Http', CutFromAll: 'All' } as const;
/** As measured on Kubernetes 1.34. */
const [NOT_READY_S, EVICTION_S, COLLECTION_S] = [45, 300, 70];
const SCALE_UP_S = 150;
const [CLAIMS, VOLUMES] = ['persistentvolumeclaims', 'persistentvolumes'];
const OBJECT_PATH = /\/(pods|persistentvolumeclaims)\/safekeeper-(\d+)(\/eviction)?$/;

/**
 * Gives a protected world nodes that fail, with local volumes, and the controllers of Kubernetes that deal with them. The
 * scheduler puts a safekeeper beside another one whenever it may. It also judges what happens to claims and volumes.
 */
export class Nodes {
  /** What must never happen. */
  readonly violations: string[] = [];
  /** `METHOD plural` of each write that took effect on a pod's existence, a claim or a volume. */
  readonly writes: string[] = [];
  /** Nodes that never return. */
  readonly scrapped = new Set<string>();
  /** Told of each, before its sender. */
  onWrite: (write: string) => void = () => undefined;
  /** A StatefulSet does; with a Deployment nobody. */
  createsClaims = true;
  /** The referee counts only what the operator could know. */
  lacksWal = ({ id }: Safekeeper) => !this.world.neon.liveTimelines.every((each) => this.world.isIntact(each, id));
  /** Whether the operator has had the time to act. */
  isWatched = () => true;
  /** Those whose last pod Kubernetes has evicted from a dead node, while the operator watched. */
  private readonly evicted = new Set<Safekeeper>();
  /** Their pods fit a node on which the volume is refused. They do not count as unschedulable, so an autoscaler ignores them. */
  private readonly refused = new Set<Safekeeper>();
  private readonly world: World;
  private readonly faults = new Map<string, { readonly fault: Fault; readonly atS: number }>();
  private readonly deletedAtS = new Map<string, number>();
  private readonly disks = new Map<string, Disk>();
  private readonly unmountable = new Set<string>();
  /** Where each safekeeper's process or `restore` runs, whether or not Kubernetes still has its pod. */
  private readonly hosts = new Map<Safekeeper, string>();

  constructor(world: World, spareCount: number) {
    const { kubernetes, network, inService } = world;
    this.world = world;
    for (let count = 1; count <= spareCount; count++) kubernetes.put('nodes', { ...nodeNamed(`spare-${count}`) });
    const type = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 'local' } };
    kubernetes.put('storageclasses', { ...type, provisioner: 'local', volumeBindingMode: 'WaitForFirstConsumer' });
    for (const safekeeper of inService) {
      this.createClaim(safekeeper);
      this.provision(safekeeper, `node-${safekeeper.id}`, safekeeper.disk);
      this.hosts.set(safekeeper, `node-${safekeeper.id}`);
    }
    network.proxyOf = (origin) =>
      origin === KUBERNETES_URL ? { serve: async (request, server) => await this.serve(request, server) } : undefined;
    world.time.every(1_000, () => kubernetes.isUp && this.reconcile());
  }

  get names(): string[] {
    return this.world.kubernetes.list('nodes').map(({ metadata }) => metadata.name);
  }

  get down(): string[] {
    return [...this.faults.keys()];
  }

  /** Evicted safekeepers whose node is back, and whose next pod waits for one on a dead node. */
  get lockedOut(): Safekeeper[] {
    const isDown = (each: Safekeeper) => this.faults.has(this.hostOf(each));
    return [...this.evicted].filter(
      (each) => !isDown(each) && this.waitsForEarlierPod(each) && this.world.inService.some(isDown),
    );
  }

  hostOf(safekeeper: Safekeeper): string {
    return this.hosts.get(safekeeper)!;
  }

  /** Switches it off for good. */
  scrap(node: string): void {
    this.fail(node, 'Off');
    this.scrapped.add(node);
  }

  fail(node: string, fault: Fault): void {
    if (this.scrapped.has(node)) return;
    this.faults.set(node, { fault, atS: this.faults.get(node)?.atS ?? this.nowS });
    this.world.kubernetes.silentNodes.add(node);
    for (const safekeeper of this.guestsOf(node)) {
      safekeeper.partition = PARTITIONS[fault];
      if (fault === 'Off') safekeeper.stop();
    }
  }

  /** Its kubelet registers it again. */
  bringBack(node: string): void {
    if (this.scrapped.has(node)) return;
    this.faults.delete(node);
    this.deletedAtS.delete(node);
    this.world.kubernetes.silentNodes.delete(node);
    this.world.kubernetes.put('nodes', { ...nodeNamed(node) });
    for (const safekeeper of this.guestsOf(node)) safekeeper.partition = 'None';
  }

  add(node: string): void {
    this.world.kubernetes.put('nodes', { ...nodeNamed(node) });
  }

  /** Another machine takes the name. Its kubelet cannot mount the volumes of the old one. */
  bringBackEmpty(node: string): void {
    for (const volume of this.world.kubernetes.list(VOLUMES))
      if (nodeOfVolume(volume, []) === node) this.unmountable.add(volume.metadata.name);
    this.bringBack(node);
  }

  /** Adds a node for a pod that only lacks one. Like Karpenter, it ignores a pod that names nodes. */
  startAutoscaler(): void {
    const isHelped = (safekeeper: Safekeeper) => {
      if (this.refused.has(safekeeper)) return false;
      const [spec, claim] = [this.podOf(safekeeper)?.spec, this.claimOf(safekeeper)];
      return spec && claim && !spec.nodeName && !claim.spec.volumeName && !JSON.stringify(spec).includes('matchFields');
    };
    let count = 0;
    this.world.time.every(
      SCALE_UP_S * 1_000,
      () => this.world.inService.some(isHelped) && this.add(`added-${++count}`),
    );
  }

  /** `kubectl delete node`, which stops nothing. */
  deleteObject(node: string): void {
    if (this.world.kubernetes.delete('nodes', node)) this.deletedAtS.set(node, this.nowS);
  }

  cordon(node: string, unschedulable = true): void {
    if (this.nodeOf(node) && this.isCordoned(node) !== unschedulable)
      this.world.kubernetes.patch('nodes', node, { spec: { unschedulable } });
  }

  isCordoned(node: string): boolean {
    return this.nodeOf(node)?.spec?.unschedulable === true;
  }

  /** The volume on which the safekeeper has last run gets other contents. */
  overwriteVolume(safekeeper: Safekeeper, disk: Disk): void {
    for (const [volume, old] of this.disks) if (old === safekeeper.disk) this.disks.set(volume, disk);
    safekeeper.disk = disk;
  }

  /** A person puts a new claim for the same volume in the place of the safekeeper's. */
  claimAgain(safekeeper: Safekeeper): void {
    const { kubernetes } = this.world;
    const { metadata, spec, ...type } = this.claimOf(safekeeper)!;
    kubernetes.delete(CLAIMS, metadata.name);
    kubernetes.put(CLAIMS, { ...type, metadata: { name: metadata.name }, spec });
    kubernetes.patch(VOLUMES, spec.volumeName!, {
      spec: { claimRef: { uid: this.claimOf(safekeeper)!.metadata.uid } },
    });
  }

  private nodeOf(name: string): Node | undefined {
    return this.world.kubernetes.get('nodes', name);
  }

  private isUp(node: string): boolean {
    return this.nodeOf(node)?.status?.conditions?.[0]?.status === 'True';
  }

  private get nowS(): number {
    return this.world.time.nowMs / 1_000;
  }

  private guestsOf(node: string): Safekeeper[] {
    return [...this.hosts].flatMap(([safekeeper, host]) => (host === node ? safekeeper : []));
  }

  private async serve(request: Request, server: Server): Promise<Reply> {
    const { kubernetes, neon } = this.world;
    const [, plural, id, isEviction] = OBJECT_PATH.exec(request.path) ?? [];
    const object = plural && kubernetes.isUp ? kubernetes.get(plural, `safekeeper-${id}`) : undefined;
    const isRemoval = request.method === 'DELETE' || isEviction !== undefined;
    if (plural && isRemoval && object === undefined)
      return kubernetes.isUp ? json({ reason: 'NotFound' }, 404) : 'Reset';
    if (isEviction && !this.world.resources.allowsStop) return json({}, 429);
    if (!isRemoval || object === undefined) {
      const reply = await server(request);
      const [, kind] = /\/(persistentvolume\w+)/.exec(request.path) ?? [];
      if (kind && request.method !== 'GET' && typeof reply === 'object' && reply.status < 300)
        this.note(`${request.method} ${kind}`);
      return reply;
    }
    const sent = JSON.parse(request.body!);
    const { preconditions = {}, gracePeriodSeconds } = sent.deleteOptions ?? sent;
    const { uid, resourceVersion } = { ...object.metadata, ...preconditions };
    if (uid !== object.metadata.uid || resourceVersion !== object.metadata.resourceVersion)
      return json({ kind: 'Status', reason: 'Conflict', code: 409 }, 409);
    if (plural === CLAIMS) this.judgeDeletion(neon.safekeeper(Number(id)));
    if (plural === 'pods' && !this.faults.has(this.hostOf(neon.safekeeper(Number(id)))))
      for (const event of ['disruption', 'deletion'] as const) neon.emit(event, neon.safekeeper(Number(id)));
    if (plural === 'pods' && gracePeriodSeconds === 0) kubernetes.delete('pods', object.metadata.name);
    else this.terminate(plural!, object.metadata.name);
    this.note(`DELETE ${plural}`);
    return json({});
  }

  private note(write: string): void {
    this.writes.push(write);
    this.onWrite(write);
  }

  private judgeDeletion(safekeeper: Safekeeper): void {
    const { world } = this;
    const { id, process, partition } = safekeeper;
    const isWritten = world.neon.liveTimelines.some(({ compute }) => compute?.connections.has(id));
    if (process !== undefined && (partition === 'None' || isWritten))
      this.violations.push(`the claim of safekeeper ${id} was deleted while it served`);
    const order = parseNewDisk(
      world.kubernetes.list('safekeeperclusters')[0]?.metadata.annotations?.[annotations.newDisk],
    );
    if (order?.acceptsLoss && order.claimUid === this.claimOf(safekeeper)?.metadata.uid) return;
    for (const other of world.inService.filter((each) => each !== safekeeper))
      if (this.lacksWal(other))
        this.violations.push(`the claim of safekeeper ${id} was deleted while ${other.id} lacked WAL`);
  }

  /** A graceful deletion. The API server removes a pod without a node at once, because no kubelet would confirm its end. */
  terminate(plural: string, name: string): void {
    const { kubernetes, time } = this.world;
    const object = kubernetes.get(plural, name);
    const deletionTimestamp = formatTimestamp(time.wallMs);
    if (plural === 'pods' && object && !(object as unknown as Pod).spec.nodeName) kubernetes.delete(plural, name);
    else if (!object?.metadata.deletionTimestamp)
      kubernetes.patch(plural, name, { metadata: { deletionTimestamp, deletionGracePeriodSeconds: 30 } });
  }

  private reconcile(): void {
    const { kubernetes, time, inService } = this.world;
    for (const [node, { atS }] of this.faults)
      if (this.nowS - atS >= NOT_READY_S && this.isUp(node))
        kubernetes.put('nodes', { ...nodeNamed(node, { downSince: formatTimestamp(time.wallMs) }) });
    for (const safekeeper of inService) {
      this.lookAfterPod(safekeeper);
      this.runKubelet(safekeeper);
      this.releaseClaim(safekeeper);
      this.schedule(safekeeper);
      this.createPod(safekeeper);
    }
  }

  /** The node lifecycle controller, and the collector of pods. */
  private lookAfterPod(safekeeper: Safekeeper): void {
    const { kubernetes } = this.world;
    const [pod, name] = [this.podOf(safekeeper), nameOf(safekeeper)];
    const node = pod?.spec.nodeName ?? '';
    const downS = this.nowS - (this.faults.get(node)?.atS ?? Infinity);
    const [ready, ...others] = pod?.status?.conditions ?? [];
    if (downS >= NOT_READY_S && ready?.status === 'True')
      kubernetes.patch('pods', name, { status: { conditions: [{ type: 'Ready', status: 'False' }, ...others] } });
    const toleration = pod?.spec.tolerations?.find(({ key }) => key === 'node.kubernetes.io/unreachable');
    if (downS >= NOT_READY_S + (toleration ? (toleration.tolerationSeconds ?? Infinity) : EVICTION_S))
      this.evict(safekeeper);
    if (this.nowS - (this.deletedAtS.get(node) ?? Infinity) >= COLLECTION_S) kubernetes.delete('pods', name);
  }

  private evict(safekeeper: Safekeeper): void {
    if (!isTerminating(this.podOf(safekeeper)!) && this.isWatched()) this.evicted.add(safekeeper);
    this.terminate('pods', nameOf(safekeeper));
  }

  private runKubelet(safekeeper: Safekeeper): void {
    const { world } = this;
    const [pod, host] = [this.podOf(safekeeper), this.hostOf(safekeeper)];
    const node = pod?.spec.nodeName;
    if (!this.faults.has(host) && (node !== host || pod?.metadata.deletionTimestamp)) {
      safekeeper.stop();
      safekeeper.podUrl = undefined;
    }
    if (pod === undefined || node === undefined || this.faults.has(node)) return;
    if (pod.metadata.deletionTimestamp) return void world.kubernetes.delete('pods', nameOf(safekeeper));
    if (pod.status?.phase !== 'Pending' && (safekeeper.process ?? safekeeper.initContainer)) return;
    const volume = this.claimOf(safekeeper)!.spec.volumeName!;
    if (this.unmountable.has(volume)) return;
    const disk = this.disks.get(volume)!;
    if (disk !== safekeeper.disk) this.judgeSuccessor(safekeeper, pod, node);
    world.kubernetes.patch('pods', nameOf(safekeeper), { status: { phase: 'Pending' } });
    this.hosts.set(safekeeper, node);
    safekeeper.partition = 'None';
    world.startPod(safekeeper, disk);
  }

  private judgeSuccessor({ id }: Safekeeper, pod: Pod, node: string): void {
    if (findRestore(pod) === undefined) this.violations.push(`safekeeper ${id} started empty, without restore`);
    if (this.guestsOf(node).some((other) => other.id !== id))
      this.violations.push(`safekeeper ${id} joined another one on ${node}`);
  }

  /** The claim's finalizer, and the reclaim policy of its volume. */
  private releaseClaim(safekeeper: Safekeeper): void {
    const claim = this.claimOf(safekeeper);
    if (!claim?.metadata.deletionTimestamp || this.podOf(safekeeper)?.spec.nodeName) return;
    this.world.kubernetes.delete(CLAIMS, claim.metadata.name);
    const volume = this.volumeOf(claim);
    if (volume?.spec?.persistentVolumeReclaimPolicy === 'Delete')
      this.violations.push(`volume ${volume.metadata.name} was not retained`);
  }

  private schedule(safekeeper: Safekeeper): void {
    this.refused.delete(safekeeper);
    const { kubernetes } = this.world;
    const [pod, claim] = [this.podOf(safekeeper), this.claimOf(safekeeper)];
    if (pod === undefined || pod.spec.nodeName || claim === undefined || claim.metadata.deletionTimestamp) return;
    const home = this.volumeOf(claim)?.spec?.nodeAffinity?.required?.nodeSelectorTerms[0]?.matchExpressions?.[0];
    const required = pod.spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
    const excluded = required?.nodeSelectorTerms[0]?.matchFields?.flatMap(({ values = [] }) => values) ?? [];
    if (pod.spec.topologySpreadConstraints)
      excluded.push(...this.world.inService.flatMap((other) => this.podOf(other)?.spec.nodeName ?? []));
    const [nodeName] = this.names
      .filter((node) => this.isUp(node) && !this.isCordoned(node))
      .filter((node) => !excluded.includes(node) && home?.values?.includes(node) !== false)
      .toSorted((a, b) => this.guestsOf(b).length - this.guestsOf(a).length);
    if (nodeName === undefined) return;
    // After a refusal the scheduler tries no other node, but later begins again, with the same preferences.
    if (home === undefined && this.world.protection!.refusesVolume(claim.metadata.name, nodeName))
      return void this.refused.add(safekeeper);
    if (home === undefined) this.provision(safekeeper, nodeName, new Map());
    kubernetes.patch('pods', pod.metadata.name, { spec: { nodeName }, status: { conditions: [] } });
  }

  /** The StatefulSet, with the webhook's failure policy. */
  private createPod(safekeeper: Safekeeper): void {
    const { kubernetes, protection } = this.world;
    if (this.claimOf(safekeeper) === undefined && this.createsClaims) this.createClaim(safekeeper);
    if (this.podOf(safekeeper) !== undefined) return;
    if (this.waitsForEarlierPod(safekeeper)) return protection!.controller.skip(safekeeper);
    if (!protection!.createsPod(safekeeper)) return;
    if (protection!.obstacles.exceedsQuota) return;
    if (this.createsClaims && this.claimOf(safekeeper)?.metadata.deletionTimestamp) return;
    this.evicted.delete(safekeeper);
    const metadata = { name: nameOf(safekeeper), labels: POD_LABELS };
    const status = {
      phase: 'Pending',
      conditions: [{ type: 'PodScheduled', status: 'False', message: "didn't match PersistentVolume's node affinity" }],
    };
    kubernetes.put('pods', { ...protection!.admit({ apiVersion: 'v1', kind: 'Pod', metadata }), status });
  }

  private waitsForEarlierPod({ id }: Safekeeper): boolean {
    const { setup, inService } = this.world;
    const earlier = inService.filter((each) => each.id < id).map((each) => this.podOf(each));
    return setup.nodes === 'OrderedReady' && !earlier.every((pod) => pod && isReady(pod) && !isTerminating(pod));
  }

  private createClaim(safekeeper: Safekeeper): void {
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: nameOf(safekeeper) } };
    this.world.kubernetes.put(CLAIMS, { ...claim, spec: { storageClassName: 'local' } });
  }

  private provision(safekeeper: Safekeeper, node: string, disk: Disk): void {
    const { kubernetes } = this.world;
    const volume = volumeOn(`volume-${this.disks.size + 1}`, node);
    const { metadata } = kubernetes.patch(CLAIMS, nameOf(safekeeper), { spec: { volumeName: volume.metadata.name } });
    kubernetes.put(VOLUMES, {
      ...volume,
      spec: { ...volume.spec, claimRef: { uid: metadata.uid, name: metadata.name, namespace: metadata.namespace } },
    });
    this.disks.set(volume.metadata.name, disk);
  }

  private podOf(safekeeper: Safekeeper): Pod | undefined {
    return this.world.kubernetes.get('pods', nameOf(safekeeper)) as Pod | undefined;
  }

  private claimOf(safekeeper: Safekeeper): Claim | undefined {
    return this.world.kubernetes.get(CLAIMS, nameOf(safekeeper)) as Claim | undefined;
  }

  private volumeOf({ spec }: Claim): PersistentVolume | undefined {
    return this.world.kubernetes.get(VOLUMES, spec.volumeName ?? '');
  }
}

function nameOf({ id }: Safekeeper): string {
  return `safekeeper-${id}`;
}
