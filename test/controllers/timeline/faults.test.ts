import { expect, test } from 'vitest';
import type { SafekeeperTimeline } from '../../../src/api/resources.ts';
import type { Request } from '../../simulation/machine/network.ts';
import type { Reaction } from '../../simulation/machine/proxy.ts';
import { isReady } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

/** Expected log messages while the API server misbehaves. All others are errors. */
const API_IN_TROUBLE = ['Event not sent', 'List failed', 'Reconcile failed', 'Watch failed'];
const LISTED = [...API_IN_TROUBLE, 'Safekeeper lost timelines'];

/** After the fault everything is as before, and each loss was restored once, from a complete donor. */
async function converges(world: Stage, recovered: number): Promise<void> {
  const healed = await world.untilTimelines(
    'all is healed',
    2,
    (timeline) => isReady(timeline) && (timeline.status?.history?.length ?? 0) >= recovered,
  );
  for (const { status } of healed) {
    expect(status?.history?.filter(({ outcome }) => outcome === 'Recovered')).toHaveLength(recovered);
    for (const { recipient, donor } of status?.history ?? [])
      expect([recipient, [1, 3].includes(donor)]).toEqual([2, true]);
  }
  const donors = new Set(world.pulls().flatMap(({ http_hosts: hosts }) => hosts));
  const rightful = [1, 3].map((id) => world.url(id));
  expect([...donors].filter((host) => !rightful.includes(host))).toEqual([]);
  await world.settles();
  expect([...world.operator.complaints].filter((message) => !LISTED.includes(message))).toEqual([]);
}

/** One of `share` matching requests gets the reaction. */
function sometimes(share: number, fits: (line: Request) => boolean, reaction: Reaction) {
  let count = 0;
  return (line: Request) => (fits(line) && ++count % share === 0 ? reaction : undefined);
}

const tooMany: Reaction = {
  kind: 'Answer',
  status: 429,
  headers: { 'retry-after': '1' },
  body: { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason: 'TooManyRequests', code: 429 },
};

test('an API server restarts, and is away while a disk is lost', async () => {
  const world = await Stage.ready({ timelines: 2 });
  world.kubernetes.isUp = false;
  world.kubernetes.cutWatches();
  world.wipe(2);
  await world.pass(40);
  world.kubernetes.isUp = true;
  await converges(world, 1);
});

test('an API server asks clients to come back later', async () => {
  const world = await Stage.ready({ timelines: 2 });

  world.api.react = sometimes(2, () => true, tooMany);
  world.kubernetes.cutWatches();
  world.wipe(2);
  await world.untilTimelines('healed', 2, ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  world.api.react = () => undefined;
  await converges(world, 1);
});

test('an API server is slow, breaks connections and loses watches', async () => {
  const world = await Stage.ready({ timelines: 2 });
  world.api.react = sometimes(3, () => true, { kind: 'Delay', delayMs: 3_000 });
  const stop = repeat(world, 5, () => world.kubernetes.cutWatches());
  world.wipe(2);
  await world.untilTimelines('healed', 2, ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  stop();
  world.api.react = () => undefined;
  await converges(world, 1);
});

test('somebody writes to the same objects all the time', async () => {
  const world = await Stage.ready({ timelines: 2 });
  let count = 0;
  const stop = repeat(world, 0.5, () => {
    for (const number of [1, 2]) world.annotate(number, { 'example.dev/count': String(count++) });
  });
  world.wipe(2);
  await world.untilTimelines('healed', 2, ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  stop();
  await converges(world, 1);
});

test('a safekeeper that is unreachable every other second is not treated as lost', async () => {
  const world = await Stage.ready({ timelines: 2 });
  const flapping = flap(world, 3);
  await world.pass(60);
  expect(world.pulls()).toEqual([]);
  world.wipe(2);
  await world.pass(30);
  flapping();
  await converges(world, 1);
});

test('a safekeeper that lost its disk is unreachable every other second', async () => {
  const world = await Stage.ready({ timelines: 2 });
  world.wipe(2);
  const flapping = flap(world, 2);
  await world.pass(60);
  flapping();
  // The answer to a pull may be lost although the replica came. Then the last attempt has failed, and none follows.
  const wasRestored = ({ status }: SafekeeperTimeline) => (status?.history?.length ?? 0) > 0;
  const timelines = await world.untilTimelines('healed', 2, (timeline) => isReady(timeline) && wasRestored(timeline));
  for (const { status } of timelines) {
    expect(status?.history?.every(({ recipient, donor }) => recipient === 2 && donor !== 2)).toBe(true);
  }
  await world.settles();
});

test('safekeepers answer slowly', async () => {
  const world = await Stage.ready({ timelines: 2 });
  for (const proxy of world.proxies) proxy.react = () => ({ kind: 'Delay', delayMs: 3_000 });
  world.wipe(2);
  await world.untilTimelines('healed', 2, ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  for (const proxy of world.proxies) proxy.react = () => undefined;
  await converges(world, 1);
});

/** Returns a function that stops it. */
function repeat(world: Stage, seconds: number, action: () => void): () => void {
  let isOver = false;
  world.neon.time.every(seconds * 1_000, () => isOver || action());
  return () => (isOver = true);
}

/** Breaks the safekeeper's connections every other second. Returns a function that stops this. */
function flap(world: Stage, id: number): () => void {
  world.proxy(id).react = () => (world.neon.time.nowMs % 2_000 < 1_000 ? { kind: 'Break' } : undefined);
  return () => (world.proxy(id).react = () => undefined);
}
