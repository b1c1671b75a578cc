import { randomUUID } from 'node:crypto';
import { beforeAll, expect, test } from 'vitest';
import { bounds } from '../../src/api/bounds.ts';
import { encodePage, SHARD_COUNT } from '../../src/api/ledger.ts';
import { packBranches } from '../../src/api/packed-branches.ts';
import { BAD_REPLICAS_MAX, NAMED_TIMELINES_MAX, podMarks, REPAIR_TIMELINES_MAX } from '../../src/api/protection.ts';
import { systemClock } from '../../src/base/clock.ts';
import { configMapPages } from '../../src/controllers/cluster/ledger-pages.ts';
import { Ledger } from '../../src/controllers/state/ledger.ts';
import { factEntries, replicaEntry } from '../../src/controllers/state/stored-facts.ts';
import { TimelineTable } from '../../src/controllers/state/table.ts';
import { toldTimelines } from '../../src/controllers/state/told-timelines.ts';
import { LOST_BRANCHES_MAX } from '../../src/domain/rescue/branches.ts';
import type { Pod } from '../../src/kube/core-objects.ts';
import type { KubeClient } from '../../src/kube/kube-client.ts';
import type { KubeObject } from '../../src/kube/object.ts';
import { writePolicy } from '../../src/protection/new-pods/admission-policy.ts';
import { planStandingInjections } from '../../src/protection/new-pods/standing-injection.ts';
import { learnIdentities } from '../../src/protection/pods/identities.ts';
import { rosterFor } from '../../src/protection/pods/roster.ts';
import { clusterObject, timelineObject } from '../support/api/objects.ts';
import { commitTo } from '../support/controllers/largest.ts';
import { Api } from '../support/demo/api.ts';
import { PATIENCE_MS } from '../support/eventually.ts';
import { testClient, testRuntime } from '../support/kube/runtime.ts';
import { startOwnKubeApiserver } from '../support/kubernetes/api-server.ts';
import { installDefinitions } from '../support/kubernetes/definitions.ts';
import { openDoor } from '../support/kubernetes/door.ts';
import { pod, viewOf } from '../support/protection/views.ts';

// What the operator stores at the limits of docs/reference/limits.md fits a real API server and its etcd.

const never = new AbortController().signal;
const GROUP = '/apis/safekeeper.dev/v1alpha1/namespaces/{namespace}';
const NOW = '2030-01-01T00:00:00Z';
const range = (length: number) => Array.from({ length }, (_, n) => n);
const hex = (n: number) => n.toString(16).padStart(32, '0');
const newTable = () => new TimelineTable({ metadata: {} } as never, [], systemClock);

let url: string;
let client: KubeClient;
beforeAll(async () => {
  const server = await startOwnKubeApiserver([
    '--feature-gates=MutatingAdmissionPolicy=true',
    '--runtime-config=admissionregistration.k8s.io/v1beta1=true',
  ]);
  const door = await openDoor({ ...server, headers: { authorization: `Bearer ${server.token}` } });
  await installDefinitions(door.url);
  [url, client] = [door.url, testClient(door.url, testRuntime(systemClock))];
  return async () => {
    await door[Symbol.asyncDispose]();
    await server[Symbol.asyncDispose]();
  };
});

/** With a name of the longest kind. */
async function newNamespace(): Promise<Api> {
  const api = new Api({ url, namespace: randomUUID().padStart(63, 'n') });
  await api.post('/api/v1/namespaces', { metadata: { name: api.namespace } });
  await api.post('/api/v1/namespaces/{namespace}/serviceaccounts', { metadata: { name: 'default' } });
  return api;
}

async function expectStatusStored(api: Api, plural: string, object: { metadata: { name: string } }, status: object) {
  const named = { ...object, metadata: { name: object.metadata.name } };
  expect((await api.post(`${GROUP}/${plural}`, named)).status).toBe(201);
  const path = `${GROUP}/${plural}/${named.metadata.name}/status?fieldManager=safekeeper-operator`;
  const reply = await api.send(
    'PATCH',
    path,
    { ...named, spec: undefined, status },
    { contentType: 'application/apply-patch+yaml' },
  );
  expect(reply.status, JSON.stringify(reply.body.message)?.slice(0, 500)).toBe(200);
}

