import { Failure } from '../../../base/failure.ts';
import type { SafekeeperId, TimelineId } from '../../../domain/ids.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn } from '../../../domain/lsn.ts';
import type { Members } from '../../../domain/members/members.ts';
import { type Member, type Membership, NO_MEMBERSHIP } from '../../../domain/membership.ts';
import { answersOf, type ProcessStart, type ReplicaStatus } from '../../../domain/observation.ts';
import type { PageserverAnswer } from '../../../domain/rescue/pageserver.ts';
import { hasWal, type History, PAGE_HEADER_BYTES_MAX, relate } from '../../../domain/history/history.ts';
import type { Ingested } from '../../../domain/history/ingested.ts';
import type { Holder } from '../../../domain/history/windows.ts';
import { limits } from '../../../base/limits.ts';
import { StorageControllerClient } from '../../../safekeeper/storage-controller.ts';
import { isRecordCut } from '../../../safekeeper/wal/cut-record.ts';
import { isWithinRecord } from '../../../safekeeper/wal/record-boundary.ts';
import { byteOfDigest } from '../../../safekeeper/http-api/wal-digest.ts';
import { REPLAY_STALL_MS } from '../../../domain/rescue/reseed.ts';
import { borrowedBy, isRelay } from '../../../domain/rescue/seed.ts';
import { readProcess } from '../../access/connection/safekeeper-handle.ts';
import type { Observed } from '../steps.ts';

// What a rescue asks safekeepers and the storage controller, beyond the replicas' statuses.

/** Segments between two looks at a long run of remote WAL. */
const STRIDE = 64n;
const STRIDES_MAX = 1_024;
const TAIL_BYTES = 8n;
const USUAL_PG_PORT = 5454;
const TOMBSTONES_KNOWN_MS = 60_000;
/** The storage controller answers ten requests a second for a tenant. Without a quorum it can begin a move, but not make one. */
const PLACEMENT_KNOWN_MS = 5 * 60_000;

interface Tombstones {
  readonly atMs: number;
  /** An upgrade ends the process that has answered. */
  readonly process: ProcessStart | undefined;
  readonly isLasting: Promise<boolean>;
}

/** By client, so that the timelines of a rescue share one request. */
const tombstones = new WeakMap<object, Tombstones>();

/**
 * See `RescueInput.hasLastingTombstones`. The release that gave tombstones a generation also began to refuse a pull with a
 * configuration that lacks the safekeeper. Older ones only fail to find the timeline, which does not exist.
 */
export async function findLastingTombstones(
  { cluster, timeline, clock }: Observed,
  { all }: Members,
  signal: AbortSignal,
) {
  const nowhere = { tenantId: timeline.tenantId, timelineId: '0'.repeat(32) as TimelineId };
  const ask = async (id: SafekeeperId) => {
    const handle = cluster.safekeepers.get(id);
    if (handle === undefined) return false;
    // Only a refusal is worth a request for the process.
    const wasLasting = (await tombstones.get(handle.client)?.isLasting) !== false;
    const process = wasLasting ? await readProcess(handle, signal) : undefined;
    const known = tombstones.get(handle.client);
    const isRecent = known !== undefined && clock.monotonicMs() - known.atMs < TOMBSTONES_KNOWN_MS;
    if (isRecent && (!wasLasting || known.process === process)) return await known.isLasting;
    // A `restore` that responds in its place refuses every pull.
    if (cluster.isWaiting(id)) return false;
    const request = { timeline: nowhere, hosts: [handle.peerUrl], membership: borrowedBy((id + 1n) as SafekeeperId) };
    const isLasting = handle.client.pullTimeline(request, limits.probeTimeoutMs, signal).then(
      ({ kind }) => kind !== 'NotMember',
      () => {
        tombstones.delete(handle.client);
        return false;
      },
    );
    tombstones.set(handle.client, { atMs: clock.monotonicMs(), process, isLasting });
    return await isLasting;
  };
  return (await Promise.all(all.map(ask))).includes(true);
}

/**
 * See `RescueInput.remoteLsn`. A safekeeper reads from remote storage what is not on its disk, so the operator needs no access to
 * the bucket. A replica with a file of the segment in question cannot see the upload of that segment.
 */
