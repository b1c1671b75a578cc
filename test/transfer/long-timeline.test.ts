import { expect, test, vi } from 'vitest';
import { placeTimeline, startTestAgent } from '../support/agent/test-agent.ts';
import {
  fingerprints,
  layTimeline,
  openMap,
  openRecipient,
  readLiveTimeline,
  recordedSnapshot,
  temporaryDirectory,
} from '../support/transfer/harness.ts';
import { startWalServing } from '../support/transfer/wal-service.ts';

// The recorded timeline has 14 segments. Safekeepers would refuse a snapshot of more than a thousand.
vi.mock('../../src/base/limits.ts', async (importOriginal) => {
  const { limits } = await importOriginal<typeof import('../../src/base/limits.ts')>();
  return { limits: { ...limits, snapshotSegmentCountMax: 13 } };
});

test('a timeline that is too long for a snapshot is not asked for one: the error says what to do', async () => {
  await using donorData = await temporaryDirectory();
  await using data = await temporaryDirectory();
  const snapshot = await recordedSnapshot('resident_14_segments');
  await layTimeline(donorData.path, snapshot.id, snapshot.files);
  const map = await openMap(donorData.path, { safekeeperId: 1n });
  await using donor = await startWalServing(map, snapshot, { refuses: true });
  await using recipient = await openRecipient(data.path);
  await expect(recipient.pull(snapshot.id, [donor.url])).rejects.toMatchObject({
    reason: 'TooManySegments',
    message: expect.stringMatching(/it has 14 segments .*: make its WAL service \(--listen-pg\) reachable/) as unknown,
  });
  expect(donor.snapshotsServed()).toBe(0);
});

test('an agent sends it all the same: the safekeeper of its disk may not start any more', async () => {
  const snapshot = await recordedSnapshot('resident_14_segments');
  await using donor = await startTestAgent({
    prepare: async (path) => {
      await placeTimeline(path, { snapshot: 'resident_14_segments' });
    },
  });
  await using data = await temporaryDirectory();
  await using recipient = await openRecipient(data.path);
  await recipient.pull(snapshot.id, [donor.url]);
  expect(fingerprints(await readLiveTimeline(data.path, snapshot.id))).toEqual(fingerprints(snapshot.files));
});
