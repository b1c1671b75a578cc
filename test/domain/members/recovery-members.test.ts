import { expect, test } from 'vitest';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import type { MemberSources } from '../../../src/domain/members/members.ts';
import { resolveMembers } from '../../../src/domain/members/recovery-members.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { configuration, ids, LOST, observe, planInput, present, statusOf } from '../../support/domain/observations.ts';

function resolve(holders: Readonly<Record<number, readonly number[]>>, sources: Partial<MemberSources>) {
  const answers = Object.entries(holders).map(([safekeeper, peers]) => {
    const status = { ...statusOf(), peers: ids(...peers) };
    return [safekeeper, { kind: 'Status' as const, status }];
  });
  const observation = observe(Object.fromEntries(answers));
  const cluster = ids(1, 2, 3, 4);
  const resolution = resolveMembers(observation, { declared: undefined, cluster, ...sources });
  const members: readonly SafekeeperId[] = 'members' in resolution ? resolution.members.all : [];
  return `${resolution.kind} ${members.join()}`.trim();
}

const WHOLE = { lastWhole: ids(1, 2, 3) };

test('the members of a timeline outlast a cluster that grows', () => {
  expect(resolve({ 1: [], 3: [] }, WHOLE)).toBe('Members 1,2,3');
  expect(resolve({ 1: [], 3: [] }, {})).toBe('MembersUnknown');
});

test('another safekeeper that shows the timeline ends the memory', () => {
  expect(resolve({ 1: [], 4: [] }, WHOLE)).toBe('MembersUnknown');
  expect(resolve({ 1: [], 3: [] }, { ...WHOLE, listedBy: ids(4) })).toBe('MembersUnknown');
  expect(resolve({ 1: [1, 4], 3: [] }, WHOLE)).toBe('MembersUnknown');
  expect(resolve({ 1: [], 4: [] }, { ...WHOLE, declared: ids(1, 2, 4) })).toBe('Members 1,2,4');
});

test('an even number of declared members lacks the one that has lost the timeline', () => {
  const two = { declared: ids(1, 2) };
  expect(resolve({ 1: [], 2: [] }, two)).toBe('MembersUnknown');
  expect(resolve({ 1: [], 2: [] }, { ...two, cluster: undefined })).toBe('MembersUnsure 1,2');
  expect(resolve({ 1: [], 2: [] }, { ...two, cluster: ids(1, 2) })).toBe('Members 1,2');
  expect(resolve({ 1: [] }, { declared: ids(1) })).toBe('Members 1');
  // Otherwise safekeeper 2 alone would be copied, although 1 and 3 may have committed more.
  const sources = { declared: ids(1, 2), cluster: ids(1, 2, 3) };
  expect(planRecovery(planInput({ 1: LOST, 2: present(), 3: present() }, { sources })).plan).toMatchObject({
    kind: 'Blocked',
  });
});

test('nothing is restored before every other safekeeper has listed its timelines', () => {
  expect(resolve({ 1: [], 3: [] }, { ...WHOLE, unlisted: ids(4) })).toBe('MembersUnsure 1,2,3');
  expect(resolve({ 1: [], 3: [] }, { ...WHOLE, unlisted: ids(2) })).toBe('Members 1,2,3');
  expect(resolve({ 1: [], 3: [] }, { ...WHOLE, cluster: undefined })).toBe('MembersUnsure 1,2,3');
});

test('a small cluster is enough to say that all is well, until a third safekeeper turns up', () => {
  const small = { cluster: ids(1, 2), allowsSmallCluster: true };
  expect(resolve({ 1: [], 2: [] }, small)).toBe('MembersUnsure 1,2');
  expect(resolve({ 1: [], 2: [] }, { ...small, lastWhole: ids(1, 2) })).toBe('Members 1,2');
  expect(resolve({ 1: [1, 2, 3], 2: [] }, { ...small, lastWhole: ids(1, 2) })).toBe('MembersUnknown');
  expect(resolve({ 1: [], 2: [] }, { cluster: ids(1, 2) })).toBe('MembersUnknown');
});

test('two remembered members count only while the cluster is known to have no other safekeeper', () => {
  const among = (cluster: MemberSources['cluster']) => resolve({ 1: [], 2: [] }, { lastWhole: ids(1, 2), cluster });
  expect(among(ids(1, 2))).toBe('Members 1,2');
  expect(among(ids(1, 2, 3))).toBe('MembersUnknown');
  expect(among(undefined)).toBe('MembersUnknown');
});

test('three safekeepers with a compute are the members, where every other one has nothing', () => {
  const withCompute = present({ compute: 'Streaming' });
  const members = (answers: Parameters<typeof observe>[0], cluster = ids(1, 2, 3, 4)) =>
    resolveMembers(observe(answers), { declared: undefined, cluster }).kind;
  const three = { 1: withCompute, 2: withCompute, 4: withCompute };
  expect(members({ ...three, 3: LOST })).toBe('Members');
  expect(members({ ...three, 3: present() })).toBe('MembersUnknown');
  expect(members({ ...three, 3: { kind: 'Unreachable', problem: 'silence' } })).toBe('MembersUnknown');
  expect(members({ ...three, 3: LOST }, ids(1, 2, 3, 4, 5))).toBe('MembersUnknown');
  expect(members({ ...three, 3: LOST, 4: present() })).toBe('MembersUnknown');
  expect(members(three)).toBe('MembersUnknown');
  expect(members({ 1: withCompute, 2: withCompute, 3: LOST, 4: LOST })).toBe('MembersUnknown');
});

