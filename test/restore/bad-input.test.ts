import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { verdictOf } from '../../src/restore/outcome.ts';
import { startTestAgent } from '../support/agent/test-agent.ts';
import { bundleProgram } from '../support/bundle-program.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';
import { faultyFileSystem, systemError } from '../support/transfer/faulty-file-system.ts';
import {
  directoryOf,
  filesOf,
  OWN_ID,
  place,
  run,
  startPeer,
  temporaryData,
  TENANT,
  TIMELINES,
  walOf,
} from '../support/restore/harness.ts';

const [FIRST = '', SECOND = ''] = TIMELINES;
const PROGRAM = bundleProgram(new URL('../support/restore/killed-restore.ts', import.meta.url));

describe('a restore changes nothing', () => {
  test('in an unreadable directory', async () => {
    using data = temporaryData();
    const files = faultyFileSystem((operation, path) => {
      if (operation === 'list' && path === data.path) throw systemError('EACCES', 'permission denied');
    });
    await expect(run(data.path, [{ url: REFUSING_URL }], { files })).rejects.toMatchObject({
      reason: 'DiskFailed',
      message: 'the data directory cannot be read: EACCES: permission denied',
    });
  });

  test('in a missing directory', async () => {
    using data = temporaryData();
    const path = join(data.path, 'nowhere');
    await expect(run(path, [])).rejects.toMatchObject({ reason: 'DataDirectoryMissing' });
  });

  test('in a directory that a safekeeper or an agent is using', async () => {
    await using agent = await startTestAgent({ id: OWN_ID });
    await expect(run(agent.dataDirectory, [{ url: REFUSING_URL }])).rejects.toMatchObject({
      reason: 'DataDirectoryLocked',
      message: expect.stringContaining(`in use by process ${process.pid}`) as string,
    });
  });

  test('above a data directory, unless --missing is given', async () => {
    using data = temporaryData();
    mkdirSync(join(data.path, 'sk', TENANT), { recursive: true });
    await using first = await startPeer(1, [FIRST]);
    await using second = await startPeer(2, [FIRST]);
    await expect(run(data.path, [first, second])).rejects.toMatchObject({
      reason: 'DirectoryNotEmpty',
      message: expect.stringContaining('it holds sk, which looks like') as string,
    });
    expect(readdirSync(data.path).sort()).toEqual(['safekeeper.pid', 'sk']);
    expect(verdictOf((await run(data.path, [first, second], { mode: 'Missing' })).summary)).toBe('Everything');
  });

  test("in another safekeeper's directory", async () => {
    using data = temporaryData();
    writeFileSync(join(data.path, 'safekeeper.id'), '8');
    await expect(run(data.path, [{ url: REFUSING_URL }])).rejects.toMatchObject({
      reason: 'SafekeeperIdConflict',
    });
  });
});

test('a replica with an incomplete WAL file is replaced, whichever file it is', async () => {
  await using first = await startPeer(1, [FIRST]);
  await using second = await startPeer(2, [FIRST]);
  const files = walOf(first.dataDirectory, FIRST);
  expect([...files.keys()].at(-1)).toMatch(/\.partial$/);
  for (const [index, name] of [...files.keys()].entries()) {
    using data = temporaryData();
    await place(data.path, FIRST);
    const sizeBytes = index % 2 === 0 ? 0 : 512 * 1024;
    truncateSync(join(directoryOf(data.path, FIRST), name), sizeBytes);
    const { outcomes } = await run(data.path, [first, second], { mode: 'Missing' });
    expect(outcomes.get(FIRST)).toMatchObject({ kind: 'Restored' });
    expect(walOf(data.path, FIRST)).toEqual(files);
  }
});

test('a full disk ends the restore with whole timelines only, and the next run continues', async () => {
  using data = temporaryData();
  await using first = await startPeer(1);
  await using second = await startPeer(2);
  const files = faultyFileSystem((operation, path) => {
    if (operation === 'writev' && path.includes(SECOND)) throw systemError('ENOSPC', 'no space left on device');
  });
  const { summary, outcomes } = await run(data.path, [first, second], { files, concurrencyMax: 1 });
  expect(summary.stopped).toEqual({
    reason: 'DiskFull',
    message: 'the timeline cannot be written: ENOSPC: no space left on device',
  });
  expect(summary.restored + summary.untried).toBe(4);
  expect(summary.untried).toBeGreaterThan(0);
  expect(verdictOf(summary)).not.toBe('Everything');
  for (const timelineId of outcomes.keys()) {
    expect(walOf(data.path, timelineId)).toEqual(walOf(first.dataDirectory, timelineId));
  }
  expect(filesOf(data.path, SECOND)).toEqual(new Map());
  expect(readdirSync(join(data.path, 'tmp'))).toEqual([]);
  const next = await run(data.path, [first, second]);
  expect(next.summary).toMatchObject({ kept: summary.restored, restored: summary.untried });
  expect(verdictOf(next.summary)).toBe('Everything');
});

test('a donor that cuts its copy short is asked again, a limited number of times', async () => {
  using data = temporaryData();
  let snapshots = 0;
  const afterSnapshotList = async () => {
    snapshots++;
    throw new Error('broken');
  };
  await using first = await startPeer(1, [FIRST], (file) => file, { afterSnapshotList });
  await using second = await startPeer(2, [FIRST], (file) => file, { afterSnapshotList });
  const { summary, outcomes } = await run(data.path, [first, second], { attemptsMax: 3 });
  expect(outcomes.get(FIRST)).toMatchObject({ kind: 'Failed', reason: 'SnapshotBroken' });
  expect(snapshots).toBe(3);
  expect(verdictOf(summary)).toBe('Nothing');
});

test('a process killed at any step leaves whole timelines only, and the next run continues', async () => {
  await using first = await startPeer(1);
  await using second = await startPeer(2);
  let killed = 0;
  for (const killAt of [1, 9, 19, 30, 45]) {
    using data = temporaryData();
    const args = [PROGRAM, data.path, String(OWN_ID), String(killAt), first.url, second.url];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] });
    const [, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    if (signal === 'SIGKILL') killed++;
    const { summary } = await run(data.path, [first, second]);
    expect(verdictOf(summary), `killed at ${killAt}`).toBe('Everything');
    expect(summary.restored + summary.kept).toBe(TIMELINES.length);
    for (const timelineId of TIMELINES) {
      expect(walOf(data.path, timelineId)).toEqual(walOf(first.dataDirectory, timelineId));
    }
    expect(readdirSync(join(data.path, 'tmp'))).toEqual([]);
  }
  expect(killed).toBeGreaterThan(3);
});

test('a new volume may hold files of an image or a provisioner, which stay', async () => {
  using data = temporaryData();
  mkdirSync(join(data.path, 'logs'));
  for (const name of ['README', 'logs/start.log']) writeFileSync(join(data.path, name), 'theirs');
  await using first = await startPeer(1, [FIRST]);
  await using second = await startPeer(2, [FIRST]);
  expect(verdictOf((await run(data.path, [first, second])).summary)).toBe('Everything');
  expect(readdirSync(data.path)).toEqual(expect.arrayContaining(['README', 'logs', TENANT]));
});
