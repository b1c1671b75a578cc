import { Counter, Gauge, Histogram, type Registry } from 'prom-client';

/** What the metrics show about a cluster or a timeline. */
export interface ObservedResource {
  readonly namespace: string;
  readonly cluster: string;
  /** Reason of the condition Ready; empty while there is none. */
  readonly ready: string;
  /** Reason of the condition Stalled when it is True. */
  readonly stalled: string | undefined;
}

/** Progress of a safekeeper's replacement, in timelines. */
export interface ObservedReplacement {
  readonly safekeeper: number;
  readonly by: number;
  readonly timelines: number;
  readonly copied: number;
  readonly waiting: number;
}

export interface ObservedCluster extends ObservedResource {
  readonly replacements: readonly ObservedReplacement[];
  /** The reasons of the cluster's findings, which say why it is not protected. */
  readonly findings?: readonly string[];
}

/** What the metrics show about one timeline. */
export interface ObservedTimeline extends ObservedResource {
  readonly redundancy: Redundancy;
  /** Whether no majority is reachable. */
  readonly isUnavailable?: boolean;
  /** Whether commits wait for its recovery. */
  readonly commitsWait?: boolean;
  /** Wall time of the oldest loss; undefined while no replica is lost. */
  readonly lostSinceMs: number | undefined;
}

/**
 * `quorum`: the next failure may lose commits.
 * `below`: commits may be lost, and nothing is restored without a person.
 */
const REDUNDANCIES = ['full', 'reduced', 'quorum', 'below', 'unknown'] as const;

export type Redundancy = (typeof REDUNDANCIES)[number];

/** When a cluster's safekeepers last listed their timelines. */
export interface ObservedScan {
  readonly namespace: string;
  readonly cluster: string;
  /** Wall time. */
  readonly scannedAtMs: number;
  /** Whether the cluster is paused, and none of its safekeepers is reachable. */
  readonly isAsleep?: boolean;
}

/** State of the operator that is read at each scrape. */
export interface ObservedOperator {
  /**
   * Yields one entry for each timeline. Timelines in the same state should share one object: entries are first counted
   * by object identity, which keeps a scrape of 100,000 timelines cheap.
   */
  timelines(): Iterable<ObservedTimeline>;
  clusters(): Iterable<ObservedCluster>;
  scans(): Iterable<ObservedScan>;
  runningRecoveries(): number;
}

/** Metrics that the operator updates itself. */
export interface OperatorMetrics {
  /** Counts the events that the operator has reported about timelines. */
  readonly outcomes: Counter<'reason'>;
  readonly recoveries: Counter<'result' | 'fencing'>;
  readonly recoverySeconds: Histogram<'result'>;
  readonly restoredBytes: Counter;
  readonly restoredAtStart: Counter;
  /** Counts how often a recovery's fence has forced a connected compute into a new election. */
  readonly elections: Counter;
  /** Errors in the operator itself. */
  readonly unexpectedErrors: Counter<'controller'>;
}

const PREFIX = 'safekeeper_operator_';
const RECOVERY_BUCKETS_SECONDS = [0.1, 0.5, 1, 2, 5, 15, 60, 300, 1_800];
const RESOURCE_LABELS = ['namespace', 'cluster', 'reason'] as const;

/** Call it once per registry. */
export function createOperatorMetrics(registry: Registry, operator: ObservedOperator): OperatorMetrics {
  registerState(registry, operator);
  const registers = [registry];
  return {
    outcomes: new Counter({
      name: `${PREFIX}timeline_outcomes_total`,
      help: 'Events that the operator has reported about timelines (changes of state, and refusals), by reason.',
      labelNames: ['reason'],
      registers,
    }),
    recoveries: new Counter({
      name: `${PREFIX}recoveries_total`,
      help: 'Recoveries that have ended, by result and by how the votes of the lost replica were invalidated (fencing).',
      labelNames: ['result', 'fencing'],
      registers,
    }),
    recoverySeconds: new Histogram({
      name: `${PREFIX}recovery_duration_seconds`,
      help: 'Time from the decision to restore a replica until the end of that recovery.',
      labelNames: ['result'],
      buckets: RECOVERY_BUCKETS_SECONDS,
      registers,
    }),
    restoredBytes: new Counter({
      name: `${PREFIX}restored_bytes_total`,
      help: 'Bytes of the replicas that were restored.',
      registers,
    }),
    restoredAtStart: new Counter({
      name: `${PREFIX}timelines_restored_at_start_total`,
      help: 'Replicas that restore containers copied before their safekeepers started.',
      registers,
    }),
    elections: new Counter({
      name: `${PREFIX}fence_elections_total`,
      help: 'How often a recovery forced a connected compute into a new election, which briefly pauses its commits.',
      registers,
    }),
    unexpectedErrors: new Counter({
      name: `${PREFIX}unexpected_errors_total`,
      help: 'Unexpected errors of the operator, and reconciles that did not end in time. Please report any value above 0.',
      labelNames: ['controller'],
      registers,
    }),
  };
}

