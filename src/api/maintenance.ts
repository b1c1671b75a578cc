import type { SafekeeperClusterStatus } from './cluster-status.ts';

export type Maintenance = NonNullable<SafekeeperClusterStatus['maintenance']>;

/** For people, in one sentence; undefined while a safekeeper may be stopped. */
export function describeMaintenanceBlockers({ holding, heldBy }: Maintenance): string | undefined {
  if (holding === 0) return undefined;
  const more = holding - heldBy.length;
  const who =
    heldBy.length === 0 ? `${more} without an object` : heldBy.join(', ') + (more > 0 ? ` and ${more} more` : '');
  return `${who}: ${holding === 1 ? 'it has' : 'they have'} no replica to spare`;
}
