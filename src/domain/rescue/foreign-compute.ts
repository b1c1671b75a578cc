import type { ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { beginsEarlier, hasWal, latestOf, relate, soundEnd } from '../history/history.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { Term, TermLsn } from '../term.ts';
import type { PageserverAnswer } from './pageserver.ts';
import { reachesPageserver } from '../replicas/pageserver-position.ts';
import { differsFromPageserver, hasFed } from '../history/ingested.ts';

// Recognizes a *foreign* compute: one that writes a history which the pageserver does not have. A rescue must not take
// it over.

export interface Evidence extends Pick<PlanInput, 'memory' | 'recorded' | 'baseline' | 'ingested' | 'nowMs'> {
  /** The replicas, as `planRecovery` has judged them. */
  readonly replicas: readonly Replica[];
  readonly pageserver: PageserverAnswer;
  /** Time in ms for which the pageserver's position has been the same. */
  readonly positionUnmovedMs: number;
}

/** A compute that has more WAL to send sends some of it within this time. */
export const REFILL_STALL_MS = 5_000;

/**
 * The term of a compute that has started on outdated replicas, and so acknowledges commits that no pageserver reads. Any of three
 * signs reveals such a compute. Its log contradicts the baseline, which shows only if the baseline is recent enough. Or the
 * compute has nothing more to send, although the pageserver has more WAL. Or the pageserver's commits differ from those in the
 * compute's log.
 */
export function foreignTermOf(input: Evidence): Term | undefined {
  const { baseline, replicas, pageserver } = input;
  const logs = replicas.flatMap(({ status }) => (status !== undefined && hasWal(status) ? status : []));
  // Logs of the history that Neon has gone on with are not foreign, even if they repeat a term of the replaced history.
  const followed =
    baseline?.replacedBytes === undefined ? [] : logs.filter((log) => relate(baseline, log).kind === 'Extension');
  // After a crash, the pageserver can return to the replaced history, by reading it from a disk that still has it.
  const reaching = logs.filter((log) => pageserver.kind === 'Position' && reachesPageserver(log, pageserver));
  const hasReturned =
    reaching.length > 0 &&
    reaching.every((log) => baseline?.replacedBytes !== undefined && beginsEarlier(log, baseline));
  // A new compute that starts on those old disks also writes past the pageserver's position, but the pageserver does
  // not accept its WAL.
  const unheeded = latestOf(reaching.filter(differsFromPageserver));
  if (hasReturned) return (unheeded ?? latestOf(followed))?.lastLogTerm ?? baseline?.term;
  const contradicts = (log: ReplicaStatus) =>
    baseline !== undefined &&
    relate(baseline, log).kind === 'Other' &&
    soundEnd(baseline, log) < log.flushLsn &&
    !beginsEarlier(log, baseline) &&
    !followed.some(({ lastLogTerm }) => lastLogTerm === log.lastLogTerm);
  // If several logs are foreign, only the latest one can still have a running compute.
  return latestOf(logs.filter((log) => contradicts(log) || endsBeforePageserver(input, log) || isRejected(input, log)))
    ?.lastLogTerm;
}

/**
 * Keeps the foreign term of the earlier plan, unless the pageserver has accepted that term's WAL. The term has to be kept because
 * a foreign compute that goes on writing passes the pageserver's position, and could then no longer be recognized.
 */
export function earlierForeignTerm({ replicas, ingested }: Evidence, earlier: Term | undefined): Term | undefined {
  const logs = replicas.flatMap(({ status }) => status ?? []).filter((log) => log.lastLogTerm === earlier);
  return logs.some((log) => hasFed(log, ingested)) ? undefined : logs[0]?.lastLogTerm;
}

/**
 * Whether the pageserver has other WAL than this log, at a position that the baseline does not vouch for: after the baseline's end, or
 * where a newer term wrote.
 */
function isRejected({ baseline }: Evidence, log: ReplicaStatus): boolean {
  const { termHistory = [], sharedCommit } = log;
  const isNew = ({ term, lsn }: TermLsn) => term > (baseline?.term ?? 0n) && lsn <= (sharedCommit?.lsn ?? 0n);
  // The tail of an earlier term does not count, because the baseline shows that it was replaced.
  const isAfter =
    baseline !== undefined &&
    relate(baseline, log).kind === 'Extension' &&
    (sharedCommit?.lsn ?? 0n) >= baseline.endLsn;
  return differsFromPageserver(log) && (isAfter || termHistory.some(isNew));
}

function endsBeforePageserver(
  input: Evidence,
  { compute, term, lastLogTerm, peerHorizonLsn, flushLsn }: ReplicaStatus,
): boolean {
  const { pageserver, ingested, replicas, memory, nowMs } = input;
  // A compute that is still refilling a replica is not foreign. It has told the replica a `peerHorizonLsn` past the
  // replica's end.
  const isLevel = compute === 'Streaming' && lastLogTerm === term && peerHorizonLsn <= flushLsn;
  if (pageserver.kind !== 'Position' || !isLevel) return false;
  // Prefer the position that was read before the replicas. A later one may be ahead of the replicas of any busy
  // timeline.
  const { highestLsn } = ingested ?? pageserver;
  return replicas.every(
    ({ id, status }) =>
      status?.lastLogTerm !== term ||
      (status.flushLsn < highestLsn && unmovedForMs(memory, id, nowMs) >= REFILL_STALL_MS),
  );
}
