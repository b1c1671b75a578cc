import { expect, test } from 'vitest';
import { EMPTY_MEMORY, remember } from '../../../src/domain/recovery/recovery-memory.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { planStuck } from '../../../src/domain/replicas/stuck-replica.ts';
import { observe, planInput, present } from '../../support/domain/observations.ts';

const SEGMENT = 1024 * 1024;
const MINUTE_MS = 60_000;
type Compute = 'None' | 'Streaming';

/** Safekeeper 2 ends at `flushLsn`; the others have committed `lead` bytes more than 1,000. */
function round(flushLsn: number, lead: number, compute: Compute = 'Streaming') {
  const ahead = present({ flushLsn: 1_000 + lead, commitLsn: 1_000 + lead, compute });
  return { 1: ahead, 2: present({ flushLsn, commitLsn: 900 }), 3: ahead };
}

/** Plans at the last of the rounds, one every `MINUTE_MS`. */
function planAfter(rounds: ReadonlyArray<ReturnType<typeof round>>) {
  const memory = rounds.reduce((known, answers, at) => remember(known, observe(answers), at * MINUTE_MS), EMPTY_MEMORY);
  return planRecovery(planInput(rounds.at(-1)!, { memory, nowMs: (rounds.length - 1) * MINUTE_MS })).plan;
}

const repeat = (count: number, answers: ReturnType<typeof round>) => Array.from({ length: count }, () => answers);

test('a replica that takes no WAL for minutes while a compute streams needs a person', () => {
  const behind = round(1_000, 2 * SEGMENT);
  expect(planAfter([behind])).toEqual({ kind: 'Settled', untilMs: 5 * MINUTE_MS });
  expect(planAfter(repeat(5, behind))).toEqual({ kind: 'Settled', untilMs: 5 * MINUTE_MS });
  expect(planAfter(repeat(6, behind))).toMatchObject({
    kind: 'Blocked',
    reason: 'ReplicaStuck',
    message: expect.stringMatching(/Safekeeper 2 .* 300 s/),
  });
});

test.each([
  ['it catches up', [...repeat(5, round(1_000, 2 * SEGMENT)), round(2_000, 2 * SEGMENT)]],
  ['it is behind only now', [...repeat(9, round(1_000, 0)), round(1_000, 2 * SEGMENT)]],
])('not while %s', (_, rounds) => {
  const untilMs = (rounds.length - 1 + 5) * MINUTE_MS;
  expect(planAfter(rounds)).toEqual({ kind: 'Settled', untilMs });
});

test.each([
  ['no compute could bring it up to date', round(1_000, 2 * SEGMENT, 'None')],
  ['it lacks less than a segment', round(1_000, SEGMENT)],
])('nor when %s', (_, answers) => {
  expect(planAfter(repeat(9, answers))).toEqual({ kind: 'Settled' });
});

test('a successor that the compute does not know yet is not stuck', () => {
  const answers = round(1_000, 2 * SEGMENT);
  const memory = remember(remember(EMPTY_MEMORY, observe(answers), 0), observe(answers), 9 * MINUTE_MS);
  const input = { ...planInput(answers, { memory, nowMs: 9 * MINUTE_MS }) };
  const witnesses = (compute: Compute) =>
    Object.entries(answers).map(([id, answer]) => ({
      id: BigInt(id) as never,
      state: 'Present' as const,
      status: { ...(answer as { status: object }).status, compute: id === '2' ? compute : 'Streaming' } as never,
      message: '',
    }));
  const former = [7n as never];
  expect(planStuck(input, witnesses('None'), { former })).toBeUndefined();
  expect(planStuck(input, witnesses('Streaming'), { former })).toMatchObject({ reason: 'ReplicaStuck' });
  expect(planStuck(input, witnesses('None'), {})).toMatchObject({
    reason: 'ReplicaStuck',
    cause: { hasCompute: false },
  });
});
