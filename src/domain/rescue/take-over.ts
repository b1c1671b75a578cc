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
import { hasWal, relate } from '../history/history.ts';
import { hasGoneOn, isSeed } from './seed.ts';
import type { RescueStep } from './steps.ts';
import { abandon, enter, save } from './transitions.ts';

// A compute may keep running although the timeline's replicas are lost. This file lets such a compute go on writing to the seeds. The code
// calls this a *take-over*.

type Resuming = PageserverRescueIn<'Resuming'>;
/**
 * What the rescue concludes about a running compute. In addition to the values of `ComputeState`, there is `Unproven`: the compute behaves
 * like the one from before the loss, but its WAL cannot be compared with the baseline's fingerprint to prove that. The status stores
 * `Unproven` as `Started`.
 */
type Verdict = ComputeState | 'Unproven';
type Writer = Pick<PageserverFacts, 'term' | 'compute' | 'foreignTerm' | 'hasCompute'>;

/** A running compute reaches a seed within this time, because it tries each safekeeper once a second. */
export const COMPUTE_RECONNECT_MS = 3_000;
const RESUME_MS_MAX = 20_000;

/**
 * Lets a compute that is still running continue on the seeds. First the compute's term is entered as the last term in every seed's term
 * history. Only then does a fence make the compute hold a new election, after which it sends all its WAL from the seeds' start on. The
 * order matters: Postgres panics if its walproposer wins an election and finds that another term wrote the replicas' last WAL.
 */
export function resume(input: RescueInput, rescue: Resuming): RescueStep {
  const news = learnWriter(input, rescue);
  if (news !== undefined) return save({ ...rescue, ...news });
  if (hasLostNewCommits(input, rescue)) return waitOrAbandon(input, rescue);
  const present = presentOf(input, rescue);
  const elected = present.filter(({ status }) => status !== undefined && hasGoneOn(status, rescue));
  if (elected.length > 0) return awaitWal(input, rescue, elected);
  if (rescue.compute === 'Found') return awaitNewCompute(input, rescue) ?? nameOnAll(input, rescue, present);
  const waitedMs = msInPhase(input, rescue);
  if (rescue.compute === undefined && mayBeElecting(input, rescue) && waitedMs < RESUME_MS_MAX)
    return { kind: 'Wait', on: 'Compute' };
  if (rescue.compute === undefined || rescue.compute === 'Foreign')
    return waitedMs < COMPUTE_RECONNECT_MS ? { kind: 'Wait', on: 'Compute' } : endWith(input, rescue, rescue.compute);
  // Raise the replicas' term (the fence) only once. The compute begins a new election as soon as one member has the higher term, and
  // raising the term a second time would make the compute panic.
  const highest = highestTerm(input.replicas);
  if (highest < fenceTerm(rescue.term, 0)) return fenceSeeds(input, rescue, present, highest);
  return waitedMs < RESUME_MS_MAX ? { kind: 'Wait', on: 'Compute' } : endWith(input, rescue, 'Stuck');
}

/**
 * Delays the fence (raising the term of the new replicas) for a moment, to give a newly started compute time to be elected. The compute
 * from before the loss is recognized by being elected only after the fence. So a new compute that is slow would look like the old one.
 *
 * The delay applies in two cases:
 * - The plan lists lost branches, which only the old compute's WAL can save. If the rescue cannot tell which compute is writing, a person
 *   has to decide about them.
 * - A member was declared gone. An election then needs both remaining replicas, and the second has only just been created.
 */
function awaitNewCompute(input: RescueInput, rescue: Resuming): RescueStep | undefined {
  const isEarly =
    rescue.lostBranches.length + rescue.absent.length > 0 && msInPhase(input, rescue) < COMPUTE_RECONNECT_MS;
  return isEarly ? { kind: 'Wait', on: 'Compute' } : undefined;
}

/** Raises the seeds' term. If a member's seed has disappeared, the term is raised only if a majority of the members still has a seed. */
function fenceSeeds(input: RescueInput, rescue: Resuming, present: readonly Present[], highest: Term): RescueStep {
  const ids = present.flatMap(({ id, answer }) => (answer?.kind === 'NotFound' ? [] : id));
  const lack = ids.length < present.length ? requireQuorum(input, rescue) : undefined;
  return lack ?? { kind: 'Fence', ids, term: fenceTerm(highest, input.wallTimeMs) };
}

