import { isMadeByInventory } from '../../api/names.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { keyOf } from '../../kube/object.ts';

/**
 * Sorts a timeline's SafekeeperTimelines by precedence; only the first one is used. Objects that a person created come before those that
 * the operator created. Within each group, the oldest comes first. Objects that are being deleted are left out, because a finalizer may
 * delay their removal for a long time.
 */
export function byPrecedence(objects: readonly SafekeeperTimeline[]): SafekeeperTimeline[] {
  const staying = objects.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  return staying.sort(
    (a, b) =>
      Number(isMadeByInventory(a.metadata.labels)) - Number(isMadeByInventory(b.metadata.labels)) || byAge(a, b),
  );
}

/** Sorts the oldest first, and then by name, so that every operator process chooses the same object. */
function byAge(a: SafekeeperTimeline, b: SafekeeperTimeline): number {
  const [createdA, createdB] = [a.metadata.creationTimestamp ?? '', b.metadata.creationTimestamp ?? ''];
  if (createdA !== createdB) return createdA < createdB ? -1 : 1;
  return keyOf(a) < keyOf(b) ? -1 : 1;
}
