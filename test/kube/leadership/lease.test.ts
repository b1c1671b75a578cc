import { describe, expect, test } from 'vitest';
import { LeaderElector } from '../../../src/kube/leadership/lease.ts';
import type { Lease } from '../../../src/kube/leadership/lease-record.ts';
import { eventually } from '../../support/eventually.ts';
import { FakeClock, settle } from '../../support/fake-clock.ts';
import { type ObjectApi, startObjectApi } from '../../support/kube/object-api.ts';
import { testClient, testRuntime } from '../../support/kube/runtime.ts';

const PATH = '/apis/coordination.k8s.io/v1/namespaces/ns/leases/operator';
const never = new AbortController().signal;

/** A process that wants the lease, with its own clock. */
function candidate(api: ObjectApi, identity: string, senior?: string) {
  const clock = new FakeClock();
  const runtime = testRuntime(clock);
  const client = testClient(api.url, runtime);
  const elector = new LeaderElector({
    client,
    runtime,
    namespace: 'ns',
    name: 'operator',
    identity,
    ...(senior === undefined ? {} : { senior }),
  });
  return { clock, client, elector, [Symbol.asyncDispose]: () => client[Symbol.asyncDispose]() };
}

function specOf(api: ObjectApi): Lease['spec'] {
  return (api.objects.get(PATH) as unknown as Lease | undefined)?.spec;
}

/** Advances a clock in steps until the condition holds. Each step waits until the process sleeps again. */
async function advanceUntil(clock: FakeClock, stepMs: number, condition: () => boolean): Promise<void> {
  while (!condition()) {
    await eventually('the next sleep', () => condition() || clock.pendingSleepsMs().some((leftMs) => leftMs <= stepMs));
    await clock.advance(stepMs);
  }
}

describe('a free lease', () => {
  test('is created with the holder and its times', async () => {
    await using api = await startObjectApi();
    await using one = candidate(api, 'one');
    const leadership = await one.elector.acquire(never);
    expect(leadership.isHeld()).toBe(true);
    expect(specOf(api)).toEqual({
      holderIdentity: 'one',
      leaseDurationSeconds: 15,
      acquireTime: '2026-01-01T00:00:00.000000Z',
      renewTime: '2026-01-01T00:00:00.000000Z',
      leaseTransitions: 0,
    });
    await leadership[Symbol.asyncDispose]();
  });

  test('goes to one of two simultaneous candidates', async () => {
    await using api = await startObjectApi();
    await using one = candidate(api, 'one');
    await using two = candidate(api, 'two');
    const stop = new AbortController();
    const won: string[] = [];
    const tries = [one, two].map((each, index) =>
      each.elector.acquire(stop.signal).then((leadership) => {
        won.push(index === 0 ? 'one' : 'two');
        return leadership;
      }),
    );
    await eventually('one waits', () => [one, two].some(({ clock }) => clock.pendingSleepsMs()[0] === 2_200));
    await eventually('one wins', () => won.length === 1);
    expect(specOf(api)?.holderIdentity).toBe(won[0]);
    stop.abort(new Error('the test is over'));
    for (const outcome of await Promise.allSettled(tries)) {
      if (outcome.status === 'fulfilled') await outcome.value[Symbol.asyncDispose]();
    }
  });
});

test('is renewed every 2 s, and keeps its acquire time', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using leadership = await one.elector.acquire(never);
  await advanceUntil(one.clock, 2_000, () => api.writes.length >= 11);
  expect(leadership.isHeld()).toBe(true);
  expect(specOf(api)).toMatchObject({ acquireTime: '2026-01-01T00:00:00.000000Z', leaseTransitions: 0 });
  expect(specOf(api)?.renewTime).not.toBe('2026-01-01T00:00:00.000000Z');
});

test('is released on shutdown, so that another process need not wait', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using two = candidate(api, 'two');
  const first = await one.elector.acquire(never);
  await first[Symbol.asyncDispose]();
  expect([specOf(api)?.holderIdentity, first.isHeld(), first.signal.aborted]).toEqual([undefined, false, true]);
  await using second = await two.elector.acquire(never);
  expect(second.isHeld()).toBe(true);
  expect(specOf(api)).toMatchObject({ holderIdentity: 'two', leaseTransitions: 1 });
});

