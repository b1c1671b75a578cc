import { expect, test } from 'vitest';
import { raiseFence } from '../../src/recovery/raise-fence.ts';
import { FENCE_TERM, ids, observe, present } from '../support/domain/observations.ts';

test.each([
  ['is being elected on the witness', { compute: 'Streaming', term: 4 }, {}, 'Election', []],
  ['writes only to a hollow replica', { flushLsn: 2_000 }, { compute: 'Streaming' }, 'Raised', ids(1, 2)],
])('the fence beside a compute that %s', async (_name, witness, hollow, kind, expected) => {
  const bumped: bigint[] = [];
  const target = {
    source: { clock: { monotonicMs: () => 0 } },
    clientOf: (id) => ({ termBump: () => bumped.push(id) }),
  };
  const intent = { fence: { term: FENCE_TERM }, raised: ids(1, 2), witnesses: ids(1), duringElection: false };
  const reads = observe({ 1: present(witness), 2: present(hollow) });
  const raised = await raiseFence(intent, reads, target, new AbortController().signal);
  expect([raised.kind, bumped]).toEqual([kind, expected]);
});
