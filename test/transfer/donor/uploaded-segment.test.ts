import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Failure } from '../../../src/base/failure.ts';
import { parseSafekeeperId, type TenantTimelineId } from '../../../src/domain/ids.ts';
import { lsn } from '../../../src/domain/lsn.ts';
import { openRemoteStorage } from '../../../src/remote-storage/open-remote-storage.ts';
import type { RemoteStorage } from '../../../src/remote-storage/remote-storage.ts';
import type { ControlFile, PartialSegment } from '../../../src/safekeeper/control-file/control-file.ts';
import {
  CONTROL_FILE_NAME,
  decodeControlFile,
  encodeControlFile,
} from '../../../src/safekeeper/control-file/control-file-codec.ts';
import { finishSnapshot, startSnapshot } from '../../../src/transfer/donor/snapshot-context.ts';
import { Timeline } from '../../../src/transfer/timelines/timeline.ts';
import { readJsonFixture } from '../../support/fixtures.ts';
import { archive } from '../../support/transfer/archive.ts';
import { collect, type Donor, openDonor, unpack } from '../../support/transfer/donor.ts';
import {
  fingerprints,
  never,
  openRecipient,
  readLiveTimeline,
  recordedSnapshot,
  type RecordedSnapshot,
  RECIPIENT_ID,
  startDonorOf,
  startRecordedDonor,
  temporaryDirectory,
} from '../../support/transfer/harness.ts';

const SEGMENT = '000000010000000000000048_1_0000000004800030_0000000004800030';
const nameOf = (owner: number) => `${SEGMENT}_sk${owner}.partial`;
const id = (value: number) => parseSafekeeperId(value)!;
const RECORDED = ['offloaded', 'offloaded_gen0_v9', 'resident_partial_uploaded'];

type Objects = Readonly<Record<string, { size: number; hex: string | null }>>;
const recordedObjects = () =>
  readJsonFixture('snapshots', 'offloaded.remote.json') as {
    before_snapshot: Objects;
    after_snapshot_for_destination_4: Objects;
  };

/** Remote storage with the objects that existed before the recorded snapshot. */
async function openRemote(timeline: TenantTimelineId) {
  const root = await temporaryDirectory();
  const directory = join(root.path, timeline.tenantId, timeline.timelineId);
  await mkdir(directory, { recursive: true });
  for (const [name, { size, hex }] of Object.entries(recordedObjects().before_snapshot)) {
    await writeFile(join(directory, name), hex === null ? Buffer.alloc(size) : Buffer.from(hex, 'hex'));
  }
  const storage = openRemoteStorage({ kind: 'Directory', path: root.path }, () => '0');
  return { storage, directory, [Symbol.asyncDispose]: () => root[Symbol.asyncDispose]() };
}

const uploaded = (name: string): PartialSegment => ({
  status: 'Uploaded',
  name,
  commitLsn: lsn(0x4800030n),
  flushLsn: lsn(0x4800030n),
  term: 1n as PartialSegment['term'],
});

/** The recorded archive was made for safekeeper 4. Safekeeper 1 had its own name in its control file. */
function openUploadedDonor(name: string, change: Partial<ControlFile> = {}): Promise<Donor> {
  return openDonor(name, { partialBackup: [uploaded(nameOf(1))], ...change });
}

function controlFileOf(snapshot: RecordedSnapshot): ControlFile {
  return decodeControlFile(snapshot.files.get(CONTROL_FILE_NAME)!);
}

