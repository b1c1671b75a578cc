import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { createLogger } from '../../src/base/log.ts';
import { SECRETS } from '../../src/kube/core-objects.ts';
import { ensureCertificate } from '../../src/protection/webhook/certificate.ts';
import { admissionHandler } from '../../src/protection/webhook/handler.ts';
import { listen } from '../../src/http/server.ts';
import { place, TestWorld } from '../support/controllers/test-operator.ts';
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
  const handler = admissionHandler({ client: world.client, image: 'a', log: createLogger('silent') });
  await using server = await listen(handler, { host: '127.0.0.1', port: 0 });
  const post = (body: string) => fetch(`${server.url}/inject/neon/main`, { method: 'POST', body });
  const review = (namespace: string, object: unknown) => JSON.stringify({ request: { uid: 'u', namespace, object } });
  for (const body of ['', 'null', review('neon', {}), review('other', pod(1))])
    expect((await post(body)).status).toBe(400);
  expect(await (await post(review('neon', pod(1)))).json()).toHaveProperty('response', { uid: 'u', allowed: true });
});
