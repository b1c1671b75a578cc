import type { Continuity, Join } from '../fingerprint.ts';
import { type Lsn, lsn } from '../lsn.ts';
import type { Ingested } from './ingested.ts';

// Finds out whether the pageserver has joined two histories, and where ("Joined histories" in docs/internals/histories.md).

/** The questions that the search can ask. Each one rejects if it gets no response. */
export interface JoinProbe {
  /** The time of the pageserver's last commit up to `position`; undefined if it has no commit there. */
  readonly timeAt: (position: Lsn) => Promise<bigint | undefined>;
  /** Whether the replica has the pageserver's commit that ends at `position`, and where the replica's commit begins. */
  readonly hasCommit: (position: Lsn) => Promise<{ readonly continuity: Continuity; readonly lsn: Lsn }>;
  /** The time of the replica's last commit between two record boundaries; undefined if none is found. */
  readonly replicaTimeBetween: (fromLsn: Lsn, untilLsn: Lsn) => Promise<bigint | undefined>;
}

/** WAL records begin and end at multiples of this. */
const ALIGNMENT = 8n;

/** Whether the pageserver has joined the replica's WAL to another history that diverges at one of `forks`, which are sorted. */
export async function searchJoin(
  probe: JoinProbe,
  forks: readonly Lsn[],
  { lowestLsn, isSharded }: Ingested,
): Promise<Join> {
  let result: Join = { kind: 'OneHistory' };
  for (const forkLsn of forks) {
    const join = await findJoin(probe, forkLsn, lowestLsn);
    if (join.kind === 'Unknown') result = join;
    if (join.kind !== 'Joined') continue;
    // Only the first shard reports commits. Another shard may have had less of the old history, or none.
    if (isSharded === true || join.lsn === forkLsn) return { kind: 'Joined', forkLsn, lsn: forkLsn };
    return { kind: 'Joined', forkLsn, lsn: await findLastOldCommit(probe, join.lsn, lowestLsn) };
  }
  return result;
}

/**
 * Compares the pageserver's first commit after `forkLsn` with a replica that has the pageserver's last commit before `position`. If the
 * pageserver has only the replica's history, then that first commit is also the replica's first. The result's `lsn` is the end of the old
 * history's first commit, or `forkLsn` if that history has none.
 */
async function findJoin(probe: JoinProbe, forkLsn: Lsn, position: Lsn): Promise<Join> {
  const firstLsn = await firstCommitAfter(probe, alignDown(forkLsn), position);
  if (firstLsn === undefined) return { kind: 'Unknown' };
  const first = await probe.hasCommit(firstLsn);
  if (first.continuity === 'Unknown') return { kind: 'Unknown' };
  if (first.continuity === 'No') return { kind: 'Joined', forkLsn, lsn: firstLsn };
  // The old history had no commit after the fork. It may still have had other records, in whose place the replica has a commit.
  const skippedUs = await probe.replicaTimeBetween(forkLsn, first.lsn);
  const isSkipped = skippedUs !== undefined && skippedUs > ((await probe.timeAt(alignDown(forkLsn))) ?? 0n);
  return isSkipped ? { kind: 'Joined', forkLsn, lsn: forkLsn } : { kind: 'OneHistory' };
}

/**
 * The end of the old history's last commit in the pageserver, given `oldLsn`, a position that is still in the old history. A commit is
 * proven to be old if the replica lacks it. A commit that cannot be compared counts as new, so the result is never after the join.
 */
async function findLastOldCommit(probe: JoinProbe, oldLsn: Lsn, position: Lsn): Promise<Lsn> {
  let [low, high] = [alignDown(oldLsn), alignDown(position)];
  while ((await probe.timeAt(low)) !== (await probe.timeAt(high))) {
    const middle = halfway(low, high);
    const commitLsn = await firstCommitAfter(probe, middle, high);
    if (commitLsn !== undefined && (await probe.hasCommit(commitLsn)).continuity === 'No') low = commitLsn;
    else high = middle;
  }
  return low;
}

/** Where the pageserver's first commit after `fromLsn` ends. The time of its last commit changes there, and nowhere before. */
async function firstCommitAfter({ timeAt }: JoinProbe, fromLsn: Lsn, untilLsn: Lsn): Promise<Lsn | undefined> {
  const beforeUs = await timeAt(fromLsn);
  let [low, high] = [fromLsn, alignDown(untilLsn)];
  if (high <= low || (await timeAt(high)) === beforeUs) return undefined;
  while (high - low > ALIGNMENT) {
    const middle = halfway(low, high);
    if ((await timeAt(middle)) === beforeUs) low = middle;
    else high = middle;
  }
  return high;
}

function halfway(low: Lsn, high: Lsn): Lsn {
  return alignDown((low + high) / 2n);
}

function alignDown(position: bigint): Lsn {
  return lsn(position - (position % ALIGNMENT));
}
