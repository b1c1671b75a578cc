import type { Socket } from 'node:net';
import { expect, test, vi } from 'vitest';
import { createDispatcher } from '../../src/agent/request-listener.ts';
import { systemClock } from '../../src/base/clock.ts';
import { createLogger } from '../../src/base/log.ts';
import { listen } from '../../src/http/server.ts';

const DAY_MS = 86_400_000;

test('a stream that ends just after its connection was cut ends at once, and counts as broken', async () => {
  let socket: Socket;
  async function* open() {
    yield Buffer.from('first');
    await new Promise(setImmediate);
    socket.destroy();
  }
  const handler = { access: 'Anyone', handle: async () => ({ kind: 'stream', open }) };
  const metrics = { requests: { inc: vi.fn() }, requestSeconds: { observe: vi.fn() } };
  const dispatcher = createDispatcher({
    router: { match: () => ({ handler, pattern: '/', params: {} }) },
    tokens: undefined,
    metrics,
    clock: systemClock,
    log: createLogger('silent'),
    newRequestId: () => '1',
    stallTimeoutMs: DAY_MS,
    requestBodyBytesMax: 0,
  });
  await using server = await listen(
    (request, response) => {
      ({ socket } = request);
      dispatcher.listener(request, response);
    },
    { host: '127.0.0.1', port: 0 },
  );

  await expect(fetch(server.url).then((response) => response.text())).rejects.toThrow();
  await dispatcher.settled();
  expect(metrics.requests.inc.mock.calls).toEqual([[{ method: 'GET', route: '/', status: 'broken' }]]);
});
