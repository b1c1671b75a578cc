import { expect, test } from 'vitest';
import { readCredentials } from '../../../src/controllers/access/connection/credentials.ts';
import { readFixture } from '../../support/fixtures.ts';

test('Secrets and ConfigMaps may be made of files that PowerShell wrote', async () => {
  const utf16 = (text: string) => Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le').toString('base64');
  const ca = readFixture('tls', 'authority.crt').toString();
  const object = { metadata: {}, data: { token: utf16('a.b.c\n') }, binaryData: { ca: utf16(ca) } };
  const settings = {
    tokenSecretRef: { name: 's', key: 'token' },
    tls: { caConfigMapRef: { name: 'c', key: 'ca' } },
    storageController: undefined,
  };
  const client = { get: () => Promise.resolve(object as never) };
  const read = await readCredentials(client, 'neon', settings, undefined, new AbortController().signal);
  expect(read).toMatchObject({ credentials: { token: 'a.b.c', tls: { ca } } });
});
