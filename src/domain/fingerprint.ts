import type { Lsn } from './lsn.ts';

// A *fingerprint* is a digest of a timeline's last committed WAL ("The fingerprint" in docs/internals/histories.md).
// Disks that have forgotten a vote can grant one term to two computes, so equal terms do not prove equal WAL. Equal
// bytes do, because they contain the times of commits and the checksums of records.

/** The range of committed WAL that a fingerprint covers. It ends at `lsn`. */
export interface WalWindow {
  readonly fromLsn: Lsn;
  readonly lsn: Lsn;
}

export interface Fingerprint extends WalWindow {
  /** The first 48 bits of the SHA-256 of the WAL in the window. */
  readonly digest: bigint;
  /** Wall time in ms at which the digest was read. */
  readonly readAtMs: number;
}

/** Whether a replica's WAL continues a known history of the timeline. */
export type Continuity = 'Yes' | 'No' | 'Unknown';

/**
 * The length of a fingerprint's window, which usually holds hundreds of commits. A safekeeper hashes that much in less
 * time than it needs to parse the request.
 */
export const WINDOW_BYTES = 64n * 1024n;

/**
 * The length of a digest. The ledger stores one for each timeline, so it is only long enough to make an accidental
 * match unlikely.
 */
export const DIGEST_HEX_DIGITS = 12;

/**
 * Whether a replica has the WAL of the fingerprint `known`. `read` has the replica's own fingerprints. The answer is
 * `Unknown` if none of them covers the same range.
 */
export function hasBytes(known: Fingerprint | undefined, read: readonly Fingerprint[] = []): Continuity {
  const own = known === undefined ? undefined : read.find((each) => isSameWindow(each, known));
  if (own === undefined) return 'Unknown';
  return own.digest === known?.digest ? 'Yes' : 'No';
}

export function isSameWindow(one: WalWindow, other: WalWindow): boolean {
  return one.lsn === other.lsn && one.fromLsn === other.fromLsn;
}

/** The fingerprint that ends last, but not after `endLsn`. If several end at that LSN, the first is returned. */
export function lastUpTo(endLsn: Lsn, all: ReadonlyArray<Fingerprint | undefined> = []): Fingerprint | undefined {
  let last: Fingerprint | undefined;
  for (const each of all) if (each !== undefined && each.lsn <= endLsn && each.lsn > (last?.lsn ?? 0n)) last = each;
  return last;
}

/**
 * Whether the pageserver has a replica's last commit before `askedLsn`. `askedLsn` is the pageserver's position, or the
 * end of the replica's WAL if that is earlier.
 */
export interface SharedCommit {
  readonly continuity: Continuity;
  /** The LSN at which the commit's WAL record begins. */
  readonly lsn: Lsn;
  readonly askedLsn: Lsn;
}

/**
 * Whether the pageserver has a commit, judged by the commit's timestamp in the WAL (`commitUs`). `latestUs` is the
 * latest commit time that the pageserver knows just after that WAL record, and `earlierUs` the latest just before it.
 * In one history the same compute wrote all these times, so no two clocks are compared. If the pageserver knew a later
 * time both before and after the record, an earlier transaction has that time, and the answer is `Unknown`.
 */
export function judgeCommitTime(commitUs: bigint, latestUs: bigint, earlierUs: bigint | undefined): Continuity {
  if (commitUs === latestUs) return 'Yes';
  return commitUs > latestUs || (earlierUs !== undefined && earlierUs !== latestUs) ? 'No' : 'Unknown';
}
