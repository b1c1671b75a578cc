import { expect, test } from 'vitest';
import { describeAdvice } from '../../src/domain/advice.ts';
import { blockersOf, type GateView } from '../../src/protection/disruptions/gate.ts';
import { adviseRestart } from '../../src/protection/disruptions/restart-advice.ts';
import { nodeNamed, volumeOn } from '../support/protection/nodes.ts';
import { EMPTY_SITE, type PodChanges, rehearsed, threePods, VERIFIED, viewOf } from '../support/protection/views.ts';

const PURPOSES = ['Adopt', 'Rollout', 'Repair', 'Request', 'Revive', 'NewVolume', 'Drain'] as const;

const clusterOf = (changes: PodChanges = {}, spec = {}) =>
  rehearsed(viewOf(threePods({ labels: VERIFIED, ...changes }), spec));
const healthy = clusterOf();
const withoutVolume = clusterOf({ container: { volumeMounts: [] } });
const onHostPath = clusterOf({ spec: { volumes: [{ name: 'data', hostPath: { path: '/mnt/wal' } }] } });

function cordoned(volumes: unknown[], allNodes?: unknown[], view = healthy): GateView {
  const site = { ...EMPTY_SITE, nodes: [{ ...nodeNamed('node-1'), spec: { unschedulable: true } }], volumes, allNodes };
  return { ...view, sites: new Map([...view.sites!, ['uid-1', site as never]]) };
}

function admitted(admission: unknown): GateView {
  return { ...healthy, rehearsals: healthy.rehearsals!.map((each) => ({ ...each, admission: admission as never })) };
}

test.each<[string, GateView, string]>([
  ['a healthy cluster', healthy, ''],
  ['a missing peer', { ...healthy, pods: healthy.pods.slice(0, 2) }, PURPOSES.join(' ')],
  [
    "another pod's turn",
    clusterOf({ metadata: { annotations: { 'safekeeper.dev/turn': 'uid-2 1970-01-01T00:00:00Z' } } }),
    PURPOSES.join(' '),
  ],
  [
    'a pod without a controller',
    clusterOf({ metadata: { ownerReferences: [] } }),
    'Adopt Rollout Repair Request Revive NewVolume',
  ],
  ['a local volume on a cordoned node', cordoned([volumeOn('disk', 'node-1')]), 'Adopt Rollout Repair Request'],
  ['a hostPath on a cordoned node', cordoned([], [nodeNamed('spare')], onHostPath), 'Adopt Rollout Repair Request'],
  ['a volume that may leave its cordoned node', cordoned([]), 'Adopt'],
  ['a cordoned node beside a free one', cordoned([], [nodeNamed('spare')]), 'Adopt'],
  [
    'a cordoned node beside no free one',
    cordoned([], [{ ...nodeNamed('spare'), spec: { unschedulable: true } }]),
    'Adopt Rollout Repair Request',
  ],
  ['an unread node', { ...healthy, sites: undefined }, 'Adopt Rollout Repair Request'],
  ['data on no volume', withoutVolume, 'Adopt Repair Request NewVolume'],
  ['a refused next pod', admitted({ kind: 'PodRefused' }), 'Adopt Rollout Repair Request NewVolume'],
  ['a webhook that is not called', admitted({ kind: 'NotInjected' }), 'Adopt Repair Request NewVolume'],
  ['a forbidden dry run', admitted({ kind: 'NotAllowed' }), 'Adopt'],
  ['a dry run that has not ended', admitted(undefined), 'Adopt Rollout Repair'],
  ['a pause', { ...healthy, mayRestart: false }, 'Adopt Rollout Repair Revive'],
])('what %s blocks', (_, view, blocked) => {
  expect(PURPOSES.filter((purpose) => blockersOf(view, view.pods[0]!, purpose).length > 0).join(' ')).toBe(blocked);
});

test('advice names a pod that may go, or what has to happen first', () => {
  const advice = (view: GateView, count: number) =>
    describeAdvice(adviseRestart(view, view.pods.slice(0, count), 'Restart one'), {
      namespace: 'neon',
      cluster: 'main',
    });
  const view = cordoned([volumeOn('disk', 'node-1')]);
  expect(advice(view, 3)).toBe('Restart one: `kubectl safekeepers repair 2 -n neon --cluster main`.');
  expect(advice(view, 1)).toMatch(/^Pod sk-0 must not be restarted, .* `kubectl uncordon node-1`\.$/);
  expect(advice(withoutVolume, 3)).toMatch(
    /^Pod sk-0 must not be restarted, because its data would be deleted with the pod/,
  );
});

test('a claim that is being deleted counts as a disk that goes', () => {
  const claims = new Map([['data-sk-0', { metadata: { deletionTimestamp: 'now' } } as never]]);
  const view = { ...rehearsed(viewOf()), sites: new Map([['uid-1', { ...EMPTY_SITE, claims }]]) };
  expect(blockersOf(view, view.pods[0]!, 'Repair').map(({ reason }) => reason)).toContain('DiskNeeded');
});

test.each([
  ['RestoreMisconfigured', 'RefillFailed'],
  ['PeersUnreachable', 'RefillFailed'],
  ['ImageNotPullable', 'NotRefilled'],
] as const)('the finding %s keeps a pod without a volume by the rule %s', (reason, rule) => {
  const reasonsIn = (view: GateView) =>
    blockersOf({ ...view, findings: [{ reason, message: 'A problem.' }] }, view.pods[0]!, 'Repair')
      .map((blocker) => blocker.reason)
      .filter((each) => each.includes('Refill'));
  expect(reasonsIn(withoutVolume)).toEqual([rule]);
  expect(reasonsIn(healthy)).toEqual([]);
});
