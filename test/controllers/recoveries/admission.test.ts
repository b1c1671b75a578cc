import { expect, test } from 'vitest';
import { Admission, type AdmissionSettings } from '../../../src/controllers/recoveries/admission/admission.ts';
import type { ObjectKey } from '../../../src/kube/object.ts';
import { safekeeperId } from '../../support/agent/test-agent.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const LIMITS: AdmissionSettings = { maxConcurrent: 2, maxPerRecipient: 2, maxPerDonor: 2, maxRate: undefined };
const EXPOSED = { presentReplicas: 1, computeConnected: false, commitsWait: false };
const SAFE = { presentReplicas: 2, computeConnected: false, commitsWait: false };
const URGENT = { presentReplicas: 2, computeConnected: true, commitsWait: true };

function admission(limits: Partial<AdmissionSettings> = LIMITS) {
  const admitted: string[] = [];
  const clock = new FakeClock();
  const queue = new Admission(
    { ...LIMITS, ...limits },
    (key) => admitted.push(key),
    clock,
    new AbortController().signal,
  );
  const candidate = (key: string, exposure = SAFE, recipient = 1, donor = 2, sizeBytes = 0) => ({
    key: key as ObjectKey,
    recipient: safekeeperId(recipient),
    donor: safekeeperId(donor),
    sizeBytes,
    ...exposure,
  });
  const enter = (...args: Parameters<typeof candidate>) => queue.tryEnter(candidate(...args));
  return { queue, clock, candidate, enter, admitted, withdraw: (key: string) => queue.withdraw(key as ObjectKey) };
}

test('admits as many as the limits allow, and tells the next one when a slot is free', () => {
  const { enter, admitted } = admission();
  const first = enter('a');
  expect(first).toBeDefined();
  expect(enter('b')).toBeDefined();
  expect(enter('c')).toBeUndefined();
  first?.[Symbol.dispose]();
  expect(admitted).toEqual(['c']);
  first?.[Symbol.dispose]();
  expect(enter('c')).toBeDefined();
});

test('prefers the most exposed timeline, then one with a compute, then the first one', () => {
  const { enter, admitted } = admission({ ...LIMITS, maxConcurrent: 1 });
  const running = enter('running');
  for (const [key, exposure] of [
    ['early', SAFE],
    ['late', SAFE],
    ['compute', { ...SAFE, computeConnected: true }],
    ['exposed', EXPOSED],
  ] as const) {
    expect(enter(key, exposure)).toBeUndefined();
  }
  running?.[Symbol.dispose]();
  expect(enter('early')).toBeUndefined();
  const order: string[] = [];
  for (let left = 4; left > 0; left--) {
    const next = admitted.at(-1) ?? '';
    order.push(next);
    enter(next, next === 'exposed' ? EXPOSED : { ...SAFE, computeConnected: next === 'compute' })?.[Symbol.dispose]();
  }
  expect(order).toEqual(['exposed', 'compute', 'early', 'late']);
});

test('a timeline whose commits wait goes before the most exposed one', () => {
  const { enter, admitted } = admission({ maxConcurrent: 1 });
  const running = enter('running');
  enter('exposed', EXPOSED);
  enter('urgent', URGENT);
  running?.[Symbol.dispose]();
  expect(admitted).toEqual(['urgent']);
});

test('a timeline whose commits wait is not held up by the rate, but uses it up', () => {
  const { enter } = admission({ maxConcurrent: 8, maxPerRecipient: 8, maxPerDonor: 8, maxRate: 100 });
  expect(enter('first', URGENT, 1, 2, 1_000)).toBeDefined();
  expect(enter('idle')).toBeUndefined();
  expect(enter('second', URGENT)).toBeDefined();
});

test('does not let many timelines at one recipient or donor hold up others', () => {
  const { enter } = admission({ maxConcurrent: 8, maxPerRecipient: 1, maxPerDonor: 1 });
  expect(enter('a', EXPOSED, 1, 2)).toBeDefined();
  for (const key of ['b', 'c', 'd', 'e', 'f', 'g', 'h', 'i']) expect(enter(key, EXPOSED, 1, 2)).toBeUndefined();
  expect(enter('same donor', SAFE, 3, 2)).toBeUndefined();
  expect(enter('elsewhere', SAFE, 3, 4)).toBeDefined();
});

