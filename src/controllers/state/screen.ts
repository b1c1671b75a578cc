import { describeError } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { formatTenantTimelineId, type SafekeeperId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import { compareSummary, hasStraggler } from '../../domain/replicas/screening.ts';
import type { SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import type { TimelineRecord } from './record.ts';
import type { TimelineTable } from './table.ts';

/**
 * Has the safekeepers sum up their replicas, one after another, and returns the timelines whose statuses are worth reading
 * before their turn. Never rejects: a safekeeper without a summary leaves its timelines to their turns.
 */
export async function screen(
  table: Pick<TimelineTable, 'get' | 'inventory'>,
  safekeepers: Iterable<Pick<SafekeeperHandle, 'id' | 'client'>>,
  log: Logger,
  signal: AbortSignal,
): Promise<Set<TimelineRecord>> {
  const due = new Set<TimelineRecord>();
  const moving = new Map<TimelineRecord, { readonly segmentBytes: number; readonly ends: Map<SafekeeperId, Lsn> }>();
  for (const { id, client } of safekeepers) {
    if (table.inventory.views.get(id)?.state.kind !== 'Reachable') continue;
    try {
      for await (const batch of client.listActivity(signal, { withTimes: false })) {
        for (const replica of batch) {
          const { membership, segmentBytes, flushLsn } = replica;
          const record = table.get(formatTenantTimelineId(replica));
          if (record === undefined || !needsScreening(record, id)) continue;
          const change = compareSummary(record.positions, id, { ...replica, generation: membership.generation });
          if (change === 'Different') due.add(record);
          if (change !== 'Advanced') continue;
          const ends = moving.get(record)?.ends ?? new Map<SafekeeperId, Lsn>();
          moving.set(record, { segmentBytes, ends: ends.set(id, flushLsn) });
        }
      }
    } catch (error) {
      log.debug({ safekeeper: id, error: describeError(error) }, 'Replicas not screened');
    }
  }
  for (const [record, { ends, segmentBytes }] of moving) {
    if (hasStraggler(record.positions, ends, segmentBytes)) due.add(record);
  }
  return due;
}

/** Other timelines are about to be read anyway, and other replicas count for nothing. */
function needsScreening({ verdict, isStale }: TimelineRecord, id: SafekeeperId): boolean {
  return !isStale && verdict?.needsAttention === false && verdict.witnesses.includes(id);
}
