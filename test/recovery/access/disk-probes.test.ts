import { expect, test } from 'vitest';
import { Failure } from '../../../src/base/failure.ts';
import { parseTenantId, parseTimelineId, type TenantTimelineId } from '../../../src/domain/ids.ts';
import { DiskProbes } from '../../../src/recovery/access/disk-probes.ts';
import type { SafekeeperClient } from '../../../src/safekeeper/http-api/client.ts';
import { settle } from '../../support/fake-clock.ts';

const never = new AbortController().signal;
const timeline = timelineOf('2');

function timelineOf(digit: string): TenantTimelineId {
  return { tenantId: parseTenantId('1'.repeat(32))!, timelineId: parseTimelineId(digit.repeat(32))! };
}

/** A safekeeper whose answer to the first request of each question is sent by the test. */
function slowSafekeeper() {
  const asked: Array<{ answer: () => void; fail: (error: Error) => void }> = [];
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const walPlacement = () =>
    new Promise((resolve, reject) => asked.push({ answer: () => resolve(undefined), fail: reject }));
  const questions = new DiskProbes({ walPlacement } as unknown as SafekeeperClient, clock);
  return { asked, clock, questions };
}

async function isAsked(asked: readonly unknown[], count: number): Promise<void> {
  await expect.poll(() => asked.length).toBe(count);
}

test('simultaneous callers share a request, also when one of them leaves', async () => {
  const { asked, questions } = slowSafekeeper();
  const caller = new AbortController();
  const left = questions.ask(timeline, caller.signal);
  await isAsked(asked, 1);
  caller.abort(new Error('left'));
  await expect(left).rejects.toThrow('left');
  const both = [questions.ask(timeline, never), questions.ask(timeline, never)];
  expect(questions.lastProbeError(timeline)).toBe('it is still reading');
  asked[0]?.answer();
  expect(await Promise.all(both)).toEqual([{ kind: 'NotApplicable' }, { kind: 'NotApplicable' }]);
  expect(asked).toHaveLength(1);
});

test('a request that may still be running there is repeated with growing pauses', async () => {
  const { asked, clock, questions } = slowSafekeeper();
  for (const [count, pauseMs] of [60_000, 120_000, 240_000].entries()) {
    const answer = questions.ask(timeline, never);
    await isAsked(asked, count + 1);
    asked[count]?.fail(new Failure('DeadlineExceeded', 'the digest took longer than 60 s'));
    expect(await answer).toBeUndefined();
    clock.nowMs += pauseMs - 1;
    expect(await questions.ask(timeline, never)).toBeUndefined();
    expect(asked).toHaveLength(count + 1);
    expect(questions.lastProbeError(timeline)).toBe('the digest took longer than 60 s');
    clock.nowMs += 1;
  }
  const answered = questions.ask(timeline, never);
  await isAsked(asked, 4);
  asked[3]?.answer();
  expect(await answered).toEqual({ kind: 'NotApplicable' });
});

test('a broken connection ends the request', async () => {
  const { asked, questions } = slowSafekeeper();
  const first = questions.ask(timeline, never);
  await isAsked(asked, 1);
  asked[0]?.fail(new Failure('Unreachable', 'connection reset'));
  expect(await first).toBeUndefined();
  const second = questions.ask(timeline, never);
  await isAsked(asked, 2);
  asked[1]?.answer();
  expect(await second).toEqual({ kind: 'NotApplicable' });
});

test('only a few timelines are checked at once, and the next one waits for the first answer', async () => {
  const { asked, questions } = slowSafekeeper();
  const answers = ['1', '2', '3', '4', '5'].map((digit) => questions.ask(timelineOf(digit), never));
  await isAsked(asked, 4);
  asked[0]?.answer();
  await isAsked(asked, 5);
  for (const { answer } of asked) answer();
  expect(await Promise.all(answers)).toEqual(Array.from({ length: 5 }, () => ({ kind: 'NotApplicable' })));
});

test('who needs the whole answer does not get one about some segments', async () => {
  const { asked, questions } = slowSafekeeper();
  const some = questions.askForSome(timeline, 1, never);
  await isAsked(asked, 1);
  const whole = questions.ask(timeline, never);
  await isAsked(asked, 2);
  for (const { answer } of asked) answer();
  expect(await Promise.all([some, whole])).toEqual([{ kind: 'NotApplicable' }, { kind: 'NotApplicable' }]);
});

test('an answer that comes after its caller has left is for the next one, unless that is much later', async () => {
  const { asked, clock, questions } = slowSafekeeper();
  const leave = async (count: number) => {
    const caller = new AbortController();
    const left = questions.ask(timeline, caller.signal);
    await isAsked(asked, count);
    caller.abort(new Error('left'));
    await expect(left).rejects.toThrow('left');
    asked[count - 1]?.answer();
    await settle();
  };
  await leave(1);
  expect([await questions.ask(timeline, never), asked.length]).toEqual([{ kind: 'NotApplicable' }, 1]);
  await leave(2);
  clock.nowMs += 60_000;
  const next = questions.ask(timeline, never);
  await isAsked(asked, 3);
  asked[2]?.answer();
  expect(await next).toEqual({ kind: 'NotApplicable' });
});
