import { expect, test } from 'vitest';
import { learnMemberFacts, NO_MEMBER_FACTS } from '../../../src/domain/replicas/timeline-facts.ts';
import { skipsRemoteWal } from '../../../src/domain/rescue/rescue-plan.ts';
import { LOST } from '../../support/domain/observations.ts';
import { ALL_LOST, baselineOf, damaged, position, situation, written } from '../../support/domain/rescues.ts';

const baseline = baselineOf(written(800, [3, 1]), { owedLsn: 1_000n });

test.each([
  ['have all known commits', written(1_200, [3, 1]), false],
  ['have a term that begins after all known commits', written(1_200, [3, 1], [4, 1_100]), false],
  ['end before a known commit', written(900, [3, 1]), true],
  ['have a term that begins before a known commit', written(1_200, [3, 1], [4, 900]), true],
  ['contradict the baseline', written(1_200, [3, 1], [4, 700]), true],
])('whether two damaged replicas are outdated if they %s', (_, replica, expected) => {
  const answers = { 1: replica, 2: replica, 3: LOST };
  const { planned } = situation(answers, { baseline, ...damaged(answers, 1, 2) });
  expect(planned.replicas.map(({ state }) => state)).toEqual(['Damaged', 'Damaged', 'Lost']);
  expect(learnMemberFacts(NO_MEMBER_FACTS, planned).hadOutdatedVoters).toBe(expected);
});

const OUTDATED = written(900, [3, 1]);
const ELECTED = written(950, [3, 1], [4, 900]);

test.each([
  ['the outdated replicas are lost', ALL_LOST, 1_200n, true, true],
  ['two of the outdated replicas are lost', { ...ALL_LOST, 1: OUTDATED }, 1_200n, true, true],
  ['the outdated replicas show an election', { 1: ELECTED, 2: ELECTED, 3: LOST }, 1_200n, true, true],
  ['the outdated replicas show no election', { 1: OUTDATED, 2: OUTDATED, 3: LOST }, 1_200n, true, false],
  ['a replica brings the shards to one position', { ...ALL_LOST, 1: written(1_200, [3, 1]) }, 1_200n, true, false],
  ['no outdated replica could vote', ALL_LOST, 1_200n, false, false],
  ['the shards are at one position', ALL_LOST, 1_000n, true, false],
])('whether the shards may read remote storage if %s', (_, answers, highestLsn, hadOutdatedVoters, isSkipped) => {
  const { input, plan } = situation(answers, {
    baseline: baselineOf(written(1_500, [3, 1]), { shardsAgreeLsn: 500n }),
    pageserver: position(1_000n, { highestLsn, isSharded: true }),
    hadOutdatedVoters,
  });
  expect(skipsRemoteWal(input, plan)).toBe(isSkipped);
});