/** Redundancy of a timeline, from its replicas (like `2/3`) and whether its quorum is known to be lost. */
export function redundancyLevel(redundancy: string | undefined, isQuorumLost: boolean): Redundancy {
  const [present, members] = (redundancy ?? '').split('/').map(Number);
  if (isQuorumLost) return 'below';
  if (present === undefined || members === undefined || !(members > 0)) return 'unknown';
  if (present >= members) return 'full';
  const quorum = Math.floor(members / 2) + 1;
  if (present === quorum) return 'quorum';
  // With fewer replicas than a quorum, the level is not `below`: the others may only be unreachable or deleted.
  return present > quorum ? 'reduced' : 'unknown';
}

function registerState(registry: Registry, operator: ObservedOperator): void {
  const gauge = (
    name: string,
    help: string,
    resources: () => Tally<ObservedResource>,
    reasonOf: (resource: ObservedResource) => string | undefined,
  ) =>
    new Gauge({
      name: PREFIX + name,
      help,
      labelNames: RESOURCE_LABELS,
      registers: [registry],
      collect() {
        this.reset();
        for (const { labels, count } of countByLabels(resources(), reasonOf)) this.set(labels, count);
      },
    });
  const timelines = onceATurn(() => tally(operator.timelines()));
  const clusters = () => tally(operator.clusters());
  gauge(
    'timelines',
    'Timelines, with or without a SafekeeperTimeline, by the reason of their condition Ready.',
    timelines,
    ({ ready }) => ready,
  );
  gauge('timelines_stalled', 'Timelines that need manual action, by reason.', timelines, ({ stalled }) => stalled);
  gauge('clusters', 'SafekeeperClusters, by the reason of their condition Ready.', clusters, ({ ready }) => ready);
  gauge(
    'clusters_stalled',
    'SafekeeperClusters that need manual action, by reason.',
    clusters,
    ({ stalled }) => stalled,
  );
  const findings = () =>
    tally(
      [...operator.clusters()].flatMap((cluster) =>
        (cluster.findings ?? []).map((stalled) => ({ ...cluster, stalled })),
      ),
    );
  gauge(
    'protection_findings',
    'Problems that could keep a lost disk of a cluster from being healed, by reason.',
    findings,
    ({ stalled }) => stalled,
  );
  registerRedundancy(registry, operator, timelines);
  registerReplacements(registry, operator);
  const running = new Gauge({
    name: `${PREFIX}recoveries_running`,
    help: 'Recoveries under way.',
    registers: [],
    collect() {
      this.set(operator.runningRecoveries());
    },
  });
  registry.registerMetric(running);
}

function registerRedundancy(
  registry: Registry,
  operator: ObservedOperator,
  timelines: () => Tally<ObservedTimeline>,
): void {
  const gauge = <Label extends string>(name: string, help: string, labelNames: Label[], read: () => Readings<Label>) =>
    new Gauge({
      name: PREFIX + name,
      help,
      labelNames,
      registers: [registry],
      collect() {
        this.reset();
        for (const { labels, value } of read()) this.set(labels, value);
      },
    });
  const clusterLabels: ('namespace' | 'cluster')[] = ['namespace', 'cluster'];
  gauge(
    'timelines_redundancy',
    'Timelines by redundancy. full: no replica is missing. reduced: some are missing, but one more may fail. quorum: ' +
      'the next failure may lose commits. below: the quorum is lost. unknown: the replicas were not read yet, or too ' +
      'many are unreachable or deleted.',
    [...clusterLabels, 'redundancy'],
    () =>
      [...countByLabels(timelines(), ({ redundancy }) => redundancy)].map(({ labels, count }) => {
        const { namespace, cluster, reason: redundancy } = labels;
        return { labels: { namespace, cluster, redundancy }, value: count };
      }),
  );
  const countOf = (fits: (timeline: ObservedTimeline) => boolean | undefined) => () =>
    [...countByLabels(timelines(), (timeline) => (fits(timeline) === true ? '' : undefined))].map(
      ({ labels: { namespace, cluster }, count }) => ({ labels: { namespace, cluster }, value: count }),
    );
  gauge(
    'timelines_unavailable',
    'Timelines without a reachable majority, whose commits have probably stopped; absent while there are none.',
    clusterLabels,
    countOf(({ isUnavailable }) => isUnavailable),
  );
  gauge(
    'timelines_commits_waiting',
    'Timelines whose commits wait for a recovery, because a remaining replica lags; absent while there are none.',
    clusterLabels,
    countOf(({ commitsWait }) => commitsWait),
  );
  gauge(
    'cluster_asleep',
    '1 if the cluster is paused and none of its safekeepers is reachable; otherwise absent.',
    clusterLabels,
    () =>
      [...operator.scans()].flatMap(({ namespace, cluster, isAsleep }) =>
        isAsleep === true ? [{ labels: { namespace, cluster }, value: 1 }] : [],
      ),
  );
  gauge(
    'oldest_loss_timestamp_seconds',
    'When the oldest of the current losses of a replica began; absent while no replica is lost.',
    clusterLabels,
    () => oldestLosses(timelines().keys()),
  );
  gauge('last_scan_timestamp_seconds', "When a cluster's safekeepers last listed their timelines.", clusterLabels, () =>
    [...operator.scans()].map(({ namespace, cluster, scannedAtMs }) => ({
      labels: { namespace, cluster },
      value: scannedAtMs / 1000,
    })),
  );
}

