import { describe, expect, test } from 'vitest';
import type { Repair, RepairBackoff } from '../../src/api/protection.ts';
import { type BudgetPlan, planBudget } from '../../src/protection/disruptions/budget-plan.ts';
import { marksFor } from '../../src/protection/disruptions/marks.ts';
import { objectionTo } from '../../src/protection/disruptions/may-go.ts';
import { planAdoption } from '../../src/protection/disruptions/adoption-plan.ts';
import { crashingIds, planRepair as planWith } from '../../src/protection/disruptions/repair-plan.ts';
import { planRollout } from '../../src/protection/disruptions/rollout-plan.ts';
import { needsGuard, rolloutStateOf, rolloutStatesOf } from '../../src/protection/disruptions/rollout-state.ts';
import type { ClusterView } from '../../src/protection/pods/cluster-view.ts';
import type { Pod } from '../../src/protection/pods/pod.ts';
import type { Workload } from '../../src/protection/pods/workloads.ts';
import { GUARDED, pod, rehearsed, SELECTOR, threePods, VERIFIED, viewOf } from '../support/protection/views.ts';

const labels = { ...VERIFIED, ...GUARDED };
const [first, second, third] = threePods({ labels }) as [Pod, Pod, Pod];
const healthy = viewOf([first, second, third]);
const HELD = { ...healthy.status, maintenance: { allowed: false, holding: 1, heldBy: ['a'], needed: [2, 3] } };
const down = (id: number, spec = {}) => pod(id, { labels: GUARDED, spec, status: { conditions: [] } });
/** The status is about the healthy pods, but for those that are in other states here. */
function withPods(pods: Pod[], status = healthy.status): ClusterView {
  const safekeepers = status.safekeepers?.map((entry) => {
    const now = pods.find(({ metadata }) => metadata.uid === entry.podUid);
    return {
      ...entry,
      reachable: now?.status?.conditions?.length !== 0,
      verified: 'safekeeper.dev/verified' in (now?.metadata.labels ?? {}),
    };
  });
  return { ...healthy, pods, status: { ...status, safekeepers } };
}

describe('a safekeeper may not go', () => {
  const restarted = pod(3, { labels, status: { containerStatuses: [{ name: 'main', restartCount: 1 }] } });
  test.each([
    ['another pod is missing', [first, second], 'safekeeper 3 has no ready pod'],
    [
      'another pod is terminating',
      [first, second, pod(3, { labels, metadata: { deletionTimestamp: 'now' } })],
      'no ready pod',
    ],
    ['another pod has not been read', [first, second, pod(3, { labels, metadata: { uid: 'new' } })], 'no ready pod'],
    ["another pod's container was restarted since", [first, second, restarted], 'no ready pod'],
    [
      'another pod is not verified',
      [first, second, pod(3)],
      'has not been seen with all its replicas since it started',
    ],
  ])('while %s', (_, pods, why) => {
    expect(objectionTo(withPods(pods), first)).toContain(why);
  });

  test('while timelines need it, or nothing is known of them', () => {
    const answers = (maintenance: object | undefined) =>
      [first, second].map(
        (each) =>
          objectionTo({ ...healthy, status: { ...healthy.status, maintenance } } as ClusterView, each) === undefined,
      );
    expect(answers(healthy.status.maintenance)).toEqual([true, true]);
    expect(answers(HELD.maintenance)).toEqual([true, false]);
    expect(answers({ ...HELD.maintenance, needed: undefined })).toEqual([false, false]);
    expect(answers(undefined)).toEqual([false, false]);
  });

  test('with its disk while it is down, unless the others suffice', () => {
    const pods = [down(1), second];
    expect([false, true].map((losesDisk) => objectionTo(withPods(pods), pods[0]!, losesDisk) === undefined)).toEqual([
      true,
      false,
    ]);
  });
});

describe('the budget', () => {
  const open = { minAvailable: 2, selector: { matchLabels: { app: 'sk', ...VERIFIED } } };
  const closed = { minAvailable: 3, selector: SELECTOR };
  const plan = (pods: Pod[], view = withPods(pods)) => (planBudget({ ...view, pods }, true) as BudgetPlan).spec;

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

  test('stays open while an empty safekeeper is down, but only if its pod loses the label', () => {
    const spare = pod(4, { labels, status: { conditions: [] } });
    const view = viewOf([first, second, third, spare]);
    expect(plan([...view.pods], view)).toEqual(open);
    expect(marksFor(view, spare, undefined).labels).toMatchObject({ 'safekeeper.dev/verified': null });
    expect(planBudget(view, false)).toMatchObject({ spec: { minAvailable: 3 } });
  });

  test('selects the discovered pods without the permission to label', () => {
    expect(planBudget({ ...healthy, pods: threePods() }, false)).toMatchObject({
      spec: { minAvailable: 2, selector: SELECTOR },
    });
  });
});

