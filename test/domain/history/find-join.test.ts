import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { searchJoin } from '../../../src/domain/history/find-join.ts';

const FORK = 1_000n;
type Commit = { lsn: bigint; endLsn: bigint; timeUs: bigint };

/** Commits of 8 bytes after the fork, with the given numbers of other 8-byte records before each. */
function commitsOf(gaps: number[], firstUs: bigint): Commit[] {
  let endLsn = FORK;
  return gaps.map((gap, at) => {
    endLsn += 8n * BigInt(gap + 1);
    return { lsn: endLsn - 8n, endLsn, timeUs: firstUs + BigInt(at) };
  });
}

/** A pageserver that has `old` up to `joinLsn`, and the replica's commits after it. */
function search(
  old: Commit[],
  replica: Commit[],
  joinLsn: bigint,
  { isSharded = false, isComparable = true, unknownLsn = 0n } = {},
) {
  const had = [...old.filter(({ endLsn }) => endLsn <= joinLsn), ...replica.filter(({ endLsn }) => endLsn > joinLsn)];
  const last = (commits: Commit[], position: bigint) => commits.findLast(({ endLsn }) => endLsn <= position);
  const asked = new Set<bigint>();
  const probe = {
    async timeAt(position: bigint) {
      asked.add(position);
      return last(had, position)?.timeUs;
    },
    async hasCommit(position: bigint) {
      const commit = last(had, position)!;
      expect(commit.endLsn).toBe(position);
      const isKnown = isComparable && position !== unknownLsn;
      return { continuity: isKnown ? (replica.includes(commit) ? 'Yes' : 'No') : 'Unknown', lsn: commit.lsn };
    },
    endsWithoutCommit: async (position: bigint) => replica.every(({ endLsn }) => endLsn !== position),
    replicaTimeBetween: async (_from: bigint, until: bigint) => last(replica, until)?.timeUs,
  };
  const lowestLsn = replica.at(-1)!.endLsn;
  return { asked, result: searchJoin(probe, [FORK], { lowestLsn, highestLsn: lowestLsn, isSharded }) };
}

const gaps = (minLength: number) => fc.array(fc.nat(40), { minLength, maxLength: 30 });

test('a join shows if either history has a commit before it, and the sound part ends with the last old commit', () =>
  fc.assert(
    fc.property(gaps(0), gaps(1), fc.nat(), fc.constantFrom(1n, 9_000n), async (one, other, at, oldUs) => {
      // The old compute's clock may have been ahead.
      const [old, replica] = [commitsOf(one, oldUs), commitsOf(other, 5_000n)];
      const joinLsn = FORK + 8n * (BigInt(at) % ((replica.at(-1)!.endLsn - FORK) / 8n));
      const isBefore = ({ endLsn }: Commit) => endLsn <= joinLsn;
      const lsn = old.findLast(isBefore)?.endLsn ?? FORK;
      const expected = [...old, ...replica].some(isBefore)
        ? { kind: 'Joined', forkLsn: FORK, lsn }
        : { kind: 'OneHistory' };
      expect(await search(old, replica, joinLsn).result).toEqual(expected);
    }),
    { seed: 1, numRuns: 500 },
  ));

const [OLD, NEW] = [commitsOf([3, 3], 1n), commitsOf([1, 50], 5_000n)];

test('with several shards only the WAL before the fork is sound', async () => {
  expect(await search(OLD, NEW, 1_080n, { isSharded: true }).result).toMatchObject({ kind: 'Joined', lsn: FORK });
});

test('a commit that cannot be compared proves nothing', async () => {
  expect(await search(OLD, NEW, 1_080n, { isComparable: false }).result).toEqual({ kind: 'Unknown' });
});

test('the commit at the join is kept, although the replica has no commit nearby to compare', async () => {
  const lsn = OLD.at(-1)!.endLsn;
  expect(await search(OLD, NEW, lsn, { unknownLsn: lsn }).result).toMatchObject({ kind: 'Joined', lsn });
});

test('a commit of the new history that cannot be compared is not kept', async () => {
  const lsn = OLD.at(-1)!.endLsn;
  expect(await search(OLD, NEW, lsn, { unknownLsn: NEW.at(-1)!.endLsn }).result).toMatchObject({ kind: 'Joined', lsn });
});

test('the search asks few questions, however many commits there are', async () => {
  const [old, replica] = [commitsOf(Array(5_000).fill(60), 1n), commitsOf(Array(10_000).fill(70), 50_000n)];
  const { result, asked } = search(old, replica, old.at(-1)!.endLsn + 16n);
  expect(await result).toMatchObject({ lsn: old.at(-1)!.endLsn });
  expect(asked.size).toBeLessThan(250);
});
