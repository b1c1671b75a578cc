import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import { areMajority, NO_MEMBERSHIP } from '../membership.ts';
import { answersOf, type ReplicaStatus } from '../observation.ts';
import { fenceTerm } from '../recovery/fence.ts';
import { survivorDecision } from '../recovery/proposal.ts';
import { hasWitnessBound, highestTerm, witnessesOf } from '../recovery/recovery-intent.ts';
import { sameAnswerForMs, unmovedForMs } from '../recovery/recovery-memory.ts';
import type { Baseline } from '../replicas/baseline.ts';
import { isWitness, statusOf } from '../replicas/replica-state.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../term.ts';
import type { PageserverPosition } from './pageserver.ts';
import {
  foreignTermOf,
  refusalOfPosition,
  type RescueInput,
  type RescuePlan,
  type RescueRefusal,
  showsCompute,
} from './rescue-plan.ts';
import { hasGoneOn, hasWal, isBeyond, isRelay, isSeed, type Seed, SEGMENT_BYTES } from './seed.ts';

// The next step of a rescue that was decided ("A rescue" in docs/internals/safety.md). Each follows from what is observed now
// and from what the status has stored, so another operator goes on where one has crashed.

export type RescuePhase =
  | 'Uploading'
  | 'Copying'
  | 'Probing'
  | 'Replaying'
  | 'Seeding'
  | 'Resuming'
  | 'Done'
  | 'Abandoned';

/**
 * `Found`: it has reached a seed, and is told that the log is its own. `Fenced`: it has to be elected again. `Stuck`: it does not
 * send its WAL, which it has probably removed. `Foreign`: it has written another history. `Started`: one was elected that had not
 * shown itself before, so it may be a new one.
 */
export type ComputeState = 'Found' | 'Fenced' | 'Resumed' | 'Stuck' | 'Foreign' | 'Started';

export interface Rescue extends Omit<RescuePlan, 'refusal'> {
  readonly phase: RescuePhase;
  /** Wall times at which it began, and its phase. */
  readonly startedMs: number;
  readonly sinceMs: number;
  /** See {@link Seed.term}. */
  readonly term: Term;
  /** Whether the pageserver has all that remote storage could give it. */
  readonly isReplayed: boolean;
  /** The tenant's `checkpoint_timeout`, while it may be changed; empty for none of its own. */
  readonly checkpointTimeout: string | undefined;
  /** Undefined while no running compute has shown itself. */
  readonly compute: ComputeState | undefined;
}

export type RescueWait = 'Pageserver' | 'Upload' | 'Member' | 'Refill' | 'Probe' | 'Replay' | 'Compute';

export type RescueStep =
  /** Store this, before anything else is done. */
  | { readonly kind: 'Note'; readonly rescue: Rescue }
  | { readonly kind: 'Wait'; readonly on: RescueWait; readonly id?: SafekeeperId }
  | { readonly kind: 'Refuse'; readonly refusal: RescueRefusal }
  /**
   * Has the pageserver upload what it has in memory. It never uploads records without data: with `ifEmpty` that is stored
   * then, and otherwise it is made to drop them.
   */
  | { readonly kind: 'Hurry'; readonly ifEmpty?: Rescue }
  /** Undoes the setting for that. */
  | { readonly kind: 'PutBack' }
  /** The ordinary plan copies the survivor. */
  | { readonly kind: 'Copy' }
  /** `restore` moves the replica to quarantine, and puts the seed or a copy of the survivor in its place. */
  | { readonly kind: 'Restart'; readonly id: SafekeeperId; readonly seed: Seed | undefined }
  /** The same has to be done by a person. */
  | { readonly kind: 'MoveAway'; readonly id: SafekeeperId }
  /** A person has to restart the safekeeper, which then forgets its tombstone. */
  | { readonly kind: 'Reopen'; readonly id: SafekeeperId }
  /** Leaves a tombstone, which keeps computes away. A member without a replica gets `seed` first, which fails on any directory. */
  | { readonly kind: 'Exclude'; readonly id: SafekeeperId; readonly seed?: Seed }
  | { readonly kind: 'Create'; readonly id: SafekeeperId; readonly seed: Seed; readonly isExcluded: boolean }
  /**
   * Has a seed name the compute as its writer; `vote` is its term. `GiveBack` takes back, in the same write, the generation with
   * which it has passed a tombstone: a vote from between the two would count later.
   */
  | {
      readonly kind: 'Name' | 'GiveBack';
      readonly id: SafekeeperId;
      readonly lsn: Lsn;
      readonly writer: Term;
      readonly vote: Term;
    }
  | { readonly kind: 'Fence'; readonly ids: readonly SafekeeperId[]; readonly term: Term };

