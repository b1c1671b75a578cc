import type { TimelineId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import type { Baseline } from '../history/baseline.ts';
import { type Log, relate } from '../history/history.ts';
import { LOST_BRANCHES_MAX } from './branches.ts';
import type { BranchPoint } from '../history/ingested.ts';

// Tracks which branches begin in WAL that was given up ("Branches" in docs/internals/rescue.md). The operator has to store their ids: once
// new WAL has been written past a branch point, nothing in Neon shows that the original WAL was lost.

/** What is stored about the branches that were built on WAL which this timeline has given up. Later rescues do not reset these facts. */
export interface BranchFacts {
  /**
   * The LSN after which the timeline's WAL was given up. Cleared once the operator has got the list of branches from the pageserver, and
   * has added the branches that begin after this LSN to `lost` or `doubted`.
   */
  readonly cutLsn: Lsn | undefined;
  /**
   * Branches that begin in WAL that was given up, and their descendants. Each branch maps to the id of the rescue that gave up that WAL.
   */
  readonly lost: ReadonlyMap<TimelineId, string>;
  /**
   * Branches in doubt: it is unknown whether they begin in the WAL that was given up, or in the WAL that replaced it. Each maps to the id
   * that a person has to put in the annotation `safekeeper.dev/rescue` to keep or retire the branch.
   */
  readonly doubted: ReadonlyMap<TimelineId, string>;
}

export const NO_BRANCH_FACTS: BranchFacts = { cutLsn: undefined, lost: new Map(), doubted: new Map() };

/** Used instead of a rescue's id if the WAL was given up without a rescue. */
export const NO_RESCUE = '000000000000';

export function hasBranchFacts({ cutLsn, lost, doubted }: BranchFacts): boolean {
  return cutLsn !== undefined || lost.size + doubted.size > 0;
}

export function withCut(facts: BranchFacts, lsn: Lsn): BranchFacts {
  return { ...facts, cutLsn: minLsn(facts.cutLsn ?? lsn, lsn) };
}

/**
 * Adds branches to `lost`. `cause` is the id of the rescue that gave up the WAL at their branch points. A branch that is already in `lost`
 * keeps its earlier cause.
 */
export function withLost(facts: BranchFacts, ids: readonly TimelineId[], cause: string): BranchFacts {
  const added = ids.filter((id) => !facts.lost.has(id)).slice(0, LOST_BRANCHES_MAX - facts.lost.size);
  return added.length === 0
    ? facts
    : { ...withoutDoubts(facts, added), lost: new Map([...facts.lost, ...added.map((id) => [id, cause] as const)]) };
}

/**
 * Removes deleted branches from `lost`, unless that list is full. A full list means that all branches are lost, even those that are not
 * listed. Removing an entry would take that meaning away.
 */
export function withoutDeleted(facts: BranchFacts, isDeleted: (id: TimelineId) => boolean): BranchFacts {
  if (facts.lost.size >= LOST_BRANCHES_MAX) return facts;
  return { ...facts, lost: new Map([...facts.lost].filter(([id]) => !isDeleted(id))) };
}

/** Makes an id from the time at which branches are marked as in doubt. A person has to quote that id to keep or retire those branches. */
export function doubtAt(wallTimeMs: number): string {
  return Math.floor(wallTimeMs).toString(16).padStart(NO_RESCUE.length, '0');
}

/**
 * Marks branches as in doubt, which means that a person has to decide whether they are lost. `doubt` is the id that the decision has to
 * quote. A branch that is already in doubt gets this id in place of its earlier one. If too many branches would then be in doubt, the
 * branches in `ids` are stored as lost instead.
 */
export function withDoubts(facts: BranchFacts, ids: readonly TimelineId[], doubt: string): BranchFacts {
  const added = ids.filter((id) => !facts.lost.has(id));
  const doubted = new Map([...facts.doubted, ...added.map((id) => [id, doubt] as const)]);
  return doubted.size < LOST_BRANCHES_MAX ? { ...facts, doubted } : withLost(facts, added, NO_RESCUE);
}

export function withoutDoubts(facts: BranchFacts, ids: readonly TimelineId[]): BranchFacts {
  return { ...facts, doubted: new Map([...facts.doubted].filter(([id]) => !ids.includes(id))) };
}

/**
 * Removes from `lost` the branches that were lost in the rescue with the id `rescue`. This is needed if, for example, the compute has since
 * sent the lost WAL again.
 */
export function withoutLossesOf(facts: BranchFacts, rescue: string): BranchFacts {
  return { ...facts, lost: new Map([...facts.lost].filter(([, cause]) => cause !== rescue)) };
}

/**
 * The id of the rescue that gave up the WAL at which `branch` begins; undefined if the branch is not lost. The facts must be those of the
 * branch's parent. If the list of lost branches is full, every branch counts as lost.
 */
export function causeOfLoss({ lost }: BranchFacts, branch: TimelineId): string | undefined {
  return lost.get(branch) ?? (lost.size >= LOST_BRANCHES_MAX ? NO_RESCUE : undefined);
}

/**
 * The LSN at which the baseline `after` diverges from the earlier baseline `before`, if a compute has replaced known WAL with other WAL in
 * the meantime.
 */
export function replacedFrom(before: Baseline, after: Baseline): Lsn | undefined {
  const { replacedBytes, startLsn } = after;
  if (replacedBytes === undefined) return undefined;
  if (startLsn > before.startLsn && before.startLsn !== INVALID_LSN) return startLsn;
  if (replacedBytes === before.replacedBytes) return undefined;
  if (before.replacedSpan === undefined && after.replacedSpan !== undefined) return after.replacedSpan.fromLsn;
  return maxLsn(INVALID_LSN, (before.endLsn - replacedBytes + (before.replacedBytes ?? 0n)) as Lsn);
}

/**
 * The baseline `before` has two conflicting histories, and ends where they diverge. If that conflict has ended, returns the LSN after which
 * the WAL counts as gone. That is normally the end of `before`: the pageserver can switch between the two histories whenever it crashes, so
 * a branch that begins after that LSN may be built on either.
 *
 * But a third history can end the conflict too, and may have replaced even some of the WAL that the two shared. The result is then the LSN
 * at which the replicas (`logs`) of the third history diverge from that shared WAL.
 */
export function cutAfterConflict(before: Baseline, after: Baseline | undefined, logs: readonly Log[]): Lsn | undefined {
  if (after?.conflict !== undefined) return undefined;
  if (after?.replacedBytes === undefined) return before.endLsn;
  return logs
    .filter((log) => relate(after, log).kind !== 'Other')
    .map((log) => relate(before, log))
    .flatMap(({ kind, sharedLsn }) => (kind === 'Other' ? sharedLsn : []))
    .reduce(minLsn, before.endLsn);
}

/**
 * If the timeline has switched to a history that begins before the previous baseline (`before`), all of that history's WAL may be new.
 * Returns the LSN at which it begins in that case.
 *
 * Say that a compute has created the timeline again at 0/400, the pageserver's position. A crash then takes the pageserver back to 0/100,
 * and another compute creates the timeline again there. The pageserver reads other WAL from 0/100 on. Those replicas look just like old
 * disks with the original WAL, so the result is 0/100 for both.
 *
 * Undefined if the pageserver cannot have gone back: it has not restarted since `before` was read, or a rescue has made it upload its data.
 */
export function startOfEarlierHistory(before: Baseline, after: Baseline, startedMs = Infinity): Lsn | undefined {
  const isUploaded = before.rescue !== undefined && before.replacedBytes === undefined;
  if (after.replacedBytes === undefined || isUploaded || startedMs <= before.readAtMs) return undefined;
  return after.startLsn !== INVALID_LSN && after.startLsn < before.startLsn ? after.startLsn : undefined;
}

/**
 * Checks whether the pageserver may have read another history than the stored one (`known`), without the operator noticing. If so, returns
 * the LSN at which the two diverge.
 *
 * The pageserver could have read the other history from a replica for which all of these hold:
 * - The replica diverges from the baseline before the pageserver's position (`ingestedLsn`).
 * - The replica has no commits after the pageserver's position.
 * - The replica's WAL reaches the pageserver's position, or may have reached it before the replica's disk was rolled back.
 *
 * A replica that now ends before the pageserver's position counts only if two more things hold. Its last term is higher than the
 * baseline's, so a later compute wrote to it. And the pageserver has restarted (at the wall time `startedMs`) since the baseline was last
 * confirmed. Only a restarted pageserver would accept other WAL in place of what it had already read.
 */
export function forkOfPageserver(
  known: Baseline,
  logs: readonly Log[],
  ingestedLsn: Lsn,
  startedMs: number,
): Lsn | undefined {
  const mayHaveGoneBack = ({ lastLogTerm }: Log) => lastLogTerm > known.term && startedMs > known.readAtMs;
  return logs
    .filter((log) => log.commitLsn <= ingestedLsn && (ingestedLsn <= log.flushLsn || mayHaveGoneBack(log)))
    .map((log) => relate(known, log))
    .find(({ kind, sharedLsn }) => kind === 'Other' && sharedLsn !== INVALID_LSN && sharedLsn < ingestedLsn)?.sharedLsn;
}

/**
 * The LSN from which a new compute may have overwritten commits that the replicas had lost. Say that the previous baseline (`before`) knew
 * of commits up to 0/400 that no replica had. If the current baseline (`after`) has a new term that begins at 0/300, the result is 0/300.
 *
 * Undefined unless the pageserver has restarted since the previous baseline was read. Only a restarted pageserver would accept other WAL in
 * place of those commits.
 */
export function electionBeforeOwed(before: Baseline, after: Baseline, startedMs = Infinity): Lsn | undefined {
  const { owedLsn, term, readAtMs } = before;
  if (owedLsn === undefined || startedMs <= readAtMs) return undefined;
  return after.terms.find((each) => each.term > term && each.lsn < owedLsn)?.lsn;
}

/**
 * Checks whether a branch begins after the end of every member's WAL. If so, returns the baseline extended to the furthest branch point;
 * otherwise undefined. A branch can only begin at committed WAL, so such a branch proves that the members have lost commits. If the
 * operator has never seen those commits, the branch point is the only sign of the loss. `branches` must have been listed before `members`
 * were read, or a branch that was created in between would look like a loss.
 */
export function withMissingBranchPoint(
  baseline: Baseline,
  members: readonly ReplicaStatus[],
  branches: readonly BranchPoint[],
): Baseline | undefined {
  const endLsn = members.map(({ flushLsn }) => flushLsn).reduce(maxLsn, INVALID_LSN);
  const pointLsn = branches.map(({ lsn }) => lsn).reduce(maxLsn, INVALID_LSN);
  if (endLsn === INVALID_LSN || pointLsn <= endLsn) return undefined;
  // The WAL up to the branch point is missing. A compute that is streaming will write other WAL in its place, so note the missing WAL as
  // replaced in that case. Extending the baseline would be wrong: it already ends in this compute's term, so the compute's new WAL would be
  // mistaken for the missing WAL.
  const hasGoneOn = members.some(({ compute }) => compute === 'Streaming');
  return hasGoneOn ? { ...baseline, replacedBytes: pointLsn - endLsn } : { ...baseline, endLsn: pointLsn };
}
