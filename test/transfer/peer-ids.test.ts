import { expect, test } from 'vitest';
import { Failure } from '../../src/base/failure.ts';
import type { SafekeeperId } from '../../src/domain/ids.ts';
import { type Peer, PeerIds } from '../../src/transfer/peer-statuses.ts';
import { FakeClock } from '../support/fake-clock.ts';

const never = new AbortController().signal;

function peer(nodeStatus: () => Promise<{ id: SafekeeperId }>): Peer {
  return { host: 'http://safekeeper-7', client: { nodeStatus } } as unknown as Peer;
}

test('reads an id once for simultaneous callers, and again for later ones', async () => {
  const clock = new FakeClock();
  const ids = new PeerIds(clock);
  let asked = 0;
  const first = peer(async () => ({ id: BigInt(6 + ++asked) as SafekeeperId }));
  expect(await Promise.all([ids.read(first, never), ids.read(first, never)])).toEqual([7n, 7n]);
  await clock.advance(1_000);
  first.client.nodeStatus = () => Promise.reject(new Failure('Stopped', 'the client was closed'));
  expect(
    await ids.read(
      peer(async () => ({ id: 9n as SafekeeperId })),
      never,
    ),
  ).toBe(9n);
});