/** A compute tries a safekeeper once a second. */
const KNOCK_MS = 3_000;
const REFILL_STALL_MS = 5_000;
const RESUME_MS_MAX = 20_000;
const REPLAY_STALL_MS = 10_000;
/** The last record in remote storage is cut off. A pageserver that stops further from the end may only be slow. */
const LONG_RECORD_BYTES = 128n * 1024n;
const REPLAY_UNMOVED_MS = 60_000;

export function beginRescue(input: RescueInput, { refusal: _refusal, ...plan }: RescuePlan): Rescue {
  const begun = {
    phase: 'Uploading',
    startedMs: input.wallTimeMs,
    sinceMs: input.wallTimeMs,
    isReplayed: false,
  } as const;
  return { ...plan, ...begun, term: INITIAL_TERM, checkpointTimeout: undefined, compute: undefined };
}

export function isUnderWay(rescue: Pick<Rescue, 'phase'> | undefined): boolean {
  return rescue !== undefined && rescue.phase !== 'Done' && rescue.phase !== 'Abandoned';
}

/** A pure function. Undefined when the rescue has ended, and nothing is left to do. */
export function nextRescueStep(input: RescueInput, rescue: Rescue): RescueStep | undefined {
  const step = stepOf(input, rescue);
  const isUploading = step?.kind === 'Hurry' || (step?.kind === 'Wait' && step.on === 'Pageserver');
  if (rescue.checkpointTimeout !== undefined && !isUploading && step?.kind !== 'GiveBack') return { kind: 'PutBack' };
  if (step?.kind !== 'Note' || step.rescue.phase !== 'Abandoned' || input.pageserver.kind === 'NoTimeline') return step;
  // Without this rescue its tombstones would pass for the timeline's deletion.
  const excluded = presentOf(input, rescue).find(({ isExcluded }) => isExcluded);
  return excluded === undefined ? step : { kind: 'Reopen', id: excluded.id };
}

function stepOf(input: RescueInput, rescue: Rescue): RescueStep | undefined {
  const enter = (phase: RescuePhase, more: Partial<Rescue> = {}) => noteOf(input, rescue, phase, more);
  const borrowed = answersOf(input.observation).find(({ status }) => status.hasBorrowedGeneration === true);
  if (borrowed !== undefined) {
    const writer = isRelay(borrowed.status) ? INITIAL_TERM : rescue.term;
    return { kind: 'GiveBack', id: borrowed.id, lsn: borrowed.status.timelineStartLsn, writer, vote: writer };
  }
  if (rescue.phase === 'Abandoned') return undefined;
  // A compute may reach the safekeepers long after the others, if it caches their addresses.
  if (rescue.phase === 'Done')
    return awaitsCompute(rescue) && findCompute(input, rescue) !== undefined
      ? enter('Resuming', { startedMs: input.wallTimeMs })
      : undefined;
  if (input.pageserver.kind === 'NoTimeline') return enter('Abandoned');
  if (rescue.survivor !== undefined) return copySurvivor(input, rescue, rescue.survivor);
  const news = learnWriter(input, rescue);
  if (news !== undefined) return { kind: 'Note', rescue: { ...rescue, ...news } };
  if (rescue.phase === 'Resuming') return resume(input, rescue);
  if (input.pageserver.kind !== 'Position') return { kind: 'Wait', on: 'Pageserver' };
  if (input.membership === undefined) return { kind: 'Refuse', refusal: 'ConfigurationUnknown' };
  return beginAgain(input, rescue, input.pageserver);
}

/** Whether the timeline is whole, but a compute that ran before may still come. */
export function awaitsCompute({ phase, survivor, compute }: Rescue): boolean {
  return phase === 'Done' && survivor === undefined && compute === undefined;
}

/** The value by which `restore` and the ordinary plan know that the loss is accepted. */
export function acceptanceOf({ id, survivor }: Rescue): string {
  return survivor === undefined ? id : survivorDecision(survivor);
}

/**
 * What all members must have from this phase on, in place of all that was remembered of them; undefined when that stays. With
 * it, replicas that lack commits of the survivor cannot pass for witnesses.
 */