function nameOnAll(input: RescueInput, rescue: Resuming, present: readonly Present[]): RescueStep {
  const { isReplayed } = rescue;
  const silent = present.find(({ status }) => status === undefined);
  // A member's seed may have disappeared, or an old disk may have brought back an old replica. Never change an old replica's term history.
  const hasOldReplica = present.some(({ status }) => status !== undefined && status.timelineStartLsn !== rescue.lsn);
  if (silent?.answer?.kind === 'NotFound' || hasOldReplica)
    return enter(input, rescue, { phase: 'Seeding', isReplayed });
  if (silent !== undefined) return { kind: 'Wait', on: 'Member', id: silent.id };
  const [naming] = present.flatMap(({ id, status }) =>
    status === undefined ? [] : (nameWriter(input, rescue, id, status) ?? []),
  );
  return naming ?? enter(input, rescue, { phase: 'Resuming', isReplayed, compute: 'Fenced' });
}

/** Waits for the WAL of a compute that was elected on the seeds, and decides whether it is the compute from before the loss. */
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
  // Wait for the lost WAL only if this may be the compute from before the loss. A newly started compute does not have that WAL.
  const goalLsn = mayBeOld ? maxLsn(rescue.committedLsn, rescue.lsn) : rescue.lsn;
  const sent = elected.flatMap(({ id, status }) =>
    status?.compute === 'Streaming' && status.commitLsn >= goalLsn ? id : [],
  );
  if (waitedMs >= COMPUTE_RECONNECT_MS && areMajority(sent, members.sets)) return endWith(input, rescue, verdict);
  const isMoving = elected.some(({ id }) => unmovedForMs(memory, id, nowMs) < COMPUTE_RECONNECT_MS);
  const hasWritten = elected.some(({ status }) => status !== undefined && hasWal(status));
  // Wait longer than `RESUME_MS_MAX` only while WAL is arriving. Elections alone are no progress: a compute that fails to start is elected
  // again and again, and writes nothing.
  if (waitedMs < RESUME_MS_MAX || (isMoving && (hasWritten || mayBeOld) && waitedMs < 10 * RESUME_MS_MAX))
    return { kind: 'Wait', on: 'Compute' };
  if (mayBeOld && !hasWritten) return endWith(input, rescue, 'Stuck');
  const lastLsn = awaitedCommits(rescue)?.lsn ?? rescue.lsn;
  const hasSentAll = elected.some(({ status }) => status !== undefined && status.flushLsn >= lastLsn);
  return endWith(input, rescue, hasSentAll ? verdict : 'Started');
}

/**
 * Guesses whether the elected compute is the one from before the loss, rather than a newly started one. A new compute is elected without
 * help, but the old one only after the rescue has made its walproposer restart. So the guess is "old" if the election followed a step that
 * causes such a restart:
 * - raising the replicas' term (a fence), or
 * - creating a replica with a temporary membership generation.
 *
 * This is no proof, because a new compute may just have been slow.
 */
function isElectedLate({ managed }: RescueInput, rescue: Resuming, elected: readonly Present[]): boolean {
  const mayHaveBorrowed = managed.length === 0 && elected.every(({ status }) => status?.membership.generation === 0);
  return rescue.compute === 'Fenced' || (rescue.compute === 'Found' && mayHaveBorrowed);
}

/**
 * Ends the rescue, but only once a newly started compute would be able to run. That is required even if the compute from before the loss is
 * still running. One of the following must hold:
 * - A compute has written WAL to the seeds. If a shard was ahead of the seeds, all shards must also have passed that shard's position.
 * - All shards are at the same position, and Postgres can start there.
 * Otherwise the rescue waits, refuses, or goes on to the phase `Appending`.
 */
function endWith(input: RescueInput, rescue: Resuming, verdict: Verdict | undefined): RescueStep {
  const { pageserver } = input;
  const compute = stateOf(verdict);
  const { lsn, pageserverLsn = lsn, isReplayed } = rescue;
  if (pageserver.kind !== 'Position') return { kind: 'Wait', on: 'Pageserver' };
  const statuses = presentOf(input, rescue).flatMap(({ status }) => status ?? []);
  const isLevel = pageserver.lowestLsn === pageserver.highestLsn;
  // An old disk that has returned has WAL too, but that WAL does not show that a compute could start on the seeds.
  const hasWritten = compute !== 'Stuck' && statuses.some((each) => hasWal(each) && hasGoneOn(each, rescue));
  const goesOn = hasWritten && (pageserverLsn <= lsn || pageserver.lowestLsn > pageserverLsn);
  if (goesOn || (isLevel && pageserver.isStartable)) return finish(input, rescue, verdict);
  if (msInPhase(input, rescue) < RESUME_MS_MAX) return { kind: 'Wait', on: 'Compute' };
  const canCatchUp = verdict === 'Resumed' && statuses.some(({ commitLsn }) => commitLsn >= pageserver.highestLsn);
  if (!isLevel) return canCatchUp ? { kind: 'Wait', on: 'Ingest' } : { kind: 'Refuse', refusal: 'ShardsDiffer' };
  const appending = enter(input, rescue, { phase: 'Appending', isReplayed, ownTerm: undefined, compute });
  if (rescue.compute === undefined) return appending;
  // Do not enter the phase `Appending` while a compute from before the seeds is still running. In that phase the rescue writes a WAL
  // record, which would make the compute panic and lose its cache. The cache may have the only copy of the newest rows.
  //
  // Such a compute connects only for a moment at a time. So even if no seed reports a connection now, listen for one first.
  if (statuses.some(({ computes }) => computes > 0)) return { kind: 'Refuse', refusal: 'NoPreviousRecord' };
  const ids = seededOf(input, rescue).map(({ id }) => id);
  return requireQuorum(input, rescue) ?? { kind: 'ListenForCompute', ids, ifSilent: appending.rescue };
}

