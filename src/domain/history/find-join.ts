import type { Continuity, Join } from '../fingerprint.ts';
import { type Lsn, lsn } from '../lsn.ts';
import type { Ingested } from './ingested.ts';

// Finds out whether the pageserver has joined two histories, and where ("Joined histories" in docs/internals/histories.md). The search
// compares the pageserver with one replica, which has the pageserver's last commit. In this file, the *new* history is the replica's, and
// the *old* history is the one that the pageserver may have read before. The *fork* is the LSN at which the two would diverge.

/** The questions that the search asks the pageserver and the replica. Each function rejects if it gets no response. */
export interface JoinProbe {
  /** The time of the pageserver's last commit up to `position`; undefined if it has no commit there. */
  readonly timeAt: (position: Lsn) => Promise<bigint | undefined>;
  /** Whether the replica has the pageserver's commit that ends at `position`, and where the replica's commit begins. */
  readonly hasCommit: (position: Lsn) => Promise<{ readonly continuity: Continuity; readonly lsn: Lsn }>;
  /** Checks the replica's record that ends at `position`. True only if that record is proven not to be a commit. */
  readonly endsWithoutCommit: (position: Lsn) => Promise<boolean>;
  /** The time of the replica's last commit between two record boundaries; undefined if none is found. */
  readonly replicaTimeBetween: (fromLsn: Lsn, untilLsn: Lsn) => Promise<bigint | undefined>;
}

/** WAL records begin and end at multiples of this. */
const ALIGNMENT = 8n;

/**
 * Whether the pageserver has appended the replica's WAL to WAL of another history. `forks` are the LSNs at which the two histories may
 * diverge, lowest first. The first join that is found is returned.
 */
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
    // With several shards, assume the worst: that the pageserver switched histories right at `forkLsn`, where the two diverge. The search
    // has seen only the first shard, because no other shard reports commits. Another shard may have switched earlier than the first, so
    // only the WAL up to `forkLsn` is known to be the same on all shards.
    if (isSharded === true || join.lsn === forkLsn) return { kind: 'Joined', forkLsn, lsn: forkLsn };
    return { kind: 'Joined', forkLsn, lsn: await findLastOldCommit(probe, join.lsn, lowestLsn) };
  }
  return result;
}

/**
 * Checks whether the pageserver read WAL of an old history after `forkLsn`, before it went on with the replica's WAL. `position` is the
 * pageserver's position.
 *
 * If the pageserver read only the replica's WAL, both have the same first commit after `forkLsn`. So either of these shows a join:
 * - The replica lacks the pageserver's first commit. The result's `lsn` is the end of that commit.
 * - The pageserver lacks the replica's first commit. The result's `lsn` is `forkLsn`.
 */
async function findJoin(probe: JoinProbe, forkLsn: Lsn, position: Lsn): Promise<Join> {
  const firstLsn = await firstCommitAfter(probe, alignDown(forkLsn), position);
  if (firstLsn === undefined) return { kind: 'Unknown' };
  const first = await probe.hasCommit(firstLsn);
  if (first.continuity === 'Unknown') return { kind: 'Unknown' };
  if (first.continuity === 'No') return { kind: 'Joined', forkLsn, lsn: firstLsn };
  // The replica has the pageserver's first commit after `forkLsn`. Now check the other direction: does the replica have an earlier commit
  // after `forkLsn`, which the pageserver has skipped? If so, the pageserver read WAL of an old history there, and that WAL just happened
  // to contain no commit.
  const skippedUs = await probe.replicaTimeBetween(forkLsn, first.lsn);
  const isSkipped = skippedUs !== undefined && skippedUs > ((await probe.timeAt(alignDown(forkLsn))) ?? 0n);
  return isSkipped ? { kind: 'Joined', forkLsn, lsn: forkLsn } : { kind: 'OneHistory' };
}

/**
 * For a pageserver that has read first an old history and then the replica's, finds where its last commit of the old history ends. The
 * search is a bisection between `oldLsn`, which is known to lie in the old history, and the pageserver's `position`. A commit counts as old
 * only if the replica is proven to lack it. So if some commits cannot be compared, the result may be too early, but never too late.
 */
async function findLastOldCommit(probe: JoinProbe, oldLsn: Lsn, position: Lsn): Promise<Lsn> {
  let [low, high] = [alignDown(oldLsn), alignDown(position)];
  while ((await probe.timeAt(low)) !== (await probe.timeAt(high))) {
    const middle = halfway(low, high);
    const commitLsn = await firstCommitAfter(probe, middle, high);
    if (commitLsn !== undefined && (await lacksCommit(probe, commitLsn))) low = commitLsn;
    else high = middle;
  }
  return low;
}

/**
 * Whether it is proven that the replica lacks the pageserver's commit that ends at `commitLsn`. There are two proofs:
 * - The comparison of the commits (`hasCommit`) shows a difference.
 * - That comparison is inconclusive, but the replica's record that ends at `commitLsn` is not a commit.
 * The second proof is needed because the old history often ends with a commit, exactly at the join. The replica may have no commit near
 * that LSN whose time could be compared.
 */
async function lacksCommit(probe: JoinProbe, commitLsn: Lsn): Promise<boolean> {
  const { continuity } = await probe.hasCommit(commitLsn);
  return continuity === 'No' || (continuity === 'Unknown' && (await probe.endsWithoutCommit(commitLsn)));
}

/**
 * The LSN at which the pageserver's first commit after `fromLsn` ends; undefined if there is no such commit up to `untilLsn`.
 *
 * `timeAt(lsn)` returns the time of the pageserver's last commit up to `lsn`, so its result changes only where a commit ends. A bisection
 * therefore finds the first LSN at which the result differs from `timeAt(fromLsn)`.
 */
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
