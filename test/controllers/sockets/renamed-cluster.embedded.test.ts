import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { CLUSTER_RESOURCE } from '../../../src/api/names.ts';
import type { SafekeeperTimeline } from '../../../src/api/resources.ts';
import { eventually, PATIENCE_MS } from '../../support/eventually.ts';
import { conditionOf, isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { place, TestWorld } from '../../support/controllers/test-operator.ts';

const never = new AbortController().signal;
const PAGE = readFileSync(resolve(import.meta.dirname, '../../../docs/guides/cluster.md'), 'utf8');

const tools = [spawnSync('kubectl', ['version', '--client']), spawnSync('jq', ['--version'])];
const hasTools = tools.every(({ status }) => status === 0);
if (!hasTools)
  console.warn('SKIPPED: kubectl or jq is not on the PATH, so the commands of docs/guides/cluster.md were not tried');

/** The commands of docs/guides/cluster.md that begin with `start`. */
function documented(start: string, names: Readonly<Record<string, string>>): string {
  const block = PAGE.split('```sh\n').find((text) => text.startsWith(start));
  const [commands = ''] = (block ?? '').split('```');
  expect(commands).not.toBe('');
  return commands.replaceAll(/\b(?:NAME|OLD|NEW)\b/g, (name) => names[name] ?? name);
}

describe.skipIf(!hasTools)('settings of timelines', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'renamed-cluster-'));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  /** A cluster with two timelines, of which a person has paused the first. */
  async function startPaused(): Promise<TestWorld> {
    const world = await TestWorld.start(3, place(2));
    await world.createCluster();
    world.startOperator();
    await world.untilTimelines('Ready', 2, isReady);
    await world.patch('1', { spec: { paused: true } });
    return world;
  }

  async function run(world: TestWorld, commands: string): Promise<void> {
    const config = join(directory, 'kubeconfig');
    writeFileSync(config, world.api.kubeconfig());
    const env = { ...process.env, KUBECONFIG: config, KUBECACHEDIR: join(directory, 'cache') };
    const script = commands.replaceAll('-n neon', `-n ${world.api.namespace}`);
    await promisify(execFile)('sh', ['-c', script], { env, timeout: PATIENCE_MS });
  }

  /** Loses a disk, and waits until only the second timeline is restored. */
  async function expectPause(world: TestWorld, cluster: string): Promise<void> {
    await world.wipe(2);
    const isOf = ({ spec }: SafekeeperTimeline) => spec.clusterRef.name === cluster;
    const isRestored = (skt: SafekeeperTimeline) => isOf(skt) && skt.status?.history?.[0]?.outcome === 'Recovered';
    await world.untilTimeline('2', 'restored', isRestored);
    await world.untilTimeline('1', 'lost', (skt) => isOf(skt) && stateOf(skt, 2) === 'Lost');
    await world.pass(20);
    expect(conditionOf(await world.timeline('1'), 'Paused')?.status).toBe('True');
    expect(world.pulls()).toHaveLength(1);
  }

  test('stay when the cluster is deleted without its objects and created again', async () => {
    await using world = await startPaused();
    const { spec } = await world.cluster();
    await run(world, documented('kubectl delete skc', { NAME: 'main' }));
    const orphan = await world.untilTimeline('1', 'it says so', (skt) => reasonsOf(skt).startsWith('ClusterNotFound/'));
    expect(orphan.status?.message).toContain('SafekeeperCluster main does not exist');
    await world.createCluster({ ...spec });
    await expectPause(world, 'main');
  });

  test('can be copied to a cluster of another name', async () => {
    await using world = await startPaused();
    const { metadata, spec, apiVersion, kind } = await world.cluster();
    await run(world, documented('kubectl get skt -l', { OLD: 'main', NEW: 'renamed' }));
    const at = { namespace: metadata.namespace, name: 'renamed' };
    await world.client.create(CLUSTER_RESOURCE, { apiVersion, kind, metadata: at, spec }, never);
    await world.deleteCluster();
    await eventually('only objects of the new cluster', async () => {
      const timelines = await world.timelines();
      return timelines.length === 2 && timelines.every((timeline) => timeline.spec.clusterRef.name === 'renamed');
    });
    await expectPause(world, 'renamed');
  });
});