/**
 * Ends a rescue that has created empty replicas (seeds), and settles which branches are lost. Say that the seeds begin at 0/300, and a
 * branch begins at 0/400. The branch is lost, unless the compute from before the loss has sent the WAL up to 0/400 again.
 *
 * If a compute has sent that WAL, but is not proven to be the compute from before the loss (`Unproven`), the branch is not listed as lost
 * here. Instead, lost-branches.ts marks it as in doubt, so that a person decides.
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
  return requireQuorum(input, rescue) ?? requireUpload(input, rescue) ?? enter(input, rescue, done);
}

/**
 * Keeps the rescue from ending while some WAL exists only in the pageserver's memory. Say that the pageserver has uploaded up to 0/300, and
 * the new replicas (seeds) begin at 0/400. That can happen if the records in between change no data (`keepsEmptyRecords`). A restart of the
 * pageserver would lose those records, and break the timeline. The pageserver uploads them only together with a later record that changes
 * data, so a compute has to write first.
 */
function requireUpload({ pageserver, emptyRecords }: RescueInput, { lsn }: PageserverRescue): RescueStep | undefined {
  if (pageserver.kind !== 'Position' || pageserver.uploadedLsn >= lsn) return undefined;
  return pageserver.lowestLsn > lsn && emptyRecords === undefined ? { kind: 'ForceUpload' } : { kind: 'AwaitWrite' };
}

function stateOf(verdict: Verdict | undefined): ComputeState | undefined {
  return verdict === 'Unproven' ? 'Started' : verdict;
}

/**
 * Checks that the seeds can elect a compute: a majority of the members has a seed, and one of those replicas reaches the pageserver's
 * position. Returns undefined if so. Otherwise returns the step that waits for an unreachable member, or that abandons the rescue. Seeds
 * that were lost are not created again without a new decision, because a compute may have committed on them.
 */
export function requireQuorum(input: RescueInput, rescue: PageserverRescue): RescueStep | undefined {
  const { ingested } = input;
  const seeded = seededOf(input, rescue);
  const isReached = seeded.some(({ status }) => ingested === undefined || reachesPageserver(status, ingested));
  return isReached && areSeedsMajority(input, rescue) ? undefined : waitOrAbandon(input, rescue);
}

export function areSeedsMajority(input: RescueInput, rescue: PageserverRescue): boolean {
  const ids = seededOf(input, rescue).map(({ id }) => id);
  return areMajority(ids, input.members.sets);
}

/**
 * Whether commits were lost a second time, during the rescue: a compute has committed on the seeds (the new replicas), but no member that
 * responds has all of those commits. The decision for this rescue does not cover that loss.
 */
function hasLostNewCommits({ baseline, observation }: RescueInput, rescue: Resuming): boolean {
  if (baseline?.startLsn !== rescue.lsn || baseline.endLsn <= rescue.lsn) return false;
  // The baseline begins at the same LSN as the seeds (the new replicas), and has commits after that LSN. Those need not be commits on the
  // seeds, because the history from before the loss may happen to begin at that LSN too. So also check that the baseline has changed since
  // the rescue began.
  const isNew = baseline.endLsn > rescue.committedLsn || baseline.fingerprint?.digest !== rescue.lastCommits?.digest;
  return isNew && !answersOf(observation).some(({ status }) => relate(baseline, status).kind === 'Extension');
}

/** The step if seeds or their WAL are missing: waits for a member that does not respond and may have them, or else abandons the rescue. */
function waitOrAbandon(input: RescueInput, rescue: PageserverRescue): RescueStep {
  const silent = presentOf(input, rescue).find(isSilent);
  return silent === undefined ? abandon(input, rescue) : { kind: 'Wait', on: 'Member', id: silent.id };
}

