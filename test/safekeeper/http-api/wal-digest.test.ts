import { expect, test } from 'vitest';
import { lsn } from '../../../src/domain/lsn.ts';
import { parseWalDigest, walDigestQuery } from '../../../src/safekeeper/http-api/wal-digest.ts';
import { bodyOf, readExchange } from '../../support/safekeeper/http-fixtures.ts';

function digestOf(name: string) {
  const exchange = readExchange('status', name);
  return parseWalDigest({ status: exchange.response.status ?? 0, headers: {}, text: bodyOf(exchange) });
}

test('a readable range has a digest, wherever it was read from', () => {
  const sha256 = '45d8550f3c1c3ba8f0cce573e286c53a7a983e94603b20145714b8b00cd19e7a';
  expect(digestOf('digest_ok')).toEqual({ kind: 'Read', sha256 });
  expect(digestOf('digest_removed_wal')).toEqual({ kind: 'Read', sha256 });
});

test('WAL that is neither on the disk nor in remote storage is unreadable', () => {
  expect(digestOf('digest_beyond_end')).toEqual({ kind: 'Unreadable' });
});

test('remote storage that fails has not said that it lacks the WAL', () => {
  const msg =
    'Failed to open WAL segment download stream for remote path RemotePath("a/b"): Failed to download a remote file';
  const digest = parseWalDigest({ status: 500, headers: {}, text: JSON.stringify({ msg }) });
  expect(digest).toEqual({ kind: 'Unreadable', isStorageFailing: true });
});

test.each([
  'WAL segment is not found',
  'early eof',
  'Input/output error (os error 5)',
  "timeline is offloaded, can't get a guard",
])('so it is with "%s"', (msg) => {
  expect(parseWalDigest({ status: 500, headers: {}, text: JSON.stringify({ msg }) })).toEqual({ kind: 'Unreadable' });
});

test.each(['digest_before_start', 'digest_missing_param', 'digest_unknown'])('%s says nothing', (name) => {
  expect(digestOf(name)).toBeUndefined();
});

test.each([
  [500, '{"msg":"timeout while acquiring WalResidentTimeline guard"}'],
  [503, '{"msg":"WAL segment is not found"}'],
  [502, '<html>'],
])('%i %s says nothing', (status, text) => expect(parseWalDigest({ status, headers: {}, text })).toBeUndefined());

test('the query has positions in the form of safekeepers', () => {
  expect(walDigestQuery({ from: lsn(0x1_0466_df60n), until: lsn(0x1_0480_0030n) })).toBe(
    'from_lsn=1/466DF60&until_lsn=1/4800030',
  );
});
