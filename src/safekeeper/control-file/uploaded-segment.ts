import {
  formatTenantTimelineId,
  parseSafekeeperId,
  type SafekeeperId,
  type TenantTimelineId,
} from '../../domain/ids.ts';
import type { ControlFile, PartialSegment } from './control-file.ts';

const NAME = /^([0-9A-F]{24}_[0-9]{1,20}_[0-9A-F]{16}_[0-9A-F]{16})_sk([0-9]{1,20})\.partial$/;

/**
 * Name of a partial segment in remote storage, `{segment}_{term}_{flush_lsn}_{commit_lsn}_sk{id}.partial`. Each
 * safekeeper has its own copy under its own id.
 */
export interface UploadedSegmentName {
  readonly content: string;
  readonly owner: SafekeeperId;
}

/** Returns undefined unless `name` has exactly that format. So a parsed name is safe to use in an object's key. */
export function parseUploadedSegmentName(name: string): UploadedSegmentName | undefined {
  const [, content, digits] = NAME.exec(name) ?? [];
  const owner = digits === undefined ? undefined : parseSafekeeperId(digits);
  return content === undefined || owner === undefined ? undefined : { content, owner };
}

export function formatUploadedSegmentName({ content, owner }: UploadedSegmentName): string {
  return `${content}_sk${owner}.partial`;
}

/**
 * The partial segment whose upload is complete. There is at most one, because the write of the control file that marks
 * a segment as uploaded also marks the previous one for deletion.
 */
export function findUploadedSegment({ partialBackup }: ControlFile): PartialSegment | undefined {
  return partialBackup.find(({ status }) => status === 'Uploaded');
}

/**
 * Problem of an offloaded timeline, whose WAL ends in the uploaded partial segment: the segment is missing, or ends too
 * early.
 */
export type OffloadProblem =
  { readonly kind: 'NoUpload' } | { readonly kind: 'UploadTooShort'; readonly uploaded: PartialSegment };

/** Undefined also when the timeline is not offloaded. */
export function offloadProblem(controlFile: ControlFile): OffloadProblem | undefined {
  const { eviction } = controlFile;
  if (eviction.kind !== 'Offloaded') return undefined;
  const uploaded = findUploadedSegment(controlFile);
  if (uploaded === undefined) return { kind: 'NoUpload' };
  return uploaded.flushLsn < eviction.flushLsn ? { kind: 'UploadTooShort', uploaded } : undefined;
}

/** Key of a timeline's object in remote storage. */
export function remoteObjectKey(id: TenantTimelineId, name: string): string {
  return `${formatTenantTimelineId(id)}/${name}`;
}

/**
 * Key of the object that has the end of an offloaded timeline's WAL. A snapshot of such a timeline has no WAL itself.
 * Undefined when the WAL is on disk.
 */
export function offloadedWalKey(controlFile: ControlFile): string | undefined {
  const uploaded = findUploadedSegment(controlFile);
  if (controlFile.eviction.kind !== 'Offloaded' || uploaded === undefined) return undefined;
  return remoteObjectKey(controlFile, uploaded.name);
}
