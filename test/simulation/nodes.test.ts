import { expect, test } from 'vitest';
import { repair } from '../../src/admin/repair.ts';
import { interactiveRuntime } from '../../src/cli/options/kube-options.ts';
import { fixedAccess } from '../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../src/kube/kube-client.ts';
import { safekeeperId } from '../support/agent/test-agent.ts';
import { FakeConsole } from '../support/cli/api-objects.ts';
import { isHealthy } from './checks/truth.ts';
import { NAMESPACE } from './machine/kubernetes.ts';
import { Nodes } from './machine/nodes.ts';
import { scenario } from './play.ts';
import { KUBERNETES_URL } from './product/operator.ts';
import type { World } from './world.ts';

const DELAY_S = 120;
const ON = { replaceVolumesAfter: `${DELAY_S}s` };
const [RETAIN, DELETE_CLAIM, DELETE_POD, CREATE_CLAIM] = [
  'PATCH persistentvolumes',
  'DELETE persistentvolumeclaims',
  'DELETE pods',
  'POST persistentvolumeclaims',
];

const isAllWell = (world: World) =>
  world.neon.liveTimelines.every((timeline) => isHealthy(world, timeline)) && world.resources.saysSafe;
const outageOf = (world: World) => world.resources.status.protection?.outages?.[0];

/** Three protected safekeepers on nodes of their own, a compute that writes, and `spares` more nodes. */
async function onNodes(protection: object, script: (world: World, nodes: Nodes) => Promise<void>, spares = 2) {
  const print = process.env['TRACE'] ? console.log : undefined;
  const setup = { isProtected: true, source: 'Pods', timelines: 2, busy: 1 } as const;
  await scenario(
    setup,
    async (world, referee) => {
      const nodes = new Nodes(world, spares);
      world.time.every(1_000, () => nodes.down.length > 0 && referee.noteDisturbance());
      world.resources.edit({ protection });
      await world.pass(10);
      await script(world, nodes);
      expect([...nodes.violations, ...world.bugs]).toEqual([]);
    },
    print,
  );
}

async function expectHealed(world: World, seconds: number): Promise<void> {
  const isDone = () => isAllWell(world) && outageOf(world) === undefined;
  expect(await world.within(seconds, isDone), world.resources.describe()).toBe(true);
}

/** `repair 3 --new-disk --yes`, until `killed`. */
async function orderNewDisk(world: World, killed = new AbortController().signal): Promise<void> {
  const clock = world.time.clock(() => 0);
  const access = fixedAccess({ server: KUBERNETES_URL, namespace: NAMESPACE, headers: {}, tls: { verify: true } });
  const client = new KubeClient(
    access,
    { ...interactiveRuntime(), clock },
    { openHttp: () => world.network.client(killed) },
  );
  const session = { client, namespace: NAMESPACE, console: new FakeConsole(), clock, signal: killed };
  await repair(session, safekeeperId(3), { newDisk: true, yes: true });
}

test.each([
  ['stays NotReady', false],
  ['is deleted', true],
])('a node dies and %s: three replicas within a minute after the delay', async (_, isDeleted) => {
  await onNodes(ON, async (world, nodes) => {
    nodes.fail('node-3', 'Off');
    if (isDeleted) nodes.deleteObject('node-3');
    await world.pass(DELAY_S);
    expect(nodes.writes).toEqual([]);
    expect(outageOf(world)).toMatchObject({ safekeeper: 3, node: 'node-3', state: isDeleted ? 'Deleted' : 'NotReady' });
    await expectHealed(world, (Date.parse(outageOf(world)!.newDiskAt!) - world.time.wallMs) / 1_000 + 60);
    expect(nodes.writes.filter((write) => write !== CREATE_CLAIM)).toEqual(
      isDeleted ? [RETAIN, DELETE_POD, DELETE_CLAIM] : [RETAIN, DELETE_CLAIM, DELETE_POD],
    );
    expect(world.resources.status.protection?.retainedVolumes).toEqual([
      { volume: 'volume-3', safekeeper: 3, node: 'node-3' },
    ]);
    expect(JSON.stringify(world.kubernetes.list('mutatingwebhookconfigurations'))).not.toContain('"Fail"');

    nodes.bringBack('node-3');
    world.kubernetes.delete('persistentvolumes', 'volume-3');
    await world.pass(310);
    expect([isAllWell(world), world.resources.status.protection?.retainedVolumes]).toEqual([true, undefined]);
  });
});

