import * as z from 'zod';
import type { TenantTimelineId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import { type SegmentNumber, segmentStart } from '../wal/wal-segment.ts';
import {
  listField,
  lsnField,
  parseResponse,
  serverInfoField,
  tenantIdField,
  timelineIdField,
  u64Field,
} from './wire.ts';

/** Location of a timeline's WAL, from `GET /v1/debug_dump`, which does not read the timeline's files. */
export interface WalPlacement {
  /** All WAL is in remote storage; a request that reads some brings it back. */
  readonly isOffloaded: boolean;
  readonly timelineStartLsn: Lsn;
  /** Start of this replica's own WAL. */
  readonly localStartLsn: Lsn;
  /** Full segments before it are in remote storage. */
  readonly backupLsn: Lsn;
  /** Segments before it were removed since the safekeeper's process started. Older versions need no upload for that. */
  readonly removedBeforeLsn: Lsn;
  readonly flushLsn: Lsn;
  /** In bytes. */
  readonly walSegmentSize: number;
  /** The object in remote storage that has the last, incomplete segment, if it was uploaded. */
  readonly uploadedPartial?: string | undefined;
}

/**
 * Requests only the fields that {@link parseWalPlacement} needs: with the disk content a safekeeper would read every
 * byte of the timeline.
 */
export function walPlacementQuery({ tenantId, timelineId }: TenantTimelineId): string {
  const parts = ['dump_control_file=true', 'dump_memory=true', 'dump_disk_content=false', 'dump_term_history=false'];
  return [...parts, `tenant_id=${tenantId}`, `timeline_id=${timelineId}`].join('&');
}

const dumpSchema = z.object({
  timelines: listField(
    z.object({
      tenant_id: tenantIdField,
      timeline_id: timelineIdField,
      control_file: z.object({
        server: serverInfoField,
        timeline_start_lsn: lsnField,
        local_start_lsn: lsnField,
        backup_lsn: lsnField,
        partial_backup: z
          .object({ segments: listField(z.object({ status: z.string(), name: z.string() })) })
          .default({ segments: [] }),
        eviction_state: z.union([z.literal('Present'), z.object({ Offloaded: lsnField })]),
      }),
      memory: z.object({ flush_lsn: lsnField, last_removed_segno: u64Field.default(0n) }),
    }),
  ),
});

/**
 * Undefined when the safekeeper does not have the timeline. Throws a Failure `UnexpectedAnswer` that names the field.
 */
export function parseWalPlacement({ tenantId, timelineId }: TenantTimelineId, text: string): WalPlacement | undefined {
  const { timelines } = parseResponse(dumpSchema, 'debug dump', text);
  const dump = timelines.find((entry) => entry.tenant_id === tenantId && entry.timeline_id === timelineId);
  if (dump === undefined) return undefined;
  const { control_file: controlFile, memory } = dump;
  const { walSegmentSize } = controlFile.server;
  const firstKept = (memory.last_removed_segno + 1n) as SegmentNumber;
  return {
    isOffloaded: controlFile.eviction_state !== 'Present',
    timelineStartLsn: controlFile.timeline_start_lsn,
    localStartLsn: controlFile.local_start_lsn,
    backupLsn: controlFile.backup_lsn,
    flushLsn: memory.flush_lsn,
    removedBeforeLsn: segmentStart(firstKept, walSegmentSize),
    walSegmentSize,
    uploadedPartial: controlFile.partial_backup.segments.find(({ status }) => status === 'Uploaded')?.name,
  };
}

const configSchema = z.object({ config: z.object({ workdir: z.string().max(1024) }) });

/** Throws a Failure `UnexpectedAnswer` that names the field. */
export function parseDataDirectory(text: string): string {
  return parseResponse(configSchema, 'debug dump', text).config.workdir;
}