/** The members that have a seed of this rescue, including seeds that a compute has since written to. */
export function seededOf({ observation, members }: RescueInput, { lsn }: PageserverRescue) {
  return answersOf(observation).filter(({ id, status }) => members.all.includes(id) && status.timelineStartLsn >= lsn);
}

/**
 * Finds out from the replicas which compute wrote last, and in which term. Returns undefined if the rescue has already stored the same
 * facts. A seed does not show these facts, so the rescue has to store them before it replaces the replicas with seeds.
 */
export function learnWriter(input: RescueInput, rescue: PageserverRescue): Writer | undefined {
  if (rescue.compute === 'Fenced') return undefined;
  const statuses = answersOf(input.observation).map(({ status }) => status);
  if (mayHaveSeeds(rescue) && statuses.some((status) => hasGoneOn(status, rescue))) return undefined;
  const writers = [
    ...statuses.map(({ termHistory, lastLogTerm }) => termHistory?.at(-1)?.term ?? lastLogTerm),
    ...[...input.recorded.values()].map(({ lastLogTerm }) => lastLogTerm),
    ...realTermsOf(input.baseline),
  ];
  const found = mayBeElecting(input, rescue) ? undefined : findCompute(input, rescue);
  const shown = foreignTermOf(input);
  const refusedTerm = shown === undefined ? rescue.foreignTerm : maxTerm(shown, rescue.foreignTerm ?? shown);
  // Never enter `refusedTerm` in the seeds' term history. The compute of that term started on outdated replicas, and can win an election on
  // the seeds too. If that compute found its own term there, it would assume that the seeds continue its WAL, and send them WAL of the
  // wrong history.
  const guess = [...writers, rescue.term].filter((each) => each !== refusedTerm).reduce(maxTerm, INITIAL_TERM);
  const unseenTerm = unseenTermOf(input, found, guess);
  const foreignTerm = refusedTerm ?? unseenTerm;
  const compute =
    found === undefined ? rescue.compute : [refusedTerm, unseenTerm].includes(found) ? 'Foreign' : 'Found';
  const hasCompute =
    rescue.hasCompute || statuses.some((status) => status.timelineStartLsn < rescue.lsn && showsCompute(status));
  // Choose the term to enter in the seeds' term history: the one in which the running compute wrote its WAL. Normally that is the highest
  // term that is known to have written WAL (`guess`). If no replica has the compute's term history, use the term in which the compute now
  // asks for votes (`found`). That is only a fallback, because a restarted walproposer asks in a new term, in which it has written nothing.
  const term = compute === 'Found' && !hasCompute ? (found ?? rescue.term) : guess;
  const news: Writer = { term, compute, foreignTerm, hasCompute };
  return Object.entries(news).every(([name, value]) => rescue[name as keyof typeof news] === value) ? undefined : news;
}

/**
 * Returns the term of a running compute (`found`) if outdated replicas may have elected that compute without the operator noticing. That is
 * suspected if such replicas were able to hold an election, and the term is higher than any that the operator knows of (`lastSeen`).
 *
 * The rescue treats such a compute as having another history, without checking. For a check, the compute would have to send its WAL to the
 * seeds, and the pageserver would read that WAL at once.
 */
function unseenTermOf({ hadOutdatedVoters }: RescueInput, found: Term | undefined, lastSeen: Term) {
  return hadOutdatedVoters === true && found !== undefined && found > lastSeen ? found : undefined;
}

/**
 * The term of a running compute that was elected before the seeds were created; undefined if no such compute has connected. The sign of
 * such a compute is a seed that has voted for the compute, but has received neither WAL nor a new term history.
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
 * Whether a newly started compute may be in the middle of its election. Until the election ends, that compute looks the same as the compute
 * from before the loss. Waiting tells the two apart: once a majority of the members has seeds, a newly started compute is elected within
 * seconds, whereas the compute from before the loss is not elected without the rescue's help.
 */
function mayBeElecting(input: RescueInput, rescue: PageserverRescue): boolean {
  const { memory, members, nowMs } = input;
  const ids = seededOf(input, rescue).map(({ id }) => id);
  const ages = ids.flatMap((id) => memory.positions.get(id)?.metSinceMs ?? []).map((sinceMs) => nowMs - sinceMs);
  return areMajority(ids, members.sets) && ages.some((ageMs) => ageMs < COMPUTE_RECONNECT_MS);
}

/**
 * Returns the step that enters `term` as the last term in a seed's term history; undefined if that is already done. `term` is the term in
 * which the compute from before the loss wrote.
 *
 * Once a majority of the members has replicas, a compute can be elected at any moment, and the step would overwrite the term history from
 * that election. So in that case the rescue first waits a few seconds.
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
