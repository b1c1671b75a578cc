import { pino } from 'pino';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { pull, type PullOrder } from '../../../src/controllers/recoveries/pull.ts';
import { FakeClock } from '../../support/fake-clock.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A pull that takes `tookMs` and is cancelled after a second. */
async function cancelledPull(tookMs: number) {
  const disowned: unknown[] = [];
  const client = {
    pullTimeline: (_request: unknown, _timeoutMs: number, signal: AbortSignal) =>
      new Promise((resolve, reject) => {
        setTimeout(() => resolve({ kind: 'Pulled' }), tookMs);
        signal.addEventListener('abort', () => reject(signal.reason as Error));
      }),
    clearInheritedUploads: (timeline: unknown) => {
      disowned.push(timeline);
      return Promise.resolve(disowned.length < 2 ? Promise.reject(new Error('busy')) : []);
    },
  };
  const order = {
    timeline: { tenantId: 'a', timelineId: 'b' },
    intent: { members: { membership: { generation: 0 } } },
    pullTimeoutMs: 60_000,
    stallTimeoutMs: 60_000,
    clock: new FakeClock(),
    log: pino({ level: 'silent' }),
  };
  const recovery = new AbortController();
  setTimeout(() => recovery.abort(new Error('paused')), 1_000);
  const safekeeper = { id: 2n, client, peerUrl: 'http://sk-1' } as never;
  const listener = { onBytes: () => undefined, onPulled: () => undefined };
  const pulled = pull(order as unknown as PullOrder, safekeeper, safekeeper, listener, recovery.signal).catch(
    (error: unknown) => error,
  );
  await vi.advanceTimersByTimeAsync(30_000);
  return { pulled: await pulled, disowned };
}

test('a cancelled pull may end, because a safekeeper that loses it while it installs the copy needs a restart', async () => {
  const { pulled, disowned } = await cancelledPull(2_000);
  expect(pulled).toEqual({ kind: 'Pulled' });
  // The recipient must not keep uploads of its donor, so it is asked again.
  expect(disowned).toHaveLength(2);
});

test('a cancelled pull that would take long is cut', async () => {
  const { pulled, disowned } = await cancelledPull(20_000);
  expect([pulled, disowned]).toMatchObject([{ message: 'paused' }, []]);
});
