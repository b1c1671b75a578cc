import type { SealReport } from '../api/roster.ts';
import type { TenantTimelineId } from '../domain/ids.ts';
import { formatLsn, INVALID_LSN } from '../domain/lsn.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';

/** The kubelet cuts a termination message at 4 KiB. */
const SEALS_NAMED_MAX = 16;

/** What the operator cannot see over HTTP: the seals, and how far the replicas reach that they have replaced. */
export async function reportSeals(
  own: StoppedSafekeeper,
  ids: readonly TenantTimelineId[],
  signal: AbortSignal,
): Promise<SealReport> {
  const named = ids.slice(0, SEALS_NAMED_MAX);
  const ends = [];
  for (const id of named) ends.push((await own.findSetAside(id, signal).catch(() => undefined))?.status.flushLsn);
  return {
    count: ids.length,
    timelines: named.map(({ timelineId }) => timelineId),
    ends: ends.some((end) => end !== undefined) ? ends.map((end) => formatLsn(end ?? INVALID_LSN)) : undefined,
  };
}
