import type { Outage, Place } from '../../api/outages.ts';
import { urlOf } from '../../api/pod-selection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { type ClusterView, isReplaced, isServing } from '../pods/cluster-view.ts';
import { nodeOfVolume, NODES, stateOf } from '../pods/nodes.ts';
import type { Pod } from '../pods/pod.ts';
import { Recent } from '../recent.ts';
import type { ScannedCluster } from '../scanned-cluster.ts';
import type { WakeUps } from '../wake-ups.ts';
import { claimNameOf, podsOf, readDisk } from './facts.ts';
import { type Heard, listenFor } from './signs-of-life.ts';
import { hasMounted, MOUNT_TIMEOUT_MS, unmountedSinceMs } from './unmounted.ts';
import { unlessForbidden } from '../api-calls.ts';

export interface OutagesOptions extends WakeUps {
  readonly client: Pick<KubeClient, 'get' | 'list'>;
  /** Aborts the requests that look for signs that an unresponsive safekeeper still runs. */
  readonly stop: AbortSignal;
}

type NodeReading = ReturnType<typeof stateOf> | { readonly state: 'Unknown'; readonly sinceMs: number };

/** What the operator has observed about a safekeeper that is not serving, at the node and address where it last ran. */
interface Watch {
  readonly place: Place;
  readonly node: Recent<NodeReading>;
  heard?: Heard;
  turn: number;
  /** Monotonic time of the next search for signs that the safekeeper still runs. Infinity during such a search. */
  dueMs: number;
}

const NODE_RECHECK_MS = 5_000;
const PROBE_INTERVAL_MS = 5_000;
const POD_STATUS_LAG_MS = 30_000;
const UNKNOWN = { state: 'Unknown', sinceMs: Number.NaN } as const;

/**
 * Remembers where each safekeeper last ran. While a safekeeper does not serve, this class reads its Node, and probes
 * for signs that the old process still runs.
 */
export class Outages {
  private readonly options: OutagesOptions;
  private readonly watches = new Map<number, Watch>();

  constructor(options: OutagesOptions) {
    this.options = options;
  }

  /**
   * Returns where each safekeeper last ran, and the current outages. The searches for signs that a safekeeper still runs are made in the
   * background, so that a request which hangs does not delay updates of the PodDisruptionBudget.
   */
  async update(view: ClusterView, cluster: ScannedCluster, signal: AbortSignal) {
    const [places, outages]: [Place[], Outage[]] = [[], []];
    const known = view.spec.source.kind === 'pods' ? (view.status.safekeepers ?? []) : [];
    for (const { id, url, podUid, node } of known.filter((each) => !isReplaced(view, each.id))) {
      const pods = podsOf(view, id);
      const serving = pods.find((pod) => isServing(view, pod));
      const stored = view.status.internal?.places?.find(({ safekeeper }) => safekeeper === id);
      const last = stored ?? { safekeeper: id, podUid, node, url: url === '' ? undefined : url };
      const same = serving ?? pods.find(({ metadata }) => metadata.uid === last.podUid);
      const place = hasAddress(same) ? placeOf(view, id, same) : await this.withNode(last, view, signal);
      const outage = serving === undefined ? await this.outageAt(place, view, cluster, signal) : undefined;
      const next = pods.find(({ metadata, spec }) => metadata.uid !== place.podUid && spec.nodeName !== undefined);
      const hasMoved = next !== undefined && same === undefined && (outage === undefined || this.isSilent(id));
      const current = hasMoved ? placeOf(view, id, next) : place;
      places.push(current);
      if (outage !== undefined && outage.node === current.node) outages.push(outage);
      if (serving !== undefined) this.watches.delete(id);
    }
    for (const id of this.watches.keys()) if (known.every((each) => each.id !== id)) this.watches.delete(id);
    return { places, outages };
  }

  /** Looks once more for signs that the safekeeper still runs, and returns true if there is clearly none. */
  async confirmSilence(id: number, view: ClusterView, cluster: ScannedCluster, signal: AbortSignal): Promise<boolean> {
    const watch = this.watches.get(id);
    return watch !== undefined && (await this.probe(watch, view, cluster, signal)).kind === 'Silent';
  }

