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

/** Identifies a commit by the timestamp in its WAL record. */
export interface CommitTime {
  /** Microseconds since 1970. */
  readonly timeUs: bigint;
  /** Set only for a pageserver's commit: the latest commit time that the pageserver knew just before the compared commit. */
  readonly earlierUs?: bigint | undefined;
}

/** A value that tells one history from all others: a fingerprint from a safekeeper, or the time of a pageserver's last commit. */
export type Mark = Fingerprint | CommitTime;

/**
 * Whether WAL continues a history: `known` is a mark of that history, and `read` are the marks that were read from the WAL at the
 * same place. All comparisons of WAL contents use this function, whether the WAL is on a replica, on an old disk or in remote
 * storage, or was sent by a compute.
 */
export function continuityOf<Kind extends Mark>(known: Kind | undefined, read: readonly Kind[] = []): Continuity {
  if (known === undefined) return 'Unknown';
  const answers = read.map((each) => compareMarks(known, each));
  return answers.find((answer) => answer !== 'Unknown') ?? 'Unknown';
}

function compareMarks(known: Mark, read: Mark): Continuity {
  if ('digest' in known && 'digest' in read)
    return isSameWindow(known, read) ? (known.digest === read.digest ? 'Yes' : 'No') : 'Unknown';
  if ('digest' in known || 'digest' in read) return 'Unknown';
  // One compute has written both times, so no two clocks are compared.
  if (read.timeUs === known.timeUs) return 'Yes';
  // A later time on the pageserver need not mean another history: commit times are not strictly in WAL order, so that time may
  // belong to an earlier WAL record. In that case `earlierUs` is the same time.
  const isNew = known.earlierUs !== undefined && known.earlierUs !== known.timeUs;
  return read.timeUs > known.timeUs || isNew ? 'No' : 'Unknown';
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
