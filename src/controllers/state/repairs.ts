import type { SafekeeperId } from '../../domain/ids.ts';
import { areMajority } from '../../domain/membership.ts';
import type { TimelineRecord } from './record.ts';

/** Timelines that need a restart of a safekeeper, for each one without which all its timelines keep a sound majority. */
export function findRepairs(
  records: readonly TimelineRecord[],
  crashing: readonly SafekeeperId[] = [],
): Map<number, string[]> {
  const allowed = records.filter(({ verdict }) => verdict?.repair !== undefined && verdict.allowsRestart === true);
  // Any timeline of a crashing safekeeper may be the one that is repaired.
  const isFree = (id: SafekeeperId) =>
    records.every((record) => !record.involves(id) || record.verdict?.allowsRestart === true);
  const wanted = new Set([...allowed.flatMap(({ verdict }) => verdict?.repair ?? []), ...crashing.filter(isFree)]);
  return new Map(
    [...wanted]
      .filter((id) => records.every((record) => canSpare(record, id)))
      .map((id) => [Number(id), badReplicas(allowed, id)]),
  );
}

/** As `tenant/timeline`. */
export function badReplicas(records: Iterable<TimelineRecord>, id: SafekeeperId): string[] {
  const names: string[] = [];
  for (const { verdict, name } of records) if (verdict?.repair === id) names.push(name.key);
  return names;
}

function canSpare(record: TimelineRecord, id: SafekeeperId): boolean {
  const { verdict } = record;
  if (!record.involves(id) || verdict?.isObsolete === true) return true;
  if (record.isStale || verdict?.sets.length !== 1) return false;
  return areMajority(
    verdict.witnesses.filter((other) => other !== id && other !== verdict.stuck),
    verdict.sets,
  );
}
