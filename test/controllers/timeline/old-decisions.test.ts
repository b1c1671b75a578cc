import { expect, test } from 'vitest';
import { TIMELINE_RESOURCE } from '../../../src/api/names.ts';
import type { SafekeeperTimeline } from '../../../src/api/resources.ts';
import { isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const APPROVE = 'safekeeper.dev/approve';
const FORCE_DONOR = 'safekeeper.dev/force-donor';

/** Replaces the timeline's object by one from Git or a backup, which has its annotations and no status. */
function restoreObject(world: Stage, annotations: Record<string, string>): void {
  const { metadata, spec, apiVersion, kind } = world.timeline(1);
  const { name, namespace, labels } = metadata;
  world.deleteTimeline(1);
  const object = { apiVersion, kind, spec, metadata: { name, namespace, labels, annotations } };
  world.kubernetes.put(TIMELINE_RESOURCE.plural, object);
}

test('an accepted loss does not accept the next one when the object was restored without its status', async () => {
  const world = await Stage.ready({}, { recovery: { maxLost: '100%' } });
  const isLost = (timeline: SafekeeperTimeline) =>
    reasonsOf(timeline) === 'QuorumLost/-/QuorumLost' && timeline.status?.proposal !== undefined;
  world.wipe(2, 3);
  const { id } = (await world.untilTimeline(1, 'a lost quorum', isLost)).status!.proposal!;
  world.annotate(1, { [FORCE_DONOR]: id });
  await world.untilTimeline(1, 'healed', isReady);

  await world.stopOperator();
  restoreObject(world, { [FORCE_DONOR]: id });
  world.wipe(2, 3);
  const before = world.pulls().length;
  world.startOperator();
  const again = await world.untilTimeline(1, 'the same loss', isLost);
  expect(again.status).toMatchObject({ proposal: { id }, lastHandledForceDonor: id });
  expect(again.status?.message).toContain('remove the annotation and set it again');
  await world.pass(40);
  expect(world.pulls()).toHaveLength(before);

  world.annotate(1, { [FORCE_DONOR]: null });
  await world.untilTimeline(1, 'forgotten', ({ status }) => status?.lastHandledForceDonor === undefined);
  world.annotate(1, { [FORCE_DONOR]: id });
  await world.untilTimeline(1, 'healed again', isReady);
});

test('an approval in an object that replaces the one of the inventory counts as handled', async () => {
  const world = await Stage.ready({}, { recovery: { mode: 'Propose' } });
  world.wipe(2);
  const isProposed = (timeline: SafekeeperTimeline) => reasonsOf(timeline) === 'ReplicaLost/-/ApprovalNeeded';
  const { id } = (await world.untilTimeline(1, 'a proposal', isProposed)).status!.proposal!;

  world.createTimeline(1, {}, { [APPROVE]: id });
  const refused = await world.untilTimeline(
    1,
    'a proposal in the new object',
    (timeline) => timeline.metadata.name === 'timeline-1' && isProposed(timeline),
  );
  expect(refused.status).toMatchObject({ proposal: { id }, lastHandledApprove: id });
  await world.pass(40);
  expect(world.pulls()).toEqual([]);
});
