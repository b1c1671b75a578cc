import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';

/** A running operator reads a new object within seconds. */
const FIRST_STATUS_TIMEOUT_MS = 60_000;

/** Message for an object without a status. */
export function unseenMessage({ metadata }: SafekeeperTimeline | SafekeeperCluster, nowMs: number): string {
  const isOld = nowMs - Date.parse(metadata.creationTimestamp ?? '') > FIRST_STATUS_TIMEOUT_MS;
  return isOld ? 'Not read yet: is the operator running?' : 'Not read yet.';
}
