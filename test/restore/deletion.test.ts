import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import { HttpClient } from '../../src/http/client.ts';
import { verdictOf } from '../../src/restore/outcome.ts';
import { StorageControllerClient } from '../../src/safekeeper/storage-controller.ts';
import { TestStorageController } from '../support/safekeeper/storage-controller.ts';
import { type Change, run, startPeer, temporaryData, TENANT, TIMELINES } from '../support/restore/harness.ts';
import { NO_POSITIONS } from '../../src/domain/replicas/timeline-facts.ts';

const [LIVE = '', OTHER = ''] = TIMELINES;
const plain: Change = (file) => ({ ...file, membership: NO_MEMBERSHIP });

describe('a timeline that only one peer still has', () => {
  test('is left out when the other one reports its deletion', async () => {
    using data = temporaryData();
    await using first = await startPeer(1, [LIVE, OTHER], plain);
    await using second = await startPeer(2, [LIVE, OTHER], plain);
    await fetch(`${first.url}/v1/tenant/${TENANT}/timeline/${OTHER}?only_local=true`, { method: 'DELETE' });
    expect(verdictOf((await run(data.path, [first, second])).summary)).toBe('Everything');
    expect(readdirSync(join(data.path, TENANT))).toEqual([LIVE]);
  });

  test('is sealed when the other one has kept its disk: it may have been down at the creation', async () => {
    using data = temporaryData();
    await using first = await startPeer(1, [LIVE], plain);
    await using second = await startPeer(2, [LIVE, OTHER], plain);
    const { summary } = await run(data.path, [first, second], { onPartial: 'wait' as const, timeoutMs: 600_000 });
    expect(summary).toMatchObject({ onDisk: 1, sealed: 1, starts: 'LeftToOperator' });
    expect(summary.lacking).toMatchObject([{ timelineId: OTHER, outcome: { reason: 'QuorumLost' } }]);
  });

  test('keeps a safekeeper from starting that must not start incomplete', async () => {
    using data = temporaryData();
    await using first = await startPeer(1, [], plain);
    await using second = await startPeer(2, [OTHER], plain);
    expect((await run(data.path, [first, second], { unknownTimeoutMs: 0 })).summary.keepingFromStart).toBe(1);
  });
});

test('timelines of a detached tenant are restored, though the storage controller answers 404', async () => {
  using data = temporaryData();
  await using first = await startPeer(1, [LIVE, OTHER], plain);
  await using second = await startPeer(2, [LIVE, OTHER], plain);
  await using controller = await TestStorageController.start();
  controller.managed.set(LIVE, { generation: 1, members: [1, 2, 3] });
  await using http = new HttpClient();
  const storageController = new StorageControllerClient({ http, url: controller.url });
  expect((await run(data.path, [first, second], { storageController })).summary.restored).toBe(2);
});

test('of the timelines that the operator names, only those that could be copied are located', async () => {
  using data = temporaryData();
  await using first = await startPeer(1, [LIVE, OTHER], plain);
  await using second = await startPeer(2, [LIVE, OTHER], plain);
  await using controller = await TestStorageController.start();
  const [deleted = '', ...lost] = Array.from({ length: 201 }, (_, at) => String(at + 1).padStart(32, '0'));
  for (const timeline of [LIVE, ...lost]) controller.add(TENANT, timeline, { generation: 1, members: [1, 2, 3] });
  controller.add(TENANT, OTHER, { generation: 1, members: [1, 2, 4] });
  const timelines = new Map(
    [LIVE, OTHER, deleted, ...lost].map((timelineId) => [
      `${TENANT}/${timelineId}`,
      {
        id: { tenantId: TENANT, timelineId },
        members: [1n, 2n, 3n],
        hasGeneration: false,
        positions: () => NO_POSITIONS,
      },
    ]),
  );
  await using http = new HttpClient();
  const { summary } = await run(data.path, [first, second], {
    storageController: new StorageControllerClient({ http, url: controller.url }),
    readTold: async () => ({ timelines, expectsTimelines: false }),
    onPartial: 'wait',
    isManaged: true,
  } as never);
  expect(summary).toMatchObject({ restored: 1, sealed: lost.length });
  // A storage controller serves ten a second for each tenant.
  expect(controller.asked(/./).length).toBeLessThanOrEqual(20);
  expect(new Set(controller.asked(/locate$/).map((path) => path.split('/').at(-2)))).toEqual(new Set([LIVE, OTHER]));
});
