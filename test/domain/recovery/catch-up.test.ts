import { describe, expect, test } from 'vitest';
import { lsn } from '../../../src/domain/lsn.ts';
import type { Answer } from '../../../src/domain/observation.ts';
import { isCatchingUp, isFarBehind, type Lag, lagOf } from '../../../src/domain/recovery/catch-up.ts';
import { term } from '../../../src/domain/term.ts';
import { id, LOST, observe, present } from '../../support/domain/observations.ts';

const MIB = 1024 ** 2;
const FENCE = 5_000;
const at = (mib: number) => present({ compute: 'Streaming', flushLsn: mib * MIB });
const lag = (reachedMib: number, mib: number) => ({
  reachedLsn: lsn(BigInt(reachedMib * MIB)),
  endLsn: lsn(BigInt((reachedMib + mib) * MIB)),
});

describe('the lag before a fence', () => {
  const of = (answers: Record<number, Answer>, sets = [[1, 2, 3]], witnesses = Object.keys(answers).map(Number)) => {
    const members = { sets: sets.map((set) => set.map((each) => id(each))) };
    const fence = { term: term(BigInt(FENCE)) };
    return lagOf({ witnesses: witnesses.map((each) => id(each)), fence, members }, observe(answers));
  };

  test('is that of the last witness that a majority needs', () => {
    expect(of({ 1: at(100), 2: at(35), 3: LOST })).toEqual(lag(35, 65));
    expect(of({ 1: at(100), 2: at(1), 3: LOST, 4: at(99), 5: at(90) }, [[1, 2, 3, 4, 5]])).toEqual(lag(90, 10));
  });

  test('counts both sets during a change of members', () => {
    const sets = [
      [1, 2, 3],
      [1, 3, 4],
    ];
    expect(of({ 1: at(100), 2: at(100), 3: LOST, 4: at(60) }, sets)).toEqual(lag(60, 40));
  });

  test('does not count a replica that is no witness', () => {
    expect(of({ 1: at(100), 2: at(35), 3: at(100) }, [[1, 2, 3]], [1, 2])).toEqual(lag(35, 65));
  });

  test.each<[string, Answer]>([
    ['no compute streams to the witness', present({ flushLsn: 35 * MIB })],
    ['it has the fence already', present({ compute: 'Streaming', flushLsn: 35 * MIB, term: FENCE })],
    ['it is unreachable', { kind: 'Unreachable', problem: 'timeout' }],
  ])('does not matter when %s', (_, second) => {
    expect(of({ 1: at(100), 2: second, 3: LOST })).toBeUndefined();
  });
});

describe('the fence', () => {
  const waits = (first: Lag, now: Lag, waitedMs: number, previous = now) =>
    isCatchingUp({ first, previous, now }, waitedMs);

  test('begins to wait at a lag of more than 1 MiB', () => {
    expect([lag(0, 0), lag(5, 1), lag(5, 1.5)].map(isFarBehind)).toEqual([false, false, true]);
  });

  test('then waits for the last byte of the previous read, but not for newer WAL', () => {
    expect(waits(lag(0, 65), lag(64.5, 0.5), 3_000)).toBe(true);
    expect(waits(lag(0, 65), lag(65, 0), 3_000)).toBe(false);
    expect(waits(lag(0, 65), lag(65, 10), 3_000, lag(60, 5))).toBe(false);
  });

  test('waits 2 s for a witness that does not move, or goes back', () => {
    expect(waits(lag(10, 65), lag(10, 65), 1_999)).toBe(true);
    expect(waits(lag(10, 65), lag(10, 65), 2_000)).toBe(false);
    expect(waits(lag(100, 65), lag(0, 165), 2_000)).toBe(false);
    expect(waits(lag(100, 65), lag(0, 165), 60_000)).toBe(false);
  });

  test('waits for a witness that will be level within 15 s', () => {
    expect(waits(lag(0, 149), lag(20, 129), 2_000)).toBe(true);
    expect(waits(lag(0, 151), lag(20, 131), 2_000)).toBe(false);
  });

  test('waits no longer for one that keeps its distance, however fast it is', () => {
    expect(waits(lag(0, 15), lag(14_000, 15), 14_000)).toBe(true);
    expect(waits(lag(0, 15), lag(15_000, 15), 15_000)).toBe(false);
  });
});
