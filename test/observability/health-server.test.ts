import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { Counter } from 'prom-client';
import { expect, test } from 'vitest';
import { listen } from '../../src/http/server.ts';
import { createHealthHandler } from '../../src/observability/health-server.ts';
import { createRegistry, createRuntimeMetrics, registerProcessMetrics } from '../../src/observability/metrics.ts';

async function setUp() {
  const registry = createRegistry();
  const state: { problem: string | undefined } = { problem: 'the caches are not filled yet' };
  const handler = createHealthHandler({
    registry,
    liveness: { process: () => undefined },
    readiness: { process: () => undefined, caches: () => state.problem },
  });
  const server = await listen(handler, { host: '127.0.0.1', port: 0 });
  const get = async (path: string, method = 'GET') => {
    const response = await fetch(server.url + path, { method });
    return { status: response.status, type: response.headers.get('content-type'), text: await response.text() };
  };
  return { registry, state, get, url: server.url, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

test('/healthz and /readyz list their checks and fail independently', async () => {
  await using rig = await setUp();
  expect(await rig.get('/healthz')).toMatchObject({ status: 200, text: '[+]process ok\nok\n' });
  expect(await rig.get('/readyz')).toMatchObject({
    status: 503,
    text: '[+]process ok\n[-]caches failed: the caches are not filled yet\nnot ok\n',
  });
  rig.state.problem = undefined;
  expect(await rig.get('/readyz?verbose')).toMatchObject({ status: 200, text: '[+]process ok\n[+]caches ok\nok\n' });
});

test('/metrics has the metrics of its own registry', async () => {
  await using rig = await setUp();
  const { queueAdds } = createRuntimeMetrics(rig.registry);
  queueAdds.inc({ name: 'timeline' }, 3);
  registerProcessMetrics(rig.registry);
  const { status, type, text } = await rig.get('/metrics');
  expect([status, type]).toEqual([200, 'text/plain; version=0.0.4; charset=utf-8']);
  expect(text).toContain('workqueue_adds_total{name="timeline"} 3\n');
  expect(text).toContain('process_cpu_seconds_total');
});

test('a metric that cannot be collected is an error, not a crash', async () => {
  await using rig = await setUp();
  const collect = () => {
    throw new Error('broken');
  };
  rig.registry.registerMetric(new Counter({ name: 'broken_total', help: 'Broken.', registers: [], collect }));
  expect((await rig.get('/metrics')).status).toBe(500);
});

test('refuses other paths and methods', async () => {
  await using rig = await setUp();
  expect((await rig.get('/')).status).toBe(404);
  expect((await rig.get('/__proto__')).status).toBe(404);
  expect((await rig.get('/healthz', 'POST')).status).toBe(405);
  expect(await rig.get('/healthz', 'HEAD')).toMatchObject({ status: 200, text: '' });
});

test.each([
  ['//', 404],
  ['//x:99999999/', 404],
  ['*', 404],
  ['/%', 404],
  ['http://[', 404],
  ['http://operator:8080/healthz?verbose', 200],
])('answers the request target %s', async (path, status) => {
  await using rig = await setUp();
  const asked = request(rig.url, { path });
  asked.end();
  const [answer] = (await once(asked, 'response')) as [IncomingMessage];
  answer.resume();
  expect(answer.statusCode).toBe(status);
});

test('two registries share nothing', () => {
  const metrics = [createRegistry(), createRegistry()].map(createRuntimeMetrics);
  metrics[0]?.leader.set({ name: 'x' }, 1);
  return expect(metrics[1]?.leader.get()).resolves.toMatchObject({ values: [] });
});

test.for([
  ['127.0.0.1', 'localhost:8080', 200],
  ['::ffff:127.0.0.1', '127.0.0.1:9000', 200],
  ['::1', '[::1]:8080', 200],
  ['192.0.2.7', 'localhost:8080', 403],
  ['127.0.0.6', 'localhost:8080', 403],
  ['127.0.0.1', 'localhost.example.com:8080', 403],
] as const)('a local page for a client at %s that asks %s: %d', async ([client, host, status]) => {
  const pages = { '/': async () => ({ status: 200, contentType: 'text/html', text: 'page' }) };
  const options = { registry: createRegistry(), liveness: {}, readiness: {}, pages, arePagesLocal: true };
  const handler = createHealthHandler(options);
  await using server = await listen(
    (incoming, response) => {
      Object.defineProperty(incoming.socket, 'remoteAddress', { value: client, configurable: true });
      handler(incoming, response);
    },
    { host: '127.0.0.1', port: 0 },
  );
  const statusOf = async (path: string) => {
    const sent = request(server.url + path, { headers: { host }, agent: false }).end();
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return response.resume().statusCode;
  };
  expect([await statusOf('/'), await statusOf('/metrics'), await statusOf('/readyz')]).toEqual([status, 200, 200]);
});