async function expectLedgerStored(namespace: string, table: TimelineTable) {
  const pages = configMapPages(client, namespace, randomUUID());
  await new Ledger(table, pages, () => undefined).save(never);
  const next = newTable();
  await new Ledger(next, pages, () => undefined).load(never);
  expect(next.size).toBe(table.size);
}

test('the clusters of a namespace share the ledger, also when each would fill its first page', async () => {
  const [api, table] = [await newNamespace(), newTable()];
  for (const round of range(4)) {
    for (const n of range(4_000)) commitTo(table, n, { round });
    await expectLedgerStored(api.namespace, table);
  }
  const { body } = await api.get('/api/v1/namespaces/{namespace}/configmaps');
  const annotations = (body.items as unknown as KubeObject[]).map(({ metadata }) => metadata.annotations);
  expect(annotations).toEqual(range(SHARD_COUNT + 1).map(() => ({ 'reloader.stakater.com/ignore': 'true' })));
});

test('the ledger takes timelines with the most members, and with the most lost branches', async () => {
  const [api, table] = [await newNamespace(), newTable()];
  const members = range(bounds.memberCountMax).map((n) => BigInt(Number.MAX_SAFE_INTEGER - n));
  for (const n of range(4_000)) commitTo(table, n, { members });
  for (const n of range(60)) {
    const lost = new Map(range(LOST_BRANCHES_MAX).map(() => [randomUUID().replaceAll('-', ''), 'a'.repeat(12)]));
    commitTo(table, n).learn({ branches: { lost, doubted: new Map() } as never });
  }
  await expectLedgerStored(api.namespace, table);
});

test.each([
  [100_000, 3],
  [80_000, 5],
])('a shard of %i timelines fits, with %i members each among the most safekeepers', async (count, memberCount) => {
  const [api, table] = [await newNamespace(), newTable()];
  // The fullest of the shards has 3 % more than their average.
  for (const n of range(Math.ceil((1.03 * count) / SHARD_COUNT)))
    commitTo(table, n, { members: membersOf(n, memberCount) });
  const entries = new Map([...table.values()].map((record) => [record.name.key, record]));
  const page = encodePage({ namespace: api.namespace, shards: [], entries });
  await configMapPages(client, api.namespace, randomUUID()).write(1, page, never);
});

function membersOf(n: number, count: number): bigint[] {
  const step = 1 + 2 * (Math.floor(n / bounds.safekeeperCountMax) % 64);
  return range(count)
    .map((at) => BigInt(1 + ((n + at * step) % bounds.safekeeperCountMax)))
    .sort((a, b) => Number(a - b));
}

/** A cluster in which every timeline lacks replicas, and every safekeeper has all the decisions that it can have. */
async function troubledCluster(safekeeperCount: number, memberCount: number) {
  const table = newTable();
  const loss = { sinceMs: 0, since: NOW, reportedSinceMs: 0 };
  for (const n of range(bounds.recordCountMax)) {
    // On a busy machine this outlasts idle connections. Their end has to be noticed before the next request.
    await new Promise(setImmediate);
    const members = membersOf(n % bounds.recordGroupCountMax, memberCount);
    commitTo(table, n, { members }).learn({ losses: new Map(members.slice(1).map((id) => [id, loss])) as never });
  }
  const names = [...table.values()].map(({ name }) => name.key);
  const host = (id: number) =>
    `${`safekeeper-${id}`.padStart(63, 'p')}.${'s'.repeat(63)}.${'n'.repeat(63)}.svc.cluster.local`;
  const members = range(memberCount).map((id) => ({ id, host: host(id), pgPort: 5454 }));
  const seed = { lsn: 'FFF/FFFFFFFF', term: '1800000000000', pgVersion: 17, generation: 9, members, gone: [] };
  const acceptedLosses = names.slice(0, 250).map((timeline) => ({ timeline, proposal: 'a'.repeat(12), seed }));
  const pods = range(safekeeperCount).map((n) => pod(n + 1, { metadata: { name: `${n}`.padStart(63, 'p') } }));
  const view = viewOf(pods);
  const identities = learnIdentities(
    [],
    view.status,
    pods,
    () => '/data/sk',
    () => ({
      badReplicas: names.slice(0, BAD_REPLICAS_MAX),
      acceptedLosses,
    }),
  );
  const repair = {
    safekeeper: 1,
    podUid: 'uid-1',
    timelines: names.slice(0, REPAIR_TIMELINES_MAX),
    restarts: 1,
    decidedAt: NOW,
  };
  const protection = {
    findings: [],
    restores: [],
    observedEmpty: false,
    identities,
    repair,
    timelines: toldTimelines(table),
  };
  const safekeepers = view.status.safekeepers!.map((each, n) => ({
    ...each,
    url: `https://${host(n)}:7676`,
    pod: pods[n]!.metadata.name,
    node: 'n'.repeat(63),
    lastSeen: NOW,
  }));
  const status = { ...table.stored.write(table.values(), [], true), safekeepers, protection };
  return { ...view, identities, status };
}

