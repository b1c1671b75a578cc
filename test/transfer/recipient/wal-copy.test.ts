import { describe, expect, test } from 'vitest';
import { formatLsn, lsn } from '../../../src/domain/lsn.ts';
import { HttpClient } from '../../../src/http/client.ts';
import {
  CONTROL_FILE_NAME,
  decodeControlFile,
  encodeControlFile,
} from '../../../src/safekeeper/control-file/control-file-codec.ts';
import { PeerClient } from '../../../src/safekeeper/http-api/peer-client.ts';
import { openWalCopy } from '../../../src/transfer/recipient/wal-copy.ts';
import {
  fingerprints,
  layTimeline,
  listTemp,
  never,
  openMap,
  openRecipient,
  readLiveTimeline,
  type RecordedSnapshot,
  recordedSnapshot,
  temporaryDirectory,
} from '../../support/transfer/harness.ts';
import { startWalServing, type WalServiceScript } from '../../support/transfer/wal-service.ts';

/** A donor with a WAL service and a recorded timeline, and an empty recipient. */
async function prepare(name: string, script: WalServiceScript = {}, change = (recorded: RecordedSnapshot) => recorded) {
  const [donorData, data] = [await temporaryDirectory(), await temporaryDirectory()];
  const snapshot = change(await recordedSnapshot(name));
  await layTimeline(donorData.path, snapshot.id, snapshot.files);
  const map = await openMap(donorData.path, { safekeeperId: 1n });
  const donor = await startWalServing(map, snapshot, script);
  const recipient = await openRecipient(data.path);
  const copied = async () => ({
    files: withoutControlFile(await readLiveTimeline(data.path, snapshot.id)),
    expected: withoutControlFile(await readLiveTimeline(donorData.path, snapshot.id)),
  });
  return {
    id: snapshot.id,
    donor,
    recipient,
    copied,
    temp: () => listTemp(data.path),
    [Symbol.asyncDispose]: async () => {
      for (const each of [recipient, donor, data, donorData]) await each[Symbol.asyncDispose]();
    },
  };
}

function withoutControlFile(files: Map<string, Buffer>): Map<string, string> {
  return fingerprints(new Map([...files].filter(([name]) => name !== 'safekeeper.control')));
}

describe('a donor with a WAL service sends only WAL, and the copy has the same files', () => {
  const names = ['resident_partial', 'resident_14_segments', 'gen0_v9', 'flush_lsn_at_segment_boundary'];
  const scripts: WalServiceScript[] = [{}, { isListed: false }, { isCommitted: true }];
  test.each(names.flatMap((name) => scripts.map((script) => [name, script] as const)))(
    '%s, %o',
    async (name, script) => {
      await using setting = await prepare(name, script);
      const { id, donor, recipient } = setting;
      expect(await recipient.pull(id, [donor.url])).toBe(donor.url);
      expect(donor.snapshotsServed()).toBe(0);
      const { files, expected } = await setting.copied();
      expect(files).toEqual(expected);
    },
  );
});

test.each([
  [{}, 0],
  [{ isIpv6: true }, 0],
  [{ isListed: false }, 1],
])('a donor hashes its WAL only when it does not list the connection: %o', async (script, count) => {
  await using setting = await prepare('resident_partial', script);
  const { id, donor, recipient } = setting;
  await recipient.pull(id, [donor.url]);
  expect([donor.digestsServed(), donor.snapshotsServed()]).toEqual([count, 0]);
});

test("what follows the end of the WAL in the donor's last file is left out", async () => {
  await using setting = await prepare('full_segments_no_partial');
  const { id, donor, recipient } = setting;
  await recipient.pull(id, [donor.url]);
  const { files, expected } = await setting.copied();
  expect([files.size, donor.snapshotsServed()]).toEqual([expected.size, 0]);
  expect([...files].slice(0, -1)).toEqual([...expected].slice(0, -1));
});

test('only WAL that is not committed is requested with a term: the stream may end with an error', async () => {
  await using committed = await prepare('resident_partial', { isCommitted: true });
  await committed.recipient.pull(committed.id, [committed.donor.url]);
  expect(committed.donor.commands).toEqual([expect.not.stringContaining('term')]);
  await using other = await prepare('resident_partial');
  await other.recipient.pull(other.id, [other.donor.url]);
  expect(other.donor.commands).toEqual([expect.stringContaining('term')]);
});

test('the token for HTTP is the password of the WAL service', async () => {
  await using setting = await prepare('resident_partial', { password: 'secret' });
  const { id, donor, recipient } = setting;
  await using http = new HttpClient({ token: { current: async () => 'secret', refresh: async () => 'secret' } });
  await recipient.pull(id, [donor.url], { options: { connect: (url) => new PeerClient({ http, url }) } });
  expect([donor.commands.length, donor.snapshotsServed()]).toEqual([1, 0]);
});

test.each<[string, WalServiceScript]>([
  ['refuses', { refuses: true }],
  ['needs a token that we do not have', { password: 'secret' }],
])('a WAL service that %s is replaced by a snapshot at once', async (_, script) => {
  await using setting = await prepare('resident_partial', script);
  await setting.recipient.pull(setting.id, [setting.donor.url]);
  expect(setting.donor.snapshotsServed()).toBe(1);
});

