import { expect, test } from 'vitest';
import { Admission } from '../../src/controllers/cluster/admission/admission.ts';
import { lastReads } from '../../src/controllers/timeline/ended.ts';
import { mustQueue } from '../../src/controllers/timeline/claim.ts';
import { planRecovery } from '../../src/domain/recovery-plan.ts';
import type { RecoveryTask } from '../../src/controllers/timeline/recovery-task.ts';
import type { SafekeeperId } from '../../src/domain/ids.ts';
import { NO_EVIDENCE, type Observation } from '../../src/domain/observation.ts';
import type { ObjectKey } from '../../src/kube/object.ts';
import { LOST, planInput, present } from '../domain/support.ts';
import { FakeClock } from '../support/fake-clock.ts';

/** Whether a timeline that safekeeper 2 lost long ago has to queue. */
function queues(
  key: string,
  admission: Admission,
  { paused, mode = 'Automatic' }: { paused?: string; mode?: string } = {},
) {
  const planned = planRecovery({ ...planInput({ 1: present(), 2: LOST, 3: present() }), evidence: NO_EVIDENCE });
  return mustQueue({ key, paused, settings: { mode }, cluster: { admission } } as never, planned);
}

test('many timelines whose grace period ends together queue without another read, and only the next one reads', () => {
  const told: string[] = [];
  const limits = { maxConcurrent: 1, maxPerRecipient: 1, maxPerDonor: 1, maxRate: undefined };
  const admission = new Admission(limits, (key) => told.push(key), new FakeClock(), new AbortController().signal);
  expect(queues('first', admission)).toBe(false);
  expect(queues('second', admission)).toBe(true);
  expect(queues('paused', admission, { paused: 'by hand' })).toBe(false);
  expect(queues('proposed', admission, { mode: 'Propose' })).toBe(false);
  // A timeline that may continue was told so; a change of the limits is no news for it.
  admission.setLimits(limits);
  expect(told).toEqual([]);
  // The first one finds that nothing is lost any more.
  admission.withdraw('first' as ObjectKey);
  expect(told).toEqual(['second']);
});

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
