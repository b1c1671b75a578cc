import type { TimelineId } from '../domain/ids.ts';
import { lsn } from '../domain/lsn.ts';
import { type BranchFacts, NO_BRANCH_FACTS, withCut, withDoubts, withLost } from '../domain/rescue/branch-facts.ts';
import { LOST_BRANCHES_MAX } from '../domain/rescue/branches.ts';

// Encodes what the operator knows about a timeline's branches (`BranchFacts`) as words separated by spaces. The words may be appended to a
// line from packed-positions.ts.
// - `c=LSN`: the timeline's WAL after this LSN was given up.
// - `b=BRANCH:RESCUE`: this branch begins in WAL that this rescue has given up.
// - `q=BRANCH:DOUBT`: this branch is in doubt. `DOUBT` is the id that a person needs to keep or retire the branch.

const WORD = /(?<=^| )(?:c=([0-9a-f]{1,16})|([bq])=([0-9a-f]{32}):([0-9a-f]{12}))(?= |$)/g;
const WORD_LENGTH_MAX = 48;

export const PACKED_BRANCHES_LENGTH_MAX = (2 * LOST_BRANCHES_MAX + 1) * WORD_LENGTH_MAX;

/** Encodes the facts about a timeline's branches. The result is empty if there are no such facts. */
export function packBranches({ cutLsn, lost, doubted }: BranchFacts): string {
  const words = [
    ...[...lost].map(([id, cause]) => `b=${id}:${cause}`),
    ...[...doubted].map(([id, doubt]) => `q=${id}:${doubt}`),
  ].sort();
  return [...words, ...(cutLsn === undefined ? [] : [`c=${cutLsn.toString(16)}`])].join(' ');
}

/** Decodes the facts about branches in `line`, and adds them to `known`. All other words of the line are skipped. */
export function unpackBranches(line: string, known = NO_BRANCH_FACTS): BranchFacts {
  return [...line.matchAll(WORD)].reduce(
    (facts, [, cut, kind, id, cause = '']) =>
      cut === undefined
        ? (kind === 'b' ? withLost : withDoubts)(facts, [id as TimelineId], cause)
        : withCut(facts, lsn(BigInt(`0x${cut}`))),
    known,
  );
}
