import type { AcceptedLoss } from '../../api/protection.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { areMajority } from '../../domain/membership.ts';
import { soundMembers, type TimelineRecord, type TimelineVerdict } from './record.ts';

/** Timelines that need a restart of a safekeeper, for each one without which all its timelines keep a sound majority. */
export function findRepairs(
  records: readonly TimelineRecord[],
  crashing: readonly SafekeeperId[] = [],
  isBraked = false,
): Map<number, string[]> {
  const allowed = records.filter(
    ({ verdict }) =>
      verdict?.repair !== undefined && verdict.allowsRestart === true && (!isBraked || isSealRepair(verdict)),
  );
  // Any timeline of a crashing safekeeper may be the one that is repaired.
  const isFree = (id: SafekeeperId) =>
    records.every((record) => !record.involves(id) || record.verdict?.allowsRestart === true);
  const wanted = new Set([
    ...allowed.flatMap(({ verdict }) => verdict?.repair ?? []),
    ...(isBraked ? [] : crashing.filter(isFree)),
  ]);
  const spare = [...wanted].filter((id) => records.every((record) => canSpare(record, id)));
  // Seals can make every safekeeper needed until another one is repaired. One restart then pauses commits.
  const isDeadlock = spare.length === 0 && allowed.some(({ verdict }) => isSealRepair(verdict));
  const deadlocked = [...wanted].filter(
    (id) => isDeadlock && records.every((record) => canSpare(record, id) || mayPause(record)),
  );
  const namesOf = (id: SafekeeperId) =>
    allowed.flatMap(({ verdict, name }) => (verdict?.repair === id ? name.key : []));
  return new Map([...spare, ...deadlocked].map((id) => [Number(id), namesOf(id)]));
}

/** Under the brake only a seal beside a survivor with a waiting compute has that reason. */
function isSealRepair(verdict: TimelineVerdict | undefined): boolean {
  return verdict?.conditions.some(({ type, reason }) => type === 'Reconciling' && reason === 'ReplicaSealed') === true;
}

/** Whether no bad or empty replica can get a vote while a sound one is away. */
function mayPause({ verdict, isStale }: TimelineRecord): boolean {
  if (isStale || verdict?.sets.length !== 1) return false;
  return verdict.sets.flat().every((id) => verdict.witnesses.includes(id) || verdict.sealed?.includes(id) === true);
}

/** As `tenant/timeline`. */
export function badReplicas(records: Iterable<TimelineRecord>, id: SafekeeperId): string[] {
  const names: string[] = [];
  for (const { verdict, name } of records) if (verdict?.bad === id) names.push(name.key);
  return names;
}

export function acceptedLosses(records: Iterable<TimelineRecord>, id: SafekeeperId): AcceptedLoss[] {
  return [...records].flatMap(({ verdict, name }) =>
    verdict?.repair === id && verdict.acceptedLoss !== undefined
      ? { timeline: name.key, proposal: verdict.acceptedLoss }
      : [],
  );
}

function canSpare(record: TimelineRecord, id: SafekeeperId): boolean {
  const { verdict } = record;
  if (!record.involves(id) || verdict?.isObsolete === true) return true;
  if (record.isStale || verdict === undefined) return false;
  if (verdict.sealed?.includes(id) === true) return true;
  if (verdict.sets.length !== 1) return false;
  // It has no replica to take away.
  if (!verdict.serving.includes(id) && !verdict.unanswered.includes(id)) return true;
  return areMajority(
    soundMembers(verdict).filter((other) => other !== id),
    verdict.sets,
  );
}
