import { describe, expect, test } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { openInDirectory } from '../../../src/disk/directory-reads.ts';
import { type Lsn, lsn } from '../../../src/domain/lsn.ts';
import { term } from '../../../src/domain/term.ts';
import { HttpClient } from '../../../src/http/client.ts';
import { checkSegment, recordRange } from '../../../src/safekeeper/control-file/check-records.ts';
import type { ControlFile } from '../../../src/safekeeper/control-file/control-file.ts';
import { CONTROL_FILE_NAME } from '../../../src/safekeeper/control-file/control-file-codec.ts';
import { parseTimelineStatus } from '../../../src/safekeeper/http-api/api.ts';
import { PeerClient } from '../../../src/safekeeper/http-api/peer-client.ts';
import { type CommittedPrefix, copyCommitted } from '../../../src/transfer/recipient/committed-prefix.ts';
import { pullFrom } from '../../../src/transfer/recipient/pull.ts';
import { firstSegment } from '../../../src/transfer/stream/archive-members.ts';
import type { TimelineMap } from '../../../src/transfer/timelines/timeline-map.ts';
import { TransferRegistry } from '../../../src/transfer/transfer-progress.ts';
import {
  fingerprints,
  layTimeline,
  listTemp,
  never,
  openMap,
  readLiveTimeline,
  recordedSnapshot,
  statusText,
  temporaryDirectory,
} from '../../support/transfer/harness.ts';
import { startWalServing, type WalServiceScript } from '../../support/transfer/wal-service.ts';

/** Donors of one recorded timeline, each as it is at one step, and an empty recipient. */
async function prepare(name = 'resident_14_segments') {
  const [donorData, data] = [await temporaryDirectory(), await temporaryDirectory()];
  const snapshot = await recordedSnapshot(name);
  const { id } = snapshot;
  await layTimeline(donorData.path, id, snapshot.files);
  const [source, map] = [await openMap(donorData.path, { safekeeperId: 1n }), await openMap(data.path)];
  const http = new HttpClient();
  const options = { transfers: new TransferRegistry(systemClock), stallTimeoutMs: 5_000, witnesses: [] };
  const peerAt = (url: string) => ({ host: url, client: new PeerClient({ http, url }) });
  const walIn = async (path: string) =>
    fingerprints(new Map([...(await readLiveTimeline(path, id))].filter(([file]) => file !== CONTROL_FILE_NAME)));
  return {
    controlFile: source.get(id).controlFile,
    flushLsn: source.get(id).flushLsn,
    boundaries: await recordBoundaries(source, id),
    copyAhead: async (commitLsn: Lsn, script: WalServiceScript = {}) => {
      await using donor = await startWalServing(source, snapshot, { ...script, stored: { commitLsn } });
      return await copyCommitted(map, peerAt(donor.url), id, options, never);
    },
    /** Returns the positions from which WAL was requested. */
    pull: async (prefix: CommittedPrefix | undefined, script: WalServiceScript = {}) => {
      await using donor = await startWalServing(source, snapshot, { isCommitted: true, ...script });
      const recorded = parseTimelineStatus(statusText(snapshot.status, {}));
      const status = { ...recorded, commitLsn: recorded.flushLsn, ...script.stored };
      const promise = {
        ...status,
        id,
        donor: donor.url,
        recipient: map.safekeeperId,
        remoteStorage: undefined,
        termFloor: status.term,
        membership: undefined,
      };
      const rule = { generation: undefined, ignore: false };
      await pullFrom(map, { ...peerAt(donor.url), status }, promise, rule, { ...options, prefix }, never);
      return donor.commands.map((command) => BigInt(`0x${/PHYSICAL 0\/(\w+)/.exec(command)?.[1]}`));
    },
    copied: () => walIn(data.path),
    original: () => walIn(donorData.path),
    temp: () => listTemp(data.path),
    [Symbol.asyncDispose]: async () => {
      for (const each of [http, data, donorData]) await each[Symbol.asyncDispose]();
    },
  };
}

/** For each segment the end of the last record that begins in it. */
async function recordBoundaries(map: TimelineMap, id: Parameters<TimelineMap['get']>[0]): Promise<Lsn[]> {
  const { controlFile, flushLsn, directory } = map.get(id);
  const ends: Lsn[] = [];
  for (let rest = recordRange(controlFile, firstSegment(controlFile)!, flushLsn); rest.startLsn < flushLsn;) {
    ({ rest } = await checkSegment(openInDirectory(map.files, directory), rest, [Buffer.alloc(2 ** 20)], never));
    ends.push(rest.startLsn);
  }
  return ends;
}

