import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import type { RateLimit } from '../../base/rate-limit.ts';
import { explainDiskFailures } from '../../disk/disk-failure.ts';
import type { FileSystem } from '../../disk/file-system.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import { isMember, type Membership } from '../../domain/membership.ts';
import type { RemoteStorage } from '../../remote-storage/remote-storage.ts';
import { CONTROL_FILE_NAME } from '../../safekeeper/control-file/control-file-codec.ts';
import type { TimelineStatus } from '../../safekeeper/http-api/api.ts';
import { explainLength, segmentCount, snapshotSegmentRange } from '../../safekeeper/wal/wal-segment.ts';
import { chooseDonor, identifyPeers, termFloor } from './choose-donor.ts';
import type { CommittedPrefix } from './committed-prefix.ts';
import { openControlFileCopy } from './control-file-copy.ts';
import { SyncQueue } from '../stream/file-writer.ts';
import { install } from '../timelines/install.ts';
import { askHosts, type Connect, type PeerStatus } from '../peer-statuses.ts';
import { receive } from './receive.ts';
import { receiveVerified } from './receive-verified.ts';
import type { WalPeer } from './shared-wal.ts';
import type { TimelineMap, TombstoneRule } from '../timelines/timeline-map.ts';
import { describeMembership, timelineDeleted, timelineNotLoaded } from '../transfer-failure.ts';
import type { TransferRegistry } from '../transfer-progress.ts';
import { requireGeneration, type SnapshotPromise, validate } from './validate.ts';
import { countBytes, type SnapshotBody } from '../stream/watched-body.ts';
import { openWalCopy } from './wal-copy.ts';
import { walServiceRemedy } from '../wal-services.ts';
import { decodeZeroRuns, ZERO_RUNS } from '../stream/zero-runs.ts';

export interface PullRequest extends TenantTimelineId {
  /** Possible donors: URLs with scheme, without trailing slash. */
  readonly httpHosts: readonly string[];
  /** The configuration to install; undefined keeps the donor's. */
  readonly membership: Membership | undefined;
  readonly ignoreTombstone: boolean;
}

export interface CopyOptions {
  readonly transfers: TransferRegistry;
  /** Longest wait for the donor's next byte. */
  readonly stallTimeoutMs: number;
  /** When set, every record is checked, and damaged ones are taken from these peers. */
  readonly witnesses?: readonly WalPeer[];
  /** Committed WAL that was copied earlier, so that only the rest has to be fetched. */
  readonly prefix?: CommittedPrefix | undefined;
  /** Wraps the installation of the complete copy, to move an existing replica out of its way. */
  readonly replacing?: ((install: () => Promise<unknown>) => Promise<unknown>) | undefined;
  /** Limits the rate at which bytes are received from donors. Several copies may share one limit. */
  readonly rate?: RateLimit | undefined;
}

/** URL of the donor as given in the request; null when there was nothing to pull. */
export interface PullOutcome {
  readonly safekeeperHost: string | null;
}

export interface PullOptions extends CopyOptions {
  readonly connect: Connect;
  /** This safekeeper's remote storage; undefined when it is not known. */
  readonly remoteStorage: RemoteStorage | undefined;
}

/**
 * Restores a timeline from the most advanced of the hosts. Either everything succeeds or nothing changes, and the temp
 * directory is always removed. Failures with the messages of safekeepers: `NotAMember`, `NotEnoughAnswers`,
 * `GenerationConflict`, `TimelineDeleted`, `TimelineNotLoaded`, `CreationConflict`, `SnapshotBroken`. Others:
 * `InvalidSnapshot`, `DonorStalled`, `NoDonor`, `DiskFull`, `DiskFailed`, `OtherFileSystem`, those of
 * remote storage, or the signal's reason.
 */
export async function handlePullRequest(
  map: TimelineMap,
  request: PullRequest,
  options: PullOptions,
  signal: AbortSignal,
): Promise<PullOutcome> {
  try {
    return await explainDiskFailures('the timeline cannot be written', () =>
      pullUnlessThere(map, request, options, signal),
    );
  } catch (error) {
    signal.throwIfAborted();
    throw error instanceof Failure && error.reason === 'CreationInProgress' ? creationConflict() : error;
  }
}

