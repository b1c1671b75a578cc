import { expect, test } from 'vitest';
import { lsn } from '../../../src/domain/lsn.ts';
import { encodeEmptyRecord } from '../../../src/safekeeper/wal/empty-record.ts';
import { WalAudit } from '../../../src/safekeeper/wal/wal-audit.ts';
import { WAL_PAGE_BYTES, walPageMagic } from '../../../src/safekeeper/wal/wal-page.ts';
import { WalScanner } from '../../../src/safekeeper/wal/wal-scanner.ts';

const SEGMENT = 16 << 20;
const SYSTEM_ID = 7_400_000_000_000_000_001n;
const MAGIC = walPageMagic(170_000)!;

test.each([
  ['within a page', SEGMENT + 400, 24],
  ['up to the end of a page', SEGMENT + WAL_PAGE_BYTES - 24, 24],
  ['across two pages', SEGMENT + WAL_PAGE_BYTES - 8, 48],
  ['at the start of a page', SEGMENT + WAL_PAGE_BYTES, 48],
  ['across two segments', 2 * SEGMENT - 16, 64],
  ['at the start of a segment', 2 * SEGMENT, 64],
])('an empty record %s is valid WAL', (_where, at, sizeBytes) => {
  const start = lsn(BigInt(at));
  const wal = encodeEmptyRecord(start, MAGIC, SEGMENT);
  const from = at % WAL_PAGE_BYTES;
  const bytes = new Uint8Array(2 * WAL_PAGE_BYTES);
  bytes.set(wal, from);
  // The rescue writes the record before a compute has told the new replica its system id.
  const audit = new WalAudit(SYSTEM_ID, 1);
  const scanner = new WalScanner(start, MAGIC, { audit });
  scanner.scan({ bytes, address: lsn(BigInt(at - from)), from, to: bytes.length });
  expect([wal.length, scanner.endLsn]).toEqual([sizeBytes, BigInt(at + sizeBytes)]);
  expect(audit.oddities).toEqual([]);
});
