import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { explainDiskFailures } from '../../disk/disk-failure.ts';
import { writeFileDurably } from '../../disk/durable.ts';
import { inPlaceOfSeal, isSeal } from '../../disk/seal.ts';
import type { TempDirectory } from '../../disk/temp-directory.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../../domain/ids.ts';
import { INVALID_LSN, type Lsn } from '../../domain/lsn.ts';
import { INITIAL_TERM, lastLogTerm, type Term } from '../../domain/term.ts';
import { CONTROL_FILE_NAME } from '../../safekeeper/control-file/control-file-codec.ts';
import { isWalSegmentSize } from '../../safekeeper/wal/wal-segment.ts';
import { SyncQueue } from '../stream/file-writer.ts';
import { install } from '../timelines/install.ts';
import { type OpenedArchive, type ReceivedSnapshot, receiveSegments, type RecordCheck } from '../recipient/receive.ts';
import { findWalEndOnDisk, type Timeline } from '../timelines/timeline.ts';
import type { TimelineMap } from '../timelines/timeline-map.ts';
import { invalidSnapshot, timelineDeleted, timelineNotLoaded } from '../transfer-failure.ts';
import type { TransferMeter } from '../transfer-progress.ts';
import { checkContent, type SnapshotPromise, validateContent } from '../recipient/validate.ts';
import type { BodyWatch } from '../stream/watched-body.ts';

export interface StageOptions extends BodyWatch {
  readonly meter: TransferMeter;
  /** Archives may come from anywhere, so every record is checked. */
  readonly checkRecords: RecordCheck;
}

/**
 * An archive's content in a temp directory of the target data directory: whole, durable, but without a control file.
 * Disposing it removes the directory, unless the timeline was installed.
 */
export interface StagedArchive extends AsyncDisposable {
  readonly id: TenantTimelineId;
  readonly received: ReceivedSnapshot;
  /** End of the log. It has to be compared with the peers' before the timeline may be installed. */
  readonly flushLsn: Lsn;
  readonly lastLogTerm: Term;
  readonly directory: TempDirectory;
}

/**
 * Unpacks an archive and checks that it is complete. Only the peers can tell whether it is recent enough. Failures:
 * those of {@link requireAbsent}, `InvalidSnapshot`, those of the body, `DiskFull`, `DiskFailed`, or the signal's
 * reason.
 */
export async function stageArchive(
  map: TimelineMap,
  opened: OpenedArchive,
  options: StageOptions,
  signal: AbortSignal,
): Promise<StagedArchive> {
  const { tenantId, timelineId } = opened.controlFile;
  const id = { tenantId, timelineId };
  return await explainDiskFailures('the archive cannot be unpacked', async () => {
    await requireAbsent(map, id);
    const directory = await map.createTempDirectory(id);
    try {
      return {
        id,
        directory,
        ...(await unpack(map, opened, directory.path, options, signal)),
        ...disposedWith(directory),
      };
    } catch (error) {
      await directory[Symbol.asyncDispose]();
      throw error;
    }
  });
}

async function unpack(
  { files, memory }: TimelineMap,
  opened: OpenedArchive,
  path: string,
  options: StageOptions,
  signal: AbortSignal,
): Promise<Pick<StagedArchive, 'received' | 'flushLsn' | 'lastLogTerm'>> {
  const { controlFile } = opened;
  const { server, commitLsn, termHistory, tenantId, timelineId } = controlFile;
  if (commitLsn !== INVALID_LSN && !isWalSegmentSize(server.walSegmentSize)) {
    throw invalidSnapshot(`${server.walSegmentSize} is not a segment size`);
  }
  // With this queue, the last segments are synced in the background while the WAL is checked.
  await using syncs = new SyncQueue();
  const received = await receiveSegments(opened, path, { ...options, files, memory, syncs }, signal);
  const flushLsn = await findWalEndOnDisk(files, path, controlFile, signal);
  const claims = { id: { tenantId, timelineId }, donor: 'the archive', server, flushLsn, lastLogTerm: INITIAL_TERM };
  checkContent(received, flushLsn, claims);
  await options.checkRecords(received, path, signal);
  await syncs.drain();
  return { received, flushLsn, lastLogTerm: lastLogTerm(termHistory, flushLsn) };
}

function disposedWith(directory: TempDirectory): AsyncDisposable {
  return { [Symbol.asyncDispose]: () => directory[Symbol.asyncDispose]() };
}

/**
 * Installs a staged archive: writes its control file, adapted to the term, configuration and remote storage in
 * `promise`, and moves the directory to its final place. The caller must have checked `promise` against the peers just
 * before. Failures: those of {@link validateContent} and {@link requireAbsent}, `DiskFull`, `DiskFailed`, or the
 * signal's reason; the data directory is then unchanged.
 */
export async function installStaged(
  map: TimelineMap,
  staged: StagedArchive,
  promise: SnapshotPromise,
  signal: AbortSignal,
): Promise<Timeline> {
  const { id, directory, received, flushLsn } = staged;
  const { controlFile, controlFileBytes } = await validateContent(received, flushLsn, promise, signal);
  return await explainDiskFailures('the timeline cannot be installed', async () => {
    await writeFileDurably(map.files, join(directory.path, CONTROL_FILE_NAME), controlFileBytes);
    signal.throwIfAborted();
    await requireAbsent(map, id);
    const claim = map.markCreation(id, { generation: promise.membership?.generation, ignore: false });
    if (claim.kind === 'AlreadyExists') throw timelineExists(map, id);
    using mark = claim.mark;
    const timeline = await inPlaceOfSeal(map.files, map.directoryOf(id), () =>
      install(map, mark, { path: directory.path, controlFile, flushLsn }),
    );
    directory.release();
    return timeline;
  });
}

/**
 * Checks that the data directory has neither the timeline nor a tombstone for it. A seal is allowed. Throws a Failure
 * `TimelineExists`, `TimelineNotLoaded` or `TimelineDeleted`.
 */
async function requireAbsent(map: TimelineMap, id: TenantTimelineId): Promise<void> {
  const lookup = map.find(id);
  if (lookup.kind === 'Present') throw timelineExists(map, id);
  if (lookup.kind === 'Deleted') throw timelineDeleted(id);
  const directory = map.directoryOf(id);
  if ((await map.files.status(directory)) !== undefined && !(await isSeal(map.files, directory)))
    throw timelineNotLoaded(id);
}

function timelineExists({ dataDirectory }: TimelineMap, id: TenantTimelineId): Failure {
  const problem = `${dataDirectory} has timeline ${formatTenantTimelineId(id)} already: nothing is overwritten`;
  return new Failure('TimelineExists', problem, { retry: 'after-change' });
}
