import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Clock } from '../../../src/base/clock.ts';
import { RateLimit } from '../../../src/base/rate-limit.ts';
import { formatLsn } from '../../../src/domain/lsn.ts';
import { deleteTimeline } from '../../../src/transfer/timelines/delete-timeline.ts';
import { REFUSING_URL } from '../../support/refusing-url.ts';
import {
  configuration,
  fingerprints,
  layTimeline,
  listTemp,
  never,
  openMap,
  openRecipient,
  readLiveTimeline,
  recordedSnapshot,
  type RecordedSnapshot,
  startDonorOf,
  startRecordedDonor,
  startScriptedDonor,
  statusText,
  temporaryDirectory,
} from '../../support/transfer/harness.ts';

const RECORDED = [
  'resident_partial',
  'resident_14_segments',
  'full_segments_no_partial',
  'gen0_v9',
  'uninitialized',
  'compute_created_greeting_only',
  'resident_partial_uploaded',
  'offloaded',
  'offloaded_gen0_v9',
];

describe('a recorded snapshot', () => {
  test.each(RECORDED)('%s is installed byte for byte, published, and loaded again after a restart', async (name) => {
    const snapshot = await recordedSnapshot(name);
    await using data = await temporaryDirectory();
    await using donor = await startRecordedDonor(snapshot);
    await using recipient = await openRecipient(data.path);

    expect(await recipient.pull(snapshot.id, [donor.url])).toBe(donor.url);

    expect(fingerprints(await readLiveTimeline(data.path, snapshot.id))).toEqual(fingerprints(snapshot.files));
    expect(await listTemp(data.path)).toEqual([]);
    const published = recipient.map.get(snapshot.id);
    expect(formatLsn(published.flushLsn)).toBe(snapshot.status['flush_lsn']);
    const reloaded = (await openMap(data.path)).get(snapshot.id);
    expect(reloaded.flushLsn).toBe(published.flushLsn);
    expect(reloaded.controlFile).toEqual(published.controlFile);
  });

  test('is refused when the donor breaks off at a segment boundary, as safekeepers do; our donor sends it whole', async () => {
    const snapshot = await recordedSnapshot('flush_lsn_at_segment_boundary');
    await using data = await temporaryDirectory();
    await using source = await temporaryDirectory();
    await layTimeline(source.path, snapshot.id, snapshot.files);
    await using ours = await startDonorOf(await openMap(source.path, { safekeeperId: 1n }), snapshot);
    await using theirs = await startScriptedDonor({
      status: statusText(snapshot.status),
      sendSnapshot: (response) => void response.write(snapshot.body, () => response.destroy()),
    });
    await using recipient = await openRecipient(data.path);

    await expect(recipient.pull(snapshot.id, [theirs.url])).rejects.toMatchObject({ reason: 'SnapshotBroken' });
    expect(await listTemp(data.path)).toEqual([]);

    expect(await recipient.pull(snapshot.id, [ours.url])).toBe(ours.url);
    expect(fingerprints(await readLiveTimeline(data.path, snapshot.id))).toEqual(fingerprints(snapshot.files));
    expect(formatLsn(recipient.map.get(snapshot.id).flushLsn)).toBe(snapshot.status['flush_lsn']);
  });
});

test('copies that share a rate take as long as their bytes need together', async () => {
  let nowMs = 0;
  const clock: Clock = {
    wallTimeMs: () => nowMs,
    monotonicMs: () => nowMs,
    sleep: async (durationMs) => void (nowMs += durationMs),
  };
  const snapshots = await Promise.all(['resident_partial', 'full_segments_no_partial'].map(recordedSnapshot));
  const rate = new RateLimit(1_000_000, clock);
  const pull = async (snapshot: RecordedSnapshot) => {
    await using data = await temporaryDirectory();
    await using donor = await startRecordedDonor(snapshot);
    await using recipient = await openRecipient(data.path);
    await recipient.pull(snapshot.id, [donor.url], { options: { rate } });
  };
  await Promise.all(snapshots.map(pull));
  const neededMs = snapshots.reduce((sum, { body }) => sum + body.length, 0) / 1_000;
  // Nothing waits for the last chunks.
  expect(nowMs).toBeGreaterThan(neededMs - 1_000);
  expect(nowMs).toBeLessThan(neededMs + 1);
});

describe('a snapshot of our own donor', () => {
  test.each(['resident_partial', 'resident_14_segments', 'full_segments_no_partial', 'gen0_v9', 'uninitialized'])(
    '%s arrives byte for byte',
    async (name) => {
      const snapshot = await recordedSnapshot(name);
      await using source = await temporaryDirectory();
      await using data = await temporaryDirectory();
      await layTimeline(source.path, snapshot.id, snapshot.files);
      await using donor = await startDonorOf(await openMap(source.path, { safekeeperId: 1n }), snapshot);
      await using recipient = await openRecipient(data.path);
      expect(await recipient.pull(snapshot.id, [donor.url])).toBe(donor.url);
      expect(fingerprints(await readLiveTimeline(data.path, snapshot.id))).toEqual(fingerprints(snapshot.files));
    },
  );
});

