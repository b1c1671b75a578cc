import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { CLUSTER_RESOURCE } from '../../../src/api/names.ts';
import { systemClock } from '../../../src/base/clock.ts';
import { LiveStore } from '../../../src/status/reading/live-store.ts';
import { OperatorWatch } from '../../../src/status/reading/operator-watch.ts';
import { parseOne } from '../../../src/status/objects/targets.ts';
import { approve } from '../../../src/admin/approve.ts';
import { pause } from '../../../src/admin/pause.ts';
import { fixedAccess } from '../../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../../src/kube/kube-client.ts';
import { FakeConsole, NEVER, ObjectsWorld } from '../../support/cli/api-objects.ts';
import { clusterObject, PULLING, proposedStatus, timelineObject } from '../../support/status/objects.ts';

const LEASE = 'safekeeper-operator';
const RBAC = '/apis/rbac.authorization.k8s.io/v1';

let world: ObjectsWorld;

beforeEach(async () => {
  world = await ObjectsWorld.open();
  await world.put(clusterObject('main', PULLING));
  await world.put(timelineObject('a', proposedStatus('abc')));
});

afterEach(() => world[Symbol.asyncDispose]());

async function post(path: string, body: unknown): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${world.api.url}${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
}

/** A user with the documented roles in the test's namespace. */
async function person(...roles: string[]) {
  const text = await readFile(resolve(import.meta.dirname, '../../../docs/guides/status.md'), 'utf8');
  const [, yaml = ''] = /```yaml\n([^`]*)```/.exec(text) ?? [];
  const name = `person-${roles.length}`;
  for (const document of parseAllDocuments(yaml)) {
    const role = document.toJS() as { kind: string; metadata: { name: string } };
    if (!roles.includes(role.metadata.name)) continue;
    // A Role with the same rules, which is removed with the namespace.
    const own = { ...role, kind: 'Role', metadata: { name: role.metadata.name } };
    await post(`${RBAC}/namespaces/${world.namespace}/roles`, own);
    await post(`${RBAC}/namespaces/${world.namespace}/rolebindings`, {
      metadata: { name: role.metadata.name },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: role.metadata.name },
      subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name }],
    });
  }
  const headers = { 'Impersonate-User': name };
  const access = fixedAccess({ server: world.api.url, headers, tls: { verify: true }, namespace: world.namespace });
  await using client = new KubeClient(access, world.runtime);
  const { namespace } = world;
  const look = () => client.list(CLUSTER_RESOURCE, { namespace }, undefined, NEVER).then(() => 'allowed', String);
  // The authorizer needs a moment to notice a new binding.
  await expect.poll(look).toBe('allowed');
  return access;
}

test('the first role allows to see and watch everything, and to decide nothing', async () => {
  const access = await person('safekeepers-view');
  await using store = new LiveStore(access, world.runtime, {
    namespace: world.namespace,
    targets: { kinds: [], named: [] },
  });
  await store.start([], NEVER);
  expect(store.overview(10)).toMatchObject({ timelineCounts: { NeedsYou: 1 }, clusterCounts: { NeedsYou: 1 } });
  await using client = new KubeClient(access, world.runtime);
  const decision = approve({ ...world.session(new FakeConsole()), client }, parseOne(['a']), undefined);
  await expect(decision).rejects.toMatchObject({ reason: 'Forbidden' });
});

test('the first role shows whether an operator is running, if its lease may be read', async () => {
  const cluster = clusterObject('led', PULLING);
  await world.put({ ...cluster, status: { ...cluster.status, lease: { namespace: world.namespace, name: LEASE } } });
  await world.put({ ...clusterObject('far', PULLING), status: { lease: { namespace: 'default', name: LEASE } } });
  await using client = new KubeClient(await person('safekeepers-view'), world.runtime);
  await using operators = new OperatorWatch(client, systemClock, world.namespace);
  expect(await operators.check()).toEqual([
    { kind: 'Unknown', problem: `you may not read the lease default/${LEASE}` },
    expect.objectContaining({ kind: 'Absent', clusters: [`${world.namespace}/led`] }),
  ]);
});

test('both roles are enough to decide', async () => {
  const access = await person('safekeepers-view', 'safekeepers-decide');
  await using client = new KubeClient(access, world.runtime);
  const console = new FakeConsole();
  const session = { ...world.session(console), client };
  const decide = () => approve(session, parseOne(['a']), undefined);
  await expect.poll(() => decide().then(() => 'decided', String)).toBe('decided');
  await pause(session, parseOne(['skc/main']), 3_600_000);
  await pause(session, parseOne(['skt/a']), undefined);
  expect(console.printed.map((line) => line.split(' ')[0])).toEqual([
    'safekeepertimeline.safekeeper.dev/a',
    'safekeepercluster.safekeeper.dev/main',
    'safekeepertimeline.safekeeper.dev/a',
  ]);
});
