import { crc32c } from '@node-rs/crc32';
import {
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { exitCodeOf } from '../../src/cli/restore/summary.ts';
import { SEAL_FILE_NAME } from '../../src/disk/data-directory.ts';
import { parseTenantId, parseTimelineId } from '../../src/domain/ids.ts';
import { lsn } from '../../src/domain/lsn.ts';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import { term } from '../../src/domain/term.ts';
import { HttpClient } from '../../src/http/client.ts';
import { restore } from '../../src/restore/restore.ts';
import {
  type Change,
  directoryOf,
  filesOf,
  place,
  restoreOptions,
  run,
  startPeer,
  temporaryData,
  TENANT,
  TIMELINES,
  walOf,
} from '../support/restore/harness.ts';

const [ID = ''] = TIMELINES;
const SEGMENT = '000000010000000000000047';
const CONTROL = 'safekeeper.control';
const plain: Change = (file) => ({
  ...file,
  termHistory: file.termHistory.slice(0, 1),
  membership: NO_MEMBERSHIP,
  peerHorizonLsn: file.commitLsn,
});
/** Elected in a newer term that begins at `offset` of the segment, so it is the only possible donor. */
const leadingFrom =
  (offset: number): Change =>
  (file) => ({
    ...plain(file, ID),
    termHistory: [...file.termHistory.slice(0, 1), { term: term(10n), lsn: lsn(0x4700000n + BigInt(offset)) }],
  });
/** The tail that such a term has replaced was never committed. */
const outvoted: Change = (file) => ({
  ...plain(file, ID),
  commitLsn: file.localStartLsn,
  peerHorizonLsn: file.localStartLsn,
});

function edit(data: string, name: string, change: (bytes: Buffer) => unknown): void {
  const path = join(directoryOf(data, ID), name);
  const bytes = readFileSync(path);
  change(bytes);
  writeFileSync(path, bytes);
}

function flip(data: string, offsets: readonly number[], name = SEGMENT): void {
  for (const at of offsets) edit(data, name, (bytes) => bytes.writeUInt8(bytes.readUInt8(at) ^ 0x10, at));
}

describe('a copy', () => {
  test.each([
    ['a record of the donor', [300_000], []],
    ['a page header of the donor, where no checksum is', [8192 * 20 + 6], []],
    ['both members, in turns', [300_000, 940_000, 980_000], [920_000, 960_000]],
  ])('is sound despite flipped bits in %s', async (_, ofDonor, ofWitness) => {
    using data = temporaryData();
    await using donor = await startPeer(1, [ID], leadingFrom(1_000_000));
    await using witness = await startPeer(2, [ID], outvoted);
    const sound = walOf(donor.dataDirectory, ID);
    flip(donor.dataDirectory, ofDonor);
    flip(witness.dataDirectory, ofWitness);
    const { outcomes } = await run(data.path, [donor, witness], { attemptsMax: 1 });
    expect(outcomes.get(ID)).toMatchObject({ kind: 'Restored', donor: 1n });
    expect(walOf(data.path, ID)).toEqual(sound);
  });

  test.each([
    ['the witness has WAL of another term there', 200_000, []],
    ['the witness has the same damage', 900_000, [300_000]],
  ])('is refused when %s', async (_, termStart, ofWitness) => {
    using data = temporaryData();
    await using donor = await startPeer(1, [ID], leadingFrom(termStart));
    await using witness = await startPeer(2, [ID], outvoted);
    flip(donor.dataDirectory, [300_000]);
    flip(witness.dataDirectory, ofWitness);
    const { outcomes } = await run(data.path, [donor, witness], { attemptsMax: 2 });
    expect(outcomes.get(ID)).toMatchObject({ kind: 'Refused', reason: 'WalDamaged' });
    expect(existsSync(directoryOf(data.path, ID))).toBe(false);
    expect(readdirSync(join(data.path, 'tmp'))).toEqual([]);
  });
});

describe('a start', () => {
  const cut = (name: string) => (data: string) => truncateSync(join(directoryOf(data, ID), name), 0);

  test.each<[string, (data: string) => unknown]>([
    ['an empty control file', cut(CONTROL)],
    ['a garbled control file', (data) => flip(data, [50], CONTROL)],
    ['a missing segment', (data) => rmSync(join(directoryOf(data, ID), SEGMENT))],
    ['an empty segment', cut(SEGMENT)],
    ['a hole', (data) => edit(data, SEGMENT, (bytes) => bytes.fill(0, 0, 100_000))],
    ['a flipped bit', (data) => flip(data, [300_000])],
    [
      'an impossible term history',
      (data) => place(data, ID, (file) => ({ ...leadingFrom(0)(file, ID), term: term(9n) })),
    ],
    [
      'a commit_lsn inside a record',
      (data) => place(data, ID, (file) => ({ ...plain(file, ID), commitLsn: lsn(file.commitLsn - 8n) })),
    ],
    ['a page header that is odd', (data) => flip(data, [8192 * 20 + 6])],
    ['a hollow replica', (data) => place(data, ID, (file) => ({ ...plain(file, ID), commitLsn: lsn(0n) }))],
  ])('repairs %s, and keeps the bad replica in quarantine', async (_, damage) => {
    using data = temporaryData();
    await using first = await startPeer(1, [ID], plain);
    await using second = await startPeer(2, [ID], plain);
    await place(data.path, ID, plain);
    await damage(data.path);
    const before = filesOf(data.path, ID);
    const outcome = (await run(data.path, [first, second])).outcomes.get(ID);
    const [name = ''] = readdirSync(join(data.path, 'quarantine'));
    expect(outcome).toMatchObject({ kind: 'Restored', setAside: join(data.path, 'quarantine', name) });
    expect(walOf(data.path, ID)).toEqual(walOf(first.dataDirectory, ID));
    expect(filesOf(data.path, `../quarantine/${name}`)).toEqual(before);
  });

  test('replaces a requested replica that looks sound, and restores a requested one that is missing', async () => {
    using data = temporaryData();
    await using first = await startPeer(1, TIMELINES.slice(0, 2), plain);
    await using second = await startPeer(2, TIMELINES.slice(0, 2), plain);
    await place(data.path, ID, plain);
    const repair = TIMELINES.slice(0, 2).map((id) => ({
      tenantId: parseTenantId(TENANT)!,
      timelineId: parseTimelineId(id)!,
    }));
    expect((await run(data.path, [first, second], { repair })).summary).toMatchObject({ restored: 2, onDisk: 2 });
    expect(readdirSync(join(data.path, 'quarantine'))).toHaveLength(1);
  });

  test("replaces a replica only once for the same request of the operator, unless the disk's note is unreadable", async () => {
    using data = temporaryData();
    await using first = await startPeer(1, TIMELINES.slice(0, 2), plain);
    await using second = await startPeer(2, TIMELINES.slice(0, 2), plain);
    for (const id of TIMELINES.slice(0, 2)) await place(data.path, id, plain);
    const both = TIMELINES.slice(0, 2).map((id) => ({
      tenantId: parseTenantId(TENANT)!,
      timelineId: parseTimelineId(id)!,
    }));
    const quarantinedAfter = async (repair: typeof both, repairId: string | undefined) => {
      await run(data.path, [first, second], { repair, repairId });
      return readdirSync(join(data.path, 'quarantine')).length;
    };
    expect(await quarantinedAfter(both.slice(0, 1), 'a')).toBe(1);
    expect(await quarantinedAfter(both, 'a')).toBe(2);
    await expect(quarantinedAfter(both, 'a')).rejects.toThrow('the directory has 2 timelines');
    expect(await quarantinedAfter(both, 'b')).toBe(4);
    expect(await quarantinedAfter(both, undefined)).toBe(6);
    writeFileSync(join(data.path, 'safekeeper-operator.repaired'), '{"repairId":"b"');
    expect(await quarantinedAfter(both, 'b')).toBe(8);
  });

  test('without enough witnesses goes ahead, and seals the replica whose control file would crash the safekeeper', async () => {
    using data = temporaryData();
    await using first = await startPeer(1, [ID], plain);
    await using second = await startPeer(2, [], plain);
    await place(data.path, ID, plain);
    const wal = walOf(data.path, ID);
    cut(CONTROL)(data.path);
    const { summary } = await run(data.path, [first, second], { onPartial: 'wait' as const });
    expect(summary).toMatchObject({ starts: 'Unrepaired', lacking: [{ outcome: { reason: 'ReplicaCorrupt' } }] });
    expect(exitCodeOf(summary, 'fail')).toBe(0);
    expect([...filesOf(data.path, ID).keys()]).toEqual([SEAL_FILE_NAME]);
    const [name] = readdirSync(join(data.path, 'quarantine'));
    expect(walOf(data.path, `../quarantine/${name}`)).toEqual(wal);
  });

  test.each<[string, number | undefined, (data: string) => unknown]>([
    ['an odd page header, without --deep', 600_000, (data) => flip(data, [8192 * 20 + 6])],
    [
      'a segment behind a link',
      undefined,
      (data) => {
        renameSync(join(directoryOf(data, ID), SEGMENT), join(data, SEGMENT));
        symlinkSync(join(data, SEGMENT), join(directoryOf(data, ID), SEGMENT));
      },
    ],
  ])('leaves %s alone', async (_, checkTimeoutMs, change) => {
    using data = temporaryData();
    await place(data.path, ID, plain);
    change(data.path);
    await using http = new HttpClient();
    const options = { ...restoreOptions(data.path, [], http), checkTimeoutMs };
    expect(await restore(options, new AbortController().signal)).toMatchObject({ kind: 'NotNeeded' });
  });

  test('leaves the control file of a newer safekeeper alone', async () => {
    using data = temporaryData();
    await place(data.path, ID, plain);
    edit(data.path, CONTROL, (bytes) => {
      bytes.writeUInt32LE(11, 4);
      bytes.writeUInt32LE(crc32c(bytes.subarray(0, -4)), bytes.length - 4);
    });
    await using http = new HttpClient();
    const result = await restore(restoreOptions(data.path, [], http), new AbortController().signal);
    expect(result.kind).toBe('NotNeeded');
  });
});

test('a timeline that Neon has copied from another one may begin in remote storage', async () => {
  using data = temporaryData();
  const copied: Change = (file) => {
    const start = lsn(0x4500028n);
    return {
      ...plain(file, ID),
      timelineStartLsn: start,
      localStartLsn: start,
      remoteConsistentLsn: lsn(0n),
      backupLsn: lsn(0x4700000n),
    };
  };
  await place(data.path, ID, copied);
  rmSync(join(directoryOf(data.path, ID), '000000010000000000000046'));
  await using http = new HttpClient();
  const start = () => restore(restoreOptions(data.path, [], http), new AbortController().signal);
  expect(await start()).toEqual({ kind: 'NotNeeded', timelines: 1 });
  rmSync(join(directoryOf(data.path, ID), SEGMENT));
  expect(await start()).toMatchObject({ summary: { lacking: [{ outcome: { reason: 'ReplicaDamaged' } }] } });
});
