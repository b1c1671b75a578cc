import { continuityOf } from '../fingerprint.ts';
import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import { type Baseline, baselineFrom, replacedSpanOf } from './baseline.ts';
import { type Log, relate } from './history.ts';
import type { Ingested } from './ingested.ts';

// Keeps track of whether the pageserver has mixed two histories of WAL ("Joined histories" in docs/internals/histories.md).
//
// Say that the pageserver has read up to 0/400, and the replicas are rolled back to 0/300. A new compute then writes different WAL from
// 0/300 on. The pageserver knows no terms, so it does not notice the change. If one of the new records happens to begin exactly at 0/400,
// the pageserver continues with that record. It has then *joined* two histories: it has the old WAL up to 0/400, and the new WAL from there
// on. The database is corrupt.

const SEARCHED_ELECTIONS_MAX = 4;

/**
 * The LSNs at which to search for a join, lowest first. Empty if nothing suggests that the log has replaced another history.
 *
 * Each is an LSN at which the log may diverge from an old history. Say that the replicas were rolled back to 0/300, and a new compute wrote
 * the log from there on. The result is then 0/300, because the pageserver may have read the old history beyond 0/300 before it went on with
 * the log. Comparing only the pageserver's last commit would not reveal that, because that commit matches the log even after a join.
 */
export function possibleJoinsOf(baseline: Baseline | undefined, log: Log, ingested: Ingested): Lsn[] {
  const relation = baseline === undefined ? undefined : relate(baseline, log);
  const forks = [
    ...(baseline === undefined ? [] : storedForksOf(baseline, log)),
    relation?.kind === 'Other' ? relation.sharedLsn : undefined,
    ...unseenForksOf(baseline, log, ingested),
    ...electionsInConflict(baseline, log),
    baseline === undefined || ingested.shortfall === undefined ? undefined : uncheckedTwinOf(baseline, log),
  ];
  const readable = forks.flatMap((lsn) => (lsn === undefined ? [] : maxLsn(lsn, log.timelineStartLsn)));
  return [...new Set(readable)].sort((one, other) => Number(one - other));
}

/**
 * The LSN at which a compute may have overwritten commits that the operator never saw on any replica. The baseline does not include such
 * commits, so comparing the log with the baseline would not reveal their loss.
 *
 * Say that the baseline ends at 0/300, and the pageserver has reached 0/400 while no replica did. Later the log shows a term that begins at
 * 0/300 and is later than the baseline's term. The result is then 0/300, because the compute of that term may have replaced the WAL up to
 * 0/400. That is only a suspicion: the same compute may instead have written the original WAL, while the operator was not watching.
 */
export function unseenForkOf(baseline: Baseline | undefined, log: Log, ingested?: Ingested): Lsn | undefined {
  return unseenForksOf(baseline, log, ingested)[0];
}

/**
 * The LSNs at which computes may have begun to overwrite commits that the operator never saw on any replica, lowest first. Each is the
 * start of one of the log's terms. {@link unseenForkOf} returns only the first of these LSNs, and has an example.
 *
 * The later LSNs matter if the operator has missed several elections, such as an ordinary one and then one on outdated replicas. A search
 * for a join at the ordinary election would find only WAL that both histories share. Each LSN costs one search, so only the first LSN and
 * the latest few are returned.
 */
function unseenForksOf(baseline: Baseline | undefined, log: Log, ingested?: Ingested): Lsn[] {
  const reachedLsn = maxLsn(ingested?.shortfall?.lsn ?? INVALID_LSN, baseline?.owedLsn ?? INVALID_LSN);
  const lastTerm = baseline?.term ?? log.lastLogTerm - 1n;
  const all = (log.termHistory ?? []).flatMap(({ term, lsn }) => (term > lastTerm && lsn < reachedLsn ? lsn : []));
  return all.filter((_lsn, at) => at === 0 || at >= all.length - SEARCHED_ELECTIONS_MAX);
}

/**
 * The LSNs at which computes were elected after the two histories of a conflict diverged. Each of these computes may have begun yet another
 * history after a further rollback. The baseline would not show that, because it does not advance during a conflict. Only the latest few
 * LSNs are returned, because each costs a search.
 */
function electionsInConflict(baseline: Baseline | undefined, { termHistory = [] }: Log): Lsn[] {
  if (baseline?.conflict === undefined) return [];
  return termHistory.flatMap(({ lsn }) => (lsn > baseline.endLsn ? lsn : [])).slice(-SEARCHED_ELECTIONS_MAX);
}

/**
 * If the operator has tried in vain to check the baseline's fingerprint on the log, returns an LSN at which the log may diverge from the
 * baseline. The check fails, for example, if the safekeeper has removed the fingerprinted WAL. The result is the start of the term that
 * wrote that WAL. Rolled-back replicas may have elected a second compute in that same term, and only the fingerprint would have revealed
 * the second compute's WAL.
 */
