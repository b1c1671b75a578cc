import { Failure } from '../base/failure.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import type { ControlFile, PartialSegment } from '../safekeeper/control-file/control-file.ts';
import {
  findUploadedSegment,
  formatUploadedSegmentName,
  offloadProblem,
  parseUploadedSegmentName,
  remoteObjectKey,
} from '../safekeeper/control-file/uploaded-segment.ts';
import { invalidSnapshot } from './transfer-failure.ts';

/**
 * A partial segment in remote storage belongs to one safekeeper, which deletes it after uploading a longer one. So a
 * replica on another safekeeper needs its own object, and its control file must name that one. Only an offloaded
 * timeline depends on the object. Any other timeline has all of its WAL on disk, and its safekeeper uploads the segment
 * again when the control file names none.
 */

/** A copy within remote storage, as a pair of object keys. */
export interface ObjectCopy {
  readonly from: string;
  readonly to: string;
}

/** A control file for another safekeeper, and the object that must be copied before it is valid, if any. */
export interface HandedOver {
  readonly controlFile: ControlFile;
  readonly copy: ObjectCopy | undefined;
}

/**
 * Adapts the control file of `source` for `destination`: its uploaded partial segment gets the new owner's name.
 * Uploads that are under way or being deleted are left out, because they concern only the source. With `keepsItsOwn`,
 * source and destination are the same safekeeper, and the segment stays as it is. Failures: `SnapshotToItself`, and for
 * an offloaded timeline `NoUploadedSegment` or `UploadedSegmentOfOtherSafekeeper`.
 */
export function handOver(
  controlFile: ControlFile,
  source: SafekeeperId,
  destination: SafekeeperId,
  keepsItsOwn = false,
): HandedOver {
  const uploaded = findUploadedSegment(controlFile);
  const isOffloaded = controlFile.eviction.kind === 'Offloaded';
  if (uploaded === undefined) {
    if (isOffloaded) {
      throw failure('NoUploadedSegment', 'the timeline is offloaded, but has no partial segment in remote storage');
    }
    return { controlFile: withoutUploads(controlFile), copy: undefined };
  }
  if (source === destination && !keepsItsOwn) {
    throw failure('SnapshotToItself', `safekeeper ${source} would copy ${uploaded.name} onto itself`);
  }
  const name = parseUploadedSegmentName(uploaded.name);
  if (name?.owner !== source) {
    if (!isOffloaded) return { controlFile: withoutUploads(controlFile), copy: undefined };
    const what = `the partial segment ${JSON.stringify(uploaded.name)} in remote storage`;
    throw failure('UploadedSegmentOfOtherSafekeeper', `${what} does not belong to this safekeeper, ${source}`);
  }
  if (keepsItsOwn) return { controlFile: withSegments(controlFile, [uploaded]), copy: undefined };
  const renamed = { ...uploaded, name: formatUploadedSegmentName({ ...name, owner: destination }) };
  return {
    controlFile: withSegments(controlFile, [renamed]),
    copy: { from: remoteObjectKey(controlFile, uploaded.name), to: remoteObjectKey(controlFile, renamed.name) },
  };
}

/**
 * Adapts the uploads in a received control file for `recipient`; returns the same object when nothing has to change.
 * The control file keeps a partial segment only if the recipient can use it. If the timeline is offloaded and has no
 * such segment, throws a Failure `InvalidSnapshot`, or a failure of remote storage.
 */
export async function takeOver(
  controlFile: ControlFile,
  recipient: SafekeeperId,
  remoteStorage: RemoteStorage | undefined,
  signal: AbortSignal,
): Promise<ControlFile> {
  const { partialBackup, eviction } = controlFile;
  const own = await findOwnSegment(controlFile, recipient, remoteStorage, signal).catch((error: unknown) => {
    signal.throwIfAborted();
    if (eviction.kind === 'Offloaded') throw error;
    return undefined;
  });
  const kept = own === undefined ? [] : [own];
  return partialBackup.length === kept.length ? controlFile : withSegments(controlFile, kept);
}

/** The partial segment must be the recipient's own and, if its remote storage is known, exist there. */
async function findOwnSegment(
  controlFile: ControlFile,
  recipient: SafekeeperId,
  remoteStorage: RemoteStorage | undefined,
  signal: AbortSignal,
): Promise<PartialSegment> {
  const uploaded = findUploadedSegment(controlFile);
  if (uploaded === undefined) throw invalidSnapshot('it is offloaded, but has no partial segment in remote storage');
  const shown = JSON.stringify(uploaded.name);
  if (parseUploadedSegmentName(uploaded.name)?.owner !== recipient) {
    throw invalidSnapshot(
      `its partial segment ${shown} in remote storage does not belong to this safekeeper, ${recipient}`,
    );
  }
  if (offloadProblem(controlFile) !== undefined) {
    throw invalidSnapshot(`its partial segment ${shown} ends before the LSN at which the timeline was offloaded`);
  }
  const key = remoteObjectKey(controlFile, uploaded.name);
  if (remoteStorage !== undefined && !(await remoteStorage.exists(key, signal))) {
    throw invalidSnapshot(`its partial segment ${shown} is not in ${remoteStorage.description}`);
  }
  return uploaded;
}

/** Removes all partial segments from a control file. Only for a timeline that is not offloaded, and so needs none. */
export function withoutUploads(controlFile: ControlFile): ControlFile {
  return withSegments(controlFile, []);
}

function withSegments(controlFile: ControlFile, partialBackup: readonly PartialSegment[]): ControlFile {
  return { ...controlFile, partialBackup };
}

function failure(reason: string, message: string): Failure {
  return new Failure(reason, message, { retry: 'after-change' });
}