function registerReplacements(registry: Registry, operator: ObservedOperator): void {
  const gauge = (name: string, help: string, countOf: (replacement: ObservedReplacement) => number) =>
    new Gauge({
      name: `${PREFIX}replacement_timelines${name}`,
      help,
      labelNames: ['namespace', 'cluster', 'safekeeper', 'by'],
      registers: [registry],
      collect() {
        this.reset();
        for (const { namespace, cluster, replacements } of operator.clusters()) {
          for (const replacement of replacements) {
            const { safekeeper, by } = replacement;
            this.set({ namespace, cluster, safekeeper, by }, countOf(replacement));
          }
        }
      },
    });
  gauge('', 'Timelines of a safekeeper that is being replaced.', ({ timelines }) => timelines);
  gauge(
    '_copied',
    'While a safekeeper is being replaced: those of its timelines that have all their replicas again.',
    ({ copied }) => copied,
  );
  gauge(
    '_waiting',
    'While a safekeeper is being replaced: those of its timelines whose compute was not yet seen using the new list of safekeepers.',
    ({ waiting }) => waiting,
  );
}

type Readings<Label extends string> = Iterable<{
  readonly labels: Readonly<Record<Label, string>>;
  readonly value: number;
}>;

function oldestLosses(timelines: Iterable<ObservedTimeline>): Readings<'namespace' | 'cluster'> {
  const oldest = new Map<string, { labels: { namespace: string; cluster: string }; value: number }>();
  for (const { namespace, cluster, lostSinceMs } of timelines) {
    if (lostSinceMs === undefined) continue;
    const key = `${namespace}/${cluster}`;
    const value = Math.min(lostSinceMs / 1000, oldest.get(key)?.value ?? Infinity);
    oldest.set(key, { labels: { namespace, cluster }, value });
  }
  return oldest.values();
}

type ResourceLabels = Record<(typeof RESOURCE_LABELS)[number], string>;

/** How often each object occurs. */
type Tally<Resource> = ReadonlyMap<Resource, number>;

function tally<Resource>(resources: Iterable<Resource>): Tally<Resource> {
  const counted = new Map<Resource, number>();
  for (const resource of resources) counted.set(resource, (counted.get(resource) ?? 0) + 1);
  return counted;
}

/**
 * Caches the result of `read` until the next microtask. All gauges of a scrape are collected before then, so they share
 * one result.
 */
function onceATurn<Value>(read: () => Value): () => Value {
  let known: { readonly value: Value } | undefined;
  return () => {
    if (known === undefined) {
      known = { value: read() };
      queueMicrotask(() => {
        known = undefined;
      });
    }
    return known.value;
  };
}

function countByLabels<Resource extends ObservedResource>(
  resources: Tally<Resource>,
  reasonOf: (resource: Resource) => string | undefined,
): Iterable<{ readonly labels: ResourceLabels; readonly count: number }> {
  const counted = new Map<string, { readonly labels: ResourceLabels; count: number }>();
  for (const [resource, times] of resources) {
    const reason = reasonOf(resource);
    if (reason === undefined) continue;
    const { namespace, cluster } = resource;
    const key = `${namespace}/${cluster}/${reason}`;
    const entry = counted.get(key);
    if (entry === undefined) counted.set(key, { labels: { namespace, cluster, reason }, count: times });
    else entry.count += times;
  }
  return counted.values();
}
