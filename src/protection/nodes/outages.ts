import type { Outage, Place } from '../../api/outages.ts';
import { urlOf } from '../../api/pod-selection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { type ClusterView, isReplaced, isServing } from '../pods/cluster-view.ts';
import { NODES, stateOf } from '../pods/nodes.ts';
import type { Pod } from '../pods/pod.ts';
import { Recent } from '../recent.ts';
import type { ScannedCluster } from '../scanned-cluster.ts';
import type { WakeUps } from '../wake-ups.ts';
import { podsOf } from './facts.ts';
import { type Heard, listenFor } from './signs-of-life.ts';

export interface OutagesOptions extends WakeUps {
  readonly client: Pick<KubeClient, 'get'>;
  /** Ends the probes. */
  readonly stop: AbortSignal;
}

type NodeReading = ReturnType<typeof stateOf> | { readonly state: 'Unknown'; readonly sinceMs: number };

/** Of one safekeeper that does not serve, at one place. */
interface Watch {
  readonly place: Place;
  readonly node: Recent<NodeReading>;
  heard?: Heard;
  turn: number;
  /** Monotonic. Infinity while a probe runs. */
  dueMs: number;
}

const NODE_RECHECK_MS = 5_000;
const PROBE_INTERVAL_MS = 5_000;
const UNKNOWN = { state: 'Unknown', sinceMs: Number.NaN } as const;

/** Knows where each safekeeper last ran. While one does not serve, it reads that node, and listens for the old process. */
export class Outages {
  private readonly options: OutagesOptions;
  private readonly watches = new Map<number, Watch>();

  constructor(options: OutagesOptions) {
    this.options = options;
  }

  /** Probes run beside the reconcile, so that an address which hangs delays no budget. */
  async update(view: ClusterView, cluster: ScannedCluster, signal: AbortSignal) {
    const [places, outages]: [Place[], Outage[]] = [[], []];
    const known = view.spec.source.kind === 'pods' ? (view.status.safekeepers ?? []) : [];
    for (const { id, url, podUid, node } of known.filter((each) => !isReplaced(view, each.id))) {
      const pods = podsOf(view, id);
      const serving = pods.find((pod) => isServing(view, pod));
      const stored = view.status.internal?.places?.find(({ safekeeper }) => safekeeper === id);
      const last = stored ?? { safekeeper: id, podUid, node, url: url === '' ? undefined : url };
      const same = serving ?? pods.find(({ metadata }) => metadata.uid === last.podUid);
      const place = hasAddress(same) ? placeOf(view, id, same) : last;
      const outage = serving === undefined ? await this.outageAt(place, view, cluster, signal) : undefined;
      const next = pods.find(({ metadata, spec }) => metadata.uid !== place.podUid && spec.nodeName !== undefined);
      const hasMoved = next !== undefined && same === undefined && (outage === undefined || this.isSilent(id));
      places.push(hasMoved ? placeOf(view, id, next) : place);
      if (outage !== undefined && !hasMoved) outages.push(outage);
      if (serving !== undefined) this.watches.delete(id);
    }
    for (const id of this.watches.keys()) if (known.every((each) => each.id !== id)) this.watches.delete(id);
    return { places, outages };
  }

  /** Probes now, and returns whether that has found it silent. */
  async confirmSilence(id: number, view: ClusterView, cluster: ScannedCluster, signal: AbortSignal): Promise<boolean> {
    const watch = this.watches.get(id);
    return watch !== undefined && (await this.probe(watch, view, cluster, signal)).kind === 'Silent';
  }

  private isSilent(id: number): boolean {
    return this.watches.get(id)?.heard?.kind === 'Silent';
  }

  private async outageAt(place: Place, view: ClusterView, cluster: ScannedCluster, signal: AbortSignal) {
    const { clock, stop, requestReconcile } = this.options;
    const watch = this.watchAt(place);
    const node = await watch.node.get(undefined, NODE_RECHECK_MS, () => this.readNode(place.node, signal));
    if (node.state === 'Ready' || node.state === 'Cordoned') delete watch.heard;
    else if (clock.monotonicMs() >= watch.dueMs) void this.probe(watch, view, cluster, stop).catch(() => undefined);
    else requestReconcile(watch.dueMs - clock.monotonicMs());
    return outageOf(view, place, node, watch.heard, clock.wallTimeMs());
  }

  private watchAt(place: Place): Watch {
    const known = this.watches.get(place.safekeeper);
    if (known !== undefined && known.place.podUid === place.podUid && known.place.url === place.url) return known;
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

/** By IP address, because DNS drops the name of a pod that is not ready. */
function placeOf({ spec: { source }, namespace }: ClusterView, safekeeper: number, pod: Pod): Place {
  const url = source.kind === 'pods' ? urlOf(pod, namespace, { ...source.pods, host: undefined }) : undefined;
  return { safekeeper, podUid: pod.metadata.uid, node: pod.spec.nodeName, url };
}

/** Without a clear probe, as after a restart of the operator, what the status says of silence and signs stands. */
function outageOf(
  view: ClusterView,
  { safekeeper, node }: Place,
  { state, sinceMs }: NodeReading,
  heard: Heard | undefined,
  nowMs: number,
): Outage | undefined {
  const isStranded = podsOf(view, safekeeper).some(
    ({ status }) =>
      status?.conditions?.some((each) => each.type === 'PodScheduled' && each.status === 'False') === true,
  );
  if (state === 'Ready' || (state === 'Cordoned' && !isStranded)) return undefined;
  const before = view.status.protection?.outages?.find((each) => each.safekeeper === safekeeper && each.node === node);
  const now = formatTimestamp(nowMs);
  const noticed = before?.state === state ? before.since : now;
  const outage = { safekeeper, node, state, since: Number.isNaN(sinceMs) ? noticed : formatTimestamp(sinceMs) };
  if (state === 'Cordoned') return outage;
  if (heard?.kind === 'Alive') return { ...outage, signOfLife: heard.sign };
  // The node was back while no operator ran.
  const silentSince = before?.state === state && before.since !== outage.since ? undefined : before?.silentSince;
  return heard?.kind === 'Silent'
    ? { ...outage, silentSince: silentSince ?? now }
    : { ...outage, silentSince, signOfLife: before?.signOfLife };
}
