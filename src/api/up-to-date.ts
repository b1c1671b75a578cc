import type { SafekeeperCluster, SafekeeperTimeline } from './resources.ts';
import { API_GROUP } from './names.ts';
import { semanticEqual } from '../base/semantic-equal.ts';

/**
 * Whether a decision that was based on the cached version of an object is still valid for the current version. It is valid if neither the
 * object's settings nor its status have changed. Labels, and annotations outside safekeeper.dev/, do not matter.
 */
export function isUpToDate<T extends SafekeeperCluster | SafekeeperTimeline>(cached: T, current: T): boolean {
  return hasSameSettings(cached, current) && semanticEqual(cached.status, current.status);
}

/** Whether two versions of an object have the same settings: the same UID, spec, deletion timestamp and safekeeper.dev/ annotations. */
export function hasSameSettings<T extends SafekeeperCluster | SafekeeperTimeline>(one: T, other: T): boolean {
  return (
    one.metadata.uid === other.metadata.uid &&
    one.metadata.generation === other.metadata.generation &&
    one.metadata.deletionTimestamp === other.metadata.deletionTimestamp &&
    semanticEqual(annotationsOf(one), annotationsOf(other))
  );
}

function annotationsOf({ metadata }: SafekeeperCluster | SafekeeperTimeline): Readonly<Record<string, string>> {
  const all = Object.entries(metadata.annotations ?? {});
  return Object.fromEntries(all.filter(([name]) => name.startsWith(`${API_GROUP}/`)));
}
