import { expect, test } from 'vitest';
import { tell } from '../../../src/controllers/timeline/advise.ts';
import type { TenantTimelineId } from '../../../src/domain/ids.ts';
import { blocked } from '../../../src/domain/recovery/plan.ts';
import { resolveMembers } from '../../../src/domain/members/recovery-members.ts';
import { isWitness, judgeReplicas } from '../../../src/domain/replicas/replica-state.ts';
import { ids, LOST, observe, present } from '../../support/domain/observations.ts';

const ADDRESS = { namespace: 'neon', object: 'a', timeline: { tenantId: 'a1', timelineId: 'b2' } as TenantTimelineId };

/** What people are told about a timeline that only some of five safekeepers have. */
function advice(...holders: number[]): string {
  const all = ids(1, 2, 3, 4, 5);
  const observation = observe(
    Object.fromEntries([1, 2, 3, 4, 5].map((id) => [id, holders.includes(id) ? present() : LOST])),
  );
  const resolution = resolveMembers(observation, { declared: undefined, cluster: all });
  if (resolution.kind !== 'MembersUnknown') throw new Error(`unexpected ${resolution.kind}`);
  const witnesses = judgeReplicas(all, observation, new Map(), { disks: new Map() })
    .filter(isWitness)
    .map(({ id }) => id);
  return tell(blocked('MembersUnknown', resolution.message, 'NameMembers'), ADDRESS, () => ({ holders: witnesses }))
    .outcome.message;
}

test('the command for unknown members never leaves out a member that lost its replica', () => {
  expect(advice(1, 2, 4)).toContain(`kubectl patch skt a -n neon --type=merge -p '{"spec":{"members":[1,2,4]}}'`);
  // The API server refuses this, so that nobody can run it without the missing id.
  expect(advice(1, 2)).toContain(`'{"spec":{"members":[1,2,"ID"]}}'`);
  expect(advice(5)).toContain(`'{"spec":{"members":[5,"ID","ID"]}}'`);
  expect(advice(1, 2, 3, 4)).toContain(`'{"spec":{"members":[1,2,3,4,"ID"]}}'`);
});

test('an advised request names the timeline, also behind a long message', () => {
  const cause = { kind: 'DeletedAtController' } as const;
  const { message } = tell(blocked('TimelineDeleted', 'x'.repeat(5_000), undefined, cause), ADDRESS).outcome;
  expect(message.slice(0, 2_048)).toContain(
    'delete it there with this request: `DELETE /v1/tenant/a1/timeline/b2?only_local=true`.',
  );
});