export function baselineAfter(
  { observation, pageserver, membership }: RescueInput,
  rescue: Rescue,
): Baseline | undefined {
  const status = rescue.survivor === undefined ? undefined : statusOf(observation, rescue.survivor);
  if (rescue.phase === 'Copying' && status !== undefined) {
    const commitLsn = maxLsn(status.commitLsn, pageserver.kind === 'Position' ? pageserver.highestLsn : INVALID_LSN);
    return { startLsn: status.timelineStartLsn, commitLsn, generation: status.membership.generation };
  }
  if (rescue.phase !== 'Done' || rescue.survivor !== undefined) return undefined;
  const [seeded] = answersOf(observation).filter((each) => each.status.timelineStartLsn === rescue.lsn);
  const { generation } = seeded?.status.membership ?? membership ?? NO_MEMBERSHIP;
  return { startLsn: rescue.lsn, commitLsn: rescue.lsn, generation };
}

function noteOf(
  { wallTimeMs }: RescueInput,
  rescue: Rescue,
  phase: RescuePhase,
  more: Partial<Rescue> = {},
): RescueStep {
  return { kind: 'Note', rescue: { ...rescue, ...more, phase, sinceMs: wallTimeMs } };
}

function copySurvivor(input: RescueInput, rescue: Rescue, survivorId: SafekeeperId): RescueStep {
  const { replicas, members, pageserver, managed, memory, nowMs } = input;
  const survivor = replicas.find(({ id }) => id === survivorId);
  const present = replicas.filter(({ id }) => !rescue.absent.includes(id));
  const hasQuorum = hasWitnessBound(members, witnessesOf(replicas));
  if (rescue.phase === 'Copying' && present.every(isWitness)) return noteOf(input, rescue, 'Done');
  if (rescue.phase === 'Copying' && hasQuorum) return { kind: 'Copy' };
  if (survivor?.state === 'Unreachable' || survivor?.state === 'Unknown')
    return { kind: 'Wait', on: 'Member', id: survivorId };
  if (survivor?.status === undefined || (rescue.phase === 'Copying' && !isWitness(survivor)))
    return noteOf(input, rescue, 'Abandoned');
  if (rescue.phase === 'Uploading') {
    if (pageserver.kind === 'Unknown') return { kind: 'Wait', on: 'Pageserver' };
    // A compute has created the timeline again, where the pageserver would not find it after a crash.
    const isExposed =
      pageserver.kind === 'Position' &&
      !pageserver.isUploaded &&
      pageserver.uploadedLsn < survivor.status.timelineStartLsn;
    return isExposed ? { kind: 'Hurry' } : noteOf(input, rescue, 'Copying', { lsn: survivor.status.flushLsn });
  }
  const silent = present.find(({ state }) => state === 'Unreachable' || state === 'Unknown');
  if (silent !== undefined) return { kind: 'Wait', on: 'Member', id: silent.id };
  const [bad] = present.filter((replica) => !isWitness(replica));
  if (bad === undefined || present.some(({ state }) => state === 'Lost')) return { kind: 'Copy' };
  if (unmovedForMs(memory, bad.id, nowMs) < REFILL_STALL_MS && bad.status !== undefined)
    return { kind: 'Wait', on: 'Refill', id: bad.id };
  return managed.includes(bad.id) ? { kind: 'Restart', id: bad.id, seed: undefined } : { kind: 'MoveAway', id: bad.id };
}

