import { expect, test } from 'vitest';
import type { ContainerStatus, Pod } from '../../src/kube/core-objects.ts';
import { podTrouble, rootTrouble } from '../../src/kube/pod-trouble.ts';

type State = NonNullable<ContainerStatus['state']>;

const waiting = (reason: string, message?: string): State => ({
  waiting: { reason, ...(message === undefined ? {} : { message }) },
});
const ended = (exitCode: number): State => ({ terminated: { exitCode } });
const RUNNING: State = { running: {} };
const INITIALIZING = waiting('PodInitializing');

/** A pod of deploy/restore: the states of its containers, and how the first of them ended before. */
function troubleOf(restore: State | undefined, safekeeper: State, lastState?: State) {
  const status = (name: string, state: State) => ({ name, image: `registry/${name}:1`, state });
  const last = lastState === undefined ? {} : { lastState };
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'neon', name: 'safekeeper-1' },
    status: {
      conditions: [{ type: 'PodScheduled', status: 'True' }],
      ...(restore === undefined ? {} : { initContainerStatuses: [{ ...status('restore', restore), ...last }] }),
      containerStatuses: [{ ...status('safekeeper', safekeeper), ...(restore === undefined ? last : {}) }],
    },
  };
  return podTrouble(pod);
}

test.each([
  ['runs', ended(0), RUNNING, undefined],
  ['refills its disk', RUNNING, INITIALIZING, /restore is still running/],
  ['has no image', undefined, waiting('ErrImagePull', 'not found'), /registry.safekeeper:1.*pulled/],
  ['has no image for restore', waiting('ImagePullBackOff', 'Back-off'), INITIALIZING, /registry.restore:1.*pulled/],
  [
    'lacks a Secret',
    undefined,
    waiting('CreateContainerConfigError', 'secret "token" not found'),
    /safekeeper .*secret "token" not found/,
  ],
  ['is being made', waiting('ContainerCreating'), INITIALIZING, /restore has not started/],
])('a pod that %s', (_case, restore, safekeeper, trouble) => {
  expect(troubleOf(restore, safekeeper)?.problem).toEqual(trouble && expect.stringMatching(trouble));
});

test('a container that ends again and again is described in one way throughout', () => {
  const texts = [
    troubleOf(undefined, ended(2)),
    troubleOf(undefined, waiting('CrashLoopBackOff', 'back-off 10s restarting failed container'), ended(2)),
    troubleOf(undefined, waiting('CrashLoopBackOff', 'back-off 20s restarting failed container'), ended(2)),
    troubleOf(waiting('CrashLoopBackOff', 'back-off 20s restarting failed container'), INITIALIZING, ended(2)),
  ].map((trouble) => trouble?.problem);
  expect(new Set(texts.slice(0, 3))).toEqual(new Set([expect.stringMatching(/safekeeper .*code 2/)]));
  expect(texts[3]).toMatch(/restore .*code 2/);
});

test('a pod that no node takes', () => {
  const conditions = [
    { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: '0/1 nodes are available' },
  ];
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'neon', name: 'a' },
    status: { conditions },
  };
  expect(podTrouble(pod)?.problem).toContain('0/1 nodes are available');
});

test('a pod that cannot start says more than one whose restore may wait for it', () => {
  const restoring = troubleOf(RUNNING, INITIALIZING)!;
  const stuck = troubleOf(ended(0), waiting('ErrImagePull'))!;
  expect([rootTrouble([restoring, stuck]), rootTrouble([restoring])]).toEqual([stuck, restoring]);
});
