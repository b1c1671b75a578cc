import { expect, test } from 'vitest';
import { lastReads } from '../../../src/controllers/timeline/ended.ts';
import type { RecoveryTask } from '../../../src/controllers/recoveries/recovery-task.ts';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import type { Observation } from '../../../src/domain/observation.ts';

test('the reads of a recovery serve the next reconcile if they are fresh and complete', () => {
  const [first, second, third] = [1n, 2n, 3n] as SafekeeperId[];
  const reading = (id: SafekeeperId, startedMs: number) =>
    [id, { id, startedMs, finishedMs: startedMs + 1, answer: { kind: 'NotFound' } }] as const;
  const reads: Observation = new Map([reading(first!, 5_000), reading(second!, 5_500)]);
  const ended = (result: unknown) => ({ result }) as RecoveryTask;
  const recovered = ended({ kind: 'Recovered', reads });
  const at = (nowMs: number) => ({ monotonicMs: () => nowMs });
  expect(lastReads(recovered, [first!, second!], 0, at(7_000))).toBe(reads);
  // A reconcile has read later positions meanwhile.
  expect(lastReads(recovered, [first!, second!], 5_200, at(7_000))).toBeUndefined();
  expect(lastReads(recovered, [first!, second!], 0, at(7_001))).toBeUndefined();
  expect(lastReads(recovered, [first!, second!, third!], 0, at(6_000))).toBeUndefined();
  expect(lastReads(ended({ kind: 'Failed' }), [first!], 0, at(6_000))).toBeUndefined();
  expect(lastReads(undefined, [first!], 0, at(6_000))).toBeUndefined();
});
