import type { SafekeeperId } from '../ids.ts';
import { maxLsn } from '../lsn.ts';
import { areMajority } from '../membership.ts';
import { answersOf, type ReplicaStatus } from '../observation.ts';
import { fenceTerm } from '../recovery/fence.ts';
import { highestTerm } from '../recovery/recovery-intent.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../term.ts';
import { foreignTermOf, refusalOfPosition, type RescueInput, showsCompute } from './rescue-plan.ts';
import { type ComputeState, hasWaited, KNOCK_MS, noteOf, presentOf, type Rescue, type RescueStep } from './rescue.ts';
import { hasWal } from '../replicas/history.ts';
import { hasGoneOn, isSeed } from './seed.ts';

// How a compute that has outlived the replicas goes on with the seeds.

const RESUME_MS_MAX = 20_000;

/**
 * Postgres panics when its walproposer is elected with a log that another one has written last. So every seed names it, and
 * only then the fence has it elected again. It sends all WAL from the seeds' position.
 */
export function resume(input: RescueInput, rescue: Rescue): RescueStep {
  const { members, wallTimeMs, replicas } = input;
  const end = (compute: ComputeState | undefined) => endWith(input, rescue, compute);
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

/**
 * What the compute has waived must not be in the way of the next one: a shard that was ahead of the seeds has to go on with its
 * WAL, and without any, Postgres has to start at the seeds.
 */
function endWith(input: RescueInput, rescue: Rescue, compute: ComputeState | undefined): RescueStep {
  const { pageserver, wallTimeMs } = input;
  const { lsn, pageserverLsn = lsn, sinceMs } = rescue;
  const done = noteOf(input, rescue, 'Done', { compute });
  if (compute !== 'Stuck' && pageserverLsn <= lsn) return done;
  if (pageserver.kind !== 'Position') return { kind: 'Wait', on: 'Pageserver' };
  const refusal = refusalOfPosition(pageserver, compute !== 'Stuck' && pageserver.lowestLsn > pageserverLsn);
  if (refusal === undefined) return done;
  return Math.abs(wallTimeMs - sinceMs) < RESUME_MS_MAX ? { kind: 'Wait', on: 'Compute' } : { kind: 'Refuse', refusal };
}

/** What the replicas say of the compute that has written last. It is stored before they are replaced. */
export function learnWriter(input: RescueInput, rescue: Rescue): Partial<Rescue> | undefined {
  if (rescue.compute === 'Fenced') return undefined;
  const statuses = answersOf(input.observation).map(({ status }) => status);
  if (rescue.phase !== 'Uploading' && statuses.some((status) => hasGoneOn(status, rescue))) return undefined;
  const foreignTerm = rescue.foreignTerm ?? foreignTermOf(input);
  const found = findCompute(input, rescue);
  const compute = found === undefined ? rescue.compute : found === foreignTerm ? 'Foreign' : 'Found';
  const writers = [
    ...statuses.map(({ termHistory, lastLogTerm }) => termHistory?.at(-1)?.term ?? lastLogTerm),
    ...[...input.recorded.values()].map(({ lastLogTerm }) => lastLogTerm),
    ...(input.baseline?.terms ?? []).map(({ term }) => term),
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
export function findCompute({ observation }: RescueInput, { lsn }: Rescue): Term | undefined {
  const statuses = answersOf(observation).map(({ status }) => status);
  const met = statuses.filter(
    (status) =>
      status.hasMetCompute === true && status.term > INITIAL_TERM && isSeed(status, { lsn, relayUntilLsn: undefined }),
  );
  if (met.length === 0 || statuses.some((status) => hasGoneOn(status, { lsn }))) return undefined;
  return met.map(({ term }) => term).reduce(maxTerm);
}

/** Undefined when the seed names the writer. One that completes a majority first gets time for an election, whose result must stay. */
export function name(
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