describe('a snapshot of a timeline with a partial segment in remote storage', () => {
  test.each(RECORDED)('%s equals the recorded one, and the recipient gets its own object', async (name) => {
    const recorded = await recordedSnapshot(name);
    await using donor = await openUploadedDonor(name);
    await using remote = await openRemote(recorded.id);
    const { bytes, error } = await collect(donor.open({ remoteStorage: remote.storage }));
    expect(error).toBeUndefined();
    expect(fingerprints(await unpack(bytes))).toEqual(fingerprints(recorded.files));

    const expected = recordedObjects().after_snapshot_for_destination_4;
    expect((await readdir(remote.directory)).sort()).toEqual(Object.keys(expected).sort());
    expect((await readFile(join(remote.directory, nameOf(4)))).toString('hex')).toBe(expected[nameOf(4)]?.hex);
    expect((await readFile(join(remote.directory, nameOf(1)))).toString('hex')).toBe(expected[nameOf(1)]?.hex);
  });

  test('does not lock the timeline while the object is copied', async () => {
    await using donor = await openUploadedDonor('offloaded');
    const timeline = donor.map.get(donor.snapshot.id);
    const remoteStorage = storageThat(async () => timeline.checkpoint(never));
    expect((await collect(donor.open({ remoteStorage }))).error).toBeUndefined();
  });

  test('is sent to several recipients at once when the timeline is offloaded', async () => {
    await using donor = await openUploadedDonor('offloaded');
    await using remote = await openRemote(donor.snapshot.id);
    const first = donor.open({ remoteStorage: remote.storage });
    await first.next();
    const second = await collect(donor.open({ remoteStorage: remote.storage, destination: id(5) }));
    expect(second.error).toBeUndefined();
    await first.return();
    expect(await readdir(remote.directory)).toContain(nameOf(5));
  });

  test('leaves out uploads that are under way or being deleted', async () => {
    const others = (['InProgress', 'Deleting'] as const).map((status) => ({
      ...uploaded('000000010000000000000047_1_0000000004700000_0000000004700000_sk1.partial'),
      status,
    }));
    const send = async (partialBackup: PartialSegment[]) => {
      await using donor = await openUploadedDonor('resident_partial_uploaded', { partialBackup });
      await using remote = await openRemote(donor.snapshot.id);
      const { bytes } = await collect(donor.open({ remoteStorage: remote.storage }));
      return decodeControlFile((await unpack(bytes)).get(CONTROL_FILE_NAME)!).partialBackup;
    };
    expect(await send([...others, uploaded(nameOf(1))])).toEqual([uploaded(nameOf(4))]);
    expect(await send(others)).toEqual([]);
  });
});

describe('a resident timeline has all of its WAL on disk, so it is sent without its object', () => {
  const RESIDENT = 'resident_partial_uploaded';
  const refuse = async () => {
    throw new Failure('RemoteStorageAccessDenied', 'refused');
  };

  test.each<[string, PartialSegment, RemoteStorage | 'Recorded' | undefined]>([
    ['remote storage is not known', uploaded(nameOf(1)), undefined],
    ['remote storage refuses the copy', uploaded(nameOf(1)), storageThat(refuse)],
    ['the object is missing', uploaded(nameOf(1).replace('_1_', '_2_')), 'Recorded'],
    ['the object belongs to another safekeeper', uploaded(nameOf(11)), 'Recorded'],
  ])('when %s', async (_why, segment, storage) => {
    await using donor = await openUploadedDonor(RESIDENT, { partialBackup: [segment] });
    await using remote = await openRemote(donor.snapshot.id);
    const before = await readdir(remote.directory);
    const remoteStorage = storage === 'Recorded' ? remote.storage : storage;
    const { bytes, error } = await collect(donor.open({ remoteStorage }));
    expect(error).toBeUndefined();
    const { files } = await recordedSnapshot(RESIDENT);
    const sent = await unpack(bytes);
    const controlFile = decodeControlFile(sent.get(CONTROL_FILE_NAME)!);
    expect(controlFile).toEqual({ ...controlFileOf(await recordedSnapshot(RESIDENT)), partialBackup: [] });
    for (const of of [files, sent]) of.delete(CONTROL_FILE_NAME);
    expect(fingerprints(sent)).toEqual(fingerprints(files));
    expect(await readdir(remote.directory)).toEqual(before);
  });
});

