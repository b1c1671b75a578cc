import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { type Lsn, lsn } from '../../../src/domain/lsn.ts';
import { byteOfDigest } from '../../../src/safekeeper/http-api/wal-digest.ts';
import { isRecordCut } from '../../../src/safekeeper/wal/cut-record.ts';
import { generateWal } from '../../support/safekeeper/wal-generator.ts';

const SEGMENT = 1 << 20;

test.each([0, 1_000, 8_184, 8_192])(
  'digests show where a record of several segments ends, from offset %i',
  async (offset) => {
    const [wal, startLsn] = [Buffer.alloc(4 * SEGMENT), lsn(BigInt(SEGMENT + offset))];
    const records = [{ kind: 'Data', sizeBytes: 2 * SEGMENT + 16 }] as const;
    let end = startLsn;
    const onRecord = ({ endLsn }: { endLsn: Lsn }) => void (end = endLsn);
    for (const piece of generateWal({ startLsn, segmentSize: SEGMENT, pgVersion: 170_000, records, onRecord }))
      wal.set(piece.bytes, Number(piece.lsn));
    const readByte = async (at: Lsn) =>
      byteOfDigest({
        kind: 'Read',
        sha256: createHash('sha256')
          .update(Uint8Array.of(wal[Number(at)]!))
          .digest('hex'),
      });
    expect(await isRecordCut(readByte, startLsn, end, SEGMENT)).toBe(false);
    expect(await isRecordCut(readByte, startLsn, lsn(end - 8n), SEGMENT)).toBe(true);
    const unreadable = async () => byteOfDigest({ kind: 'Unreadable' });
    expect(await isRecordCut(unreadable, startLsn, lsn(end - 8n), SEGMENT)).toBe(false);
  },
);
