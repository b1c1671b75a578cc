import { describe, expect, test } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { inspectPod } from '../../src/admin/inspect-pod.ts';
import { repair } from '../../src/admin/repair.ts';
import { formatTenantTimelineId, parseTypedTimeline } from '../../src/domain/ids.ts';
import { fixedAccess } from '../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../src/kube/kube-client.ts';
import { interactiveRuntime } from '../../src/cli/options/kube-options.ts';
import { idOfSafekeeper } from '../../src/admin/safekeeper-pod.ts';
import { safekeeperId } from '../support/agent/test-agent.ts';
import { startHttpStub } from '../support/http-stub.ts';
import { FakeConsole } from '../support/cli/api-objects.ts';
import { nodeNamed, volumeOn } from '../support/protection/nodes.ts';

const THIRD = safekeeperId(3);

function podOf(id: number, isReady: boolean) {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'sk', controller: true }];
  const volumeMounts = [{ name: 'data', mountPath: '/data', subPath: 'neon' }];
  return {
    metadata: { name: `sk-${id}`, namespace: 'neon', uid: `uid-${id}`, ownerReferences },
    spec: {
      nodeName: 'node',
      initContainers: [{ name: 'restore', image: 'operator:1', args: ['restore', '--data-dir=/data/wal'] }],
      containers: [{ name: 'safekeeper', command: ['safekeeper', '-D', '/data/wal', `--id=${id}`], volumeMounts }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: `data-${id}` } }],
    },
    status: { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] },
  };
}

/** An API server with three safekeepers, whose replicas of one timeline are in these states. */
async function cluster(...states: string[]) {
  const safekeepers = states.map((state, index) => ({
    id: index + 1,
    podUid: `uid-${index + 1}`,
    reachable: state !== 'Unreachable',
  }));
  const sound = safekeepers.flatMap(({ id }) => (states[id - 1] === 'Present' ? id : []));
  const detached = states.flatMap((state, index) => (state === 'Detached' ? index + 1 : []));
  const needed = sound.length === 2 ? sound : [1, 2, 3];
  const maintenance = {
    allowed: false,
    holding: 1,
    heldBy: ['a'],
    needed,
    detached: detached.length > 0 ? detached : undefined,
  };
  const metadata = { name: 'main', namespace: 'neon' };
  const lists: Record<string, unknown[]> = {
    pods: safekeepers.map(({ id, reachable }) => podOf(id, reachable)),
    safekeeperclusters: [
      {
        metadata,
        spec: { discovery: { pods: { selector: { matchLabels: { app: 'sk' } } } } },
        status: { safekeepers, maintenance, timelines: { total: 1, redundant: 0, degraded: 1 } },
      },
    ],
  };
  /** By name. Other workloads, nodes and volumes may not be read. */
  const objects: Record<string, unknown> = {};
  const writes: Array<readonly [string, unknown]> = [];
  const stub = await startHttpStub(({ method, url = '' }, response) => {
    const last = url.split('?')[0]?.split('/').at(-1) ?? '';
    const send = (body: unknown, code = 200) => void response.writeHead(code).end(JSON.stringify(body));
    if (method !== 'GET') {
      writes.push([`${method} ${last}`, JSON.parse(stub.requests.at(-1)?.body ?? '')]);
      return send({ metadata });
    }
    if (/statefulsets|nodes|persistentvolume/.test(url))
      return last in objects ? send(objects[last]) : send({ reason: 'Forbidden' }, 403);
    if (last === 'log') return void response.end('a hole\n');
    if (last !== 'sk-3') return send({ metadata: {}, items: lists[last] ?? [] });
    const ended = { name: /inspect-\w+/.exec(JSON.stringify(writes))?.[0], state: { terminated: { exitCode: 1 } } };
    return send({ ...podOf(3, false), status: { ephemeralContainerStatuses: [ended] } });
  });
  const access = fixedAccess({ server: stub.url, headers: {}, tls: { verify: true }, namespace: 'neon' });
  const client = new KubeClient(access, interactiveRuntime());
  const console = new FakeConsole(async () => '3');
  const close = async () => {
    for (const each of [client, stub]) await each[Symbol.asyncDispose]();
  };
  return {
    client,
    namespace: 'neon',
    console,
    clock: systemClock,
    signal: new AbortController().signal,
    writes,
    lists,
    objects,
    [Symbol.asyncDispose]: close,
  };
}

