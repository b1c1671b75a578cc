import { isUnderWay } from '../../api/protection.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { nameSafekeepers } from './words.ts';

// What a person has to allow before a rescue, in the same words for the status and for `rescue`.

export const NO_QUARANTINE =
  'The outdated replicas cannot be moved to quarantine without the restore container. Give the pods that container, or allow the deletion of those replicas.';

export function describeAbsent({ status }: SafekeeperTimeline, ids: readonly number[]): string {
  const isCorrupt = (id: number) =>
    status?.replicas?.find(({ safekeeperId }) => safekeeperId === id)?.state === 'Corrupt';
  const remedy = ids.every(isCorrupt)
    ? 'The replica there cannot be loaded. Unless you can repair its files, declare its safekeeper gone.'
    : 'Bring each missing disk back. If a disk cannot come back, make sure that its safekeeper never starts again on that disk, and declare the safekeeper gone.';
  return `More WAL may be on ${nameSafekeepers(ids)}. ${remedy}`;
}

/**
 * The safekeeper whose pod the operator is restarting for a repair. It is expected back, so the user is not asked to
 * declare it gone.
 */
export function restartedIn({ status }: SafekeeperCluster): number | undefined {
  const { repair } = status?.protection ?? {};
  return isUnderWay(repair) ? repair?.safekeeper : undefined;
}
