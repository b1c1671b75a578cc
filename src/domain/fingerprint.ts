import type { Lsn } from './lsn.ts';

// "The fingerprint" in docs/internals/histories.md. Disks that have forgotten a vote can grant one term to two computes, so equal terms
// do not prove equal WAL. Equal bytes do, because they contain the times of commits and the checksums of records.

/** The last bytes of committed WAL before `lsn`. */
export interface WalWindow {
  readonly fromLsn: Lsn;
  readonly lsn: Lsn;
}

export interface Fingerprint extends WalWindow {
  /** The first 48 bits of the SHA-256 of those bytes. */
  readonly digest: bigint;
  /** Wall time at which it was read. */
  readonly readAtMs: number;
}

/** The answer to "does this log continue that history?". */
export type Continuity = 'Yes' | 'No' | 'Unknown';

/** Usually hundreds of commits. A safekeeper hashes them in less time than it needs to parse the request. */
export const WINDOW_BYTES = 64n * 1024n;

/** The ledger stores one for each timeline, so it is as short as is safe against accidents. */
export const DIGEST_HEX_DIGITS = 12;

/** Whether a log, of which `read` was read, has the bytes that `known` stands for. */
export function hasBytes(known: Fingerprint | undefined, read: readonly Fingerprint[] = []): Continuity {
  const own = known === undefined ? undefined : read.find((each) => isSameWindow(each, known));
  if (own === undefined) return 'Unknown';
  return own.digest === known?.digest ? 'Yes' : 'No';
}

export function isSameWindow(one: WalWindow, other: WalWindow): boolean {
  return one.lsn === other.lsn && one.fromLsn === other.fromLsn;
}

/** The one that reaches furthest without passing `endLsn`. Of equal ones the first. */
export function lastUpTo(endLsn: Lsn, all: ReadonlyArray<Fingerprint | undefined> = []): Fingerprint | undefined {
  let last: Fingerprint | undefined;
  for (const each of all) if (each !== undefined && each.lsn <= endLsn && each.lsn > (last?.lsn ?? 0n)) last = each;
  return last;
}

/** Whether the pageserver has the last commit that a log has before `askedLsn`: the pageserver's position, or the log's end if that is earlier. */
export interface SharedCommit {
  readonly continuity: Continuity;
  /** Where that commit's record begins. */
  readonly lsn: Lsn;
  readonly askedLsn: Lsn;
}

/**
 * Compares a commit's time in the WAL with the latest time that the pageserver knows just after it, and just before it. One compute has
 * stamped both, so no two clocks are compared. The pageserver may know a later time from a transaction that was written earlier; it
 * then knew that before this commit, too.
 */
export function judgeCommitTime(commitUs: bigint, latestUs: bigint, earlierUs: bigint | undefined): Continuity {
  if (commitUs === latestUs) return 'Yes';
  return commitUs > latestUs || (earlierUs !== undefined && earlierUs !== latestUs) ? 'No' : 'Unknown';
}
