import { type Fingerprint, continuityOf, isSameWindow, type WalWindow, WINDOW_BYTES } from '../fingerprint.ts';
import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn, minLsn } from '../lsn.ts';
import type { RecordedReplica, ReplicaStatus } from '../observation.ts';
import { hasWal, writerAt } from './history.ts';
import type { Baseline } from './baseline.ts';

// To compare the WAL of replicas, the operator asks each safekeeper for a digest of the same range of WAL. Such a range is called a
// *window*. This file chooses the windows, and compares the digests ("The fingerprint" in docs/internals/histories.md).

export interface Holder {
  readonly id: SafekeeperId;
  readonly status: ReplicaStatus;
}

/** What the operator knew of the timeline before this read. */
export interface Remembered {
  readonly baseline: Baseline | undefined;
  readonly recorded: ReadonlyMap<SafekeeperId, RecordedReplica>;
  /**
   * Whether a rescue is planned or under way. A rescue may choose any replica, so each replica is then compared with
   * all others.
   */
  readonly isRescued: boolean;
  /**
   * An extra range to hash: WAL that was lost, and that a compute may be sending again. The digest shows whether the compute sends the
   * original bytes.
   */
  readonly awaited?: WalWindow | undefined;
  /**
   * Whether a safekeeper may have got another disk since the baseline's fingerprint was last checked. Such a disk can have another history
   * that ends at exactly the same LSN, so unchanged positions do not show that the replica is unchanged.
   */
  readonly mayHaveOtherDisk?: boolean;
}

/**
 * Chooses the ranges of WAL that the safekeepers should hash. The main ones are:
 * - The range of the stored fingerprint, to check that each replica has the baseline's history.
 * - The latest committed WAL, which gives the next fingerprint.
 * While no replica changes, normally nothing is hashed, so an idle timeline costs no request.
 */
export function windowsToRead(known: Remembered, all: readonly Holder[]): WalWindow[] {
  const { awaited } = known;
  const windows = windowsOfBaseline(known, all);
  return awaited === undefined || windows.some((each) => isSameWindow(each, awaited)) ? windows : [...windows, awaited];
}

function windowsOfBaseline(known: Remembered, all: readonly Holder[]): WalWindow[] {
  const { baseline, isRescued } = known;
  const holders = all.filter(({ status }) => hasWal(status));
  const isWritten = holders.some(({ status }) => status.compute === 'Streaming');
  if (!holders.some((each) => hasChanged(known, each) || (isWritten && baseline?.fingerprint === undefined)))
    return known.mayHaveOtherDisk === true && baseline?.fingerprint !== undefined ? [baseline.fingerprint] : [];
  const endLsn = baseline?.endLsn ?? INVALID_LSN;
  const highestLsn = holders.map(({ status }) => committedEnd(status)).reduce(maxLsn);
  // The range of the next fingerprint must end within the WAL of at least two replicas, so that their digests can be compared. Otherwise
  // damage on a single replica would go unnoticed.
  const flushed = holders.map(({ status }) => status.flushLsn).sort((a, b) => Number(b - a));
  const sharedLsn = minLsn(highestLsn, flushed[1] ?? highestLsn);
  const isDue = (isWritten || highestLsn > endLsn) && sharedLsn > (baseline?.fingerprint?.lsn ?? INVALID_LSN);
  // A replica that was unreachable may return with commits of another history. The baseline's fingerprint cannot reveal that if the replica
  // is too short: say that the fingerprint covers WAL up to 0/500, and the replica's commits end at 0/300. So also hash the WAL just before
  // 0/300, on this replica and on the others, and compare those digests.
  const strangers = holders.filter(
    (each) =>
      isRescued || (committedEnd(each.status) < endLsn && !wasReadInTerm(known, each, committedEnd(each.status))),
  );
  const ends = new Set([...(isDue ? [sharedLsn] : []), ...strangers.map(({ status }) => committedEnd(status))]);
  const own = baseline?.fingerprint;
  const others = [...ends].flatMap((end) => (end === own?.lsn ? [] : (windowBefore(end, holders) ?? [])));
  return own === undefined ? others : [own, ...others];
}

