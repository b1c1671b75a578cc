import { realTermsOf } from '../replicas/conflict.ts';
import { continuityOf } from '../fingerprint.ts';
import type { SafekeeperId } from '../ids.ts';
import { maxLsn } from '../lsn.ts';
import { areMajority } from '../membership.ts';
import { answersOf, type ReplicaStatus } from '../observation.ts';
import { fenceTerm, INITIAL_TERM, maxTerm, type Term } from '../term.ts';
import { highestTerm } from '../recovery/recovery-intent.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { lostBranchesAfter } from './branches.ts';
import { reachesPageserver } from '../replicas/pageserver-position.ts';
import { foreignTermOf } from './foreign-compute.ts';
import { type RescueInput, showsCompute } from './rescue-plan.ts';
import { hasWaited, isSilent, type Present, presentOf } from './present.ts';
import {
  awaitedCommits,
  type ComputeState,
  mayHaveSeeds,
  msInPhase,
  type PageserverFacts,
  type PageserverRescue,
  type PageserverRescueIn,
} from './rescue.ts';
import { hasWal } from '../history/history.ts';
import { hasGoneOn, isSeed } from './seed.ts';
import type { RescueStep } from './steps.ts';
import { abandon, enter, save } from './transitions.ts';

// How a rescue takes over a compute that has outlived the replicas, so that it goes on writing to the seeds.

type Resuming = PageserverRescueIn<'Resuming'>;
/** `Unproven`: the compute behaves like the old one, but its bytes cannot be compared. It is stored as `Started`. */
type Verdict = ComputeState | 'Unproven';
type Writer = Pick<PageserverFacts, 'term' | 'compute' | 'foreignTerm' | 'hasCompute'>;

/** A running compute reaches a seed within this time, because it tries each safekeeper once a second. */
export const COMPUTE_RECONNECT_MS = 3_000;
const RESUME_MS_MAX = 20_000;

/**
 * Takes a running compute over: every seed names the compute's term as its last writer, and only then a fence has the
 * compute elected again. In the other order Postgres would panic, because its walproposer would be elected with a log
 * that another term has written last. The compute then sends all its WAL from the seeds' position.
 */
export function resume(input: RescueInput, rescue: Resuming): RescueStep {
  const news = learnWriter(input, rescue);
  if (news !== undefined) return save({ ...rescue, ...news });
  const present = presentOf(input, rescue);
  const elected = present.filter(({ status }) => status !== undefined && hasGoneOn(status, rescue));
  if (elected.length > 0) return awaitWal(input, rescue, elected);
  if (rescue.compute === 'Found') return awaitNewCompute(input, rescue) ?? nameOnAll(input, rescue, present);
  const waitedMs = msInPhase(input, rescue);
  if (rescue.compute === undefined && mayBeElecting(input, rescue) && waitedMs < RESUME_MS_MAX)
    return { kind: 'Wait', on: 'Compute' };
  if (rescue.compute === undefined || rescue.compute === 'Foreign')
    return waitedMs < COMPUTE_RECONNECT_MS ? { kind: 'Wait', on: 'Compute' } : endWith(input, rescue, rescue.compute);
  // Raise the fence only once. The election begins as soon as one member has the fence, and a second fence would make the compute
  // panic.
  const highest = highestTerm(input.replicas);
  if (highest < fenceTerm(rescue.term, 0)) return fenceSeeds(input, rescue, present, highest);
  return waitedMs < RESUME_MS_MAX ? { kind: 'Wait', on: 'Compute' } : endWith(input, rescue, 'Stuck');
}

/**
 * Delays the fence, so that a new compute is elected without one. A compute that is elected after the fence may be the
 * old one, and a person would then have to decide whether the lost branches are still lost. The delay is also needed if
 * a member is gone, because the last seed has then only just completed the majority that a new compute needs.
 */
function awaitNewCompute(input: RescueInput, rescue: Resuming): RescueStep | undefined {
  const isEarly =
    rescue.lostBranches.length + rescue.absent.length > 0 && msInPhase(input, rescue) < COMPUTE_RECONNECT_MS;
  return isEarly ? { kind: 'Wait', on: 'Compute' } : undefined;
}

