import { limits } from '../base/limits.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../domain/lsn.ts';
import type { ReplicaStatus } from '../domain/observation.ts';
import { segmentEnd } from '../safekeeper/control-file/check-records.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';
import type { WalRange } from '../safekeeper/http-api/wal-digest.ts';
import { segmentFileName, segmentNumber, segmentStart } from '../safekeeper/wal/wal-segment.ts';

// "Equal bytes" in docs/internals/recovery.md. Committed WAL is the same on all members, so different digests prove
// damage.

/** What record checksums say. `Odd`: only a byte without a checksum is unusual. */
export type RecordVerdict = 'Sound' | 'Odd' | 'Damaged' | 'Unknown';

export interface ComparedMember {
  readonly id: SafekeeperId;
  readonly status: ReplicaStatus;
  readonly client: Pick<SafekeeperClient, 'walDigest'>;
  readonly checkRecords: (range: WalRange, signal: AbortSignal) => Promise<RecordVerdict>;
}

/** The committed part of a segment. */
export interface SharedSegment extends WalRange {
  readonly name: string;
}

export interface Comparison {
  readonly segment: SharedSegment;
  /** Of the members that can read it. */
  readonly digests: ReadonlyMap<SafekeeperId, string>;
  /** The members whose bytes are wrong. All that differ, if nothing decides between them. */
  readonly suspects: readonly SafekeeperId[];
}

/** The WAL that all have committed, from where the longest copy would begin. */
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

/** Whether a member still keeps the segment on its disk. It reads older ones from remote storage without saying so. */
export function keeps({ horizonLsn, walSegmentSize }: ReplicaStatus, at: Lsn): boolean {
  return horizonLsn < segmentEnd(at, walSegmentSize);
}

/**
 * Has the members hash one segment, which brings an offloaded timeline back. Missing files are left to the disk
 * evidence. Throws a Failure when a member that keeps the segment does not respond.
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

/** Copies spread damage, so a majority only decides where checksums do not. */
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
