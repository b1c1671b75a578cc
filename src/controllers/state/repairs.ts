import type { AcceptedLoss } from '../../api/protection.ts';
import type { Reason } from '../../domain/conditions/reasons.ts';
import { type SafekeeperId, sortedIds } from '../../domain/ids.ts';
import { areMajority, quorumSize } from '../../domain/membership.ts';
import { soundMembers, type TimelineRecord, type TimelineVerdict } from './record.ts';

/** For one restart. Each is up to 500 bytes in the pod's annotation. */
const SEEDS_MAX = 250;

/**
 * Whether the timeline cannot do without the safekeeper now, or may not. `isUp`: it responded to the last scan, and is there to
 * stay. `status.maintenance` and the repairs rest on this alone.
 */
export function dependsOn(record: TimelineRecord, id: SafekeeperId, isUp: (id: SafekeeperId) => boolean): boolean {
  const { verdict } = record;
  if (!record.involves(id) || verdict?.isObsolete === true) return false;
  if (record.isStale || verdict === undefined) return true;
  const { sets, memberCount, serving, unanswered, sealed = [] } = verdict;
  const sound = soundMembers(verdict).filter(isUp);
  // It has no replica to take away, or no better moment will come.
  if (sealed.includes(id) || (sets.length === 1 && !serving.includes(id) && !unanswered.includes(id))) return false;
  if (sound.length >= memberCount) return false;
  const others = sound.filter((other) => other !== id);
  return sets.length === 0 ? others.length < quorumSize(memberCount) : !areMajority(others, sets);
}

/** Timelines that need a restart of a safekeeper, for each one that may be restarted. */
export function findRepairs(
  records: readonly TimelineRecord[],
  isUp: (id: SafekeeperId) => boolean,
  crashing: readonly SafekeeperId[] = [],
  isBraked = false,
): Map<number, { timelines: string[]; cause: Reason | undefined }> {
  // Each restart costs the same, for however many timelines.
  const isGathering = records.some(({ verdict }) => verdict?.rescue === 'Preparing');
  const allowed = records.filter(({ verdict }) => {
    if (verdict?.repair === undefined || verdict.allowsRestart !== true) return false;
    return verdict.rescue === undefined ? !isBraked || isSealRepair(verdict) : !isGathering;
  });
  const gone = goneIds(records);
  const isForRescue = (id: SafekeeperId) =>
    allowed.some(({ verdict }) => verdict?.repair === id && verdict.rescue !== undefined);
  // Any timeline of a crashing safekeeper may be the one that is repaired.
  const isFree = (id: SafekeeperId) =>
    records.every((record) => !record.involves(id) || record.verdict?.allowsRestart === true);
  const wanted = new Set([
    ...allowed.flatMap(({ verdict }) => verdict?.repair ?? []),
    ...(isBraked ? [] : crashing.filter(isFree)),
  ]);
  const spare = [...wanted].filter((id) => !records.some((record) => dependsOn(record, id, isUp)));
  // Bad replicas on two safekeepers make each needed until the other is repaired. One restart may then pause commits.
  const mayDoWithout = (record: TimelineRecord, id: SafekeeperId) =>
    !dependsOn(record, id, isUp) ||
    (isForRescue(id) ? hasNoQuorum(record) || mayPause(record, isUp, gone) : mayPause(record, isUp));
  const deadlocked = [...wanted].filter((id) => spare.length === 0 && records.every((each) => mayDoWithout(each, id)));
  return new Map(
    [...spare, ...deadlocked].map((id) => {
      const own = allowed.filter(({ verdict }) => verdict?.repair === id);
      // One that is stuck may have nothing to replace.
      const causes = own.map(({ verdict }) => causeOf(verdict));
      const cause = isForRescue(id) ? 'Rescuing' : (causes.find((each) => each !== 'ReplicaStuck') ?? causes[0]);
      return [Number(id), { timelines: own.map(({ name }) => name.key), cause }];
    }),
  );
}

/** Safekeepers that a person has given up for a rescue that is under way. */
export function goneIds(records: Iterable<TimelineRecord>): SafekeeperId[] {
  return sortedIds([...records].flatMap(({ verdict }) => verdict?.gone ?? []));
}

function hasNoQuorum({ verdict, isStale }: TimelineRecord): boolean {
  return (
    !isStale && verdict?.conditions.some(({ type, status }) => type === 'QuorumIntact' && status === 'False') === true
  );
}

/** Whether the safekeeper's repair waits for a timeline that nothing will heal before it. */
export function isRepairBlocked(
  records: readonly TimelineRecord[],
  id: SafekeeperId,
  isUp: (id: SafekeeperId) => boolean,
): boolean {
  const isInTrouble = ({ isStale, verdict }: TimelineRecord) =>
    !isStale &&
    (verdict?.repair !== undefined ||
      verdict?.conditions.some(({ type, status }) => type === 'Stalled' && status === 'True') === true);
  return (
    records.some(({ verdict }) => verdict?.repair === id) &&
    records.some(
      (record) =>
        dependsOn(record, id, isUp) &&
        isInTrouble(record) &&
        !mayPause(record, () => true) &&
        record.verdict?.repair !== id,
    ) &&
    findRepairs(records, isUp).size === 0
  );
}

/** Under the brake only a seal beside a survivor with a waiting compute has that reason. */
function isSealRepair(verdict: TimelineVerdict | undefined): boolean {
  return verdict?.conditions.some(({ reason }) => reason === 'ReplicaSealed') === true;
}

function causeOf(verdict: TimelineVerdict | undefined): Reason | undefined {
  return isSealRepair(verdict) ? 'ReplicaSealed' : verdict?.conditions.find(({ type }) => type === 'Ready')?.reason;
}

/**
 * Whether no commit can be lost while a sound member is away. A sealed or corrupt replica does not vote, and a damaged one
 * votes with its true position. A hollow one could elect a leader that lacks commits.
 */
function mayPause(
  { verdict, isStale }: TimelineRecord,
  isUp: (id: SafekeeperId) => boolean,
  gone: readonly SafekeeperId[] = [],
): boolean {
  if (isStale || verdict?.sets.length !== 1) return false;
  const isHarmless = (id: SafekeeperId) =>
    gone.includes(id) ||
    verdict.sealed?.includes(id) === true ||
    (id === verdict.repair && ['ReplicaCorrupt', 'ReplicaDamaged'].includes(causeOf(verdict) ?? ''));
  return verdict.sets.flat().every((id) => (soundMembers(verdict).includes(id) && isUp(id)) || isHarmless(id));
}

/** As `tenant/timeline`. */
export function badReplicas(records: Iterable<TimelineRecord>, id: SafekeeperId): string[] {
  const names: string[] = [];
  for (const { verdict, name } of records) if (verdict?.bad === id) names.push(name.key);
  return names;
}

export function acceptedLosses(records: Iterable<TimelineRecord>, id: SafekeeperId): AcceptedLoss[] {
  const accepted = [...records].flatMap(({ verdict, name }) =>
    verdict?.repair === id && verdict.acceptedLoss !== undefined
      ? { timeline: name.key, proposal: verdict.acceptedLoss, seed: verdict.seed }
      : [],
  );
  return accepted.some(({ seed }) => seed !== undefined) ? accepted.slice(0, SEEDS_MAX) : accepted;
}
