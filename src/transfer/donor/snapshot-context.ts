import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { formatTenantTimelineId, type SafekeeperId } from '../../domain/ids.ts';
import type { Term } from '../../domain/term.ts';
import type { RemoteStorage } from '../../remote-storage/remote-storage.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import { segmentCount, type SegmentRange, snapshotSegmentRange } from '../../safekeeper/wal/wal-segment.ts';
import type { Timeline } from '../timelines/timeline.ts';
import { handOver, type ObjectCopy, withoutUploads } from '../uploaded-segment.ts';

export interface SnapshotParties {
  /** The safekeeper that owns the timeline. */
  readonly source: SafekeeperId;
  readonly destination: SafekeeperId;
  /** Remote storage that both safekeepers use; undefined when it is not known here. */
  readonly remoteStorage: RemoteStorage | undefined;
  /**
   * Whether the snapshot is for the same safekeeper, on another disk. The control file then keeps naming that
   * safekeeper's partial segment in remote storage, and the segment is not copied.
   */
  readonly keepsItsOwn?: boolean;
}

/** Content of a snapshot, fixed when it starts. */
export interface SnapshotContext {
  readonly timeline: Timeline;
  /** The control file that is sent. */
  readonly controlFile: ControlFile;
  /** Undefined when only the control file is sent. */
  readonly segments: SegmentRange | undefined;
  readonly term: Term;
  readonly lastLogTerm: Term;
}

/**
 * Captures the state to be sent, under the timeline's lock. If the source has a partial segment in remote storage, it
 * is then copied for the destination. That copy runs without the lock, because it may take long and the captured state
 * stays valid. Failures: `RemoteStorageNotConfigured`, those of {@link handOver} and of the copy of an offloaded
 * timeline.
 */
export async function startSnapshot(
  timeline: Timeline,
  parties: SnapshotParties,
  signal: AbortSignal,
): Promise<SnapshotContext> {
  const { copy, ...context } = await takeState(timeline, parties, signal);
  if (copy === undefined) return context;
  const { controlFile } = context;
  const isOffloaded = controlFile.eviction.kind === 'Offloaded';
  const isCopied = await copyObject(copy, parties.remoteStorage, signal).catch((error: unknown) => {
    signal.throwIfAborted();
    if (isOffloaded) throw error;
    return false;
  });
  timeline.cancelled.throwIfAborted();
  return isCopied ? context : { ...context, controlFile: withoutUploads(controlFile) };
}

async function copyObject(
  { from, to }: ObjectCopy,
  remoteStorage: RemoteStorage | undefined,
  signal: AbortSignal,
): Promise<true> {
  if (remoteStorage === undefined) throw remoteStorageNotConfigured();
  await remoteStorage.copy(from, to, signal);
  return true;
}

async function takeState(
  timeline: Timeline,
  { source, destination, remoteStorage, keepsItsOwn = false }: SnapshotParties,
  signal: AbortSignal,
): Promise<SnapshotContext & { readonly copy: ObjectCopy | undefined }> {
  using _lock = await timeline.lock(signal);
  const { flushLsn, lastLogTerm } = timeline;
  const { eviction, remoteConsistentLsn, backupLsn, server, term } = timeline.controlFile;
  const isOffloaded = eviction.kind === 'Offloaded';
  if (isOffloaded && remoteStorage === undefined && !keepsItsOwn) throw remoteStorageNotConfigured();
  const { walSegmentSize } = server;
  const range = snapshotSegmentRange({ remoteConsistentLsn, backupLsn, flushLsn, walSegmentSize });
  const segments = isOffloaded ? undefined : range;
  const handedOver = handOver(timeline.controlFile, source, destination, keepsItsOwn);
  return { timeline, segments, term, lastLogTerm, ...handedOver };
}

/**
 * Throws a Failure `TooManySegments` for more segments than `limits.copySegmentCountMax`. Safekeepers send at most a
 * thousand, but receive any number. Our limit is higher, because only this code can send the timelines of a safekeeper
 * that no longer starts.
 */
export function requireBoundedSegments(segments: SegmentRange | undefined): void {
  const count = segments === undefined ? 0n : segmentCount(segments);
  if (count <= BigInt(limits.copySegmentCountMax)) return;
  throw new Failure(
    'TooManySegments',
    `snapshot is called on timeline with ${count} segments, but the limit is ${limits.copySegmentCountMax}`,
    { retry: 'after-change' },
  );
}

/**
 * Throws a Failure `TermChanged` when the terms have changed since the start, because the snapshot could then mix WAL
 * of two histories. WAL that was only appended does no harm. Throws `TimelineUnevicted` when a timeline that was
 * offloaded at the start is now on the disk again: its WAL may continue beyond the end that the sent control file
 * names.
 */
export function finishSnapshot(context: SnapshotContext): void {
  const { timeline } = context;
  const { term, eviction } = timeline.controlFile;
  if (context.controlFile.eviction.kind === 'Offloaded' && eviction.kind !== 'Offloaded') {
    const what = `${formatTenantTimelineId(timeline.id)} was un-evicted during snapshot`;
    throw new Failure('TimelineUnevicted', `${what}: ask for it again`);
  }
  if (term === context.term && timeline.lastLogTerm === context.lastLogTerm) return;
  throw new Failure(
    'TermChanged',
    `term(s) of ${formatTenantTimelineId(timeline.id)} changed during snapshot: were term=${context.term}, ` +
      `last_log_term=${context.lastLogTerm}, now term=${term}, last_log_term=${timeline.lastLogTerm}`,
  );
}

function remoteStorageNotConfigured(): Failure {
  const problem = 'the timeline is offloaded, and its remote storage is not known: name it with --remote-storage';
  return new Failure('RemoteStorageNotConfigured', problem, { retry: 'after-change' });
}