  /**
   * Finds the node on which a safekeeper last ran, if the status does not name it. That is the case if the pod never got an IP address. For
   * a pod that cannot be scheduled, the result is the node that has the pod's local volume.
   */
  private async withNode(place: Place, view: ClusterView, signal: AbortSignal): Promise<Place> {
    const [pod] = podsOf(view, place.safekeeper);
    if (place.node !== undefined || pod === undefined) return place;
    const { nodeName } = pod.spec;
    if (nodeName !== undefined && pod.metadata.uid === place.podUid) return { ...place, node: nodeName };
    if (!isUnschedulable(pod)) return place;
    const disk = await unlessForbidden(readDisk(this.options.client, view.namespace, claimNameOf(view, pod), signal));
    if (nodeOfVolume(disk?.volume, []) === undefined) return place;
    const nodes = await unlessForbidden(this.options.client.list(NODES, {}, undefined, signal));
    return { ...place, node: nodes === undefined ? undefined : nodeOfVolume(disk?.volume, nodes.items) };
  }

  private isSilent(id: number): boolean {
    return this.watches.get(id)?.heard?.kind === 'Silent';
  }

  private async outageAt(place: Place, view: ClusterView, cluster: ScannedCluster, signal: AbortSignal) {
    const { clock, stop, requestReconcile } = this.options;
    const watch = this.watchAt(place);
    const node = await watch.node.get(undefined, NODE_RECHECK_MS, () => this.readNode(place.node, signal));
    const pods = podsOf(view, place.safekeeper);
    const before = view.status.protection?.outages?.find(
      (each) => each.safekeeper === place.safekeeper && each.node === place.node,
    );
    const isRestoring = pods.some(({ metadata }) => cluster.isRestoring(metadata.name, place.safekeeper));
    const nowMs = clock.wallTimeMs();
    const isUp = node.state === 'Ready' || (node.state === 'Cordoned' && !pods.some(isUnschedulable));
    const outage = isUp ? whileUp(place, before, pods, nowMs) : whileDown(place, before, node, nowMs);
    const hasStarted = isUp && (isRestoring || watch.heard?.kind === 'Alive');
    if (outage === undefined || outage.state === 'Cordoned') delete watch.heard;
    else if (clock.monotonicMs() >= watch.dueMs) void this.probe(watch, view, cluster, stop).catch(() => undefined);
    else requestReconcile(watch.dueMs - clock.monotonicMs());
    return outage === undefined || hasStarted ? undefined : withSigns(outage, before, watch.heard, nowMs);
  }

  private watchAt(place: Place): Watch {
    const known = this.watches.get(place.safekeeper);
    if (
      known !== undefined &&
      known.place.podUid === place.podUid &&
      known.place.url === place.url &&
      known.place.node === place.node
    )
      return known;
    const watch = { place, node: new Recent<NodeReading>(this.options), turn: 0, dueMs: 0 };
    this.watches.set(place.safekeeper, watch);
    return watch;
  }

  private async readNode(name: string | undefined, signal: AbortSignal): Promise<NodeReading> {
    try {
      return name === undefined ? UNKNOWN : stateOf(await this.options.client.get(NODES, { name }, signal));
    } catch (error) {
      if (isApiError(error, 'NotFound')) return stateOf(undefined);
      if (isApiError(error, 'Forbidden')) return UNKNOWN;
      throw error;
    }
  }

  private async probe(watch: Watch, view: ClusterView, cluster: ScannedCluster, signal: AbortSignal): Promise<Heard> {
    const { clock, requestReconcile } = this.options;
    const { safekeeper: id, podUid, url } = watch.place;
    const isTaken = view.pods.some((pod) => pod.metadata.uid !== podUid && placeOf(view, id, pod).url === url);
    watch.dueMs = Infinity;
    try {
      const heard = await listenFor({ id, url: isTaken ? undefined : url, turn: watch.turn++ }, cluster, clock, signal);
      if (heard.kind !== watch.heard?.kind) requestReconcile();
      watch.heard = heard;
      return heard;
    } finally {
      watch.dueMs = clock.monotonicMs() + PROBE_INTERVAL_MS;
      requestReconcile(PROBE_INTERVAL_MS);
    }
  }
}

