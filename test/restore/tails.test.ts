import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SEAL_FILE_NAME } from '../../src/disk/data-directory.ts';
import type { FileSystem } from '../../src/disk/file-system.ts';
import { nodeFileSystem } from '../../src/disk/node-file-system.ts';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import { term } from '../../src/domain/term.ts';
import { HttpClient } from '../../src/http/client.ts';
import { measureQuarantine } from '../../src/restore/quarantine.ts';
import { restore } from '../../src/restore/restore.ts';
import { readReplica } from '../../src/restore/set-aside.ts';
import {
  type Change,
  directoryOf,
  filesOf,
  place,
  restoreOptions,
  startPeer,
  temporaryData,
  TIMELINES,
} from '../support/restore/harness.ts';

const [ID = ''] = TIMELINES;
const never = new AbortController().signal;
const plain: Change = (file) => ({
  ...file,
  termHistory: file.termHistory.slice(0, 1),
  membership: NO_MEMBERSHIP,
  peerHorizonLsn: file.localStartLsn,
});
/** As after a restart: the control file is minutes older than the WAL. */
const forgetful: Change = (file) => ({ ...plain(file, ID), commitLsn: file.localStartLsn });
/** A compute was elected without that WAL. */
const goneOn: Change = (file) => ({
  ...plain(file, ID),
  termHistory: [...file.termHistory.slice(0, 1), { term: term(10n), lsn: file.localStartLsn }],
});

async function start(data: string, peers: readonly { url: string }[], files = nodeFileSystem) {
  await using http = new HttpClient();
  const urls = peers.map(({ url }) => url);
  return await restore({ ...restoreOptions(data, urls, http), files }, never);
}

function quarantineOf(data: string): string[] {
  const path = join(data, 'quarantine');
  return existsSync(path) ? readdirSync(path) : [];
}

const endingsIn = (data: string) => quarantineOf(data).map((name) => name.split('.').at(-1));

test('a tail that a peer has committed gets no copy', async () => {
  await using peer = await startPeer(1, [ID], plain);
  using data = temporaryData();
  await place(data.path, ID, forgetful);
  await start(data.path, [peer]);
  expect(quarantineOf(data.path)).toEqual([]);
});

test('a tail that a peer contradicts is copied once, byte for byte, and the replica stays', async () => {
  await using peer = await startPeer(1, [ID], goneOn);
  using data = temporaryData();
  await place(data.path, ID, forgetful);
  const before = filesOf(data.path, ID);
  for (let count = 0; count < 2; count++) expect(await start(data.path, [peer])).toMatchObject({ kind: 'NotNeeded' });
  expect([endingsIn(data.path), filesOf(data.path, ID)]).toEqual([['tail'], before]);
  expect(await measureQuarantine(nodeFileSystem, data.path)).toMatchObject({ entries: 1 });

  const [copy, live] = [join(data.path, 'quarantine', quarantineOf(data.path)[0]!), directoryOf(data.path, ID)];
  const [copied, original] = await Promise.all(
    [copy, live].map((each) => readReplica(nodeFileSystem, each, undefined, never)),
  );
  expect(copied).toEqual(original);
  expect(copied!.flushLsn).toBeGreaterThan(copied!.controlFile.commitLsn);
  const name = readdirSync(copy).sort().at(-2)!;
  const source = readdirSync(live).find((each) => each.startsWith(name))!;
  const end = Number(copied!.flushLsn % BigInt(copied!.controlFile.server.walSegmentSize)) || undefined;
  const lastBytes = (path: string) => readFileSync(path).subarray(0, end).subarray(-1_000);
  expect(lastBytes(join(copy, name))).toEqual(lastBytes(join(live, source)));
});

test('without a peer a spare is made, which nobody is told of, and which goes once the tail is committed', async () => {
  using data = temporaryData();
  await place(data.path, ID, forgetful);
  for (let count = 0; count < 2; count++) await start(data.path, []);
  expect([endingsIn(data.path), await measureQuarantine(nodeFileSystem, data.path)]).toEqual([['spare'], undefined]);
  rmSync(directoryOf(data.path, ID), { recursive: true });
  await place(data.path, ID, plain);
  await start(data.path, []);
  expect(quarantineOf(data.path)).toEqual([]);
});

test('a spare stays for good when its replica has been truncated', async () => {
  using data = temporaryData();
  await place(data.path, ID, forgetful);
  await start(data.path, []);
  rmSync(directoryOf(data.path, ID), { recursive: true });
  await place(data.path, ID, goneOn);
  for (let count = 0; count < 2; count++) await start(data.path, []);
  expect(endingsIn(data.path)).toEqual(['tail']);
});

test.each([
  ['is sealed if a peer contradicts it', goneOn, true],
  ['starts as it is otherwise', forgetful, false],
])('a replica whose tail cannot be copied %s', async (_name, change, isSealed) => {
  await using peer = await startPeer(1, [ID], change);
  using data = temporaryData();
  await place(data.path, ID, forgetful);
  const full: FileSystem = Object.assign(Object.create(nodeFileSystem), {
    open: (path: string, mode: never) =>
      path.includes('_temptli')
        ? Promise.reject(Object.assign(new Error('full'), { code: 'ENOSPC' }))
        : nodeFileSystem.open(path, mode),
  });
  await start(data.path, [peer], full);
  expect(existsSync(join(directoryOf(data.path, ID), SEAL_FILE_NAME))).toBe(isSealed);
  expect(quarantineOf(data.path)).toHaveLength(Number(isSealed));
});