/** Goes on at the pageserver's position: upload, replay remote WAL, upload again, plant the seeds. */
function beginAgain(input: RescueInput, rescue: Rescue, position: PageserverPosition): RescueStep {
  const { remoteLsn, memory, nowMs } = input;
  const enter = (phase: RescuePhase, more: Partial<Rescue> = {}) => noteOf(input, rescue, phase, more);
  const present = presentOf(input, rescue);
  const silent = present.find(({ answer }) => answer?.kind !== 'Status' && answer?.kind !== 'NotFound');
  if (silent !== undefined) return { kind: 'Wait', on: 'Member', id: silent.id };
  const statuses = present.flatMap(({ id, status }) => (status === undefined ? [] : [{ id, status }]));
  const hasSeeds = rescue.phase !== 'Uploading';
  if (hasSeeds && statuses.some(({ status }) => hasGoneOn(status, rescue))) {
    // Only we can undo our exclusions.
    const excluded = present.find(({ isExcluded }) => isExcluded);
    return plant(input, rescue, excluded, seedOf(input, rescue, position)) ?? enter('Resuming');
  }
  const end = maxLsn(position.highestLsn, rescue.isReplayed ? INVALID_LSN : (rescue.remoteLsn ?? INVALID_LSN));
  // A disk has come back, or a compute has refilled a replica: there is a better plan.
  if (statuses.some(({ status }) => isBeyond(status, { ...rescue, lsn: end }))) return enter('Abandoned');
  const growing = statuses.find(
    ({ id, status }) =>
      hasWal(status) && status.lastLogTerm !== rescue.foreignTerm && unmovedForMs(memory, id, nowMs) < REFILL_STALL_MS,
  );
  const seed = seedOf(input, rescue, position);
  if (rescue.phase === 'Uploading' && !position.isUploaded) {
    // A relay would send the dropped records again.
    const relay = present.find(({ status }) => status !== undefined && isRelay(status));
    return plant(input, rescue, rescue.isReplayed ? relay : undefined, seed) ?? { kind: 'Hurry' };
  }
  if (growing !== undefined && growing.status.compute !== 'None') return { kind: 'Wait', on: 'Refill', id: growing.id };
  if (rescue.phase === 'Uploading') {
    const hasRemoteWal = (rescue.remoteLsn ?? INVALID_LSN) > position.lowestLsn;
    return enter(rescue.isReplayed ? 'Seeding' : hasRemoteWal ? 'Replaying' : 'Probing', { lsn: position.lowestLsn });
  }
  if (rescue.phase !== 'Replaying' && (position.lowestLsn !== rescue.lsn || !position.isUploaded))
    return enter('Uploading');

  // Outdated replicas that stay in a majority could elect a compute.
  const outdated = statuses.find(
    ({ id, status }) => !input.managed.includes(id) && !isSeed(status, seed) && !isBeyond(status, seed),
  );
  if (outdated !== undefined) return remove(rescue, outdated);
  // A compute must find no place for an empty replica: it could be elected beside the relay, or when a borrowed generation has
  // restarted its walproposer.
  const mustClose =
    seed.membership.generation === 0 && (rescue.phase === 'Replaying' || present.some(({ isExcluded }) => isExcluded));
  const open = present.find(({ answer }) => answer?.kind === 'NotFound' && !answer.isExcluded && !answer.seal);
  if (mustClose && open !== undefined)
    return { kind: 'Exclude', id: open.id, seed: { ...seed, relayUntilLsn: undefined } };
  // One replica is no majority, so that no compute starts before the position is final.
  const candidates = present.filter(({ status }) => status === undefined || !isBeyond(status, seed));
  const first = candidates.find(({ status }) => status?.timelineStartLsn === seed.lsn) ?? candidates[0];
  if (first === undefined) return enter('Abandoned');
  if (rescue.phase === 'Replaying') return plant(input, rescue, first, seed) ?? replay(input, rescue, position, first);
  const planting = plant(input, rescue, first, seed);
  if (rescue.phase === 'Probing') {
    if (planting !== undefined) return planting;
    if (remoteLsn === undefined) return { kind: 'Wait', on: 'Probe', id: first.id };
    return remoteLsn > seed.lsn ? enter('Replaying', { remoteLsn }) : enter('Seeding', { remoteLsn, isReplayed: true });
  }
  const refusal = refusalOfPosition({ ...position, kind: 'Position' }, rescue.compute === 'Found');
  if (refusal !== undefined)
    return (
      planting ?? (hasWaited(input, first.id, KNOCK_MS) ? { kind: 'Refuse', refusal } : { kind: 'Wait', on: 'Compute' })
    );
  for (const member of [first, ...present]) {
    const step = plant(input, rescue, member, seed);
    if (step !== undefined) return step;
  }
  return enter('Resuming');
}

