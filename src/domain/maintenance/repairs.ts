import type { Reason } from '../conditions/reasons.ts';
import { type SafekeeperId, sortedIds } from '../ids.ts';
import { areMajority } from '../membership.ts';
import type { Seed } from '../rescue/seed.ts';
import { dependsOn, type JudgedTimeline, quorumOf, soundMembers, type TimelineVerdict } from './timeline-verdict.ts';

/** A repair that a person has allowed although it gives something up. */
export interface AcceptedRepair {
  readonly timeline: string;
  readonly proposal: string;
  readonly seed: Seed | undefined;
}

/** For one restart. Each is up to 500 bytes in the pod's annotation. */
const SEEDS_MAX = 250;

/** Timelines that need a restart of a safekeeper, for each one that may be restarted. No setting binds a person. */
export function findRepairs(
  records: readonly JudgedTimeline[],
  isUp: (id: SafekeeperId) => boolean,
  crashing: readonly SafekeeperId[] = [],
  isBraked = false,
  isByPerson = false,
): Map<number, { timelines: string[]; cause: Reason | undefined }> {
  // Each restart costs the same, for however many timelines.
  const isGathering = records.some(({ verdict }) => verdict?.rescue === 'Preparing');
  const allowed = records.filter(({ verdict }) => {
    if (verdict?.repair === undefined || (verdict.allowsRestart !== true && !isByPerson)) return false;
    return verdict.rescue === undefined ? !isBraked || isSealRepair(verdict) : !isGathering;
  });
  if (allowed.length === 0 && crashing.length === 0) return new Map();
  const gone = goneIds(records);
  const isForRescue = (id: SafekeeperId) =>
    allowed.some(({ verdict }) => verdict?.repair === id && verdict.rescue !== undefined);
  const bringsQuorum = (id: SafekeeperId) =>
    allowed.some(({ verdict }) => verdict?.repair === id && quorumOf(verdict) !== 'True');
  // Any timeline of a crashing safekeeper may be the one that is repaired.
  const isFree = (id: SafekeeperId) =>
    records.every((record) => !record.involves(id) || record.verdict?.allowsRestart === true);
  const wanted = new Set([
    ...allowed.flatMap(({ verdict }) => verdict?.repair ?? []),
    ...(isBraked ? [] : crashing.filter(isFree)),
  ]);
  const spare = [...wanted].filter((id) => !records.some((record) => dependsOn(record, id, isUp)));
  // Bad replicas on two safekeepers make each needed until the other is repaired. One restart may then pause commits.
  const mayDoWithout = (record: JudgedTimeline, id: SafekeeperId) =>
    !dependsOn(record, id, isUp) ||
    isOnlyWayOn(record, id) ||
    isOnlyBadMember(record, id, isUp) ||
    isHollowBesideSurvivor(record, id, isUp) ||
    mayPause(record, isUp, isForRescue(id) ? gone : []) ||
    (isForRescue(id) &&
      hasNoQuorum(record) &&
      !isBeingCopied(record) &&
      (!isUndecidedSurvivor(record, id) || (bringsQuorum(id) && !awaitsDecision(record, id, isUp))));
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
export function goneIds(records: Iterable<JudgedTimeline>): SafekeeperId[] {
  const ids: SafekeeperId[] = [];
  for (const { verdict } of records) if (verdict?.gone !== undefined) ids.push(...verdict.gone);
  return sortedIds(ids);
}

/** Of two members each is needed for commits, so no better moment for the repair will come. */
function isOnlyBadMember(
  { verdict, isStale }: JudgedTimeline,
  id: SafekeeperId,
  isUp: (id: SafekeeperId) => boolean,
): boolean {
  if (isStale || verdict?.repair !== id || verdict.sets.length !== 1) return false;
  return verdict.sets.flat().every((each) => each === id || (soundMembers(verdict).includes(each) && isUp(each)));
}

/** The timeline's own rescue needs the restart. The member that could commit meanwhile was given up, or a seed replaces no later WAL. */
function isOnlyWayOn({ verdict, isStale }: JudgedTimeline, id: SafekeeperId): boolean {
  return !isStale && verdict?.repair === id && ((verdict.gone ?? []).length > 0 || verdict.seed !== undefined);
}

/** While it is away, only replicas without their history are left to elect a leader, and nobody has accepted a loss. */
function isUndecidedSurvivor({ verdict }: JudgedTimeline, id: SafekeeperId): boolean {
  return (
    verdict?.rescue === undefined && (verdict?.witnesses.includes(id) === true || verdict?.survivor === Number(id))
  );
}

/** Its bad replicas could elect a leader by themselves, and `rescue` offers a plan. Other rescues wait for that decision. */
function awaitsDecision(
  { verdict }: JudgedTimeline,
  survivor: SafekeeperId,
  isUp: (id: SafekeeperId) => boolean,
): boolean {
  if (verdict?.isRescuable !== true) return false;
  const { sets, witnesses, sealed = [], broken = [] } = verdict;
  const harmless = [survivor, ...witnesses, ...sealed, ...broken];
  return areMajority(
    sets.flat().filter((id) => isUp(id) && !harmless.includes(id)),
    sets,
  );
}

/** Without a quorum, the restart takes away the only vote that could lose commits. */
function isHollowBesideSurvivor(
  record: JudgedTimeline,
  id: SafekeeperId,
  isUp: (id: SafekeeperId) => boolean,
): boolean {
  const { witnesses = [], having = [], rescue } = record.verdict ?? {};
  if (!hasNoQuorum(record) || rescue !== undefined || witnesses.length === 0 || witnesses.includes(id)) return false;
  return having.includes(id) && mayPause(record, (each) => each !== id && isUp(each), [id]);
}

/** The restart would break the copy, or come just after that has brought the quorum back. */
function isBeingCopied({ verdict }: JudgedTimeline): boolean {
  return verdict?.conditions.some(({ reason }) => reason === 'Pulling' || reason === 'Verifying') === true;
}

function hasNoQuorum({ verdict, isStale }: JudgedTimeline): boolean {
  return !isStale && quorumOf(verdict) === 'False';
}

/** Whether the safekeeper's repair waits for a timeline that nothing will heal before it. */
export function isRepairBlocked(
  records: readonly JudgedTimeline[],
  id: SafekeeperId,
  isUp: (id: SafekeeperId) => boolean,
): boolean {
  const isInTrouble = ({ isStale, verdict }: JudgedTimeline) =>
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
 * votes with its true position. A hollow one could elect a leader that lacks commits, unless it is outvoted.
 */
function mayPause(
  { verdict, isStale }: JudgedTimeline,
  isUp: (id: SafekeeperId) => boolean,
  gone: readonly SafekeeperId[] = [],
): boolean {
  if (isStale || verdict?.sets.length !== 1) return false;
  const isHarmless = (id: SafekeeperId) =>
    (gone.includes(id) && !isUp(id)) ||
    verdict.sealed?.includes(id) === true ||
    verdict.broken?.includes(id) === true ||
    verdict.outvoted?.includes(id) === true;
  return verdict.sets.flat().every((id) => (soundMembers(verdict).includes(id) && isUp(id)) || isHarmless(id));
}

/** As `tenant/timeline`. */
export function badReplicas(records: Iterable<JudgedTimeline>, id: SafekeeperId): string[] {
  const names: string[] = [];
  for (const { verdict, name } of records) if (verdict?.bad === id) names.push(name.key);
  return names;
}

export function acceptedLosses(records: Iterable<JudgedTimeline>, id: SafekeeperId): AcceptedRepair[] {
  const accepted = [...records].flatMap(({ verdict, name }) =>
    verdict?.repair === id && verdict.acceptedLoss !== undefined
      ? { timeline: name.key, proposal: verdict.acceptedLoss, seed: verdict.seed }
      : [],
  );
  return accepted.some(({ seed }) => seed !== undefined) ? accepted.slice(0, SEEDS_MAX) : accepted;
}
