import type { Reason } from '../conditions/reasons.ts';
import { type SafekeeperId, sortedIds } from '../ids.ts';
import { areMajority } from '../membership.ts';
import type { Seed } from '../rescue/seed.ts';
import { findRestartGroup, restartsBeforeGroup } from './restart-together.ts';
import { dependsOn, type JudgedTimeline, quorumOf, soundMembers, type TimelineVerdict } from './timeline-verdict.ts';

/** A repair that may lose commits, and that a person has allowed. */
export interface AcceptedRepair {
  readonly timeline: string;
  readonly proposal: string;
  readonly seed: Seed | undefined;
}

/**
 * The maximum number of seeds (new replicas without WAL, for a rescue) that one restart creates. Each seed takes up to 500 bytes of the
 * pod's annotation.
 */
const SEEDS_MAX = 250;

/**
 * For each safekeeper that may be restarted now, the timelines that need this restart. `isByPerson` means that a person
 * does the restart, so settings that forbid restarts by the operator are ignored.
 */
export function findRepairs(
  records: readonly JudgedTimeline[],
  isUp: (id: SafekeeperId) => boolean,
  crashing: readonly SafekeeperId[] = [],
  isBraked = false,
  isByPerson = false,
): Map<number, { timelines: string[]; cause: Reason | undefined }> {
  // Delay the restart for one timeline's rescue while another timeline's rescue will soon need a restart too. A single restart
  // can then serve both rescues.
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
  // Restart a crashing safekeeper only if every timeline on it has settings that allow a restart. Every timeline has a say, because the new
  // pod runs `restore`, which might replace any replica on that safekeeper.
  const isFree = (id: SafekeeperId) =>
    records.every((record) => !record.involves(id) || record.verdict?.allowsRestart === true);
  const wanted = new Set([
    ...allowed.flatMap(({ verdict }) => verdict?.repair ?? []),
    ...(isBraked ? [] : crashing.filter(isFree)),
  ]);
  const spare = [...wanted].filter((id) => !records.some((record) => dependsOn(record, id, isUp)));
  // Repairs can deadlock. For example, safekeeper 1 has a bad replica of timeline A, and safekeeper 2 has a bad replica of timeline B. Then
  // B needs safekeeper 1 for its quorum, and A needs safekeeper 2, so neither safekeeper could ever be restarted. To break the deadlock,
  // one restart is allowed although it pauses commits.
  const mayDoWithout = (record: JudgedTimeline, id: SafekeeperId) =>
    !dependsOn(record, id, isUp) ||
    isOnlyWayOn(record, id) ||
    isOnlyBadMember(record, id, isUp) ||
    isHollowBesideSurvivor(record, id, isUp) ||
    mayPause(record, isUp, isForRescue(id) ? gone : []) ||
    (isForRescue(id) &&
      hasNoQuorum(record) &&
      !isBeingCopied(record) &&
      !hasNeededSeed(record, id) &&
      (!isUndecidedSurvivor(record, id) || maySurvivorStop(record, id, isUp, bringsQuorum(id))));
  const mayStop = (id: SafekeeperId) => records.every((each) => mayDoWithout(each, id));
  const deadlocked = spare.length === 0 ? [...wanted].filter(mayStop) : [];
  const first = restartsBeforeGroup(records, allowed).filter(mayStop);
  return new Map(
    (first.length > 0 ? first : [...spare, ...deadlocked]).map((id) => {
      const own = allowed.filter(({ verdict }) => verdict?.repair === id);
      // Several timelines may need this restart, but only one status reason is reported as its cause. Prefer any other reason to
      // `ReplicaStuck`, because `restore` may find nothing to replace in a stuck replica.
      const causes = own.map(({ verdict }) => causeOf(verdict));
      const cause = isForRescue(id) ? 'Rescuing' : (causes.find((each) => each !== 'ReplicaStuck') ?? causes[0]);
      return [Number(id), { timelines: own.map(({ name }) => name.key), cause }];
    }),
  );
}

/** Safekeepers that a person has declared gone for good, in any rescue that is under way. */
export function goneIds(records: Iterable<JudgedTimeline>): SafekeeperId[] {
  const ids: SafekeeperId[] = [];
  for (const { verdict } of records) if (verdict?.gone !== undefined) ids.push(...verdict.gone);
  return sortedIds(ids);
}

/**
 * Whether safekeeper `id` awaits a repair and is the timeline's only unhealthy member. Waiting would not bring a better moment for its
 * restart. So the restart is allowed even if it pauses commits, as in a timeline with only two members.
 */
