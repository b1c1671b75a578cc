import { expect, test } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { readPresence } from '../../../src/controllers/access/connection/safekeeper-handle.ts';
import { HttpClient } from '../../../src/http/client.ts';
import { SafekeeperClient } from '../../../src/safekeeper/http-api/client.ts';
import { startHttpStub } from '../../support/http-stub.ts';
import { REFUSING_URL } from '../../support/refusing-url.ts';

const never = new AbortController().signal;

test.each([
  [200, '{"id": 3}'],
  [200, 'something else'],
  [401, '{"msg": "who?"}'],
  [404, 'Not Found'],
  [503, ''],
])('a replaced safekeeper that answers %d %s still runs', async (status, body) => {
  await using http = new HttpClient();
  await using stub = await startHttpStub((_, response) => void response.writeHead(status).end(body));
  const presence = await readPresence(new SafekeeperClient({ http, url: stub.url }), systemClock, never);
  expect(presence.answer).toMatchObject({ kind: 'Unknown' });
});

test('one that refuses connections, or says nothing for a second, is silent', async () => {
  await using http = new HttpClient();
  await using stub = await startHttpStub(() => undefined);
  for (const url of [stub.url, REFUSING_URL]) {
    const presence = await readPresence(new SafekeeperClient({ http, url }), systemClock, never);
    expect(presence.answer).toMatchObject({ kind: 'Unreachable' });
  }
  expect(stub.requests).toMatchObject([{ method: 'GET', path: '/v1/status' }]);
});
