import { describe, expect, test } from 'vitest';
import type { Repair, RepairBackoff } from '../../src/api/protection.ts';
import { planBudget } from '../../src/protection/disruptions/budget-plan.ts';
import { crashingIds, planRepair } from '../../src/protection/disruptions/repair-plan.ts';
import { needsGuard, planRollout } from '../../src/protection/disruptions/rollout-plan.ts';
import {
  readRolloutStates,
  type RolloutState,
  rolloutStateOf,
  type Workload,
} from '../../src/protection/disruptions/workloads.ts';
import type { Pod } from '../../src/protection/pods/pod.ts';
import { Verification } from '../../src/protection/verification.ts';
import { GUARDED, pod, SELECTOR, threePods, VERIFIED, viewOf } from '../support/protection/views.ts';

const labels = { ...VERIFIED, ...GUARDED };
const [first, second, third] = threePods({ labels }) as [Pod, Pod, Pod];
const HELD = { ...viewOf().status, maintenance: { allowed: false, holding: 1, heldBy: ['a'] } };

describe('the budget', () => {
  const open = { minAvailable: 2, selector: { matchLabels: { app: 'sk', ...VERIFIED } } };
  const closed = { minAvailable: 3, selector: SELECTOR };
  const plan = (pods: Pod[], view = viewOf()) => planBudget({ ...view, pods }, SELECTOR, new Set(), true)?.spec;

  test('counts verified pods, and closes over all pods while one is missing or unverified', () => {
    expect(plan([first, second, third])).toEqual(open);
    expect(plan([first, second])).toEqual(closed);
    expect(plan([first, second, pod(3)])).toEqual(closed);
    expect(plan([first, second, third], { ...viewOf(), status: HELD })).toEqual(closed);
  });

  test('lets one of four go, and does not wait for an empty safekeeper that was scaled away', () => {
    const four = [first, second, third, pod(4, { labels })];
    expect(plan(four, viewOf(four))).toEqual({ ...open, minAvailable: 3 });
    expect(plan([first, second, third], viewOf(four))).toEqual(open);
  });

  test('selects the discovered pods without the permission to label', () => {
    const view = viewOf();
    expect(planBudget(view, SELECTOR, new Set(view.pods), false)?.spec).toEqual({
      minAvailable: 2,
      selector: SELECTOR,
    });
  });
});

test('a pod is verified only by a scan that ended after it was found', () => {
  const verification = new Verification();
  const update = (scannedAtMs: number) =>
    verification.update(viewOf(), {
      scannedAtMs,
      isVerified: (id) => id === 1,
      isPaused: false,
      conflicts: [],
      badReplicas: () => [],
      repairs: () => new Map(),
      clientOf: () => undefined,
    });
  expect(update(1)).toEqual({ verified: new Set(), needsScan: true });
  expect(update(1)).toEqual({ verified: new Set(), needsScan: false });
  expect(update(2)).toEqual({ verified: new Set(['uid-1']), needsScan: false });
});

