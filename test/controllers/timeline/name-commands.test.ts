import { expect, test } from 'vitest';
import type { SafekeeperTimeline } from '../../../src/api/resources.ts';
import { withCommand, withIds } from '../../../src/controllers/timeline/name-commands.ts';
import type { TenantTimelineId } from '../../../src/domain/ids.ts';
import { blocked } from '../../../src/domain/recovery/plan.ts';
import { resolveMembers } from '../../../src/domain/members/recovery-members.ts';
import { judgeReplicas } from '../../../src/domain/replicas/replica-state.ts';
import { ids, LOST, observe, present } from '../../support/domain/observations.ts';

const TIMELINE = { metadata: { name: 'a', namespace: 'neon', uid: '1' } } as SafekeeperTimeline;

/** What people are told about a timeline that only some of five safekeepers have. */
function advice(...holders: number[]): string {
  const all = ids(1, 2, 3, 4, 5);
  const observation = observe(
    Object.fromEntries([1, 2, 3, 4, 5].map((id) => [id, holders.includes(id) ? present() : LOST])),
  );
  const resolution = resolveMembers(observation, { declared: undefined, cluster: all });
  if (resolution.kind !== 'MembersUnknown') throw new Error(`unexpected ${resolution.kind}`);
  return withCommand(
    blocked('MembersUnknown', resolution.message, 'NameMembers'),
    TIMELINE,
    judgeReplicas(all, observation, new Map(), { disks: new Map() }),
  ).message;
}

test('the command for unknown members never leaves out a member that lost its replica', () => {
  expect(advice(1, 2, 4)).toContain(`kubectl patch -n neon skt a --type=merge -p '{"spec":{"members":[1,2,4]}}'`);
  // This is no JSON, so that nobody can run it without the missing id.
  expect(advice(1, 2)).toContain(`'{"spec":{"members":[1,2,ID]}}', with ID for each missing one`);
  expect(advice(5)).toContain(`'{"spec":{"members":[5,ID,ID]}}'`);
  expect(advice(1, 2, 3, 4)).toContain(`'{"spec":{"members":[1,2,3,4,ID]}}'`);
});

test('an advised request names the timeline', () => {
  const outcome = blocked('TimelineDeleted', 'Send DELETE /v1/tenant/TENANT/timeline/TIMELINE?only_local=true.');
  expect(withIds(outcome, { tenantId: 'a1', timelineId: 'b2' } as TenantTimelineId)).toMatchObject({
    message: 'Send DELETE /v1/tenant/a1/timeline/b2?only_local=true.',
  });
});
