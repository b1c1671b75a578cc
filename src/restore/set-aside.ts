import { join } from 'node:path';
import { limits } from '../base/limits.ts';
import { QUARANTINE_DIRECTORY_NAME } from '../disk/data-directory.ts';
import { explainDiskFailures } from '../disk/disk-failure.ts';
import { readSmallFile, writeFileDurably } from '../disk/durable.ts';
import type { FileSystem } from '../disk/file-system.ts';
import { hasWal } from '../domain/history/history.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import { type Lsn, maxLsn } from '../domain/lsn.ts';
import type { ReplicaStatus } from '../domain/observation.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import {
  CONTROL_FILE_NAME,
  decodeControlFile,
  encodeControlFile,
} from '../safekeeper/control-file/control-file-codec.ts';
import { install } from '../transfer/timelines/install.ts';
import { findWalEndOnDisk } from '../transfer/timelines/timeline.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import { isIntact } from './disk-check.ts';
import { ownStatus } from './own-replica.ts';
import { replaceReplica, SPARE_SUFFIX, TAIL_SUFFIX } from './quarantine.ts';

// Reads a replica's state from its files, and puts a replica back from quarantine.

/** A replica in quarantine. */
export interface SetAside {
  readonly status: ReplicaStatus;
  /**
   * Puts the replica back, in place of the timeline's seal. Its WAL up to `committedLsn` is marked as committed, so that no
   * compute can truncate it. Returns false, and changes nothing, if one of its committed records is damaged.
   */
  putBack(map: TimelineMap, committedLsn: Lsn): Promise<boolean>;
}

/** The control file in `directory`; undefined when it cannot be read. */
export async function readControlFile(files: FileSystem, directory: string): Promise<ControlFile | undefined> {
  try {
    const bytes = await readSmallFile(files, join(directory, CONTROL_FILE_NAME), limits.controlFileBytesMax);
    return bytes === undefined ? undefined : decodeControlFile(bytes);
  } catch {
    return undefined;
  }
}

/**
 * Reads a replica's control file and finds the end of its WAL; undefined if either fails. If the control file's commit position
 * is at or after `reachedLsn`, the WAL is not read, and that position is returned as its end.
 */
export async function readReplica(
  files: FileSystem,
  directory: string,
  reachedLsn: Lsn | undefined,
  signal: AbortSignal,
) {
  const controlFile = await readControlFile(files, directory);
  if (controlFile === undefined) return undefined;
  if (reachedLsn !== undefined && controlFile.commitLsn >= reachedLsn)
    return { controlFile, flushLsn: controlFile.commitLsn };
  const flushLsn = await findWalEndOnDisk(files, directory, controlFile, signal).catch(() => undefined);
  signal.throwIfAborted();
  return flushLsn === undefined ? undefined : { controlFile, flushLsn };
}

export async function listSetAside({
  files,
  dataDirectory,
}: Pick<TimelineMap, 'files' | 'dataDirectory'>): Promise<Set<string>> {
  const names = await listReplicas(files, join(dataDirectory, QUARANTINE_DIRECTORY_NAME));
  return new Set(names.map((name) => name.split('_', 2).join('/')));
}

async function listReplicas(files: FileSystem, quarantine: string): Promise<string[]> {
  const entries = await files.list(quarantine).catch(() => []);
  return entries.map(({ name }) => name).filter((name) => !name.endsWith(TAIL_SUFFIX) && !name.endsWith(SPARE_SUFFIX));
}

/**
 * The last replica in `paths` that has WAL. Replicas without WAL are skipped, because they would hide an earlier
 * replica that has some. Examples are seeds, and empty replicas that a waiting compute has created.
 */
async function lastWithWal(files: FileSystem, id: TenantTimelineId, paths: readonly string[], signal: AbortSignal) {
  for (const path of paths.toReversed()) {
    const replica = await readReplica(files, path, undefined, signal);
    if (replica === undefined || formatTenantTimelineId(replica.controlFile) !== formatTenantTimelineId(id)) break;
    if (hasWal(ownStatus(replica))) return { path, replica };
  }
  return undefined;
}

/** Of the timeline's replicas with WAL, the one that went into quarantine last. */
export async function findSetAside(
  { files, dataDirectory }: Pick<TimelineMap, 'files' | 'dataDirectory'>,
  id: TenantTimelineId,
  signal: AbortSignal,
): Promise<SetAside | undefined> {
  const parent = join(dataDirectory, QUARANTINE_DIRECTORY_NAME);
  const names = (await listReplicas(files, parent)).filter((name) =>
    name.startsWith(`${id.tenantId}_${id.timelineId}_`),
  );
  const found = await lastWithWal(
    files,
    id,
    names.sort().map((name) => join(parent, name)),
    signal,
  );
  if (found === undefined) return undefined;
  const { path, replica } = found;
  const moveBack = async (map: TimelineMap, committedLsn: Lsn) => {
    const claim = map.markCreation(id, { generation: replica.controlFile.membership.generation, ignore: false });
    if (claim.kind !== 'Marked') return;
    using mark = claim.mark;
    const controlFile = { ...replica.controlFile, commitLsn: maxLsn(replica.controlFile.commitLsn, committedLsn) };
    await writeFileDurably(files, join(path, CONTROL_FILE_NAME), encodeControlFile(controlFile));
    await install(map, mark, { ...replica, controlFile, path });
  };
  return {
    status: ownStatus(replica),
    async putBack(map, committedLsn) {
      if (!(await isIntact(files, id, path, signal))) return false;
      await explainDiskFailures('a replica cannot be put back from quarantine', () =>
        replaceReplica(map, id, () => moveBack(map, committedLsn)),
      );
      return true;
    },
  };
}
