import { describe, expect, test } from 'vitest';
import { type Fence, isElectionUnderWay, isSettled, servesFence } from '../../../src/domain/recovery/fence.ts';
import { fenceTerm, term } from '../../../src/domain/term.ts';
import type { ProcessStart } from '../../../src/domain/observation.ts';
import {
  FENCE_TERM,
  id,
  ids,
  PROCESS,
  type StatusValues,
  statusOf,
  WALL_MS,
} from '../../support/domain/observations.ts';

const HOUR_MS = 3_600_000;
const replicas = (...all: StatusValues[]) => all.map((values, at) => ({ id: id(at + 1), status: statusOf(values) }));

test('a fence follows the clock, and is 1024 above every known term', () => {
  expect(fenceTerm(term(7n), WALL_MS)).toBe(FENCE_TERM);
  expect(fenceTerm(term(7n), WALL_MS + 999)).toBe(FENCE_TERM);
  expect(fenceTerm(term(7n), WALL_MS + 1_000)).toBe(FENCE_TERM + 1_024n);
  expect(fenceTerm(term(FENCE_TERM), WALL_MS)).toBe(FENCE_TERM + 1_024n);
  expect(fenceTerm(term(7n), -1)).toBe(1_031n);
  expect(fenceTerm(term(2n ** 64n - 5n), WALL_MS)).toBe(2n ** 64n - 1n);
});

test('a remembered fence covers the members it was decided for, with the same process, for 12 hours', () => {
  const fence: Fence = { term: term(FENCE_TERM), decidedAtMs: WALL_MS, lost: new Map([[id(3), PROCESS]]) };
  const serves = (member: number, process: ProcessStart | undefined, afterMs = 0) =>
    servesFence(fence, id(member), process, WALL_MS + afterMs);
  expect(serves(3, PROCESS)).toBe(true);
  expect(serves(3, PROCESS, 12 * HOUR_MS)).toBe(true);
  expect(serves(3, PROCESS, 12 * HOUR_MS + 1)).toBe(false);
  expect(serves(3, PROCESS, -13 * HOUR_MS)).toBe(false);
  expect(serves(3, (PROCESS + 1) as ProcessStart)).toBe(false);
  expect(serves(3, undefined)).toBe(false);
  expect(serves(2, PROCESS)).toBe(false);
  expect(serves(2, undefined)).toBe(false);
});

describe('an election is under way', () => {
  test.each([
    ['nobody is connected', [{}, {}], false],
    ['a compute is connected that streams to nobody', [{ compute: 'Connected' }, {}], true],
    ['it streams in its own term', [{ compute: 'Streaming' }, {}], false],
    ['it streams, and has written nothing in its term yet', [{ compute: 'Streaming', term: 4 }, {}], true],
    ['it streams only to a replica that is behind', [{ flushLsn: 2_000 }, { compute: 'Streaming' }], true],
  ] as [string, StatusValues[], boolean][])('when %s: %s', (_, all, expected) => {
    expect(isElectionUnderWay(replicas(...all))).toBe(expected);
  });
});

describe('a copy may begin', () => {
  const fence = { term: term(100n) };
  const settled = (all: StatusValues[], sinceMs: number, interrupts = true) =>
    isSettled(replicas(...all), { fence, members: { sets: [ids(1, 2, 3)] } }, { sinceMs, interrupts });
  const VOTING: StatusValues = { compute: 'Connected' };
  const LED: StatusValues = { compute: 'Streaming', term: 101, lastLogTerm: 101 };

  test('when the most advanced replica is led in a term after the fence', () => {
    expect(settled([LED, { term: 101 }], 0)).toBe(true);
    expect(settled([{ compute: 'Streaming', term: 100, lastLogTerm: 100 }, {}], 0)).toBe(true);
    expect(settled([{ compute: 'Streaming', term: 100 }, VOTING], 5_000)).toBe(false);
    expect(settled([{ compute: 'Streaming', term: 99, lastLogTerm: 99 }, VOTING], 5_000)).toBe(false);
    expect(settled([{ compute: 'Connected', term: 101, lastLogTerm: 101 }, VOTING], 5_000)).toBe(false);
  });

  test('at once without a compute, and after 2 s if one was connected', () => {
    expect(settled([{}, {}], 0, false)).toBe(true);
    expect(settled([{}, {}], 1_999)).toBe(false);
    expect(settled([{}, {}], 2_000)).toBe(true);
  });

  test('likewise when the compute reaches no majority without the copy', () => {
    expect(settled([VOTING, {}], 0, false)).toBe(true);
    expect(settled([VOTING, {}], 1_999)).toBe(false);
    expect(settled([VOTING, {}], 2_000)).toBe(true);
  });

  test('after 10 s, whatever the compute does', () => {
    expect(settled([VOTING, VOTING], 9_999)).toBe(false);
    expect(settled([VOTING, VOTING], 10_000)).toBe(true);
  });
});
