import { expect, test } from 'vitest';
import { planEntry } from '../../../src/api/stored-plan.ts';
import { learnLostBranches } from '../../../src/controllers/timeline/rescue/lost-branches.ts';
import { Rescuer } from '../../../src/controllers/timeline/rescue/rescuer.ts';
import { NO_BRANCH_FACTS } from '../../../src/domain/rescue/branch-facts.ts';
import { ALL_LOST, position, baselineOf, situation, TIMELINE, written } from '../../support/domain/rescues.ts';

// Two histories diverge at 500. A plan has listed a branch at 800, and then the pageserver ends the conflict at 1,000.

const BRANCH = 'c'.repeat(32);
const IN_CONFLICT = baselineOf(written(500, [1, 100]), { conflict: [] });
const ENDED = baselineOf(written(1_000, [1, 100]), { replacedBytes: 400n });
const { input, planned, plan } = situation(ALL_LOST);
const STORED = { baseline: { conflict: [] }, rescue: { ...planEntry(plan), phase: 'Planned', lostBranches: [BRANCH] } };

function timelineInConflict(answer: object) {
  let [nowMs, readAtMs] = [10_000, 9_000];
  const record = {
    positions: { baseline: IN_CONFLICT },
    branches: NO_BRANCH_FACTS,
    memberFacts: {},
    cutAtMs: 0,
    noteCut: (atMs: number) => Object.assign(record, { cutAtMs: atMs }),
    learn: (facts: object) => Object.assign(record, facts),
  };
  const positions = {
    read: () => ({ answer, ageMs: nowMs - readAtMs, unmovedMs: 0 }),
    ingested: () => position(1_000n),
    ancestorOf: () => undefined,
    branchesOf: ({ timelineId }) => (timelineId === BRANCH ? [] : [{ timelineId: BRANCH, lsn: 800n }]),
  };
  const cluster = {
    spec: { replace: new Map() },
    schedule: { intervalMs: 1_000 },
    pageservers: { positions, directory: { shardsOf: () => [] } },
    timelines: { get: () => undefined, withBranchFacts: () => [] },
    enqueue: () => undefined,
  };
  const clock = { monotonicMs: () => nowMs, wallTimeMs: () => nowMs };
  const known = {
    timeline: TIMELINE,
    record,
    cluster,
    clock,
    observation: input.observation,
    ingested: position(900n),
  };
  return {
    record,
    /** Returns the status that the reconcile would store. */
    reconcile: async (status: object) => {
      const observed = { ...known, status } as never;
      const rescuer = new Rescuer({ veto: () => undefined, log: undefined as never });
      const ordinary = { planned: { ...planned, baseline: ENDED } } as never;
      const acted = await rescuer.offer(observed, { input } as never, ordinary, new AbortController().signal);
      const before = record.positions.baseline;
      record.learn({ positions: { baseline: ENDED } });
      learnLostBranches(observed, acted, before);
      [nowMs, readAtMs] = [nowMs + 1_000, nowMs + 500];
      return { baseline: {}, rescue: acted.rescuing?.entry };
    },
  };
}

test.each([
  ['has advanced since the replicas were read', position(1_000n)],
  ['does not respond', { kind: 'Unknown', problem: 'it restarts' }],
])('the branches of a plan from a conflict are not lost after it, if the pageserver %s', async (_, answer) => {
  const { record, reconcile } = timelineInConflict(answer);
  await reconcile(await reconcile(STORED));
  expect([...record.branches.lost.keys()]).toEqual([]);
});

test('such a branch is in doubt, also if the status still has that plan after the conflict', async () => {
  const { record, reconcile } = timelineInConflict(position(1_000n));
  await reconcile(STORED);
  await reconcile(STORED);
  expect([[...record.branches.lost.keys()], [...record.branches.doubted.keys()]]).toEqual([[], [BRANCH]]);
});
