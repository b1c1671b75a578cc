import type { SafekeeperClusterStatus } from '../../../api/cluster-status.ts';
import { formatSelector, type PodSelector } from '../../../api/pod-selection.ts';
import { podMarks } from '../../../api/protection.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import { isReady, isTerminating, type Pod, type PodLister, PODS, restartsOf } from '../../../kube/core-objects.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import type { Runtime } from '../../../kube/runtime.ts';
import { KeptList } from '../../../kube/watching/kept-list.ts';
import { Reflector } from '../../../kube/watching/reflector.ts';
import type { Change } from '../../../kube/watching/store.ts';
import { turnOn } from '../../../protection/disruptions/turn.ts';
import type { Discovery } from './pod-directory.ts';
import { PlannedRestarts } from './planned-restarts.ts';
import type { SafekeeperPod } from './pods.ts';

/** One run of a safekeeper's container: the pod, and its restart count. */
export interface PodRun {
  readonly uid: string;
  readonly restarts: number;
}

/**
 * How a pod has changed:
 * - `Ended`: the safekeeper's container has stopped, or the deletion of the pod has begun.
 * - `Ready`: the pod has become ready, or has stopped being ready.
 * - `Other`: the pod has appeared or finally disappeared, or its IP address or the state of an init container has changed.
 * - `Minor`: anything else, such as a new label.
 */
export type PodChange = 'Ended' | 'Ready' | 'Other' | 'Minor';

export interface PodWatchOptions {
  readonly client: KubeClient;
  readonly runtime: Runtime;
  readonly onChange: (change: PodChange) => void;
}

/**
 * Watches the pods, to notice at once when a safekeeper's container stops. After a stop, the last scan of that safekeeper is out of date.
 * The class detects a stop by comparing the pod's UID and restart count with their values at the last scan. A slow or forbidden watch only
 * makes the operator learn of a stop later. It causes no false alarm.
 */
export class PodWatch {
  readonly restarts = new PlannedRestarts();
  private scanned: ReadonlyMap<SafekeeperId, PodRun> = new Map();
  /**
   * For each pod UID, the restart count that the pod had just before its safekeeper's container last stopped. Infinity for a deleted pod.
   */
  private readonly ended = new Map<string, number>();
  /** Only one safekeeper pod may stop at a time. A lock (the *turn*) ensures that, and is stored in an annotation on this pod. */
  private turnKeeper: Pod | undefined;
  private watching:
    | { readonly selector: string; readonly stop: AbortController; readonly kept: KeptList<Pod> }
    | undefined;

  runOf(id: SafekeeperId): PodRun | undefined {
    return this.scanned.get(id);
  }

  /** If the safekeeper's container has stopped since the last scan, says how: the pod was deleted, or the container was restarted. */
  describeEnd(id: SafekeeperId): string | undefined {
    const run = this.scanned.get(id);
    const last = this.ended.get(run?.uid ?? '') ?? -1;
    if (run === undefined || last < run.restarts) return undefined;
    return last === Infinity ? 'its pod was deleted' : 'its container was restarted';
  }

  /**
   * Remembers which pods a scan has read from. Call it after each scan. Returns the safekeepers whose pod was replaced, or whose container
   * was restarted, since the previous scan.
   */
  finishScan(discovery: Discovery | undefined, pods: readonly SafekeeperPod[]): SafekeeperId[] {
    const before = this.scanned;
    const runOf = (uid: string) => ({ uid, restarts: pods.find((pod) => pod.uid === uid)?.restarts ?? 0 });
    this.scanned = new Map(
      discovery?.safekeepers.flatMap(({ id, podUid }) => (podUid === undefined ? [] : [[id, runOf(podUid)]])),
    );
    for (const { uid, isTerminating: isEnding } of pods) if (isEnding === true) this.ended.set(uid, Infinity);
    for (const uid of this.ended.keys()) if (pods.every((pod) => pod.uid !== uid)) this.ended.delete(uid);
    for (const [id, { uid }] of this.scanned)
      if (pods.some((pod) => pod.uid === uid && pod.isUnready !== true)) this.restarts.noteReady(id, uid);
    const isOther = (id: SafekeeperId, { uid, restarts }: PodRun) =>
      before.get(id)?.uid !== uid || (before.get(id)?.restarts ?? 0) < restarts;
    return [...this.scanned].flatMap(([id, run]) => (before.has(id) && isOther(id, run) ? [id] : []));
  }