describe('a snapshot fails before its first byte', () => {
  const OTHER = 'UploadedSegmentOfOtherSafekeeper';
  test.each<[string, string, string, Partial<ControlFile>]>([
    [
      'the object is missing',
      'RemoteObjectMissing',
      'offloaded',
      { partialBackup: [uploaded(nameOf(1).replace('_1_', '_2_'))] },
    ],
    ['the segment belongs to another node', OTHER, 'offloaded', { partialBackup: [uploaded(nameOf(2))] }],
    ['its name would lead elsewhere', OTHER, 'offloaded', { partialBackup: [uploaded(`../../../${nameOf(1)}`)] }],
    ['there is no partial segment', 'NoUploadedSegment', 'offloaded', { partialBackup: [] }],
    [
      'the partial segment is not whole yet',
      'NoUploadedSegment',
      'offloaded_gen0_v9',
      { partialBackup: [{ ...uploaded(nameOf(1)), status: 'InProgress' }] },
    ],
  ])('because %s: %s', async (_why, reason, name, change) => {
    await using donor = await openUploadedDonor(name, change);
    await using remote = await openRemote(donor.snapshot.id);
    const before = await readdir(remote.directory);
    const { bytes, error } = await collect(donor.open({ remoteStorage: remote.storage }));
    expect(error).toMatchObject({ reason });
    expect(bytes.length).toBe(0);
    expect(await readdir(remote.directory)).toEqual(before);
  });

  test.each(RECORDED)('because %s would be copied onto itself', async (name) => {
    await using donor = await openUploadedDonor(name);
    await using remote = await openRemote(donor.snapshot.id);
    const { bytes, error } = await collect(donor.open({ remoteStorage: remote.storage, destination: id(1) }));
    expect(error).toMatchObject({ reason: 'SnapshotToItself', message: expect.stringContaining(nameOf(1)) as unknown });
    expect(bytes.length).toBe(0);
    expect((await readFile(join(remote.directory, nameOf(1)))).length).toBe(48);
  });

  test('because an offloaded one needs remote storage', async () => {
    await using donor = await openUploadedDonor('offloaded');
    const { bytes, error } = await collect(donor.open());
    expect(error).toMatchObject({
      reason: 'RemoteStorageNotConfigured',
      message: expect.stringContaining('name it with --remote-storage') as unknown,
    });
    expect(bytes.length).toBe(0);
  });

  test('because the timeline was deleted during the copy of the object', async () => {
    await using donor = await openUploadedDonor('offloaded');
    const timeline = donor.map.get(donor.snapshot.id);
    const gone = Object.assign(new Error('deleted'), { reason: 'TimelineDeleted' });
    const remoteStorage = storageThat(async () => timeline.cancel(gone as never));
    const { bytes, error } = await collect(donor.open({ remoteStorage }));
    expect([bytes.length, error]).toEqual([0, gone]);
  });
});

test('and after it, when an offloaded timeline was brought back meanwhile', async () => {
  await using donor = await openUploadedDonor('offloaded');
  await using remote = await openRemote(donor.snapshot.id);
  const { map, snapshot, directory } = donor;
  const parties = { source: id(1), destination: id(4), remoteStorage: remote.storage };
  const context = await startSnapshot(map.get(snapshot.id), parties, never);
  expect(() => finishSnapshot(context)).not.toThrow();
  const controlFile: ControlFile = { ...map.get(snapshot.id).controlFile, eviction: { kind: 'Present' } };
  const timeline = new Timeline({ files: map.files, directory, controlFile, flushLsn: controlFile.commitLsn });
  expect(() => finishSnapshot({ ...context, timeline })).toThrow(/was un-evicted during snapshot: ask for it again/);
});

