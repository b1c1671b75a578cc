import { expect, test } from 'vitest';
import { isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('a safekeeper that joins the cluster leaves the members of timelines as they were, and a lost disk is restored', async () => {
  const world = new Stage({ safekeepers: 4 });
  world.createCluster({ safekeepers: world.addresses.slice(0, 3) });
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  world.patch('cluster', { spec: { safekeepers: world.addresses } });
  await world.untilCluster('the fourth is seen', ({ status }) => status?.safekeepers?.length === 4);
  world.wipe(2);
  const { status } = await world.untilTimeline(
    1,
    'restored',
    (skt) => isReady(skt) && skt.status?.history?.length === 1,
  );
  expect(status?.members).toEqual([1, 2, 3]);
  expect(status?.history?.[0]).toMatchObject({ recipient: 2, outcome: 'Recovered' });
});

test('one safekeeper is a lawful installation, and the cluster says what that means', async () => {
  const world = new Stage({ safekeepers: 1 });
  world.createCluster();
  world.startOperator();
  const [timeline] = await world.untilTimelines('Ready', 1, isReady);
  expect(timeline?.status?.redundancy).toBe('1/1');
  const { status } = await world.untilCluster('Ready', isReady);
  expect(status?.message).toMatch(/^Safe: 1 of 1 .* With only one safekeeper, WAL is lost if its disk is lost\.$/);
});

test('a cluster that lists one of three members is not safe, though the one has everything', async () => {
  const world = new Stage({ timelines: 2, generations: 'Everywhere' });
  world.createCluster({ safekeepers: world.addresses.slice(0, 1), inventory: { timelines: 'UnderReplicated' } });
  world.startOperator();
  const all = await world.untilTimelines('asked about', 2, (skt) => reasonsOf(skt).startsWith('SafekeeperNotFound'));
  expect(all[0]?.status?.message).toMatch(
    /^Needs you: Safekeeper \d is listed in .* Add that safekeeper to the cluster/,
  );
  const cluster = await world.untilCluster('counted', ({ status }) => status?.timelines?.degraded === 2);
  expect(isReady(cluster)).toBe(false);
});
