import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { deleteTenant, deleteTimeline, excludeTimeline } from '../../../src/transfer/timelines/delete-timeline.ts';
import { TOMBSTONE_FILE_NAME } from '../../../src/transfer/timelines/tombstones.ts';
import { faultyFileSystem, systemError } from '../../support/transfer/faulty-file-system.ts';
import {
  configuration,
  layTimeline,
  never,
  openMap,
  openRecipient,
  readLiveTimeline,
  recordedSnapshot,
  startRecordedDonor,
  temporaryDirectory,
  timelineId,
} from '../../support/transfer/harness.ts';

afterEach(() => void vi.useRealTimers());

test.each(['timeline', 'tenant'])(
  'deletes a %s even when the client disconnects while the tombstone is written',
  async (what) => {
    const { id, files } = await recordedSnapshot('resident_partial');
    await using data = await temporaryDirectory();
    await layTimeline(data.path, id, files);
    const client = new AbortController();
    const leaving = faultyFileSystem((operation, path) => {
      if (operation === 'sync' && path.endsWith(TOMBSTONE_FILE_NAME)) client.abort(new Error('the client has gone'));
    });
    const map = await openMap(data.path, { files: leaving });
    if (what === 'tenant') await deleteTenant(map, id.tenantId, client.signal);
    else await deleteTimeline(map, id, client.signal);
    expect(client.signal.aborted).toBe(true);
    expect(map.find(id)).toEqual({ kind: 'Deleted' });
    expect(await readLiveTimeline(data.path, id)).toEqual(new Map());
  },
);

test('gives up on a control file that is written for too long, and can be repeated', async () => {
  const { id, files } = await recordedSnapshot('resident_partial');
  await using data = await temporaryDirectory();
  await layTimeline(data.path, id, files);
  const map = await openMap(data.path);
  const timeline = map.get(id);
  const writing = await timeline.lock(never);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const deletion = expect(deleteTimeline(map, id, never)).rejects.toMatchObject({ reason: 'DeadlineExceeded' });
  await vi.waitUntil(() => timeline.cancelled.aborted);
  expect(map.find(id)).toEqual({ kind: 'Deleted' });
  vi.advanceTimersByTime(limits.deletionWaitMs);
  await deletion;
  writing[Symbol.dispose]();
  expect(await deleteTimeline(map, id, never)).toEqual({ dirExisted: true });
});

test('refuses to delete a tenant while one of its timelines is being installed', async () => {
  const snapshot = await recordedSnapshot('resident_partial');
  const { id } = snapshot;
  await using donor = await startRecordedDonor(snapshot);
  await using data = await temporaryDirectory();
  let refusal: unknown;
  const files = faultyFileSystem(async (operation, path) => {
    if (operation !== 'rename' || path !== recipient.map.directoryOf(id)) return;
    refusal = await deleteTenant(recipient.map, id.tenantId, never).catch((error: unknown) => error);
  });
  await using recipient = await openRecipient(data.path, { files });
  expect(await recipient.pull(id, [donor.url])).toBe(donor.url);
  expect(refusal).toMatchObject({ reason: 'CreationInProgress' });
  expect(await deleteTenant(recipient.map, id.tenantId, never)).toEqual(
    new Map([[id.timelineId, { dirExisted: true }]]),
  );
  expect(recipient.map.find(id)).toEqual({ kind: 'Deleted' });
});

test('deletes the other timelines of a tenant when one cannot be deleted', async () => {
  const { id, files } = await recordedSnapshot('resident_partial');
  await using data = await temporaryDirectory();
  const ids = ['1', '2', '3'].map((digit) => timelineId(id.tenantId, digit.repeat(32)));
  for (const each of ids) await layTimeline(data.path, each, files);
  // The first deletion fails, in whatever order the disk lists the timelines.
  let stuck: string | undefined;
  const failing = faultyFileSystem((operation, path) => {
    if (operation !== 'rename' || !path.includes('/tmp/')) return;
    stuck ??= basename(path);
    if (basename(path) === stuck) throw systemError('EIO');
  });
  const map = await openMap(data.path, { files: failing });
  await expect(deleteTenant(map, id.tenantId, never)).rejects.toMatchObject({ reason: 'DiskFailed' });
  expect(await readdir(join(data.path, id.tenantId))).toEqual([stuck]);
});

test('refuses to exclude a replica that is switching to a newer generation', async () => {
  const { id, files } = await recordedSnapshot('resident_partial');
  await using data = await temporaryDirectory();
  await layTimeline(data.path, id, files);
  let exclusion: Promise<unknown> | undefined;
  const joining = faultyFileSystem((operation, path) => {
    if (operation !== 'sync' || !path.endsWith('safekeeper.control.partial')) return;
    exclusion = excludeTimeline(map, id, configuration(6, [1n]), never).catch((error: unknown) => error);
  });
  const map = await openMap(data.path, { files: joining });
  const joined = configuration(7, [1n, 4n]);
  await map.get(id).switchMembership(joined, never);
  expect(await exclusion).toMatchObject({ reason: 'GenerationConflict' });
  expect(map.tombstones.count()).toBe(0);
  expect((await openMap(data.path)).get(id).controlFile.membership).toEqual(joined);
});

test('refuses a newer generation for a replica that is being excluded', async () => {
  const { id, files } = await recordedSnapshot('resident_partial');
  await using data = await temporaryDirectory();
  await layTimeline(data.path, id, files);
  let joining: Promise<unknown> | undefined;
  const excluding = faultyFileSystem((operation, path) => {
    if (operation !== 'sync' || !path.endsWith(TOMBSTONE_FILE_NAME)) return;
    joining = map.get(id).switchMembership(configuration(7, [1n, 4n]), never);
    joining.catch(() => undefined);
  });
  const map = await openMap(data.path, { files: excluding });
  expect(await excludeTimeline(map, id, configuration(6, [1n]), never)).toEqual({ dirExisted: true });
  await expect(joining).rejects.toMatchObject({ reason: 'TimelineDeleted' });
});