export async function findRemoteWal(
  { observation, cluster, timeline, record }: Observed,
  pageserver: PageserverAnswer,
  signal: AbortSignal,
): Promise<Lsn | undefined> {
  if (pageserver.kind !== 'Position') return undefined;
  const { baseline } = record.positions;
  // The end of another history says nothing about this one.
  const replicas = answersOf(observation).filter(
    ({ status }) => baseline === undefined || !hasWal(status) || relate(baseline, status).kind !== 'Other',
  );
  const end = replicas
    .map(({ status }) => (hasWal(status) ? status.flushLsn : INVALID_LSN))
    .reduce(maxLsn, pageserver.lowestLsn);
  const able = replicas.filter(({ status }) => status.flushLsn !== INVALID_LSN && status.timelineStartLsn <= end);
  const hasFile = ({ flushLsn, walSegmentSize, termHistory = [], ...status }: ReplicaStatus) =>
    flushLsn / BigInt(walSegmentSize) >= end / BigInt(walSegmentSize) &&
    !(status.timelineStartLsn === flushLsn && flushLsn === end && termHistory.length <= 1);
  const reader = able.find(({ status }) => !hasFile(status)) ?? able[0];
  const client = reader === undefined ? undefined : cluster.safekeepers.get(reader.id)?.client;
  if (reader === undefined || client === undefined) return undefined;
  const size = BigInt(reader.status.walSegmentSize);
  const gap = firstGap(baseline, end, size);
  const exists = async (segment: bigint) => {
    if (segment >= gap) return false;
    const until = lsn((segment + 1n) * size);
    const range = { from: maxLsn(end, lsn(until - TAIL_BYTES)), until };
    const digest = await client.walDigest(timeline, range, limits.probeTimeoutMs, signal);
    if (digest.kind === 'Unreadable' && digest.isStorageFailing === true)
      throw new Failure('Unreachable', 'remote storage does not say whether it has the segment');
    return digest.kind === 'Read';
  };
  const isShadowed = hasFile(reader.status);
  let last = end / size + (isShadowed ? 1n : 0n);
  try {
    if (!(await exists(last))) return isShadowed ? announcedEnd(replicas, end, size) : INVALID_LSN;
    if (!isShadowed && (await missesPageserver({ cluster, timeline }, reader, end, pageserver, signal)))
      return INVALID_LSN;
    for (let strides = 0; strides < STRIDES_MAX && (await exists(last + STRIDE)); strides++) last += STRIDE;
    for (const limit = last + STRIDE; last < limit && (await exists(last + 1n)); ) last++;
    // A compute may have filled the replica meanwhile, which has then read its own files.
    const now = await client.timelineStatus(timeline, signal);
    return now.kind === 'Status' && now.status.flushLsn === reader.status.flushLsn
      ? lsn((last + 1n) * size)
      : undefined;
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}

/** Safekeepers tell each other how far they have uploaded. */
function announcedEnd(replicas: readonly Holder[], end: Lsn, segmentBytes: bigint): Lsn | undefined {
  const announced = replicas.map(({ status }) => status.backupLsn ?? INVALID_LSN).reduce(maxLsn);
  return announced > end && announced % segmentBytes === 0n ? announced : undefined;
}

/** Whether the uploads are of a history in which no record begins where the pageserver stands. */
async function missesPageserver(
  observed: Pick<Observed, 'cluster' | 'timeline'>,
  { id, status }: Holder,
  end: Lsn,
  { lowestLsn }: Ingested,
  signal: AbortSignal,
): Promise<boolean> {
  const readByte = byteReaderOf(observed, id, signal, limits.fingerprintTimeoutMs);
  return end === lowestLsn && (await isWithinRecord(readByte, end, status.walSegmentSize)) === true;
}

/** The segment after `end` in which the timeline has begun again. It has zeros before that start, which no pageserver gets past. */
function firstGap(history: History | undefined, end: Lsn, segmentBytes: bigint): bigint | number {
  const { startLsn = INVALID_LSN } = history ?? {};
  const hasZeros = startLsn > end + PAGE_HEADER_BYTES_MAX && startLsn % segmentBytes > PAGE_HEADER_BYTES_MAX;
  return hasZeros ? startLsn / segmentBytes : Infinity;
}

/** See `RescueInput.isNextRecordCut`. False while the pageserver advances, and when the relay does not say. */
export async function findCutRecord(
  { observation, cluster, timeline, rescue }: Observed,
  pageserver: PageserverAnswer,
  unmovedMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  if (rescue?.phase !== 'Replaying' || unmovedMs < REPLAY_STALL_MS) return false;
  const relay = answersOf(observation).find(({ status }) => isRelay(status));
  if (pageserver.kind !== 'Position' || relay === undefined) return false;
  const readByte = byteReaderOf({ cluster, timeline }, relay.id, signal);
  try {
    return await isRecordCut(readByte, pageserver.lowestLsn, relay.status.flushLsn, relay.status.walSegmentSize);
  } catch {
    signal.throwIfAborted();
    return false;
  }
}

/** Reads single bytes of a replica's WAL, with one request each. */
export function byteReaderOf(
  { cluster, timeline }: Pick<Observed, 'cluster' | 'timeline'>,
  id: SafekeeperId,
  signal: AbortSignal,
  timeoutMs: number = limits.probeTimeoutMs,
) {
  const client = cluster.safekeepers.get(id)?.client;
  return async (from: Lsn) => {
    const digest = await client?.walDigest(timeline, { from, until: lsn(from + 1n) }, timeoutMs, signal);
    return digest === undefined ? undefined : byteOfDigest(digest);
  };
}

/** See `RescueInput.membership`. The storage controller knows best, then a replica, then the baseline. */
export async function findMembership(
  observed: Observed,
  members: Members,
  signal: AbortSignal,
): Promise<Membership | undefined> {
  const { record, tracking, clock } = observed;
  const { baseline } = record.positions;
  const known = Math.max(members.membership.generation, baseline?.generation ?? 0) as Membership['generation'];
  if (known === 0 && (baseline?.commitLsn ?? INVALID_LSN) !== INVALID_LSN) return NO_MEMBERSHIP;
  const [askedFor, atMs] = [`${known} ${members.all.join()} ${record.memberFacts.isConfigured}`, clock.monotonicMs()];
  const last = tracking.placement;
  if (last?.askedFor === askedFor && atMs - last.atMs < PLACEMENT_KNOWN_MS) return last.membership;
  const membership = await askForMembership(observed, members, known, signal);
  tracking.keepPlacement(membership === undefined ? undefined : { askedFor, atMs, membership });
  return membership;
}

async function askForMembership(
  { record, cluster, timeline }: Observed,
  members: Members,
  known: Membership['generation'],
  signal: AbortSignal,
): Promise<Membership | undefined> {
  const url = cluster.spec.storageController?.url;
  const controller =
    url === undefined ? undefined : new StorageControllerClient({ http: cluster.connection.storageController, url });
  const placement = await controller?.locate(timeline, signal).catch(() => 'NoAnswer' as const);
  if (placement === 'NoAnswer') return undefined;
  const placed =
    typeof placement === 'object' ? placement : { generation: known, members: members.all, newMembers: undefined };
  if (placed.generation === 0) return record.memberFacts.isConfigured ? undefined : NO_MEMBERSHIP;
  const isSame = placed.members.length === members.all.length && placed.members.every((id) => members.all.includes(id));
  if (placed.newMembers !== undefined || !isSame) return undefined;
  // Computes find members by their ids, so a guessed address does no harm.
  const memberOf = async (id: SafekeeperId): Promise<Member> =>
    members.membership.members.find((member) => member.id === id) ??
    (await controller?.member(id, signal).catch(() => undefined)) ?? {
      id,
      host: URL.parse(cluster.safekeepers.get(id)?.peerUrl ?? '')?.hostname ?? `safekeeper-${id}`,
      pgPort: USUAL_PG_PORT,
    };
  return { generation: placed.generation, members: await Promise.all(placed.members.map(memberOf)), newMembers: null };
}