async function pullUnlessThere(
  map: TimelineMap,
  request: PullRequest,
  options: PullOptions,
  signal: AbortSignal,
): Promise<PullOutcome> {
  const id = { tenantId: request.tenantId, timelineId: request.timelineId };
  const rule = { generation: request.membership?.generation, ignore: request.ignoreTombstone };
  requireMember(map, request.membership);
  const hasDirectory = (await map.files.status(map.directoryOf(id))) !== undefined;
  if (await alreadyExists(map, id, request.membership, signal)) return { safekeeperHost: null };
  refuseEarly(map, id, rule, hasDirectory);
  const statuses = await askHosts(id, request.httpHosts, options.connect, map.log, signal);
  for (const { status, host } of statuses) {
    requireGeneration(id, request.membership, status.membership.generation, host);
  }
  const donor = chooseDonor(await identifyPeers(statuses, map.safekeeperId, map.peerIds, signal), statuses);
  const { flushLsn, lastLogTerm, server } = donor.status;
  const promise: SnapshotPromise = {
    id,
    donor: donor.host,
    recipient: map.safekeeperId,
    remoteStorage: options.remoteStorage,
    server,
    flushLsn,
    lastLogTerm,
    termFloor: termFloor(statuses),
    membership: request.membership,
  };
  return await pullFrom(map, donor, promise, rule, options, signal);
}

/**
 * Pulls from the donor that the caller has chosen: receive into a temp directory, validate, make durable, install.
 * Failures as in {@link handlePullRequest}, except that errors of the disk are thrown as they are.
 */
export async function pullFrom(
  map: TimelineMap,
  donor: PeerStatus,
  promise: SnapshotPromise,
  rule: TombstoneRule,
  options: CopyOptions,
  signal: AbortSignal,
): Promise<PullOutcome> {
  const { id } = promise;
  const { files, memory } = map;
  using transfer = options.transfers.begin('Pull', id, donor.host);
  transfer.meter.expect(expectedBytes(donor.status));
  await using temp = await map.createTempDirectory(id);
  const { stallTimeoutMs, rate, witnesses, replacing } = options;
  const walCopy = { services: map.walServices, zeros: memory.holeZeros, rate, clock: map.clock };
  // With this queue, the last segments are synced in the background while the copy is validated.
  await using syncs = new SyncQueue();
  const receiving = {
    map,
    files,
    memory,
    syncs,
    meter: transfer.meter,
    stallTimeoutMs,
    rate,
    directory: temp.path,
    donor,
  };
  const receiveAll = async () => {
    const body =
      (await openControlFileCopy(id, donor, signal)) ??
      (await openWalCopy(id, donor, walCopy, signal)) ??
      (await openSnapshot(map, donor, id, rate, signal));
    return await (witnesses === undefined
      ? receive(body, temp.path, receiving, signal)
      : receiveVerified(body, promise, { ...receiving, witnesses }, signal));
  };
  const received =
    (await options.prefix?.complete({ ...receiving, witnesses: witnesses ?? [] }, signal)) ?? (await receiveAll());
  const { controlFile, controlFileBytes, flushLsn } = await validate(files, temp.path, received, promise, signal);
  await addControlFile(files, temp.path, controlFileBytes, syncs, signal);
  await syncs.drain();
  await files.syncDirectory(temp.path);
  await requireUndeleted(donor, id, signal);
  const installCopy = async () => {
    const claim = map.markCreation(id, rule);
    if (claim.kind === 'AlreadyExists') return { safekeeperHost: null };
    using mark = claim.mark;
    await install(map, mark, { path: temp.path, controlFile, flushLsn });
    temp.release();
    return { safekeeperHost: donor.host };
  };
  if (replacing === undefined) return await installCopy();
  await replacing(installCopy);
  return { safekeeperHost: donor.host };
}

async function openSnapshot(
  { safekeeperId, memory }: TimelineMap,
  donor: PeerStatus,
  id: TenantTimelineId,
  rate: RateLimit | undefined,
  signal: AbortSignal,
): Promise<SnapshotBody> {
  await requireSendable(donor, id, signal);
  const { body, isCoded } = await donor.client.snapshot(id, safekeeperId, signal, ZERO_RUNS);
  const sent = rate === undefined ? body : countBytes(body, rate);
  return isCoded ? decodeZeroRuns(sent, memory.holeZeros) : sent;
}