test('is taken over only after its record has not changed for its duration by our own clock', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using two = candidate(api, 'two');
  await using first = await one.elector.acquire(never);
  let taken = false;
  const second = two.elector.acquire(never).then((leadership) => {
    taken = true;
    return leadership;
  });
  await advanceUntil(two.clock, 2_200, () => two.clock.monotonicMs() >= 13_200);
  await eventually('the try', () => two.clock.pendingSleepsMs()[0] === 2_200);
  const writes = api.writes.length;
  await advanceUntil(one.clock, 2_000, () => api.writes.length > writes);
  await advanceUntil(two.clock, 2_200, () => two.clock.monotonicMs() >= 26_400);
  await eventually('the try', () => two.clock.pendingSleepsMs()[0] === 2_200);
  expect([taken, first.isHeld()]).toEqual([false, true]);
  await advanceUntil(two.clock, 2_200, () => taken);
  expect(specOf(api)).toMatchObject({ holderIdentity: 'two', leaseTransitions: 1 });
  await (await second)[Symbol.asyncDispose]();
});

test('is lost at once for a frozen holder that continues, and is not taken back', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using two = candidate(api, 'two');
  await using frozen = await one.elector.acquire(never);
  let taken = false;
  const second = two.elector.acquire(never).then((leadership) => {
    taken = true;
    return leadership;
  });
  await advanceUntil(two.clock, 2_200, () => taken);
  const writes = api.writes.length;
  expect(frozen.signal.aborted).toBe(false);
  const thawing = one.clock.thaw(20_000);
  expect(frozen.isHeld()).toBe(false);
  await thawing;
  expect(frozen.signal.reason).toMatchObject({ reason: 'LeadershipLost' });
  await frozen[Symbol.asyncDispose]();
  expect(api.writes.length).toBe(writes);
  expect(specOf(api)?.holderIdentity).toBe('two');
  await (await second)[Symbol.asyncDispose]();
});

describe('a holder', () => {
  test('loses the lease at the renew deadline while the API server hangs', async () => {
    await using api = await startObjectApi();
    await using one = candidate(api, 'one');
    await using leadership = await one.elector.acquire(never);
    api.frozen = true;
    await one.clock.advance(9_999);
    expect([leadership.isHeld(), leadership.signal.aborted]).toEqual([true, false]);
    await one.clock.advance(1);
    expect(leadership.signal.reason).toMatchObject({ reason: 'LeadershipLost' });
  });

  test('loses the lease at the renew deadline while the API server refuses, but not before', async () => {
    await using api = await startObjectApi();
    await using one = candidate(api, 'one');
    await using leadership = await one.elector.acquire(never);
    api.failWith = { code: 500, reason: 'InternalError' };
    await advanceUntil(one.clock, 2_000, () => one.clock.monotonicMs() >= 8_000);
    expect(leadership.signal.aborted).toBe(false);
    await one.clock.advance(2_000);
    expect(leadership.signal.reason).toMatchObject({ reason: 'LeadershipLost' });
  });

  test('loses the lease at once when another process holds it', async () => {
    await using api = await startObjectApi();
    await using one = candidate(api, 'one');
    await using leadership = await one.elector.acquire(never);
    const stored = api.objects.get(PATH);
    if (stored === undefined) throw new Error('the lease is there');
    const metadata = { ...stored.metadata, resourceVersion: '999' };
    api.objects.set(PATH, { ...stored, metadata, spec: { holderIdentity: 'two', leaseDurationSeconds: 15 } });
    await one.clock.advance(2_000);
    await eventually('the loss', () => leadership.signal.aborted);
    expect(leadership.signal.reason).toMatchObject({
      message: 'the lease operator was lost: another process holds it',
    });
  });
});

test('survives a lost answer, because the newer record is its own', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using leadership = await one.elector.acquire(never);
  const stored = api.objects.get(PATH);
  if (stored === undefined) throw new Error('the lease is there');
  api.objects.set(PATH, { ...stored, metadata: { ...stored.metadata, resourceVersion: '150' } });
  const writes = api.writes.length;
  await advanceUntil(one.clock, 2_000, () => api.writes.length > writes);
  expect(leadership.isHeld()).toBe(true);
});

test('survives a connection that hangs, because the next renewal does not wait for it', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using leadership = await one.elector.acquire(never);
  api.frozen = true;
  await one.clock.advance(6_000);
  api.frozen = false;
  const writes = api.writes.length;
  await one.clock.advance(1_000);
  await eventually('a renewal', () => api.writes.length > writes);
  await one.clock.advance(3_000);
  expect([leadership.isHeld(), leadership.signal.aborted]).toEqual([true, false]);
});

