import { expect, test } from 'vitest';
import type { SafekeeperClusterStatus } from '../../src/api/cluster-status.ts';
import type { SafekeeperCluster } from '../../src/api/resources.ts';
import { describeUnexpected, reportingErrors } from '../../src/controllers/unexpected.ts';
import { startDeadline } from '../../src/base/deadline.ts';
import { Failure } from '../../src/base/failure.ts';
import type { ObjectKey } from '../../src/kube/object.ts';
import { createRegistry } from '../../src/observability/metrics.ts';
import { createOperatorMetrics } from '../../src/observability/operator-metrics.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';
import { ClusterController } from '../support/controllers/cluster-controller.ts';
import { conditionOf } from '../support/controllers/conditions.ts';

const KEY = 'default/main' as ObjectKey;
const never = new AbortController().signal;

function watched(reconcile: (signal: AbortSignal) => Promise<never>) {
  const metrics = createOperatorMetrics(createRegistry(), {
    timelines: () => [],
    clusters: () => [],
    runningRecoveries: () => 0,
    scans: () => [],
  });
  const reported: unknown[] = [];
  const report = async (_key: ObjectKey, error: unknown, signal: AbortSignal) => {
    signal.throwIfAborted();
    reported.push(error);
    throw new Error('the API server does not answer');
  };
  const clock = new FakeClock();
  const visit = reportingErrors((_key, signal) => reconcile(signal), {
    controller: 'timeline',
    metrics,
    clock,
    report,
  });
  const count = async () => (await metrics.unexpectedErrors.get()).values[0]?.value ?? 0;
  return { visit, reported, count, clock };
}

test('an error that nobody expected is reported and counted, and the visit still fails', async () => {
  const error = new TypeError('Cannot read properties of undefined');
  const { visit, reported, count } = watched(() => Promise.reject(error));
  await expect(visit(KEY, never)).rejects.toBe(error);
  expect(reported).toEqual([error]);
  expect(await count()).toBe(1);
});

test('an expected failure is left to the retries', async () => {
  const { visit, reported, count } = watched(() => Promise.reject(new Failure('Unreachable', 'no route')));
  await expect(visit(KEY, never)).rejects.toThrow('no route');
  expect(reported).toEqual([]);
  expect(await count()).toBe(0);
});

test('a failure that lasts for a minute is reported, because the status is not refreshed meanwhile', async () => {
  const { visit, reported, count, clock } = watched(() => Promise.reject(new Failure('Unreachable', 'no route')));
  await expect(visit(KEY, never)).rejects.toThrow('no route');
  await clock.advance(60_000);
  await expect(visit(KEY, never)).rejects.toThrow('no route');
  expect(reported).toHaveLength(1);
  expect(describeUnexpected(reported[0], 'nothing is known')).not.toContain('report');
  expect(await count()).toBe(0);
});

test('a visit that does not end in time is reported, one that is stopped is not', async () => {
  const { visit, reported } = watched(
    (signal) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
  );
  using deadline = startDeadline(1, 'the visit', never);
  await expect(visit(KEY, deadline.signal)).rejects.toThrow('took longer');
  expect(reported).toHaveLength(1);
  const stopping = new AbortController();
  const stopped = visit(KEY, stopping.signal);
  stopping.abort(new Failure('ShuttingDown', 'the operator stops'));
  await expect(stopped).rejects.toThrow('the operator stops');
  expect(reported).toHaveLength(1);
});

test('a cluster says what an unexpected error stops, and is Unknown until it is over', async () => {
  const controller = new ClusterController();
  const cluster = {
    apiVersion: 'safekeeper.dev/v1alpha1',
    kind: 'SafekeeperCluster',
    metadata: { name: 'main', namespace: 'default', uid: '1', generation: 1 },
    spec: { safekeepers: [{ id: 1, url: REFUSING_URL }] },
  } as SafekeeperCluster;
  const { entry: known } = await controller.visit(cluster);
  controller.events.length = 0;
  // One scan fails, and the rest of the reconcile continues.
  const { timelines } = known.cluster;
  timelines.follow = () => {
    delete timelines.follow;
    throw new TypeError('views is undefined');
  };
  const withStatus = (status: SafekeeperClusterStatus | undefined) => ({ ...cluster, status }) as SafekeeperCluster;
  const { status, entry } = await controller.visit(cluster);
  expect(status?.message).toMatch(/^Needs you: .*lost replicas may be noticed late: views is undefined.*report/);
  expect(conditionOf(withStatus(status), 'Ready')).toMatchObject({ status: 'Unknown', reason: 'InternalError' });
  expect(conditionOf(withStatus(status), 'Stalled')).toMatchObject({ status: 'True', reason: 'InternalError' });
  expect(controller.events).toEqual(['InternalError']);
  expect(entry?.kind).toBe('Usable');
  const next = await controller.visit(withStatus(status));
  expect(conditionOf(withStatus(next.status), 'Ready')?.reason).not.toBe('InternalError');
});
