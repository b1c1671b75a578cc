import type { SafekeeperCluster, SafekeeperTimeline } from '../api/resources.ts';
import { nameOf, type ObjectKey } from '../kube/object.ts';
import { findCondition } from '../kube/reporting/conditions.ts';
import {
  type ObservedCluster,
  type ObservedResource,
  type ObservedScan,
  type ObservedTimeline,
  redundancyLevel,
} from '../observability/operator-metrics.ts';
import type { ClusterRegistry } from './state/registry.ts';
import { type Assessment, assessor } from './state/assessment.ts';
import { memoized } from './state/shared.ts';

// Collects the states of clusters and timelines for the metrics.

/**
 * Yields each timeline's state for the metrics. If the operator can manage a cluster, the states of the cluster's timelines come from
 * memory. For any other SafekeeperTimeline, for example one whose cluster has an invalid spec, the state comes from the object's status.
 */
export function* observeTimelines(
  registry: ClusterRegistry,
  objects: Iterable<SafekeeperTimeline>,
): Generator<ObservedTimeline> {
  const shown = new Set<string | undefined>();
  for (const { key, timelines } of registry.usable()) {
    const labels = labelsOf(key);
    const assess = assessor(timelines.inventory);
    const observed = memoized((assessment: Assessment) => ({ ...labels, ...assessment, lostSinceMs: undefined }));
    for (const record of timelines.values()) {
      shown.add(record.object?.uid);
      const timeline = observed(assess(record));
      if (record.losses.size === 0 || record.verdict?.isObsolete === true) yield timeline;
      else
        yield {
          ...timeline,
          lostSinceMs: Math.min(...[...record.losses.values()].map(({ since }) => Date.parse(since))),
        };
    }
  }
  for (const object of objects) {
    if (shown.has(object.metadata.uid)) continue;
    const { status, spec } = object;
    const redundancy = redundancyLevel(
      status?.redundancy,
      findCondition(status?.conditions, 'QuorumIntact')?.status === 'False',
    );
    yield { ...observe(object, spec.clusterRef.name), redundancy, lostSinceMs: undefined };
  }
}

export function observeCluster(cluster: SafekeeperCluster): ObservedCluster {
  return {
    ...observe(cluster, cluster.metadata.name),
    replacements: cluster.status?.replacements ?? [],
    findings: cluster.status?.protection?.findings.map(({ reason }) => reason) ?? [],
  };
}

export function* observeScans(registry: ClusterRegistry): Generator<ObservedScan> {
  for (const { key, scannedAtMs, paused, expected } of registry.usable()) {
    const isAsleep = paused !== undefined && expected.every(({ state }) => state.kind === 'Unreachable');
    if (scannedAtMs !== undefined) yield { ...labelsOf(key), scannedAtMs, isAsleep };
  }
}

function labelsOf(key: ObjectKey) {
  const { namespace = '', name } = nameOf(key);
  return { namespace, cluster: name };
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