export function hasWindow(status: ReplicaStatus, { fromLsn, lsn: endLsn }: WalWindow): boolean {
  return hasWal(status) && status.timelineStartLsn <= fromLsn && endLsn <= status.flushLsn;
}

/**
 * Returns the replica's fingerprints that differ from the baseline's or from another replica's, although the same term wrote the hashed WAL
 * on both sides.
 */
export function disputedWindows(baseline: Baseline | undefined, { status }: Holder, all: readonly Holder[]) {
  return (status.fingerprints ?? []).filter((own) => {
    const writer = writerOf(status, own.lsn);
    const peers = all.filter((each) => writerOf(each.status, own.lsn) === writer);
    const isRecorded = writerAt(baseline?.terms ?? [], lsn(own.lsn - 1n))?.term === writer;
    return (
      (isRecorded && continuityOf(baseline?.fingerprint, [own]) === 'No') ||
      peers.some((each) => continuityOf(own, each.status.fingerprints) === 'No')
    );
  });
}

/**
 * A replica whose digest differs from its peers' is either damaged, or has a second history. Normally the checksums of its WAL records tell
 * which. If they cannot be read, this function decides. It returns true, meaning damaged, if both of these hold:
 * - At least two other replicas agree on the digest, and do not contradict the baseline.
 * - At an earlier read, the replica was not hollow, and already had commits of the term that wrote the differing WAL. A second history
 *   would then need a second compute in that term. That is unlikely, because a majority would have to forget its votes.
 */
export function isOutvoted(known: Remembered, holder: Holder, own: Fingerprint, all: readonly Holder[]): boolean {
  const others = all.flatMap(({ id, status }) =>
    id === holder.id ? [] : (status.fingerprints?.find((each) => isSameWindow(each, own)) ?? []),
  );
  const [first] = others;
  return (
    others.length >= 2 &&
    others.every(({ digest }) => digest === first?.digest && digest !== own.digest) &&
    continuityOf(known.baseline?.fingerprint, others) !== 'No' &&
    wasReadInTerm(known, holder, own.lsn)
  );
}

function hasChanged({ baseline, recorded }: Remembered, { id, status }: Holder): boolean {
  if (baseline === undefined) return false;
  const before = recorded.get(id);
  if (before?.isHollow === true || committedEnd(status) > baseline.endLsn) return true;
  // If the replica was never read before, assume that it has changed, so that its WAL is hashed. That is pointless if the baseline has no
  // fingerprint and the replica ends exactly where the baseline ends, as a fresh copy of an idle timeline does.
  return before === undefined
    ? baseline.fingerprint !== undefined || status.flushLsn !== baseline.endLsn
    : before.flushLsn !== status.flushLsn;
}

/**
 * Whether the replica was already in the term that wrote the WAL at `position` when the operator last read it. The replica must have had
 * commits of that term then, and must not have been hollow.
 */
function wasReadInTerm({ recorded }: Remembered, { id, status }: Holder, position: Lsn): boolean {
  const [before, writer] = [recorded.get(id), writerAt(status.termHistory ?? [], lsn(maxLsn(position, lsn(1n)) - 1n))];
  if (before === undefined || before.isHollow === true || writer === undefined) return false;
  return before.lastLogTerm >= writer.term && (before.commitLsn ?? INVALID_LSN) > writer.lsn;
}

function writerOf({ termHistory = [] }: ReplicaStatus, position: Lsn) {
  return writerAt(termHistory, lsn(position - 1n))?.term;
}

/**
 * The range of WAL to hash for a fingerprint that ends at `endLsn`. The range does not begin before any replica's start LSN, because a
 * safekeeper hashes nothing before that LSN.
 */
function windowBefore(endLsn: Lsn, holders: readonly Holder[]): WalWindow | undefined {
  const starts = holders.map(({ status }) => status.timelineStartLsn).filter((start) => start < endLsn);
  if (starts.length === 0) return undefined;
  return { fromLsn: starts.reduce(maxLsn, lsn(endLsn > WINDOW_BYTES ? endLsn - WINDOW_BYTES : 0n)), lsn: endLsn };
}

function committedEnd({ commitLsn, flushLsn }: ReplicaStatus): Lsn {
  return minLsn(commitLsn, flushLsn);
}
