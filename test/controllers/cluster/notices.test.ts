import { expect, test } from 'vitest';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { Notices } from '../../../src/controllers/cluster/notices.ts';
import { objectKey } from '../../../src/kube/object.ts';
import { isReady } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('fields that the CRDs lack cause no writes at rest', async () => {
  const world = new Stage({ timelines: 2 });
  world.api.react = ({ path, body }) => {
    const { status = {} } = path.endsWith('/status') ? JSON.parse(body ?? '{}') : {};
    const unknown = ['maintenance', 'members', 'redundancy'].find((field) => field in status);
    if (unknown === undefined) return undefined;
    const message = `failed to create typed patch object: .status.${unknown}: field not declared in schema`;
    return { kind: 'Answer', status: 500, body: { kind: 'Status', status: 'Failure', code: 500, message } };
  };
  world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  await world.untilEvents('DefinitionsOutdated');
  await world.pass(60);
  world.api.requests.length = 0;
  // Each timeline is read every minute. Every ten minutes the CRDs get one chance to know more.
  await world.pass(300);
  expect(world.api.asked(/^PATCH .*\/status$/)).toEqual([]);
});

test('another operator is recognized by a lease that appears after our own', () => {
  const [ours, theirs] = ['one', 'two'].map((name) => ({ namespace: 'ns', name }));
  const notices = new Notices({ lease: ours, outdated: () => undefined });
  const seen = (lease: object | undefined) =>
    notices.of({ metadata: { namespace: 'ns', name: 'main' }, status: { lease } } as unknown as SafekeeperCluster);
  // An earlier lease may be that of a former operator.
  expect([seen(theirs), seen(undefined), seen(ours)]).toEqual([[], [], []]);
  expect(seen(theirs)).toMatchObject([{ reason: 'AnotherOperator', message: expect.stringContaining('ns/two') }]);
  // A new cluster may have the name of a deleted one.
  notices.forget(objectKey({ namespace: 'ns', name: 'main' }));
  expect(seen(theirs)).toEqual([]);
});
