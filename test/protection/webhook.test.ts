import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:https';
import { expect, test } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { createLogger } from '../../src/base/log.ts';
import { PODS, SECRETS } from '../../src/kube/core-objects.ts';
import { ensureCertificate } from '../../src/protection/webhook/certificate.ts';
import { admissionHandler } from '../../src/protection/webhook/handler.ts';
import { WebhookServer } from '../../src/protection/webhook/server.ts';
import { listen } from '../../src/http/server.ts';
import { place, TestWorld } from '../support/controllers/test-operator.ts';
import { PATIENCE_MS } from '../support/eventually.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { freePort } from '../support/free-port.ts';
import { pod } from '../support/protection/views.ts';

const never = new AbortController().signal;
const YEAR_MS = 365 * 24 * 3_600_000;

test('replicas agree on one certificate, and trust the old one beside its renewal', async () => {
  await using world = await TestWorld.start(0, place(0));
  const metadata = { namespace: world.api.namespace, name: 'hook' };
  await world.client.create(SECRETS, { apiVersion: 'v1', kind: 'Secret', metadata }, never);
  const after = (years: number) => ensureCertificate(world.client, metadata, Date.now() + years * YEAR_MS, never);
  const [one, other] = await Promise.all([after(0), after(0)]);
  expect([other, await after(8)]).toEqual([one, one]);
  expect(new X509Certificate(one.cert).subjectAltName).toBe(`DNS:hook.${metadata.namespace}.svc`);
  const renewed = await after(9.5);
  expect(renewed.key).not.toBe(one.key);
  for (const { cert } of [one, renewed]) expect(renewed.ca).toContain(cert.trim());
});

test('it refuses what is no review of its namespace, and admits pods of a deleted cluster unchanged', async () => {
  await using world = await TestWorld.start(0, place(0));
  const handler = admissionHandler({
    client: world.client,
    image: 'a',
    clock: systemClock,
    log: createLogger('silent'),
  });
  await using server = await listen(handler, { host: '127.0.0.1', port: 0 });
  const post = (body: string) => fetch(`${server.url}/inject/neon/main`, { method: 'POST', body });
  const review = (namespace: string, object: unknown) => JSON.stringify({ request: { uid: 'u', namespace, object } });
  for (const body of ['', 'null', review('neon', {}), review('other', pod(1))])
    expect((await post(body)).status).toBe(400);
  expect(await (await post(review('neon', pod(1)))).json()).toHaveProperty('response', { uid: 'u', allowed: true });
});

test('a replica that is told to stop serves for 5 s more, while its endpoint is removed', async () => {
  await using world = await TestWorld.start(0, place(0));
  const service = { namespace: world.api.namespace, name: 'hook', port: await freePort() };
  const metadata = { namespace: service.namespace, name: 'hook' };
  await world.client.create(SECRETS, { apiVersion: 'v1', kind: 'Secret', metadata }, never);
  const spec = { containers: [{ name: 'operator', image: 'a' }] };
  await world.client.create(PODS, { apiVersion: 'v1', kind: 'Pod', metadata, spec }, never);
  const [clock, host, log] = [new FakeClock(new Date().toISOString()), '127.0.0.1', createLogger('silent')];
  const server = new WebhookServer({ client: world.client, service, host, podName: 'hook', clock, log });
  await expect.poll(() => server.operator, { timeout: PATIENCE_MS }).toBeDefined();
  const tls = { ca: server.caBundle(), servername: `hook.${service.namespace}.svc`, agent: false };
  const review = async () => {
    const call = request({ host, port: service.port, path: '/inject/neon/main', method: 'POST', ...tls });
    call.end(JSON.stringify({ request: { uid: 'u', namespace: 'neon', object: pod(1) } }));
    const [response] = await once(call, 'response');
    return response.resume().statusCode;
  };
  const stopped = server[Symbol.asyncDispose]();
  await clock.advance(4_999);
  const late = await review().catch(String);
  await clock.advance(1);
  await stopped;
  expect([late, await review().catch(String)]).toEqual([200, expect.stringContaining('ECONNREFUSED')]);
});
