import { createHash } from 'node:crypto';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NEVER_ABORTED, untilAborted } from '../../../src/base/deadline.ts';
import { compareRemoteWal } from '../../../src/controllers/timeline/rescue/remote-commit.ts';
import { lsn, SEGMENT_BYTES } from '../../../src/domain/lsn.ts';
import { id } from '../../support/domain/observations.ts';
import { TIMELINE } from '../../support/domain/rescues.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const POSITION = lsn(0x100_0100n);
const WAL = { id: id(1), startLsn: lsn(1n), endLsn: lsn(0x200_0000n), segmentBytes: SEGMENT_BYTES };
const digestOf = (byte: number) => ({
  kind: 'Read',
  sha256: createHash('sha256').update(Buffer.of(byte)).digest('hex'),
});

/** A comparison with a pageserver that has no commit. It takes one request to the pageserver, and then twelve to the safekeeper. */
function startComparison(pageserverMs: number, digestMs: number, recordBytes = 34) {
  const respond = (delayMs: number, response: object, signal: AbortSignal) =>
    untilAborted(new Promise((resolve) => setTimeout(resolve, delayMs, response)), signal);
  const timesOf = (_shard, _timeline, _lsn, signal) => respond(pageserverMs, { status: 412 }, signal);
  const walDigest = vi.fn((_timeline, { from }, _timeoutMs, signal) =>
    respond(digestMs, digestOf(from === POSITION ? recordBytes : 0), signal),
  );
  const cluster = {
    safekeepers: new Map([[WAL.id, { client: { walDigest } }]]),
    pageservers: {
      positions: { ancestorOf: () => undefined },
      directory: { shardsOf: () => [{ client: { timesOf } }] },
    },
  };
  const onEnd = vi.fn();
  compareRemoteWal({ cluster, timeline: TIMELINE } as never, WAL, POSITION, NEVER_ABORTED).then(onEnd, onEnd);
  return { onEnd, walDigest };
}

test('a slow comparison that ends within two minutes has its result, and leaves no timer', async () => {
  const { onEnd } = startComparison(11_000, 9_000);
  await vi.advanceTimersByTimeAsync(119_000);
  expect(onEnd.mock.calls).toEqual([['Yes']]);
  expect(vi.getTimerCount()).toBe(0);
});

test("zeros at the pageserver's position do not continue its WAL", async () => {
  const { onEnd } = startComparison(1, 1, 0);
  await vi.advanceTimersByTimeAsync(100);
  expect(onEnd.mock.calls).toEqual([['No']]);
});

// The result "Unknown" would make the rescue give up the WAL in remote storage, whereas a failure is retried.
test.each([
  ['the pageserver is slow', 130_000, 0],
  ['each byte is slow', 0, 16_000],
  ['both are slow only together', 60_000, 8_000],
])('a comparison fails after two minutes and reads no more if %s', async (_name, pageserverMs, digestMs) => {
  const { onEnd, walDigest } = startComparison(pageserverMs, digestMs);
  await vi.advanceTimersByTimeAsync(119_999);
  expect(onEnd).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(onEnd.mock.calls).toEqual([[expect.objectContaining({ reason: 'DeadlineExceeded' })]]);
  walDigest.mockClear();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(walDigest).not.toHaveBeenCalled();
});
