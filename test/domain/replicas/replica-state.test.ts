import { expect, test } from 'vitest';
import { NO_MEMBERSHIP } from '../../../src/domain/membership.ts';
import { NO_EVIDENCE, type Observation } from '../../../src/domain/observation.ts';
import { judgeReplicas, readTooEarly } from '../../../src/domain/replicas/replica-state.ts';
import {
  CORRUPT,
  configuration,
  DELETED,
  id,
  ids,
  LOST,
  observe,
  present,
  SILENT,
  type StatusValues,
  statusOf,
  UNCLEAR,
} from '../../support/domain/observations.ts';

const states = (observation: Observation, recorded: Parameters<typeof judgeReplicas>[2] = new Map()) =>
  judgeReplicas(ids(1, 2, 3, 4, 5), observation, recorded, NO_EVIDENCE).map(({ state }) => state);
const NONE = { 1: SILENT, 2: SILENT, 3: SILENT, 4: SILENT, 5: SILENT };
const first = (values: StatusValues, peers: Parameters<typeof observe>[0] = {}) =>
  states(observe({ ...NONE, 1: present(values), ...peers }))[0];

test('every answer has its state, and a member that was not read is Unknown', () => {
  expect(states(observe({ 1: present(), 2: LOST, 3: CORRUPT, 4: DELETED, 5: SILENT }))).toEqual([
    'Present',
    'Lost',
    'Corrupt',
    'Deleted',
    'Unreachable',
  ]);
  expect(states(observe({ 1: UNCLEAR }))).toEqual(['Unknown', 'Unknown', 'Unknown', 'Unknown', 'Unknown']);
});

test('a replica is hollow that has less than it or a peer knows that everybody had', () => {
  expect(first({ flushLsn: 100 }, { 2: present({ peerHorizonLsn: 100 }) })).toBe('Present');
  expect(first({ flushLsn: 100 }, { 2: present({ peerHorizonLsn: 101 }) })).toBe('Hollow');
  expect(first({ flushLsn: 100, peerHorizonLsn: 101 })).toBe('Hollow');
  expect(first({ flushLsn: 0 }, { 2: present() })).toBe('Hollow');
  expect(first({ flushLsn: 0 }, { 2: present({ flushLsn: 0 }) })).toBe('Present');
  expect(first({ flushLsn: 0 }, { 2: present({ flushLsn: 0 }), 3: present() })).toBe('Hollow');
});

test('a replica went back that has less than was recorded of it under the same generation', () => {
  const membership = configuration(3, [1, 2, 3, 4, 5]);
  const now = (values: StatusValues) => {
    const recorded = new Map([
      [
        id(1),
        { ...statusOf({ term: 5, lastLogTerm: 4, flushLsn: 100, commitLsn: 90 }), generation: membership.generation },
      ],
    ]);
    return states(
      observe({ ...NONE, 1: present({ membership, term: 5, lastLogTerm: 4, flushLsn: 100, ...values }) }),
      recorded,
    )[0];
  };
  expect(now({})).toBe('Present');
  expect(now({ term: 4 })).toBe('Hollow');
  expect(now({ flushLsn: 99 })).toBe('Hollow');
  expect(now({ flushLsn: 99, lastLogTerm: 5 })).toBe('Present');
  expect(now({ term: 4, membership: configuration(4, [1, 2, 3, 4, 5]) })).toBe('Present');
  // No leader takes back what was committed, in whatever term or generation.
  expect(now({ flushLsn: 90, lastLogTerm: 3 })).toBe('Present');
  expect(now({ flushLsn: 89, lastLogTerm: 3 })).toBe('Hollow');
  expect(now({ flushLsn: 89, membership: NO_MEMBERSHIP })).toBe('Hollow');
});

test('a replica that only looks hollow because a peer was read later is to be read again', () => {
  const answers = { 1: present({ flushLsn: 100 }), 2: present({ peerHorizonLsn: 120 }), 3: LOST };
  expect(readTooEarly(observe(answers))).toEqual(ids(1));
  const again = new Map(observe(answers, 0));
  for (const [key, reading] of observe({ 1: present({ flushLsn: 110 }) }, 1_000)) again.set(key, reading);
  expect(readTooEarly(again)).toEqual([]);
  expect(readTooEarly(observe({ 1: present(), 2: present() }))).toEqual([]);
  expect(readTooEarly(observe({ 1: present({ flushLsn: 100, peerHorizonLsn: 120 }) }))).toEqual([]);
  const justBefore = [...observe({ 2: present({ peerHorizonLsn: 120 }) }, 0), ...observe({ 1: answers[1] }, 5)];
  expect(readTooEarly(new Map(justBefore))).toEqual([]);
});

test('a damaged replica names a few of its missing files', () => {
  const message = (...segments: string[]) => {
    const disks = new Map([[id(1), { kind: 'Missing' as const, segments }]]);
    return judgeReplicas(ids(1), observe({ 1: present() }), new Map(), { disks })[0]?.message;
  };
  expect(message()).toContain('missing');
  expect(message('a', 'b', 'c')).toMatch(/: a, b, c$/);
  expect(message('a', 'b', 'c', 'd', 'e')).toMatch(/: a, b, c and 2 more$/);
});