/** Raises the seeds' term. It checks for a majority first, because seeds can be lost again before the fence. */
function fenceSeeds(input: RescueInput, rescue: Resuming, present: readonly Present[], highest: Term): RescueStep {
  const ids = present.flatMap(({ id, answer }) => (answer?.kind === 'NotFound' ? [] : id));
  const lack = ids.length < present.length ? requireQuorum(input, rescue) : undefined;
  return lack ?? { kind: 'Fence', ids, term: fenceTerm(highest, input.wallTimeMs) };
}

function nameOnAll(input: RescueInput, rescue: Resuming, present: readonly Present[]): RescueStep {
  const { isReplayed } = rescue;
  const silent = present.find(({ status }) => status === undefined);
  if (silent?.answer?.kind === 'NotFound') return enter(input, rescue, { phase: 'Seeding', isReplayed });
  if (silent !== undefined) return { kind: 'Wait', on: 'Member', id: silent.id };
  const [naming] = present.flatMap(({ id, status }) =>
    status === undefined ? [] : (nameWriter(input, rescue, id, status) ?? []),
  );
  return naming ?? enter(input, rescue, { phase: 'Resuming', isReplayed, compute: 'Fenced' });
}

/** Waits for the WAL of a compute that was elected on the seeds, and judges whether that is the old compute. */
function awaitWal(input: RescueInput, rescue: Resuming, elected: readonly Present[]): RescueStep {
  const { members, memory, nowMs } = input;
  const waitedMs = msInPhase(input, rescue);
  const continuity = continuityOf(
    awaitedCommits(rescue),
    elected.flatMap(({ status }) => status?.fingerprints ?? []),
  );
  const mayBeOld = continuity === 'Unknown' ? isElectedLate(input, rescue, elected) : continuity === 'Yes';
  const hasNothingToProve = rescue.committedLsn <= rescue.lsn && rescue.lostBranches.length === 0;
  const verdict = !mayBeOld ? 'Started' : continuity === 'Yes' || hasNothingToProve ? 'Resumed' : 'Unproven';
  // Wait for the lost WAL only from the old compute. A new compute never sends it.
  const goalLsn = mayBeOld ? maxLsn(rescue.committedLsn, rescue.lsn) : rescue.lsn;
  const sent = elected.flatMap(({ id, status }) =>
    status?.compute === 'Streaming' && status.commitLsn >= goalLsn ? id : [],
  );
  if (waitedMs >= COMPUTE_RECONNECT_MS && areMajority(sent, members.sets)) return endWith(input, rescue, verdict);
  const isMoving = elected.some(({ id }) => unmovedForMs(memory, id, nowMs) < COMPUTE_RECONNECT_MS);
  const hasWritten = elected.some(({ status }) => status !== undefined && hasWal(status));
  // Wait longer only while WAL arrives. A compute that fails to start is elected again and again, and writes nothing.
  if (waitedMs < RESUME_MS_MAX || (isMoving && (hasWritten || mayBeOld) && waitedMs < 10 * RESUME_MS_MAX))
    return { kind: 'Wait', on: 'Compute' };
  if (mayBeOld && !hasWritten) return endWith(input, rescue, 'Stuck');
  const lastLsn = awaitedCommits(rescue)?.lsn ?? rescue.lsn;
  const hasSentAll = elected.some(({ status }) => status !== undefined && status.flushLsn >= lastLsn);
  return endWith(input, rescue, hasSentAll ? verdict : 'Started');
}

/**
 * Whether the compute was elected as late as the old one would be: after the fence, or after a seed's temporary generation has
 * restarted its walproposer. That is a reason to wait for the lost WAL, but no proof, because a new compute can be slow.
 */
function isElectedLate({ managed }: RescueInput, rescue: Resuming, elected: readonly Present[]): boolean {
  const mayHaveBorrowed = managed.length === 0 && elected.every(({ status }) => status?.membership.generation === 0);
  return rescue.compute === 'Fenced' || (rescue.compute === 'Found' && mayHaveBorrowed);
}

