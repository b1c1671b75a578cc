import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { generatedBody, WatchedBody } from '../../../src/transfer/stream/watched-body.ts';
import { never } from '../../support/transfer/harness.ts';

/** Checks the signal only between pieces, like a reader of a disk; the third piece takes a while. */
async function* pieces(signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
  for (let count = 0; count < 5; count++) {
    signal.throwIfAborted();
    if (count === 2) await delay(150);
    yield Buffer.from([count]);
  }
}

async function drain(body: WatchedBody): Promise<number> {
  let count = 0;
  for await (const _piece of body) count++;
  return count;
}

test('does not end normally when it is destroyed while a piece is generated', async () => {
  using stalled = new WatchedBody(generatedBody(pieces), { stallTimeoutMs: 50 }, never);
  await expect(drain(stalled)).rejects.toMatchObject({ reason: 'DonorStalled' });

  const stop = new AbortController();
  using stopped = new WatchedBody(generatedBody(pieces), { stallTimeoutMs: 5_000 }, stop.signal);
  setTimeout(() => stop.abort(new Error('no longer wanted')), 50);
  await expect(drain(stopped)).rejects.toThrow('no longer wanted');

  using whole = new WatchedBody(generatedBody(pieces), { stallTimeoutMs: 5_000 }, never);
  expect(await drain(whole)).toBe(5);
});