describe('an existing timeline', () => {
  test('is answered with null whatever the hosts are, and adopts a newer configuration', async () => {
    const snapshot = await recordedSnapshot('resident_partial');
    await using data = await temporaryDirectory();
    await layTimeline(data.path, snapshot.id, snapshot.files);
    await using recipient = await openRecipient(data.path);

    expect(await recipient.pull(snapshot.id, [])).toBeNull();
    expect(await recipient.pull(snapshot.id, [REFUSING_URL])).toBeNull();
    expect(await recipient.pull(snapshot.id, [], { membership: configuration(1, [4n]) })).toBeNull();
    expect(recipient.map.get(snapshot.id).controlFile.membership.members).toHaveLength(3);
    expect(await recipient.pull(snapshot.id, [], { membership: configuration(5, [1n, 4n]) })).toBeNull();
    expect((await openMap(data.path)).get(snapshot.id).controlFile.membership).toEqual(configuration(5, [1n, 4n]));
    await expect(recipient.pull(snapshot.id, [], { membership: configuration(5, [1n, 2n]) })).rejects.toMatchObject({
      reason: 'NotAMember',
      message:
        'refused to pull timeline with gen=5, members=([id=1, ep=127.0.0.1:5471], [id=2, ep=127.0.0.1:5472]), new_members=none, node 4 is not member of it',
    });
  });

  test.each([
    ['an empty directory', new Map<string, Uint8Array>()],
    ['a directory with a damaged control file', new Map([['safekeeper.control', Buffer.from('damaged')]])],
  ])(
    '%s that could not be loaded is never overwritten, and no longer in the way once removed',
    async (_what, files) => {
      const snapshot = await recordedSnapshot('uninitialized');
      await using data = await temporaryDirectory();
      await layTimeline(data.path, snapshot.id, new Map([['x', Buffer.alloc(0)], ...files]));
      await rm(join(data.path, snapshot.id.tenantId, snapshot.id.timelineId, 'x'));
      await using donor = await startRecordedDonor(snapshot);
      await using recipient = await openRecipient(data.path);
      expect(recipient.map.unloaded.map(({ id }) => id)).toEqual([snapshot.id]);
      const before = await readLiveTimeline(data.path, snapshot.id);

      await expect(recipient.pull(snapshot.id, [donor.url])).rejects.toMatchObject({
        reason: 'TimelineNotLoaded',
        message: expect.stringContaining("exists on disk, but wasn't loaded on startup") as string,
      });
      expect(await readLiveTimeline(data.path, snapshot.id)).toEqual(before);

      await rm(join(data.path, snapshot.id.tenantId), { recursive: true });
      expect(await recipient.pull(snapshot.id, [donor.url])).toBe(donor.url);
    },
  );
});

describe('tombstones', () => {
  test('refuse a pull until it ignores them, also after a restart', async () => {
    const snapshot = await recordedSnapshot('uninitialized');
    await using data = await temporaryDirectory();
    await using donor = await startRecordedDonor(snapshot);
    {
      await using recipient = await openRecipient(data.path);
      await recipient.pull(snapshot.id, [donor.url]);
      expect(await deleteTimeline(recipient.map, snapshot.id, never)).toEqual({ dirExisted: true });
    }
    await using recipient = await openRecipient(data.path);
    const name = `${snapshot.id.tenantId}/${snapshot.id.timelineId}`;
    await expect(
      recipient.pull(snapshot.id, [donor.url], { membership: configuration(99, [4n]) }),
    ).rejects.toMatchObject({ reason: 'TimelineDeleted', message: `Timeline ${name} deleted` });
    expect(await recipient.pull(snapshot.id, [donor.url], { ignoreTombstone: true })).toBe(donor.url);
  });

  test('that appear during the download prevent the installation', async () => {
    const snapshot = await recordedSnapshot('resident_partial');
    await using data = await temporaryDirectory();
    await using recipient = await openRecipient(data.path);
    const { map } = recipient;
    await using donor = await startScriptedDonor({
      status: statusText(snapshot.status),
      sendSnapshot: (response) => void deleteTimeline(map, snapshot.id, never).then(() => response.end(snapshot.body)),
    });
    await expect(recipient.pull(snapshot.id, [donor.url])).rejects.toMatchObject({ reason: 'TimelineDeleted' });
    expect(await readLiveTimeline(data.path, snapshot.id)).toEqual(new Map());
    expect(await listTemp(data.path)).toEqual([]);
  });
});

