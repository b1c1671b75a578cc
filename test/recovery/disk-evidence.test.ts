import { createHash } from 'node:crypto';
import { closeSync, openSync, renameSync, rmSync, truncateSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parseTenantId, parseTimelineId, type TenantTimelineId } from '../../src/domain/ids.ts';
import { lsn } from '../../src/domain/lsn.ts';
import { HttpClient } from '../../src/http/client.ts';
import { readDisk, readSomeOfDisk } from '../../src/recovery/disk-evidence.ts';
import { SafekeeperClient } from '../../src/safekeeper/http-api/client.ts';
import type { WalPlacement } from '../../src/safekeeper/http-api/debug-dump.ts';
import type { WalDigest, WalRange } from '../../src/safekeeper/http-api/wal-digest.ts';
import { placeTimeline, startTestAgent, TENANT, type TestAgent } from '../support/agent/test-agent.ts';

const never = new AbortController().signal;
const SEGMENT_BYTES = 1024 * 1024;

function timelineOf(digits: string): TenantTimelineId {
  return { tenantId: parseTenantId(TENANT)!, timelineId: parseTimelineId(digits.padStart(32, '0'))! };
}

describe('WAL written by safekeepers', () => {
  const SNAPSHOTS = [
    'resident_partial',
    'resident_14_segments',
    'full_segments_no_partial',
    'flush_lsn_at_segment_boundary',
    'gen0_v9',
    'offloaded',
    'uninitialized',
    'compute_created_greeting_only',
  ] as const;
  let agent: TestAgent;
  const http = new HttpClient();

  beforeAll(async () => {
    const prepare = async (directory: string) => {
      for (const [index, snapshot] of SNAPSHOTS.entries()) {
        const { timelineId } = timelineOf(String(index + 1));
        await placeTimeline(directory, { snapshot, timelineId });
      }
      for (const digits of ['a1', 'a2', 'a3', 'a4', 'a5']) {
        await placeTimeline(directory, { snapshot: 'resident_14_segments', timelineId: timelineOf(digits).timelineId });
      }
    };
    agent = await startTestAgent({ prepare });
  });

  afterAll(async () => {
    await http[Symbol.asyncDispose]();
    await agent[Symbol.asyncDispose]();
  });

  const evidenceOf = (digits: string) => {
    return readDisk(new SafekeeperClient({ http, url: agent.url }), timelineOf(digits), never);
  };
  const fileOf = (digits: string, name: string) => join(agent.directoryOf(timelineOf(digits).timelineId), name);

  test.each([
    ['resident_partial', 'Complete'],
    ['resident_14_segments', 'Complete'],
    ['full_segments_no_partial', 'Complete'],
    ['flush_lsn_at_segment_boundary', 'Complete'],
    ['gen0_v9', 'Complete'],
    ['offloaded', 'NotApplicable'],
    ['uninitialized', 'NotApplicable'],
    ['compute_created_greeting_only', 'NotApplicable'],
  ] as const)('%s: %s', async (snapshot, kind) => {
    expect(await evidenceOf(String(SNAPSHOTS.indexOf(snapshot) + 1))).toEqual({ kind });
  });

  test('lacks a segment in the middle', async () => {
    rmSync(fileOf('a1', '00000001000000000000004C'));
    expect(await evidenceOf('a1')).toEqual({ kind: 'Missing', segments: ['00000001000000000000004C'] });
  });

  test('lacks the end of a segment that was cut', async () => {
    truncateSync(fileOf('a2', '00000001000000000000004C'), SEGMENT_BYTES - 1);
    expect(await evidenceOf('a2')).toEqual({ kind: 'Missing', segments: ['00000001000000000000004C'] });
  });

  test('lacks the last segment, which is still being written', async () => {
    rmSync(fileOf('a3', '000000010000000000000053.partial'));
    expect(await evidenceOf('a3')).toEqual({ kind: 'Missing', segments: ['000000010000000000000053'] });
  });

  test('is empty up to the continuation in a file that was created again', async () => {
    const path = fileOf('a4', '000000010000000000000053.partial');
    const file = openSync(path, 'r+');
    writeSync(file, Buffer.alloc(0x9_0000), 0, 0x9_0000, 0);
    closeSync(file);
    expect(await evidenceOf('a4')).toEqual({ kind: 'Missing', segments: ['000000010000000000000053'] });
  });

  test('has a segment that was just completed under its new name', async () => {
    renameSync(fileOf('a5', '000000010000000000000053.partial'), fileOf('a5', '000000010000000000000053'));
    expect(await evidenceOf('a5')).toEqual({ kind: 'Complete' });
  });
});

