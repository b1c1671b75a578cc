import { expect, test } from 'vitest';
import { configMap, startApi } from '../../support/demo/api.ts';

const MAPS = '/api/v1/namespaces/{namespace}/configmaps';

// A real API server streams lists only on etcd 3.4.31 or later, and conda-forge has 3.4.16. Only kubectl asks for them.
test('ends the initial events of a streaming list with a marked bookmark', async () => {
  const api = await startApi();
  await api.post(MAPS, configMap('a'));
  const query = 'watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true';
  const watch = await api.watch(`${MAPS}?${query}`);
  expect(await watch.take(1)).toEqual(['ADDED a']);
  expect(await watch.next()).toMatchObject({
    type: 'BOOKMARK',
    object: { kind: 'ConfigMap', metadata: { annotations: { 'k8s.io/initial-events-end': 'true' } } },
  });
  expect((await api.get(`${MAPS}?watch=1&sendInitialEvents=true`)).status).toBe(422);
});