test('three safekeepers with a compute are not taken for the members if five have had the timeline', () => {
  const withCompute = present({ compute: 'Streaming' });
  const observation = observe({ 1: withCompute, 2: withCompute, 3: LOST, 4: withCompute, 5: LOST });
  const members = (listedBy) => resolveMembers(observation, { cluster: ids(1, 2, 3, 4, 5), listedBy }).kind;
  expect(members(ids(1, 2, 3, 4))).toBe('Members');
  expect(members(ids(1, 2, 3, 4, 5))).toBe('MembersUnknown');
});

test('while no replica answers, the last known members count, or a cluster of the usual size', () => {
  expect(resolve({}, { lastKnown: ids(1, 2, 4) })).toBe('Members 1,2,4');
  expect(resolve({}, { cluster: ids(1, 2, 3) })).toBe('Members 1,2,3');
  expect(resolve({}, { cluster: [], allowsSmallCluster: true })).toBe('MembersUnknown');
  expect(resolve({}, { allowsSmallCluster: true })).toBe('MembersUnknown');
});

test('a rescue that has removed the last configuration keeps its members, unless a stranger has a replica', () => {
  const sources = { cluster: ids(1, 2, 3, 4, 5), lastKnown: ids(1, 2, 4) };
  expect(resolve({ 1: [] }, sources)).toBe('MembersUnknown');
  expect(resolve({ 1: [] }, { ...sources, isReseeded: true })).toBe('Members 1,2,4');
  expect(resolve({ 3: [] }, { ...sources, isReseeded: true })).toBe('MembersUnknown');
});

test("the replicas' own configuration binds, and contradictions are no basis for a recovery", () => {
  const of = (membership: ReturnType<typeof configuration>, declared?: number[]) => {
    const answers = { 1: present({ membership }), 2: LOST, 3: present({ membership }) };
    return resolveMembers(observe(answers), { declared: declared && ids(...declared), cluster: ids(1, 2, 3, 4) });
  };
  const members = { all: ids(1, 2, 3), sets: [ids(1, 2, 3)] };
  expect(of(configuration(5, [3, 1, 2]))).toMatchObject({ kind: 'Members', members });
  expect(of(configuration(5, [3, 1, 2]), [2, 3, 1])).toMatchObject({ kind: 'Members', members });
  expect(of(configuration(5, [1, 2, 3]), [1, 2, 4])).toMatchObject({
    kind: 'GenerationConflict',
    message: expect.stringMatching(/spec.members is \[1, 2, 4\], but generation 5 .* is \[1, 2, 3\]/),
  });
  expect(of(configuration(5, [1, 2, 3], []))).toMatchObject({ kind: 'MembersUnknown' });
});

test.each<[string, Partial<MemberSources>, RegExp]>([
  ['a safekeeper has not listed its timelines', { ...WHOLE, unlisted: ids(4) }, /may have moved to safekeeper 4/],
  ['a pod has no id yet', { ...WHOLE, cluster: undefined }, /may have moved to a pod that has not reported its id/],
  ['the cluster is unknown', { cluster: undefined }, /not every safekeeper of its cluster has reported its id/],
  ['the cluster has another size', {}, /its cluster has 4 safekeepers/],
  [
    'a holder is not in the cluster',
    { cluster: ids(2, 3, 4) },
    /safekeeper 1 has a replica, but is not in the SafekeeperCluster/,
  ],
])('the message says why the members are not known: %s', (_, sources, message) => {
  const resolution = resolveMembers(observe({ 1: present(), 3: present() }), {
    declared: undefined,
    cluster: ids(1, 2, 3, 4),
    ...sources,
  });
  expect(resolution).toMatchObject({ message: expect.stringMatching(message) });
});

test("a rescue with seeds takes the storage controller's members in place of those from before a migration", () => {
  const placement = { generation: configuration(3, []).generation, members: ids(1, 2, 4), newMembers: undefined };
  const membersOf = (holder: number | undefined, membership = configuration(1, [1, 2, 3]), isReseeded = true) => {
    const replica = { kind: 'Status' as const, status: { ...statusOf(), membership } };
    const observation = observe({ 1: LOST, 2: LOST, 3: LOST, ...(holder === undefined ? {} : { [holder]: replica }) });
    const sources = { declared: undefined, cluster: ids(1, 2, 3, 4), lastKnown: ids(1, 2, 3), placement, isReseeded };
    const resolution = resolveMembers(observation, sources);
    return 'members' in resolution ? resolution.members.all : resolution.kind;
  };
  expect(membersOf(undefined)).toEqual(ids(1, 2, 4));
  expect(membersOf(1)).toEqual(ids(1, 2, 4));
  // The seeds would not replace a former member's replica.
  expect(membersOf(3)).toEqual(ids(1, 2, 3));
  // The controller's response is older than this replica's configuration.
  expect(membersOf(1, configuration(5, [1, 2, 3]))).toEqual(ids(1, 2, 3));
  expect(membersOf(1, undefined, false)).toEqual(ids(1, 2, 3));
});
