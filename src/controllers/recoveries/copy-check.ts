import { limits } from '../../base/limits.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { DiskEvidence, Observation, ReplicaStatus } from '../../domain/observation.ts';
import { statusOf } from '../../domain/replicas/replica-state.ts';
import {
  type ComparedMember,
  compareSegment,
  type Comparison,
  keeps,
  sharedSegments,
} from '../../recovery/compare-wal.ts';
import { readDisk } from '../../recovery/disk-evidence.ts';
import type { KnownDisks } from '../../recovery/known-disks.ts';
import { checkMemberRecords } from '../../recovery/member-records.ts';
import type { Copied, RecoveryResult } from './conclude.ts';
import type { Observer } from './replica-reads.ts';
import { MENTIONS } from '../../domain/advice.ts';

// A safekeeper does not verify the WAL that it copies from another safekeeper. So before the copy, the operator compares the WAL of the
// intact replicas (the witnesses) with each other. After the copy, it reads the new replica's WAL back.

export type Failed = Extract<RecoveryResult, { kind: 'Failed' }>;

interface Compared extends Observer {
  readonly intent: { readonly recipient: SafekeeperId };
  readonly tracking: { readonly disks: KnownDisks };
  readonly comparisons: readonly Comparison[];
}

/**
 * The safekeepers in `ids` that have the timeline's WAL on their disk. The other safekeepers have offloaded the WAL, and would have to
 * download it if they were asked for a digest.
 */
export async function residentMembers(
  { cluster, timeline, clock }: Observer,
  ids: readonly SafekeeperId[],
  observation: Observation,
  disks: ReadonlyMap<SafekeeperId, DiskEvidence>,
  signal: AbortSignal,
): Promise<ComparedMember[]> {
  const find = async (id: SafekeeperId): Promise<ComparedMember[]> => {
    const [status, client] = [statusOf(observation, id), cluster.safekeepers.get(id)?.client];
    if (status === undefined || client === undefined || status.flushLsn <= status.timelineStartLsn) return [];
    const isResident =
      disks.get(id)?.kind === 'Complete' || (await client.walPlacement(timeline, signal))?.isOffloaded === false;
    const checkRecords: ComparedMember['checkRecords'] = (range, signal) =>
      checkMemberRecords({ client, status }, timeline, range, clock, signal);
    return isResident ? [{ id, status, client, checkRecords }] : [];
  };
  return (await Promise.all(ids.map(find))).flat();
}

/** Compares the witnesses' committed WAL with each other, in the segments that a pull would copy. */
export async function compareWitnesses(
  { timeline }: Observer,
  witnesses: readonly ComparedMember[],
  signal: AbortSignal,
): Promise<Comparison[]> {
  const segments = sharedSegments(witnesses);
  const comparisons: Comparison[] = [];
  // Compare only the last `snapshotSegmentCountMax` segments, because a donor never sends more segments than that in a pull.
  for (const segment of segments.slice(-limits.snapshotSegmentCountMax)) {
    comparisons.push(await compareSegment(timeline, witnesses, segment, signal));
  }
  return comparisons;
}

/** The name of a segment in which this safekeeper's bytes are wrong, or may be wrong. Undefined if there is no such segment. */
export function suspectSegment(comparisons: readonly Comparison[], id: SafekeeperId): string | undefined {
  return comparisons.find(({ suspects }) => suspects.includes(id))?.segment.name;
}

/**
 * Returns a failure if the WAL on the donor (the safekeeper that would send the copy) may be damaged. A pull takes all WAL from one
 * safekeeper, and would copy the damage too. The failure's message advises `restore`, which can take each WAL record from whichever member
 * has it intact.
 */
export function refuseDonor({ comparisons, intent }: Compared, donor: SafekeeperId): Failed | undefined {
  const segment = suspectSegment(comparisons, donor);
  if (segment === undefined) return undefined;
  const message = `segment ${segment} differs between the witnesses, and may be damaged on the donor, safekeeper ${donor}. Use "${MENTIONS.restoreMissing}" on the disk of safekeeper ${intent.recipient}: that command takes each WAL record from a member on which the record is intact`;
  return { kind: 'Failed', reason: 'RecoveryFailed', message };
}

/**
 * Reads the new replica's WAL back after a pull. If that WAL differs from the WAL that it was copied from, marks the replica as damaged and
 * returns a failure. If the safekeeper does not respond, the copy is accepted, and the periodic check of WAL files finds any damage later.
 */
export async function refuseCopy(
  order: Compared,
  { confirmed }: Copied,
  reads: Observation,
  signal: AbortSignal,
): Promise<Failed | undefined> {
  const { recipient } = order.intent;
  const status = statusOf(reads, recipient);
  if (status === undefined) return undefined;
  const damage = await readBack(order, { recipient, status, donor: confirmed.donor.id }, signal).catch(() => undefined);
  signal.throwIfAborted();
  if (damage === undefined) {
    markSuspect(order);
    return undefined;
  }
  order.tracking.disks.suspect(recipient, damage);
  return {
    kind: 'Failed',
    reason: 'RecoveryFailed',
    message: `safekeeper ${recipient} returns WAL that differs from its donor's`,
  };
}

/**
 * Before the pull, the witnesses' WAL was compared. If that found wrong bytes, this function marks one affected replica as damaged. Call it
 * only after the new copy was verified. An earlier mark could leave the recovery with too few intact replicas.
 */
function markSuspect({ comparisons, tracking }: Compared): void {
  const [first] = comparisons.flatMap(({ suspects, segment }) => suspects.map((id) => ({ id, name: segment.name })));
  if (first !== undefined) tracking.disks.suspect(first.id, { kind: 'Missing', segments: [first.name], differs: true });
}

async function readBack(
  { cluster, timeline, comparisons }: Compared,
  copy: { readonly recipient: SafekeeperId; readonly status: ReplicaStatus; readonly donor: SafekeeperId },
  signal: AbortSignal,
): Promise<DiskEvidence | undefined> {
  const client = cluster.safekeepers.get(copy.recipient)?.client;
  if (client === undefined) return undefined;
  // If there are no digests of the donor's WAL, the donor has offloaded the timeline. The pull has then copied the WAL within remote
  // storage. A safekeeper reports no error if such a copy fails, so check that the new replica's segments exist.
  if (comparisons.every(({ digests }) => !digests.has(copy.donor))) {
    const evidence = await readDisk(client, timeline, signal, true);
    return evidence.kind === 'Missing' ? evidence : undefined;
  }
  for (const { segment, digests } of comparisons) {
    const expected = digests.get(copy.donor);
    if (expected === undefined || !keeps(copy.status, segment.from)) continue;
    const digest = await client.walDigest(timeline, segment, limits.walReadTimeoutMs, signal);
    if (digest.kind === 'Unreadable') return { kind: 'Missing', segments: [segment.name] };
    if (digest.kind === 'Read' && digest.sha256 !== expected)
      return { kind: 'Missing', segments: [segment.name], differs: true };
  }
  return undefined;
}
