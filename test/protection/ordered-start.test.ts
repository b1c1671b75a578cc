import { expect, test } from 'vitest';
import { checkOrderedStart } from '../../src/protection/findings/ordered-start.ts';
import { threePods, viewOf } from '../support/protection/views.ts';

const RESTORE = { name: 'restore', image: 'old', args: ['restore', '--data-dir=/data', '--roster=/roster'] };

test.each([
  ['of 0.1.1 in an ordered template', undefined, 'OrderedReady', [RESTORE], ['RestoreOutdated']],
  ['of 0.2.0', 1, 'OrderedReady', [RESTORE], []],
  ['in a parallel StatefulSet', undefined, 'Parallel', [RESTORE], []],
  ['from the webhook', undefined, 'OrderedReady', [], []],
  ['whose template was patched', undefined, 'OrderedReady', [{ ...RESTORE, image: 'new' }], []],
])('the findings for a container %s', (_, revision, podManagementPolicy, initContainers, reasons) => {
  const terminated = { message: JSON.stringify({ revision, restored: 0, bytes: 0 }) };
  const status = { initContainerStatuses: [{ name: 'restore', state: { terminated } }] };
  const pods = threePods({ spec: { initContainers: [RESTORE] }, status });
  const workload = { metadata: { name: 'sk' }, spec: { podManagementPolicy, template: { spec: { initContainers } } } };
  const owners = new Map(pods.map((pod) => [pod, { workload }]));
  expect(checkOrderedStart({ ...viewOf(pods), owners } as never).map(({ reason }) => reason)).toEqual(reasons);
});