/**
 * Ends the take-over, but only if the next compute could start. That has two conditions, which do not matter while this compute
 * runs. A shard that was ahead of the seeds must have advanced with this compute's WAL. And if the compute has written no WAL,
 * Postgres must be able to start at the seeds' position.
 */
function endWith(input: RescueInput, rescue: Resuming, verdict: Verdict | undefined): RescueStep {
  const { pageserver } = input;
  const compute = stateOf(verdict);
  const { lsn, pageserverLsn = lsn, isReplayed } = rescue;
  if (pageserver.kind !== 'Position') return { kind: 'Wait', on: 'Pageserver' };
  const statuses = presentOf(input, rescue).flatMap(({ status }) => status ?? []);
  const isLevel = pageserver.lowestLsn === pageserver.highestLsn;
  const hasWritten = compute !== 'Stuck' && statuses.some(hasWal);
  const goesOn = hasWritten && (pageserverLsn <= lsn || pageserver.lowestLsn > pageserverLsn);
  if (goesOn || (isLevel && pageserver.isStartable)) return finish(input, rescue, verdict);
  if (msInPhase(input, rescue) < RESUME_MS_MAX) return { kind: 'Wait', on: 'Compute' };
  if (!isLevel) return { kind: 'Refuse', refusal: 'ShardsDiffer' };
  // The rescue writes no WAL record while a compute is connected. That record would make the compute panic, and so lose its
  // cache, which may have the newest rows.
  const isConnected = compute === 'Stuck' && statuses.some(({ computes }) => computes > 0);
  return isConnected
    ? { kind: 'Refuse', refusal: 'NoPreviousRecord' }
    : enter(input, rescue, { phase: 'Appending', isReplayed, ownTerm: undefined, compute });
}

/**
 * Ends a rescue with seeds. Branches that begin after the seeds are lost, unless the old compute has brought their
 * history back. If an `Unproven` compute has written past a branch point, that branch is not listed as lost either, but
 * is marked as in doubt (lost-branches.ts).
 */
export function finish(
  input: RescueInput,
  rescue: PageserverRescueIn<'Resuming' | 'Appending'>,
  verdict: Verdict | undefined,
): RescueStep {
  const compute = stateOf(verdict);
  const commits = answersOf(input.observation).flatMap(({ status }) =>
    (verdict === 'Resumed' || verdict === 'Unproven') && hasGoneOn(status, rescue) ? status.commitLsn : [],
  );
  const lostBranches = lostBranchesAfter(input.pageserver, rescue, commits.reduce(maxLsn, rescue.lsn));
  const ownTerm = rescue.phase === 'Appending' ? rescue.ownTerm : undefined;
  const done = { phase: 'Done', isReplayed: rescue.isReplayed, ownTerm, compute, lostBranches } as const;
  return requireQuorum(input, rescue) ?? enter(input, rescue, done);
}

function stateOf(verdict: Verdict | undefined): ComputeState | undefined {
  return verdict === 'Unproven' ? 'Started' : verdict;
}

/**
 * Returns undefined if a compute can be elected: a majority has the seeds, and one of them reaches the pageserver.
 * Otherwise the step is to wait for a member that does not respond, or to abandon the rescue. Lost seeds may have had
 * commits, so their loss needs a new decision.
 */
export function requireQuorum(input: RescueInput, rescue: PageserverRescue): RescueStep | undefined {
  const { members, ingested } = input;
  const seeded = seededOf(input, rescue);
  const isReached = seeded.some(({ status }) => ingested === undefined || reachesPageserver(status, ingested));
  if (
    isReached &&
    areMajority(
      seeded.map(({ id }) => id),
      members.sets,
    )
  )
    return undefined;
  const silent = presentOf(input, rescue).find(isSilent);
  return silent === undefined ? abandon(input, rescue) : { kind: 'Wait', on: 'Member', id: silent.id };
}

/** The members with a seed, or with a replica that continues one. */
export function seededOf({ observation, members }: RescueInput, { lsn }: PageserverRescue) {
  return answersOf(observation).filter(({ id, status }) => members.all.includes(id) && status.timelineStartLsn >= lsn);
}

