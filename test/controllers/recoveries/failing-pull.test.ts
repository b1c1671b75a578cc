import { expect, test } from 'vitest';
import { conclude } from '../../../src/controllers/recoveries/conclude.ts';
import { lsn } from '../../../src/domain/lsn.ts';
import { onRequest, type Proxy, type Reaction } from '../../simulation/machine/proxy.ts';
import { conditionOf, isReady, reasonsOf, stateOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('a timeline that is too long for a snapshot is explained, with the way out', async () => {
  const status = { flushLsn: lsn(0x500000030n), horizonLsn: lsn(0x100000000n), walSegmentSize: 16 * 1024 * 1024 };
  const copied = { confirmed: { donor: { id: 1, status } }, pulled: { kind: 'DonorStreamBroke', message: 'cut' } };
  const order = { cluster: { safekeepers: new Map() } };
  const signal = new AbortController().signal;
  const result = await conclude(order as never, copied as never, () => undefined, signal);
  expect(result).toMatchObject({ kind: 'Failed', reason: 'RecoveryFailed' });
  expect(result).toHaveProperty(
    'message',
    expect.stringMatching(/\(cut\).*1025 segments .* 1000 at most.*restore --missing/),
  );
});

/** For `react`: the reaction for reads of the timeline from its first pull on, at most `times`. */
function afterPull(world: Stage, reaction: Reaction, times?: number): Proxy['react'] {
  const react = onRequest(/^GET .*timeline\/\w+$/, reaction, times);
  return (request) => (world.pulls().length > 0 ? react(request) : undefined);
}

test('a recipient that gives no answer for a moment after its pull is asked again, and nothing has failed', async () => {
  const world = await Stage.ready();
  world.proxy(2).react = afterPull(world, { kind: 'Break' }, 5);
  world.wipe(2);
  const healed = await world.untilTimeline(1, 'healed', ({ status }) => status?.history?.[0] !== undefined);
  expect(healed.status?.history).toMatchObject([{ outcome: 'Recovered', recipient: 2, donor: 1 }]);
  expect(world.pulls()).toHaveLength(1);
});

test.each([
  ['', 0],
  [', though it gives no answer for a while', 45],
])('a replica that came back with less than was promised is no witness%s', async (_when, silentS) => {
  const world = await Stage.ready();
  const proxy = world.proxy(1);
  const rewrite = (body: string) => body.replace(/"flush_lsn":"[^"]+"/, '"flush_lsn":"0/1010038"');
  proxy.react = onRequest(/timeline\/\w+$/, { kind: 'Rewrite', rewrite });
  // The short copy must be remembered even when writes fail.
  const failure = { kind: 'Answer', status: 500, body: { kind: 'Status', code: 500, message: 'not now' } } as const;
  world.api.react = ({ method }) => (method === 'PATCH' && world.pulls().length > 0 ? failure : undefined);
  world.wipe(2);
  const recipient = world.proxy(2);
  if (silentS > 0) recipient.react = afterPull(world, { kind: 'Answer', status: 500, body: { msg: 'not yet' } });
  await world.until('it is pulled', () => world.pulls().length > 0);
  await world.pass(silentS);
  recipient.react = () => undefined;
  await world.pass(30);
  world.api.react = () => undefined;
  const short = await world.untilTimeline(1, 'hollow', (skt) => reasonsOf(skt) === 'ReplicaHollow/-/ReplicaHollow');
  expect(stateOf(short, 2)).toBe('Hollow');
  expect(short.status?.message).toContain('its WAL went back from 0/1010038');
  expect(short.status?.history).toMatchObject([{ outcome: 'Failed', recipient: 2, donor: 1 }]);
  await world.pass(60);
  expect(stateOf(world.timeline(1), 2)).toBe('Hollow');
  expect(world.pulls()).toHaveLength(1);
});

test('after five failures it reports that it keeps failing, and continues to try, also with a new operator', async () => {
  const world = await Stage.ready();
  world.proxy(2).react = onRequest(/pull_timeline/, {
    kind: 'Answer',
    status: 500,
    body: { msg: 'nothing works' },
  });
  world.wipe(2);
  await world.untilTimeline(
    1,
    'four failures',
    ({ status }) => status?.recovery?.attempt === 4 && status.recovery.nextAttemptAt !== undefined,
  );
  await world.stopOperator();
  world.startOperator();
  const stalled = await world.untilTimeline(
    1,
    'stalled',
    (timeline) => reasonsOf(timeline) === 'ReplicaLost/-/RecoveryKeepsFailing',
  );
  expect(stalled.status?.message).toMatch(/^Needs you: Attempt 5 failed: .*nothing works/);
  expect(world.pulls()).toHaveLength(5);
  expect(conditionOf(stalled, 'Reconciling')?.status).toBe('False');
  world.proxy(2).react = () => undefined;
  await world.untilTimeline(1, 'healed', isReady);
});

test('a recipient that is nearly full is not filled up', async () => {
  const world = await Stage.ready();
  const full = { capacity_bytes: 1_000_000_000, usage_bytes: 950_000_000, data_dir: '/data' };
  world.proxy(2).react = onRequest(/filesystem_usage/, { kind: 'Answer', status: 200, body: full });
  world.wipe(2);
  const blocked = await world.untilTimeline(
    1,
    'blocked',
    (timeline) => reasonsOf(timeline) === 'RecipientDiskFull/-/RecipientDiskFull',
  );
  expect(blocked.status?.message).toContain('MiB free');
  expect(world.pulls()).toEqual([]);
});

test('simultaneous copies leave the reserve of the recipient’s disk free', async () => {
  const world = await Stage.ready({ timelines: 4 });
  // Each copy has 16 MiB, and beside the reserve of 100 MiB there is room for one.
  const usage = { capacity_bytes: 1_000 * 1024 ** 2, usage_bytes: 876 * 1024 ** 2, data_dir: '/data' };
  let running = 0;
  let atOnce = 0;
  const rewrite = (body: string) => {
    running--;
    return body;
  };
  world.proxy(2).react = ({ path }) => {
    if (path.includes('filesystem_usage')) return { kind: 'Answer', status: 200, body: usage };
    if (!path.includes('pull_timeline')) return undefined;
    atOnce = Math.max(atOnce, ++running);
    return { kind: 'Rewrite', rewrite };
  };
  world.wipe(2);
  // Until the loss is noticed all timelines still count as ready.
  await world.until('all are pulled', () => world.pulls().length >= 4);
  await world.untilTimelines('healed', 4, isReady);
  expect(world.pulls()).toHaveLength(4);
  expect(atOnce).toBe(1);
});
