import { Failure } from '../../../base/failure.ts';
import { type SafekeeperId, sortedIds, type TimelineId } from '../../../domain/ids.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn } from '../../../domain/lsn.ts';
import type { Members } from '../../../domain/members/members.ts';
import { type Member, type Membership, NO_MEMBERSHIP } from '../../../domain/membership.ts';
import { answersOf, type Placement, type ProcessStart, type ReplicaStatus } from '../../../domain/observation.ts';
import type { PageserverAnswer } from '../../../domain/rescue/pageserver.ts';
import { PAGE_HEADER_BYTES_MAX, hasWal, isRelay, relate, type History } from '../../../domain/history/history.ts';
import { differsFromPageserver } from '../../../domain/history/ingested.ts';
import type { Holder } from '../../../domain/history/windows.ts';
import { limits } from '../../../base/limits.ts';
import { StorageControllerClient } from '../../../safekeeper/storage-controller.ts';
import { isRecordCut } from '../../../safekeeper/wal/cut-record.ts';
import type { RescueInput } from '../../../domain/rescue/rescue-plan.ts';
import { isUnderWay } from '../../../domain/rescue/rescue.ts';
import { REPLAY_STALL_MS } from '../../../domain/rescue/reseed.ts';
import { borrowedBy, isSeed } from '../../../domain/rescue/seed.ts';
import { readProcess } from '../../access/connection/safekeeper-handle.ts';
import { timeoutOf } from '../../access/inventory/inventory.ts';
import type { MembershipAnswer } from '../../state/tracking.ts';
import { byteReaderOf } from '../pageserver-commits.ts';
import type { Observed } from '../steps.ts';
import { compareRemoteWal } from './remote-commit.ts';

// A rescue needs some facts that the replicas' statuses do not show. This file requests them from safekeepers and the storage controller.

/** To find the end of the WAL in remote storage, the search first skips this many segments at a time. */
const STRIDE = 64n;
const STRIDES_MAX = 1_024;
const TAIL_BYTES = 8n;
const USUAL_PG_PORT = 5454;
const TOMBSTONES_KNOWN_MS = 60_000;
/**
 * How long a rescue caches the storage controller's list of a timeline's members. The controller answers only ten requests a second for a
 * tenant. The cached list stays correct, because the controller cannot finish a migration while the timeline's quorum is lost.
 */
const PLACEMENT_KNOWN_MS = 5 * 60_000;

export const NO_ANSWER: MembershipAnswer = { membership: undefined };

interface Tombstones {
  readonly atMs: number;
  /** The safekeeper's start time when `isLasting` was determined. A restart may upgrade Neon, and so make `isLasting` out of date. */
  readonly process: ProcessStart | undefined;
  readonly isLasting: Promise<boolean>;
}

/**
 * For each safekeeper, the cached result of the test in `findLastingTombstones`: whether it runs an old Neon that cannot create a removed
 * replica again without a restart. With this cache, the rescues of all timelines share one test.
 */
const tombstones = new WeakMap<object, Tombstones>();

/**
 * Whether any member runs an old Neon with *lasting tombstones*: once a replica was removed with Neon's exclusion request, the safekeeper
 * refuses to create that timeline again until it is restarted.
 *
 * Safekeepers do not report this behaviour, so the operator tests for another change that came in the same Neon release. It asks each
 * safekeeper to pull a timeline that does not exist, with a member list that omits this safekeeper. A newer Neon responds `NotMember`. An
 * old Neon does not check the list, and only fails to find the timeline.
 */
