import type { SafekeeperCluster, SafekeeperTimeline } from './resources.ts';
import { API_GROUP } from './names.ts';
import { semanticEqual } from '../base/semantic-equal.ts';

/**
 * Whether a decision about one version of an object is still valid for a later one: neither the spec nor the operator's
 * status has changed. Labels and annotations of others do not matter.
 */
export function isUpToDate<T extends SafekeeperCluster | SafekeeperTimeline>(cached: T, current: T): boolean {
  return hasSameSettings(cached, current) && semanticEqual(cached.status, current.status);
}

/** Whether people want the same of two versions of an object. */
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