/**
 * Throws a Failure `TooManySegments` if the timeline has more segments than a safekeeper sends in a snapshot. A donor
 * that is an agent passes, because agents have a much higher limit.
 */
async function requireSendable(
  { client, host, status }: PeerStatus,
  id: TenantTimelineId,
  signal: AbortSignal,
): Promise<void> {
  const tooLong = explainLength({ ...status, walSegmentSize: status.server.walSegmentSize });
  if (tooLong === undefined) return;
  const view = await client.walServiceView(id, signal).catch(() => undefined);
  signal.throwIfAborted();
  const isAgent = view !== undefined && view.port === undefined;
  if (isAgent) return;
  throw new Failure(
    'TooManySegments',
    `${host} cannot send the whole timeline over its HTTP API: ${tooLong}. Streaming the WAL has no such limit: ${walServiceRemedy(host)}`,
  );
}

/**
 * Throws if the donor has deleted the timeline during the copy. A safekeeper finishes a running snapshot before it
 * deletes, so the copy looks fine, but installing it would bring a deleted timeline back. The caller has to decide
 * again, because the copy is still wanted if the donor was only excluded.
 */
async function requireUndeleted(
  { client, host }: PeerStatus,
  id: TenantTimelineId,
  signal: AbortSignal,
): Promise<void> {
  const answer = await client.timelineStatus(id, signal);
  const isBeingDeleted = answer.kind === 'Unknown' && answer.isBeingDeleted === true;
  if (!isBeingDeleted && answer.kind !== 'Deleted' && answer.kind !== 'NotFound') return;
  throw new Failure('SnapshotBroken', `${host} has deleted the timeline during the copy`);
}

/**
 * Writes the control file without a temporary name. That is safe, because nothing reads the directory until it is
 * moved.
 */
async function addControlFile(
  files: FileSystem,
  directory: string,
  content: Uint8Array,
  syncs: SyncQueue,
  signal: AbortSignal,
): Promise<void> {
  const file = await files.open(join(directory, CONTROL_FILE_NAME), 'Create');
  try {
    await file.writev([content], 0);
    await syncs.add(file, signal);
  } catch (error) {
    await file[Symbol.asyncDispose]();
    throw error;
  }
}

function requireMember(map: TimelineMap, membership: Membership | undefined): void {
  if (membership === undefined || isMember(membership, map.safekeeperId)) return;
  const wanted = describeMembership(membership);
  throw new Failure(
    'NotAMember',
    `refused to pull timeline with ${wanted}, node ${map.safekeeperId} is not member of it`,
    { retry: 'after-change' },
  );
}

/** Whether this safekeeper already has the timeline. If so, the timeline adopts `membership` if that is newer. */
async function alreadyExists(
  map: TimelineMap,
  id: TenantTimelineId,
  membership: Membership | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  const lookup = map.find(id);
  if (lookup.kind !== 'Present') return false;
  const { timeline } = lookup;
  if (membership !== undefined && membership.generation > timeline.controlFile.membership.generation) {
    await timeline.switchMembership(membership, signal);
  }
  return true;
}

/**
 * Refuses before the download what the installation would refuse after it. `hasDirectory` must be read before the map:
 * otherwise a timeline installed in between looks like one that could not be loaded.
 */
function refuseEarly(map: TimelineMap, id: TenantTimelineId, rule: TombstoneRule, hasDirectory: boolean): void {
  if (map.find(id).kind === 'CreationInProgress') throw creationConflict();
  if (!rule.ignore && map.tombstones.blocks(id, rule.generation)) throw timelineDeleted(id);
  if (hasDirectory) throw timelineNotLoaded(id);
}

/**
 * The size of the segments to copy. The control file's few hundred bytes are left out, because its size is not known
 * yet.
 */
function expectedBytes(status: TimelineStatus): number {
  const { walSegmentSize } = status.server;
  const range = snapshotSegmentRange({ ...status, walSegmentSize });
  return range === undefined ? 0 : Number(segmentCount(range)) * walSegmentSize;
}

/** The failure for a pull while another request is creating or installing the timeline. That request may still fail. */
function creationConflict(): Failure {
  return new Failure('CreationConflict', 'Creation in progress');
}
