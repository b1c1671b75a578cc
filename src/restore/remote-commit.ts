import { createHash } from 'node:crypto';
import { Failure } from '../base/failure.ts';
import { type CommitTime, continuityOf, type Fingerprint, fingerprintOf } from '../domain/fingerprint.ts';
import { type History, isAtStart } from '../domain/history/history.ts';
import { type Lsn, lsn, SEGMENT_BYTES } from '../domain/lsn.ts';
import { NO_COMMIT, type Seed } from '../domain/rescue/seed.ts';
import { findLastCommit, hasNothingBefore } from '../safekeeper/wal/last-commit.ts';
import { segmentNumber } from '../safekeeper/wal/wal-segment.ts';
import type { UploadedObjects } from '../transfer/archive/remote-snapshot.ts';

// Checks whether the WAL in remote storage continues the pageserver's ("Remote storage and the pageserver" in
// docs/internals/histories.md).

const PIECE_BYTES = 1024n * 1024n;
/**
 * The most WAL records that are searched backwards for the last commit. The safekeeper cannot start during that search, which takes seconds
 * at this limit.
 */
const RECORDS_MAX = 250_000;

/**
 * Whether the WAL in remote storage from `startLsn` to `endLsn` is proven to contain the pageserver's last commit. Also true if the
 * pageserver has no commit. Throws if `seed` lacks the time of that commit, because the operator would read a result of false as "no WAL
 * was found". The time is missing if the operator is of release 0.3.0 or earlier, or if outdated CRDs drop the field from the status.
 */
export async function hasPageserverCommit(
  objects: UploadedObjects,
  { startLsn, endLsn }: { readonly startLsn: Lsn; readonly endLsn: Lsn },
  seed: Pick<Seed, 'lsn' | 'lastCommitUs'>,
  history: History | undefined,
): Promise<boolean> {
  if (seed.lastCommitUs === undefined)
    throw new Failure(
      'LastCommitUnknown',
      "Remote storage has later WAL than the pageserver. To check that WAL, restore needs the time of the pageserver's last commit, but the operator has not sent it. Update the operator and its CRDs",
    );
  if (seed.lastCommitUs === NO_COMMIT) return true;
  // Keep the previous piece of WAL cached as the search goes backwards, because a record's header may span two pieces.
  const pieces = new Map<bigint, Promise<Uint8Array>>();
  const readByte = async (position: Lsn) => {
    const from = lsn(position - (position % PIECE_BYTES));
    if (!pieces.has(from)) {
      for (const held of pieces.keys()) if (held > from + PIECE_BYTES) pieces.delete(held);
      const offset = Number(from % BigInt(SEGMENT_BYTES));
      pieces.set(from, objects.read(segmentNumber(from, SEGMENT_BYTES), offset, Number(PIECE_BYTES)));
    }
    return (await pieces.get(from))?.[Number(position - from)];
  };
  const wal = { startLsn, endLsn, segmentBytes: SEGMENT_BYTES, readByte };
  const commit = await findLastCommit(wal, seed.lsn, RECORDS_MAX);
  // If a rescue or a compute has created the timeline again at the seed's position, there is no earlier commit to find. Accept the WAL
  // then.
  if (commit === undefined) return isAtStart(seed.lsn, history?.startLsn) || (await hasNothingBefore(wal, seed.lsn));
  return continuityOf<CommitTime>({ timeUs: seed.lastCommitUs }, [commit]) === 'Yes';
}

/** Whether the WAL in remote storage has other bytes than those from which the fingerprint `known` was made. */
export async function differsFrom(known: Fingerprint, objects: UploadedObjects): Promise<boolean> {
  const hash = createHash('sha256');
  // The fingerprint's WAL may span two segments.
  for (let from = known.fromLsn; from < known.lsn;) {
    const offset = Number(from % BigInt(SEGMENT_BYTES));
    const sizeBytes = Math.min(Number(known.lsn - from), SEGMENT_BYTES - offset, Number(PIECE_BYTES));
    hash.update(await objects.read(segmentNumber(from, SEGMENT_BYTES), offset, sizeBytes));
    from = lsn(from + BigInt(sizeBytes));
  }
  return continuityOf(known, [fingerprintOf(known, hash.digest('hex'), 0)]) === 'No';
}
