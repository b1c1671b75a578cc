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
  // Reuse the times in the status only if they belong to this plan. Comparing the ids is not enough: the status may still show an abandoned
  // rescue from an earlier loss, and that rescue can have the same id.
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
  // A compute has overwritten some commits with different WAL. To date that loss, ask the pageserver for the time of the last commit before
  // the overwritten range. The old and the new WAL are the same up to there, so it does not matter which one the pageserver has read.
  const shared = await read(span.fromLsn, limits.fingerprintTimeoutMs);
  return { ...times, ...timesOfReplacedCommits(plan, span, shared?.lastCommitMs) };
}

/**
 * For commits that a compute has overwritten with different WAL, returns the period in which they were made. `lastSharedMs` is the time of
 * the last commit before the overwritten range.
 */
function timesOfReplacedCommits(plan: RescuePlan, span: ReplacedSpan, lastSharedMs: number | undefined) {
  return {
    lostAfter: startOfLoss(lastSharedMs, span.untilLsn > span.fromLsn ? span.untilMs : 0),
    lostUntil: isAllThatIsLost(span, plan) ? format(span.untilMs) : undefined,
  };
}

/** For a plan that gives up the newest commits, returns the period in which those commits were made. */
function timesOfLastCommits({ lsn, committedLsn }: RescuePlan, baseline: Baseline, lastKeptMs: number | undefined) {
  const seenMs = lastCommitSeenMs(baseline);
  return {
    lostAfter: startOfLoss(lastKeptMs, baseline.endLsn > lsn ? seenMs : 0),
    lostUntil: committedLsn <= baseline.endLsn ? format(seenMs) : undefined,
  };
}

/**
 * The time after which the lost commits were made. Normally that is the time of the pageserver's last commit before the lost WAL
 * (`precedingMs`).
 *
 * But that commit may be newer than the lost ones, if it comes from a compute that started later on outdated replicas. So the result is
 * undefined if it was made after the operator had already seen the lost commits (`seenMs`, 0 if unknown).
 */
function startOfLoss(precedingMs: number | undefined, seenMs: number): string | undefined {
  return seenMs > 0 && (precedingMs ?? 0) > seenMs ? undefined : format(precedingMs);
}

/** Whether the lost commits come after the WAL that the plan keeps. The alternative is that a compute has overwritten earlier commits. */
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
 * A compute has overwritten the commits from `fromLsn` to `untilLsn`. Returns true if the plan loses nothing else. If the plan also gives
 * up what that compute has written, the operator cannot tell when the last lost commit was made.
 */
function isAllThatIsLost({ fromLsn, untilLsn }: ReplacedSpan, plan: RescuePlan): boolean {
  return lostBytesOf(plan) === untilLsn - fromLsn;
}

function format(ms = 0): string | undefined {
  return ms > 0 ? new Date(ms).toISOString() : undefined;
}
