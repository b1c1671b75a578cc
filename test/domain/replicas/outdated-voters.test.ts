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

test.each([
  ['differ, after outdated replicas could vote', 1_200n, true, true],
  ['differ, and no outdated replica could vote', 1_200n, false, false],
  ['are equal, after outdated replicas could vote', 1_000n, true, false],
])("a rescue's use of remote storage if the shards' positions %s", (_, highestLsn, hadOutdatedVoters, isSkipped) => {
  const { input, plan } = situation(ALL_LOST, {
    baseline: baselineOf(written(1_500, [3, 1]), { shardsAgreeLsn: 500n }),
    pageserver: position(1_000n, { highestLsn, isSharded: true }),
    hadOutdatedVoters,
  });
  expect(skipsRemoteWal(input, plan)).toBe(isSkipped);
});
