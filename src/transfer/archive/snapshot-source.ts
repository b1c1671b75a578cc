import { join } from 'node:path';
import { assertNever } from '../../base/assert.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { explainDiskFailures } from '../../disk/disk-failure.ts';
import type { FileSystem } from '../../disk/file-system.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import type { RemoteStorage } from '../../remote-storage/remote-storage.ts';
import type { TimelineStatus } from '../../safekeeper/http-api/api.ts';
import type { PeerClient } from '../../safekeeper/http-api/peer-client.ts';
import { explainLength, segmentCount, snapshotSegmentRange } from '../../safekeeper/wal/wal-segment.ts';
import { donate } from '../donor/donate.ts';
import { loadTimeline } from '../timelines/load-timelines.ts';
import { readSafekeeperId } from '../timelines/safekeeper-identity.ts';
import type { TransferMemory } from '../transfer-memory.ts';
import type { SnapshotClaims } from '../recipient/validate.ts';
import { generatedBody, type SnapshotBody } from '../stream/watched-body.ts';
import { decodeZeroRuns, ZERO_RUNS } from '../stream/zero-runs.ts';

/**
 * A snapshot that has begun to arrive, and what its donor says about the timeline. The caller must read or destroy the
 * body.
 */
export interface SnapshotSource {
  readonly claims: SnapshotClaims;
  readonly body: SnapshotBody;
  /** Expected size of the segments, without tar headers. The real size may be larger if WAL is still being written. */
  readonly sizeBytes: number;
  /** Turns an error of the body into one that people understand. */
  readonly explain: (cause: unknown) => unknown;
}

/**
 * Requests a snapshot from a safekeeper or an agent. It first reads the donor's id, which must not be the recipient's
 * ("Verified ids" in docs/internals/recovery.md), then has the donor persist its state if the token allows that, and
 * reads the timeline's status. Failures: those of the client, `SnapshotToItself`, `TimelineNotFound`, `StatusUnknown`.
 */
export async function requestSnapshot(
  client: PeerClient,
  id: TenantTimelineId,
  recipient: SafekeeperId,
  { memory, log }: { readonly memory: TransferMemory; readonly log: Logger },
  signal: AbortSignal,
): Promise<SnapshotSource> {
  const node = await client.nodeStatus(signal);
  if (node.id === recipient) {
    const problem = `${client.url} is safekeeper ${node.id} itself, but a snapshot must be made for another safekeeper`;
    throw new Failure('SnapshotToItself', problem, { retry: 'never' });
  }
  await client.checkpoint(id, signal).catch((error: unknown) => {
    signal.throwIfAborted();
    log.debug({ problem: describeError(error) }, 'the donor did not persist its state');
  });
  const status = await readStatus(client, id, signal);
  const { body, isCoded } = await client.snapshot(id, recipient, signal, ZERO_RUNS);
  return {
    claims: {
      id,
      donor: client.url,
      server: status.server,
      flushLsn: status.flushLsn,
      lastLogTerm: status.lastLogTerm,
    },
    body: isCoded ? decodeZeroRuns(body, memory.zeros) : body,
    sizeBytes: snapshotBytes(status),
    explain: (cause) => explainCut(client.url, status, cause),
  };
}

async function readStatus(client: PeerClient, id: TenantTimelineId, signal: AbortSignal): Promise<TimelineStatus> {
  const answer = await client.timelineStatus(id, signal);
  const failure = (reason: string, problem: string) =>
    new Failure(reason, `${client.url} ${problem}`, { retry: 'after-change' });
  switch (answer.kind) {
    case 'Status':
      return answer.status;
    case 'NotFound':
      throw failure('TimelineNotFound', `has no timeline ${formatTenantTimelineId(id)}`);
    case 'Deleted':
      throw failure('TimelineNotFound', `says that timeline ${formatTenantTimelineId(id)} was deleted`);
    case 'Unreachable':
    case 'Unknown':
      throw failure('StatusUnknown', `does not report the state of the timeline: ${answer.problem}`);
    default:
      return assertNever(answer);
  }
}

/**
 * The failure for a snapshot that broke off, with the likely cause. Safekeepers give no reason when they break off in
 * two cases: there are too many segments, or the WAL ends exactly on a segment boundary, so that the next segment does
 * not exist yet.
 */
function explainCut(url: string, status: TimelineStatus, cause: unknown): Failure {
  const { flushLsn, server } = status;
  const atBoundary = flushLsn > 0n && flushLsn % BigInt(server.walSegmentSize) === 0n;
  const tooLong = explainLength({ ...status, walSegmentSize: server.walSegmentSize });
  const hint = atBoundary
    ? '; its WAL ends exactly on a segment boundary, which safekeepers cannot send: write one more WAL record (for example a checkpoint) on the compute'
    : tooLong === undefined
      ? ''
      : `; ${tooLong}: stop the safekeeper, and name its data directory with --from`;
  return new Failure('SnapshotBroken', `${url} cut its snapshot short: ${describeError(cause)}${hint}`, { cause });
}

export interface DirectoryOptions {
  readonly files: FileSystem;
  readonly memory: TransferMemory;
  readonly remoteStorage: RemoteStorage | undefined;
  /** Id of the directory's safekeeper, needed while there is no `safekeeper.id`. */
  readonly safekeeperId: SafekeeperId | undefined;
}

/**
 * Opens a timeline of a data directory; the caller must hold the directory's pid lock. Failures: those of
 * `safekeeper.id`, {@link loadTimeline} and {@link donate}, and `TimelineNotFound`.
 */
export async function openDirectorySnapshot(
  dataDirectory: string,
  id: TenantTimelineId,
  recipient: SafekeeperId,
  { files, memory, remoteStorage, safekeeperId }: DirectoryOptions,
  signal: AbortSignal,
): Promise<SnapshotSource> {
  const source = await readSafekeeperId(files, dataDirectory, safekeeperId);
  const timeline = await explainDiskFailures('the timeline cannot be read', async () => {
    if ((await files.status(join(dataDirectory, id.tenantId, id.timelineId))) === undefined) {
      const problem = `${dataDirectory} has no timeline ${formatTenantTimelineId(id)}`;
      throw new Failure('TimelineNotFound', problem, { retry: 'after-change' });
    }
    return await loadTimeline(files, dataDirectory, id, signal);
  });
  const { flushLsn, lastLogTerm, controlFile } = timeline;
  const parties = { source, destination: recipient, remoteStorage, keepsItsOwn: source === recipient };
  const body = generatedBody((stopped) =>
    donate(timeline, { ...parties, files, memory, meter: SILENT_METER }, AbortSignal.any([stopped, signal])),
  );
  return {
    claims: { id, donor: dataDirectory, server: controlFile.server, flushLsn, lastLogTerm },
    body,
    sizeBytes: snapshotBytes({ ...controlFile, flushLsn }),
    explain: (cause) =>
      cause instanceof Failure
        ? cause
        : new Failure('DiskFailed', `the timeline cannot be read: ${describeError(cause)}`, { cause }),
  };
}

/** A meter that counts nothing, because the code that reads the snapshot already counts its bytes. */
const SILENT_METER = { expect: () => undefined, addBytes: () => undefined, addSegment: () => undefined };

function snapshotBytes(
  state: Pick<TimelineStatus, 'remoteConsistentLsn' | 'backupLsn' | 'server'> & { readonly flushLsn: Lsn },
): number {
  const { walSegmentSize } = state.server;
  const range = snapshotSegmentRange({ ...state, walSegmentSize });
  return range === undefined ? 0 : Number(segmentCount(range)) * walSegmentSize;
}
