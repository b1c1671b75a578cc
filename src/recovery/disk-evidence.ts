import { createHash } from 'node:crypto';
import { limits } from '../base/limits.ts';
import type { TenantTimelineId } from '../domain/ids.ts';
import { lsn, maxLsn } from '../domain/lsn.ts';
import type { DiskEvidence } from '../domain/observation.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';
import type { WalPlacement } from '../safekeeper/http-api/debug-dump.ts';
import type { WalRange } from '../safekeeper/http-api/wal-digest.ts';
import { type SegmentNumber, segmentFileName } from '../safekeeper/wal/wal-segment.ts';
import { pageStart, samplesOfTurn, type WalSample, walSamples } from './wal-samples.ts';

type Client = Pick<SafekeeperClient, 'walPlacement' | 'walDigest'>;

/**
 * Checks whether a safekeeper can read the WAL that it reports ("No witness without its WAL" in
 * docs/internals/recovery.md). A safekeeper that has lost WAL files still starts and reports its position, and a
 * compute may make it create new files full of zeros. So this function has the safekeeper read a few small ranges of
 * WAL. Only WAL that is not uploaded yet is tested, because the safekeeper could read uploaded WAL from remote storage.
 *
 * An offloaded timeline is skipped, unless `bringsBack` allows the safekeeper to download it. Throws a Failure when the
 * safekeeper is unreachable.
 */
export async function readDisk(
  client: Client,
  timeline: TenantTimelineId,
  signal: AbortSignal,
  bringsBack = false,
): Promise<DiskEvidence> {
  const placement = await client.walPlacement(timeline, signal);
  if (bringsBack && placement?.isOffloaded === true) return await readOffloaded(client, timeline, placement, signal);
  // Read only the last samples, because a safekeeper without remote storage may have many thousands of segments. The
  // last segments show whether the WAL ends where it should. If a donor lacks an earlier segment, the copy fails
  // anyway.
  const last = (samples: readonly WalSample[]) => samples.slice(-2 * limits.snapshotSegmentCountMax);
  return await readTwice(client, timeline, placement, last, signal);
}

/**
 * Like {@link readDisk}, but checks only some segments of a long timeline: always the last one, and a different share
 * of the others for each `turn`. That takes little time, but a good result does not prove that the replica is intact.
 */
export async function readSomeOfDisk(
  client: Client,
  timeline: TenantTimelineId,
  turn: number,
  signal: AbortSignal,
): Promise<DiskEvidence> {
  const placement = await client.walPlacement(timeline, signal);
  return await readTwice(client, timeline, placement, (samples) => samplesOfTurn(samples, turn), signal);
}

type Choose = (samples: readonly WalSample[]) => readonly WalSample[];

/**
 * Looks for missing segments, and reports only those that a second read finds missing too. A single read could be
 * wrong, because the safekeeper creates and removes files while WAL is written.
 */
async function readTwice(
  client: Client,
  timeline: TenantTimelineId,
  placement: WalPlacement | undefined,
  choose: Choose,
  signal: AbortSignal,
): Promise<DiskEvidence> {
  const first = await missingSegments(client, timeline, placement, choose, signal);
  if (first === undefined) return { kind: 'NotApplicable' };
  if (first.size === 0) return { kind: 'Complete' };
  const again: Choose = (samples) => samples.filter(({ segment }) => first.has(segment));
  const second = await missingSegments(client, timeline, await client.walPlacement(timeline, signal), again, signal);
  if (second === undefined) return { kind: 'NotApplicable' };
  return second.size === 0 ? { kind: 'Complete' } : { kind: 'Missing', segments: [...second.values()] };
}

/** Reads the last page of an offloaded timeline, for which the safekeeper downloads the last segment. */
async function readOffloaded(
  client: Client,
  timeline: TenantTimelineId,
  placement: WalPlacement,
  signal: AbortSignal,
): Promise<DiskEvidence> {
  const until = placement.flushLsn;
  if (until <= placement.timelineStartLsn) return { kind: 'NotApplicable' };
  const from = maxLsn(placement.timelineStartLsn, pageStart(lsn(until - 1n)));
  const digest = await client.walDigest(timeline, { from, until }, limits.walReadTimeoutMs, signal);
  if (digest.kind !== 'Unreadable') return { kind: 'NotApplicable' };
  return { kind: 'Missing', segments: [placement.uploadedPartial ?? []].flat(), isOffloaded: true };
}

/**
 * The file names of the sampled segments that are unreadable or have only zeros. Undefined if there is nothing to
 * check: the safekeeper has no WAL that exists only on its disk, or lacks the API for this check.
 */
async function missingSegments(
  client: Client,
  timeline: TenantTimelineId,
  placement: WalPlacement | undefined,
  choose: Choose,
  signal: AbortSignal,
): Promise<ReadonlyMap<SegmentNumber, string> | undefined> {
  if (placement === undefined || placement.isOffloaded) return undefined;
  const samples = walSamples(placement);
  if (samples.length === 0) return undefined;
  const missing = new Map<SegmentNumber, string>();
  for (const sample of choose(samples)) {
    const digest = await client.walDigest(timeline, sample, limits.walReadTimeoutMs, signal);
    if (digest.kind === 'NotOffered') return undefined;
    const isEmpty = digest.kind === 'Read' && !sample.mayBeZeros && digest.sha256 === digestOfZeros(sample);
    if (digest.kind === 'Unreadable' || isEmpty)
      missing.set(sample.segment, segmentFileName(sample.segment, placement.walSegmentSize));
  }
  return missing;
}

export function digestOfZeros({ from, until }: WalRange): string {
  return createHash('sha256')
    .update(Buffer.alloc(Number(until - from)))
    .digest('hex');
}
