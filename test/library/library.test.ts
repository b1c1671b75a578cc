import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  decodeControlFile,
  encodeControlFile,
  findWalEnd,
  formatLsn,
  planRecovery,
  readSnapshot,
  Safekeeper,
  type TimelineAnswer,
} from '../../src/library/library.ts';
import { placeTimeline, safekeeperId, startTestAgent, TENANT } from '../support/agent/test-agent.ts';
import { readGzipFixture } from '../support/fixtures.ts';

const TIMELINE = '2'.repeat(32);
const SNAPSHOT = 'resident_partial';
const archive = readGzipFixture('snapshots', `${SNAPSHOT}.tar.gz`);

async function* pieces(bytes: Uint8Array) {
  for (let at = 0; at < bytes.length; at += 100_000) yield bytes.subarray(at, at + 100_000);
}

test('a snapshot and the files in it end at the same position', async () => {
  const { controlFile, flushLsn, segments } = await readSnapshot(pieces(archive));
  expect(decodeControlFile(encodeControlFile(controlFile))).toEqual(controlFile);
  expect(segments.length).toBeGreaterThan(0);
  const directory = mkdtempSync(join(tmpdir(), 'library-'));
  try {
    const { tenantId, timelineId } = await placeTimeline(directory, { snapshot: SNAPSHOT });
    expect(formatLsn(await findWalEnd(join(directory, tenantId, timelineId), controlFile))).toBe(formatLsn(flushLsn));
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test('a snapshot that was cut is refused', async () => {
  const cut = readSnapshot(pieces(archive.subarray(0, archive.length / 2)));
  await expect(cut).rejects.toMatchObject({ reason: 'InvalidSnapshot' });
});

test('plans go by what the safekeepers say, and by how long they have said it', async () => {
  const prepare = async (dataDirectory: string) => {
    await placeTimeline(dataDirectory, { snapshot: SNAPSHOT, tenantId: TENANT, timelineId: TIMELINE });
  };
  await using agent = await startTestAgent({ prepare });
  const safekeeper = new Safekeeper({ url: agent.url });
  const timelines = [];
  for await (const timeline of safekeeper.timelines()) timelines.push(timeline);
  expect(timelines).toEqual([{ tenantId: TENANT, timelineId: TIMELINE }]);
  const there = await safekeeper.timeline(timelines[0]!);
  await safekeeper.close();

  const lost: TimelineAnswer = { kind: 'NotFound' };
  const plan = (third: TimelineAnswer, second = there, unchangedForMs = 60_000) =>
    planRecovery({
      answers: new Map([there, second, third].map((each, at) => [safekeeperId(at + 1), each])),
      unchangedForMs,
    });
  expect(plan(there)).toMatchObject({ decision: 'Settled', recipient: undefined });
  expect(plan(lost, there, 1_000)).toMatchObject({ decision: 'Wait', reason: 'GracePeriod' });
  expect(plan(lost)).toMatchObject({ decision: 'Restore', recipient: 3n, donor: 1n });
  expect(plan(lost, lost)).toMatchObject({ decision: 'Blocked', reason: 'QuorumLost' });
  expect(plan(lost).replicas.map(({ state }) => state)).toEqual(['Present', 'Present', 'Lost']);
});

test.each(['safekeeper-1:7676', 'ftp://safekeeper-1', 'http://user:secret@safekeeper-1'])('%s is no address', (url) => {
  expect(() => new Safekeeper({ url })).toThrow(/^url must be like http:\/\/safekeeper-1:7676/);
});
