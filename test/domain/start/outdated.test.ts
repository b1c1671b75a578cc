import { expect, test } from 'vitest';
import { hasMoreThanIsLeft, whyOutdated } from '../../../src/domain/start/outdated.ts';
import { id, LOST, observe } from '../../support/domain/observations.ts';
import { changed, baselineOf, written } from '../../support/domain/rescues.ts';

const baseline = baselineOf(written(1_000, [3, 100], [4, 500]), { commitLsn: 600n });
const upTo = (end: number) => written(end, [3, 100], [4, 500]);

test.each([
  ['it has all', upTo(1_000), 1, false],
  ['it lags, as it did', upTo(700), 2, false],
  ['it lacks what it had committed', upTo(700), 1, true],
  ['it lacks what all had', upTo(550), 3, true],
  ['its length is that of a tail', changed(written(5_000, [3, 100]), { commitLsn: 500n }), 3, true],
  ['it has another history', written(5_000, [3, 100], [4, 500], [5, 900]), 1, true],
  ['it is from before the history', written(5_000, [9, 8]), 3, true],
  ['it has begun again since', written(900, [1, 800]), 1, false],
])('a replica is outdated or not: %s', (_name, answer, member, isOutdated) => {
  const replicas = new Map([
    [id(1), { commitLsn: 1_000n }],
    [id(2), { commitLsn: 700n }],
  ]);
  expect(whyOutdated(answer.status, id(member), { baseline, replicas }, [1, 2, 3].map(id)) !== undefined).toBe(
    isOutdated,
  );
});

test.each([true, false])('a relay may stay only while a rescue needs seeds: %s', (needsSeeds) => {
  const relay = changed(written(900, [0, 800]), { lastLogTerm: 0n }).status;
  const problem = whyOutdated(relay, id(1), { baseline, replicas: new Map() }, undefined, needsSeeds);
  expect(problem === undefined).toBe(needsSeeds);
});

test.each([
  ['no history has replaced another', {}, true],
  ['that commit may be of a replaced history', { replacedBytes: 50n }, false],
])("a replica with the whole baseline lacks its member's last commit: %s", (_name, more, isOutdated) => {
  const positions = { baseline: { ...baseline, ...more }, replicas: new Map([[id(1), { commitLsn: 1_500n }]]) };
  expect(whyOutdated(upTo(1_200).status, id(1), positions, [1, 2, 3].map(id)) !== undefined).toBe(isOutdated);
});

test.each([
  ['its term is the older one where they diverge', written(900, [3, 100]), {}, false],
  ['its term began twice', written(800, [3, 100], [5, 650]), {}, false],
  ['its term is later, but not the last', written(5_000, [3, 100], [4, 650]), {}, false],
  ['it would win an election', written(800, [3, 100], [6, 650]), {}, true],
  ['it has committed nothing after the fork', changed(written(800, [3, 100], [5, 650]), { commitLsn: 650n }), {}, true],
  ['a person has given it up', written(800, [3, 100], [5, 650]), { decidedLsn: 650n }, true],
])('a replica with other commits stays for the operator to see, or is outdated: %s', (_name, own, more, isOutdated) => {
  const known = baselineOf(written(1_000, [3, 100], [5, 700]), { commitLsn: 600n, ...more });
  expect(whyOutdated(own.status, id(2), { baseline: known, replicas: new Map() }) !== undefined).toBe(isOutdated);
});

test.each([
  ['more than the seed', upTo(550), { lsn: 520n }, LOST, true],
  ['no more than the seed', upTo(550), { lsn: 550n }, LOST, false],
  ['no more than the relay', upTo(550), { lsn: 520n, relayUntilLsn: 800n }, LOST, false],
  ['more than the survivor', upTo(550), undefined, upTo(530), true],
  ['less than the survivor', upTo(550), undefined, upTo(560), false],
  ['more than a survivor that has gone on', upTo(550), undefined, written(540, [3, 100], [4, 500], [9, 530]), false],
  ['more than a seed that has elected a compute', upTo(550), { lsn: 520n }, written(520, [4, 520], [5, 520]), false],
  ['nothing to compare with', upTo(550), undefined, LOST, false],
  ['another history', written(5_000, [3, 100], [5, 400]), { lsn: 300n }, LOST, false],
])('a sealed replica comes back from quarantine or not: %s', (_name, own, seed, peer, isPutBack) => {
  expect(hasMoreThanIsLeft(own.status, baseline, seed, observe({ 1: peer, 2: LOST }))).toBe(isPutBack);
});

test.each([[[id(1), id(2)]], [undefined]])(
  'a third safekeeper that was never seen may lag, but not differ',
  (members) => {
    const positions = { baseline, replicas: new Map([1, 2].map((each) => [id(each), { commitLsn: 1_000n }])) };
    expect(whyOutdated(upTo(550).status, id(3), positions, members)).toBeUndefined();
    expect(whyOutdated(written(5_000, [3, 100], [4, 500], [5, 900]).status, id(3), positions, members)).toBeDefined();
  },
);

test('a replica of a history that nobody has accepted yet is outdated if it lacks what it had committed', () => {
  const replicas = new Map([[id(1), { commitLsn: 900n }]]);
  const positions = { baseline: { ...baseline, replacedBytes: 0n }, replicas };
  expect(whyOutdated(upTo(800).status, id(1), positions, undefined)).toContain('had committed WAL up to');
  expect(whyOutdated(upTo(900).status, id(1), positions, undefined)).toBeUndefined();
});
