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
 * The LSNs at which a replica's WAL (`log`) may diverge from an older history, lowest first. At each of them, the caller checks whether the
 * pageserver has *joined* the two, that is, has read first the older history and then the replica's. Empty if nothing suggests an older
 * history.
 *
 * Say that the replicas were rolled back to 0/300, and a new compute wrote from there on. The result is then 0/300, because the pageserver
 * may have read old WAL after 0/300 before it went on with the new WAL. Comparing only the pageserver's last commit would not reveal that,
 * because the last commit comes from the new WAL in either case.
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
 * The LSNs at which newly elected computes may have begun to overwrite commits that the operator never saw on any replica, lowest first.
 * {@link unseenForkOf} has an example.
 *
 * There are several LSNs if the operator has missed several elections. Say that an ordinary election at 0/300 was followed by one on
 * outdated replicas at 0/380. The old and the new WAL differ only from 0/380 on, so a check at 0/300 alone would find nothing. Each LSN
 * costs one search of the pageserver's commits, so only the first LSN and the latest few are returned.
 */
function unseenForksOf(baseline: Baseline | undefined, log: Log, ingested?: Ingested): Lsn[] {
  const reachedLsn = maxLsn(ingested?.shortfall?.lsn ?? INVALID_LSN, baseline?.owedLsn ?? INVALID_LSN);
  const lastTerm = baseline?.term ?? log.lastLogTerm - 1n;
  const all = (log.termHistory ?? []).flatMap(({ term, lsn }) => (term > lastTerm && lsn < reachedLsn ? lsn : []));
  return all.filter((_lsn, at) => at === 0 || at >= all.length - SEARCHED_ELECTIONS_MAX);
}

/**
 * While replicas have two conflicting histories, returns the LSNs at which computes were elected after the two diverged. The disks may have
 * been rolled back again before any of these elections, so a third history may begin there. The baseline would not show a third history,
 * because the operator does not advance it during a conflict. Only the latest few LSNs are returned, because each costs one search of the
 * pageserver's commits.
 */
function electionsInConflict(baseline: Baseline | undefined, { termHistory = [] }: Log): Lsn[] {
  if (baseline?.conflict === undefined) return [];
  return termHistory.flatMap(({ lsn }) => (lsn > baseline.endLsn ? lsn : [])).slice(-SEARCHED_ELECTIONS_MAX);
}

/**
 * Returns the LSN at which a replica (`log`) may diverge from the baseline, if the check of the baseline's fingerprint on that replica had
 * no result. The check has no result if, for example, the safekeeper has removed the WAL that the fingerprint covers.
 *
 * Say that term 5 wrote that WAL, and began at 0/300. The result is then 0/300. Rolled-back replicas may have elected a second compute in
 * term 5, and only the fingerprint could have told its WAL from the first compute's.
 */
function uncheckedTwinOf({ fingerprint, terms }: Baseline, { fingerprints }: Log): Lsn | undefined {
  if (fingerprint === undefined || fingerprints === undefined) return undefined;
  return continuityOf(fingerprint, fingerprints) === 'Unknown'
    ? terms.findLast(({ lsn }) => lsn < fingerprint.lsn)?.lsn
    : undefined;
}

/**
 * The LSNs at which a replica's history may diverge from an older history that it has replaced. The two cannot be compared directly,
 * because the baseline already describes the new history. So the LSNs are estimated from what the baseline has noted about the loss. Two
 * histories always diverge where a term begins, so the candidates come from the replica's term history.
 */
function storedForksOf({ replacedSpan, replacedBytes, startLsn, joinedLsn }: Baseline, { termHistory = [] }: Log) {
  const replacedLsn = replacedSpan?.fromLsn ?? (replacedBytes === undefined ? undefined : startLsn);
  // `replacedLsn` is where the lost commits are noted to begin, but the old and the new history may diverge later. That happens if the lost
  // commits lay after the end of the old baseline. Histories diverge where a term begins, so take the start of the replica's first term at
  // or after `replacedLsn`.
  const electedLsn = termHistory.find(({ lsn }) => replacedLsn !== undefined && lsn >= replacedLsn)?.lsn;
  // The election at `electedLsn` may have been an ordinary one, which lost no WAL, and which the operator has merely missed. The old and
  // the new history then diverge at a later election. So also take the first few elections at or after the end of the old baseline.
  const unseenFromLsn = replacedSpan?.untilLsn ?? replacedLsn;
  const unseen = termHistory.flatMap(({ lsn }) => (unseenFromLsn !== undefined && lsn >= unseenFromLsn ? lsn : []));
  // If an earlier search found that the pageserver has mixed two histories, it has stored `joinedLsn`. That is not always the LSN at which
  // the two diverge: it may be the end of a later commit of the old history. So also take the start of the replica's last term before
  // `joinedLsn`.
  const beforeJoinLsn = termHistory.findLast(({ lsn }) => joinedLsn !== undefined && lsn < joinedLsn)?.lsn;
  return [electedLsn ?? replacedLsn, ...unseen.slice(0, SEARCHED_ELECTIONS_MAX), beforeJoinLsn, joinedLsn];
}

/**
 * Updates `joinedLsn` in `next`, the baseline that is about to replace the stored one (`before`). The field says that the pageserver has
 * *joined* two histories: it has appended WAL of a new history to WAL of an old one.
 *
 * The field is set when a comparison of the pageserver with a replica shows a join. It stays set even if that replica is lost later. But a
 * crash can take the pageserver back to before the join, so the field is cleared in two cases:
 * - The pageserver's position is at or before `joinedLsn`.
 * - A comparison shows that the pageserver has one history, and the compared replica begins at or before `joinedLsn`. This result outweighs
 *   another replica that shows a join, because damage on a replica can look like a join, but never like one history.
 *
 * With several shards, the second case does not clear a stored `joinedLsn`. Only the first shard is compared, and the other shards may
 * still have the join.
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
