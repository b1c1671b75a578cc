import { expect, test } from 'vitest';
import { generation } from '../../../src/domain/membership.ts';
import type { OwnershipEvidence, Placement } from '../../../src/domain/observation.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import {
  configuration,
  id,
  ids,
  inspected,
  LOST,
  NOW_MS,
  observe,
  planInput,
  present,
} from '../../support/domain/observations.ts';

/** The plan for lost replica 3 when the storage controller gives this answer. */
function planWith(answer: OwnershipEvidence, replicaGeneration: number, unknownTimeoutMs = 2 * NOW_MS) {
  const members = replicaGeneration === 0 ? undefined : configuration(replicaGeneration, [1, 2, 3]);
  const there = present(members === undefined ? {} : { membership: members });
  const answers = { 1: there, 2: there, 3: LOST };
  const evidence = inspected(observe(answers), { ownership: new Map([[id(3), answer]]) });
  return planRecovery(planInput(answers, { evidence, policy: { unknownTimeoutMs } })).plan;
}

function placed(version: number, members: readonly number[], newMembers?: readonly number[]): Placement {
  return { generation: generation(version), members: ids(...members), newMembers: newMembers && ids(...newMembers) };
}

test.each([
  ['among its members', placed(3, [1, 2, 3]), 3],
  ['among its new members', placed(3, [1, 2, 4], [1, 2, 3]), 3],
  ['among the members of an imported timeline', placed(1, [1, 2, 3]), 0],
] as const)('a safekeeper %s gets its replica back', (_, placement, replicaGeneration) => {
  expect(planWith(placement, replicaGeneration)).toMatchObject({ kind: 'Pull', intent: { recipient: id(3) } });
});

test('a timeline that has moved away is not restored, and the message names its safekeepers', () => {
  expect(planWith(placed(1, [1, 2, 4]), 0)).toMatchObject({
    kind: 'Blocked',
    reason: 'GenerationConflict',
    message: expect.stringMatching(/to safekeepers 1, 2, 4, .* not restored on safekeeper 3\./) as string,
    cause: { kind: 'MembersDiffer', declaredIn: 'spec.members', members: [id(1), id(2), id(4)] },
  });
});

test('a change that no safekeeper knows of yet is waited for, and reported when it hangs', () => {
  const change = placed(4, [1, 2, 3], [1, 2, 4]);
  expect(planWith(change, 3)).toMatchObject({
    kind: 'Wait',
    message: expect.stringContaining(
      'to 1, 2, 4 instead of 1, 2, 3, and no safekeeper knows of that change yet',
    ) as string,
  });
  expect(planWith(change, 3, 10_000)).toMatchObject({ kind: 'Blocked', reason: 'GenerationConflict' });
});

test('a timeline that its tenant does not have any more is not restored', () => {
  expect(planWith('Deleted', 3)).toMatchObject({ kind: 'Blocked', reason: 'TimelineDeleted' });
});
