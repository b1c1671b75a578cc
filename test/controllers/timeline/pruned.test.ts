import { expect, test } from 'vitest';
import { timelineId } from '../../simulation/neon/timeline.ts';
import { isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('a timeline that is deleted on purpose is no alarm', async () => {
  const world = await Stage.ready({ timelines: 3 });
  world.neon.deleteTimeline(world.truth(1));
  const said = new Set<string>();
  const note = ({ status }: { readonly status?: { readonly message?: string } }) =>
    void said.add(status?.message ?? '');
  await world.until('its object is gone', () => {
    [world.cluster(), ...world.timelines()].forEach(note);
    return world.timelines().length < 3;
  });
  await world.pass(10);
  note(world.cluster());
  expect([...said].filter((message) => !message.startsWith('Safe: '))).toEqual([
    expect.stringContaining('was deleted'),
  ]);
  expect(world.events().filter(({ type }) => type === 'Warning')).toEqual([]);
});

test('a timeline that only some safekeepers have deleted yet is no storm', async () => {
  const world = await Stage.ready({ timelines: 3 });
  world.neon.deleteTimeline(world.truth(1), [1, 2]);
  const half = await world.untilTimeline(1, 'it is said', (skt) => reasonsOf(skt).startsWith('TimelineDeleted/-/'));
  expect(half.status?.message).toContain('delete the timeline on safekeeper 3, too');
  await world.until('the cluster warns', () => world.eventReasons().includes('LeftoverReplicas'));
  expect(world.cluster().status?.state).toBe('AllReplicasPresent');
  expect(world.eventReasons()).not.toContain('StormBrake');
  world.neon.deleteTimeline(world.truth(1), [3]);
  await world.until('its object is gone', () => world.timelines().length === 2);
});

test('the object of a deleted timeline is removed; those of people and alarms stay', async () => {
  const world = new Stage({ timelines: 3 });
  world.createTimeline(2);
  world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 3, isReady);
  world.neon.deleteTimeline(world.truth(1));
  world.neon.deleteTimeline(world.truth(2));
  const ids = () => new Set(world.timelines().map(({ spec }) => spec.timelineId));
  await world.until('one is gone', () => ids().size === 2);
  await world.untilTimeline(2, 'it is said', (skt) => reasonsOf(skt).startsWith('TimelineDeleted/'));

  world.wipe(1, 2, 3);
  await world.untilTimeline(3, 'nobody has it', (skt) => reasonsOf(skt).startsWith('AllReplicasLost/'));
  await world.pass(40);
  expect(ids()).toEqual(new Set([2, 3].map(timelineId)));
  expect(world.pulls()).toEqual([]);
});
