import { expect, test } from 'vitest';
import { lsn } from '../../src/domain/lsn.ts';
import type { ReplicaStatus } from '../../src/domain/observation.ts';
import {
  type ComparedMember,
  compareSegment,
  type RecordVerdict,
  sharedSegments,
} from '../../src/recovery/compare-wal.ts';
import { safekeeperId } from '../support/agent/test-agent.ts';
import { never, timelineId } from '../support/transfer/harness.ts';

const TIMELINE = timelineId('1'.repeat(32), '2'.repeat(32));

function member(id: number, sha256: string, verdict: string, change: Partial<ReplicaStatus> = {}): ComparedMember {
  const positions = { timelineStartLsn: 0x100028n, horizonLsn: 0x280000n, commitLsn: 0x380000n, flushLsn: 0x390000n };
  return {
    id: safekeeperId(id),
    status: { ...positions, walSegmentSize: 0x100000, ...change } as ReplicaStatus,
    client: { walDigest: async () => ({ kind: 'Read', sha256 }) },
    checkRecords: async () => verdict as RecordVerdict,
  };
}

async function suspectsAmong(members: readonly ComparedMember[]): Promise<number[]> {
  return (await compareSegment(TIMELINE, members, sharedSegments(members)[0]!, never)).suspects.map(Number);
}

test('the comparison begins where a copy does, and ends with what all have committed', () => {
  const members = [member(1, 'a', 'Sound'), member(2, 'a', 'Sound', { commitLsn: lsn(0x340000n) })];
  expect(sharedSegments(members)).toMatchObject([
    { from: 0x200000n, until: 0x300000n },
    { from: 0x300000n, until: 0x340000n },
  ]);
});

test.each([
  ['a:Damaged a:Damaged b:Sound', [1, 2]],
  ['a:Unknown a:Damaged b:Unknown', [1, 2]],
  ['a:Unknown a:Sound b:Odd', [3]],
  ['a:Unknown b:Unknown a:Unknown', [2]],
  ['a:Unknown b:Unknown', [1, 2]],
  ['a:Damaged b:Damaged', [1, 2]],
  ['a:Sound b:Sound', []],
])('checksums decide before a majority: of %s the suspects are %j', async (text, expected) => {
  const members = text.split(' ').map((word, index) => member(index + 1, word.slice(0, 1), word.slice(2)));
  expect(await suspectsAmong(members)).toEqual(expected);
});

test('a member is not blamed for what it reads from remote storage', async () => {
  const members = [member(1, 'a', 'Sound'), member(2, 'b', 'Damaged', { horizonLsn: lsn(0x300000n) })];
  expect(await suspectsAmong(members)).toEqual([]);
});
