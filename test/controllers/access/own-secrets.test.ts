import { expect, test } from 'vitest';
import { parseClusterSpec } from '../../../src/api/parse.ts';
import { readCredentials } from '../../../src/controllers/access/connection/credentials.ts';
import type { KubeClient } from '../../../src/kube/kube-client.ts';

test('credentials come from the namespace of the cluster, whatever a reference says', async () => {
  const elsewhere = { name: 'token', namespace: 'kube-system' };
  const parsed = parseClusterSpec({
    apiVersion: 'safekeeper.dev/v1alpha1',
    kind: 'SafekeeperCluster',
    metadata: { name: 'main', namespace: 'neon' },
    spec: {
      safekeepers: [{ id: 1, url: 'http://safekeeper-1:7676' }],
      auth: { tokenSecretRef: elsewhere },
      storageController: { url: 'http://controller:50051', tokenSecretRef: elsewhere },
    },
  });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.error));
  const asked: unknown[] = [];
  const get = async (_type: unknown, at: unknown) => {
    asked.push(at);
    return { metadata: { resourceVersion: '1' }, data: { token: Buffer.from('a.b.c').toString('base64') } };
  };
  const client = { get } as unknown as Pick<KubeClient, 'get'>;
  const read = await readCredentials(client, 'neon', parsed.value, undefined, new AbortController().signal);
  expect(read).toMatchObject({ kind: 'Read', credentials: { token: 'a.b.c', storageControllerToken: 'a.b.c' } });
  expect(asked).toEqual([{ namespace: 'neon', name: 'token' }]);
});