test('survives an answer that takes 7 s', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using leadership = await one.elector.acquire(never);
  const writes = api.writes.length;
  let answer = () => {};
  api.gate = new Promise((resolve) => (answer = resolve));
  await one.clock.advance(9_000);
  answer();
  await eventually('the renewal', () => api.writes.length > writes);
  await settle();
  await one.clock.advance(2_000);
  expect([leadership.isHeld(), leadership.signal.aborted]).toEqual([true, false]);
});

test('counts its time from when a slow renewal began, because others may take the lease 15 s later', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using leadership = await one.elector.acquire(never);
  const [writes, gated] = [api.writes.length, api.gated];
  let answer = () => {};
  api.gate = new Promise((resolve) => (answer = resolve));
  await one.clock.advance(2_000);
  await eventually('the request', () => api.gated > gated);
  await one.clock.advance(4_000);
  api.frozen = true;
  answer();
  await eventually('the renewal', () => api.writes.length > writes);
  await settle();
  await one.clock.advance(8_999);
  expect([leadership.isHeld(), leadership.signal.aborted]).toEqual([true, false]);
  await one.clock.advance(1);
  expect(leadership.signal.reason).toMatchObject({ reason: 'LeadershipLost' });
});

test('survives a slow answer and then a silence', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using leadership = await one.elector.acquire(never);
  const writes = api.writes.length;
  let answer = () => {};
  api.gate = new Promise((resolve) => (answer = resolve));
  // Starts a renewal at 2 s that is answered at 4 s.
  await one.clock.advance(4_000);
  answer();
  await eventually('the renewal', () => api.writes.length > writes);
  await settle();
  api.frozen = true;
  await one.clock.advance(9_999);
  expect([leadership.isHeld(), leadership.signal.aborted]).toEqual([true, false]);
  await one.clock.advance(1);
  expect(leadership.signal.reason).toMatchObject({ reason: 'LeadershipLost' });
});

test('creates the lease again after a restored backup without it', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  await using leadership = await one.elector.acquire(never);
  api.objects.delete(PATH);
  await one.clock.advance(2_000);
  await eventually('the lease', () => api.objects.has(PATH));
  expect(specOf(api)?.holderIdentity).toBe('one');
  expect(leadership.isHeld()).toBe(true);
});

test('reports that the lease cannot be read, until it can', async () => {
  await using api = await startObjectApi();
  await using one = candidate(api, 'one');
  expect(one.elector.unreadable).toBe('the lease operator: it has not been read yet');
  api.failWith = { code: 403, reason: 'Forbidden' };
  const acquiring = one.elector.acquire(never);
  await eventually('the refusal', () => one.clock.pendingSleepsMs().length > 0);
  expect(one.elector.unreadable).toMatch(/^the lease operator: GET .*Forbidden/);
  api.failWith = undefined;
  await one.clock.advance(2_200);
  await using _leadership = await acquiring;
  expect(one.elector.unreadable).toBeUndefined();
});

describe('an operator for one namespace', () => {
  const senior = { metadata: { name: 'all', resourceVersion: '7' }, spec: { holderIdentity: 'big' } };
  const seniorPath = PATH.replace(/operator$/, 'all');

  test('stands by while another one manages all namespaces, and leads when that one is gone', async () => {
    await using api = await startObjectApi();
    api.objects.set(seniorPath, senior);
    await using one = candidate(api, 'one', 'all');
    const acquiring = one.elector.acquire(never);
    await eventually('it waits', () => one.clock.pendingSleepsMs().length > 0);
    expect([api.writes, one.elector.unreadable]).toEqual([[], undefined]);
    await advanceUntil(one.clock, 2_200, () => api.writes.length > 0);
    expect(one.clock.monotonicMs()).toBeGreaterThanOrEqual(15_000);
    await (await acquiring)[Symbol.asyncDispose]();
  });

  test('gives up when another one begins to manage all namespaces', async () => {
    await using api = await startObjectApi();
    await using one = candidate(api, 'one', 'all');
    await using leadership = await one.elector.acquire(never);
    api.objects.set(seniorPath, senior);
    await one.clock.advance(2_000);
    await eventually('the loss', () => leadership.signal.aborted);
    expect(leadership.signal.reason).toMatchObject({
      message: expect.stringContaining('big manages this namespace'),
    });
  });
});