const workloadOf = (spec = {}, updateRevision = 'new') =>
  ({
    kind: 'StatefulSet',
    metadata: {},
    spec: { replicas: 3, template: first, ...spec },
    status: { updateRevision },
  }) as Workload;
function rolling(view: ClusterView, workload: Workload, { nowMs = 0, foreign = [] as object[] } = {}) {
  const owners = new Map(view.pods.map((each) => [each, { workload }]));
  return {
    ...rehearsed(view, nowMs, owners),
    rolloutStates: rolloutStatesOf(view.pods, owners, nowMs),
    budgets: { own: undefined, foreign },
  } as never;
}
const describeStep = (planned: ReturnType<typeof planRollout>) =>
  planned === undefined || planned.heldBy !== undefined ? 'waits' : `${planned.kind} ${planned.pod.metadata.name}`;

describe('a rollout', () => {
  const updated = (each: Pod) => ({
    ...each,
    metadata: { ...each.metadata, labels: { ...each.metadata.labels, 'controller-revision-hash': 'new' } },
  });
  const step = (pods: Pod[], { status = healthy.status, spec = {}, ...more } = {}) =>
    describeStep(planRollout(rolling(withPods(pods, status), workloadOf(spec), more)));

  test('evicts the highest pod, and none while another is missing, unverified or lacks a replica', () => {
    expect(step([first, second, third])).toBe('Evict sk-2');
    expect(step([first, second])).toBe('waits');
    expect(step([first, second, updated(pod(3))])).toBe('waits');
    expect(step([first, second, third], { status: HELD })).toBe('waits');
  });

  test('waits while no pod is known to be a safekeeper', () => {
    const blind = { ...viewOf(), identities: [], status: { maintenance: { allowed: true, holding: 0, heldBy: [] } } };
    const pods = [1, 2, 3].map((id) => pod(id, { labels: GUARDED, spec: { containers: [{ name: 'safekeeper' }] } }));
    expect(describeStep(planRollout(rolling({ ...blind, pods }, workloadOf())))).toBe('waits');
  });

  test("waits for the workload's minReadySeconds", () => {
    const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: '1970-01-01T00:00:00Z' }];
    const pods = [first, second, updated(pod(3, { labels, status: { conditions } }))];
    const stepAt = (nowMs: number) => step(pods, { spec: { minReadySeconds: 30 }, nowMs });
    expect([stepAt(29_000), stepAt(31_000)]).toEqual(['waits', 'Evict sk-1']);
  });

  test('passes the budget of others, and is not stopped by one that allows nothing', () => {
    const budget = (disruptionsAllowed: number) => ({
      metadata: { name: 'theirs' },
      spec: { selector: SELECTOR },
      status: { disruptionsAllowed },
    });
    const steps = [[budget(1)], [budget(0)], [budget(1), budget(1)]].map((foreign) =>
      step([first, second, third], { foreign }),
    );
    expect(steps).toEqual(['Evict sk-2', 'Delete sk-2', 'Delete sk-2']);
    expect(step([first, second], { foreign: [budget(0)] })).toBe('waits');
  });

  test('is left to a StatefulSet that would bring its broken pod back in the old version', () => {
    const spec = { updateStrategy: { type: 'RollingUpdate' } };
    const guarded = (pods: Pod[]) => {
      const view = rolling(withPods(pods), workloadOf(spec)) as Parameters<typeof planRollout>[0];
      return pods.filter((each) => needsGuard(view, each, view.rolloutStates.get(each))).length;
    };
    expect([step([first, second, third], { spec }), guarded([first, second, third])]).toEqual(['Evict sk-2', 3]);
    expect([step([down(1), second, third], { spec }), guarded([down(1), second, third])]).toEqual(['waits', 0]);
    expect(step([down(1), updated(second), updated(third)], { spec })).toBe('Delete sk-0');
  });

  test('replaces a broken pod first, unless the update is broken, too, or needed WAL would go with it', () => {
    expect(step([down(1), second, third], { status: HELD })).toBe('Delete sk-0');
    const starting = pod(1, { labels: GUARDED, metadata: { creationTimestamp: new Date(0).toISOString() } });
    expect(step([starting, second, third])).toBe('waits');
    expect(step([down(1), second, updated(down(3))])).toBe('waits');
    expect(step([down(1, { volumes: [{ name: 'data', emptyDir: {} }] }), second])).toBe('waits');
  });

  test('keeps a pod that is not ready only because its node is silent', () => {
    const conditions = [
      { type: 'Ready', status: 'False' },
      { type: 'ContainersReady', status: 'True' },
    ];
    const unready = (spec = {}) => pod(1, { labels: GUARDED, spec, status: { conditions } });
    expect(step([unready(), second, third])).toBe('waits');
    expect(step([unready({ readinessGates: [{ conditionType: 'theirs' }] }), second, third])).toBe('Delete sk-0');
  });

  test('gives a pod time to become ready again after a restart of its container', () => {
    const unreadySince = (ms: number) => {
      const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: new Date(ms).toISOString() }];
      return pod(1, { labels: GUARDED, status: { conditions } });
    };
    expect(step([unreadySince(-5_000), second, third])).toBe('waits');
    expect(step([unreadySince(-65_000), second, third])).toBe('Delete sk-0');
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
    ['StatefulSet', { replicas: 3, updateStrategy: { type: 'OnDelete' } }, 'OnDelete'],
    ['StatefulSet', { replicas: 3, updateStrategy: { rollingUpdate: { partition: 2 } } }, 'Current'],
    ['Deployment', { strategy: { type: 'Recreate' } }, 'Outdated'],
    ['Deployment', { replicas: 0, strategy: { type: 'Recreate' } }, 'Released'],
    ['Deployment', { strategy: { rollingUpdate: { maxSurge: '25%' } } }, 'Surging'],
    ['Deployment', { strategy: { rollingUpdate: { maxSurge: 0 } } }, 'Surging'],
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

