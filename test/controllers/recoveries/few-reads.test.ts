import { expect, test } from 'vitest';
import { lastReads } from '../../../src/controllers/timeline/ended.ts';
import type { RecoveryTask } from '../../../src/controllers/recoveries/recovery-task.ts';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import type { Observation } from '../../../src/domain/observation.ts';
import { Stage } from '../../support/controllers/stage.ts';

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

test('peers that were read before a copy are not hollow because a compute has written to the copy since', async () => {
  const count = 40;
  const stage = await Stage.ready({ generations: 'Everywhere', timelines: count });
  for (let number = 1; number <= count; number++) stage.neon.startCompute(stage.truth(number));
  await stage.pass(10);
  const states = new Set<string>();
  stage.kubernetes.observers.add(() => {
    for (const { state } of stage.timelines().flatMap(({ status }) => status?.replicas ?? [])) states.add(state);
  });
  stage.wipe(2);
  await stage.untilTimelines('restored', count, ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  expect([...states]).not.toContain('Hollow');
  expect([...states]).toContain('Lost');
});
