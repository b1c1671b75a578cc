import { expect, test } from 'vitest';
import { configMapName, decodePage, fileName } from '../../../src/api/ledger.ts';
import { createLogger } from '../../../src/base/log.ts';
import { configMapPages } from '../../../src/controllers/cluster/ledger-pages.ts';
import { Ledgers } from '../../../src/controllers/cluster/ledgers.ts';
import { TimelineTable } from '../../../src/controllers/state/table.ts';
import { KubeApiError } from '../../../src/kube/api-error.ts';
import type { ConfigMap } from '../../../src/kube/core-objects.ts';
import { keyOf } from '../../../src/kube/object.ts';
import { commitTo } from '../../support/controllers/largest.ts';

type Stored = Required<Pick<ConfigMap, 'metadata' | 'binaryData'>>;

const never = new AbortController().signal;

/** ConfigMaps by name, in a namespace with a quota. */
function configMaps(quota = Infinity) {
  const objects = new Map<string, Stored>();
  const get = async (_: unknown, { name }: { name: string }) => {
    if (!objects.has(name)) throw new KubeApiError(404, 'NotFound', name);
    return objects.get(name);
  };
  const mergePatch = async (type: unknown, at: { name: string }, { metadata, binaryData }: Stored) => {
    const object = await get(type, at);
    Object.assign(object.metadata, metadata);
    Object.assign(object.binaryData, binaryData);
    return object;
  };
  const apply = async (_: unknown, object: Stored) => {
    if (objects.size >= quota) throw new KubeApiError(403, 'Forbidden', 'exceeded quota');
    objects.set(object.metadata.name, object);
  };
  const journalSize = (uid: string) =>
    decodePage(Buffer.from(objects.get(configMapName(0)).binaryData[fileName(uid, 0)], 'base64'))!.entries.size;
  return { objects, journalSize, client: { get, mergePatch, apply } as never };
}

/** Clusters of 200 timelines each. `pass` runs their ledgers for that many minutes. */
async function run(client: never, uids: string[]) {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs } as never;
  const clusters = new Map(
    uids
      .map((uid) => ({ metadata: { namespace: 'neon', name: uid, uid } }))
      .map((each) => [keyOf(each), each as never]),
  );
  const tables = new Map([...clusters].map(([key, each]) => [key, new TimelineTable(each, [], clock)]));
  const registry = { timelinesOf: (key: never) => tables.get(key) };
  const ledgers = new Ledgers({
    client,
    clusters,
    registry,
    clock,
    isLeading: () => true,
    log: createLogger('silent'),
  });
  for (const [key, table] of tables) {
    await ledgers.load(clusters.get(key)!, table, never);
    for (let n = 0; n < 200; n++) commitTo(table, n);
  }
  async function pass(minutes: number, meanwhile: (round: number) => unknown = () => undefined) {
    for (let round = 1; round <= 3 * minutes; round++, nowMs += 20_000) {
      meanwhile(round);
      for (const key of clusters.keys()) await ledgers.reconcile(key, never);
    }
  }
  return { tables: [...tables.values()], pass };
}

test('Reloader is told to ignore a page, also one that an earlier release has created', async () => {
  const { objects, client } = configMaps();
  objects.set(configMapName(0), { metadata: {}, binaryData: {} });
  for (const page of [0, 1]) await configMapPages(client, 'neon', 'a').write(page, Buffer.from('x'), never);
  const ignored = [...objects.values()].map(({ metadata }) => metadata.annotations['reloader.stakater.com/ignore']);
  expect(ignored).toEqual(['true', 'true']);
});

test('a cluster at rest empties its journal only if the writes of another would repeat it', async () => {
  const [alone, shared] = [configMaps(), configMaps()];
  await (await run(alone.client, ['a'])).pass(5);
  await (await run(shared.client, ['a', 'b'])).pass(5);
  expect(alone.objects.size).toBe(1);
  expect(Math.max(shared.journalSize('a'), shared.journalSize('b'))).toBeLessThanOrEqual(50);
});

test('a quota that leaves room only for the journal is no problem while that holds everything', async () => {
  const { client, journalSize } = configMaps(1);
  const {
    tables: [table],
    pass,
  } = await run(client, ['a']);
  await pass(5, (round) => commitTo(table!, 200 + round));
  expect([journalSize('a'), table!.ledgerProblem]).toEqual([215, undefined]);
});

test.each([
  ['nobody has kept it', {}, false],
  ['an operator has kept it', { records: { keepsLedger: true } }, true],
  ['release 0.3.0 has kept it', { protection: { timelines: { areAllStored: true } } }, true],
])('a ledger that may not be read is waited for only if it exists: %s', async (_name, status, waits) => {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs } as never;
  const cluster = { metadata: { namespace: 'neon', name: 'a', uid: 'a' }, status } as never;
  const client = { get: () => Promise.reject(new KubeApiError(403, 'Forbidden', 'no')) };
  const ledgers = new Ledgers({ client, clock, log: createLogger('silent') } as never);
  const isRefused = () =>
    ledgers.load(cluster, new TimelineTable(cluster, [], clock), never).then(
      () => false,
      () => true,
    );
  expect(await isRefused()).toBe(waits);
  nowMs += 60_000;
  expect(await isRefused()).toBe(false);
});