test.each([
  ['CutFromApi', 'it responds at'],
  ['CutFromOperator', 'it acknowledges WAL'],
] as const)('a node that is %s keeps its volume, also when it is deleted and a person asks', async (fault, sign) => {
  await onNodes(ON, async (world, nodes) => {
    nodes.fail('node-3', fault);
    await world.pass(60);
    nodes.deleteObject('node-3');
    await world.pass(3 * DELAY_S);
    expect(outageOf(world)).toMatchObject({ state: 'Deleted', signOfLife: expect.stringContaining(sign) });
    expect(world.resources.status.message).toMatch(/^(?!.*--new-disk).*cannot be scheduled.*still runs there/);
    await expect(orderNewDisk(world)).rejects.toThrow('still runs on node node-3');
    expect(nodes.writes).toEqual([]);
    nodes.fail('node-3', 'Off');
    await world.pass(DELAY_S - 5);
    expect(nodes.writes).toEqual([]);
    await expectHealed(world, 90);
  });
});

test.each([
  ['another safekeeper is down', ['node-2'], 4, 'no majority'],
  ['another node went down with it', ['spare-1'], 3, '2 of 6 nodes went down at once'],
  ['only the nodes of the others are left', [], 0, 'Add a node'],
])('nothing is replaced while %s', async (_, others, spares, why) => {
  const script = async (world: World, nodes: Nodes) => {
    for (const node of ['node-3', ...others]) nodes.fail(node, 'Off');
    await world.pass(4 * DELAY_S);
    expect([nodes.writes, outageOf(world)?.heldBy]).toEqual([[], expect.stringContaining(why)]);
    for (const node of nodes.down) nodes.bringBack(node);
    await expectHealed(world, 120);
  };
  await onNodes(ON, script, spares);
});

test('a pause holds the replacement back, and the next one waits for an hour', async () => {
  await onNodes(ON, async (world, nodes) => {
    world.resources.edit({ paused: true });
    nodes.fail('node-3', 'Off');
    await world.pass(2 * DELAY_S);
    expect([nodes.writes, outageOf(world)?.heldBy]).toEqual([[], 'the cluster is paused']);
    world.resources.edit({ paused: false });
    await expectHealed(world, 60);
    nodes.bringBack('node-3');
    nodes.fail('node-1', 'Off');
    await world.pass(2 * DELAY_S);
    expect(outageOf(world)?.heldBy).toContain('one volume an hour');
  });
});

test.each([RETAIN, DELETE_CLAIM, DELETE_POD, CREATE_CLAIM])(
  'the operator dies after %s, and nobody else creates claims',
  async (last) => {
    await onNodes(ON, async (world, nodes) => {
      nodes.createsClaims = false;
      nodes.onWrite = (write) => write === last && world.operator.kill();
      nodes.fail('node-3', 'Off');
      expect(await world.within(2 * DELAY_S, () => !world.operator.isRunning)).toBe(true);
      nodes.onWrite = () => undefined;
      await world.pass(30);
      world.operator.start();
      await expectHealed(world, 90);
      expect(nodes.writes).toEqual([RETAIN, DELETE_CLAIM, DELETE_POD, CREATE_CLAIM]);
    });
  },
);

test.each([
  [RETAIN, 'keeps its disk', 'volume-3'],
  [DELETE_CLAIM, 'gets a new one all the same', 'volume-4'],
])('a safekeeper that returns after %s %s', async (last, _, volumeName) => {
  await onNodes(ON, async (world, nodes) => {
    nodes.onWrite = (write) => write === last && (nodes.bringBack('node-3'), world.operator.start());
    nodes.fail('node-3', 'CutFromAll');
    await world.pass(2 * DELAY_S);
    await expectHealed(world, 60);
    expect(world.kubernetes.get('persistentvolumeclaims', 'safekeeper-3')).toMatchObject({ spec: { volumeName } });
  });
});

test.each(['nothing', RETAIN, DELETE_CLAIM, DELETE_POD])(
  'without the setting the status names the node and a command, which is interrupted after %s',
  async (last) => {
    await onNodes({}, async (world, nodes) => {
      nodes.createsClaims = last === 'nothing';
      nodes.fail('node-3', 'Off');
      await world.pass(400);
      expect(nodes.writes).toEqual([]);
      expect(world.resources.status.message).toMatch(
        /Node node-3 of safekeeper 3 has been NotReady since \S+Z\. .* "kubectl safekeepers repair 3 --new-disk -n neon"/,
      );
      if (last !== 'nothing') {
        const process = new AbortController();
        nodes.onWrite = (write) => write === last && process.abort(new Error('killed'));
        await expect(orderNewDisk(world, process.signal)).rejects.toThrow('killed');
        await world.pass(700);
      }
      await orderNewDisk(world);
      await expectHealed(world, 60);
    });
  },
);