/** The relay stays until the pageserver has uploaded what it took, because a crash would lose that again. */
function replay(input: RescueInput, rescue: Rescue, position: PageserverPosition, relay: Present): RescueStep {
  const { lowestLsn, uploadedLsn, isUploaded } = position;
  const leftBytes = (rescue.remoteLsn ?? lowestLsn) - lowestLsn;
  const isShort = leftBytes < LONG_RECORD_BYTES;
  const hasStopped =
    leftBytes < SEGMENT_BYTES &&
    // A pageserver that is not connected has not seen how the WAL ends.
    (relay.status?.isRead === true || (isShort && lowestLsn > rescue.lsn)) &&
    input.positionUnmovedMs >= (isShort ? REPLAY_STALL_MS : REPLAY_UNMOVED_MS) &&
    hasWaited(input, relay.id, lowestLsn > rescue.lsn ? 0 : REPLAY_UNMOVED_MS);
  if (leftBytes > 0n && !hasStopped) return { kind: 'Wait', on: 'Replay' };
  if (isUploaded) return noteOf(input, rescue, 'Seeding', { isReplayed: true, lsn: lowestLsn });
  const ifEmpty = {
    ...rescue,
    phase: 'Uploading',
    sinceMs: input.wallTimeMs,
    isReplayed: true,
    lsn: uploadedLsn,
  } as const;
  return { kind: 'Hurry', ifEmpty };
}

/**
 * Postgres panics when its walproposer is elected with a log that another one has written last. So every seed names it, and
 * only then the fence has it elected again. It sends all WAL from the seeds' position.
 */
function resume(input: RescueInput, rescue: Rescue): RescueStep {
  const { members, wallTimeMs, replicas } = input;
  const end = (compute: ComputeState | undefined) => noteOf(input, rescue, 'Done', { compute });
  const waitedMs = Math.abs(wallTimeMs - rescue.sinceMs);
  const present = presentOf(input, rescue);
  const elected = present.filter(({ status }) => status !== undefined && hasGoneOn(status, rescue));
  if (elected.length > 0) {
    const isKnown = rescue.compute === 'Found' || rescue.compute === 'Fenced';
    const sent = elected.filter(
      ({ status }) => status?.compute === 'Streaming' && status.commitLsn >= maxLsn(rescue.committedLsn, rescue.lsn),
    );
    if (
      waitedMs >= KNOCK_MS &&
      areMajority(
        sent.map(({ id }) => id),
        members.sets,
      )
    )
      return end(isKnown ? 'Resumed' : 'Started');
    const isMoving = elected.some(({ id }) => unmovedForMs(input.memory, id, input.nowMs) < KNOCK_MS);
    const hasWritten = elected.some(({ status }) => status !== undefined && hasWal(status));
    if (waitedMs < RESUME_MS_MAX || (isMoving && waitedMs < 10 * RESUME_MS_MAX)) return { kind: 'Wait', on: 'Compute' };
    return end(!isKnown ? 'Started' : hasWritten ? 'Resumed' : 'Stuck');
  }
  if (rescue.compute === undefined || rescue.compute === 'Foreign')
    return waitedMs < KNOCK_MS ? { kind: 'Wait', on: 'Compute' } : end(rescue.compute);
  const silent = present.find(({ status }) => status === undefined);
  if (silent !== undefined && rescue.compute === 'Found')
    return silent.answer?.kind === 'NotFound'
      ? noteOf(input, rescue, 'Seeding')
      : { kind: 'Wait', on: 'Member', id: silent.id };
  if (rescue.compute === 'Found') {
    const naming = present.flatMap(({ id, status }) =>
      status === undefined ? [] : (name(input, rescue, id, status) ?? []),
    );
    return naming[0] ?? noteOf(input, rescue, 'Resuming', { compute: 'Fenced' });
  }
  // Once a member has the fence the election begins, and a second raise would end the compute.
  const highest = highestTerm(replicas);
  if (highest < fenceTerm(rescue.term, 0))
    return { kind: 'Fence', ids: present.map(({ id }) => id), term: fenceTerm(highest, wallTimeMs) };
  return waitedMs < RESUME_MS_MAX ? { kind: 'Wait', on: 'Compute' } : end('Stuck');
}

