import { expect, test } from 'vitest';
import { vetoOf } from '../../../src/domain/recovery/actions.ts';
import { withTombstones } from '../../../src/domain/members/deletion.ts';
import { NO_EVIDENCE } from '../../../src/domain/observation.ts';
import { resolveMembers } from '../../../src/domain/members/recovery-members.ts';
import { judgeReplicas } from '../../../src/domain/replicas/replica-state.ts';
import { readReplicas } from '../../../src/recovery/access/read-replicas.ts';
import { DELETED, id, ids, LOST, observe, present } from '../../support/domain/observations.ts';

const OK = present({ flushLsn: 100 });

test.each([
  ['has later WAL', present({ flushLsn: 200 }), 'MembersUnknown'],
  ['has a compute', present({ flushLsn: 100, compute: 'Streaming' }), 'MembersUnknown'],
  ['cannot be read', { kind: 'Unreachable', problem: '' } as const, 'MembersUnsure'],
  ['has only an old replica', present({ flushLsn: 90 }), 'Members'],
])('declared members, when another safekeeper %s', (_, answer, kind) => {
  const sources = { declared: ids(1, 2, 3), cluster: ids(1, 2, 3, 4), listedBy: ids(2, 3, 4) };
  expect(resolveMembers(observe({ 1: LOST, 2: OK, 3: OK, 4: answer }), sources).kind).toBe(kind);
});

test('two that were seen before a third was added may be its survivors', () => {
  const sources = { declared: undefined, cluster: ids(1, 2, 3), lastWhole: ids(1, 2) };
  expect(resolveMembers(observe({ 1: OK, 2: OK, 3: LOST }), sources).kind).toBe('MembersUnknown');
});

test('a cluster of three is not taken for the members when another safekeeper has left it', () => {
  const sources = { declared: undefined, cluster: ids(1, 2, 4), listedBy: ids(1, 2, 3) };
  expect(resolveMembers(observe({ 1: OK, 2: OK, 4: LOST }), sources).kind).toBe('MembersUnsure');
});

test.each([
  ['three', ids(2, 3, 4)],
  ['two', ids(2, 4)],
])('a cluster of %s is not taken for the members when a member of a lost configuration has left it', (_, cluster) => {
  const sources = { declared: undefined, cluster, listedBy: ids(1, 2), allowsSmallCluster: true };
  const observation = observe({ 2: OK, 4: LOST });
  expect(resolveMembers(observation, sources).kind).toBe('MembersUnsure');
  expect(resolveMembers(observation, { ...sources, isConfigured: true }).kind).toBe('MembersUnknown');
});

test.each([
  ['that had the timeline has deleted it', DELETED, ids(1, 2, 3), [], 'Deleted'],
  ['that was added again has only an old tombstone', DELETED, ids(2, 3), [], 'NotFound'],
  ['that has refused the copy has deleted it', DELETED, ids(2, 3), ids(1), 'Deleted'],
  ['that has forgotten its tombstone has still deleted it', LOST, ids(2, 3), ids(1), 'Deleted'],
])('a member %s', (_, answer, holders, deletedOn, kind) => {
  const membership = { generation: 3, members: ids(1, 2, 3).map((member) => ({ id: member })), newMembers: null };
  const configured = { ...OK, status: { ...OK.status, membership } };
  const observation = withTombstones(observe({ 1: answer, 2: configured, 3: configured }), {
    holders,
    deletedOn,
    members: ids(2, 3, 4),
  });
  expect(observation.get(id(1))?.answer.kind).toBe(kind);
  const firstRead = withTombstones(observe({ 1: answer, 2: configured, 3: configured }), {
    holders,
    deletedOn,
    members: [],
  });
  expect(firstRead.get(id(1))?.answer.kind).toBe('Deleted');
});

test.each([
  [0n, 'Present'],
  [1n, 'Hollow'],
])('with WAL that advances between any two reads, and replica %s standing still, 1 is %s', async (still, state) => {
  let now = 1_000;
  const ask = async (member: bigint) => {
    const at = member === still ? 100 : ++now;
    return present({ flushLsn: at, peerHorizonLsn: at });
  };
  const observation = await readReplicas(
    { clock: { monotonicMs: () => now }, ask } as never,
    ids(1, 2, 3),
    new AbortController().signal,
  );
  expect(judgeReplicas(ids(1, 2, 3), observation, new Map(), NO_EVIDENCE).map((replica) => replica.state)).toEqual([
    state,
    'Present',
    'Present',
  ]);
});

test.each([
  [{}, 'Exclude Migrate Deliver Fence Pull'],
  [{ isPaused: true }, ''],
  [{ isLeading: false }, ''],
  [{ mode: 'Disabled' }, ''],
  [{ mode: 'Propose' }, 'Exclude Migrate Pull'],
  [{ isBraked: true }, 'Exclude Migrate Deliver'],
] as const)('%j allows: %s', (change, allowed) => {
  const permissions = { isPaused: false, mode: 'Automatic', isBraked: false, isLeading: true, ...change } as const;
  const kinds = ['Exclude', 'Migrate', 'Deliver', 'Fence', 'Pull'] as const;
  expect(kinds.filter((kind) => vetoOf(kind, permissions) === undefined).join(' ')).toBe(allowed);
});

test.each([
  ['is dead', { declared: ids(1, 2, 3) }, LOST],
  ['has been replaced', { declared: undefined, lastWhole: ids(1, 2, 4), former: ids(3), hasMoved: true }, OK],
])('a safekeeper that runs is not replaced along with one that %s', (_, known, successor) => {
  const observation = observe({ 1: OK, 2: OK, 3: { kind: 'Unreachable', problem: '' }, 4: successor, 5: LOST });
  const replacements = new Map([
    [id(3), id(4)],
    [id(2), id(5)],
  ]);
  expect(resolveMembers(observation, { ...known, cluster: ids(1, 2, 3, 4, 5), replacements })).toMatchObject({
    kind: 'Members',
    members: { all: ids(1, 2, 4), former: ids(3) },
  });
});
