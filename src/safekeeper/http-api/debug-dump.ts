import * as z from 'zod';
import type { TenantTimelineId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import { type SegmentNumber, segmentStart } from '../wal/wal-segment.ts';
import { list, optional, record, text } from './decode.ts';
import { decodeResponse, decoders, eviction, parseResponse, serverInfo } from './wire.ts';

/** Location of a timeline's WAL, from `GET /v1/debug_dump`, which does not read the timeline's files. */
export interface WalPlacement {
  /** The WAL is only in remote storage. A request that reads WAL makes the safekeeper download it again. */
  readonly isOffloaded: boolean;
  readonly timelineStartLsn: Lsn;
  /** Start of this replica's own WAL. */
  readonly localStartLsn: Lsn;
  /** The full segments before this LSN are in remote storage. */
  readonly backupLsn: Lsn;
  /**
   * The safekeeper has removed the segments before this LSN. Only removals by its current process count. Safekeepers
   * from before May 2024 that run without remote storage also remove WAL that was never uploaded.
   */
  readonly removedBeforeLsn: Lsn;
  readonly flushLsn: Lsn;
  /** In bytes. */
  readonly walSegmentSize: number;
  /** The object in remote storage that has the last, incomplete segment, if it was uploaded. */
  readonly uploadedPartial?: string | undefined;
}

/**
 * Requests only the fields that {@link parseWalPlacement} needs. With `dump_disk_content`, the safekeeper would read
 * every byte of the timeline.
 */
export function walPlacementQuery({ tenantId, timelineId }: TenantTimelineId): string {
  const parts = ['dump_control_file=true', 'dump_memory=true', 'dump_disk_content=false', 'dump_term_history=false'];
  return [...parts, `tenant_id=${tenantId}`, `timeline_id=${timelineId}`].join('&');
}

const { lsn, u64 } = decoders;

const upload = record((field) => ({ status: field('status', text), name: field('name', text) }));
const uploads = record((field) => field('segments', list(upload)));
const controlFile = record((field) => ({
  walSegmentSize: field('server', serverInfo).walSegmentSize,
  timelineStartLsn: field('timeline_start_lsn', lsn),
  localStartLsn: field('local_start_lsn', lsn),
  backupLsn: field('backup_lsn', lsn),
  uploadedPartial: field('partial_backup', optional(uploads, [])).find(({ status }) => status === 'Uploaded')?.name,
  isOffloaded: field('eviction_state', eviction).kind === 'Offloaded',
}));
const memory = record((field) => ({
  flushLsn: field('flush_lsn', lsn),
  lastRemoved: field('last_removed_segno', optional(u64, 0n)),
}));
const timeline = record((field) => {
  const tenantId = field('tenant_id', decoders.tenantId);
  const timelineId = field('timeline_id', decoders.timelineId);
  const stored = field('control_file', controlFile);
  const { flushLsn, lastRemoved } = field('memory', memory);
  const removedBeforeLsn = segmentStart((lastRemoved + 1n) as SegmentNumber, stored.walSegmentSize);
  return { tenantId, timelineId, placement: { ...stored, flushLsn, removedBeforeLsn } };
});
const dump = record((field) => field('timelines', list(timeline)));

/**
 * Undefined when the safekeeper does not have the timeline. Throws a Failure `UnexpectedAnswer` that names the field.
 */
export function parseWalPlacement({ tenantId, timelineId }: TenantTimelineId, body: string): WalPlacement | undefined {
  const timelines = decodeResponse(dump, 'debug dump', body);
  return timelines.find((entry) => entry.tenantId === tenantId && entry.timelineId === timelineId)?.placement;
}

const configSchema = z.object({ config: z.object({ workdir: z.string().max(1024) }) });

/** Throws a Failure `UnexpectedAnswer` that names the field. */
export function parseDataDirectory(body: string): string {
  return parseResponse(configSchema, 'debug dump', body).config.workdir;
}
