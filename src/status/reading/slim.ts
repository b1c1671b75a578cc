import { annotations } from '../../api/names.ts';
import type { ObjectMetadata, SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import type { SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import { type Scope, wantsDetails } from '../model/scope.ts';
import { severityOf } from '../model/severity.ts';

/** The part of a timeline that the requested output needs. */
export function shownPart(scope: Scope, timeline: SafekeeperTimeline): SafekeeperTimeline {
  if (!wantsDetails(scope, timeline)) return slimTimeline(timeline);
  return { ...timeline, metadata: slimMetadata(timeline.metadata) };
}

/**
 * Reduces a timeline to a tenth of its size, because there may be 100,000 of them. A redundant timeline keeps little more than its name,
 * and any other keeps what is shown. The reduced timeline has the same severity and the same one-line form as the whole one.
 */
export function slimTimeline(timeline: SafekeeperTimeline): SafekeeperTimeline {
  const { apiVersion, kind, spec, status } = timeline;
  const metadata = slimMetadata(timeline.metadata);
  if (severityOf(timeline) !== 'Redundant' || status === undefined) {
    return { apiVersion, kind, metadata, spec, ...(status === undefined ? {} : { status: slimStatus(status) }) };
  }
  const conditions = status.conditions?.filter(
    ({ type, status: value }) => type === 'Ready' || (type === 'Paused' && value === 'True'),
  );
  return {
    apiVersion,
    kind,
    metadata,
    spec: {
      clusterRef: spec.clusterRef,
      tenantId: spec.tenantId,
      timelineId: spec.timelineId,
      ...(spec.paused === undefined ? {} : { paused: spec.paused }),
    },
    status: {
      ...(status.redundancy === undefined ? {} : { redundancy: status.redundancy }),
      ...(conditions === undefined ? {} : { conditions }),
      ...(status.replacement === undefined ? {} : { replacement: status.replacement }),
    },
  };
}

export function slimCluster(cluster: SafekeeperCluster): SafekeeperCluster {
  const metadata = slimMetadata(cluster.metadata);
  const order = cluster.metadata.annotations?.[annotations.newDisk];
  const kept = order === undefined ? {} : { annotations: { ...metadata.annotations, [annotations.newDisk]: order } };
  return { ...cluster, metadata: { ...metadata, ...kept } };
}

function slimStatus(status: SafekeeperTimelineStatus): SafekeeperTimelineStatus {
  return status.history === undefined ? status : { ...status, history: status.history.slice(0, 1) };
}

function slimMetadata(metadata: ObjectMetadata): ObjectMetadata {
  const { name, namespace, uid, resourceVersion, creationTimestamp } = metadata;
  const pausedUntil = metadata.annotations?.[annotations.pausedUntil];
  return {
    name,
    namespace,
    ...(uid === undefined ? {} : { uid }),
    ...(resourceVersion === undefined ? {} : { resourceVersion }),
    ...(creationTimestamp === undefined ? {} : { creationTimestamp }),
    ...(pausedUntil === undefined ? {} : { annotations: { [annotations.pausedUntil]: pausedUntil } }),
  };
}