describe('the requested ranges', () => {
  /** Segments 1 to 3, of which different ones are unreadable at each call. */
  async function lookAt(
    placements: readonly Partial<WalPlacement>[],
    digest: (range: WalRange, look: number) => WalDigest,
    bringsBack = false,
    turn?: number,
  ) {
    const ranges: WalRange[] = [];
    let look = 0;
    const client = {
      walPlacement: async () => ({
        isOffloaded: false,
        timelineStartLsn: lsn(BigInt(SEGMENT_BYTES)),
        localStartLsn: lsn(BigInt(SEGMENT_BYTES)),
        backupLsn: lsn(BigInt(SEGMENT_BYTES)),
        removedBeforeLsn: lsn(BigInt(SEGMENT_BYTES)),
        flushLsn: lsn(BigInt(3.5 * SEGMENT_BYTES)),
        walSegmentSize: SEGMENT_BYTES,
        ...placements[look++],
      }),
      walDigest: async (_: TenantTimelineId, range: WalRange) => {
        ranges.push(range);
        return digest(range, look);
      },
    };
    const evidence =
      turn === undefined
        ? await readDisk(client, timelineOf('1'), never, bringsBack)
        : await readSomeOfDisk(client, timelineOf('1'), turn, never);
    return { evidence, ranges, looks: look };
  }
  const read: WalDigest = { kind: 'Read', sha256: 'a'.repeat(64) };

  test('have a few kilobytes, however much WAL there is', async () => {
    const { evidence, ranges, looks } = await lookAt([], () => read);
    expect([evidence.kind, ranges.length, looks]).toEqual(['Complete', 6, 1]);
    expect(ranges.reduce((sum, { from, until }) => sum + Number(until - from), 0)).toBeLessThan(20_000);
  });

  test('show a lost end also of a timeline that is too long for a snapshot', async () => {
    const flushLsn = lsn(BigInt(5_000.5 * SEGMENT_BYTES));
    const isLost = ({ until }: WalRange) => until > 5_000 * SEGMENT_BYTES;
    const { evidence, ranges } = await lookAt([{ flushLsn }, { flushLsn }], (range) =>
      isLost(range) ? { kind: 'Unreadable' } : read,
    );
    expect(evidence).toEqual({ kind: 'Missing', segments: ['000000010000000100000388'] });
    // The second time only of the last segment.
    expect(ranges.length).toBe(2_000 + 2);
  });

  test('are in the end all of a long timeline, some in each turn, and always the last one', async () => {
    const flushLsn = lsn(BigInt(1_000.5 * SEGMENT_BYTES));
    const lookInTurn = async (turn: number) => (await lookAt([{ flushLsn }], () => read, false, turn)).ranges;
    const segmentsOf = (ranges: readonly WalRange[]) =>
      new Set(ranges.map(({ from }) => Number(from) >> Math.log2(SEGMENT_BYTES)));
    const turns: WalRange[][] = [];
    for (let turn = 7; turn < 27; turn++) turns.push(await lookInTurn(turn));
    expect(Math.max(...turns.map(({ length }) => length))).toBeLessThan(105);
    expect(turns.every((ranges) => segmentsOf(ranges).has(1_000))).toBe(true);
    expect(segmentsOf(turns.flat()).size).toBe(1_000);
  });

  test('are none of WAL that an older safekeeper has removed without an upload', async () => {
    const removedBeforeLsn = lsn(BigInt(3 * SEGMENT_BYTES));
    const { evidence, ranges } = await lookAt([{ removedBeforeLsn }], () => read);
    expect([evidence.kind, ranges.every(({ from }) => from >= removedBeforeLsn)]).toEqual(['Complete', true]);
  });

  test('are one range of a small timeline, without uploaded WAL', async () => {
    const backupLsn = lsn(BigInt(3 * SEGMENT_BYTES));
    const flushLsn = lsn(backupLsn + 0x30n);
    expect((await lookAt([{ backupLsn, flushLsn }], () => read)).ranges).toMatchObject([
      { from: backupLsn, until: flushLsn },
    ]);
  });

  test('are none for an offloaded timeline, because reading would bring it back', async () => {
    const { evidence, ranges } = await lookAt([{ isOffloaded: true }], () => read);
    expect([evidence, ranges]).toEqual([{ kind: 'NotApplicable' }, []]);
  });

  test('are the last page of an offloaded timeline that may be brought back', async () => {
    const offloaded = { isOffloaded: true, uploadedPartial: 'last_sk1.partial' };
    const [from, until] = [lsn(BigInt(3.5 * SEGMENT_BYTES - 8192)), lsn(BigInt(3.5 * SEGMENT_BYTES))];
    const whole = await lookAt([offloaded], () => read, true);
    expect(whole).toEqual({ evidence: { kind: 'NotApplicable' }, ranges: [{ from, until }], looks: 1 });
    const { evidence } = await lookAt([offloaded], () => ({ kind: 'Unreadable' }), true);
    expect(evidence).toEqual({ kind: 'Missing', segments: ['last_sk1.partial'], isOffloaded: true });
  });

  test('are the usual ones when the timeline is not offloaded', async () => {
    expect((await lookAt([], () => read, true)).evidence).toEqual({ kind: 'Complete' });
  });

  test('are no more when the first request is not supported', async () => {
    const { evidence, ranges } = await lookAt([], () => ({ kind: 'NotOffered' }));
    expect([evidence, ranges.length]).toEqual([{ kind: 'NotApplicable' }, 1]);
  });

  test('are requested once more when WAL is missing, because it may have been uploaded and removed meanwhile', async () => {
    const later = { backupLsn: lsn(BigInt(2 * SEGMENT_BYTES)) };
    const { evidence, looks } = await lookAt([{}, later], ({ from }, look) =>
      look === 1 && from < SEGMENT_BYTES + 1 ? { kind: 'Unreadable' } : read,
    );
    expect([evidence, looks]).toEqual([{ kind: 'Complete' }, 2]);
  });

  test('may end in zeros after a switch of segments', async () => {
    const zeros = ({ from, until }: WalRange): WalDigest => {
      const bytes = Buffer.alloc(Number(until - from));
      return { kind: 'Read', sha256: createHash('sha256').update(bytes).digest('hex') };
    };
    const switched = { flushLsn: lsn(BigInt(3 * SEGMENT_BYTES)) };
    const isTail = ({ from }: WalRange) => from > 2.5 * SEGMENT_BYTES;
    const { evidence } = await lookAt([switched], (range) => (isTail(range) ? zeros(range) : read));
    expect(evidence).toEqual({ kind: 'Complete' });
    const notSwitched = await lookAt([], (range) => (isTail(range) ? zeros(range) : read));
    expect(notSwitched.evidence).toEqual({
      kind: 'Missing',
      segments: ['000000010000000000000003'],
    });
  });
});
