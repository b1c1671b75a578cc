import type { ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { beginsEarlier, hasWal, latestOf, relate, soundEnd } from '../history/history.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';
import type { PageserverAnswer } from './pageserver.ts';
import { awaitsPageserver, reachesPageserver } from '../replicas/pageserver-position.ts';
import { hasFed } from '../history/ingested.ts';

// A compute whose history the pageserver does not have. A rescue must not take it over.

export interface Evidence extends Pick<PlanInput, 'memory' | 'recorded' | 'baseline' | 'ingested' | 'nowMs'> {
  /** As the ordinary plan has judged them. */
  readonly replicas: readonly Replica[];
  readonly pageserver: PageserverAnswer;
  /** Time in ms for which the pageserver's position has been the same. */
  readonly positionUnmovedMs: number;
}

/** A compute that has more WAL sends some within this time. */
export const REFILL_STALL_MS = 5_000;
/** A pageserver that is connected takes WAL that continues its own within this time. */
const REJECTION_MS = 10_000;

/**
 * The term of a compute that has started on outdated replicas. It acknowledges commits that no pageserver reads. The record shows
 * that, unless it is too old. Then the compute does, by having nothing more to send where the pageserver has more. Or the
 * pageserver does, by taking none of its WAL.
 */
export function foreignTermOf(input: Evidence): Term | undefined {
  const { baseline, replicas, pageserver } = input;
  const logs = replicas.flatMap(({ status }) => (status !== undefined && hasWal(status) ? status : []));
  // The history that Neon has gone on with may repeat a term of the replaced one.
  const followed =
    baseline?.replacedBytes === undefined ? [] : logs.filter((log) => relate(baseline, log).kind === 'Extension');
  // After a crash the pageserver can return to the replaced history, on a disk that still has it.
  const reaching = logs.filter((log) => pageserver.kind === 'Position' && reachesPageserver(log, pageserver));
  const hasReturned =
    reaching.length > 0 &&
    reaching.every((log) => baseline?.replacedBytes !== undefined && beginsEarlier(log, baseline));
  // A new compute on such disks passes the pageserver's position too, but cannot move it.
  const unheeded = latestOf(reaching.filter((log) => isUnheeded(input, log)));
  if (hasReturned) return (unheeded ?? latestOf(followed))?.lastLogTerm ?? baseline?.term;
  const contradicts = (log: ReplicaStatus) =>
    baseline !== undefined &&
    relate(baseline, log).kind === 'Other' &&
    soundEnd(baseline, log) < log.flushLsn &&
    !beginsEarlier(log, baseline) &&
    !followed.some(({ lastLogTerm }) => lastLogTerm === log.lastLogTerm);
  const rejected = replicas.flatMap((replica) => (isRejected(input, replica) ? (replica.status ?? []) : []));
  // Of several, only the last can still have its compute.
  return latestOf(logs.filter((log) => contradicts(log) || endsBeforePageserver(input, log) || rejected.includes(log)))
    ?.lastLogTerm;
}

/** A compute that writes again no longer ends before the pageserver. It stays foreign unless the pageserver takes its WAL. */
export function earlierForeignTerm({ replicas, ingested }: Evidence, earlier: Term | undefined): Term | undefined {
  const logs = replicas.flatMap(({ status }) => status ?? []).filter((log) => log.lastLogTerm === earlier);
  return logs.some((log) => hasFed(log, ingested)) ? undefined : logs[0]?.lastLogTerm;
}

/** A term that the record lacks begins within the pageserver's WAL, and the pageserver streams from the replica without advancing. */
function isRejected({ recorded, ingested, baseline, positionUnmovedMs }: Evidence, replica: Replica): boolean {
  const { isRead, termHistory = [] } = replica.status ?? {};
  if (isRead !== true || ingested === undefined || positionUnmovedMs < REJECTION_MS) return false;
  const isNew = termHistory.some(({ term, lsn }) => term > (baseline?.term ?? 0n) && lsn < ingested.lowestLsn);
  return isNew && awaitsPageserver(replica, recorded, ingested);
}

function isUnheeded({ ingested, positionUnmovedMs }: Evidence, log: ReplicaStatus): boolean {
  if (log.isRead !== true || ingested === undefined || positionUnmovedMs < REJECTION_MS) return false;
  return log.compute === 'Streaming' && log.commitLsn > ingested.highestLsn;
}

function endsBeforePageserver(
  input: Evidence,
  { compute, term, lastLogTerm, peerHorizonLsn, flushLsn }: ReplicaStatus,
): boolean {
  const { pageserver, ingested, replicas, memory, nowMs } = input;
  // A compute that refills a replica tells it that all members once had more.
  const isLevel = compute === 'Streaming' && lastLogTerm === term && peerHorizonLsn <= flushLsn;
  if (pageserver.kind !== 'Position' || !isLevel) return false;
  // A newer position than the replicas' reads may be ahead of any busy timeline.
  const { highestLsn } = ingested ?? pageserver;
  return replicas.every(
    ({ id, status }) =>
      status?.lastLogTerm !== term ||
      (status.flushLsn < highestLsn && unmovedForMs(memory, id, nowMs) >= REFILL_STALL_MS),
  );
}