test.each([
  [3, 3],
  [12, 3],
  [bounds.safekeeperCountMax, 5],
  [bounds.memberCountMax, bounds.memberCountMax],
])(
  'status and roster of %i safekeepers fit, with %i members for each timeline',
  async (safekeeperCount, memberCount) => {
    const [api, view] = [await newNamespace(), await troubledCluster(safekeeperCount, memberCount)];
    await expectStatusStored(api, 'safekeeperclusters', clusterObject({}, 'c'.repeat(63)), view.status);
    expect(view.status.protection.timelines.groups.flatMap(({ names }) => names)).toHaveLength(NAMED_TIMELINES_MAX);
    expect(view.identities.every(({ acceptedLosses }) => acceptedLosses !== undefined)).toBe(true);

    const roster = rosterFor(view, view.spec.source.pods, view.pods[0]!);
    const metadata = { name: 'sk', annotations: { [podMarks.roster]: JSON.stringify(roster) } };
    const created = await api.post('/api/v1/namespaces/{namespace}/pods', {
      metadata,
      spec: { containers: [{ name: 'a', image: 'a' }] },
    });
    expect(created.status, JSON.stringify(created.body.message)).toBe(201);
  },
);

test('the status of a timeline fits, with the most members and lost branches', async () => {
  const members = range(bounds.replicaCountMax).map((n) => BigInt(Number.MAX_SAFE_INTEGER - n));
  const record = commitTo(newTable(), 0, { members });
  const causes = (from: number) => new Map(range(LOST_BRANCHES_MAX).map((n) => [hex(from + n), 'a'.repeat(12)]));
  const branches = packBranches({ lost: causes(0), doubted: causes(5_000), cutLsn: 2n ** 64n - 1n } as never);
  const replicas = members.map((id) => replicaEntry({ id, state: 'Present' } as never, record));
  const status = { ...factEntries(record, false), replicas, internal: { branches } };
  await expectStatusStored(await newNamespace(), 'safekeepertimelines', timelineObject(), status);
});

test('an admission policy of the largest size is stored, and still adds restore', async () => {
  const api = await newNamespace();
  const pods = [1, 2, 3].map((id) => pod(id, { container: { image: 'neon' } }));
  const evidence = {
    ...viewOf(pods),
    namespace: api.namespace,
    operator: { image: 'operator' },
    owners: new Map(pods.map((each) => [each, {}])),
  };
  const wanted = planStandingInjections(evidence as never);
  const place = { version: 'v1beta1', owner: { apiVersion: 'v1', kind: 'Namespace', name: 'limits', uid: 'uid' } };
  const write = (name: string, injections: typeof wanted) =>
    writePolicy(client, place, { namespace: api.namespace, name }, injections, never);
  // Each costs as much as a real one, but is for other pods. They come first, by their cluster's name.
  const others = (count: number) => new Map(range(count).map((n) => [n, wanted.get(1)!.replaceAll('sk-0', 'sk-x')]));
  const count = Math.floor((512 * 1024) / (wanted.get(1)!.length + 100)) - 3;
  await write('a', others(count));
  await write('main', wanted);
  await expect(write('z', others(10))).rejects.toMatchObject({ reason: 'TooLarge' });
  const { metadata, spec } = pods[0]!;
  const create = async () => {
    const { body } = await api.post('/api/v1/namespaces/{namespace}/pods?dryRun=All', {
      metadata: { ...metadata, uid: undefined },
      spec,
    });
    return (body as unknown as Partial<Pod>).spec?.initContainers?.[0].image ?? body.message;
  };
  await expect.poll(create, { timeout: PATIENCE_MS, interval: 500 }).toBe('operator');
});
