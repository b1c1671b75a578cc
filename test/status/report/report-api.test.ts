import { afterEach, beforeEach, expect, test } from 'vitest';
import { CLUSTER_RESOURCE } from '../../../src/api/names.ts';
import { collectReport } from '../../../src/status/report/collect.ts';
import { formatReport, withoutSecrets } from '../../../src/status/report/format.ts';
import { readOperatorLogs } from '../../../src/status/report/operator-logs.ts';
import type { KubeClient } from '../../../src/kube/kube-client.ts';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { EventRecorder } from '../../../src/kube/reporting/events.ts';
import { LEASES } from '../../../src/kube/leadership/lease-record.ts';
import { NEVER, ObjectsWorld } from '../../support/cli/api-objects.ts';
import { patchStatus } from '../../support/kube/patch-status.ts';
import { clusterObject, proposedStatus, REDUNDANT, timelineObject } from '../../support/status/objects.ts';

let world: ObjectsWorld;
beforeEach(async () => {
  world = await ObjectsWorld.open();
});
afterEach(() => world[Symbol.asyncDispose]());

test('a report has statuses, events and versions, and says what it could not read', async () => {
  const { client, namespace, runtime } = world;
  const lease = { namespace, name: 'safekeeper-operator' };
  await client.create(
    LEASES,
    {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: lease,
      spec: { holderIdentity: 'operator-0_abc' },
    },
    NEVER,
  );
  await world.put(clusterObject('main', REDUNDANT));
  await patchStatus(client, CLUSTER_RESOURCE, { namespace, name: 'main' }, { status: { lease } }, NEVER);
  await world.put(timelineObject('shop', proposedStatus('abc')));
  const recorder = new EventRecorder({ client, runtime, component: 'safekeeper-operator', instance: 'operator-0' });
  const stop = new AbortController();
  const sending = recorder.run(stop.signal);
  recorder.record(await world.timeline('shop'), { type: 'Warning', reason: 'ReplicaLost', message: 'It is gone.' });
  await recorder.flush(NEVER);
  stop.abort();
  await sending;

  const sections = await collectReport(client, namespace, NEVER);
  expect(sections.map(({ title }) => title)).toEqual(['versions', 'clusters', 'timelines', 'events', 'log']);
  const text = formatReport(sections, '2026-01-01T00:00:00Z');
  expect(text).toContain('==== timelines: 1 waiting for you');
  expect(text).toMatch(/proposal:\n\s+.*/);
  expect(text).toContain(`Warning  ReplicaLost  SafekeeperTimeline/${namespace}/shop  It is gone.`);
  expect(text).toContain('==== log: not available, because no pod of the operator was found');
});

test("a report has the logs of all pods of the operator, the leader's first, and of what ended before", async () => {
  const { namespace } = world;
  const status = { lease: { namespace, name: 'safekeeper-operator' } };
  const holder = { spec: { holderIdentity: 'renamed-1_abc' } };
  const pod = (name: string, image: string, lastState = {}) => ({
    metadata: { namespace, name },
    spec: { containers: [{ name: 'operator', image }] },
    status: { containerStatuses: [{ name: 'operator', image, lastState }] },
  });
  const pods = [
    pod('standby', 'registry.example.com/safekeeper-operator:1', { terminated: { exitCode: 134 } }),
    pod('other-operator', 'registry.example.com/other:1'),
    pod('renamed-1', 'registry.example.com/sk:1'),
  ];
  const client = {
    get: async () => holder,
    list: async () => ({ metadata: {}, items: pods }),
    text: async (path: string, query: Record<string, string>) =>
      `${path.split('/').at(-2)} ${query['previous'] ?? 'now'}`,
  } as unknown as KubeClient;
  const cluster = { ...clusterObject('main', REDUNDANT), status } as SafekeeperCluster;
  const logs = await readOperatorLogs(client, [cluster, cluster], NEVER);
  expect(logs.map(({ text }) => text)).toEqual(['renamed-1 now', 'standby now', 'standby true']);
  expect(logs[0]?.about).toMatch(/renamed-1, which leads$/);
  expect(logs[2]?.about).toMatch(/standby, before it ended with exit code 134$/);
});

test('what looks like a secret is taken out', () => {
  const pem = '-----BEGIN PRIVATE KEY-----\nMC4CAQAwBQYDK2Vw\n-----END PRIVATE KEY-----';
  const texts = [
    'eyJhbGciOiJFZERTQSJ9.eyJzY29wZSI6InRlbmFudCJ9.c2lnbmF0dXJl',
    'authorization: Bearer abcdef123456',
    pem,
    'http://user:word@host',
  ];
  const cleaned = withoutSecrets(texts.join('\n'));
  for (const secret of ['eyJ', 'abcdef', 'MC4C', 'word']) expect(cleaned).not.toContain(secret);
  expect(cleaned).toContain('http://[credentials]@host');
  expect(withoutSecrets('safekeeper 3 answers at http://safekeeper-3:7676')).toBe(
    'safekeeper 3 answers at http://safekeeper-3:7676',
  );
});