/** What the replicas say of the compute that has written last. It is stored before they are replaced. */
function learnWriter(input: RescueInput, rescue: Rescue): Partial<Rescue> | undefined {
  if (rescue.compute === 'Fenced') return undefined;
  const statuses = answersOf(input.observation).map(({ status }) => status);
  if (rescue.phase !== 'Uploading' && statuses.some((status) => hasGoneOn(status, rescue))) return undefined;
  const foreignTerm = rescue.foreignTerm ?? foreignTermOf(input);
  const found = findCompute(input, rescue);
  const compute = found === undefined ? rescue.compute : found === foreignTerm ? 'Foreign' : 'Found';
  const writers = [
    ...statuses.map(({ termHistory, lastLogTerm }) => termHistory?.at(-1)?.term ?? lastLogTerm),
    ...[...input.recorded.values()].map(({ lastLogTerm }) => lastLogTerm),
  ];
  const guess = writers.filter((each) => each !== foreignTerm).reduce(maxTerm, rescue.term);
  const hasCompute =
    rescue.hasCompute || statuses.some((status) => status.timelineStartLsn < rescue.lsn && showsCompute(status));
  // A vote counts only for want of a history: a walproposer that has restarted asks for one in a term that it never wins.
  const term = compute === 'Found' && !hasCompute ? (found ?? rescue.term) : guess;
  const news = { term, compute, foreignTerm, hasCompute };
  return Object.entries(news).every(([name, value]) => rescue[name as keyof typeof news] === value) ? undefined : news;
}

/** The term of a Postgres that was elected before the seeds were planted: it has had their votes, and cannot write to them. */
function findCompute({ observation }: RescueInput, { lsn }: Rescue): Term | undefined {
  const statuses = answersOf(observation).map(({ status }) => status);
  const met = statuses.filter(
    (status) =>
      status.hasMetCompute === true && status.term > INITIAL_TERM && isSeed(status, { lsn, relayUntilLsn: undefined }),
  );
  if (met.length === 0 || statuses.some((status) => hasGoneOn(status, { lsn }))) return undefined;
  return met.map(({ term }) => term).reduce(maxTerm);
}

type Present = ReturnType<typeof presentOf>[number];

function presentOf({ members, observation }: RescueInput, { absent }: Rescue) {
  return members.all
    .filter((id) => !absent.includes(id))
    .map((id) => {
      const answer = observation.get(id)?.answer;
      const isExcluded = answer?.kind === 'NotFound' && answer.isExcluded === true;
      return { id, answer, isExcluded, status: answer?.kind === 'Status' ? answer.status : undefined };
    });
}

function seedOf({ membership, members }: RescueInput, rescue: Rescue, { pgVersion }: PageserverPosition): Seed {
  const { lsn, term, foreignTerm, absent, phase, remoteLsn } = rescue;
  const relayUntilLsn = phase === 'Replaying' ? remoteLsn : undefined;
  return {
    lsn,
    relayUntilLsn,
    term,
    foreignTerm,
    membership: membership ?? members.membership,
    pgVersion,
    gone: absent,
  };
}

/** Undefined when the member has the seed, or there is none. */
function plant(input: RescueInput, rescue: Rescue, member: Present | undefined, seed: Seed): RescueStep | undefined {
  if (member === undefined) return undefined;
  const { id, answer, status, isExcluded } = member;
  if (status !== undefined && isSeed(status, seed))
    return seed.relayUntilLsn === undefined ? name(input, rescue, id, status) : undefined;
  if (answer?.kind === 'NotFound' && answer.seal === undefined) return { kind: 'Create', id, seed, isExcluded };
  if (input.managed.includes(id)) return { kind: 'Restart', id, seed };
  return status === undefined ? { kind: 'MoveAway', id } : remove(rescue, { id, status });
}

function remove(
  { deletes }: Rescue,
  { id, status }: { readonly id: SafekeeperId; readonly status: ReplicaStatus },
): RescueStep {
  return { kind: hasWal(status) && !deletes.includes(id) ? 'MoveAway' : 'Exclude', id };
}

/** Undefined when the seed names the writer. One that completes a majority first gets time for an election, whose result must stay. */
function name(
  input: RescueInput,
  { lsn, term }: Rescue,
  id: SafekeeperId,
  status: ReplicaStatus,
): RescueStep | undefined {
  if (status.lastLogTerm === term) return undefined;
  const holders = answersOf(input.observation).map((each) => each.id);
  if (areMajority(holders, input.members.sets) && !hasWaited(input, id, KNOCK_MS))
    return { kind: 'Wait', on: 'Compute' };
  return { kind: 'Name', id, lsn, writer: term, vote: maxTerm(term, status.term) };
}

/** Whether the member has had its replica, unchanged, for that long. */
function hasWaited({ memory, observation, nowMs }: RescueInput, id: SafekeeperId, durationMs: number): boolean {
  return Math.min(sameAnswerForMs(memory, observation, id, nowMs), unmovedForMs(memory, id, nowMs)) >= durationMs;
}
