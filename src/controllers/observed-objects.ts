import { LRUCache } from 'lru-cache';
import type { SafekeeperCluster, SafekeeperTimeline } from '../api/resources.ts';
import { findCondition } from '../kube/reporting/conditions.ts';
import {
  type ObservedCluster,
  type ObservedResource,
  type ObservedTimeline,
  redundancyLevel,
} from '../observability/operator-metrics.ts';

// What the metrics show of the custom resources.

/** Different observations of timelines: most timelines of a cluster are in the same state. */
const SHARED_MAX = 1_000;

/** Each scrape reads all timelines, so the result for an object is computed once, and equal results are one object. */
export function timelineObserver(): (timeline: SafekeeperTimeline) => ObservedTimeline {
  return computedOnce(sharedWhenEqual(observeTimeline));
}

export function observeCluster(cluster: SafekeeperCluster): ObservedCluster {
  return {
    ...observe(cluster, cluster.metadata.name),
    replacements: cluster.status?.replacements ?? [],
    findings: cluster.status?.protection?.findings.map(({ reason }) => reason) ?? [],
  };
}

function observe({ metadata, status }: SafekeeperTimeline | SafekeeperCluster, cluster: string): ObservedResource {
  const stalled = findCondition(status?.conditions, 'Stalled');
  return {
    namespace: metadata.namespace,
    cluster,
    ready: findCondition(status?.conditions, 'Ready')?.reason ?? '',
    stalled: stalled?.status === 'True' ? stalled.reason : undefined,
  };
}

function observeTimeline(timeline: SafekeeperTimeline): ObservedTimeline {
  const { status, spec } = timeline;
  const isQuorumLost = findCondition(status?.conditions, 'QuorumIntact')?.status === 'False';
  const lostSince = (status?.replicas ?? [])
    .map((replica) => Date.parse(replica.lostSince ?? ''))
    .filter(Number.isFinite);
  return {
    ...observe(timeline, spec.clusterRef.name),
    redundancy: redundancyLevel(status?.redundancy, isQuorumLost),
    lostSinceMs: lostSince.length === 0 ? undefined : Math.min(...lostSince),
  };
}

/** Returns the same object for equal results, of which it remembers a bounded number. */
function sharedWhenEqual<From, To extends object>(compute: (from: From) => To): (from: From) => To {
  const shared = new LRUCache<string, To>({ max: SHARED_MAX });
  return (from) => {
    const value = compute(from);
    const key = JSON.stringify(value);
    const known = shared.get(key);
    if (known !== undefined) return known;
    shared.set(key, value);
    return value;
  };
}

function computedOnce<From extends object, To>(compute: (from: From) => To): (from: From) => To {
  const computed = new WeakMap<From, To>();
  return (from) => {
    const known = computed.get(from);
    if (known !== undefined) return known;
    const value = compute(from);
    computed.set(from, value);
    return value;
  };
}
