import type { TimelineId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import type { Baseline } from '../history/record.ts';
import { type Log, relate } from '../history/history.ts';
import { LOST_BRANCHES_MAX } from './branches.ts';
import type { BranchPoint } from '../history/ingested.ts';

// Which branches begin in WAL that was given up ("Branches" in docs/internals/rescue.md). The operator has to store that: once
// another history has passed a branch point, nothing in Neon shows the loss.

/** What is stored about the branches that were built on WAL which this timeline has given up. Later rescues do not reset these facts. */
export interface BranchFacts {
  /**
   * The timeline's WAL after this position was given up. Cleared once the pageserver has listed the timeline's
   * branches.
   */
  readonly cutLsn: Lsn | undefined;
  /**
   * Branches that begin in WAL that was given up, and their descendants. Each has the id of the rescue that gave up
   * that WAL.
   */
  readonly lost: ReadonlyMap<TimelineId, string>;
  /**
   * Branches that may belong to the old or the new history. Each has the id that a person's decision about it has to
   * name.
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

/** Adds lost branches. A branch that is lost already keeps its first cause. */
export function withLost(facts: BranchFacts, ids: readonly TimelineId[], cause: string): BranchFacts {
  const added = ids.filter((id) => !facts.lost.has(id)).slice(0, LOST_BRANCHES_MAX - facts.lost.size);
  return added.length === 0
    ? facts
    : { ...withoutDoubts(facts, added), lost: new Map([...facts.lost, ...added.map((id) => [id, cause] as const)]) };
}

/**
 * Removes deleted branches from the lost ones. A list that has reached its maximum length is not shortened, because it
 * then means that all branches are lost, also those that it does not name.
 */
export function withoutDeleted(facts: BranchFacts, isDeleted: (id: TimelineId) => boolean): BranchFacts {
  if (facts.lost.size >= LOST_BRANCHES_MAX) return facts;
  return { ...facts, lost: new Map([...facts.lost].filter(([id]) => !isDeleted(id))) };
}

/** Makes the id for branches that come into doubt at this time. A person's decision has to name that id. */
export function doubtAt(wallTimeMs: number): string {
  return Math.floor(wallTimeMs).toString(16).padStart(NO_RESCUE.length, '0');
}

/**
 * Marks branches as in doubt, replacing any earlier doubt about them. If there are too many to store, they count as
 * lost.
 */
export function withDoubts(facts: BranchFacts, ids: readonly TimelineId[], doubt: string): BranchFacts {
  const added = ids.filter((id) => !facts.lost.has(id));
  const doubted = new Map([...facts.doubted, ...added.map((id) => [id, doubt] as const)]);
  return doubted.size < LOST_BRANCHES_MAX ? { ...facts, doubted } : withLost(facts, added, NO_RESCUE);
}

export function withoutDoubts(facts: BranchFacts, ids: readonly TimelineId[]): BranchFacts {
  return { ...facts, doubted: new Map([...facts.doubted].filter(([id]) => !ids.includes(id))) };
}

/** The facts after the old compute has sent the WAL that this rescue had given up. */
export function withoutLossesOf(facts: BranchFacts, rescue: string): BranchFacts {
  return { ...facts, lost: new Map([...facts.lost].filter(([, cause]) => cause !== rescue)) };
}

/**
 * The id of the rescue that gave up this direct branch's starting point, if any. If the list of lost branches is full,
 * every branch counts as lost.
 */
export function causeOfLoss({ lost }: BranchFacts, branch: TimelineId): string | undefined {
  return lost.get(branch) ?? (lost.size >= LOST_BRANCHES_MAX ? NO_RESCUE : undefined);
}

/** The LSN at which `after` diverges from `before`, if Neon went on with another history between the two baselines. */
export function replacedFrom(before: Baseline, after: Baseline): Lsn | undefined {
  const { replacedBytes, startLsn } = after;
  if (replacedBytes === undefined) return undefined;
  if (startLsn > before.startLsn && before.startLsn !== INVALID_LSN) return startLsn;
  if (replacedBytes === before.replacedBytes) return undefined;
  return maxLsn(INVALID_LSN, (before.endLsn - replacedBytes + (before.replacedBytes ?? 0n)) as Lsn);
}

/**
 * The LSN at which a log diverges from the baseline, if the pageserver may have read that log without the operator
 * noticing. There are two signs of that. The pageserver stands at the log's end. Or it has restarted since the baseline
 * was read, and is ahead of a log with a later term: the disks of that later history may have gone back in time too.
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
 * The LSN of the first election that no operator has seen, and whose term begins before `owedLsn`. That election may have been
 * held on old disks, and a pageserver that has restarted accepts the WAL of either history.
 */
export function electionBeforeOwed(before: Baseline, after: Baseline, startedMs = Infinity): Lsn | undefined {
  const { owedLsn, term, readAtMs } = before;
  if (owedLsn === undefined || startedMs <= readAtMs) return undefined;
  return after.terms.find((each) => each.term > term && each.lsn < owedLsn)?.lsn;
}

/**
 * Adds the furthest branch point to the baseline if no member reaches it; otherwise undefined. WAL up to a branch point was
 * committed. If the disks were rolled back to a moment after the operator's last read, only such a branch point shows the loss.
 * The caller must list the branches before it reads the members.
 */
export function withMissingBranchPoint(
  baseline: Baseline,
  members: readonly ReplicaStatus[],
  branches: readonly BranchPoint[],
): Baseline | undefined {
  const endLsn = members.map(({ flushLsn }) => flushLsn).reduce(maxLsn, INVALID_LSN);
  const pointLsn = branches.map(({ lsn }) => lsn).reduce(maxLsn, INVALID_LSN);
  if (endLsn === INVALID_LSN || pointLsn <= endLsn) return undefined;
  // If a compute is streaming, count the missing WAL as replaced. The baseline already has that compute's term, so its
  // new WAL would otherwise be mistaken for the missing WAL.
  const hasGoneOn = members.some(({ compute }) => compute === 'Streaming');
  return hasGoneOn ? { ...baseline, replacedBytes: pointLsn - endLsn } : { ...baseline, endLsn: pointLsn };
}
