import { limits } from '../../base/limits.ts';
import type { Fingerprint, WalWindow } from '../../domain/fingerprint.ts';
import { PAGE_HEADER_BYTES_MAX } from '../../domain/history/history.ts';
import { disputedWindows, type Holder, isOutvoted, type Remembered } from '../../domain/history/windows.ts';
import { INVALID_LSN, lsn, maxLsn, minLsn } from '../../domain/lsn.ts';
import type { RecordVerdict } from '../../recovery/compare-wal.ts';
import { checkMemberRecords } from '../../recovery/member-records.ts';
import { segmentEnd } from '../../safekeeper/control-file/check-records.ts';
import { isOfZeros } from '../../safekeeper/http-api/wal-digest.ts';
import { segmentNumber, segmentStart } from '../../safekeeper/wal/wal-segment.ts';
import type { ReconcileContext } from './steps.ts';

// A fingerprint is a digest of a replica's last committed WAL. If it is not the expected one, the WAL is either damaged, or is valid WAL of
// another history. This file tells the two cases apart.

/**
 * How many bytes at the start of a segment are checked for zeros. They cover the page header and the length field of the first WAL record.
 * The header alone is not enough, because at the start of a timeline it may never have been written.
 */
const FILE_START_BYTES = PAGE_HEADER_BYTES_MAX + 8n;

/**
 * Checks whether damage to a replica's WAL explains its unexpected fingerprints, and returns the fingerprints that it explains. They must
 * not be taken as a sign of another history. Reporting the damage is left to scrub.ts.
 *
 * Throws a Failure if the safekeeper stops responding during the check. That is to be expected, because the operator restarts the pod of a
 * damaged replica.
 */
export async function findDamaged(
  context: ReconcileContext,
  known: Remembered,
  holder: Holder,
  all: readonly Holder[],
  signal: AbortSignal,
): Promise<Fingerprint[]> {
  const { baseline, recorded } = known;
  // Skip a hollow replica if the timeline is already known to have two histories. The check only keeps damage from being mistaken for a
  // second history, so it would read up to two segments for nothing. While no second history is known, hollow replicas are checked like any
  // other, because a hollow replica's last WAL file may be all zeros.
  const isSettled = baseline?.conflict !== undefined || baseline?.replacedBytes !== undefined;
  if (isSettled && recorded.get(holder.id)?.isHollow === true) return [];
  const disputed = disputedWindows(baseline, holder, all);
  // Check the WAL ranges whose digests are unexpected. If one range is damaged, blame damage for all of them. A proof for each range is not
  // always possible, because the other replicas may not have the newest WAL to compare with yet.
  for (const own of disputed) {
    const verdict = await checkWindow(context, holder, own, signal);
    if (verdict === 'Sound') continue;
    if (verdict === 'Damaged' || isOutvoted(known, holder, own, all)) return disputed;
    if (await hasZeroedFile(context, holder, own, signal)) return disputed;
  }
  return [];
}

/**
 * Whether a segment in the WAL range `window` begins with zeros. Valid WAL never does, so the safekeeper must have lost the segment's file
 * and created it again. Unlike the other checks for damage, this one needs neither the safekeeper's WAL port nor other replicas.
 */
async function hasZeroedFile(
  { cluster, timeline }: ReconcileContext,
  { id, status }: Holder,
  window: WalWindow,
  signal: AbortSignal,
): Promise<boolean> {
  const client = cluster.safekeepers.get(id)?.client;
  const size = status.walSegmentSize;
  const startLsn = maxLsn(status.timelineStartLsn, status.termHistory?.[0]?.lsn ?? INVALID_LSN);
  for (const segment of new Set([window.fromLsn, lsn(window.lsn - 1n)].map((at) => segmentNumber(at, size)))) {
    const from = maxLsn(segmentStart(segment, size), startLsn);
    const range = { from, until: lsn(from + FILE_START_BYTES) };
    if (range.until > window.lsn) continue;
    const answer = await client?.walDigest(timeline, range, limits.fingerprintTimeoutMs, signal);
    if (answer !== undefined && isOfZeros(answer, range)) return true;
  }
  return false;
}

/**
 * Verifies the checksums of the WAL records in a fingerprint's range. Reading begins at the start of the segment, because only from there
 * can the beginnings of the records be found.
 */
async function checkWindow(
  { cluster, timeline, clock }: ReconcileContext,
  { id, status }: Holder,
  window: WalWindow,
  signal: AbortSignal,
): Promise<RecordVerdict> {
  const client = cluster.safekeepers.get(id)?.client;
  if (client === undefined) return 'Unknown';
  // Stop at the commit position, because the safekeeper sends only committed WAL. The rest of the range stays unchecked.
  const endLsn = minLsn(window.lsn, status.commitLsn);
  const size = status.walSegmentSize;
  let from = maxLsn(segmentStart(segmentNumber(window.fromLsn, size), size), status.timelineStartLsn);
  while (from < endLsn) {
    const until = minLsn(endLsn, segmentEnd(from, size));
    const verdict = await checkMemberRecords({ client, status }, timeline, { from, until }, clock, signal);
    if (verdict !== 'Sound') return verdict;
    from = until;
  }
  return endLsn < window.lsn ? 'Unknown' : 'Sound';
}
