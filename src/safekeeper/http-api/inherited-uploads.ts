import * as z from 'zod';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import { parseUploadedSegmentName } from '../control-file/uploaded-segment.ts';
import { listField, parseResponse, tenantIdField, timelineIdField } from './wire.ts';

/**
 * Partial segments in remote storage that a replica's control file names although they belong to its donor. A safekeeper
 * that sends a snapshot during an upload of its own leaves that entry in it. The recipient deletes the object after its own
 * first upload, and an offloaded donor then has lost the end of its WAL.
 */
export interface InheritedUploads {
  readonly names: readonly string[];
  /** The control file's field `partial_backup` without them, otherwise as the safekeeper wrote it. */
  readonly partialBackup: unknown;
}

export function inheritedUploadsQuery({ tenantId, timelineId }: TenantTimelineId): string {
  const parts = ['dump_control_file=true', 'dump_memory=false', 'dump_disk_content=false', 'dump_term_history=false'];
  return [...parts, `tenant_id=${tenantId}`, `timeline_id=${timelineId}`].join('&');
}

const partialBackup = z.looseObject({ segments: z.array(z.looseObject({ name: z.string() })) });

const dumpSchema = z.object({
  timelines: listField(
    z.object({
      tenant_id: tenantIdField,
      timeline_id: timelineIdField,
      control_file: z.object({ partial_backup: partialBackup.optional() }),
    }),
  ),
});

/** Undefined when there are none. Throws a Failure `UnexpectedAnswer` that names the field. */
export function parseInheritedUploads(
  { tenantId, timelineId }: TenantTimelineId,
  recipient: SafekeeperId,
  text: string,
): InheritedUploads | undefined {
  const { timelines } = parseResponse(dumpSchema, 'debug dump', text);
  const dump = timelines.find((entry) => entry.tenant_id === tenantId && entry.timeline_id === timelineId);
  const found = dump?.control_file.partial_backup;
  const isInherited = ({ name }: { readonly name: string }) =>
    (parseUploadedSegmentName(name)?.owner ?? recipient) !== recipient;
  const names = (found?.segments ?? []).filter(isInherited).map(({ name }) => name);
  if (found === undefined || names.length === 0) return undefined;
  return { names, partialBackup: { ...found, segments: found.segments.filter((segment) => !isInherited(segment)) } };
}
