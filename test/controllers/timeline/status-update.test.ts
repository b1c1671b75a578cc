import { expect, test } from 'vitest';
import type { SafekeeperTimelineStatus } from '../../../src/api/timeline-status.ts';
import { needsStatusUpdate } from '../../../src/controllers/timeline/status.ts';
import type { Invocation } from '../../../src/domain/advice.ts';

function status(reconciling: string, change: Partial<SafekeeperTimelineStatus> = {}): SafekeeperTimelineStatus {
  const condition = (type: string, reason: string) => ({
    type,
    status: 'True' as const,
    reason,
    message: '',
    observedGeneration: 1,
    lastTransitionTime: '2026-01-01T00:00:00Z',
  });
  return {
    observedGeneration: 1,
    redundancy: '2/3',
    conditions: [condition('Ready', 'ReplicaLost'), condition('Reconciling', reconciling)],
    ...change,
  };
}

test('waiting in the queue is no news while that passes, everything else is', () => {
  const before = status('GracePeriod');
  expect(needsStatusUpdate(before, status('Queued'))).toBe(true);
  expect(needsStatusUpdate(before, status('Queued'), true)).toBe(false);
  expect(needsStatusUpdate(before, status('Queued', { redundancy: '1/3' }), true)).toBe(true);
  expect(needsStatusUpdate(before, status('Queued', { observedGeneration: 2 }), true)).toBe(true);
  expect(needsStatusUpdate(before, status('Queued', { lastHandledReconcileAt: 'now' }), true)).toBe(true);
  expect(needsStatusUpdate({}, status('Queued'), true)).toBe(true);
});

test('a field of the replacement that is not set is no news', () => {
  const stored = { safekeepers: [3], hasMoved: true, computeHasList: true, neonSafekeepers: 'sk-1:5454' };
  const decided = { ...stored, problem: undefined };
  expect(needsStatusUpdate(status('Queued', { replacement: stored }), status('Queued', { replacement: decided }))).toBe(
    false,
  );
  const blocked = { ...stored, problem: 'safekeeper 4 has no room' };
  expect(needsStatusUpdate(status('Queued', { replacement: stored }), status('Queued', { replacement: blocked }))).toBe(
    true,
  );
});

test('what a person has to do about a hollow replica is news, its progress is not', () => {
  const hollow = (message: string, remedy = 'WaitForRefill') => {
    const { conditions = [] } = status('ReplicaHollow');
    return status('ReplicaHollow', { remedy, conditions: conditions.map((condition) => ({ ...condition, message })) });
  };
  const before = hollow('A compute refills it: 32 MiB after 0/AB000 are missing.');
  expect(needsStatusUpdate(before, hollow('A compute refills it: 16 MiB after 1/C0000 are missing.'))).toBe(false);
  expect(needsStatusUpdate(before, hollow('Stop it and run restore.', 'ReplaceReplica'))).toBe(true);
});

test('the next cause of a problem is news, another wording is not', () => {
  const because = (reason: string, message: string) => {
    const { conditions = [] } = status('Queued');
    return status('Queued', { conditions: conditions.map((condition) => ({ ...condition, reason, message })) });
  };
  const isNewsOf = (reason: string) =>
    needsStatusUpdate(because(reason, 'the Secret is missing'), because(reason, 'it has no key'));
  expect(isNewsOf('CredentialsInvalid')).toBe(true);
  expect(isNewsOf('ReplicaLost')).toBe(false);
});

test('where the WAL begins is news, how far it was committed is not', () => {
  const since = (startLsn: string, commitLsn: string) => status('Idle', { baseline: { startLsn, commitLsn } });
  expect(needsStatusUpdate(status('Idle'), since('0/0', '0/0'))).toBe(true);
  expect(needsStatusUpdate(since('0/0', '0/0'), since('0/1000000', '0/1000000'))).toBe(true);
  expect(needsStatusUpdate(since('0/1000000', '0/1000000'), since('0/1000000', '0/2000000'))).toBe(false);
});

test('the order in which the API server returns nested fields is no change', () => {
  const plan = {
    id: 'a',
    lsn: '0/0',
    committedLsn: '0/0',
    walLostBytes: 0,
    hasCompute: false,
    absent: [],
    deletes: [],
  };
  const advising = (invocation: Invocation) => ({ rescue: { ...plan, phase: 'Planned' as const, invocation } });
  const stored = advising({ args: ['a', 'b'], program: 'Plugin' });
  expect(needsStatusUpdate(stored, advising({ program: 'Plugin', args: ['a', 'b'] }))).toBe(false);
  expect(needsStatusUpdate(stored, advising({ program: 'Plugin', args: ['b', 'a'] }))).toBe(true);
});