test('reserves room for timelines ahead in the queue', () => {
  const { queue, enter, admitted } = admission({ maxConcurrent: 1, maxPerRecipient: 1, maxPerDonor: 4 });
  const running = enter('running', EXPOSED, 9);
  enter('a', EXPOSED, 1);
  enter('b', EXPOSED, 1);
  enter('c', SAFE, 3);
  queue.setLimits({ ...LIMITS, maxConcurrent: 3, maxPerRecipient: 1, maxPerDonor: 4 });
  expect(admitted).toEqual(['a', 'c']);
  running?.[Symbol.dispose]();
});

test('lets others pass when a timeline leaves the queue', () => {
  const { enter, withdraw, admitted } = admission({ ...LIMITS, maxConcurrent: 1 });
  const running = enter('running');
  enter('stale', EXPOSED);
  enter('other');
  running?.[Symbol.dispose]();
  expect(enter('other')).toBeUndefined();
  withdraw('stale');
  expect(admitted.at(-1)).toBe('other');
  expect(enter('other')).toBeDefined();
});

test('tells a timeline that something else holds up when a recovery ends', () => {
  const { queue, candidate, enter, admitted } = admission();
  const running = enter('running');
  queue.keepWaiting(candidate('held up'));
  expect(admitted).toEqual([]);
  running?.[Symbol.dispose]();
  expect(admitted).toEqual(['held up']);
});

test('gives no timeline two slots', () => {
  const { enter } = admission();
  expect(enter('a')).toBeDefined();
  expect(enter('a')).toBeUndefined();
});

const never = new AbortController().signal;

test('never runs more pulls than the limits allow, the most exposed first', async () => {
  const { queue, enter } = admission({ maxConcurrent: 3, maxPerRecipient: 3, maxPerDonor: 3 });
  const slots = ['a', 'b', 'c'].map((key) => enter(key, key === 'c' ? EXPOSED : SAFE));
  queue.setLimits({ ...LIMITS, maxConcurrent: 1 });
  const order: string[] = [];
  const pulls = ['a', 'b', 'c'].map(async (key, at) => {
    using turn = await slots[at]?.takeTurn(never);
    using _pull = await turn?.startPull(safekeeperId(2), never);
    order.push(key);
    await Promise.resolve();
    order.push(`${key} ends`);
  });
  await Promise.all(pulls);
  expect(order).toEqual(['a', 'a ends', 'c', 'c ends', 'b', 'b ends']);
});

test('forgets a timeline that stops waiting for its turn', async () => {
  const { queue, enter } = admission();
  const [a, b] = [enter('a'), enter('b')];
  queue.setLimits({ ...LIMITS, maxConcurrent: 1 });
  const first = await a?.takeTurn(never);
  const stop = new AbortController();
  const waiting = b?.takeTurn(stop.signal);
  stop.abort(new Error('no longer wanted'));
  await expect(waiting).rejects.toThrow('no longer wanted');
  first?.[Symbol.dispose]();
  (await b?.takeTurn(never))?.[Symbol.dispose]();
});

test('prepares as many recoveries ahead of their pulls as get their turn soon', async () => {
  const { clock, enter, withdraw } = admission({ maxConcurrent: 1, maxPerRecipient: 1, maxPerDonor: 1 });
  const countPlaces = () => {
    const entered = [];
    for (let slot = enter('0'); slot !== undefined; slot = enter(String(entered.length))) entered.push(slot);
    withdraw(String(entered.length));
    for (const slot of entered) slot[Symbol.dispose]();
    return entered.length;
  };
  const countAfterPullOf = async (durationMs: number) => {
    const slot = enter('a');
    {
      using turn = await slot?.takeTurn(never);
      using pull = await turn?.startPull(safekeeperId(2), never);
      await clock.advance(durationMs);
      pull?.succeed();
    }
    slot?.[Symbol.dispose]();
    return countPlaces();
  };
  expect(countPlaces(), 'nothing is known yet').toBe(1);
  expect(await countAfterPullOf(100)).toBe(12);
  expect(await countAfterPullOf(1_000)).toBe(4);
  expect(await countAfterPullOf(60_000)).toBe(1);
  expect(await countAfterPullOf(100)).toBe(12);

  const slow = enter('slow');
  using turn = await slow?.takeTurn(never);
  using _running = await turn?.startPull(safekeeperId(2), never);
  await clock.advance(2_000);
  expect(countPlaces(), 'a pull that is running counts, too').toBe(1);
});

