// @own-process
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../../src/api/names.ts';
import type { SafekeeperTimeline } from '../../src/api/resources.ts';
import { STORAGE_CONTROLLER_URL } from '../simulation/neon/storage-controller.ts';
import { ExampleCluster } from '../support/docs/example-cluster.ts';
import { expectSample, readSample } from '../support/docs/samples.ts';
import { eventTable, kubectlGet, kubectlWatch, table, type } from '../support/docs/terminal.ts';

const CLUSTERS = CLUSTER_RESOURCE.plural;
const TIMELINES = TIMELINE_RESOURCE.plural;
const manifest = (name: string) => parse(readSample(name));

/** The manual has a table of the conditions, and one replica stands for all. */
function yamlOf({ metadata: { name, namespace, labels }, apiVersion, kind, spec, status }: SafekeeperTimeline): string {
  const shown = { ...status, conditions: undefined, replicas: status!.replicas!.slice(1, 2) };
  return stringify(
    { apiVersion, kind, metadata: { name, namespace, labels }, spec, status: shown },
    { lineWidth: 100 },
  );
}

/** A column for each version of the object. */
function conditionTable(versions: readonly SafekeeperTimeline[]): string {
  const rows = versions[0]!.status!.conditions!.map(({ type }) => [
    type,
    ...versions.map(({ status }) => status!.conditions!.find((each) => each.type === type)!.status),
  ]);
  return table([['', ...versions.map(({ status }) => status!.state!)], ...rows]);
}

async function samplesOfRecovery(seed: number) {
  await using cluster = await ExampleCluster.start(manifest('cluster'), { generations: 'Everywhere', busy: 1, seed });
  const before = kubectlGet(cluster, 'skc');
  const watched = kubectlWatch(cluster);
  const versions = cluster.list(TIMELINES);
  cluster.watch(TIMELINES, (version) => versions.push(version));

  await cluster.loseDisks(2);
  await cluster.pass(60);
  expect(watched()).toMatch(/3\/3[^]*2\/3.*GracePeriod[^]*2\/3.*Pulling[^]*3\/3/);
  return new Map([
    ['get-cluster', before],
    ['watch', watched()],
    ['conditions', conditionTable(versions as never)],
    ['events', eventTable(cluster, versions[0]!.metadata.name)],
    ['whole-timeline', yamlOf(versions.at(-1) as never)],
  ]);
}

test('the operator restores a replica while a compute writes', async () => {
  // Which peer is ahead changes all the time. The manual tells the first history in which the donor stays the same.
  let samples = await samplesOfRecovery(1);
  for (
    let seed = 2;
    !/Present .*\n.*GracePeriod +(\d) .*\n.*Pulling +\1 .*\n.*Present/.test(samples.get('watch')!);
    seed++
  )
    samples = await samplesOfRecovery(seed);
  for (const [name, text] of samples) expectSample(name, text);
});

test('a protected pod refills its disk while a compute writes', async () => {
  await using cluster = await ExampleCluster.start(manifest('protected-cluster'), { busy: 1 });
  expect(cluster.world.resources.condition('Protected')).toBe('True');
  expect(await type('kubectl safekeepers check -n neon', { cluster })).toContain('✔ Protected');
  const watched = kubectlWatch(cluster);
  await cluster.change((world) => world.deletePod(world.neon.safekeeper(2)));
  await cluster.pass(10);
  await cluster.loseDisks(2);
  await cluster.pass(60);
  expect(watched()).toMatch(/3\/3[^]*2\/3[^]*3\/3/);
  expectSample('watch-protected', watched());
});

test('the status follows a pod that refills its disk', async () => {
  await using cluster = await ExampleCluster.start(manifest('protected-cluster'), { timelines: 30, busy: 1 });
  await cluster.loseDisks(2);
  await cluster.until(() => cluster.world.resources.status.healing?.expectedEndAt !== undefined);
  const [head = ''] = (await type('kubectl safekeepers -n neon', { cluster })).split('\n\n');
  expect(head).toMatch(/safekeeper-2 on node-2[^]*refills safekeeper 2[^]*Done in[^]*To do: +Nothing/);
  expectSample('status-refill', head);
  await cluster.until(() => cluster.world.resources.saysSafe);
  expect(cluster.world.resources.status.healing).toBeUndefined();
});

test('one timeline waits for approval', async () => {
  const setup = { timelines: 3, generations: 'Everywhere' } as const;
  await using cluster = await ExampleCluster.start(manifest('cluster'), setup, [manifest('timeline')]);
  await cluster.loseDisks(2);
  await cluster.pass(60);
  const [, ...timelines] = (await type('kubectl safekeepers -n neon', { cluster })).split('\n\n');
  expectSample('status-approval', timelines.join('\n\n'));
  expectSample('approve', await type('kubectl safekeepers approve shop-main -n neon', { cluster }));
  await cluster.until(() => cluster.world.resources.saysSafe);
});

test('a safekeeper goes away, and is replaced', async () => {
  await using cluster = await ExampleCluster.start(manifest('protected-cluster'), { timelines: 3 });
  const pause = await type('kubectl safekeepers pause skc/neon --for 2h -n neon', { cluster });
  expectSample('pause', pause + (await type('kubectl safekeepers resume skc/neon -n neon', { cluster })));

  await cluster.change((world) => world.deletePod(world.neon.safekeeper(3)));
  await cluster.pass(60);
  const [head = ''] = (await type('kubectl safekeepers -n neon', { cluster })).split('\n\n');
  expectSample('status-unreachable', head);

  await cluster.change((world) => world.restart(world.neon.addSafekeeper()));
  await cluster.pass(60);
  await cluster.change((world) => world.orderStart(world.neon.safekeeper(4)));
  await cluster.pass(300);
  expectSample('replace', await type('kubectl safekeepers replace 3 --by 4 -n neon --yes', { cluster }));
  expect(cluster.world.moves).toEqual([{ from: 3, to: 4 }]);
});

test('a safekeeper is drained', async () => {
  const { spec, ...rest } = manifest('protected-cluster');
  const managed = { ...rest, spec: { ...spec, storageController: { url: STORAGE_CONTROLLER_URL } } };
  const setup = { timelines: 3, generations: 'Everywhere', storageController: true } as const;
  await using cluster = await ExampleCluster.start(managed, setup);
  await cluster.change((world) => world.restart(world.neon.addSafekeeper()));
  await cluster.pass(60);
  expectSample('drain', await type('kubectl safekeepers drain 3 --to 4 -n neon --yes', { cluster }));
  await cluster.until(() => cluster.world.neon.safekeeper(3).disk.size === 0);
});

test('check prints the SafekeeperCluster that the walk through a recovery recommends', async () => {
  await using cluster = await ExampleCluster.start(manifest('cluster'));
  const deployment = parse(readFileSync(new URL('../../deploy/operator/deployment.yaml', import.meta.url), 'utf8'));
  await cluster.change(({ kubernetes, operator }) => {
    operator.kill();
    kubernetes.delete(CLUSTERS, 'main');
    kubernetes.delete('poddisruptionbudgets', 'main-safekeepers');
    kubernetes.put('deployments', deployment);
  });
  const [findings, ...documents] = (await type('kubectl safekeepers check -n neon', { cluster })).split('---\n');
  expect(parse(documents.at(-1)!)).toMatchObject(manifest('protected-cluster'));
  const kinds = new Set(documents.map((document) => parse(document).kind));
  expectSample('check-unprotected', `${findings}[left out here: ${[...kinds].join(', ')}]`);
});