test('a timeline that its donor deletes during the copy is not installed', async () => {
  const snapshot = await recordedSnapshot('resident_partial');
  const name = `${snapshot.id.tenantId}/${snapshot.id.timelineId}`;
  // A safekeeper first completes a snapshot that is under way.
  for (const [status, msg] of [
    [500, `Timeline ${name} was cancelled and cannot be used anymore`],
    [404, `NotFound: timeline ${name} deleted`],
  ] as const) {
    let isDeleted = false;
    await using donor = await startScriptedDonor({
      status: (response) => {
        if (isDeleted) response.writeHead(status).end(JSON.stringify({ msg }));
        else response.end(statusText(snapshot.status));
      },
      sendSnapshot: (response) => {
        isDeleted = true;
        response.end(snapshot.body);
      },
    });
    await using data = await temporaryDirectory();
    await using recipient = await openRecipient(data.path);
    await expect(recipient.pull(snapshot.id, [donor.url])).rejects.toMatchObject({
      reason: 'SnapshotBroken',
      message: expect.stringContaining('has deleted the timeline during the copy') as unknown,
    });
    expect(await readLiveTimeline(data.path, snapshot.id)).toEqual(new Map());
    expect(await listTemp(data.path)).toEqual([]);
  }
});

describe('simultaneous pulls', () => {
  test('of one timeline from one agent: one wins, the others see a broken body', async () => {
    const snapshot = await recordedSnapshot('resident_14_segments');
    await using source = await temporaryDirectory();
    await using data = await temporaryDirectory();
    await layTimeline(source.path, snapshot.id, snapshot.files);
    await using donor = await startDonorOf(await openMap(source.path, { safekeeperId: 1n }), snapshot);
    await using recipient = await openRecipient(data.path);
    const pulls = await Promise.allSettled([1, 2, 3].map(() => recipient.pull(snapshot.id, [donor.url])));
    expect(pulls.filter((pull) => pull.status === 'fulfilled')).toEqual([{ status: 'fulfilled', value: donor.url }]);
    for (const pull of pulls) {
      if (pull.status === 'rejected') expect(pull.reason).toMatchObject({ reason: 'SnapshotBroken' });
    }
    expect(fingerprints(await readLiveTimeline(data.path, snapshot.id))).toEqual(fingerprints(snapshot.files));
    expect(await listTemp(data.path)).toEqual([]);
  });

  test('of one timeline from two donors: the slower one finds it installed', async () => {
    const snapshot = await recordedSnapshot('resident_partial');
    await using data = await temporaryDirectory();
    await using quick = await startRecordedDonor(snapshot);
    await using recipient = await openRecipient(data.path);
    await using slow = await startScriptedDonor({
      status: statusText(snapshot.status),
      sendSnapshot: (response) => void recipient.pull(snapshot.id, [quick.url]).then(() => response.end(snapshot.body)),
    });
    expect(await recipient.pull(snapshot.id, [slow.url])).toBeNull();
    expect(await listTemp(data.path)).toEqual([]);
  });

  test('conflict with an installation in progress', async () => {
    const snapshot = await recordedSnapshot('uninitialized');
    await using data = await temporaryDirectory();
    await using donor = await startRecordedDonor(snapshot);
    await using recipient = await openRecipient(data.path);
    const claim = recipient.map.markCreation(snapshot.id, { generation: undefined, ignore: false });
    await expect(recipient.pull(snapshot.id, [donor.url])).rejects.toMatchObject({
      reason: 'CreationConflict',
      message: 'Creation in progress',
    });
    if (claim.kind === 'Marked') claim.mark[Symbol.dispose]();
    expect(await recipient.pull(snapshot.id, [donor.url])).toBe(donor.url);
  });

  test('of six timelines all succeed and are counted', async () => {
    const names = ['resident_partial', 'resident_14_segments', 'full_segments_no_partial', 'gen0_v9'];
    const snapshots = await Promise.all([...names, 'uninitialized', 'offloaded'].map(recordedSnapshot));
    await using data = await temporaryDirectory();
    await using recipient = await openRecipient(data.path);
    await Promise.all(
      snapshots.map(async (snapshot) => {
        await using donor = await startRecordedDonor(snapshot);
        expect(await recipient.pull(snapshot.id, [donor.url])).toBe(donor.url);
      }),
    );
    expect(recipient.map.list()).toHaveLength(6);
    const sizes = snapshots.flatMap((snapshot) => [...snapshot.files.values()].map((file) => file.length));
    expect(recipient.transfers.totals('Pull')).toEqual({
      started: 6,
      bytes: sizes.reduce((sum, size) => sum + size, 0),
      segments: sizes.length - 6,
    });
    expect(recipient.transfers.list()).toEqual([]);
  });
});