/**
 * What the replicas show of the compute that wrote last; undefined if nothing is new. The rescue stores this before it
 * replaces the replicas.
 */
export function learnWriter(input: RescueInput, rescue: PageserverRescue): Writer | undefined {
  if (rescue.compute === 'Fenced') return undefined;
  const statuses = answersOf(input.observation).map(({ status }) => status);
  if (mayHaveSeeds(rescue) && statuses.some((status) => hasGoneOn(status, rescue))) return undefined;
  const shown = foreignTermOf(input);
  const foreignTerm = shown === undefined ? rescue.foreignTerm : maxTerm(shown, rescue.foreignTerm ?? shown);
  const found = mayBeElecting(input, rescue) ? undefined : findCompute(input, rescue);
  const compute = found === undefined ? rescue.compute : found === foreignTerm ? 'Foreign' : 'Found';
  const writers = [
    ...statuses.map(({ termHistory, lastLogTerm }) => termHistory?.at(-1)?.term ?? lastLogTerm),
    ...[...input.recorded.values()].map(({ lastLogTerm }) => lastLogTerm),
    ...realTermsOf(input.baseline),
  ];
  // The seeds never name the term of a foreign compute. That compute can win this term on the old replicas, and would
  // then take the seeds for its own log, and send them its history.
  const guess = [...writers, rescue.term].filter((each) => each !== foreignTerm).reduce(maxTerm, INITIAL_TERM);
  const hasCompute =
    rescue.hasCompute || statuses.some((status) => status.timelineStartLsn < rescue.lsn && showsCompute(status));
  // Use the term in which the compute asks for votes only if no replica has shown the compute's term history. A
  // walproposer that has restarted asks for votes in a term that it never wins.
  const term = compute === 'Found' && !hasCompute ? (found ?? rescue.term) : guess;
  const news: Writer = { term, compute, foreignTerm, hasCompute };
  return Object.entries(news).every(([name, value]) => rescue[name as keyof typeof news] === value) ? undefined : news;
}

/**
 * The term of a compute that was elected before the seeds were created. Such a compute has got the seeds' votes, but
 * cannot write to them.
 */
export function findCompute({ observation }: RescueInput, { lsn }: PageserverRescue): Term | undefined {
  const statuses = answersOf(observation).map(({ status }) => status);
  const met = statuses.filter(
    (status) =>
      status.hasMetCompute === true && status.term > INITIAL_TERM && isSeed(status, { lsn, relayUntilLsn: undefined }),
  );
  if (met.length === 0 || statuses.some((status) => hasGoneOn(status, { lsn }))) return undefined;
  return met.map(({ term }) => term).reduce(maxTerm);
}

/**
 * Whether a new compute may be in the middle of its election, during which it looks like the old compute. Once a
 * majority has seeds, a new compute is elected within seconds, and the old one is not.
 */
function mayBeElecting(input: RescueInput, rescue: PageserverRescue): boolean {
  const { memory, members, nowMs } = input;
  const ids = seededOf(input, rescue).map(({ id }) => id);
  const ages = ids.flatMap((id) => memory.positions.get(id)?.metSinceMs ?? []).map((sinceMs) => nowMs - sinceMs);
  return areMajority(ids, members.sets) && ages.some((ageMs) => ageMs < COMPUTE_RECONNECT_MS);
}

/**
 * The step that stores the old compute's term as the seed's last writer; undefined if the seed has that term already. If a
 * majority has replicas, it first waits for a possible election, whose result must not be overwritten.
 */
export function nameWriter(
  input: RescueInput,
  { lsn, term }: PageserverRescue,
  id: SafekeeperId,
  status: ReplicaStatus,
): RescueStep | undefined {
  if (status.lastLogTerm === term) return undefined;
  const holders = answersOf(input.observation).map((each) => each.id);
  if (areMajority(holders, input.members.sets) && !hasWaited(input, id, COMPUTE_RECONNECT_MS))
    return { kind: 'Wait', on: 'Compute' };
  return { kind: 'SetTermHistory', id, lsn, writer: term, vote: maxTerm(term, status.term) };
}
