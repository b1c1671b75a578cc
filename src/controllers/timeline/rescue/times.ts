import type { RescueEntry } from '../../../api/rescue.ts';
import { limits } from '../../../base/limits.ts';
import { type Baseline, lastCommitSeenMs, type ReplacedSpan } from '../../../domain/history/baseline.ts';
import { formatLsn, type Lsn, minLsn } from '../../../domain/lsn.ts';
import { lostBytesOf, type RescueInput, type RescuePlan } from '../../../domain/rescue/rescue-plan.ts';
import type { Observed } from '../steps.ts';

// Finds the wall times that belong to the LSNs of a rescue plan, so that people see which commits are lost.

/**
 * The times that the plan shows, such as the time of the last commit that the rescue would keep. The times in the status are reused as long
 * as the plan's id and LSN stay the same, unless they are incomplete.
 */
export async function findTimes(
  { cluster, timeline, status }: Observed,
  input: RescueInput,
  plan: RescuePlan,
  signal: AbortSignal,
): Promise<NonNullable<RescueEntry['times']>> {
  const { pageserver, baseline } = input;
  const { rescue } = status;
  // Reuse the times in the status only if they belong to this same plan, and the plan has not begun. The id alone does not show that: a
  // rescue that was abandoned after an earlier loss can have the same id.
  const isSame = rescue?.phase === 'Planned' && rescue.id === plan.id && rescue.lsn === formatLsn(plan.lsn);
  const stored = isSame ? rescue.times : undefined;
  if (stored?.pageserverStarted !== undefined && !mayHaveFirstCommit(rescue, plan)) return stored;
  const ask = async (at: Lsn, timeoutMs?: number) => {
    if (pageserver.kind !== 'Position') return undefined;
    const [shard] = cluster.pageservers?.directory.shardsOf(timeline.tenantId) ?? [];
    return await shard?.client.timesOf(shard, timeline.timelineId, minLsn(at, pageserver.lowestLsn), signal, timeoutMs);
  };
  const read = (at: Lsn, timeoutMs?: number) => ask(at, timeoutMs).catch(() => undefined);
  const kept = await read(plan.lsn);
  const times = {
    lastKept: format(kept?.lastCommitMs),
    lastSeen: stored?.lastSeen ?? format(baseline?.readAtMs),
    pageserverStarted: format(kept?.startedMs),
  };
  if (lostBytesOf(plan) === 0n || baseline === undefined) return times;
  if (losesLastCommits(plan)) return { ...times, ...timesOfLastCommits(plan, baseline, kept?.lastCommitMs) };
  const span = baseline.replacedSpan;
  if (span === undefined) return times;
  // Ask the pageserver for the time of the last commit before the replaced WAL. Both histories are the same up to there, so it does not
  // matter which of them the pageserver has.
  const shared = await read(span.fromLsn, limits.fingerprintTimeoutMs);
  return { ...times, ...timesOfReplacedCommits(plan, span, shared?.lastCommitMs) };
}

/**
 * The period in which the lost commits were made, if a compute has overwritten them with different WAL. `lastSharedMs` is the time of the
 * last commit before the overwritten range.
 */
function timesOfReplacedCommits(plan: RescuePlan, span: ReplacedSpan, lastSharedMs: number | undefined) {
  return {
    lostAfter: startOfLoss(lastSharedMs, span.untilLsn > span.fromLsn ? span.untilMs : 0),
    lostUntil: isAllThatIsLost(span, plan) ? format(span.untilMs) : undefined,
  };
}

/** The period in which the lost commits were made, if those commits come after the end of the WAL that the plan keeps. */
function timesOfLastCommits({ lsn, committedLsn }: RescuePlan, baseline: Baseline, lastKeptMs: number | undefined) {
  const seenMs = lastCommitSeenMs(baseline);
  return {
    lostAfter: startOfLoss(lastKeptMs, baseline.endLsn > lsn ? seenMs : 0),
    lostUntil: committedLsn <= baseline.endLsn ? format(seenMs) : undefined,
  };
}

/**
 * The start of the period in which the lost commits were made. This is the time of the pageserver's last commit before the lost WAL
 * (`precedingMs`).
 *
 * Undefined if that commit was made after the operator had already seen the lost commits (`seenMs`, 0 if unknown). Such a commit comes from
 * a compute that started later on outdated replicas, so it does not date the loss.
 */
function startOfLoss(precedingMs: number | undefined, seenMs: number): string | undefined {
  return seenMs > 0 && (precedingMs ?? 0) > seenMs ? undefined : format(precedingMs);
}

/** True if the lost commits come after the WAL that the plan keeps. False if they lie earlier, where a compute has overwritten them. */
function losesLastCommits({ replacedBytes, refusal }: RescuePlan): boolean {
  return replacedBytes === 0n || refusal === 'HistoriesJoined';
}

/**
 * Whether to ask the pageserver again for the time of its last commit. That is worthwhile if it reported no commit when the plan was
 * stored, and its position has changed since.
 */
function mayHaveFirstCommit(stored: RescueEntry | undefined, { pageserverLsn }: RescuePlan): boolean {
  const hasMoved = pageserverLsn !== undefined && stored?.pageserverLsn !== formatLsn(pageserverLsn);
  return hasMoved && stored?.times?.lastKept === undefined;
}

/**
 * Whether the only lost commits are those that a compute has overwritten (`fromLsn` to `untilLsn`). If the plan also gives up that
 * compute's own commits, the time of the last lost commit is unknown.
 */
function isAllThatIsLost({ fromLsn, untilLsn }: ReplacedSpan, plan: RescuePlan): boolean {
  return lostBytesOf(plan) === untilLsn - fromLsn;
}

function format(ms = 0): string | undefined {
  return ms > 0 ? new Date(ms).toISOString() : undefined;
}