function hasAddress(pod: Pod | undefined): pod is Pod & { readonly status: { readonly podIP: string } } {
  return pod?.status?.podIP !== undefined;
}

/** Where the pod runs. The URL contains the pod's IP address, because DNS drops the name of a pod that is not ready. */
function placeOf({ spec: { source }, namespace }: ClusterView, safekeeper: number, pod: Pod): Place {
  const url = source.kind === 'pods' ? urlOf(pod, namespace, { ...source.pods, host: undefined }) : undefined;
  return { safekeeper, podUid: pod.metadata.uid, node: pod.spec.nodeName, url };
}

function isUnschedulable({ status }: Pod): boolean {
  return status?.conditions?.some((each) => each.type === 'PodScheduled' && each.status === 'False') === true;
}

function whileDown(
  { safekeeper, node }: Place,
  before: Outage | undefined,
  { state, sinceMs }: NodeReading,
  nowMs: number,
) {
  if (state === 'Ready') return undefined;
  const noticed = firstNoticed(before?.state === state ? before.since : undefined, nowMs);
  return { safekeeper, node, state, since: Number.isNaN(sinceMs) ? noticed : formatTimestamp(sinceMs) };
}

/**
 * The outage of a safekeeper that is not serving although its node is up; undefined if there is no such outage. The typical cause is a node
 * that has come back without its disk. The operator may never have seen that node down.
 */
function whileUp(
  { safekeeper, node }: Place,
  before: Outage | undefined,
  pods: readonly Pod[],
  nowMs: number,
): Outage | undefined {
  if (before === undefined || before.state === 'Cordoned') {
    const sinceMs = pods.map(unmountedSinceMs).find((each) => nowMs - each >= MOUNT_TIMEOUT_MS);
    if (sinceMs === undefined) return undefined;
    return { safekeeper, node, state: 'Unknown', since: formatTimestamp(sinceMs), backSince: formatTimestamp(sinceMs) };
  }
  const { state, since } = before;
  const backSince = firstNoticed(before.backSince, nowMs);
  const backMs = Date.parse(backSince);
  // Do not trust the pod's status right after the node is back, because the status still dates from before the outage until the kubelet
  // updates it.
  const isOver = nowMs - backMs >= POD_STATUS_LAG_MS && pods.some((pod) => hasMounted(pod, backMs));
  return isOver ? undefined : { safekeeper, node, state, since, backSince };
}

/**
 * Adds to the outage the result of the last search for signs that the safekeeper still runs (`heard`). If that search was inconclusive, or
 * there has been none since the operator started, the earlier result in `before` is kept.
 */
function withSigns(outage: Outage, before: Outage | undefined, heard: Heard | undefined, nowMs: number): Outage {
  if (outage.state === 'Cordoned') return outage;
  if (heard?.kind === 'Alive') return { ...outage, signOfLife: heard.sign };
  const wasBackUnseen =
    before?.state === outage.state && before.since !== outage.since && before.backSince === undefined;
  const silentSince = wasBackUnseen ? undefined : before?.silentSince;
  return heard?.kind === 'Silent'
    ? { ...outage, silentSince: firstNoticed(silentSince, nowMs) }
    : { ...outage, silentSince, signOfLife: before?.signOfLife };
}

/**
 * When the operator first noticed something: the `stored` time, or else now. A stored time in the future comes from a clock that was wrong,
 * and is replaced too. Otherwise every wait that begins at that time would last as much longer as the clock was wrong.
 */
function firstNoticed(stored: string | undefined, nowMs: number): string {
  return stored !== undefined && Date.parse(stored) <= nowMs ? stored : formatTimestamp(nowMs);
}
