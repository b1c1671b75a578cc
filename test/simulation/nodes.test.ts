import { expect, test } from 'vitest';
import { REBOOT_MS } from '../../src/domain/next-steps/outage-steps.ts';
import { repair } from '../../src/admin/repair.ts';
import { interactiveRuntime } from '../../src/cli/options/kube-options.ts';
import { fixedAccess } from '../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../src/kube/kube-client.ts';
import { safekeeperId } from '../support/agent/test-agent.ts';
import { FakeConsole } from '../support/cli/api-objects.ts';
import { nodeNamed, volumeOn } from '../support/protection/nodes.ts';
import { isHealthy } from './checks/truth.ts';
import { NAMESPACE } from './machine/kubernetes.ts';
import { Nodes } from './machine/nodes.ts';
import { scenario } from './play.ts';
import { KUBERNETES_URL } from './product/operator.ts';
import type { Setup } from './setup.ts';
import type { World } from './world.ts';
import { agreeTo, withPlans } from './steps/rescues.ts';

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
async function onNodes(
  protection: object,
  script: (world: World, nodes: Nodes) => Promise<void>,
  spares = 2,
  more: Partial<Setup> = {},
) {
  const print = process.env['TRACE'] ? console.log : undefined;
  const setup = { isProtected: true, source: 'Pods', timelines: 2, busy: 1, ...more } as const;
  await scenario(
    setup,
    async (world, referee) => {
      const nodes = world.nodes ?? new Nodes(world, spares);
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

/** `repair 3 --new-disk --yes`, until `killed`. Returns the terminal. */
async function orderNewDisk(
  world: World,
  killed = new AbortController().signal,
  id = 3,
  acceptLoss = false,
): Promise<FakeConsole> {
  const clock = world.time.clock(() => 0);
  const access = fixedAccess({ server: KUBERNETES_URL, namespace: NAMESPACE, headers: {}, tls: { verify: true } });
  const client = new KubeClient(
    access,
    { ...interactiveRuntime(), clock },
    { openHttp: () => world.network.client(killed) },
  );
  const session = { client, namespace: NAMESPACE, console: new FakeConsole(), clock, signal: killed };
  await repair(session, safekeeperId(id), { newDisk: true, acceptLoss, yes: true });
  return session.console;
}

/** Waits until the cluster's message names a new disk, and runs that command. */
async function followStatus(world: World): Promise<string> {
  const read = () => /repair (\d) --new-disk( --accept-loss)?/.exec(world.resources.status.message ?? '');
  expect(await world.within(300, () => read() !== null), world.resources.describe()).toBe(true);
  const [command, id, acceptsLoss] = read()!;
  await orderNewDisk(world, undefined, Number(id), acceptsLoss !== undefined);
  await world.pass(5);
  return command;
}

async function expectCommits(world: World, seconds: number): Promise<void> {
  const [timeline] = world.neon.liveTimelines;
  const before = timeline!.acknowledged.end;
  expect(await world.within(seconds, () => timeline!.acknowledged.end > before), world.resources.describe()).toBe(true);
  expect(timeline!.hasLostCommits).toBe(false);
}

test.each([
  ['stays NotReady', false],
  ['is deleted', true],
])('a node dies and %s: three replicas within a minute after the delay', async (_, isDeleted) => {
  await onNodes({ ...ON, failurePolicy: 'Ignore' }, async (world, nodes) => {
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

test('a start that missed a peer holds the operator back, but only warns a person', async () => {
  await onNodes(ON, async (world, nodes) => {
    const missed = world.neon.safekeeper(1);
    Object.assign(missed, { partition: 'Http', noise: { status: 502, text: 'Bad Gateway' } });
    world.deletePod(world.neon.safekeeper(2));
    await world.pass(90);
    Object.assign(missed, { partition: 'None', noise: undefined });
    await world.pass(60);
    nodes.fail('node-3', 'Off');
    await world.pass(4 * DELAY_S);
    expect([nodes.writes, outageOf(world)?.heldBy]).toEqual([[], expect.stringContaining('PeersUnreachable')]);
    const { warned } = await orderNewDisk(world);
    expect(warned.join()).toMatch(/could not reach .* the new disk is not refilled until/);
    await expectHealed(world, 120);
  });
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
    expect(await followStatus(world)).toBe('repair 1 --new-disk');
    await expectHealed(world, 60);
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

test('a volume that is needed after its claim was deleted is not offered for deletion, and a new claim keeps it', async () => {
  await onNodes(ON, async (world, nodes) => {
    nodes.onWrite = (write) => write === DELETE_CLAIM && (nodes.fail('node-2', 'Off'), world.operator.start());
    nodes.fail('node-3', 'Off');
    await world.pass(2 * DELAY_S);
    expect(world.resources.status.protection?.retainedVolumes).toBeUndefined();
    nodes.claimAgain(world.neon.safekeeper(3));
    for (const node of ['node-2', 'node-3']) nodes.bringBack(node);
    await expectHealed(world, 120);
    expect([nodes.writes, world.resources.status.internal?.newDisk?.isOver]).toEqual([[RETAIN, DELETE_CLAIM], true]);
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
        /Node node-3 of safekeeper 3 has been NotReady since \S+Z\. .* `kubectl safekeepers repair 3 --new-disk -n neon/,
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

test('two nodes and the operator fail, and the node of the later pod returns: commits go on', async () => {
  const script = async (world: World, nodes: Nodes) => {
    world.operator.kill();
    for (const node of ['node-1', 'node-2']) nodes.fail(node, 'Off');
    await world.pass(400);
    nodes.bringBack('node-2');
    await expectCommits(world, 60);
  };
  await onNodes({}, script, 2, { nodes: 'OrderedReady' });
});

test('if that pod was deleted, the status names the command that lets the StatefulSet go on', async () => {
  const script = async (world: World, nodes: Nodes) => {
    for (const node of ['node-1', 'node-2']) nodes.fail(node, 'Off');
    nodes.deleteObject('node-2');
    await world.pass(100);
    nodes.bringBack('node-2');
    await world.pass(10);
    expect(await followStatus(world)).toBe('repair 1 --new-disk --accept-loss');
    await expectCommits(world, 180);
    await expectHealed(world, 300);
  };
  await onNodes(ON, script, 2, { nodes: 'OrderedReady' });
});

test.each([
  ['Parallel', [1, 2], 'NotReady'],
  ['OrderedReady', [1, 2], 'Deleted'],
  ['OrderedReady', [1, 3], 'NotReady'],
  ['OrderedReady', [2, 3], 'NotReady'],
] as const)('%s: the nodes of %j stay %s, and the status leads to three replicas', async (policy, ids, state) => {
  const script = async (world: World, nodes: Nodes) => {
    for (const id of ids) {
      nodes.add(`new-${id}`);
      nodes.fail(`node-${id}`, 'Off');
      if (state === 'Deleted') nodes.deleteObject(`node-${id}`);
    }
    await world.pass(2 * DELAY_S);
    if (state === 'NotReady') {
      // The nodes may only be rebooting.
      expect(world.resources.status.message).not.toContain('--new-disk');
      await world.pass(REBOOT_MS / 1_000);
    }
    await expect(orderNewDisk(world, undefined, ids[0])).rejects.toThrow(/no majority.*--accept-loss/);
    expect(nodes.writes).toEqual([]);
    for (const id of ids) expect(await followStatus(world)).toBe(`repair ${id} --new-disk --accept-loss`);
    await world.within(600, () => (agreeTo(world, withPlans(world)), isAllWell(world)));
    await expectHealed(world, 10);
    await expectCommits(world, 30);
  };
  await onNodes(ON, script, 2, { nodes: policy });
});

test.each(['another name', 'the same name'])('an upgrade replaces each machine by one with %s', async (name) => {
  const script = async (world: World, nodes: Nodes) => {
    for (const id of [1, 2, 3]) {
      if (name === 'another name') nodes.add(`new-${id}`);
      nodes.fail(`node-${id}`, 'Off');
      nodes.deleteObject(`node-${id}`);
      await world.pass(id * 30);
      if (name === 'the same name') nodes.bringBackEmpty(`node-${id}`);
      await expectHealed(world, DELAY_S + 60);
    }
  };
  await onNodes(ON, script, 0);
});

async function drain(world: World, id: number): Promise<void> {
  await world.within(120, () => world.resources.allowsStop);
  expect(await world.protection!.drain(world.neon.safekeeper(id))).toBe(true);
}

test.each(['Parallel', 'OrderedReady'] as const)(
  '%s: an upgrade drains all nodes before it deletes any',
  async (policy) => {
    const script = async (world: World, nodes: Nodes) => {
      for (const id of [1, 2, 3]) nodes.add(`new-${id}`);
      for (const id of [1, 2, 3]) nodes.cordon(`node-${id}`);
      for (const id of [1, 2]) {
        await drain(world, id);
        await world.pass(DELAY_S - 10);
        expect(outageOf(world)).toMatchObject({ safekeeper: id, state: 'Cordoned', remedy: 'Wait' });
        expect(nodes.writes.filter((write) => write === DELETE_CLAIM)).toHaveLength(id - 1);
        await expectHealed(world, 90);
      }
      await drain(world, 3);
      await world.pass(10);
      for (const id of [1, 2, 3]) nodes.scrap(`node-${id}`);
      for (const id of [1, 2, 3]) nodes.deleteObject(`node-${id}`);
      await expectHealed(world, DELAY_S + 60);
    };
    await onNodes(ON, script, 0, { nodes: policy });
  },
);

test.each(['spare-1', 'node-2'])(
  'a node that is drained for maintenance keeps its volume while %s is cordoned',
  async (other) => {
    const script = async (world: World, nodes: Nodes) => {
      for (const node of ['node-3', other]) nodes.cordon(node);
      await drain(world, 3);
      await world.pass(2 * DELAY_S);
      expect(outageOf(world)).toMatchObject({ state: 'Cordoned', remedy: 'NewDisk' });
      nodes.cordon('node-3', false);
      await expectHealed(world, 60);
      expect(nodes.writes).not.toContain(DELETE_CLAIM);
    };
    await onNodes(ON, script, 2, { nodes: 'Parallel' });
  },
);

test('without the setting, the status names the command for a node that is back without its disk', async () => {
  await onNodes({}, async (world, nodes) => {
    nodes.fail('node-3', 'Off');
    await world.pass(60);
    nodes.bringBackEmpty('node-3');
    await world.pass(60);
    expect(outageOf(world)).toMatchObject({ backSince: expect.any(String), remedy: 'Wait' });
    expect(await followStatus(world)).toBe('repair 3 --new-disk');
    await expectHealed(world, 60);
  });
});

test('the successor waits for an autoscaler, and meanwhile other pods start without the operator', async () => {
  const script = async (world: World, nodes: Nodes) => {
    nodes.fail('node-3', 'Off');
    nodes.deleteObject('node-3');
    await world.pass(2 * DELAY_S);
    expect(outageOf(world)?.remedy).toBe('AddNode');
    const needsOperator = [1, 2, 3].map((id) => world.protection!.needsWebhook('inject', `safekeeper-${id}`));
    expect(needsOperator).toEqual([false, false, true]);
    nodes.startAutoscaler();
    await expectHealed(world, 200);
  };
  await onNodes(ON, script, 0, { failurePolicy: 'Ignore' });
});

test('a new pod passes over the node of a peer whose own pod waits for it', async () => {
  const script = async (world: World, nodes: Nodes) => {
    for (const spare of nodes.names.filter((name) => !name.startsWith('node-'))) nodes.cordon(spare);
    nodes.fail('node-1', 'Off');
    nodes.deleteObject('node-1');
    await world.pass(2 * DELAY_S);
    expect(world.resources.status.internal?.newDisk?.isSpread).toBe(true);
    world.neon.emit('fault');
    world.kubernetes.delete('pods', 'safekeeper-3');
    await world.pass(60);
    expect(world.kubernetes.get('pods', 'safekeeper-1')?.spec.nodeName).toBeUndefined();
    expect(outageOf(world)?.remedy).toBe('AddNode');
    nodes.add('added');
    await world.pass(60);
    expect(world.kubernetes.get('pods', 'safekeeper-1')?.spec.nodeName).toBe('added');
  };
  await onNodes(ON, script, 0, { nodes: 'OrderedReady' });
});

test('a node that keeps coming back without its disk does not start the delay anew', async () => {
  await onNodes(ON, async (world, nodes) => {
    for (let count = 0; count < 2; count++) {
      nodes.fail('node-3', 'Off');
      await world.pass(100);
      nodes.bringBackEmpty('node-3');
      await world.pass(20);
    }
    await expectHealed(world, 10);
  });
});

test('a second local claim would hold the successor, so nothing is replaced until that is deleted', async () => {
  await onNodes(ON, async (world, nodes) => {
    const { kubernetes } = world;
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'logs' } };
    kubernetes.put('persistentvolumes', { ...volumeOn('logs', 'node-3') });
    kubernetes.put('persistentvolumeclaims', { ...claim, spec: { volumeName: 'logs' } });
    const volumes = [
      { name: 'data', persistentVolumeClaim: { claimName: 'safekeeper-3' } },
      { name: 'logs', persistentVolumeClaim: { claimName: 'logs' } },
    ];
    kubernetes.patch('pods', 'safekeeper-3', { spec: { volumes } });
    nodes.fail('node-3', 'Off');
    await world.pass(2 * DELAY_S);
    expect(nodes.writes).toEqual([]);
    expect(world.resources.status.message).toContain('claim logs also ties the pod to node node-3');
    await expect(orderNewDisk(world)).rejects.toThrow('claim logs also ties');
    kubernetes.patch('persistentvolumeclaims', 'logs', { metadata: { deletionTimestamp: outageOf(world)!.since } });
    await expectHealed(world, 90);
  });
});

test.each(['zone', 'volume'])('the only node with a free %s is found behind sixty others', async (free) => {
  const script = async (world: World, nodes: Nodes) => {
    const { kubernetes } = world;
    if (free === 'zone') {
      for (const name of nodes.names)
        kubernetes.put('nodes', { ...nodeNamed(name, { zone: name.startsWith('spare') ? 'node-1' : name }) });
    } else {
      kubernetes.patch('storageclasses', 'local', { provisioner: 'kubernetes.io/no-provisioner' });
      kubernetes.put('persistentvolumes', { ...volumeOn('free', 'the-last') });
    }
    nodes.add('the-last');
    nodes.fail('node-3', 'Off');
    await world.pass(DELAY_S);
    await expectHealed(world, 120);
  };
  await onNodes(ON, script, 60);
});
