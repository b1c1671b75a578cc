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
 * Returns the LSN from which a new compute may have overwritten commits that only the pageserver had. The baseline does not include such
 * commits, so comparing a replica (`log`) with the baseline would not reveal their loss.
 *
 * Say that the pageserver was at 0/400 while the baseline and all replicas ended at 0/300. Later a replica shows a new term that begins at
 * 0/300. The result is then 0/300. It is only a suspicion: that term may have written the pageserver's WAL in the first place, while the
 * operator was not watching.
 */
export function unseenForkOf(baseline: Baseline | undefined, log: Log, ingested?: Ingested): Lsn | undefined {
  return unseenForksOf(baseline, log, ingested)[0];
}

/**
 * Like {@link unseenForkOf}, but returns several suspect LSNs, lowest first. Each is the start of a term whose election the operator
 * missed. Any of these elections may have been held on outdated replicas, so checking only the first is not enough.
 *
 * Each LSN costs one search of the pageserver's commits, so only the first and the latest few are returned.
 */
function unseenForksOf(baseline: Baseline | undefined, log: Log, ingested?: Ingested): Lsn[] {
  const reachedLsn = maxLsn(ingested?.shortfall?.lsn ?? INVALID_LSN, baseline?.owedLsn ?? INVALID_LSN);
  const lastTerm = baseline?.term ?? log.lastLogTerm - 1n;
  const all = (log.termHistory ?? []).flatMap(({ term, lsn }) => (term > lastTerm && lsn < reachedLsn ? lsn : []));
  return all.filter((_lsn, at) => at === 0 || at >= all.length - SEARCHED_ELECTIONS_MAX);
}

/**
 * Returns the LSNs at which a third history may begin while the replicas already have two conflicting ones. The operator does not advance
 * the baseline during a conflict, so the baseline would not show that the disks were rolled back once more. Every election since the two
 * histories diverged is therefore suspect. Only the latest few are returned, because each costs one search of the pageserver's commits.
 */
function electionsInConflict(baseline: Baseline | undefined, { termHistory = [] }: Log): Lsn[] {
  if (baseline?.conflict === undefined) return [];
  return termHistory.flatMap(({ lsn }) => (lsn > baseline.endLsn ? lsn : [])).slice(-SEARCHED_ELECTIONS_MAX);
}

/**
 * A replica (`log`) may differ from the baseline although both have the same terms, because rolled-back replicas can elect two computes in
 * one term. Normally the baseline's fingerprint reveals that, but the safekeeper may already have removed the fingerprinted WAL.
 *
 * If the fingerprint could not be checked, this function returns the LSN at which the two may diverge: the start of the term that wrote the
 * fingerprinted WAL.
 */
function uncheckedTwinOf({ fingerprint, terms }: Baseline, { fingerprints }: Log): Lsn | undefined {
  if (fingerprint === undefined || fingerprints === undefined) return undefined;
  return continuityOf(fingerprint, fingerprints) === 'Unknown'
    ? terms.findLast(({ lsn }) => lsn < fingerprint.lsn)?.lsn
    : undefined;
}

/**
 * Returns the LSNs at which the current history may diverge from the older history that it has replaced. These are guesses: the two
 * histories cannot be compared, because the baseline now describes only the new history. But the baseline says roughly where commits were
 * lost, and histories diverge only where a term begins. So most guesses are the starts of terms near that loss.
 */
function storedForksOf({ replacedSpan, replacedBytes, startLsn, joinedLsn }: Baseline, { termHistory = [] }: Log) {
  const replacedLsn = replacedSpan?.fromLsn ?? (replacedBytes === undefined ? undefined : startLsn);
  // The noted loss begins at `replacedLsn`, but the histories may diverge later: they may share WAL that the old baseline did not cover
  // yet. They can diverge only where a term begins, so take the first term that begins at or after `replacedLsn`.
  const electedLsn = termHistory.find(({ lsn }) => replacedLsn !== undefined && lsn >= replacedLsn)?.lsn;
  // Several computes may have been elected since the operator last saw the old history, and any of them may have begun the new one. So also
  // try the first few terms that begin at or after the last known commit of the old history.
  const unseenFromLsn = replacedSpan?.untilLsn ?? replacedLsn;
  const unseen = termHistory.flatMap(({ lsn }) => (unseenFromLsn !== undefined && lsn >= unseenFromLsn ? lsn : []));
  // If a join is already known, the histories may have diverged some commits before `joinedLsn`. So also try the start of the last term
  // before that LSN.
  const beforeJoinLsn = termHistory.findLast(({ lsn }) => joinedLsn !== undefined && lsn < joinedLsn)?.lsn;
  return [electedLsn ?? replacedLsn, ...unseen.slice(0, SEARCHED_ELECTIONS_MAX), beforeJoinLsn, joinedLsn];
}

/**
 * Notes in the new baseline (`next`) whether the pageserver has mixed WAL of two histories (a *join*).
 *
 * `joinedLsn` is set when comparing the pageserver with a replica shows a join. It stays set even if that replica is lost later. But a
 * crash of the pageserver can undo the join, so the field is cleared in two cases:
 * - The pageserver is back at or before `joinedLsn`.
 * - A replica that reaches back to `joinedLsn` is compared, and shows no join. This counts only in a tenant with one shard, because only
 *   the first shard can be compared.
 *
 * If one replica shows a join and another disproves it, there is no join. Damage on a replica can look like a join, but cannot hide one.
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
    // A join also means a loss: the pageserver has read old commits after `join.forkLsn`, which the replicas lack. Those commits stay lost
    // even if a crash of the pageserver undoes the join. Note the loss, unless the baseline already has a loss or a conflict.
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
