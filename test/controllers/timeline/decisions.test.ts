import { expect, test } from 'vitest';
import { conditionOf, isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

// What people do on purpose must end well, and what they have to do stands in the message.

const nameOf = ({ metadata }: { readonly metadata: { readonly name: string } }) => metadata.name;

test("a person's object takes the place of the inventory's, with what that one remembers", async () => {
  const world = await Stage.ready();
  world.wipe(2);
  const [found] = await world.untilTimelines('restored', 1, ({ status }) => status?.history?.length === 1);
  await world.untilTimelines('Ready', 1, isReady);
  world.createTimeline(1, { recovery: { mode: 'Propose' } });
  const [own, ...others] = await world.untilTimelines(
    'the only one, and Ready',
    1,
    (skt) => nameOf(skt) === 'timeline-1' && isReady(skt),
  );
  expect(others).toEqual([]);
  expect(own?.status?.history).toEqual(found?.status?.history);
  expect(world.eventReasons().filter((reason) => reason === 'Duplicate')).toEqual([]);
});

test('an id that no safekeeper has ever had is a question, not an alarm', async () => {
  const world = await Stage.ready();
  world.createTimeline(7);
  const typo = await world.untilTimeline(7, 'asked about', (skt) => reasonsOf(skt).startsWith('TimelineNotFound'));
  expect(typo.status?.message).toContain(`Check both ids`);
  expect(typo.status?.message).toContain(`kubectl delete -n ${typo.metadata.namespace} skt timeline-7`);
  expect(conditionOf(typo, 'QuorumIntact')?.status).toBe('Unknown');
  await world.pass(20);
  expect(isReady(world.cluster())).toBe(true);
});

test('disks that were all taken back on purpose are taken as they are once the object is deleted', async () => {
  const world = new Stage();
  for (const id of [1, 2, 3]) world.replica(id).term += 5;
  world.createCluster({ inventory: { verifyInterval: '10s' } });
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  for (const id of [1, 2, 3]) world.exchange(id, 1, { ...world.replica(id), term: 1 });
  const areAllBack = (skt: Parameters<typeof reasonsOf>[0]) =>
    reasonsOf(skt) === 'QuorumLost/-/QuorumLost' && skt.status?.message?.includes('3: Hollow') === true;
  const { metadata, status } = await world.untilTimeline(1, 'told', areAllBack);
  const command = `kubectl safekeepers rescue -n ${metadata.namespace}`;
  expect(status?.message).toContain('If you delete this object instead');
  expect(status?.message).toContain(command);
  world.deleteTimeline(1);
  await world.untilTimelines('taken as it is', 1, isReady);
  expect(world.pulls()).toEqual([]);
});
