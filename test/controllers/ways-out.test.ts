import { expect, test } from 'vitest';
import { TIMELINE_RESOURCE } from '../../src/api/names.ts';
import { term } from '../../src/domain/term.ts';
import { placeTimeline, TENANT } from '../agent/test-agent.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';
import { conditionOf, isReady, place, reasonsOf, TestWorld, timelineId } from './test-operator.ts';

// What people do on purpose must end well, and what they have to do stands in the message.

const never = new AbortController().signal;
const nameOf = ({ metadata }: { readonly metadata: { readonly name: string } }) => metadata.name;

test("a person's object takes the place of the inventory's, with what that one remembers", async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  await world.wipe(2);
  const [found] = await world.untilTimelines('restored', 1, ({ status }) => status?.history?.length === 1);
  await world.untilTimelines('Ready', 1, isReady);
  await world.createTimeline('1', { recovery: { mode: 'Propose' } });
  const [own, ...others] = await world.untilTimelines(
    'the only one, and Ready',
    1,
    (skt) => nameOf(skt) === 'timeline-1' && isReady(skt),
  );
  expect(others).toEqual([]);
  expect(own?.status?.history).toEqual(found?.status?.history);
  expect((await world.eventReasons()).filter((reason) => reason === 'Duplicate')).toEqual([]);
});

test('an id that no safekeeper has ever had is a question, not an alarm', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  await world.createTimeline('7');
  const typo = await world.untilTimeline('7', 'asked about', (skt) => reasonsOf(skt).startsWith('TimelineNotFound'));
  expect(typo.status?.message).toContain(`check both ids`);
  expect(typo.status?.message).toContain(`kubectl delete -n ${typo.metadata.namespace} skt timeline-7`);
  expect(conditionOf(typo, 'QuorumIntact')?.status).toBe('Unknown');
  await world.pass(20);
  expect(isReady(await world.cluster())).toBe(true);
});

test('disks that were all taken back on purpose are taken as they are once the object is deleted', async () => {
  await using world = await TestWorld.start(3, async (dataDirectory) => {
    await placeTimeline(dataDirectory, {
      snapshot: 'gen0_v9',
      tenantId: TENANT,
      timelineId: timelineId('1'),
      change: (file) => ({ ...file, term: term(file.term + 5n) }),
    });
  });
  await world.createCluster({ inventory: { verifyInterval: '10s' } });
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  await Promise.all(world.safekeepers.map((safekeeper) => safekeeper.stop()));
  for (const safekeeper of world.safekeepers) {
    safekeeper.wipe();
    await place(1)(safekeeper.dataDirectory);
    await safekeeper.start();
  }
  const areAllBack = (skt: Parameters<typeof reasonsOf>[0]) =>
    reasonsOf(skt) === 'QuorumLost/-/QuorumLost' && skt.status?.message?.includes('3 Hollow') === true;
  const { metadata, status } = await world.untilTimeline('1', 'told', areAllBack);
  const command = `kubectl delete -n ${metadata.namespace} skt ${metadata.name}`;
  expect(status?.message).toContain('if the disks were taken back on purpose, delete this object');
  expect(status?.message).toContain(command);
  await world.deleteTimeline('1');
  await world.untilTimelines('taken as it is', 1, isReady);
  expect(world.pulls()).toEqual([]);
});

test('a condition that somebody else adds stays, and makes no writes', async () => {
  await using world = await TestWorld.start(3, place(1));
  await world.createCluster({ inventory: { verifyInterval: '10s' } });
  world.startOperator();
  const [timeline] = await world.untilTimelines('Ready', 1, isReady);
  await world.untilCluster('Ready', isReady);
  const theirs = {
    type: 'BackedUp',
    status: 'True',
    reason: 'Nightly',
    message: '',
    lastTransitionTime: '2026-01-01T00:00:00Z',
  } as const;
  const conditions = [...(timeline?.status?.conditions ?? []), theirs];
  await world.client.patchStatus(TIMELINE_RESOURCE, timeline!.metadata, { status: { conditions } }, never);
  await world.settles();
  expect(conditionOf(await world.timeline('1'), 'BackedUp')).toMatchObject({ reason: 'Nightly' });
});

test('a new object is not taken for a healthy one before anybody has looked at it', async () => {
  await using world = await TestWorld.start(0, async () => undefined);
  await world.createCluster({ safekeepers: [{ id: 1, url: REFUSING_URL }] });
  await world.createTimeline('1');
  expect((await world.cluster()).status).toEqual({ observedGeneration: -1 });
  expect((await world.timeline('1')).status).toEqual({ observedGeneration: -1 });
});
