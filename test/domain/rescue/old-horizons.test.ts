import { expect, test } from 'vitest';
import { baselineFrom } from '../../../src/domain/history/baseline.ts';
import { withNewHorizons, withOldHorizons, withoutOldHorizons } from '../../../src/domain/history/old-horizons.ts';
import { answersOf } from '../../../src/domain/observation.ts';
import { observe } from '../../support/domain/observations.ts';
import { changed, written } from '../../support/domain/rescues.ts';

// A rescue has created seeds at 1,000, and a compute has since written up to 2,000.
const replica = (peerHorizonLsn: bigint) => changed(written(2_000, [5, 1_000]), { peerHorizonLsn });
const rescued = (oldHorizonLsn: bigint | undefined) => ({
  ...baselineFrom(replica(0n).status, 0),
  rescue: 'abcdef012345',
  decidedLsn: 1_000n,
  oldHorizonLsn,
});
const OLD_DISK = written(3_000, [3, 100]);

test('a horizon that no replica reaches counts only once old ones are known to be gone', () => {
  const seen = (old: bigint | undefined, peer = replica(0n)) =>
    answersOf(withoutOldHorizons(rescued(old), observe({ 1: replica(2_500n), 2: peer })))[0].status.peerHorizonLsn;
  expect([seen(undefined), seen(1_500n), seen(0n), seen(0n, OLD_DISK)]).toEqual([0n, 0n, 2_500n, 0n]);
});

test('old horizons are gone when every member has a later one', () => {
  const after = (old: bigint | undefined, horizon: bigint) =>
    withNewHorizons(rescued(old), [replica(2_000n).status, replica(horizon).status]).oldHorizonLsn;
  expect([after(1_500n, 1_500n), after(1_500n, 1_600n)]).toEqual([1_500n, 0n]);
  expect([after(undefined, 0n), after(undefined, 1_600n)]).toEqual([undefined, 0n]);
});

test('a disk with old WAL brings old horizons back, but a seed that has heard a new one does not', () => {
  const seed = changed(written(1_000, [5, 1_000]), { peerHorizonLsn: 2_500n });
  const after = [OLD_DISK, seed].map(({ status }) => withOldHorizons(rescued(0n), [status]).oldHorizonLsn);
  expect(after).toEqual([3_000n, 0n]);
});
