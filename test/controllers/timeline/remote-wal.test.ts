import { expect, test } from 'vitest';
import { deadlineExceeded } from '../../../src/base/deadline.ts';
import { findRemoteWal } from '../../../src/controllers/timeline/rescue/evidence.ts';
import { SEGMENT_BYTES } from '../../../src/domain/lsn.ts';
import { position, TIMELINE, written } from '../../support/domain/rescues.ts';

const SEGMENT = BigInt(SEGMENT_BYTES);

/** The replica ends in the first segment, the pageserver is in the second, and remote storage has all of the second. */
function find(timesOf: () => Promise<object>, signal = new AbortController().signal) {
  const answer = written(2_000, [1, 1_000]);
  const client = {
    walDigest: async (_: unknown, { until }) => ({ kind: until <= 2n * SEGMENT ? 'Read' : 'Unreadable' }),
    timelineStatus: async () => answer,
  };
  const pageservers = {
    positions: { ancestorOf: () => undefined },
    directory: { shardsOf: () => [{ client: { timesOf } }] },
  };
  const observed = {
    timeline: TIMELINE,
    record: { positions: {} },
    observation: new Map([[1n, { id: 1n, answer }]]),
    cluster: { safekeepers: new Map([[1n, { client }]]), pageservers },
  };
  return findRemoteWal(observed as never, position(SEGMENT + 1_000n) as never, signal);
}

test('a plan leaves out remote WAL whose comparison has ended without proof', async () => {
  expect(await find(async () => ({ status: 200 }))).toEqual({ remoteLsn: 0n, unusedRemoteLsn: 2n * SEGMENT });
});

test('a plan keeps remote WAL whose comparison could not be finished', async () => {
  expect(await find(() => Promise.reject(deadlineExceeded('comparing', 120_000)))).toEqual({ remoteLsn: 2n * SEGMENT });
  expect(await find(async () => ({ status: 503 }))).toEqual({ remoteLsn: 2n * SEGMENT });
});

test('a comparison that ends with its reconcile gives no result', async () => {
  const [reconcile, reason] = [new AbortController(), deadlineExceeded('the reconcile', 1_000)];
  const stop = async () => {
    reconcile.abort(reason);
    throw reason;
  };
  await expect(find(stop, reconcile.signal)).rejects.toBe(reason);
});
