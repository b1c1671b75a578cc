import type { SafekeeperId } from '../ids.ts';
import { formatLsn, INVALID_LSN, maxLsn } from '../lsn.ts';
import { answersOf, type Observation } from '../observation.ts';
import { findContradiction } from '../replicas/by-baseline.ts';
import { type Baseline, withFurtherMembers } from '../history/baseline.ts';
import { hasOverruledCommits } from '../replicas/conflict.ts';
import { beginsLater, hasWal, historyOf, type Log, relate, soundEnd } from '../history/history.ts';
import { committedOn, type Positions } from '../replicas/timeline-facts.ts';
import { hasGoneOn, type Seed } from '../rescue/seed.ts';

// Judges the replicas of a stopped safekeeper by the baseline, which is the history that the operator has stored ("One
// history" in docs/internals/histories.md).

/**
 * Checks whether a stopped safekeeper's replica is outdated, and so must not vote. Returns the reason, or undefined if the replica is not
 * outdated. The replica is compared only with what the operator has stored, and peers are not asked. `members` is undefined while the
 * operator does not know the timeline's members.
 */
export function whyOutdated(
  own: Log,
  id: SafekeeperId,
  { baseline, replicas }: Positions,
  members: readonly SafekeeperId[] | undefined,
): string | undefined {
  // If the replica's WAL begins later than the stored history (`baseline`), it is the stored history that is out of date, so ignore it. A
  // rescue or a compute has created the timeline again since the operator last informed this pod, and the pageserver reads the new history.
  if (baseline === undefined || beginsLater(own, baseline)) return undefined;
  const commitLsn = committedOn(replicas.get(id), baseline) ?? INVALID_LSN;
  // Do not report a replica whose commits conflict with the stored history (`baseline`), provided that the stored history prevails by
  // Neon's rules. The replica's vote then does no more harm than that of a lagging replica. And the replica has to stay in place, so that
  // the operator sees the conflict.
  if (own.flushLsn >= commitLsn && hasOverruledCommits(baseline, own)) return undefined;
  // During a rescue, even a replica that merely lags must not vote. Too few members have the history that the rescue keeps, so two lagging
  // replicas could elect a compute that lacks part of that history.
  const isBeingRescued = baseline.replacedBytes !== undefined && baseline.decidedLsn !== undefined;
  if (isBeingRescued && relate(baseline, own).kind === 'Prefix')
    return 'it lacks some of the WAL that a rescue has chosen to keep';
  // The replica has lost commits if it ends before `commitLsn`, the commit position that the operator has stored for this member. That
  // position can lie after the baseline's end, for example if a rescue has created the replica at a later LSN.
  //
  // If a new history has replaced the old one, `commitLsn` may still refer to the old history. So accept a replica that has all of the new
  // history. A replica with only a part of it may have been rolled back, and gets no such exception.
  const hasNewHistory =
    baseline.replacedBytes !== undefined && baseline.conflict === undefined && own.flushLsn >= baseline.endLsn;
  const hasLost = own.flushLsn < commitLsn && !hasNewHistory;
  return (
    findContradiction(withFurtherMembers(baseline, members ?? [...replicas.keys()], [id]), own) ??
    (hasLost
      ? `its WAL ends at ${formatLsn(own.flushLsn)}, though it had committed WAL up to ${formatLsn(commitLsn)}`
      : undefined)
  );
}

/**
 * Whether a replica that `restore` has sealed as outdated is now the best replica left, after a person has accepted that commits are lost.
 * Two conditions must hold:
 * - The sealed replica has more of the stored history (`baseline`) than every peer, and ends after the LSN at which the rescue's new, empty
 *   replica (`seed`) would begin.
 * - No peer has gone on with another history.
 */
export function hasMoreThanIsLeft(own: Log, baseline: Baseline, seed: Seed | undefined, peers: Observation): boolean {
  if (!hasWal(own) || soundEnd(baseline, own) < own.flushLsn || own.lastLogTerm === seed?.foreignTerm) return false;
  if (own.flushLsn <= maxLsn(seed?.lsn ?? INVALID_LSN, seed?.relayUntilLsn ?? INVALID_LSN)) return false;
  // If a compute was elected on the empty replicas that the rescue has created, a new history has begun, even if that compute has written
  // nothing yet. The sealed replica then no longer counts as the best one.
  if (seed !== undefined && answersOf(peers).some(({ status }) => !hasWal(status) && hasGoneOn(status, seed)))
    return false;
  const whole = historyOf({ ...own, commitLsn: own.flushLsn });
  const logs = answersOf(peers).flatMap(({ status }) => (hasWal(status) ? status : []));
  return (seed !== undefined || logs.length > 0) && logs.every((log) => relate(whole, log).kind === 'Prefix');
}
