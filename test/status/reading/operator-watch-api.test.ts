import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Clock } from '../../../src/base/clock.ts';
import { describeNotice } from '../../../src/status/model/operator-notice.ts';
import { OperatorWatch } from '../../../src/status/reading/operator-watch.ts';
import { type Lease, LEASES } from '../../../src/kube/leadership/lease-record.ts';
import { NEVER, ObjectsWorld } from '../../support/cli/api-objects.ts';
import { clusterObject, REDUNDANT } from '../../support/status/objects.ts';

const NAME = 'safekeeper-operator';
const NOW = '2026-01-01T12:00:00.000000Z';
const LONG_AGO = '2026-01-01T11:57:00.000000Z';

let world: ObjectsWorld;
let lease: Lease | undefined;

beforeEach(async () => {
  world = await ObjectsWorld.open();
  lease = undefined;
  for (const name of ['main', 'other']) {
    const object = clusterObject(name, REDUNDANT);
    await world.put({ ...object, status: { ...object.status, lease: { namespace: world.namespace, name: NAME } } });
  }
  // An operator without a lease is not visible.
  await world.put(clusterObject('unled', REDUNDANT));
});

afterEach(() => world[Symbol.asyncDispose]());

/** Renews the lease like an operator, or releases it without a `holder`. */
async function renew(renewTime: string, holderIdentity?: string): Promise<void> {
  const spec = { leaseDurationSeconds: 15, renewTime, ...(holderIdentity === undefined ? {} : { holderIdentity }) };
  const metadata = lease?.metadata ?? { namespace: world.namespace, name: NAME };
  const next = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec };
  lease = await (lease === undefined
    ? world.client.create(LEASES, next, NEVER)
    : world.client.replace(LEASES, next, NEVER));
}

/** The notices at noon; `meanwhile` runs between two reads. */
async function check(meanwhile: () => Promise<void> = () => Promise.resolve()) {
  const clock: Clock = { wallTimeMs: () => Date.parse(NOW), monotonicMs: () => 0, sleep: meanwhile };
  await using operators = new OperatorWatch(world.client, clock, world.namespace);
  return await operators.check();
}

test('says nothing about a renewed lease', async () => {
  await renew(NOW, 'a');
  expect(await check(() => Promise.reject(new Error('no second look')))).toEqual([]);
});

test('names the clusters of an abandoned lease, and since when', async () => {
  const key = `${world.namespace}/${NAME}`;
  const clusters = [`${world.namespace}/main`, `${world.namespace}/other`];
  expect(await check()).toEqual([{ kind: 'Absent', lease: key, renewedAt: undefined, clusters }]);
  await renew(LONG_AGO, 'a');
  expect(await check()).toEqual([{ kind: 'Absent', lease: key, renewedAt: LONG_AGO, clusters }]);
  await renew(NOW);
  expect(await check()).toEqual([{ kind: 'Absent', lease: key, renewedAt: NOW, clusters }]);
});

test('ignores wrong clocks and a change of the leader', async () => {
  await renew(LONG_AGO, 'a');
  expect(await check(() => renew('2026-01-01T11:57:02.000000Z', 'a'))).toEqual([]);
  await renew('2026-01-01T12:03:00.000000Z', 'a');
  expect(await check(() => renew('2026-01-01T12:03:02.000000Z', 'a'))).toEqual([]);
  await renew(NOW);
  expect(await check(() => renew(NOW, 'b'))).toEqual([]);
});

test('says that the state is unknown without the right to read leases', async () => {
  world.api.door.react = ({ path }) =>
    path.includes('/leases/')
      ? { kind: 'Answer', status: 403, body: { kind: 'Status', code: 403, reason: 'Forbidden', message: 'not you' } }
      : undefined;
  const problem = `you may not read the lease ${world.namespace}/${NAME}`;
  expect(await check()).toEqual([{ kind: 'Unknown', problem }]);
});

test('notices when an operator is back', async () => {
  await renew(LONG_AGO, 'a');
  const wakes: Array<() => void> = [];
  const sleep: Clock['sleep'] = (_ms, signal) =>
    new Promise((resolve) => {
      wakes.push(resolve);
      signal.addEventListener('abort', () => resolve());
    });
  const clock: Clock = { wallTimeMs: () => Date.parse(NOW), monotonicMs: () => 0, sleep };
  await using operators = new OperatorWatch(world.client, clock, world.namespace);
  const started = operators.start();
  await expect.poll(() => wakes.length).toBe(1);
  wakes.pop()?.();
  await started;
  expect(operators.notices).toHaveLength(1);
  await renew(LONG_AGO, 'b');
  wakes.pop()?.();
  await expect.poll(() => operators.notices).toEqual([]);
});

/** Responds to lists in all namespaces, which other tests share. */
function serve(lists: Record<string, object[]>): void {
  world.api.door.react = ({ path }) => {
    const items = lists[/\/(pods|deployments)\b/.exec(path)?.[1] ?? ''];
    return items && { kind: 'Answer', status: 200, body: { metadata: { resourceVersion: '1' }, items } };
  };
}

const METADATA = { namespace: 'ops', name: 'a', uid: 'a', resourceVersion: '1' };
const pod = (state: object) => ({
  metadata: METADATA,
  status: { containerStatuses: [{ name: 'operator', image: 'typo:1', state }] },
});
const UNPULLED = pod({ waiting: { reason: 'ImagePullBackOff' } });

test('says once why the pods of a new installation cannot start', async () => {
  serve({ pods: [UNPULLED, UNPULLED] });
  const clock: Clock = { wallTimeMs: () => 0, monotonicMs: () => 0, sleep: () => Promise.resolve() };
  await using operators = new OperatorWatch(world.client, clock, 'without-clusters');
  expect((await operators.check()).map((notice) => describeNotice(notice, 0))).toEqual([
    expect.stringMatching(/^The operator's pods cannot start: the image typo:1 .* -n ops`\.$/),
  ]);
});

test('says why no pod is created', async () => {
  const conditions = [{ type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' }];
  serve({ deployments: [{ metadata: METADATA, status: { conditions } }] });
  expect(await check()).toMatchObject([{ kind: 'Absent' }, { kind: 'NotStarting', problem: 'exceeded quota' }]);
});

test('says nothing of pods while one of them runs, or the lease is renewed', async () => {
  serve({ pods: [UNPULLED, pod({ running: {} })] });
  expect(await check()).toMatchObject([{ kind: 'Absent' }]);
  serve({ pods: [UNPULLED] });
  await renew(NOW, 'a');
  expect(await check()).toEqual([]);
});