function isOnlyBadMember(
  { verdict, isStale }: JudgedTimeline,
  id: SafekeeperId,
  isUp: (id: SafekeeperId) => boolean,
): boolean {
  if (isStale || verdict?.repair !== id || verdict.sets.length !== 1) return false;
  return verdict.sets.flat().every((each) => each === id || (soundMembers(verdict).includes(each) && isUp(each)));
}

/**
 * Whether a rescue may restart safekeeper `id` although the rescued timeline has no quorum without it. It may in two cases:
 * - The rescue has given up another member for good, so waiting for that member is pointless.
 * - The restart creates a seed (a new replica without WAL). No commit is lost, because a seed never replaces a replica that has usable WAL
 *   after the seed's LSN.
 */
function isOnlyWayOn({ verdict, isStale }: JudgedTimeline, id: SafekeeperId): boolean {
  return !isStale && verdict?.repair === id && ((verdict.gone ?? []).length > 0 || verdict.seed !== undefined);
}

/**
 * Whether the timeline has no rescue under way, and safekeeper `id` has an intact replica of it, or the best replica that is left.
 *
 * If the timeline has lost its quorum, such a safekeeper has to keep running. While it is down, the other replicas could elect a compute
 * although they all lack commits.
 */
function isUndecidedSurvivor({ verdict }: JudgedTimeline, id: SafekeeperId): boolean {
  return (
    verdict?.rescue === undefined &&
    (verdict?.witnesses.includes(id) === true || verdict?.survivors?.includes(Number(id)) === true)
  );
}

/**
 * The rescue of timeline A needs a restart of safekeeper `survivor`. But that safekeeper also has an intact replica of timeline B, or the
 * best one that is left. B (`verdict`) has lost its quorum, and waits for a person to decide on a rescue. Returns whether the restart is
 * allowed anyway:
 * - If B could be rescued now: yes, unless a hollow or empty replica of B could be part of a majority. Such a replica could help elect a
 *   compute during the restart. Or a compute could be committing right now on that replica and `survivor`.
 * - If B cannot be rescued now, the decision may never come. So the restart is allowed if it brings back A's quorum (`bringsQuorum`).
 */
function maySurvivorStop(
  { verdict }: JudgedTimeline,
  survivor: SafekeeperId,
  isUp: (id: SafekeeperId) => boolean,
  bringsQuorum: boolean,
): boolean {
  if (verdict?.isRescuable !== true) return bringsQuorum;
  const { sets, witnesses, having, sealed = [], broken = [] } = verdict;
  // Find the replicas that could vote while `survivor` is down. Sealed and corrupt replicas cannot. Damaged ones can, so they could give a
  // hollow or empty replica its majority.
  const isCorrupt = (id: SafekeeperId) => broken.includes(id) && !having.includes(id);
  const voters = sets.flat().filter((id) => id !== survivor && isUp(id) && !sealed.includes(id) && !isCorrupt(id));
  const isAtRest = !areMajority(voters, sets) && !areMajority(having, sets);
  return isAtRest || voters.every((id) => witnesses.includes(id) || broken.includes(id));
}

/**
 * A timeline has lost its quorum. Safekeeper `id` has a hollow replica of it, and another member has an intact one. Returns whether
 * safekeeper `id` may be stopped, which is safe in two cases:
 * - No rescue has begun, and no other replica is hollow. The hollow replica's vote is then the only danger to commits, and a stopped
 *   safekeeper does not vote.
 * - A rescue is about to replace the intact replica with a seed (a new replica without WAL). By that stage the pageserver has uploaded all
 *   WAL that the rescue keeps.
 */
function isHollowBesideSurvivor(
  record: JudgedTimeline,
  id: SafekeeperId,
  isUp: (id: SafekeeperId) => boolean,
): boolean {
  const { witnesses = [], having = [], rescue, repair, seed } = record.verdict ?? {};
  if (!hasNoQuorum(record) || witnesses.length === 0 || witnesses.includes(id) || !having.includes(id)) return false;
  if (rescue !== undefined) return seed !== undefined && witnesses.some((each) => each === repair && isUp(each));
  return mayPause(record, (each) => each !== id && isUp(each), [id]);
}

/**
 * Whether a recovery is copying the timeline. A restart would break the copy, or stop commits just after the copy has
 * brought the quorum back.
 */
