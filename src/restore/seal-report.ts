import type { SealReport } from '../api/roster.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import { formatLsn, INVALID_LSN } from '../domain/lsn.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';

/** The most sealed timelines that the report names, because the kubelet cuts a termination message at 4 KiB. */
const SEALS_NAMED_MAX = 16;

/**
 * Reports what the operator cannot see over HTTP: which timelines are sealed, and where the WAL of their old replicas in
 * quarantine ends.
 */
export async function reportSeals(
  own: Pick<StoppedSafekeeper, 'listSetAside' | 'findSetAside'>,
  ids: readonly TenantTimelineId[],
  signal: AbortSignal,
): Promise<SealReport> {
  const setAside = ids.length > SEALS_NAMED_MAX ? await own.listSetAside() : new Set();
  const hides = (id: TenantTimelineId) => setAside.has(formatTenantTimelineId(id));
  // If not all timelines can be named, prefer those with a replica in quarantine. Sort them, so that all pods name the
  // same timelines, and the operator can compare those replicas across pods.
  const hiding = ids.filter(hides).sort((a, b) => (a.timelineId < b.timelineId ? -1 : 1));
  const named = [...hiding, ...ids.filter((id) => !hides(id))].slice(0, SEALS_NAMED_MAX);
  const ends = [];
  for (const id of named) ends.push((await own.findSetAside(id, signal).catch(() => undefined))?.status.flushLsn);
  return {
    count: ids.length,
    timelines: named.map(({ timelineId }) => timelineId),
    ends: ends.some((end) => end !== undefined) ? ends.map((end) => formatLsn(end ?? INVALID_LSN)) : undefined,
  };
}
