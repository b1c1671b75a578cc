import type { LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { expect, test } from 'vitest';
import { PodAddresses } from '../../../src/controllers/access/connection/pod-addresses.ts';

const pod = (ip: string) => ({ url: 'http://sk-1.neon.svc:7676', ip });

/** What a connection to the pod's name would lead to. */
function resolver(dns: { answer: string }) {
  const askDns: LookupFunction = (_name, _options, callback) => callback(null, dns.answer, 4);
  const addresses = new PodAddresses(askDns);
  const resolve = (all = false) =>
    new Promise<string | LookupAddress[]>((done, failed) =>
      addresses.lookup('sk-1.neon.svc', { all }, (error, found) => (error === null ? done(found) : failed(error))),
    );
  return { addresses, resolve };
}

test('a pod that was replaced is reached at its new address while DNS still has the old one', async () => {
  const { addresses, resolve } = resolver({ answer: '10.0.0.1' });
  addresses.update([pod('10.0.0.1')]);
  expect(await resolve()).toBe('10.0.0.1');
  addresses.update([pod('10.0.0.2')]);
  expect(await resolve()).toBe('10.0.0.2');
  expect(await resolve(true)).toEqual([{ address: '10.0.0.2', family: 4 }]);
  addresses.update([]);
  expect(await resolve()).toBe('10.0.0.1');
  addresses.update([pod('10.0.0.3')]);
  expect(await resolve()).toBe('10.0.0.3');
});

test('a name that leads to a load balancer is left to DNS', async () => {
  const { addresses, resolve } = resolver({ answer: '192.168.0.9' });
  for (const ip of ['10.0.0.1', '10.0.0.2']) {
    addresses.update([pod(ip)]);
    expect(await resolve()).toBe('192.168.0.9');
  }
});

test('a new pod whose name DNS does not know yet is unreachable, and nothing else', async () => {
  const problem = new Error('getaddrinfo ENOTFOUND');
  // With an error Node passes nothing else, whatever the type says.
  const addresses = new PodAddresses((_name, _options, callback: (error: Error) => void) => callback(problem));
  addresses.update([pod('10.0.0.1')]);
  const resolving = new Promise((_, failed) => addresses.lookup('sk-1.neon.svc', {}, failed));
  await expect(resolving).rejects.toBe(problem);
});