test('prepares the second recovery during the first pull only if that is small', () => {
  const entering = (sizeMib: number) => {
    const { enter } = admission({ maxConcurrent: 1, maxPerRecipient: 1, maxPerDonor: 1 });
    return ['a', 'b', 'c'].filter((key) => enter(key, SAFE, 1, 2, sizeMib * 2 ** 20) !== undefined);
  };
  expect(entering(16)).toEqual(['a', 'b']);
  expect(entering(32)).toEqual(['a']);
});

test('lets the next recovery begin while a slow copy is read back, but not ever more of them', async () => {
  const { clock, enter, admitted } = admission({ maxConcurrent: 1, maxPerRecipient: 1, maxPerDonor: 1 });
  const pullSlowly = async (key: string, next: string) => {
    const slot = enter(key);
    expect(slot).toBeDefined();
    using turn = await slot?.takeTurn(never);
    using pull = await turn?.startPull(safekeeperId(2), never);
    await clock.advance(60_000);
    expect(enter(next)).toBeUndefined();
    pull?.succeed();
    return slot;
  };
  const first = await pullSlowly('a', 'b');
  expect(admitted).toEqual(['b']);
  await pullSlowly('b', 'c');
  expect(admitted).toEqual(['b']);
  first?.[Symbol.dispose]();
  expect(admitted).toEqual(['b', 'c']);
});

test('allows more last looks than pulls while pulls are quick, and each waits for its pull', async () => {
  const { enter } = admission({ maxConcurrent: 1, maxPerRecipient: 1, maxPerDonor: 1 });
  const first = enter('a');
  {
    using turn = await first?.takeTurn(never);
    using pull = await turn?.startPull(safekeeperId(2), never);
    pull?.succeed();
  }
  const [second, third] = [enter('b'), enter('c')];
  const [turn, other] = await Promise.all([second?.takeTurn(never), third?.takeTurn(never)]);
  const pull = await turn?.startPull(safekeeperId(2), never);
  const soon = new AbortController();
  const waiting = other?.startPull(safekeeperId(2), soon.signal);
  soon.abort(new Error('not soon enough'));
  await expect(waiting).rejects.toThrow('not soon enough');
  pull?.[Symbol.dispose]();
  (await other?.startPull(safekeeperId(2), never))?.[Symbol.dispose]();
});

test('does not count a pull that failed at once as quick', async () => {
  const { enter } = admission({ maxConcurrent: 1, maxPerRecipient: 1, maxPerDonor: 1 });
  for (const hasSucceeded of [true, false]) {
    const slot = enter('a');
    {
      using turn = await slot?.takeTurn(never);
      using pull = await turn?.startPull(safekeeperId(2), never);
      if (hasSucceeded) pull?.succeed();
    }
    const other = enter('b');
    expect(other !== undefined).toBe(hasSucceeded);
    for (const held of [slot, other]) held?.[Symbol.dispose]();
  }
});

test('repeats a notice of a free slot only after the timeline has asked', () => {
  const { enter, admitted } = admission();
  const [a, b] = [enter('a'), enter('b')];
  enter('c');
  a?.[Symbol.dispose]();
  b?.[Symbol.dispose]();
  expect(admitted).toEqual(['c']);
});

test('pauses after a copy to keep a recipient below its rate, and other recipients go on', async () => {
  const { enter, clock, admitted } = admission({ maxRate: 1_000 });
  const first = enter('a', SAFE, 1, 2, 30_000);
  first?.[Symbol.dispose]();
  const again = enter('a', SAFE, 1, 2, 30_000);
  expect(again, 'a recovery without a copy uses nothing up').toBeDefined();
  const turn = await again?.takeTurn(new AbortController().signal);
  const pull = await turn?.startPull(safekeeperId(2), new AbortController().signal);
  pull?.[Symbol.dispose]();
  turn?.[Symbol.dispose]();
  again?.[Symbol.dispose]();
  expect(enter('b', SAFE, 1, 2, 10)).toBeUndefined();
  expect(enter('elsewhere', SAFE, 3, 2, 10)).toBeDefined();
  await clock.advance(29_000);
  expect(admitted).not.toContain('b');
  await clock.advance(1_001);
  expect(admitted).toContain('b');
  expect(enter('b', SAFE, 1, 2, 10)).toBeDefined();
});

test('a lifted rate ends the pause', () => {
  const { queue, enter, admitted } = admission({ maxRate: 1 });
  enter('a', SAFE, 1, 2, 1_000_000);
  expect(enter('b', SAFE, 1, 2, 10)).toBeUndefined();
  queue.setLimits(LIMITS);
  expect(admitted).toEqual(['b']);
});
