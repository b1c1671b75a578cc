import { expect, test } from 'vitest';
import { RepairOutlooks } from '../../../src/controllers/state/repair-outlooks.ts';
import { inTheWay, refused, tombstone, unreadStorage } from '../../../src/controllers/timeline/rescue/causes.ts';
import type { Observed } from '../../../src/controllers/timeline/steps.ts';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import { stepOfRescue } from '../../../src/domain/next-steps/rescue-steps.ts';
import type { RescueInput } from '../../../src/domain/rescue/rescue-plan.ts';
import type { Blocker } from '../../../src/protection/disruptions/blocker.ts';

const ID = 2n as SafekeeperId;
const NO_RESTORE: Blocker = {
  reason: 'NoRestore',
  message: 'the new pod would have no restore',
  advice: { text: 'Inject it' },
  isPassing: false,
};
const CORDONED: Blocker = {
  reason: 'Stranded',
  message: 'node-2 is cordoned',
  advice: { text: 'Uncordon the node', action: { kind: 'Uncordon', nodes: ['node-2'] } },
  isPassing: false,
};

function observedWith(...refusals: Blocker[]): Observed {
  const repairOutlooks = new RepairOutlooks();
  repairOutlooks.update(
    new Map([[2, { pod: 'sk-2', obstacles: [], refusals, backoff: undefined, hasPodVolume: true }]]),
  );
  const cluster = { spec: { source: { kind: 'pods' } }, repairOutlooks, sealOf: () => undefined };
  const timeline = { timelineId: 'abc' };
  return { cluster, timeline, observation: new Map(), record: { positions: {} } } as unknown as Observed;
}

const reopen = (observed: Observed) => stepOfRescue(tombstone(observed, {} as RescueInput, ID));
const moveAway = (observed: Observed) =>
  stepOfRescue(inTheWay(observed, { replicas: [] } as unknown as RescueInput, ID));
const upgrade = (observed: Observed) =>
  stepOfRescue(refused(observed, { members: { all: [1n, ID, 3n] } } as unknown as RescueInput, 'SafekeeperTooOld'));

test.each([
  ['Restart its pod', reopen, 'DeletePod'],
  ['Stop the safekeeper', moveAway, 'Quarantine'],
  ['Upgrade the safekeepers', upgrade, 'Check'],
])('a rescue advises "%s" only if the safekeeper would return', (words, describe, kind) => {
  const allowed = describe(observedWith(NO_RESTORE));
  expect([allowed.problem, allowed.action?.kind]).toEqual([expect.stringContaining(words), kind]);

  const { problem, action } = describe(observedWith(NO_RESTORE, CORDONED));
  expect(problem).toMatch(/ Pod sk-2 must not be restarted, because node-2 is cordoned\. Uncordon the node\.$/);
  expect(problem).not.toContain(words);
  expect(action).toEqual({ kind: 'Uncordon', nodes: ['node-2'] });
});

test('a rescue may have a person pause commits, but not drop a disk that is needed', () => {
  const advise = (reason: Blocker['reason']) => moveAway(observedWith({ reason, message: 'why', isPassing: true }));
  expect(advise('Needed').action?.kind).toBe('Quarantine');
  expect(advise('DiskNeeded')).toEqual({ problem: expect.stringContaining('must not be restarted yet, because why') });
  expect(advise('DiskNeeded').problem).toContain("keep the pod and move the replica's directory");
});

test.each([
  ['move a directory', moveAway],
  ['upgrade Neon', upgrade],
])('nobody is told to %s inside a pod whose data goes with its container', (_, describe) => {
  const observed = observedWith({ reason: 'DiskNeeded', message: 'why', isPassing: true });
  expect(describe(observed).problem).toContain('keep the pod and');

  const { repairOutlooks } = observed.cluster;
  repairOutlooks.update(new Map([[2, { ...repairOutlooks.of(ID), hasPodVolume: false }]]));
  const { problem, action } = describe(observed);
  expect(problem).toMatch(/no volume for the data of pod sk-2, .* Save them to files/);
  expect(problem).not.toContain('keep the pod and');
  expect(action).toBeUndefined();
});

