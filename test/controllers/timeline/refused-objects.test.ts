import { expect, test } from 'vitest';
import { onRequest } from '../../simulation/machine/proxy.ts';
import { conditionOf, isReady } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

const QUOTA = 'exceeded quota: objects, requested: count/safekeepertimelines.safekeeper.dev=1, used: 1, limited: 1';

/** The API server refuses these requests. */
function refuse(world: Stage, verb: string, path: RegExp, message: string): void {
  const body = { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason: 'Forbidden', message, code: 403 };
  world.api.react = (request) =>
    request.method === verb && path.test(request.path) ? { kind: 'Answer', status: 403, body } : undefined;
}

test.each(['All', 'UnderReplicated'])(
  'with timelines: %s a lost disk heals although a quota refuses objects, and the cluster says so',
  async (timelines) => {
    const world = new Stage({ timelines: 2 });
    refuse(world, 'POST', /safekeepertimelines/, QUOTA);
    world.createCluster({ inventory: { timelines, verifyInterval: '10s' } });
    world.startOperator();
    const before = await world.untilCluster('Ready', isReady);
    expect(before.status?.timelines).toMatchObject({ total: 2, redundant: 2 });
    world.wipe(2);
    await world.untilCluster('the loss is seen', ({ status }) => status?.timelines?.degraded === 2);
    const refused = await world.untilCluster('it says why', (skc) => conditionOf(skc, 'ObjectsRefused') !== undefined);
    expect(conditionOf(refused, 'ObjectsRefused')).toMatchObject({
      status: 'True',
      message: expect.stringContaining(QUOTA),
    });
    await world.untilEvents('ObjectsRefused');
    await world.untilCluster('healed', isReady);
    expect(world.pulls()).toHaveLength(2);
    expect(world.timelines()).toEqual([]);

    world.api.react = () => undefined;
    await world.untilCluster('accepted again', (skc) => conditionOf(skc, 'ObjectsRefused') === undefined);
    if (timelines === 'All') await world.untilTimelines('all have one', 2, isReady);
    expect(world.pulls()).toHaveLength(2);
  },
);

/** The API server is too busy to answer creations. */
function refuseForNow(world: Stage): Disposable {
  const before = world.api.react;
  const body = { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason: 'TooManyRequests', code: 429 };
  world.api.react = (request) =>
    request.method === 'POST' && request.path.includes('safekeepertimelines')
      ? { kind: 'Answer', status: 429, body }
      : before(request);
  return { [Symbol.dispose]: () => (world.api.react = before) };
}

function close({ kubernetes }: Stage): Disposable {
  kubernetes.isUp = false;
  kubernetes.cutWatches();
  return { [Symbol.dispose]: () => (kubernetes.isUp = true) };
}

test.each<[string, (world: Stage) => Disposable]>([
  ['is busy', refuseForNow],
  ['cannot be reached', close],
])('copies of timelines in memory go on while the API server %s', async (_, disturb) => {
  const world = new Stage({ timelines: 2 });
  refuse(world, 'POST', /safekeepertimelines/, QUOTA);
  world.createCluster({ inventory: { timelines: 'UnderReplicated', verifyInterval: '10s' } });
  world.startOperator();
  await world.untilCluster('Ready', isReady);
  let release = () => {};
  const until = new Promise<void>((resolve) => (release = resolve));
  world.proxy(2).react = onRequest(/pull_timeline/, { kind: 'Hold', until });
  world.wipe(2);
  await world.until('both are pulled', () => world.pulls().length === 2);
  {
    using _disturbed = disturb(world);
    await world.pass(12);
  }
  // More than a grace period: whatever was dropped would be copied anew.
  await world.pass(40);
  expect(conditionOf(world.cluster(), 'ObjectsRefused')).toBeDefined();
  release();
  await world.untilCluster('healed', isReady);
  expect(world.pulls()).toHaveLength(2);
  expect([1, 3].map((id) => world.askedFor(id, /term_bump/))).toEqual([2, 2]);
});

test('a lost disk heals although the API server refuses statuses, events say so, and they are written later', async () => {
  const world = new Stage();
  world.createCluster();
  const denied = 'User "operator" cannot patch resource "safekeepertimelines/status"';
  refuse(world, 'PATCH', /\/status/, denied);
  world.startOperator();
  const isTold = (kind: string) =>
    world.events().some(({ message, involvedObject }) => message.includes(denied) && involvedObject.kind === kind);
  await world.until('events of both', () => ['SafekeeperCluster', 'SafekeeperTimeline'].every(isTold));

  world.wipe(2);
  await world.untilEvents('Recovered');
  expect(world.pulls()).toMatchObject([{ http_hosts: [expect.any(String)] }]);
  expect(world.timeline(1).status?.history).toBeUndefined();

  world.api.react = () => undefined;
  const healed = await world.untilTimeline(1, 'the status is written', isReady);
  expect(healed.status?.history).toMatchObject([{ outcome: 'Recovered', recipient: 2 }]);
  expect(world.pulls()).toHaveLength(1);
});

test('a lost disk heals although the ledger is refused, and the cluster says so', async () => {
  const world = new Stage({ timelines: 2 });
  refuse(world, 'PATCH', /configmaps/, QUOTA);
  world.createCluster();
  world.startOperator();
  await world.untilCluster(
    'it says why',
    (skc) => conditionOf(skc, 'RecordsIncomplete')?.message.includes(QUOTA) === true,
  );
  world.wipe(2);
  await world.until('both are pulled', () => world.pulls().length === 2);
  world.api.react = () => undefined;
  await world.untilCluster('stored', (skc) => isReady(skc) && conditionOf(skc, 'RecordsIncomplete') === undefined);
  expect(world.kubernetes.list('configmaps')).toHaveLength(1);
});
