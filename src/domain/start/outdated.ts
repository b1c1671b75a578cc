import type { SafekeeperId } from '../ids.ts';
import { formatLsn, INVALID_LSN, maxLsn } from '../lsn.ts';
import { answersOf, type Observation } from '../observation.ts';
import { findContradiction } from '../replicas/by-baseline.ts';
import { type Baseline, withFurtherMembers } from '../history/baseline.ts';
import { hasOverruledCommits } from '../replicas/conflict.ts';
import { beginsLater, hasWal, historyOf, isRelay, type Log, relate, soundEnd } from '../history/history.ts';
import { committedOn, type Positions } from '../replicas/timeline-facts.ts';
import { hasGoneOn, type Seed } from '../rescue/seed.ts';

// Judges the replicas of a stopped safekeeper by the baseline, which is the history that the operator has stored ("One
// history" in docs/internals/histories.md).

/**
 * Checks whether a stopped safekeeper's replica is outdated, and so must not vote. Returns the reason, or undefined if the replica is not
 * outdated. The replica is compared only with what the operator has stored, and peers are not asked. `members` is undefined while the
 * operator does not know the timeline's members. `needsSeeds` says that a rescue with seeds is planned or under way.
 */
export function whyOutdated(
  own: Log,
  id: SafekeeperId,
  { baseline, replicas }: Positions,
  members: readonly SafekeeperId[] | undefined,
  needsSeeds = false,
): string | undefined {
  // An abandoned rescue can leave its relay behind, the temporary replica through which the pageserver has read WAL from remote storage.
  // Keep the relay of a rescue that may still need it. Pods are also restarted for other timelines, so two rescues could otherwise keep
  // removing each other's relays.
  if (isRelay(own) && !needsSeeds) return 'it is a temporary replica that an abandoned rescue has left behind';
  // The pod's copy of the baseline can be out of date: a rescue or a compute may have created the timeline again since the operator last
  // informed this pod. The replica then begins at a later LSN than the baseline. Accept such a replica, because the pageserver reads its
  // history.
  if (baseline === undefined || beginsLater(own, baseline)) return undefined;
  const commitLsn = committedOn(replicas.get(id), baseline) ?? INVALID_LSN;
  // The replica may have commits that conflict with the baseline, but that would lose against the baseline's WAL in an election. Leave such
  // a replica in place, so that the operator can see the conflict. Its vote does no more harm than that of a lagging replica.
  if (own.flushLsn >= commitLsn && hasOverruledCommits(baseline, own)) return undefined;
  // Normally a replica that merely lags may vote. That is unsafe while a rescue keeps one of two conflicting histories, because too few
  // members have the kept history. Two lagging replicas could then elect a compute that lacks part of it, so they count as outdated.
  const isBeingRescued = baseline.replacedBytes !== undefined && baseline.decidedLsn !== undefined;
  if (isBeingRescued && relate(baseline, own).kind === 'Prefix')
    return 'it lacks some of the WAL that a rescue has chosen to keep';
  // `commitLsn` is how far this member had committed WAL when the operator last read it. A replica that ends earlier has lost commits. This
  // matters even after the baseline's end, for example if a rescue has created the replica at a later LSN.
  //
  // There is one exception. If a new history has replaced the old one, `commitLsn` may be a position in the old history. So accept a
  // replica that has all of the new history. A part of it is not enough, because the replica may have been rolled back.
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
  // The rescue may already have given other members new, empty replicas (seeds). Once a compute is elected on them, a new history has
  // begun, even before the compute writes anything. It is then too late to use the sealed replica.
  if (seed !== undefined && answersOf(peers).some(({ status }) => !hasWal(status) && hasGoneOn(status, seed)))
    return false;
  const whole = historyOf({ ...own, commitLsn: own.flushLsn });
  const logs = answersOf(peers).flatMap(({ status }) => (hasWal(status) ? status : []));
  return (seed !== undefined || logs.length > 0) && logs.every((log) => relate(whole, log).kind === 'Prefix');
}