describe('committed WAL that was copied ahead', () => {
  test.each([
    ['resident_14_segments', 0],
    ['resident_14_segments', -2],
    ['resident_14_segments', -1],
    ['flush_lsn_at_segment_boundary', 0],
    ['flush_lsn_at_segment_boundary', -1],
  ])('of %s, up to boundary %i, gets only the rest, and has the files of the donor', async (name, at) => {
    await using setting = await prepare(name);
    const commitLsn = setting.boundaries.at(at)!;
    const prefix = await setting.copyAhead(commitLsn);
    expect(await setting.copied()).toEqual(new Map());
    expect(await setting.pull(prefix)).toEqual(commitLsn < setting.flushLsn ? [commitLsn] : []);
    expect(await setting.copied()).toEqual(await setting.original());
    expect([prefix?.sizeBytes, await setting.temp()]).toEqual([0, []]);
  });

  test('loses the segments that the donor no longer needs', async () => {
    await using setting = await prepare();
    const [, horizon, , commitLsn] = setting.boundaries as [Lsn, Lsn, Lsn, Lsn];
    const stored = { backupLsn: horizon, remoteConsistentLsn: horizon };
    expect(await setting.pull(await setting.copyAhead(commitLsn), { stored })).toEqual([commitLsn]);
    expect([...(await setting.copied())]).toEqual([...(await setting.original())].slice(2));
  });

  test.each<[string, (file: ControlFile, commitLsn: Lsn) => Partial<ControlFile>]>([
    [
      'another leader has written its end',
      ({ term: before, termHistory }, commitLsn) => {
        const next = term(before + 1n);
        return { term: next, termHistory: [...termHistory, { term: next, lsn: lsn(commitLsn - 8n) }] };
      },
    ],
    [
      'the donor needs none of it',
      ({ server }, commitLsn) => {
        const horizon = lsn(commitLsn + BigInt(server.walSegmentSize));
        return { backupLsn: horizon, remoteConsistentLsn: horizon };
      },
    ],
  ])('is dropped when %s', async (_, change) => {
    await using setting = await prepare();
    const commitLsn = setting.boundaries[3]!;
    const prefix = await setting.copyAhead(commitLsn);
    const requested = await setting.pull(prefix, { stored: change(setting.controlFile, commitLsn) });
    expect(requested.map((from) => from % BigInt(setting.controlFile.server.walSegmentSize))).toEqual([0n]);
    expect([prefix?.sizeBytes, await setting.temp()]).toEqual([0, []]);
  });

  test('is kept when a leader is elected while it is copied', async () => {
    await using setting = await prepare();
    const commitLsn = setting.boundaries[3]!;
    expect(await setting.pull(await setting.copyAhead(commitLsn, { termAtEnd: 1_000n }))).toEqual([commitLsn]);
    expect(await setting.copied()).toEqual(await setting.original());
  });

  test('is not installed when the term changes during the rest, and serves the next attempt', async () => {
    await using setting = await prepare();
    const commitLsn = setting.boundaries[3]!;
    const prefix = await setting.copyAhead(commitLsn);
    await expect(setting.pull(prefix, { termAtEnd: 1_000n })).rejects.toThrow('the term of the donor changed');
    expect(await setting.copied()).toEqual(new Map());
    expect(await setting.pull(prefix)).toEqual([commitLsn]);
    expect(await setting.copied()).toEqual(await setting.original());
  });

  test('is not installed with a damaged record in the rest', async () => {
    await using setting = await prepare();
    const prefix = await setting.copyAhead(setting.boundaries[3]!);
    await expect(setting.pull(prefix, { damagedAt: setting.boundaries[5]! + 64n })).rejects.toMatchObject({
      reason: 'WalDamaged',
    });
    expect([await setting.copied(), await setting.temp()]).toEqual([new Map(), []]);
  });

  test('leaves nothing behind when it is damaged, not offered or not used', async () => {
    await using setting = await prepare();
    const commitLsn = setting.boundaries[3]!;
    await expect(setting.copyAhead(commitLsn, { damagedAt: setting.boundaries[1]! + 64n })).rejects.toMatchObject({
      reason: 'WalDamaged',
    });
    expect(await setting.copyAhead(commitLsn, { refuses: true })).toBeUndefined();
    await (await setting.copyAhead(commitLsn))?.[Symbol.asyncDispose]();
    expect(await setting.temp()).toEqual([]);
  });
});