function uncheckedTwinOf({ fingerprint, terms }: Baseline, { fingerprints }: Log): Lsn | undefined {
  if (fingerprint === undefined || fingerprints === undefined) return undefined;
  return continuityOf(fingerprint, fingerprints) === 'Unknown'
    ? terms.findLast(({ lsn }) => lsn < fingerprint.lsn)?.lsn
    : undefined;
}

/**
 * The LSNs at which the log may diverge from an old history that the log's history has replaced. The baseline has already switched to the
 * log's history, so only its fields about the loss still describe the old history. Two histories always diverge at the start of a term, so
 * the LSNs are looked up in the log's term history.
 */
function storedForksOf({ replacedSpan, replacedBytes, startLsn, joinedLsn }: Baseline, { termHistory = [] }: Log) {
  const replacedLsn = replacedSpan?.fromLsn ?? (replacedBytes === undefined ? undefined : startLsn);
  // Take the start of the log's first term that begins at or after `replacedLsn`. `replacedLsn` itself may be too early: if the lost
  // commits lay after the baseline's end, `replacedSpan` begins before the LSN at which the histories diverge.
  const electedLsn = termHistory.find(({ lsn }) => replacedLsn !== undefined && lsn >= replacedLsn)?.lsn;
  // The term that begins at `electedLsn` may come from an ordinary election that the operator has missed. The histories then diverge only
  // at a later term. So also take the first few terms that begin at or after the old baseline's end.
  const unseenFromLsn = replacedSpan?.untilLsn ?? replacedLsn;
  const unseen = termHistory.flatMap(({ lsn }) => (unseenFromLsn !== undefined && lsn >= unseenFromLsn ? lsn : []));
  // `joinedLsn` is either the LSN at which the histories diverge, or the end of a later commit of the old history. To cover the second
  // case, also take the start of the log's last term before `joinedLsn`.
  const beforeJoinLsn = termHistory.findLast(({ lsn }) => joinedLsn !== undefined && lsn < joinedLsn)?.lsn;
  return [electedLsn ?? replacedLsn, ...unseen.slice(0, SEARCHED_ELECTIONS_MAX), beforeJoinLsn, joinedLsn];
}

/**
 * Returns `next`, the baseline that is about to replace the stored one (`before`), with an up-to-date `joinedLsn`. The field is set when
 * the comparison with a replica shows a join, and stays set even if that replica is lost later. But a crash can take the pageserver back to
 * before the join, so the field is cleared in two cases:
 * - The pageserver's position is at or before `joinedLsn`.
 * - The comparison with a replica that begins at or before `joinedLsn` shows that the pageserver has one history. This holds even if
 *   another replica shows a join, because damaged WAL on a replica can look like a join, but never like one history. With several shards,
 *   such a comparison does not clear a stored join. Only the first shard is compared, and a crash may have undone the join on that shard
 *   alone.
 */
export function withJoin(
  {
    baseline: before,
    ingested,
  }: { readonly baseline?: Baseline | undefined; readonly ingested?: Ingested | undefined },
  next: Baseline | undefined,
  logs: readonly Log[],
): Baseline | undefined {
  const isRefuted = (joinedLsn = INVALID_LSN) =>
    logs.some((log) => log.sharedCommit?.join?.kind === 'OneHistory' && log.timelineStartLsn <= joinedLsn);
  for (const log of logs) {
    const { join } = log.sharedCommit ?? {};
    if (join?.kind !== 'Joined' || isRefuted(join.lsn)) continue;
    const known = next ?? baselineFrom(log, 0);
    // The replicas lack the old history's commits after `join.forkLsn`, so note those commits as lost, unless a loss or a conflict is
    // already noted. The commits stay lost even if a crash of the pageserver undoes the join.
    const isNews = (known.replacedBytes ?? known.conflict) === undefined && join.lsn > join.forkLsn;
    const replacedBytes = maxLsn(join.lsn, known.owedLsn ?? INVALID_LSN) - join.forkLsn;
    const replacedSpan = replacedSpanOf(known, join.forkLsn);
    return withJoinedLsn(isNews ? { ...known, replacedBytes, replacedSpan } : known, join.lsn);
  }
  const hasGoneBack = ingested !== undefined && ingested.highestLsn <= (before?.joinedLsn ?? INVALID_LSN);
  const isUndone = hasGoneBack || (ingested?.isSharded === false && isRefuted(before?.joinedLsn));
  return withJoinedLsn(next, isUndone ? undefined : before?.joinedLsn);
}

function withJoinedLsn(baseline: Baseline | undefined, joinedLsn: Lsn | undefined): Baseline | undefined {
  return baseline === undefined || baseline.joinedLsn === joinedLsn ? baseline : { ...baseline, joinedLsn };
}
