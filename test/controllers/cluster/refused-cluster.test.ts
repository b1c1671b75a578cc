import { expect, test } from 'vitest';
import type { OperatorLease } from '../../../src/api/cluster-status.ts';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { KubeApiError } from '../../../src/kube/api-error.ts';
import { clusterObject, withoutSpecField } from '../../support/api/objects.ts';
import { ClusterController } from '../../support/controllers/cluster-controller.ts';

// Objects that the current API server would refuse, or cannot check.

test('an invalid spec from before its rules is reported in words, also to its timelines', async () => {
  const object = clusterObject({ recovery: { gracePeriod: '1s' } }) as SafekeeperCluster;
  const controller = new ClusterController();
  const { result, status, entry } = await controller.visit(object);
  expect(status?.message).toContain('spec.recovery.gracePeriod must be a duration');
  expect(status?.conditions?.find(({ type }) => type === 'Stalled')).toMatchObject({ reason: 'InvalidSpec' });
  expect(controller.events).toEqual(['InvalidSpec']);
  expect(entry).toMatchObject({ kind: 'Unusable', reason: 'InvalidSpec' });
  expect(result).toEqual({ kind: 'Done' });
});

test('a spec that was edited wrongly keeps the names of the safekeepers, but not their addresses', async () => {
  const found = { id: 1, pod: 'safekeeper-1', node: 'node-1', timelines: 7 };
  const object = clusterObject({ recovery: { gracePeriod: '1s' } }) as SafekeeperCluster;
  let status = { observedGeneration: 1, safekeepers: [{ ...found, url: 'http://10.0.0.1:7676', reachable: true }] };
  for (const generation of [2, 3]) {
    const edited = { ...object, metadata: { ...object.metadata, generation }, status };
    ({ status } = await new ClusterController().visit(edited));
    expect(status.safekeepers).toBeUndefined();
    expect(status.internal.foundBefore).toEqual([found]);
  }
});

test("the status names the operator's lease, and is written again only for another one", async () => {
  const object = clusterObject({ recovery: { gracePeriod: '1s' } }) as SafekeeperCluster;
  const lease = { namespace: 'system', name: 'safekeeper-operator' };
  const visit = async (cluster: SafekeeperCluster, operatorLease?: OperatorLease) =>
    (await new ClusterController({}, { lease: operatorLease }).visit(cluster)).status;
  const status = await visit(object, lease);
  expect(status?.lease).toEqual(lease);
  const known = { ...object, status: status! };
  expect(await visit(known, { ...lease })).toBe(status);
  expect(await visit(known, { ...lease, namespace: 'neon' })).toMatchObject({ lease: { namespace: 'neon' } });
  expect((await visit(known))?.lease).toBeUndefined();
});

test('a selector of too many pods is refused and checked again', async () => {
  const pods = { discovery: { pods: { selector: { matchLabels: { app: 'everything' } } } } };
  const object = withoutSpecField(clusterObject(pods), 'safekeepers') as SafekeeperCluster;
  const items = Array.from({ length: 129 }, (_, n) => ({ metadata: { name: `pod-${n}`, uid: `${n}` } }));
  const list = () => Promise.resolve({ items, metadata: { resourceVersion: '1' } });
  const { result, status } = await new ClusterController({ list }).visit(object);
  expect(status?.message).toContain('selects more than 128 pods');
  expect(result).toEqual({ kind: 'RequeueAfter', delayMs: 10_000 });
});

test.each([
  ['Forbidden', 403, 'the operator may not list pods in namespace default. Give it permission to list pods there.'],
  ['BadRequest', 400, 'spec.discovery.pods.selector must be one that the API server accepts: unable to parse.'],
])('what the API server answers to the list of pods is said: %s', async (reason, code, words) => {
  const pods = { discovery: { pods: { selector: { matchLabels: { app: 'safekeeper' } } } } };
  const safekeepers = [{ id: 1, url: 'http://10.0.0.1:7676', reachable: true }];
  const object = { ...withoutSpecField(clusterObject(pods), 'safekeepers'), status: { safekeepers } };
  const list = () => Promise.reject(new KubeApiError(code, reason, 'unable to parse'));
  const { result, status } = await new ClusterController({ list }).visit(object as unknown as SafekeeperCluster);
  expect(status?.message).toContain(words);
  // Their pods may be gone when they are listed again.
  expect(status?.safekeepers).toEqual(safekeepers);
  expect(result).toEqual({ kind: 'RequeueAfter', delayMs: 10_000 });
});
