import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { recover, type RecoveryOrder } from '../../../src/controllers/recoveries/run-recovery.ts';
import { takeRecoveryResult } from '../../../src/controllers/timeline/ended.ts';
import type { RecoveryTask } from '../../../src/controllers/recoveries/recovery-task.ts';
import { Tracking } from '../../../src/controllers/state/tracking.ts';
import { EMPTY_MEMORY } from '../../../src/domain/recovery/recovery-memory.ts';
import { KnownDisks } from '../../../src/recovery/known-disks.ts';
import { FakeClock } from '../../support/fake-clock.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const NO_PROGRESS = { phase: 'Pulling', chosenDonor: undefined, bytesDone: undefined } as const;

function orderWith(values: Pick<RecoveryOrder, 'clock' | 'objection' | 'takeTurn'>): RecoveryOrder {
  const order = {
    intent: { recipient: 2n, members: { all: [2n] }, witnesses: [], raised: [], fence: { term: 1n, lost: new Map() } },
    cluster: { safekeepers: new Map([[2n, {}]]) },
    tracking: { memory: EMPTY_MEMORY, disks: new KnownDisks(values.clock) },
    engine: { fence: async () => ({ kind: 'Raised', atMs: 0 }) },
    ...values,
  };
  return order as unknown as RecoveryOrder;
}

test('a recovery that does not get its turn gives up its place, which is no failure', async () => {
  const gaveUp: unknown[] = [];
  const order = orderWith({
    clock: new FakeClock(),
    objection: async () => undefined,
    takeTurn: (signal: AbortSignal) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => {
          gaveUp.push(signal.reason);
          reject(signal.reason as Error);
        });
      }),
  });
  const recovering = recover(order, NO_PROGRESS, new AbortController().signal);
  await vi.advanceTimersByTimeAsync(60_000);
  const result = await recovering;
  expect(result).toMatchObject({ kind: 'Overtaken' });
  expect(gaveUp).toHaveLength(1);

  const task = { result, intent: order.intent, attempt: 1 } as unknown as RecoveryTask;
  const tracking = new Tracking({ damaged: [] }, {}, new FakeClock());
  tracking.begin(task);
  expect(takeRecoveryResult({ tracking, clock: new FakeClock() } as never)).toBe(task);
  expect(tracking).toMatchObject({ task: undefined, ended: [], failed: undefined });
});

test.each([
  ['comes in a moment', 500, 1],
  ['takes a while', 5_000, 2],
])('whose turn %s asks the API server again only if its answer has become old', async (_name, turnMs, asked) => {
  let nowMs = 0;
  const answers = [undefined, 'another operator has it'];
  const given: Array<string | undefined> = [];
  const dispose = vi.fn();
  const recovering = recover(
    orderWith({
      clock: Object.assign(new FakeClock(), { monotonicMs: () => nowMs }),
      objection: async () => {
        given.push(answers.shift());
        return given.at(-1);
      },
      takeTurn: async () => {
        nowMs += turnMs;
        return { startPull: () => Promise.reject(new Error('not that far')), [Symbol.dispose]: dispose };
      },
    }),
    NO_PROGRESS,
    new AbortController().signal,
  );
  const result = await recovering;
  expect(given).toHaveLength(asked);
  const isTakenOver = result.kind === 'Discarded' && result.message.startsWith('another operator');
  expect(isTakenOver).toBe(asked === 2);
  expect(dispose).toHaveBeenCalledOnce();
});

test('a recovery that another operator has taken over does not wait for its turn', async () => {
  const takeTurn = vi.fn();
  const order = orderWith({ clock: new FakeClock(), objection: async () => 'another operator has it', takeTurn });
  expect(await recover(order, NO_PROGRESS, new AbortController().signal)).toMatchObject({ kind: 'Discarded' });
  expect(takeTurn).not.toHaveBeenCalled();
});