describe('a recipient of such a snapshot', () => {
  test.each(RECORDED)('installs %s from our own donor, and names its own object', async (name) => {
    const recorded = await recordedSnapshot(name);
    await using donor = await openUploadedDonor(name);
    await using remote = await openRemote(recorded.id);
    await using server = await startDonorOf(donor.map, recorded, { remoteStorage: remote.storage });
    await using data = await temporaryDirectory();
    await using recipient = await openRecipient(data.path);
    const options = { remoteStorage: remote.storage };
    expect(await recipient.pull(recorded.id, [server.url], { options })).toBe(server.url);
    expect(fingerprints(await readLiveTimeline(data.path, recorded.id))).toEqual(fingerprints(recorded.files));
  });

  const InProgress = { ...uploaded(nameOf(1)), status: 'InProgress' } as const;
  test.each<[string, string, Partial<ControlFile>]>([
    [
      "another safekeeper's segment",
      `"${nameOf(1)}" in remote storage does not belong`,
      { partialBackup: [uploaded(nameOf(1))] },
    ],
    ['an odd name', 'in remote storage does not belong', { partialBackup: [uploaded(`x${nameOf(4)}`)] }],
    ['no segment', 'it is offloaded, but has no partial segment', { partialBackup: [] }],
    ['an unfinished upload', 'it is offloaded, but has no partial segment', { partialBackup: [InProgress] }],
    [
      'a segment that is too short',
      'ends before the LSN at which the timeline was offloaded',
      { partialBackup: [{ ...uploaded(nameOf(4)), flushLsn: lsn(0x4800028n) }] },
    ],
  ])('refuses %s', async (_what, problem, change) => {
    expect(await pullChanged('offloaded', change)).toMatchObject({
      reason: 'InvalidSnapshot',
      message: expect.stringContaining(problem) as unknown,
    });
  });

  test.each<[string, PartialSegment, Partial<RemoteStorage> | undefined]>([
    ['of another safekeeper', uploaded(nameOf(1)), undefined],
    ['that is missing', uploaded(nameOf(4)), { exists: async () => false }],
    ['that cannot be checked', uploaded(nameOf(4)), { exists: () => Promise.reject(new Failure('Any', 'refused')) }],
  ])('installs a resident timeline without a segment %s', async (_which, segment, change) => {
    const recorded = await recordedSnapshot('resident_partial_uploaded');
    const controlFile = { ...controlFileOf(recorded), partialBackup: [segment] };
    const entries = new Map(recorded.files).set(CONTROL_FILE_NAME, encodeControlFile(controlFile));
    await using server = await startRecordedDonor(recorded, { body: await archive([...entries]) });
    await using data = await temporaryDirectory();
    await using recipient = await openRecipient(data.path, { safekeeperId: RECIPIENT_ID });
    const remoteStorage = change === undefined ? undefined : { ...storageThat(async () => undefined), ...change };
    await recipient.pull(recorded.id, [server.url], { options: { remoteStorage } });
    const installed = (await readLiveTimeline(data.path, recorded.id)).get(CONTROL_FILE_NAME)!;
    expect(decodeControlFile(installed)).toEqual({ ...controlFile, partialBackup: [] });
  });

  test('refuses a timeline whose object is missing', async () => {
    const recorded = await recordedSnapshot('offloaded');
    await using remote = await openRemote(recorded.id);
    expect(await pullChanged('offloaded', {}, remote.storage)).toMatchObject({
      reason: 'InvalidSnapshot',
      message: expect.stringContaining(`"${nameOf(4)}" is not in remote storage`) as unknown,
    });
  });

  test("installs none of the donor's unfinished uploads", async () => {
    const recorded = await recordedSnapshot('resident_partial');
    const entries = new Map(recorded.files).set(
      CONTROL_FILE_NAME,
      encodeControlFile({ ...controlFileOf(recorded), partialBackup: [InProgress] }),
    );
    await using server = await startRecordedDonor(recorded, { body: await archive([...entries]) });
    await using data = await temporaryDirectory();
    await using recipient = await openRecipient(data.path);
    await recipient.pull(recorded.id, [server.url]);
    const installed = (await readLiveTimeline(data.path, recorded.id)).get(CONTROL_FILE_NAME)!;
    expect(decodeControlFile(installed)).toEqual(controlFileOf(recorded));
  });
});

/** Pulls a recorded snapshot with a changed control file; nothing may be left on disk. */
async function pullChanged(
  name: string,
  change: Partial<ControlFile>,
  remoteStorage?: RemoteStorage,
): Promise<unknown> {
  const recorded = await recordedSnapshot(name);
  const controlFile = { ...controlFileOf(recorded), ...change };
  const entries = new Map(recorded.files).set(CONTROL_FILE_NAME, encodeControlFile(controlFile));
  await using server = await startRecordedDonor(recorded, { body: await archive([...entries]) });
  await using data = await temporaryDirectory();
  await using recipient = await openRecipient(data.path, { safekeeperId: RECIPIENT_ID });
  const outcome = await recipient
    .pull(recorded.id, [server.url], { options: { remoteStorage } })
    .catch((error: unknown) => error);
  expect(await readLiveTimeline(data.path, recorded.id)).toEqual(new Map());
  return outcome;
}

/** Remote storage whose copies first call `meanwhile`, and never fail. */
function storageThat(meanwhile: () => Promise<void>): RemoteStorage {
  return {
    description: 'remote storage of a test',
    copy: meanwhile,
    exists: () => Promise.resolve(true),
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}
