import type { SafekeeperTimeline } from '../../api/resources.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../../domain/ids.ts';
import { objectKey, type ObjectKey } from '../../kube/object.ts';
import type { Store } from '../../kube/watching/store.ts';
import { parseTimelineKey } from '../../recovery/access/timeline-names.ts';

// Indexes of the cached SafekeeperTimelines. A timeline's key is `namespace/cluster/tenant/timeline`, not the name of an object, because a
// timeline may have no object, or several.

export const TIMELINE_INDEXES = {
  timeline: (object: SafekeeperTimeline) => [timelineKeyOf(object)],
  cluster: (object: SafekeeperTimeline) => [clusterKeyOf(object)],
};

export type TimelineStore = Pick<Store<SafekeeperTimeline, keyof typeof TIMELINE_INDEXES>, 'byIndex'>;

/** The key under which a timeline is queued. `name` is `tenant/timeline`. */
export function timelineKey(cluster: ObjectKey, name: string): ObjectKey {
  return `${cluster}/${name}` as ObjectKey;
}

export function splitTimelineKey(key: ObjectKey): { readonly clusterKey: ObjectKey; readonly name: string } {
  const at = key.indexOf('/', key.indexOf('/') + 1);
  return { clusterKey: key.slice(0, at) as ObjectKey, name: key.slice(at + 1) };
}

export function clusterKeyOf({ metadata, spec }: SafekeeperTimeline): ObjectKey {
  return objectKey({ namespace: metadata.namespace, name: spec.clusterRef.name });
}

export function timelineIdOf({ spec }: SafekeeperTimeline): TenantTimelineId | undefined {
  return parseTimelineKey(`${spec.tenantId}/${spec.timelineId}`);
}

export function timelineKeyOf(object: SafekeeperTimeline): ObjectKey {
  const id = timelineIdOf(object);
  return timelineKey(clusterKeyOf(object), id === undefined ? object.metadata.name : formatTenantTimelineId(id));
}
