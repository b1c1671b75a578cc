import * as z from 'zod';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import { parseUploadedSegmentName } from '../control-file/uploaded-segment.ts';
import { listField, parseResponse, tenantIdField, timelineIdField } from './wire.ts';

/**
 * Partial segments in remote storage that belong to the donor, but that the recipient's control file lists after a
 * pull.
 *
 * This happens if the donor sends its snapshot while it is uploading a partial segment: the control file in the
 * snapshot keeps the entry for that upload. The recipient deletes the donor's object after its own first upload. If the
 * donor is offloaded, it has then lost the end of its WAL.
 */
export interface InheritedUploads {
  readonly names: readonly string[];
  /** The control file's field `partial_backup` with those segments removed, and otherwise unchanged. */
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
