import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { FileSystem } from '../../src/disk/file-system.ts';
import { nodeFileSystem } from '../../src/disk/node-file-system.ts';
import { lsn } from '../../src/domain/lsn.ts';
import { checkStretch } from '../../src/inspect/check-stretch.ts';
import { checkInThisThread } from '../../src/inspect/stretch-threads.ts';
import { allocateWalBuffers } from '../../src/safekeeper/wal/verify-wal.ts';
import { SparseWal } from '../support/safekeeper/sparse-wal.ts';
import { generateWal, SYSTEM_ID, type WalPiece } from '../support/safekeeper/wal-generator.ts';
import { inspect, testDirectory } from '../support/inspect/inspected.ts';

const MIB = 1024 * 1024;
const PG_VERSION = 170_005;

/**
 * A recorded timeline as its safekeeper writes it. The file system writes two more segments whenever the last one is
 * opened, once after each time that the directory was listed.
 */
async function timelineInUse(dataDirectory: string, directory: string, shownCount: number) {
  const names = (await readdir(directory)).filter((name) => /^[0-9A-F]{24}/.test(name)).sort();
  const contents = await Promise.all(names.map((name) => readFile(join(directory, name))));
  const pathOf = (index: number) => join(directory, names[index]?.slice(0, 24) ?? 'none');
  for (const name of names.slice(shownCount - 1)) await rm(join(directory, name));
  let last = shownCount - 1;
  const begin = async () => {
    const content = Buffer.from(contents[last] ?? []);
    await writeFile(`${pathOf(last)}.partial`, content.fill(0, MIB / 2));
  };
  const complete = async () => {
    await writeFile(`${pathOf(last)}.partial`, contents[last] ?? '');
    await rename(`${pathOf(last)}.partial`, pathOf(last));
    last++;
  };
  await begin();
  let mayWrite = false;
  const files: FileSystem = {
    ...nodeFileSystem,
    list: (path) => {
      mayWrite = true;
      return nodeFileSystem.list(path);
    },
    open: async (path, mode) => {
      if (mayWrite && path === `${pathOf(last)}.partial`) {
        mayWrite = false;
        await complete();
        await begin();
        await complete();
        await begin();
      }
      return await nodeFileSystem.open(path, mode);
    },
  };
  return { dataDirectory, files, lastSegment: () => last };
}

test.each([true, false])('segments that are written during an inspection are not missing (deep: %s)', async (deep) => {
  await using data = await testDirectory();
  const change = { snapshot: 'resident_14_segments', change: startOnly } as const;
  const { files, lastSegment } = await timelineInUse(data.path, await data.place(change), 3);
  const { findings, timelines } = await inspect(data.path, { files, deep, checker: checkInThisThread(files) });
  expect(lastSegment()).toBeGreaterThanOrEqual(4);
  expect(findings).toEqual([]);
  expect(timelines[0]?.wal?.segmentCount).toBe(Number(timelines[0]?.wal?.requiredSegmentCount));
});

/** Everything is uncommitted, so that the end is searched from the first record on. */
function startOnly<File extends { readonly localStartLsn: bigint }>(file: File): File {
  return { ...file, commitLsn: file.localStartLsn };
}

test('records that are written while the end is read are not behind it', async () => {
  const startLsn = lsn(BigInt(16 * MIB));
  const records = Array.from({ length: 500 }, () => ({ kind: 'Data', sizeBytes: 200 }) as const);
  const wal = (count: number) => {
    const options = { startLsn, segmentSize: 16 * MIB, pgVersion: PG_VERSION, onRecord: () => undefined };
    const pieces: WalPiece[] = [];
    for (const { lsn: at, bytes } of generateWal({ ...options, records: records.slice(0, count) })) {
      pieces.push({ lsn: at, bytes: Buffer.from(bytes) });
    }
    return new SparseWal(MIB, pieces);
  };
  const [early, late] = [wal(200), wal(500)];
  let isFirst = true;
  const source = {
    open: async (name: string) => {
      const file = await (isFirst ? early : late).open(name);
      if (file !== undefined) isFirst = false;
      return file;
    },
  };
  const server = { walSegmentSize: MIB, pgVersion: PG_VERSION, systemId: SYSTEM_ID };
  const stretch = { ...server, startLsn, insideRecord: false, limitLsn: undefined };
  const checked = await checkStretch(source, stretch, allocateWalBuffers(), new AbortController().signal);
  expect(checked.verified.recordCount).toBe(200);
  expect(checked.recordAfterEndLsn).toBeUndefined();
});