  /** Watches the pods of this selector until `closed` is aborted. A watch for another selector is stopped. */
  watch(namespace: string, of: PodSelector | undefined, options: PodWatchOptions, closed: AbortSignal): void {
    const selector = of === undefined ? undefined : formatSelector(of);
    if (selector === this.watching?.selector) return;
    this.watching?.stop.abort();
    this.watching = undefined;
    if (selector === undefined) return;
    const { client, runtime, onChange } = options;
    const selection = { namespace, labelSelector: selector };
    const reflector = new Reflector<Pod>({ client, runtime, type: PODS, selection, transform: withoutSpec });
    this.watching = { selector, stop: new AbortController(), kept: new KeptList(reflector, runtime.clock) };
    reflector.store.subscribe((change) => {
      this.followRestart(change, runtime.clock);
      const kind = this.take(change);
      if (kind !== undefined) onChange(kind);
    });
    void reflector.run(AbortSignal.any([closed, this.watching.stop.signal]));
  }

  /**
   * Lists the cluster's pods. While the cluster is healthy, the last list is reused for up to a minute, unless the watch reports a change.
   */
  lister(client: PodLister, status: SafekeeperClusterStatus | undefined): PodLister {
    const isAtRest = status?.state === 'AllReplicasPresent' && status.maintenance?.allowed === true;
    return {
      list: async (type, selection, continueToken, signal) => {
        const list = () => client.list(type, selection, continueToken, signal);
        const { selector, kept } = this.watching ?? {};
        if (kept === undefined || selector !== selection.labelSelector) return await list();
        return (isAtRest ? kept.current : undefined) ?? (await kept.renew(list));
      },
    };
  }

  /**
   * Notices the start of a planned restart: the operator has deleted the pod, or a node drain has evicted it. An eviction by the kubelet or
   * the node controller does not count as planned. The reason in the pod's condition `DisruptionTarget` tells the two kinds of eviction
   * apart.
   */
  private followRestart(change: Change<Pod>, clock: Runtime['clock']): void {
    const { object: pod } = change;
    const { uid = '' } = pod.metadata;
    const nowMs = clock.wallTimeMs();
    if (turnOn(pod, nowMs).length > 0) this.turnKeeper = pod;
    const turn = this.turnKeeper === undefined ? [] : turnOn(this.turnKeeper, nowMs);
    const isOrdered = turn.includes(uid) && (change.kind === 'Deleted' || isTerminating(pod));
    const isEvicted = pod.status?.conditions?.some(
      (each) => each.type === 'DisruptionTarget' && each.status === 'True' && each.reason === 'EvictionByEvictionAPI',
    );
    const [id] = [...this.scanned].find(([, run]) => run.uid === uid) ?? [];
    if (id === undefined) return;
    if (isOrdered) this.restarts.noteOrder(id, uid, clock);
    // A restart counts as planned only if the pod was ready. If the operator deletes several pods together, only the pod that the lock
    // names first counts as planned. The others are reported as outages.
    if (((isOrdered && turn[0] === uid) || isEvicted === true) && isReady(pod)) this.restarts.begin(id, uid, clock);
  }

  private take(change: Change<Pod>): PodChange | undefined {
    const { object: pod } = change;
    const { uid = '' } = pod.metadata;
    // The watch also reports a pod as deleted if the pod merely stops matching the selector. Its safekeeper then wrongly counts as stopped,
    // but only until the next scan.
    const last = change.kind === 'Deleted' || isTerminating(pod) ? Infinity : restartsOf(pod) - 1;
    const isFirstSight = change.kind === 'Added' && last < Infinity;
    const known = this.ended.get(uid) ?? -1;
    // The restart count can go down: a kubelet counts from 0 again if its node has lost the old containers, for example in a reboot.
    const isCountedAnew = last < known && known < Infinity;
    if (last > known || isCountedAnew) {
      this.ended.set(uid, last);
      if (!isFirstSight) return 'Ended';
    }
    if (change.kind !== 'Updated') return change.kind === 'Added' && change.listed ? undefined : 'Other';
    if (isReady(pod) !== isReady(change.previous)) return 'Ready';
    const stateOf = ({ status }: Pod) => JSON.stringify([status?.podIP, status?.initContainerStatuses]);
    return stateOf(pod) === stateOf(change.previous) ? 'Minor' : 'Other';
  }
}

function withoutSpec({ apiVersion, kind, metadata, status = {} }: Pod): Pod {
  return {
    apiVersion,
    kind,
    metadata: {
      ...metadata,
      annotations: { [podMarks.turn]: metadata.annotations?.[podMarks.turn] ?? '' },
      managedFields: [],
    },
    spec: { containers: [] },
    status,
  };
}
