import type { ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { beginsEarlier, hasWal, latestOf, relate, soundEnd } from '../history/history.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { Term, TermLsn } from '../term.ts';
import type { PageserverAnswer } from './pageserver.ts';
import { reachesPageserver } from '../replicas/pageserver-position.ts';
import { differsFromPageserver, hasFed } from '../history/ingested.ts';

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

/**
 * The term of a compute that has started on outdated replicas. It acknowledges commits that no pageserver reads. The baseline shows
 * that, unless it is too old. Then the compute does, by having nothing more to send where the pageserver has more. Or the
 * pageserver does, by having other commits.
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
  const unheeded = latestOf(reaching.filter(differsFromPageserver));
  if (hasReturned) return (unheeded ?? latestOf(followed))?.lastLogTerm ?? baseline?.term;
  const contradicts = (log: ReplicaStatus) =>
    baseline !== undefined &&
    relate(baseline, log).kind === 'Other' &&
    soundEnd(baseline, log) < log.flushLsn &&
    !beginsEarlier(log, baseline) &&
    !followed.some(({ lastLogTerm }) => lastLogTerm === log.lastLogTerm);
  // Of several, only the last can still have its compute.
  return latestOf(logs.filter((log) => contradicts(log) || endsBeforePageserver(input, log) || isRejected(input, log)))
    ?.lastLogTerm;
}

/** A compute that writes again no longer ends before the pageserver. It stays foreign unless the pageserver takes its WAL. */
export function earlierForeignTerm({ replicas, ingested }: Evidence, earlier: Term | undefined): Term | undefined {
  const logs = replicas.flatMap(({ status }) => status ?? []).filter((log) => log.lastLogTerm === earlier);
  return logs.some((log) => hasFed(log, ingested)) ? undefined : logs[0]?.lastLogTerm;
}

/** A term that the baseline lacks begins within the pageserver's WAL, and the pageserver has other WAL than that term wrote. */
function isRejected({ baseline }: Evidence, log: ReplicaStatus): boolean {
  const { termHistory = [], sharedCommit } = log;
  const isNew = ({ term, lsn }: TermLsn) => term > (baseline?.term ?? 0n) && lsn <= (sharedCommit?.lsn ?? 0n);
  return differsFromPageserver(log) && termHistory.some(isNew);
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
