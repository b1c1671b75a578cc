import { expect, test } from 'vitest';
import { isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const APPROVE = 'safekeeper.dev/approve';

test('a proposal waits for its own id, and an approval counts once', async () => {
  const world = await Stage.ready({}, { recovery: { mode: 'Propose' } });
  // The referee knows no approvals.
  world.waive('a copy ignores a pause or the mode');
  world.wipe(2);
  const isProposed = (timeline: Parameters<typeof reasonsOf>[0]) =>
    reasonsOf(timeline) === 'ReplicaLost/-/ApprovalNeeded';
  const proposed = await world.untilTimeline(1, 'a proposal', isProposed);
  const proposal = proposed.status!.proposal!;
  expect(proposal).toMatchObject({ recipient: 2, forced: false, members: [1, 2, 3], generation: '0' });
  expect(proposed.status?.message).toContain(proposal.id);

  world.annotate(1, { [APPROVE]: 'stale' });
  const refused = await world.untilTimeline(1, 'refused', ({ status }) => status?.lastHandledApprove === 'stale');
  expect(refused.status?.message).toContain('is not the id of the recovery that the operator proposes now');
  expect(world.pulls()).toEqual([]);

  world.annotate(1, { [APPROVE]: proposal.id });
  const healed = await world.untilTimeline(1, 'healed', isReady);
  expect(healed.status).toMatchObject({ lastHandledApprove: proposal.id, history: [{ outcome: 'Recovered' }] });
  expect(healed.status?.proposal).toBeUndefined();
  expect(world.pulls()).toHaveLength(1);

  // The same loss again, with the annotation still there, as in Git.
  world.wipe(2);
  const again = await world.untilTimeline(1, 'a proposal again', isProposed);
  expect(again.status?.proposal?.id).toBe(proposal.id);
  await world.pass(40);
  expect(world.pulls()).toHaveLength(1);
  world.annotate(1, { [APPROVE]: null });
  await world.untilTimeline(1, 'forgotten', ({ status }) => status?.lastHandledApprove === undefined);
  world.annotate(1, { [APPROVE]: proposal.id });
  await world.untilTimeline(1, 'healed again', isReady);
});

test('Disabled only reports losses, for one timeline or for all', async () => {
  const world = new Stage({ timelines: 2 });
  world.createCluster();
  world.createTimeline(1, { recovery: { mode: 'Disabled' } });
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  world.wipe(2);
  await world.untilTimeline(2, 'the other one is healed', (timeline) => timeline.status?.history?.length === 1);
  const disabled = await world.untilTimeline(1, 'it is not', (timeline) =>
    reasonsOf(timeline).endsWith('RecoveryDisabled'),
  );
  expect(reasonsOf(disabled)).toBe('ReplicaLost/-/RecoveryDisabled');
  expect(stateOf(disabled, 2)).toBe('Lost');
  expect(world.pulls()).toHaveLength(1);
});