describe('a rollout', () => {
  const down = (id: number, spec = {}) => pod(id, { labels: GUARDED, spec, status: { conditions: [] } });
  const step = (pods: Pod[], { current = [] as Pod[], status = viewOf().status } = {}) => {
    const rolloutStates = new Map(
      pods.map((each): [Pod, RolloutState] => [each, current.includes(each) ? 'Current' : 'Outdated']),
    );
    const planned = planRollout({ ...viewOf(), pods, status }, rolloutStates, new Set([first, second, third]), 0);
    return planned === undefined ? 'waits' : `${planned.kind} ${planned.pod.metadata.name}`;
  };

  test('evicts the highest pod, and none while another is missing, unverified or lacks a replica', () => {
    expect(step([first, second, third])).toBe('Evict sk-2');
    expect(step([first, second])).toBe('waits');
    const empty = pod(3);
    expect(step([first, second, empty], { current: [empty] })).toBe('waits');
    expect(step([first, second, third], { status: HELD })).toBe('waits');
  });

  test('waits while no pod is known to be a safekeeper', () => {
    const blind = { ...viewOf(), identities: [], status: { maintenance: { allowed: true, holding: 0, heldBy: [] } } };
    const pods = [1, 2, 3].map((id) => pod(id, { labels: GUARDED, spec: { containers: [{ name: 'safekeeper' }] } }));
    const states = new Map(pods.map((each): [Pod, RolloutState] => [each, 'Outdated']));
    expect(planRollout({ ...blind, pods }, states, new Set(), 0)).toBeUndefined();
  });

  test("waits for the workload's minReadySeconds", async () => {
    const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: '1970-01-01T00:00:00Z' }];
    const updated = pod(3, { labels: { ...labels, 'controller-revision-hash': 'new' }, status: { conditions } });
    const workload = { metadata: {}, spec: { replicas: 3, minReadySeconds: 30 }, status: { updateRevision: 'new' } };
    const pods = [first, second, updated];
    const stepAt = async (nowMs: number) => {
      const states = await readRolloutStates({ get: async () => workload }, 'neon', pods, nowMs, AbortSignal.any([]));
      return planRollout({ ...viewOf(), pods }, states, new Set(pods), nowMs)?.kind;
    };
    expect([await stepAt(29_000), await stepAt(31_000)]).toEqual([undefined, 'Evict']);
  });

  test('replaces a broken pod first, unless the update is broken, too, or needed WAL would go with it', () => {
    expect(step([down(1), second, third], { status: HELD })).toBe('Delete sk-0');
    const starting = pod(1, { labels: GUARDED, metadata: { creationTimestamp: new Date(0).toISOString() } });
    expect(step([starting, second, third])).toBe('waits');
    const updated = down(3);
    expect(step([down(1), second, updated], { current: [updated] })).toBe('waits');
    expect(step([down(1, { volumes: [{ name: 'data', emptyDir: {} }] }), second])).toBe('waits');
  });

  test('gives a pod time to become ready after a long restore, unless that has failed', () => {
    const restored = (exitCode: number) => {
      const state = { terminated: { exitCode, finishedAt: new Date(0).toISOString() } };
      const status = { conditions: [], initContainerStatuses: [{ name: 'restore', state }] };
      const initContainers = [{ name: 'restore', args: ['restore', '--data-dir', '/data'] }];
      return pod(1, { labels: GUARDED, spec: { initContainers }, status });
    };
    expect(step([restored(0), second, third])).toBe('waits');
    expect(step([restored(1), second, third])).toBe('Delete sk-0');
  });

  test('that waits stays guarded when the guard is turned off', () => {
    const off = viewOf(threePods(), { protection: {} });
    const rolloutStates = ['Outdated', 'Pending', 'Current', 'Released'] as const;
    expect(rolloutStates.map((rolloutState) => needsGuard(off, first, rolloutState))).toEqual([
      true,
      true,
      false,
      false,
    ]);
    expect(needsGuard(off, pod(1), 'Outdated')).toBe(false);
  });

  test.each([
    ['StatefulSet', { replicas: 3 }, 'Outdated'],
    ['StatefulSet', { replicas: 1 }, 'Released'],
    ['StatefulSet', { replicas: 3, ordinals: { start: 2 } }, 'Released'],
    ['StatefulSet', { replicas: 3, updateStrategy: { type: 'OnDelete' } }, 'Current'],
    ['StatefulSet', { replicas: 3, updateStrategy: { rollingUpdate: { partition: 2 } } }, 'Current'],
    ['Deployment', { strategy: { type: 'Recreate' } }, 'Outdated'],
    ['Deployment', { replicas: 0, strategy: { type: 'Recreate' } }, 'Released'],
    ['Deployment', { strategy: { rollingUpdate: { maxSurge: '25%' } } }, 'Surging'],
  ])('of a %s with %j makes an old pod 1 %s', (kind, spec, rolloutState) => {
    const workload = {
      kind,
      metadata: { generation: 2 },
      spec,
      status: { observedGeneration: 2, updateRevision: 'new' },
    };
    expect(rolloutStateOf(second, workload as Workload, { spec: { replicas: 0 } } as Workload)).toBe(rolloutState);
  });
});