describe('the restore container is added', () => {
  const adoption = (pods: Pod[], { settings = { restartPods: true }, spec = {}, nowMs = 0, ...stored } = {}) => {
    const view = withPods(pods, { ...healthy.status, protection: { findings: [], ...stored } as never });
    const protection = { ...view.spec.protection, ...settings } as never;
    const current = { ...workloadOf(spec), ...('updateStrategy' in spec ? {} : { status: {} }) };
    return planAdoption(rolling({ ...view, spec: { ...view.spec, protection } }, current, { nowMs }));
  };
  const tried = (result?: string) => [
    {
      at: new Date(0).toISOString(),
      action: 'Evicted',
      cause: 'AddRestore',
      pod: 'sk-2',
      podUid: 'old',
      safekeeper: 3,
      result,
    },
  ];

  test('to running pods only with the setting, and not where a restart would update them', () => {
    const pods = [first, second, third];
    expect(describeStep(adoption(pods))).toBe('Evict sk-2');
    expect(adoption(pods, { settings: {} })).toBeUndefined();
    expect(adoption(pods, { spec: { updateStrategy: { type: 'OnDelete' } } })).toBeUndefined();
  });

  test('to a pod that has missed the webhook and is not scheduled, without the setting', () => {
    expect(describeStep(adoption([down(1, { nodeName: undefined }), second, third], { settings: {} }))).toBe(
      'Delete sk-0',
    );
  });

  test('not again and again when the pod comes back without it', () => {
    const at = (minutes: number) =>
      describeStep(adoption([first, second, third], { history: tried('Unchanged'), nowMs: minutes * 60_000 }));
    expect([at(9), at(11)]).toEqual(['waits', 'Evict sk-2']);
  });
});

describe('a repair', () => {
  const planRepair = (view: ClusterView, bad: Map<number, string[]>, nowMs: number, cause = 'ReplicaCorrupt') => {
    const wanted = new Map([...bad].map(([id, timelines]) => [id, { timelines, cause }]));
    return planWith(rehearsed(view, nowMs), wanted);
  };
  const wanted = new Map([[1, ['a/b']]]);
  const recorded = (repair: Repair | undefined, pods = [first, second, third], backoffs?: RepairBackoff[]) => {
    const protection = { findings: [], identities: [], observedEmpty: false, restores: [], repair, backoffs };
    return { ...healthy, pods, status: { ...healthy.status, protection } };
  };
  const begun = planRepair(recorded(undefined), wanted, 0).repair!;

  test('closes the budget, and is called off when another pod goes', () => {
    expect(planBudget(recorded(begun), true)).toMatchObject({ spec: { minAvailable: 3 } });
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
    const again = recorded({ ...repair, podUid: 'old' }, [...view.pods]);
    expect(planRepair(again, new Map(), 0).backoffs).toMatchObject([{ result: 'Unchanged', until: undefined }]);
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

    test('has succeeded once its pod is verified, and has failed if the replica is bad before', () => {
      const resultWith = (bad: Map<number, string[]>) =>
        planRepair(recorded(ended, undefined, backoffs), bad, 0).backoffs?.[0]?.result;
      expect([resultWith(new Map()), resultWith(wanted)]).toEqual(['Succeeded', 'Failed']);
    });

    test('has not failed when a rescue takes its next step', () => {
      const resultAfter = (restarts: number) => {
        const ofRescue = backoffs!.map((each) => ({ ...each, cause: 'Rescuing', restarts }));
        return planRepair(recorded(ended, undefined, ofRescue), wanted, 0).backoffs?.[0]?.result;
      };
      expect([resultAfter(1), resultAfter(4)]).toEqual([undefined, 'Failed']);
    });

    test('delays no other replica, here or elsewhere', () => {
      expect([next(0, new Map([[1, ['a/b', 'a/c']]])), next(0, new Map([[2, ['a/b']]]))]).toEqual([1, 1]);
    });
  });
});
