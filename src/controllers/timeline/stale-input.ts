import { isDeepStrictEqual } from 'node:util';
import { LRUCache } from 'lru-cache';
import { parseClusterSpec, parseTimelineSpec, type SpecProblem } from '../../api/parse.ts';
import { describePause, readPause } from '../../api/pause.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import type { Clock } from '../../base/clock.ts';
import type { Result } from '../../base/result.ts';
import { SharedReading } from '../../base/shared-reading.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import type { ReconcileContext } from './steps.ts';

/** Reads the current objects from the API server instead of the cache; undefined when an object is gone. */
export interface CurrentObjects {
  timeline(object: SafekeeperTimeline, signal: AbortSignal): Promise<SafekeeperTimeline | undefined>;
  cluster(key: ObjectKey, signal: AbortSignal): Promise<SafekeeperCluster | undefined>;
}

/** The SafekeeperTimeline and the SafekeeperCluster as they were when the operator decided on a recovery. */
export type Basis = Pick<ReconcileContext, 'object' | 'spec'> & {
  readonly cluster: Pick<ClusterRuntime, 'key' | 'uid' | 'spec'>;
};

const CLUSTERS_MAX = 256;

/**
 * Before a recovery, reads the SafekeeperCluster and the SafekeeperTimeline again from the API server. Returns why these objects no longer
 * allow the recovery, or undefined if the recovery is still allowed. The cache is not enough, because it may be outdated without any sign:
 * after etcd is restored from a backup, a watch can stay open and deliver nothing.
 */
export async function findStaleInput(
  { object, spec, cluster }: Basis,
  read: CurrentObjects,
  isShown: (timeline: SafekeeperTimeline) => boolean,
  clock: Pick<Clock, 'wallTimeMs'>,
  signal: AbortSignal,
): Promise<string | undefined> {
  const [timelineNow, clusterNow] = await Promise.all([
    object === undefined ? undefined : read.timeline(object, signal),
    read.cluster(cluster.key, signal),
  ]);
  if (clusterNow === undefined || isGone(clusterNow, cluster.uid)) return 'the SafekeeperCluster was deleted';
  const changed = changeOf('cluster', clusterNow, parseClusterSpec(clusterNow), cluster.spec, clock);
  if (changed !== undefined || object === undefined) return changed;
  if (timelineNow === undefined || isGone(timelineNow, object.metadata.uid))
    return 'the SafekeeperTimeline was deleted';
  const own = changeOf('timeline', timelineNow, parseTimelineSpec(timelineNow), spec, clock);
  if (own !== undefined) return own;
  return isShown(timelineNow) ? undefined : 'another operator has taken this recovery over, or has already finished it';
}

function changeOf(
  kind: 'cluster' | 'timeline',
  { metadata }: SafekeeperCluster | SafekeeperTimeline,
  now: Result<{ readonly paused: boolean }, SpecProblem>,
  before: unknown,
  clock: Pick<Clock, 'wallTimeMs'>,
): string | undefined {
  if (!now.ok) return now.error.message;
  const paused = describePause(readPause(now.value.paused, metadata, clock.wallTimeMs()), kind);
  return paused ?? (isDeepStrictEqual(now.value, before) ? undefined : `the ${kind}'s spec has changed`);
}

/** Returns a function that reads a SafekeeperCluster from the API server. Recoveries that ask at about the same time share one request. */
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

/** Returns undefined when the API server responds `NotFound`. */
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
