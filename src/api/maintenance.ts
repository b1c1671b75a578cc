import { nameAll } from '../base/text.ts';
import type { SafekeeperClusterStatus } from './cluster-status.ts';

export type Maintenance = NonNullable<SafekeeperClusterStatus['maintenance']>;

/** Says in one sentence why no safekeeper may be stopped; undefined while one may be stopped. */
export function describeMaintenanceBlockers(maintenance: Maintenance): string | undefined {
  const { allowed, holding, heldBy } = maintenance;
  if (holding === 0) return allowed ? undefined : (maintenance.message ?? 'no safekeeper responds');
  const more = holding - heldBy.length;
  const who =
    heldBy.length === 0
      ? `${more} without a SafekeeperTimeline`
      : heldBy.join(', ') + (more > 0 ? ` and ${more} more` : '');
  return `${who}: ${holding === 1 ? 'it has' : 'they have'} no replica to spare${describeDetached(maintenance)}`;
}

export function describeDetached({ detached }: Maintenance): string {
  return detached === undefined
    ? ''
    : ` (${nameAll('safekeeper', detached)} ${detached.length === 1 ? 'has' : 'have'} yet to receive the current WAL from a compute)`;
}