export async function findLastingTombstones(
  { cluster, timeline, clock }: Observed,
  { all }: Members,
  signal: AbortSignal,
) {
  const nowhere = { tenantId: timeline.tenantId, timelineId: '0'.repeat(32) as TimelineId };
  const ask = async (id: SafekeeperId) => {
    const handle = cluster.safekeepers.get(id);
    if (handle === undefined || timeoutOf(cluster.inventory, id) !== undefined) return false;
    // A safekeeper that ran an old Neon at the last test may have been upgraded since. An upgrade needs a restart, so use the cached result
    // only if the safekeeper's start time is unchanged. A safekeeper that already ran a new Neon needs no such check.
    const wasLasting = (await tombstones.get(handle.client)?.isLasting) !== false;
    const process = wasLasting ? await readProcess(handle, signal) : undefined;
    const known = tombstones.get(handle.client);
    const isRecent = known !== undefined && clock.monotonicMs() - known.atMs < TOMBSTONES_KNOWN_MS;
    if (isRecent && (!wasLasting || known.process === process)) return await known.isLasting;
    // Send no test pull while `restore` still responds in place of the safekeeper. `restore` refuses every pull, whatever Neon's version
    // is.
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
 * Finds where the timeline's WAL in remote storage ends (`RescueInput.remoteLsn`). The operator needs no access to the bucket: it asks a
 * safekeeper for WAL digests, and the safekeeper reads the segments that are not on its disk from remote storage. This method does not work
 * for a segment that is on the safekeeper's disk, because the safekeeper then reads the local file.
 */
export async function findRemoteWal(
  observed: Observed,
  pageserver: PageserverAnswer,
  signal: AbortSignal,
): Promise<Pick<RescueInput, 'remoteLsn' | 'unusedRemoteLsn'> | undefined> {
  if (pageserver.kind !== 'Position') return undefined;
  const { cluster, timeline, record } = observed;
  const { baseline } = record.positions;
  const replicas = replicasForSearch(observed, pageserver.lowestLsn);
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
      throw new Failure('Unreachable', 'it is not known whether remote storage has the segment');
    return digest.kind === 'Read';
  };
  const isShadowed = hasFile(reader.status);
  let last = end / size + (isShadowed ? 1n : 0n);
  try {
    if (!(await exists(last))) return { remoteLsn: isShadowed ? announcedEnd(replicas, end, size) : INVALID_LSN };
    for (let strides = 0; strides < STRIDES_MAX && (await exists(last + STRIDE)); strides++) last += STRIDE;
    for (const limit = last + STRIDE; last < limit && (await exists(last + 1n));) last++;
    const remoteLsn = lsn((last + 1n) * size);
    const isNext = !isShadowed && end === pageserver.lowestLsn;
    const found = isNext ? await withoutUnproven(observed, reader, end, remoteLsn, signal) : { remoteLsn };
    // Discard the result if the replica has grown during the search. The safekeeper may then have read WAL that a compute has just sent it,
    // instead of segments in remote storage.
    const now = await client.timelineStatus(timeline, signal);
    return now.kind === 'Status' && now.status.flushLsn === reader.status.flushLsn ? found : undefined;
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}

/**
 * Selects the replicas on which `findRemoteWal` bases its search for more WAL in remote storage. The search begins at the end of their WAL,
 * or at the pageserver's `position` if that is higher. One of their safekeepers does the reading of remote storage.
 */
function replicasForSearch({ observation, record, rescue }: Observed, position: Lsn): Holder[] {
  const { baseline } = record.positions;
  // Ignore replicas that have another history than the baseline or the pageserver. The rescue does not keep their WAL, so it does not
  // matter where that WAL ends.
  const isOther = (status: ReplicaStatus) =>
    differsFromPageserver(status) ||
    (baseline !== undefined && hasWal(status) && relate(baseline, status).kind === 'Other');
  const fitting = answersOf(observation).filter(({ status }) => !isOther(status));
  // In the phase `Probing`, the rescue has created seeds for this search, so use only those. An older replica is unsuitable: if it has a
  // segment on disk, its safekeeper reads that file instead of the one in remote storage.
  const start = { lsn: position, relayUntilLsn: undefined };
  const seeds = rescue?.phase === 'Probing' ? fitting.filter(({ status }) => isSeed(status, start)) : [];
  return seeds.length > 0 ? seeds : fitting;
}

/**
 * The LSN up to which the safekeepers say that they have uploaded WAL (`backup_lsn`). They share this LSN with each other, so it includes
 * the uploads of a safekeeper that has since lost its disk. Undefined unless the LSN is higher than `end` and lies on a segment boundary.
 */
function announcedEnd(replicas: readonly Holder[], end: Lsn, segmentBytes: bigint): Lsn | undefined {
  const announced = replicas.map(({ status }) => status.backupLsn ?? INVALID_LSN).reduce(maxLsn);
  return announced > end && announced % segmentBytes === 0n ? announced : undefined;
}

/**
 * Remote storage may have WAL that the pageserver has not read, from `position` to `endLsn`. A rescue may use that WAL only if it continues
 * the pageserver's history. So remote storage and the pageserver must have the same last commit before `position`. If they do, `endLsn` is
 * returned as `remoteLsn`. If the commit differs or cannot be found, `endLsn` is returned as `unusedRemoteLsn`.
 *
 * The WAL is accepted without the comparison in these cases:
 * - The rescue is already under way.
 * - A request fails. The rescue makes the comparison later.
 * - The given replica begins at or after `position`, so its safekeeper cannot read the earlier WAL. Here too, the rescue compares later.
 */
async function withoutUnproven(
  observed: Observed,
  { id, status }: Holder,
  position: Lsn,
  endLsn: Lsn,
  signal: AbortSignal,
) {
  if (isUnderWay(observed.rescue) || status.timelineStartLsn >= position) return { remoteLsn: endLsn };
  const wal = { id, startLsn: status.timelineStartLsn, endLsn, segmentBytes: status.walSegmentSize };
  try {
    if ((await compareRemoteWal(observed, wal, position, signal)) !== 'Yes')
      return { remoteLsn: INVALID_LSN, unusedRemoteLsn: endLsn };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof Failure)) throw error;
  }
  return { remoteLsn: endLsn };
}

