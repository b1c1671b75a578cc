import type { Lsn } from './lsn.ts';

// A *fingerprint* is a digest of a timeline's last committed WAL ("The fingerprint" in docs/internals/histories.md). Safekeepers whose
// disks were lost or rolled back forget their votes, and can elect two computes in one term. So equal terms do not prove that two replicas
// have the same history. Equal bytes do prove it, because WAL contains commit times and checksums.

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
 * How many bytes of WAL a fingerprint covers. That is usually hundreds of commits. A safekeeper hashes that much in less time than it
 * needs to parse the request.
 */
export const WINDOW_BYTES = 64n * 1024n;

/**
 * The length of a fingerprint's digest. The ledger stores a digest for each timeline, so digests are kept short: just long enough to make
 * an accidental match unlikely.
 */
export const DIGEST_HEX_DIGITS = 12;

/** Makes a fingerprint from the SHA-256 of the window's WAL, in hexadecimal. */
export function fingerprintOf({ fromLsn, lsn }: WalWindow, sha256: string, readAtMs: number): Fingerprint {
  return { fromLsn, lsn, digest: BigInt(`0x${sha256.slice(0, DIGEST_HEX_DIGITS)}`), readAtMs };
}

/** Identifies a commit by the timestamp in its WAL record. */
export interface CommitTime {
  /** Microseconds since 1970. */
  readonly timeUs: bigint;
  /**
   * The latest commit time that the pageserver had just before the LSN of the replica's last commit.
   *
   * Set only if the pageserver reports a later time (`timeUs`) than that commit has. The pageserver may then have another history, or the
   * commit records may merely be out of time order. `compareMarks` uses this field to tell which.
   */
  readonly earlierUs?: bigint | undefined;
}

/** A value that identifies a history: a fingerprint from a safekeeper, or the time of a pageserver's last commit. */
export type Mark = Fingerprint | CommitTime;

/**
 * Whether some WAL belongs to a known history of the timeline. The WAL is compared by its fingerprints or commit times: `known` is taken
 * from the known history, and `read` from the WAL that is being checked. Every comparison of WAL contents uses this function, whether the
 * WAL is on a replica, on an old disk or in remote storage, or was sent by a compute.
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
  // Both values are timestamps from commit records, so the same commit has exactly the same time in both places.
  if (read.timeUs === known.timeUs) return 'Yes';
  // The times differ. If the replica's last commit (`read`) is later than the pageserver's (`known`), the pageserver lacks that commit.
  //
  // If the pageserver's time is later, both may still have the same WAL, because commit records are not strictly in time order. So check
  // whether the pageserver already had that time before the replica's last commit record (`earlierUs`). If not, the time comes from a
  // commit that the replica lacks.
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
 * The result of a test whether a replica and the pageserver have the same history. The test takes the replica's last commit before
 * `askedLsn`, and checks that the pageserver has that commit too. `askedLsn` is the pageserver's position or the end of the
 * replica's WAL, whichever is earlier.
 */
export interface SharedCommit {
  readonly continuity: Continuity;
  /** The LSN at which the commit's WAL record begins. */
  readonly lsn: Lsn;
  readonly askedLsn: Lsn;
  /**
   * The result of a further check, whether the pageserver has mixed WAL of two histories. Even if its last commit matches the replica's,
   * its earlier WAL may come from another history. The check runs only if the last commits match and the operator suspects such a mix.
   */
  readonly join?: Join | undefined;
}

/**
 * Whether the pageserver has *joined* two histories: it has read an old history first, and then appended a replica's WAL of a different
 * history (see history/joined.ts). With `Joined`, `forkLsn` is where the two histories diverge. The pageserver's WAL up to `lsn` is proven
 * to come from the old history alone.
 */
export type Join =
  { readonly kind: 'OneHistory' | 'Unknown' } | { readonly kind: 'Joined'; readonly forkLsn: Lsn; readonly lsn: Lsn };
