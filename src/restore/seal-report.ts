import type { SealReport } from '../api/roster.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import { formatLsn, INVALID_LSN } from '../domain/lsn.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';

/** The kubelet cuts a termination message at 4 KiB. */
const SEALS_NAMED_MAX = 16;

/** What the operator cannot see over HTTP: the seals, and how far the replicas reach that they have replaced. */
export async function reportSeals(
  own: Pick<StoppedSafekeeper, 'listSetAside' | 'findSetAside'>,
  ids: readonly TenantTimelineId[],
  signal: AbortSignal,
): Promise<SealReport> {
  const setAside = ids.length > SEALS_NAMED_MAX ? await own.listSetAside() : new Set();
  const hides = (id: TenantTimelineId) => setAside.has(formatTenantTimelineId(id));
  // Sorted, so that the pods name the same timelines and their disks can be compared.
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