/**
 * Finds the first segment after `end` that a pageserver could not read through, and returns its number, or Infinity if there is none. Such
 * a segment arises when a rescue or a compute creates the timeline again in the middle of a segment: the part before the new start is all
 * zeros.
 */
function firstGap(history: History | undefined, end: Lsn, segmentBytes: bigint): bigint | number {
  const { startLsn = INVALID_LSN } = history ?? {};
  const hasZeros = startLsn > end + PAGE_HEADER_BYTES_MAX && startLsn % segmentBytes > PAGE_HEADER_BYTES_MAX;
  return hasZeros ? startLsn / segmentBytes : Infinity;
}

/**
 * Whether the pageserver is stuck because the WAL from remote storage ends in the middle of a record (`RescueInput.isNextRecordCut`). To
 * find out, the operator reads that record's header from the relay, once the pageserver has stopped advancing. False if that read fails.
 */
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

/**
 * The membership configuration for the replicas that a rescue creates (`RescueInput.membership`). It comes from the storage controller if
 * possible, otherwise from a replica, and otherwise from the baseline. If the controller has migrated the timeline to other members, the
 * result has no configuration, and names the new members in `movedTo`.
 */
export async function findMembership(
  observed: Observed,
  members: Members,
  signal: AbortSignal,
): Promise<MembershipAnswer> {
  const { cluster, record, tracking, clock, rescue } = observed;
  const { baseline } = record.positions;
  const kept = rescue?.way === 'Pageserver' && isUnderWay(rescue) ? rescue.generation : 0;
  const known = Math.max(members.membership.generation, baseline?.generation ?? 0, kept) as Membership['generation'];
  if (known === 0 && (baseline?.commitLsn ?? INVALID_LSN) !== INVALID_LSN) return { membership: NO_MEMBERSHIP };
  const [askedFor, atMs] = [`${known} ${members.all.join()} ${record.memberFacts.isConfigured}`, clock.monotonicMs()];
  const last = tracking.placement;
  if (last?.askedFor === askedFor && atMs - last.atMs < PLACEMENT_KNOWN_MS) return last.answer;
  const answer = await askForMembership(observed, members, known, signal);
  tracking.keepPlacement(answer === undefined ? undefined : { askedFor, atMs, answer });
  // The storage controller has migrated the timeline. Reconcile again at once, to plan with the new members (see `resolveMembers`).
  if (answer?.movedTo !== undefined) cluster.enqueue(record, 'user');
  return answer ?? NO_ANSWER;
}

async function askForMembership(
  { record, cluster, timeline }: Observed,
  members: Members,
  known: Membership['generation'],
  signal: AbortSignal,
): Promise<MembershipAnswer | undefined> {
  const url = cluster.spec.storageController?.url;
  const controller =
    url === undefined ? undefined : new StorageControllerClient({ http: cluster.connection.storageController, url });
  const placement = await controller?.locate(timeline, signal).catch(() => 'NoAnswer' as const);
  if (placement === 'NoAnswer') return undefined;
  const placed =
    typeof placement === 'object' ? placement : { generation: known, members: members.all, newMembers: undefined };
  if (placed.generation === 0) return record.memberFacts.isConfigured ? undefined : { membership: NO_MEMBERSHIP };
  const isSame = placed.members.length === members.all.length && placed.members.every((id) => members.all.includes(id));
  if (placed.newMembers !== undefined) return undefined;
  const later =
    placed === placement && record.memberFacts.isConfigured && isLater(placed, members, known) ? placed : undefined;
  if (!isSame)
    return later === undefined ? undefined : { ...NO_ANSWER, movedTo: sortedIds(later.members), placement: later };
  // If a member's address is not known, guess it. A wrong address does no harm, because computes identify members by their ids.
  const memberOf = async (id: SafekeeperId): Promise<Member> =>
    members.membership.members.find((member) => member.id === id) ??
    (await controller?.member(id, signal).catch(() => undefined)) ?? {
      id,
      host: URL.parse(cluster.safekeepers.get(id)?.peerUrl ?? '')?.hostname ?? `safekeeper-${id}`,
      pgPort: USUAL_PG_PORT,
    };
  const named = await Promise.all(placed.members.map(memberOf));
  return { membership: { generation: placed.generation, members: named, newMembers: null }, placement: later };
}

/**
 * Whether the storage controller has a newer membership configuration than `members`. The controller's generation must also be at least
 * `known`, the highest one seen so far. It can be lower if the controller's database was restored from a backup.
 */
function isLater({ generation }: Placement, members: Members, known: Membership['generation']): boolean {
  return generation >= known && generation > members.membership.generation;
}
