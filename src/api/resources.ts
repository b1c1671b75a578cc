import type { V1ObjectMeta } from '@kubernetes/client-node';
import type { AsJson, With } from '../base/json.ts';
import type { SafekeeperClusterSpec } from './cluster-spec.ts';
import type { SafekeeperClusterStatus } from './cluster-status.ts';
import type { API_VERSION, CLUSTER_NAMES, TIMELINE_NAMES } from './names.ts';
import type { SafekeeperTimelineSpec } from './timeline-spec.ts';
import type { SafekeeperTimelineStatus } from './timeline-status.ts';

export type ObjectMetadata = With<AsJson<V1ObjectMeta>, 'name' | 'namespace'>;

interface CustomResource<Kind extends string, Spec, Status> {
  readonly apiVersion: typeof API_VERSION;
  readonly kind: Kind;
  readonly metadata: ObjectMetadata;
  readonly spec: Spec;
  readonly status?: Status;
}

export type SafekeeperCluster = CustomResource<
  typeof CLUSTER_NAMES.kind,
  SafekeeperClusterSpec,
  SafekeeperClusterStatus
>;

export type SafekeeperTimeline = CustomResource<
  typeof TIMELINE_NAMES.kind,
  SafekeeperTimelineSpec,
  SafekeeperTimelineStatus
>;
