import { capitalize } from '../base/text.ts';
import { assertNever } from '../base/assert.ts';
import { formatLsn } from '../domain/lsn.ts';
import type { WalBreak } from '../safekeeper/wal/verify-wal.ts';
import type { WalOddity } from '../safekeeper/wal/wal-audit.ts';
import { POSTGRES_VERSIONS } from '../safekeeper/wal/wal-page.ts';
import type { TimelineFinding } from './finding.ts';

export const ASK_PEERS = 'Before you remove anything, compare the end of this WAL with the flush_lsn of the peers.';

type WalFinding = Extract<
  TimelineFinding,
  { kind: 'WalDamaged' | 'WalUnread' | 'WalOdd' | 'CommitInsideRecord' | 'WalBehindEnd' | 'PostgresVersionUnknown' }
>;

/** Describes a finding, and why it matters. */
export function explainOfWal(finding: WalFinding): string {
  switch (finding.kind) {
    case 'WalDamaged':
      return `${describeDamage(finding)}: WAL that was acknowledged as committed is unreadable here, and readers of this copy stop there.`;
    case 'WalUnread':
      return `From ${formatLsn(finding.fromLsn)} to ${formatLsn(finding.toLsn)} the WAL was not checked, because too much of the WAL before it is damaged.`;
    case 'WalOdd':
      return `${describeDamage(finding)}: the disk does not return what was written.`;
    case 'CommitInsideRecord':
      return `${describeDamage(finding)}: the WAL and the control file do not belong together.`;
    case 'WalBehindEnd':
      return `The WAL ends at ${formatLsn(finding.endLsn)}, but at ${formatLsn(finding.recordLsn)} there is a whole record: either the WAL is damaged between the two, or a crash lost what had not been synced. Everything after the end of the WAL will be overwritten. ${ASK_PEERS}`;
    case 'PostgresVersionUnknown':
      return `This program knows the WAL format of Postgres ${POSTGRES_VERSIONS}, but not that of pg_version ${finding.pgVersion}: neither the end nor the content of the WAL can be checked.`;
    default:
      return assertNever(finding);
  }
}

type WalDamage = Extract<WalFinding, { kind: 'WalDamaged' | 'WalOdd' | 'CommitInsideRecord' }>;

export function isWalDamage(finding: TimelineFinding): finding is WalDamage {
  return finding.kind === 'WalDamaged' || finding.kind === 'WalOdd' || finding.kind === 'CommitInsideRecord';
}

/** The damage without advice. */
export function describeDamage(finding: WalDamage): string {
  switch (finding.kind) {
    case 'WalDamaged':
      return describeBreak(finding.at);
    case 'WalOdd':
      return describeOddity(finding.oddity);
    case 'CommitInsideRecord':
      return `commit_lsn ${formatLsn(finding.commitLsn)} is inside a record that ends at ${formatLsn(finding.recordEndLsn)}`;
    default:
      return assertNever(finding);
  }
}

function describeBreak({ recordLsn, lsn, problem }: WalBreak): string {
  const record = `the record at ${formatLsn(recordLsn)}`;
  const page = `the page at ${formatLsn(lsn)}`;
  switch (problem) {
    case 'PageMagic':
      return `${capitalize(page)} has no page header of this Postgres version`;
    case 'PageAddress':
      return `${capitalize(page)} has the header of another page`;
    case 'Continuation':
      return `${capitalize(page)} does not continue ${record} as its header should`;
    case 'RecordLength':
      return `${capitalize(record)} has an impossible length`;
    case 'RecordChecksum':
      return `${capitalize(record)} has a wrong checksum`;
    case 'FileMissing':
      return `${capitalize(record)} continues at ${formatLsn(lsn)}, where there is no file`;
    case 'FileShort':
      return `${capitalize(record)} continues at ${formatLsn(lsn)}, past the end of the file`;
    default:
      return assertNever(problem);
  }
}

function describeOddity(oddity: WalOddity): string {
  const at = formatLsn(oddity.lsn);
  switch (oddity.kind) {
    case 'PreviousRecord':
      return `The record at ${at} names ${formatLsn(oddity.statedLsn)} as the previous record, which is at ${formatLsn(oddity.expectedLsn)}`;
    case 'PageHeader':
      return `The header of the page at ${at} has an impossible ${oddity.field}: ${oddity.stated}`;
    case 'Padding':
      return `The unused bytes after the record that ends at ${at} are not zero`;
    default:
      return assertNever(oddity);
  }
}