describe('repair', () => {
  test('deletes the pod that it has checked', async () => {
    await using session = await cluster('Present', 'Present', 'Damaged');
    await repair(session, THIRD, {});
    expect(session.writes).toMatchObject([
      ['PATCH sk-1', { metadata: { annotations: { 'safekeeper.dev/turn': expect.stringMatching(/^uid-3 /) } } }],
      ['DELETE sk-3', { preconditions: { uid: 'uid-3' } }],
    ]);
  });

  test('leaves a pod whose local volume is on a cordoned node', async () => {
    await using session = await cluster('Present', 'Present', 'Damaged');
    Object.assign(session.objects, {
      node: { ...nodeNamed('node'), spec: { unschedulable: true } },
      'data-3': { metadata: { name: 'data-3' }, spec: { volumeName: 'disk' } },
      disk: volumeOn('disk', 'node'),
    });
    await expect(repair(session, THIRD, { yes: true })).rejects.toThrow('`kubectl uncordon node`');
    expect(session.writes).toEqual([]);
  });

  test('with --timeline deletes it only when the operator has stored the request', async () => {
    await using session = await cluster('Present', 'Present', 'Damaged');
    const timeline = parseTypedTimeline('a'.repeat(32), 'b'.repeat(32))!;
    const name = formatTenantTimelineId(timeline);
    const [{ status }] = session.lists['safekeeperclusters'] as [{ status: object }];
    const [, , third] = session.lists['pods'] as Array<ReturnType<typeof podOf>>;
    await expect(repair(session, THIRD, { timeline: [timeline] })).rejects.toThrow(
      "does not read the operator's annotation",
    );

    third!.spec.initContainers[0]!.args.push('--roster=/roster');
    const sleep = async () => {
      const annotations = { 'safekeeper.dev/repair': name };
      expect(session.writes).toEqual([['PATCH sk-3', { metadata: { uid: 'uid-3', annotations } }]]);
      Object.assign(status, { protection: { findings: [], identities: [{ id: 3, badReplicas: [name] }] } });
    };
    await repair({ ...session, clock: { ...systemClock, sleep } }, THIRD, { timeline: [timeline] });
    expect(status).toHaveProperty('protection');
    expect(session.writes.map(([what]) => what)).toEqual(['PATCH sk-3', 'PATCH sk-1', 'DELETE sk-3']);
  });

  test.each([
    ['Present Unreachable Damaged', 'safekeeper 2 has no ready pod'],
    ['Present Hollow Present', 'no replica to spare'],
  ])('changes nothing with the replicas %s', async (states, message) => {
    await using session = await cluster(...states.split(' '));
    await expect(repair(session, THIRD, { yes: true })).rejects.toThrow(message);
    expect(session.writes).toEqual([]);
  });
});

test("inspect mounts the pod's volume read-only, and passes output and exit code on", async () => {
  await using session = await cluster('Present', 'Present', 'Unreachable');
  expect(await inspectPod(session, THIRD, { deep: true })).toBe(1);
  const container = {
    image: 'operator:1',
    args: ['inspect', '/volume/neon/wal', '--threads=1', '--deep'],
    volumeMounts: [{ name: 'data', readOnly: true }],
  };
  expect(session.writes).toMatchObject([['PATCH ephemeralcontainers', { spec: { ephemeralContainers: [container] } }]]);
  expect(session.console.printed).toEqual(['a hole']);
});

test('a safekeeper can be named by its pod', async () => {
  await using it = await cluster('Present', 'Present', 'Hollow');
  expect(await idOfSafekeeper(it, { pod: 'sk-3' }, undefined)).toBe(THIRD);
  await expect(idOfSafekeeper(it, { pod: 'sk-9' }, undefined)).rejects.toThrow('has no pod sk-9');
});

test('no pod is deleted while commits need it in place of one that takes no WAL', async () => {
  await using it = await cluster('Present', 'Detached', 'Present');
  await expect(repair(it, THIRD, { yes: true })).rejects.toThrow('safekeeper 2 has yet to receive the current WAL');
  expect(it.writes).toEqual([]);
});
