import { isDeepStrictEqual } from 'node:util';
import { LRUCache } from 'lru-cache';
import { parseClusterSpec, parseTimelineSpec } from '../../api/parse.ts';
import { describePause, readPause } from '../../api/pause.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import type { Clock } from '../../base/clock.ts';
import { SharedReading } from '../../base/shared-reading.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { TimelineResource } from './resource.ts';

/** Reads the current objects from the API server instead of the cache; undefined when an object is gone. */
export interface CurrentObjects {
  timeline(object: SafekeeperTimeline, signal: AbortSignal): Promise<SafekeeperTimeline | undefined>;
  cluster(key: ObjectKey, signal: AbortSignal): Promise<SafekeeperCluster | undefined>;
}

/** The objects that a recovery was decided on. */
export type Basis = Pick<TimelineResource, 'object' | 'spec'> & {
  readonly cluster: Pick<TimelineResource['cluster'], 'key' | 'uid' | 'spec'>;
};

const CLUSTERS_MAX = 256;

/**
 * Why a recovery must not continue although the caches allow it; undefined when the current objects do, too. A cache
 * may be outdated without knowing it: when etcd is restored from a backup, a watch can stay open and silent.
 */
export async function objectionTo(
  { object, spec, cluster }: Basis,
  read: CurrentObjects,
  isShown: (timeline: SafekeeperTimeline) => boolean,
  clock: Pick<Clock, 'wallTimeMs'>,
  signal: AbortSignal,
): Promise<string | undefined> {
  const [timelineNow, clusterNow] = await Promise.all([
    read.timeline(object, signal),
    read.cluster(cluster.key, signal),
  ]);
  if (timelineNow === undefined || isGone(timelineNow, object.metadata.uid)) return 'the timeline was deleted';
  if (clusterNow === undefined || isGone(clusterNow, cluster.uid)) return 'the cluster was deleted';
  const [timelineSpec, clusterSpec] = [parseTimelineSpec(timelineNow), parseClusterSpec(clusterNow)];
  if (!timelineSpec.ok) return timelineSpec.error.message;
  if (!clusterSpec.ok) return clusterSpec.error.message;
  const nowMs = clock.wallTimeMs();
  const paused =
    describePause(readPause(timelineSpec.value.paused, timelineNow.metadata, nowMs), 'timeline') ??
    describePause(readPause(clusterSpec.value.paused, clusterNow.metadata, nowMs), 'cluster');
  if (paused !== undefined) return paused;
  if (!isDeepStrictEqual(timelineSpec.value, spec)) return "the timeline's spec has changed";
  if (!isDeepStrictEqual(clusterSpec.value, cluster.spec)) return "the cluster's spec has changed";
  return isShown(timelineNow) ? undefined : 'another operator has taken this recovery over, or finished one';
}

/** One read of a cluster serves all its timelines that are about to be restored. */
export function sharedClusters(
  read: (key: ObjectKey, signal: AbortSignal) => Promise<SafekeeperCluster>,
  clock: Pick<Clock, 'monotonicMs'>,
): CurrentObjects['cluster'] {
  const readings = new LRUCache<ObjectKey, SharedReading<SafekeeperCluster | undefined>>({ max: CLUSTERS_MAX });
  return async (key, signal) => {
    const known = readings.get(key);
    const reading = known ?? new SharedReading((end: AbortSignal) => unlessGone(read(key, end)), clock);
    if (known === undefined) readings.set(key, reading);
    return await reading.get(signal);
  };
}

/** Returns undefined when the API server answers `NotFound`. */
export async function unlessGone<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}

function isGone({ metadata }: SafekeeperTimeline | SafekeeperCluster, uid: string | undefined): boolean {
  return metadata.uid !== uid || metadata.deletionTimestamp !== undefined;
}
