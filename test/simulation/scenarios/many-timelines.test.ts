import { expect, test } from 'vitest';
import { scenario } from '../play.ts';

/** The fewest that are screened: a round of statuses takes two minutes. */
const MANY = 340;

test('a replica that has changed is read before its turn', () =>
  scenario({ inventory: 'None', timelines: MANY }, async (world) => {
    const changed = world.neon.timelines.filter((_, at) => at % 34 === 33);
    const reads = changed.map(() => Infinity);
    const startMs = world.time.nowMs;
    world.network.observers.add(({ url }) => {
      const at = changed.findIndex(({ id }) => url.endsWith(`/timeline/${id}`));
      if (at >= 0) reads[at] = Math.min(reads[at], world.time.nowMs - startMs);
    });
    for (const timeline of changed) world.neon.safekeeper(2).replica(timeline)!.term++;
    await world.pass(65);
    expect(Math.max(...reads)).toBeLessThan(65_000);
  }));

test('a lost disk of many timelines is one event, and only some of them get an object', () =>
  scenario({ inventory: 'UnderReplicated', timelines: 550 }, async (world) => {
    const { resources, kubernetes } = world;
    resources.edit({ recovery: { gracePeriod: '15s' } });
    world.wipe(world.neon.safekeeper(2));
    await world.within(60, () => world.neon.safekeeper(2).disk.size > 0);
    expect(resources.status.safekeepers?.map(({ lost }) => lost)).toEqual([0, 550, 0]);
    expect(kubernetes.list('safekeepertimelines').length).toBeLessThanOrEqual(500);
    const events = kubernetes.list('events').filter(({ involvedObject }) => involvedObject.name === 'main');
    expect(events.map(({ reason }) => reason)).toEqual(['ReplicaLost']);
  }));

test('the first read that finds a disk empty brings the next scan forward', () =>
  scenario({ inventory: 'None', timelines: 120 }, async (world) => {
    const { resources } = world;
    resources.edit({ inventory: { timelines: 'None', interval: '1m' } });
    await world.pass(2);
    world.wipe(world.neon.safekeeper(2));
    await world.pass(15);
    expect(resources.status.safekeepers?.map(({ lost }) => lost)).toEqual([0, 120, 0]);
  }));
