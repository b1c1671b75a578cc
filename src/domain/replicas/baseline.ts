import type { SafekeeperId } from '../ids.ts';
import { formatLsn, INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import { type Generation, generation } from '../membership.ts';
import type { RecordedReplica, ReplicaStatus } from '../observation.ts';
import { PAGE_HEADER_BYTES_MAX } from '../rescue/pageserver.ts';
import { hasWal } from '../rescue/seed.ts';
import { isWitness, type Replica, type Witness } from './replica-state.ts';

// Replicas are judged by their peers. When all of them lost their disks, and a compute has created the timeline again, they
// agree with each other. Only what was known before shows that commits are missing.

/** What every member of a timeline had when all of them last had the timeline. */
export interface Baseline {
  /** Where the timeline's WAL begins, which never changes; 0 when that is not known. */
  readonly startLsn: Lsn;
  /** Every member knew the WAL to be committed up to here. */
  readonly commitLsn: Lsn;
  /** Of their configuration; 0 without one, and when that is not known. */
  readonly generation: Generation;
}

/**
 * `witnesses` are all members of a timeline. Replicas from before safekeepers knew the start may differ from one that a
 * compute has refilled.
 */
export function baselineOf(witnesses: readonly Witness[]): Baseline | undefined {
  const [first, ...others] = witnesses.map(({ status }) => status);
  if (first === undefined) return undefined;
  const { timelineStartLsn } = first;
  const doAgree = others.every((other) => other.timelineStartLsn === timelineStartLsn);
  const commitLsn = others.reduce((least, other) => minLsn(least, other.commitLsn), first.commitLsn);
  const oldest = Math.min(...witnesses.map(({ status }) => status.membership.generation));
  return { startLsn: doAgree ? timelineStartLsn : INVALID_LSN, commitLsn, generation: generation(oldest) };
}

/**
 * Makes witnesses hollow that end before the baseline, and all if none of them has it. While one has it, another may begin
 * later, because a compute has refilled it, or get its configuration again.
 */
export function judgeByBaseline(baseline: Baseline | undefined, judged: readonly Replica[]): readonly Replica[] {
  const replicas = judged.map(
    (replica): Replica =>
      isWitness(replica) && isSuperseded(replica.status, judged, baseline)
        ? {
            ...replica,
            state: 'Hollow',
            message: 'it is from before the timeline began again, and has another history',
          }
        : replica,
  );
  if (baseline === undefined) return replicas;
  const hasAll = (replica: Replica) => isWitness(replica) && describeMissing(replica.status, baseline) === undefined;
  const oneHasAll = replicas.some(hasAll);
  return replicas.map((replica) => {
    if (!isWitness(replica) || (oneHasAll && replica.status.flushLsn >= baseline.commitLsn)) return replica;
    return { ...replica, state: 'Hollow', message: describeMissing(replica.status, baseline) ?? '' };
  });
}

/**
 * Makes all witnesses hollow if every member responds, and none has what one of them had committed before it went back. The
 * others then went back too, though not behind what was known of them.
 */
export function judgeByCommits(
  recorded: ReadonlyMap<SafekeeperId, RecordedReplica>,
  replicas: readonly Replica[],
): readonly Replica[] {
  const committed = replicas.map(({ id }) => recorded.get(id)?.commitLsn ?? INVALID_LSN).reduce(maxLsn, INVALID_LSN);
  if (replicas.some(({ status }) => status === undefined || status.flushLsn >= committed)) return replicas;
  const message = `no member has the WAL up to ${formatLsn(committed)}, which was committed`;
  return replicas.map((replica) => (isWitness(replica) ? { ...replica, state: 'Hollow', message } : replica));
}

/**
 * Whether the timeline has begun again without this replica, by a rescue or by a compute that found only empty ones. The
 * pageserver follows the new history, so nothing of the old one may be copied, however far it reaches.
 */
export function isSuperseded(
  old: ReplicaStatus,
  replicas: readonly Replica[],
  baseline: Baseline | undefined,
): boolean {
  const [own] = old.termHistory ?? [];
  if (own === undefined || !hasWal(old)) return false;
  const isLater = (startLsn: Lsn) => startLsn > maxLsn(own.lsn, old.timelineStartLsn) + PAGE_HEADER_BYTES_MAX;
  const beginsAnother = (status: ReplicaStatus) => {
    const [first] = status.termHistory ?? [];
    if (first === undefined || !hasWal(status) || !isLater(first.lsn)) return false;
    return old.termHistory?.some(({ term, lsn }) => term === first.term && lsn === first.lsn) !== true;
  };
  return (
    isLater(baseline?.startLsn ?? INVALID_LSN) ||
    replicas.some(({ status }) => status !== undefined && beginsAnother(status))
  );
}

/** Whether a compute has created the timeline anew, with WAL that begins where a pageserver ended. */
export function isCreatedAgain({ timelineStartLsn }: ReplicaStatus, { startLsn }: Baseline): boolean {
  return startLsn !== INVALID_LSN && timelineStartLsn > startLsn;
}

function describeMissing(status: ReplicaStatus, baseline: Baseline): string | undefined {
  if (isCreatedAgain(status, baseline)) {
    return `it was created again: its WAL begins at ${formatLsn(status.timelineStartLsn)}, and that of the timeline at ${formatLsn(baseline.startLsn)}`;
  }
  if (status.flushLsn < baseline.commitLsn) {
    return `its WAL ends at ${formatLsn(status.flushLsn)}, though all members had committed WAL up to ${formatLsn(baseline.commitLsn)}`;
  }
  if (status.membership.generation >= baseline.generation) return undefined;
  return `its configuration has generation ${status.membership.generation}, though all members had ${baseline.generation}`;
}
