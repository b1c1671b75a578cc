import { mkdir, readdir, rename, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { deleteTenant, deleteTimeline } from '../../../src/transfer/timelines/delete-timeline.ts';
import { faultyFileSystem, systemError } from '../../support/transfer/faulty-file-system.ts';
import {
  layTimeline,
  listTemp,
  never,
  openMap,
  openRecipient,
  readLiveTimeline,
  recordedSnapshot,
  startRecordedDonor,
  temporaryDirectory,
  timelineId,
} from '../../support/transfer/harness.ts';

/** A data directory in which the only timeline, or its tenant, is a symbolic link to another disk. */
async function linked(what: 'timeline' | 'tenant') {
  const { id, files } = await recordedSnapshot('resident_partial');
  const data = await temporaryDirectory();
  const other = await temporaryDirectory();
  await layTimeline(data.path, id, files);
  const directory = join(data.path, id.tenantId, id.timelineId);
  const moved = what === 'timeline' ? directory : dirname(directory);
  await rename(moved, join(other.path, 'moved'));
  await symlink(join(other.path, 'moved'), moved);
  const dispose = async () => {
    await data[Symbol.asyncDispose]();
    await other[Symbol.asyncDispose]();
  };
  const listOther = async () => await readdir(join(other.path, 'moved'), { recursive: true });
  return { id, path: data.path, listOther, [Symbol.asyncDispose]: dispose };
}

/** A file system that refuses renames into the tenant's directory, as between two disks. */
const separateDisks = (tenantDirectory: string) =>
  faultyFileSystem((operation, path) => {
    const isBetween = dirname(path) === tenantDirectory || path.includes('_temptli/');
    if (operation === 'rename' && isBetween) throw systemError('EXDEV');
  });

test('loads a timeline behind a link, and deletes only the link', async () => {
  for (const remove of ['timeline', 'tenant'] as const) {
    await using data = await linked('timeline');
    const { id } = data;
    const before = await data.listOther();
    const map = await openMap(data.path);
    expect(map.find(id).kind).toBe('Present');
    if (remove === 'timeline') expect(await deleteTimeline(map, id, never)).toEqual({ dirExisted: true });
    else expect([...(await deleteTenant(map, id.tenantId, never))]).toEqual([[id.timelineId, { dirExisted: true }]]);
    expect(await readdir(join(data.path, id.tenantId))).toEqual([]);
    expect(await data.listOther()).toEqual(before);
  }
});

test('loads a tenant behind a link, and deletes its timelines with all their files', async () => {
  for (const remove of ['timeline', 'tenant'] as const) {
    await using data = await linked('tenant');
    const { id } = data;
    const map = await openMap(data.path);
    expect(map.find(id).kind).toBe('Present');
    if (remove === 'timeline') expect(await deleteTimeline(map, id, never)).toEqual({ dirExisted: true });
    else expect([...(await deleteTenant(map, id.tenantId, never))]).toEqual([[id.timelineId, { dirExisted: true }]]);
    expect(await data.listOther()).toEqual([]);
    expect((await readdir(data.path)).includes(id.tenantId)).toBe(remove === 'timeline');
    expect(await listTemp(data.path)).toEqual([]);
  }
});

describe('a link to another live timeline', () => {
  /** The recorded timeline, and a link `link` to it or to its tenant. */
  async function aliased(what: 'timeline' | 'tenant') {
    const { id, files } = await recordedSnapshot('resident_partial');
    const data = await temporaryDirectory();
    await layTimeline(data.path, id, files);
    const other = 'e'.repeat(32);
    const alias = what === 'timeline' ? timelineId(id.tenantId, other) : timelineId(other, id.timelineId);
    const link = join(data.path, what === 'timeline' ? join(id.tenantId, other) : other);
    await symlink(what === 'timeline' ? id.timelineId : id.tenantId, link);
    const isWhole = async () => (await readLiveTimeline(data.path, id)).size === files.size;
    return { id, alias, path: data.path, link, isWhole, [Symbol.asyncDispose]: () => data[Symbol.asyncDispose]() };
  }

  test('is removed alone when the timeline of its name is deleted', async () => {
    await using data = await aliased('timeline');
    const map = await openMap(data.path);
    expect(await deleteTimeline(map, data.alias, never)).toEqual({ dirExisted: true });
    expect(await data.isWhole()).toBe(true);
    expect(await readdir(join(data.path, data.id.tenantId))).toEqual([data.id.timelineId]);
  });

  test('is removed alone when the tenant of its name is deleted; deleting one of its timelines removes nothing', async () => {
    await using data = await aliased('tenant');
    const map = await openMap(data.path);
    expect(await deleteTimeline(map, data.alias, never)).toEqual({ dirExisted: false });
    expect(await data.isWhole()).toBe(true);
    const outcomes = await deleteTenant(map, data.alias.tenantId, never);
    expect([...outcomes]).toEqual([[data.alias.timelineId, { dirExisted: false }]]);
    expect(await data.isWhole()).toBe(true);
    await expect(readdir(data.link)).rejects.toMatchObject({ code: 'ENOENT' });
  });
});

test('deletes a timeline in place when its tenant is on another disk', async () => {
  await using data = await linked('tenant');
  const map = await openMap(data.path, { files: separateDisks(join(data.path, data.id.tenantId)) });
  expect(await deleteTimeline(map, data.id, never)).toEqual({ dirExisted: true });
  expect(await data.listOther()).toEqual([]);
});

test('refuses to pull into a tenant on another disk, and says why', async () => {
  const snapshot = await recordedSnapshot('resident_partial');
  const { id } = snapshot;
  await using data = await temporaryDirectory();
  await using other = await temporaryDirectory();
  await symlink(other.path, join(data.path, id.tenantId));
  await using donor = await startRecordedDonor(snapshot);
  await using recipient = await openRecipient(data.path, { files: separateDisks(join(data.path, id.tenantId)) });
  await expect(recipient.pull(id, [donor.url])).rejects.toMatchObject({
    reason: 'OtherFileSystem',
    message: expect.stringContaining(
      `cannot be moved to ${recipient.map.directoryOf(id)}, which is on another file system`,
    ) as string,
  });
  expect(await readLiveTimeline(data.path, id)).toEqual(new Map());
  expect(await listTemp(data.path)).toEqual([]);
});

test('deletes a broken link as a timeline; as a tenant it prevents the start', async () => {
  const { id } = await recordedSnapshot('resident_partial');
  await using data = await temporaryDirectory();
  await mkdir(join(data.path, id.tenantId));
  await symlink('not-mounted', join(data.path, id.tenantId, id.timelineId));
  const map = await openMap(data.path);
  expect(map.unloaded).toMatchObject([{ id }]);
  expect([...(await deleteTenant(map, id.tenantId, never))]).toEqual([[id.timelineId, { dirExisted: true }]]);
  expect(await readdir(join(data.path, id.tenantId))).toEqual([]);
  const broken = join(data.path, 'e'.repeat(32));
  await symlink('not-mounted', broken);
  await expect(openMap(data.path)).rejects.toMatchObject({
    reason: 'LinkBroken',
    message: expect.stringContaining(`${broken} is a broken symbolic link`),
  });
});
