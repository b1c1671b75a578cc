import { expect, test } from 'vitest';
import { json, type Request } from '../machine/network.ts';
import { scenario } from '../play.ts';

// Faults that random histories have found.

test('availability is unknown while safekeepers are away and the members are not known', async () => {
  await scenario({ source: 'Pods', installedLate: true }, async (world) => {
    for (const id of [1, 3]) world.neon.safekeeper(id).stop();
    world.operator.start();
    await world.pass(30);
    expect(world.resources.condition('Available')).toBe('Unknown');
  });
});

test('two of five members that are gone for good are both replaced', async () => {
  await scenario({ safekeepers: 5, members: 5, generations: 'Everywhere', storageController: true }, async (world) => {
    const replace = [2, 3].map((id) => {
      world.retired.add(id);
      world.deletePod(world.neon.safekeeper(id));
      return { safekeeper: id, by: world.addSafekeeper().id };
    });
    world.resources.edit({ replace });
    await world.pass(240);
    expect(new Set(world.neon.timelines[0]!.computeList)).toEqual(new Set([1, 4, 5, 6, 7]));
    expect(world.resources.saysSafe).toBe(true);
  });
});

test('an outage of the API server is no failed recovery, and healing follows its end', async () => {
  await scenario({ inventory: 'None' }, async (world) => {
    world.kubernetes.isUp = false;
    world.wipe(world.neon.safekeeper(2));
    await world.pass(400);
    world.kubernetes.isUp = true;
    expect(await world.within(20, () => world.neon.safekeeper(2).disk.size === 1)).toBe(true);
  });
});

test('beside a spare safekeeper a replica is repaired, and its returning pod opens no budget', async () => {
  await scenario({ source: 'Pods', isProtected: true, busy: 1 }, async (world) => {
    const [timeline, bad] = [world.neon.timelines[0]!, world.neon.safekeeper(2)];
    world.addSafekeeper();
    await world.pass(5);
    bad.stop();
    bad.replica(timeline)!.isCorrupt = true;
    bad.start(world.time.wallMs);
    await world.pass(15);
    const least = new Set<unknown>();
    const isRepaired = () => {
      if (world.isIntact(timeline, 2)) return true;
      least.add((world.kubernetes.list('poddisruptionbudgets')[0]!.spec as { minAvailable: number }).minAvailable);
      return false;
    };
    expect(await world.within(120, isRepaired)).toBe(true);
    expect([...least]).toEqual([4]);
  });
});

test('a member that was exchanged in the list is not forgotten when restore fills the new safekeeper', async () => {
  await scenario({}, async (world) => {
    const { neon, resources } = world;
    neon.safekeeper(1).stop();
    world.unlisted.add(1);
    world.wipeAndRestore(world.addSafekeeper());
    await world.pass(60);
    expect([neon.holdersOf(neon.timelines[0]!), resources.status.state]).toEqual([[1, 2, 3, 4], 'MembersUnknown']);
    resources.editObject(neon.timelines[0]!, { members: [2, 3, 4] });
    expect(await world.within(20, () => resources.saysSafe)).toBe(true);
  });
});

test('a timeline all of whose members were replaced stays an alarm after a restart', async () => {
  await scenario({ inventory: 'None' }, async (world) => {
    const replace = [1, 2, 3].map((id) => {
      world.retired.add(id);
      world.deletePod(world.neon.safekeeper(id));
      return { safekeeper: id, by: world.addSafekeeper().id };
    });
    world.resources.edit({ replace });
    await world.pass(60);
    const said = world.resources.status.state;
    world.operator.start();
    await world.pass(60);
    expect([said, world.resources.status.state]).toEqual(['AllReplicasLost', 'AllReplicasLost']);
  });
});

test.each(['All', 'None'] as const)(
  'volumes that all went back to before a migration are an alarm (%s)',
  async (inventory) => {
    await scenario({ generations: 'Everywhere', storageController: true, inventory }, async (world) => {
      await world.storageController.move(world.neon.timelines[0]!, [2, 3, world.addSafekeeper().id]);
      await world.pass(90);
      for (const safekeeper of world.inService) world.rollBack(safekeeper);
      await world.pass(40);
      const said = world.resources.status.state;
      world.operator.start();
      await world.pass(40);
      expect([said, world.resources.status.state]).toEqual(['QuorumLost', 'QuorumLost']);
    });
  },
);

test('a migration whose new members lag asks for a compute, and ends with one', async () => {
  await scenario({ generations: 'Everywhere', storageController: true, busy: 1 }, async (world) => {
    const { neon, resources } = world;
    const timeline = neon.timelines[0]!;
    timeline.compute!.cutOffFrom = [1];
    await world.pass(5);
    timeline.compute = undefined;
    const spare = world.addSafekeeper();
    spare.install(timeline, { ...neon.safekeeper(1).replica(timeline)! });
    resources.edit({ drain: [{ safekeeper: 3, to: spare.id }] });
    expect(await world.within(300, () => resources.describe(timeline).includes('Start one'))).toBe(true);
    expect(resources.describe(timeline)).toContain('The WAL on safekeeper 1 and 4 is behind');
    neon.startCompute(timeline);
    expect(await world.within(400, () => !timeline.members.includes(3))).toBe(true);
  });
});

test('a rollback that only the cluster has stored is an alarm after a restart', async () => {
  await scenario({ busy: 1 }, async (world) => {
    const { resources } = world;
    await world.pass(70);
    world.neon.timelines[0]!.compute = undefined;
    const refuses = ({ method, path }: Request) => method === 'PATCH' && path.includes('/safekeepertimelines/');
    world.network.proxyOf = () => ({
      serve: async (request, server) =>
        refuses(request) ? json({ kind: 'Status', code: 403 }, 403) : await server(request),
    });
    for (const safekeeper of world.inService) world.rollBack(safekeeper);
    await world.pass(20);
    const said = resources.status.state;
    world.operator.start();
    await world.pass(40);
    expect([said, resources.status.state]).toEqual(['QuorumLost', 'QuorumLost']);
  });
});

test('a status that the API server has refused is offered again within a minute', async () => {
  await scenario({}, async (world) => {
    const { kubernetes, neon, resources } = world;
    const state = () => resources.objectOf(neon.timelines[0]!)?.status?.state;
    kubernetes.refusesWrites = true;
    for (const safekeeper of world.inService) world.wipe(safekeeper);
    await world.pass(90);
    expect(state()).toBe('AllReplicasPresent');
    kubernetes.refusesWrites = false;
    await world.pass(60);
    expect(state()).toBe('AllReplicasLost');
  });
});

test('a new pod is told of commits that the operator has read, but not stored yet', async () => {
  await scenario({ busy: 1, source: 'Pods', isProtected: true }, async (world) => {
    const timeline = world.neon.timelines[0]!;
    world.kubernetes.refusesWrites = true;
    world.backUp();
    const backedUpMs = world.time.nowMs;
    let readCount = 0;
    await new Promise<void>((resolve) =>
      world.network.observers.add(({ url }) => {
        if (url.endsWith(timeline.id) && world.time.nowMs > backedUpMs + 5_000 && ++readCount === 3) resolve();
      }),
    );
    await world.pass(0.2);
    timeline.compute = undefined;
    for (const safekeeper of world.inService) world.deletePod(safekeeper);
    for (const safekeeper of world.inService) world.rollBack(safekeeper);
    world.operator.kill();
    await world.pass(30);
    expect(world.neon.holdersOf(timeline)).toEqual([]);
  });
});
