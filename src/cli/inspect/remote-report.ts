import { formatTenantTimelineId, type TenantTimelineId } from '../../domain/ids.ts';
import { formatLsn } from '../../domain/lsn.ts';
import { stringifyLosslessJson } from '../../http/json.ts';
import type { RemoteWal } from '../../inspect/remote-wal.ts';

/** Describes which WAL of the timeline is in remote storage, as text for people. */
export function remoteLines(id: TenantTimelineId, where: string, wal: RemoteWal): string[] {
  const { ranges, partials, endLsn, otherCount } = wal;
  const title = `${formatTenantTimelineId(id)} in ${where}`;
  if (endLsn === undefined) return [`${title}: no WAL${otherCount === 0 ? '' : `, but ${otherCount} other objects`}`];
  return [
    title,
    ...ranges.map(
      ({ fromLsn, toLsn, segmentCount }) =>
        `  whole segments   ${formatLsn(fromLsn)} to ${formatLsn(toLsn)} (${segmentCount})`,
    ),
    ...partials.map(
      ({ safekeeperId, term, flushLsn, commitLsn }) =>
        `  partial segment  up to ${formatLsn(flushLsn)}, committed up to ${formatLsn(commitLsn)}, term ${term}, of safekeeper ${safekeeperId}`,
    ),
    ...(otherCount === 0 ? [] : [`  other objects    ${otherCount}`]),
    ...(ranges.length > 1 ? ['There are gaps between the whole segments.'] : []),
    `The WAL is there up to ${formatLsn(endLsn)}.`,
  ];
}

export function remoteJson({ tenantId, timelineId }: TenantTimelineId, wal: RemoteWal): string {
  return stringifyLosslessJson({
    tenant_id: tenantId,
    timeline_id: timelineId,
    ranges: wal.ranges.map(({ fromLsn, toLsn, segmentCount }) => ({
      from_lsn: formatLsn(fromLsn),
      to_lsn: formatLsn(toLsn),
      segments: segmentCount,
    })),
    partials: wal.partials.map(({ safekeeperId, term, flushLsn, commitLsn }) => ({
      safekeeper_id: safekeeperId,
      term,
      flush_lsn: formatLsn(flushLsn),
      commit_lsn: formatLsn(commitLsn),
    })),
    end_lsn: wal.endLsn === undefined ? null : formatLsn(wal.endLsn),
    other_objects: wal.otherCount,
  });
}
