import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { untilAborted } from '../../base/deadline.ts';
import { describeError, oneOrAll } from '../../base/failure.ts';
import type { AccessSource } from '../../kube/access/kube-access.ts';
import { isApiError } from '../../kube/api-error.ts';
import { KubeClient, type Selection } from '../../kube/kube-client.ts';
import { keyOf, type KubeList, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { Runtime } from '../../kube/runtime.ts';
import { Reflector } from '../../kube/watching/reflector.ts';
import type { Change } from '../../kube/watching/store.ts';
import { type Overview, overviewOf, WorstTimelines } from '../model/overview.ts';
import {
  clusterKeyOf,
  clustersFollow,
  includesCluster,
  includesTimeline,
  isNamed,
  type Scope,
  selectionOf,
  wants,
  watchedTimelines,
} from '../model/scope.ts';
import { WorstOf } from '../model/worst.ts';
import { explained } from '../objects/objects.ts';
import type { TargetKind } from '../objects/targets.ts';
import { lookUp } from './read-overview.ts';
import { shownPart, slimCluster } from './slim.ts';

export type LiveChange = Change<SafekeeperTimeline> | Change<SafekeeperCluster>;

/** Since when the API server has not responded, and why. */
export interface Outage {
  readonly sinceMs: number;
  readonly message: string;
}

/**
 * Keeps the requested clusters and timelines in memory for `--watch`, and updates them from the API server. Once
 * started, it outlasts outages of the API server.
 */
export class LiveStore implements AsyncDisposable {
  private readonly client: ObservedKubeClient;
  private readonly runtime: Runtime;
  private readonly scope: Scope;
  private readonly timelines: Reflector<SafekeeperTimeline>;
  private readonly clusters: Reflector<SafekeeperCluster>;
  private readonly ended = new AbortController();
  private running: readonly Promise<void>[] = [];
  private broken: Outage | undefined;
  private onFirstFailure: (error: unknown) => void = () => undefined;

  constructor(access: AccessSource, runtime: Runtime, scope: Scope) {
    this.runtime = runtime;
    this.scope = scope;
    this.client = new ObservedKubeClient(access, runtime, (error) => this.onAnswer(error));
    const { client } = this;
    const common = { client, runtime };
    this.timelines = new Reflector<SafekeeperTimeline>({
      ...common,
      type: TIMELINE_RESOURCE,
      selection: this.selection('timeline'),
      transform: (timeline) => shownPart(scope, timeline),
    });
    this.clusters = new Reflector<SafekeeperCluster>({
      ...common,
      type: CLUSTER_RESOURCE,
      selection: this.selection('cluster'),
      transform: slimCluster,
    });
  }

  /**
   * Starts the watches, and resolves when everything was read once. Throws the first error until then, or a Failure
   * `NotFound` if a named object does not exist.
   */
  async start(commands: readonly string[], signal: AbortSignal): Promise<void> {
    const { missing } = await lookUp(this.client, this.scope, commands, signal);
    if (missing.length > 0) throw oneOrAll(missing);
    const failed = new Promise<never>((_resolve, reject) => {
      this.onFirstFailure = (error) => reject(explained(error));
    });
    const wanted = [
      ...(wants(this.scope, 'timeline') ? [this.timelines] : []),
      ...(wants(this.scope, 'cluster') ? [this.clusters] : []),
    ];
    this.running = wanted.map((reflector) => reflector.run(this.ended.signal));
    const synced = Promise.all(wanted.map((reflector) => reflector.store.waitForSync()));
    await untilAborted(Promise.race([synced, failed]), signal);
    this.onFirstFailure = () => undefined;
  }

  /** Undefined while the API server responds. */
  outage(): Outage | undefined {
    return this.broken;
  }

  /** The worst `limit` objects of each kind. */
  overview(limit: number): Overview {
    const timelines = new WorstTimelines(limit, (timeline) => isNamed(this.scope, timeline));
    const clusterKeys = new Set<string>();
    for (const timeline of this.timelines.store.values()) {
      if (!includesTimeline(this.scope, timeline)) continue;
      timelines.add(timeline);
      if (clustersFollow(this.scope)) clusterKeys.add(clusterKeyOf(timeline));
    }
    const clusters = new WorstOf<SafekeeperCluster>(limit, (cluster) => isNamed(this.scope, cluster));
    for (const cluster of this.clusters.store.values()) {
      if (includesCluster(this.scope, cluster, clusterKeys)) clusters.add(cluster);
    }
    return overviewOf(clusters, timelines);
  }

  /** Calls back for every later change of the requested objects. */
  subscribe(onChange: (change: LiveChange) => void): Disposable {
    let isReplay = true;
    const timelines = this.timelines.store.subscribe((change) => {
      if (!isReplay && includesTimeline(this.scope, change.object)) onChange(change);
    });
    const clusters = this.clusters.store.subscribe((change) => {
      if (!isReplay && this.showsCluster(change.object)) onChange(change);
    });
    isReplay = false;
    return {
      [Symbol.dispose]: () => {
        timelines[Symbol.dispose]();
        clusters[Symbol.dispose]();
      },
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ended.abort();
    await Promise.all(this.running);
    await this.client[Symbol.asyncDispose]();
  }

  /** With a selector, a cluster is shown only while one of its timelines is selected. */
  private showsCluster(cluster: SafekeeperCluster): boolean {
    if (!clustersFollow(this.scope)) return includesCluster(this.scope, cluster, new Set());
    const key = keyOf(cluster);
    for (const timeline of this.timelines.store.values()) {
      if (includesTimeline(this.scope, timeline) && clusterKeyOf(timeline) === key) return true;
    }
    return false;
  }

  private onAnswer(error: unknown): void {
    if (this.ended.signal.aborted) return;
    if (error === undefined) {
      this.broken = undefined;
      return;
    }
    // An expired list does not fail the start, because the reflector simply lists again.
    if (!isApiError(error, 'Expired')) this.onFirstFailure(error);
    const sinceMs = this.broken?.sinceMs ?? this.runtime.clock.wallTimeMs();
    this.broken = { sinceMs, message: describeError(error) };
  }

  /** The API server can filter by a single name. Several names, and the timelines of a named cluster, are filtered in this process. */
  private selection(kind: TargetKind): Selection {
    const selection = kind === 'cluster' ? selectionOf(this.scope, kind) : watchedTimelines(this.scope);
    const [target, another] = this.scope.targets.named;
    if (target === undefined || another !== undefined) return selection;
    const isItself = kind === 'cluster' || target.kind === 'timeline';
    return isItself ? { ...selection, fieldSelector: `metadata.name=${target.name}` } : selection;
  }
}

/** Called with the result of each list and each start of a watch; undefined for success. */
export type AnswerObserver = (error: unknown) => void;

/** A client that reports whether the API server responds. */
class ObservedKubeClient extends KubeClient {
  private readonly onAnswer: AnswerObserver;

  constructor(access: AccessSource, runtime: Runtime, onAnswer: AnswerObserver) {
    super(access, runtime);
    this.onAnswer = onAnswer;
  }

  override list<T extends KubeObject>(
    type: ResourceType<T>,
    selection: Selection,
    continueToken: string | undefined,
    signal: AbortSignal,
  ): Promise<KubeList<T>> {
    return this.observed(super.list(type, selection, continueToken, signal));
  }

  override watch(...options: Parameters<KubeClient['watch']>): ReturnType<KubeClient['watch']> {
    return this.observed(super.watch(...options));
  }

  private async observed<T>(answer: Promise<T>): Promise<T> {
    try {
      const value = await answer;
      this.onAnswer(undefined);
      return value;
    } catch (error) {
      this.onAnswer(error);
      throw error;
    }
  }
}
