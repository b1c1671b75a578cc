import type { TimelineId } from '../domain/ids.ts';
import { lsn } from '../domain/lsn.ts';
import { type BranchFacts, NO_BRANCH_FACTS, withCut, withDoubts, withLost } from '../domain/rescue/branch-facts.ts';
import { LOST_BRANCHES_MAX } from '../domain/rescue/branches.ts';

// Branch facts as words, which may follow packed positions in one line: `c=LSN`, `b=BRANCH:RESCUE` and `q=BRANCH:DOUBT`.

const WORD = /(?<=^| )(?:c=([0-9a-f]{1,16})|([bq])=([0-9a-f]{32}):([0-9a-f]{12}))(?= |$)/g;
const WORD_LENGTH_MAX = 48;

export const PACKED_BRANCHES_LENGTH_MAX = (2 * LOST_BRANCHES_MAX + 1) * WORD_LENGTH_MAX;

/** Empty without any. */
export function packBranches({ cutLsn, lost, doubted }: BranchFacts): string {
  const words = [
    ...[...lost].map(([id, cause]) => `b=${id}:${cause}`),
    ...[...doubted].map(([id, doubt]) => `q=${id}:${doubt}`),
  ].sort();
  return [...words, ...(cutLsn === undefined ? [] : [`c=${cutLsn.toString(16)}`])].join(' ');
}

/** Adds the facts of a line to `known`, and skips its other words. */
export function unpackBranches(line: string, known = NO_BRANCH_FACTS): BranchFacts {
  return [...line.matchAll(WORD)].reduce(
    (facts, [, cut, kind, id, cause = '']) =>
      cut === undefined
        ? (kind === 'b' ? withLost : withDoubts)(facts, [id as TimelineId], cause)
        : withCut(facts, lsn(BigInt(`0x${cut}`))),
    known,
  );
}