describe('a repair', () => {
  const wanted = new Map([[1, ['a/b']]]);
  const recorded = (repair: Repair | undefined, pods = [first, second, third], backoffs?: RepairBackoff[]) => {
    const protection = { findings: [], identities: [], observedEmpty: false, restores: [], repair, backoffs };
    return { ...viewOf(), pods, status: { ...viewOf().status, protection } };
  };
  const begun = planRepair(recorded(undefined), wanted, 0).repair!;

  test('closes the budget, and is called off when another pod goes', () => {
    expect(planBudget(recorded(begun), SELECTOR, new Set(), true)?.spec.minAvailable).toBe(3);
    expect(planRepair(recorded(begun, [first, second]), wanted, 0)).toMatchObject({
      repair: { timelines: [], restarts: 0 },
      backoffs: undefined,
    });
  });

  test('that has lost a witness meanwhile does not delay the next one', () => {
    const elsewhere = { ...begun, podUid: 'gone' };
    expect(planRepair(recorded(elsewhere), wanted, 0).backoffs).toHaveLength(1);
    expect(planRepair(recorded(elsewhere, [first, second]), wanted, 0).backoffs).toBeUndefined();
  });

  test('spares a pod that nothing recreates, or whose data goes with it', () => {
    for (const changes of [
      { metadata: { ownerReferences: [] } },
      { spec: { volumes: [{ name: 'data', emptyDir: {} }] } },
    ])
      expect(planRepair(recorded(undefined, [pod(1, changes), second, third]), wanted, 0).repair).toBeUndefined();
  });

  test('of a safekeeper that crashes at each start names no timeline, and lasts until it is back', () => {
    const withState = (restartCount: number, state: object, reachable = false) => {
      const container = {
        name: first.spec.containers[0]!.name,
        restartCount,
        state,
        lastState: { terminated: { exitCode: 101 } },
      };
      const crashed = { ...first, status: { containerStatuses: [container] } };
      const view = recorded(undefined, [crashed as never, second, third]);
      const safekeepers = view.status.safekeepers?.map((each) =>
        each.podUid === first.metadata.uid ? { ...each, reachable } : each,
      );
      return { ...view, status: { ...view.status, safekeepers } };
    };
    const looping = { waiting: { reason: 'CrashLoopBackOff' } };
    const stopped = { waiting: { reason: 'InvalidImageName' } };
    const view = withState(2, looping);
    const [id] = crashingIds(view);
    const others = [
      withState(1, looping),
      withState(2, { running: {} }),
      withState(2, stopped),
      withState(2, looping, true),
    ];
    expect(others.flatMap(crashingIds)).toEqual([]);
    const repair = planRepair(view, new Map([[id!, []]]), 0).repair!;
    expect(repair).toMatchObject({ podUid: first.metadata.uid, timelines: [], isCrashing: true });
    expect(planRepair(recorded(repair, [second, third]), new Map(), 0).repair).toBe(repair);
    expect(planRepair(recorded({ ...repair, podUid: 'old' }), new Map(), 0).repair?.isCrashing).toBeUndefined();
  });

  describe('that has ended', () => {
    const { repair: ended, backoffs } = planRepair(recorded({ ...begun, podUid: 'old', restarts: 3 }), new Map(), 0);
    const next = (minutes: number, bad = wanted) => {
      const { repair } = planRepair(recorded(ended, undefined, backoffs), bad, minutes * 60_000);
      return repair === ended ? 'None' : repair?.restarts;
    };

    test('is repeated ever more rarely for the same replica', () => {
      expect([next(15), next(16), next(3 * 24 * 60)]).toEqual(['None', 4, 1]);
    });

    test('delays no other replica, here or elsewhere', () => {
      expect([next(0, new Map([[1, ['a/b', 'a/c']]])), next(0, new Map([[2, ['a/b']]]))]).toEqual([1, 1]);
    });
  });
});
