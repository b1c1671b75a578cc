import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import { type Baseline, baselineFrom } from './baseline.ts';
import { type Log, relate } from './history.ts';
import type { Ingested } from './ingested.ts';

// A pageserver knows no terms, and reads on in any WAL in which a record begins at its position. If that WAL has another history, the
// pageserver *joins* two histories: it has the old WAL up to that position and the new WAL after it. The database is then corrupt
// ("Joined histories" in docs/internals/histories.md).

/**
 * The LSNs at which this log may have left a history of which the pageserver already had more, lowest first. The pageserver's last commit
 * cannot show whether it has joined two histories there. Empty for a log that has only continued what was known.
 */
export function possibleJoinsOf(baseline: Baseline | undefined, log: Log, ingested: Ingested): Lsn[] {
  const relation = baseline === undefined ? undefined : relate(baseline, log);
  const replacedLsn = baseline?.replacedBytes === undefined ? undefined : baseline.startLsn;
  // The baseline may lack the last commits of the old history. A term that begins before the pageserver's earlier position shows them.
  const reachedLsn = maxLsn(ingested.shortfall?.lsn ?? INVALID_LSN, baseline?.owedLsn ?? INVALID_LSN);
  const lastTerm = baseline?.term ?? log.lastLogTerm - 1n;
  const forks = [
    baseline?.replacedSpan?.fromLsn ?? replacedLsn,
    relation?.kind === 'Other' ? relation.sharedLsn : undefined,
    log.termHistory?.find(({ term, lsn }) => term > lastTerm && lsn < reachedLsn)?.lsn,
  ];
  const readable = forks.flatMap((lsn) => (lsn === undefined ? [] : maxLsn(lsn, log.timelineStartLsn)));
  return [...new Set(readable)].sort((one, other) => Number(one - other));
}

/**
 * Updates `joinedLsn` in `next`, the baseline that follows the stored one. The field outlasts the replicas that have shown the join. But a
 * crash can take the pageserver back to before the join. So the field goes if the pageserver's position is no later than `joinedLsn`, or if
 * a replica proves that the pageserver has one history. That proof wins over another replica that shows a join, because damaged WAL can
 * look like a join, but never like one history.
 */
export function withJoin(
  {
    baseline: before,
    ingested,
  }: { readonly baseline?: Baseline | undefined; readonly ingested?: Ingested | undefined },
  next: Baseline | undefined,
  logs: readonly Log[],
): Baseline | undefined {
  const joins = logs.flatMap(({ sharedCommit }) => sharedCommit?.join ?? []);
  if (joins.some(({ kind }) => kind === 'OneHistory')) return withJoinedLsn(next, undefined);
  for (const log of logs) {
    const { join } = log.sharedCommit ?? {};
    if (join?.kind !== 'Joined') continue;
    const known = next ?? baselineFrom(log, 0);
    // The replicas lack the old commits that the pageserver has. That loss stays if a crash undoes the join.
    const isNews = (known.replacedBytes ?? known.conflict) === undefined && join.lsn > join.forkLsn;
    return withJoinedLsn(isNews ? { ...known, replacedBytes: join.lsn - join.forkLsn } : known, join.lsn);
  }
  const hasGoneBack = ingested !== undefined && ingested.highestLsn <= (before?.joinedLsn ?? INVALID_LSN);
  return withJoinedLsn(next, hasGoneBack ? undefined : before?.joinedLsn);
}

function withJoinedLsn(baseline: Baseline | undefined, joinedLsn: Lsn | undefined): Baseline | undefined {
  return baseline === undefined || baseline.joinedLsn === joinedLsn ? baseline : { ...baseline, joinedLsn };
}
