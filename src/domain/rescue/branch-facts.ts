import type { TimelineId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import type { Baseline } from '../history/record.ts';
import { type Log, relate } from '../history/history.ts';
import { LOST_BRANCHES_MAX } from './branches.ts';
import type { BranchPoint } from '../history/ingested.ts';

// "Branches" in docs/internals/rescue.md. Once another history has passed a branch point, nothing in Neon shows the loss.

/** The part of a timeline's record that says what was built on WAL that is given up. No later decision resets it. */
export interface BranchFacts {
  /** The WAL behind this position was given up, and the pageserver has not listed the branches since. */
  readonly cutLsn: Lsn | undefined;
  /** Branches of such WAL and their descendants, each with the id of the rescue that has cut it off. */
  readonly lost: ReadonlyMap<TimelineId, string>;
  /** Those that may as well be of the new history, each with the id that a person's decision has to name. */
  readonly doubted: ReadonlyMap<TimelineId, string>;
}

export const NO_BRANCH_FACTS: BranchFacts = { cutLsn: undefined, lost: new Map(), doubted: new Map() };

/** In place of a rescue's id, where the WAL was given up in another way. */
export const NO_RESCUE = '000000000000';

export function hasBranchFacts({ cutLsn, lost, doubted }: BranchFacts): boolean {
  return cutLsn !== undefined || lost.size + doubted.size > 0;
}

export function withCut(facts: BranchFacts, lsn: Lsn): BranchFacts {
  return { ...facts, cutLsn: minLsn(facts.cutLsn ?? lsn, lsn) };
}

/** A branch keeps its first cause. */
export function withLost(facts: BranchFacts, ids: readonly TimelineId[], cause: string): BranchFacts {
  const added = ids.filter((id) => !facts.lost.has(id)).slice(0, LOST_BRANCHES_MAX - facts.lost.size);
  return added.length === 0
    ? facts
    : { ...withoutDoubts(facts, added), lost: new Map([...facts.lost, ...added.map((id) => [id, cause] as const)]) };
}

/** A full list stays as it is, because it stands for branches that it does not name. */
export function withoutDeleted(facts: BranchFacts, isDeleted: (id: TimelineId) => boolean): BranchFacts {
  if (facts.lost.size >= LOST_BRANCHES_MAX) return facts;
  return { ...facts, lost: new Map([...facts.lost].filter(([id]) => !isDeleted(id))) };
}

/** The id of a doubt that arises now. */
export function doubtAt(wallTimeMs: number): string {
  return Math.floor(wallTimeMs).toString(16).padStart(NO_RESCUE.length, '0');
}

/** A later doubt replaces an earlier one. More than can be stored count as lost. */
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

/** For a direct branch. A full list stands for all branches. */
export function causeOfLoss({ lost }: BranchFacts, branch: TimelineId): string | undefined {
  return lost.get(branch) ?? (lost.size >= LOST_BRANCHES_MAX ? NO_RESCUE : undefined);
}

/** Where the record has left its history between two reads, because Neon has gone on with another. */
export function replacedFrom(before: Baseline, after: Baseline): Lsn | undefined {
  const { replacedBytes, startLsn } = after;
  if (replacedBytes === undefined) return undefined;
  if (startLsn > before.startLsn && before.startLsn !== INVALID_LSN) return startLsn;
  if (replacedBytes === before.replacedBytes) return undefined;
  return maxLsn(INVALID_LSN, (before.endLsn - replacedBytes + (before.replacedBytes ?? 0n)) as Lsn);
}

/**
 * Where a log has left the record, if the pageserver may have taken it unseen. It stands at the log's end then. Or it has restarted
 * since the record was read, and is ahead: the disks of a later history can go back too.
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
 * The first unseen election before a commit that was owed. It may have been held on old disks,
 * and a pageserver that has restarted takes the WAL of either history.
 */
export function electionBeforeOwed(before: Baseline, after: Baseline, startedMs = Infinity): Lsn | undefined {
  const { owedLsn, term, readAtMs } = before;
  if (owedLsn === undefined || startedMs <= readAtMs) return undefined;
  return after.terms.find((each) => each.term > term && each.lsn < owedLsn)?.lsn;
}

/**
 * A branch point was committed. Returns the record with the furthest one, if no member reaches that: nothing else shows a
 * rollback to after the operator's last read. The branches must have been listed before the members were read.
 */
export function withMissingBranchPoint(
  baseline: Baseline,
  members: readonly ReplicaStatus[],
  branches: readonly BranchPoint[],
): Baseline | undefined {
  const endLsn = members.map(({ flushLsn }) => flushLsn).reduce(maxLsn, INVALID_LSN);
  const pointLsn = branches.map(({ lsn }) => lsn).reduce(maxLsn, INVALID_LSN);
  if (endLsn === INVALID_LSN || pointLsn <= endLsn) return undefined;
  // The record has the term of this compute already, and would take its WAL for the missing one.
  const hasGoneOn = members.some(({ compute }) => compute === 'Streaming');
  return hasGoneOn ? { ...baseline, replacedBytes: pointLsn - endLsn } : { ...baseline, endLsn: pointLsn };
}
