import { expect, test } from 'vitest';
import { EMPTY_MEMORY, remember, sameAnswerForMs, unmovedForMs } from '../../../src/domain/recovery/recovery-memory.ts';
import { configuration, id, LOST, observe, present, SILENT, UNCLEAR } from '../../support/domain/observations.ts';

const lost = observe({ 1: LOST });
const forMs = (memory: typeof EMPTY_MEMORY, observation: typeof lost, nowMs: number) =>
  sameAnswerForMs(memory, observation, id(1), nowMs);

test('an answer counts from its first time without interruption', () => {
  let memory = remember(EMPTY_MEMORY, lost, 1_000);
  memory = remember(memory, lost, 9_000);
  expect(forMs(memory, lost, 10_000)).toBe(9_000);
  for (const interruption of [observe({ 1: present() }), observe({ 1: SILENT }), new Map()]) {
    const interrupted = remember(remember(memory, interruption, 11_000), lost, 12_000);
    expect(forMs(interrupted, lost, 13_000)).toBe(1_000);
  }
});

test('a missing or changed answer counts for nothing', () => {
  expect(forMs(EMPTY_MEMORY, lost, 5_000)).toBe(0);
  const present1 = observe({ 1: present() });
  expect(forMs(remember(EMPTY_MEMORY, present1, 0), lost, 50_000)).toBe(0);
  expect(forMs(remember(EMPTY_MEMORY, lost, 0), new Map(), 50_000)).toBe(0);
});

test('an answer that is not understood equals silence, and a new generation is a new answer', () => {
  const silent = observe({ 1: SILENT });
  const memory = remember(remember(EMPTY_MEMORY, observe({ 1: UNCLEAR }), 0), silent, 5_000);
  expect(forMs(memory, silent, 6_000)).toBe(6_000);
  const at = (generation: number) => observe({ 1: present({ membership: configuration(generation, [1]) }) });
  const changed = remember(remember(EMPTY_MEMORY, at(1), 0), at(2), 5_000);
  expect(forMs(changed, at(2), 6_000)).toBe(1_000);
});

test('a replica whose log went back is a new one, even if its absence was not seen', () => {
  const before = remember(EMPTY_MEMORY, observe({ 1: present({ term: 4, flushLsn: 100 }) }), 0);
  const heldMs = (values: Parameters<typeof present>[0]) => {
    const now = observe({ 1: present(values) });
    return forMs(remember(before, now, 5_000), now, 6_000);
  };
  expect(heldMs({ term: 4, flushLsn: 100 })).toBe(6_000);
  expect(heldMs({ term: 5, flushLsn: 101 })).toBe(6_000);
  expect(heldMs({ term: 4, flushLsn: 0 })).toBe(1_000);
  expect(heldMs({ term: 3, flushLsn: 100 })).toBe(1_000);
});

test('WAL that moves in either direction has not stood still', () => {
  const at = (flushLsn: number) => observe({ 1: present({ flushLsn }) });
  const memory = remember(remember(EMPTY_MEMORY, at(100), 0), at(100), 5_000);
  expect(unmovedForMs(memory, id(1), 7_000)).toBe(7_000);
  expect(unmovedForMs(remember(memory, at(101), 6_000), id(1), 7_000)).toBe(1_000);
  expect(unmovedForMs(memory, id(2), 7_000)).toBe(0);
});

test('an election lasts from the first round that shows it to the first that does not', () => {
  const voting = observe({ 1: present({ compute: 'Connected' }), 2: present() });
  const leading = observe({ 1: present({ compute: 'Streaming' }), 2: present() });
  const memory = remember(remember(EMPTY_MEMORY, voting, 1_000), voting, 4_000);
  expect(memory.electionSinceMs).toBe(1_000);
  expect(remember(memory, leading, 5_000).electionSinceMs).toBeUndefined();
});

test('the commit position of the last round is remembered', () => {
  const at = (commitLsn: number) => observe({ 1: present({ commitLsn }), 2: present({ commitLsn: 7 }) });
  const memory = remember(remember(EMPTY_MEMORY, at(500), 0), at(600), 1_000);
  expect(memory.committedBefore).toBe(500n);
  expect(remember(memory, at(700), 2_000).committedBefore).toBe(600n);
});
