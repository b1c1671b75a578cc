import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { TENANT } from '../../support/agent/test-agent.ts';
import { isReady, stateOf } from '../../support/controllers/conditions.ts';
import { onRequest } from '../../support/controllers/proxy.ts';
import { place, TestWorld, timelineId } from '../../support/controllers/test-operator.ts';

const SEGMENT = '000000010000000000000047';

async function ready(): Promise<TestWorld> {
  const world = await TestWorld.start(3, place(1));
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  return world;
}

function flip(world: TestWorld, id: number): void {
  const path = join(world.safekeeper(id).dataDirectory, TENANT, timelineId('1'), SEGMENT);
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(300_000) ^ 1, 300_000);
  writeFileSync(path, bytes);
}

test('the scrub finds a flipped bit, and the alarm ends when the bytes are equal again', async () => {
  await using world = await ready();
  await world.safekeeper(2).stop();
  flip(world, 2);
  await world.safekeeper(2).start();
  const { status } = await world.untilTimeline('1', 'damaged', (skt) => stateOf(skt, 2) === 'Damaged');
  expect(status?.message).toContain(SEGMENT);
  flip(world, 2);
  await world.annotate('1', { 'safekeeper.dev/reconcile-at': 'repaired' });
  await world.untilTimelines('Ready', 1, isReady);
});

test('nothing is copied from witnesses that differ while no checksum can decide', async () => {
  await using world = await ready();
  flip(world, 2);
  await world.wipe(3);
  await world.untilTimeline(
    '1',
    'refused',
    ({ status }) => status?.message?.includes(`segment ${SEGMENT} differs between the witnesses`) === true,
  );
  expect(world.pulls()).toEqual([]);
});

test('a copy that reads back other bytes does not count', async () => {
  await using world = await ready();
  await world.wipe(3);
  world.safekeeper(3).proxy.react = onRequest(/digest/, {
    kind: 'Answer',
    status: 200,
    body: { sha256: 'f'.repeat(64) },
  });
  const { status } = await world.untilTimeline(
    '1',
    'damaged',
    (skt) => stateOf(skt, 3) === 'Damaged' && skt.status?.history?.[0] !== undefined,
  );
  expect(status?.history?.[0]).toMatchObject({ outcome: 'Failed' });
});
