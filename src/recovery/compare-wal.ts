import { limits } from '../base/limits.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../domain/lsn.ts';
import type { ReplicaStatus } from '../domain/observation.ts';
import { segmentEnd } from '../safekeeper/control-file/check-records.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';
import type { WalRange } from '../safekeeper/http-api/wal-digest.ts';
import { segmentFileName, segmentNumber, segmentStart } from '../safekeeper/wal/wal-segment.ts';

// Compares the members' WAL by digests ("Equal bytes" in docs/internals/recovery.md). Committed WAL is the same on all
// members of one history, so different digests mean damage. Two versions that both pass their record checksums are two
// histories instead, which this check does not report.

/**
 * The result of checking a segment's WAL records against their checksums. `Odd` means that the records are valid, but a
 * byte that no checksum covers is unusual, in a page header or in padding.
 */
export type RecordVerdict = 'Sound' | 'Odd' | 'Damaged' | 'Unknown';

export interface ComparedMember {
  readonly id: SafekeeperId;
  readonly status: ReplicaStatus;
  readonly client: Pick<SafekeeperClient, 'walDigest'>;
  readonly checkRecords: (range: WalRange, signal: AbortSignal) => Promise<RecordVerdict>;
}

/** The part of a segment that all compared members have committed. */
export interface SharedSegment extends WalRange {
  readonly name: string;
}

export interface Comparison {
  readonly segment: SharedSegment;
  /** The segment's digest on each member that could read the segment. */
  readonly digests: ReadonlyMap<SafekeeperId, string>;
  /**
   * The members whose bytes are wrong, or may be wrong. If the digests differ, and neither record checksums nor a
   * majority support any version, all members that have the segment on their disks are suspects.
   */
  readonly suspects: readonly SafekeeperId[];
}

/**
 * The segments of the WAL that all members have committed. They begin at the earliest segment that a pull from any of
 * the members would copy.
 */
export function sharedSegments(members: readonly ComparedMember[]): SharedSegment[] {
  const statuses = members.map(({ status }) => status);
  const horizons = statuses.map(({ horizonLsn }) => horizonLsn).filter((at) => at !== INVALID_LSN);
  const size = statuses[0]?.walSegmentSize;
  if (size === undefined || horizons.length === 0) return [];
  const end = statuses.flatMap(({ commitLsn, flushLsn }) => [commitLsn, flushLsn]).reduce(minLsn);
  const first = segmentStart(segmentNumber(horizons.reduce(minLsn), size), size);
  const segments: SharedSegment[] = [];
  let from = statuses.map(({ timelineStartLsn }) => timelineStartLsn).reduce(maxLsn, first);
  while (from < end && segments.length < limits.copySegmentCountMax) {
    const until = minLsn(end, segmentEnd(from, size));
    segments.push({ name: segmentFileName(segmentNumber(from, size), size), from, until });
    from = until;
  }
  return segments;
}

/**
 * Whether a member still keeps the segment that contains `at` on its disk. If asked for an older segment, a safekeeper
 * may read it from remote storage, and its response does not show that.
 */
export function keeps({ horizonLsn, walSegmentSize }: ReplicaStatus, at: Lsn): boolean {
  return horizonLsn < segmentEnd(at, walSegmentSize);
}

/**
 * Asks the members for their digests of one segment, and finds those whose bytes are wrong. The request makes a
 * safekeeper download an offloaded timeline. A member that lacks the segment's file is no suspect here, because
 * `readDisk` finds missing files. Throws a Failure if a member that keeps the segment does not respond.
 */
export async function compareSegment(
  timeline: TenantTimelineId,
  members: readonly ComparedMember[],
  segment: SharedSegment,
  signal: AbortSignal,
): Promise<Comparison> {
  const read = async ({ id, status, client }: ComparedMember) => {
    const digest = await client
      .walDigest(timeline, segment, limits.walReadTimeoutMs, signal)
      .catch((error: unknown) => {
        if (signal.aborted || keeps(status, segment.from)) throw error;
      });
    return digest?.kind === 'Read' ? [[id, digest.sha256] as const] : [];
  };
  const digests = new Map((await Promise.all(members.map(read))).flat());
  if (new Set(digests.values()).size <= 1) return { segment, digests, suspects: [] };
  const readers = members.filter(({ id }) => digests.has(id));
  const versions = await Promise.all(
    readers.map(async ({ id, checkRecords }) => ({
      id,
      digest: digests.get(id),
      verdict: await checkRecords(segment, signal),
    })),
  );
  const wrong = findWrong(versions);
  const suspects = readers.filter(({ id, status }) => wrong.includes(id) && keeps(status, segment.from));
  return { segment, digests, suspects: suspects.map(({ id }) => id) };
}

interface Version {
  readonly id: SafekeeperId;
  readonly digest: string | undefined;
  readonly verdict: RecordVerdict;
}

/**
 * The members whose version of a segment is wrong. Record checksums decide first, and the majority decides only among
 * the versions that remain. A majority alone could be wrong, because a pull copies damage to another member.
 */
function findWrong(versions: readonly Version[]): SafekeeperId[] {
  const alike = (one: Version) => versions.filter(({ digest }) => digest === one.digest);
  const judged = (wanted: RecordVerdict) =>
    versions.filter((one) => alike(one).some(({ verdict }) => verdict === wanted));
  const [sound, damaged] = [judged('Sound'), judged('Damaged')];
  const candidates = sound.length > 0 ? sound : versions.filter((one) => !damaged.includes(one));
  const majority = candidates.filter((one) => 2 * alike(one).length > candidates.length);
  const right = majority.length > 0 ? majority : sound;
  return versions.filter((one) => !right.includes(one)).map(({ id }) => id);
}