function isBeingCopied({ verdict }: JudgedTimeline): boolean {
  return verdict?.conditions.some(({ reason }) => reason === 'Pulling' || reason === 'Verifying') === true;
}

/**
 * Whether a compute may already be committing on the new replicas that a rescue has created (its seeds), and needs safekeeper `id` for a
 * majority. The timeline's status does not show this: it reports a lost quorum until the rescue has ended.
 */
function hasNeededSeed({ verdict }: JudgedTimeline, id: SafekeeperId): boolean {
  if (verdict?.rescue !== 'Resuming') return false;
  const { having, sets } = verdict;
  const others = having.filter((each) => each !== id);
  return areMajority(having, sets) && !areMajority(others, sets);
}

function hasNoQuorum({ verdict, isStale }: JudgedTimeline): boolean {
  return !isStale && quorumOf(verdict) === 'False';
}

/**
 * Whether the safekeeper's repair is deadlocked: another timeline needs this safekeeper for its quorum, and that other
 * timeline cannot be healed first.
 */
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

/**
 * Whether one safekeeper could be stopped safely, provided that a person first stops the computes of all timelines that lack a replica.
 * Without a compute there is no election, so a hollow replica cannot vote.
 *
 * The result is false if any timeline has lost its quorum. The compute of such a timeline may have the last copy of some commits, and so
 * must not be stopped.
 */
export function isSafeWithoutComputes(
  records: readonly JudgedTimeline[],
  isUp: (id: SafekeeperId) => boolean,
): boolean {
  return records.every(
    ({ verdict, isStale }) =>
      verdict?.isObsolete === true ||
      (!isStale && quorumOf(verdict) === 'True' && verdict?.sets.flat().every(isUp) === true),
  );
}

/**
 * Whether the repair would replace a sealed replica. Such a repair may run despite the storm brake. While the brake is on, a timeline asks
 * for it only in an urgent case: a single replica is left, and a running compute waits to commit.
 */
function isSealRepair(verdict: TimelineVerdict | undefined): boolean {
  return verdict?.conditions.some(({ reason }) => reason === 'ReplicaSealed') === true;
}

function causeOf(verdict: TimelineVerdict | undefined): Reason | undefined {
  return isSealRepair(verdict) ? 'ReplicaSealed' : verdict?.conditions.find(({ type }) => type === 'Ready')?.reason;
}

/**
 * Whether stopping an intact member would only pause commits, and could not lose any. The answer depends on the timeline's bad replicas.
 * Sealed and corrupt replicas are harmless, because they do not vote. A damaged replica is harmless, because it reports the true end of its
 * WAL in an election. A hollow replica is dangerous, because its vote could elect a compute that lacks commits.
 */
function mayPause(
  { verdict, isStale }: JudgedTimeline,
  isUp: (id: SafekeeperId) => boolean,
  gone: readonly SafekeeperId[] = [],
): boolean {
  if (isStale || verdict?.sets.length !== 1) return false;
  const isHarmless = (id: SafekeeperId) =>
    (gone.includes(id) && !isUp(id)) || verdict.sealed?.includes(id) === true || verdict.broken?.includes(id) === true;
  return verdict.sets.flat().every((id) => (soundMembers(verdict).includes(id) && isUp(id)) || isHarmless(id));
}

/** The timelines whose replica the next `restore` of this safekeeper should replace, as `tenant/timeline`. */
export function badReplicas(records: Iterable<JudgedTimeline>, id: SafekeeperId): string[] {
  const names: string[] = [];
  for (const { verdict, name } of records) if (verdict?.bad === id) names.push(name.key);
  return names;
}

/**
 * Lists the repairs of safekeeper `id` for which a person has accepted that commits may be lost. `restore` may make these repairs at the
 * safekeeper's next start.
 */
export function acceptedLosses(records: Iterable<JudgedTimeline>, id: SafekeeperId): AcceptedRepair[] {
  const all = [...records];
  const isInGroup = findRestartGroup(all).includes(id);
  const isFor = ({ repair, seedsOn }: TimelineVerdict) =>
    repair === id || (isInGroup && seedsOn?.includes(id) === true);
  const accepted = all.flatMap(({ verdict, name }) =>
    verdict?.acceptedLoss !== undefined && isFor(verdict)
      ? { timeline: name.key, proposal: verdict.acceptedLoss, seed: verdict.seed }
      : [],
  );
  return accepted.some(({ seed }) => seed !== undefined) ? accepted.slice(0, SEEDS_MAX) : accepted;
}