test.each(['unknown', 'known'])(
  'the WAL of an offloaded timeline is not streamed, because the donor would have to download it (%s port)',
  async (port) => {
    await using setting = await prepare('offloaded');
    const { id, donor, recipient } = setting;
    if (port === 'known') recipient.map.walServices.learn(donor.url, donor.walPort);
    await recipient.pull(id, [donor.url]);
    expect([donor.commands, donor.snapshotsServed()]).toEqual([[], 1]);
    expect(recipient.map.get(id).controlFile.eviction.kind).toBe('Offloaded');
    expect(recipient.map.walServices.isUsable(donor.url)).toBe(true);
  },
);

test('a timeline whose WAL is all elsewhere, up to a segment boundary, is copied without the snapshot that would break', async () => {
  const end = '0/4900000';
  await using setting = await prepare('flush_lsn_at_segment_boundary', { isCommitted: true }, (recorded) => {
    const controlFile = decodeControlFile(recorded.files.get(CONTROL_FILE_NAME) ?? Buffer.alloc(0));
    const endLsn = lsn(0x4900000n);
    const moved = { ...controlFile, commitLsn: endLsn, backupLsn: endLsn, remoteConsistentLsn: endLsn };
    const files = new Map([[CONTROL_FILE_NAME, encodeControlFile(moved)]]);
    return { ...recorded, files, status: { ...recorded.status, backup_lsn: end, remote_consistent_lsn: end } };
  });
  const { id, donor, recipient } = setting;
  await recipient.pull(id, [donor.url]);
  expect([donor.commands, donor.snapshotsServed()]).toEqual([[], 0]);
  expect(formatLsn(recipient.map.get(id).flushLsn)).toBe(end);
});

test('a timeline with more segments than safekeepers send in a snapshot is copied all the same', async () => {
  const endLsn = lsn(0x466df60n + 1_500n * 1024n * 1024n);
  await using setting = await prepare('resident_partial', { isCommitted: true }, (recorded) => {
    const controlFile = decodeControlFile(recorded.files.get(CONTROL_FILE_NAME) ?? Buffer.alloc(0));
    const files = new Map([
      ...recorded.files,
      [CONTROL_FILE_NAME, encodeControlFile({ ...controlFile, commitLsn: endLsn })],
    ]);
    return { ...recorded, files, status: { ...recorded.status, flush_lsn: formatLsn(endLsn) } };
  });
  const { id, donor, recipient } = setting;
  await using http = new HttpClient();
  const client = new PeerClient({ http, url: donor.url });
  const answer = await client.timelineStatus(id, never);
  if (answer.kind !== 'Status') throw new Error('the donor has the timeline');
  const { walServices: services, memory, clock } = recipient.map;
  const peer = { host: donor.url, client, status: answer.status };
  const body = await openWalCopy(id, peer, { services, zeros: memory.zeros, rate: undefined, clock }, never);
  expect(body).toBeDefined();
  body?.destroy();
});

test('a leader that is elected while the first WAL is on its way may replace it: the copy is a snapshot', async () => {
  await using setting = await prepare('resident_partial', { isElectedAtStart: true });
  const { id, donor, recipient } = setting;
  await recipient.pull(id, [donor.url]);
  expect([donor.commands.length, donor.snapshotsServed()]).toEqual([1, 1]);
});

describe('nothing is installed', () => {
  test("when the address has another safekeeper's WAL; the next copy is a snapshot", async () => {
    const change = (bytes: Buffer) => void bytes.writeUInt8(bytes.readUInt8(bytes.length - 1) ^ 1, bytes.length - 1);
    await using setting = await prepare('resident_partial', { isListed: false, change });
    const { id, donor, recipient } = setting;
    await expect(recipient.pull(id, [donor.url])).rejects.toThrow("sends WAL that differs from the donor's");
    expect([(await setting.copied()).files.size, await setting.temp()]).toEqual([0, []]);
    await recipient.pull(id, [donor.url]);
    expect(donor.snapshotsServed()).toBe(1);
  });

  test('when the term changes during the copy, because a new leader may replace WAL; the service is used again', async () => {
    await using setting = await prepare('resident_14_segments', { termAtEnd: 2n ** 40n, isCommitted: true });
    const { id, donor, recipient } = setting;
    await expect(recipient.pull(id, [donor.url])).rejects.toThrow('the term of the donor changed');
    expect([(await setting.copied()).files.size, await setting.temp()]).toEqual([0, []]);
    await recipient.pull(id, [donor.url]);
    expect([donor.commands.length, donor.snapshotsServed()]).toEqual([2, 0]);
  });

  test('when the pull is cancelled; the service is used again', async () => {
    await using setting = await prepare('resident_14_segments', { isSilentAtEnd: true });
    const { id, donor, recipient } = setting;
    const cancel = new AbortController();
    const rate = { count: () => cancel.abort(new Error('cancelled')), wait: async () => undefined };
    await expect(recipient.pull(id, [donor.url], { signal: cancel.signal, options: { rate } })).rejects.toThrow(
      'cancelled',
    );
    expect([(await setting.copied()).files.size, await setting.temp()]).toEqual([0, []]);
    expect(recipient.map.walServices.isUsable(donor.url)).toBe(true);
  });

  test('when the WAL service falls silent; the next copy is a snapshot', async () => {
    await using setting = await prepare('resident_14_segments', { isSilentAtEnd: true });
    const { id, donor, recipient } = setting;
    await expect(recipient.pull(id, [donor.url], { options: { stallTimeoutMs: 300 } })).rejects.toThrow('nothing for');
    expect([(await setting.copied()).files.size, await setting.temp()]).toEqual([0, []]);
    await recipient.pull(id, [donor.url]);
    expect(donor.snapshotsServed()).toBe(1);
  });
});