test('the upgrade that keeps a waiting compute comes after a warning of a peer without a volume', () => {
  const advise = (hasPodVolume: boolean) => {
    const pods = [{ id: 3n, pod: 'sk-3', refusals: [], hasPodVolume }];
    return stepOfRescue({ kind: 'SealInTheWay', id: ID, waitingCompute: 'abc', pods } as never).problem;
  };
  expect(advise(false)).toMatch(/no volume for the data of pod sk-3, .* first upgrade Neon/);
  expect(advise(true)).not.toContain('no volume');
});

test('a pod with restore is restarted by repair', () => {
  expect(reopen(observedWith()).action).toEqual({ kind: 'Repair', safekeeper: 2 });
});

test('a replica that a waiting compute has put in the place of a seal is moved away after that compute has stopped', () => {
  const status = { term: 0n, lastLogTerm: 0n, flushLsn: 0n, timelineStartLsn: 0n };
  const observed = { ...observedWith(), observation: new Map([[ID, { answer: { kind: 'Status', status } }]]) };
  Object.assign(observed.cluster, { sealOf: () => 'Unmanaged' });
  const { problem, action } = moveAway(observed as unknown as Observed);
  expect([problem, action]).toEqual([
    expect.stringMatching(/^A compute .* on timeline abc, .* stop it/),
    { kind: 'Quarantine' },
  ]);
});

test.each([
  [0, 'Each of safekeepers 2, 3 and 4 has a directory'],
  [1, 'Safekeeper 2 has a directory'],
])('with %i computes, three hollow replicas of five get the advice "%s"', (computes, words) => {
  const replicas = ['Present', 'Hollow', 'Hollow', 'Hollow', 'Present'].map((state, at) => ({
    id: BigInt(at + 1),
    state,
    status: { computes },
  }));
  const observed = { ...observedWith(), rescue: { phase: 'Copying' } } as Observed;
  const cause = inTheWay(observed, { replicas, managed: [] } as unknown as RescueInput, ID);
  expect(stepOfRescue(cause).problem).toContain(words);
});

test('a container that cannot look for partial segments is corrected first, and giving them up comes second', () => {
  const obstacle = unreadStorage({} as RescueInput, { id: 'abc' } as never, { kind: 'CannotProbe', id: ID })!;
  expect(stepOfRescue(obstacle)).toEqual({
    problem: expect.stringMatching(/up to date.*give up.*safekeeper\.dev\/rescue to "abc skip-partial-segments"/),
    action: { kind: 'Check' },
  });
  const failed = { ...obstacle, failure: 'The bucket is gone.' };
  expect(stepOfRescue(failed).action).toMatchObject({ value: 'abc skip-partial-segments' });
});

test('a rescue advises correcting spec.members if the storage controller has migrated the timeline', () => {
  const observed = { ...observedWith(), spec: { members: [1n, ID, 3n] } } as unknown as Observed;
  const input = { movedTo: [1n, ID, 4n] } as unknown as RescueInput;
  const { action } = stepOfRescue(refused(observed, input, 'ConfigurationUnknown'));
  expect(action).toEqual({ kind: 'SetTimeline', spec: { members: [1, 2, 4] } });
});

/** Safekeeper 1 has an intact replica. Safekeepers 2 and 3 are in the given states. */
function adviseOnTooFew(states: readonly string[], managed: readonly SafekeeperId[], ...refusals: Blocker[]) {
  const all = [1n, ID, 3n];
  const replicas = ['Present', ...states].map((state, index) => ({ id: all[index], state }));
  const input = { replicas, managed, members: { all, sets: [all] } } as unknown as RescueInput;
  return stepOfRescue(refused(observedWith(...refusals), input, 'TooFewSafekeepers'));
}

test('if a majority runs but cannot load its replicas, a pod with restore is restarted', () => {
  const { problem, action } = adviseOnTooFew(['Corrupt', 'Corrupt'], [ID]);
  expect(problem).toMatch(/^Safekeeper 2 cannot load its replica\. Restart its pod/);
  expect(action).toEqual({ kind: 'Repair', safekeeper: 2 });
  expect(adviseOnTooFew(['Corrupt', 'Corrupt'], [ID], CORDONED).action).toEqual({
    kind: 'Uncordon',
    nodes: ['node-2'],
  });
});

test('without restore, a person moves the replica that cannot be loaded', () => {
  expect(adviseOnTooFew(['Corrupt', 'Unknown'], []).action?.kind).toBe('Quarantine');
});
