import { join } from 'node:path';
import { mapBounded } from '../../base/concurrency.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import type { Logger } from '../../base/log.ts';
import { SEAL_FILE_NAME } from '../../disk/data-directory.ts';
import { readSmallFile } from '../../disk/durable.ts';
import type { FileSystem } from '../../disk/file-system.ts';
import { type FollowedEntry, followLinks } from '../../disk/directory-reads.ts';
import {
  formatTenantTimelineId,
  isCanonicalId,
  parseTenantId,
  parseTimelineId,
  type TenantTimelineId,
} from '../../domain/ids.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import { CONTROL_FILE_NAME, decodeControlFile } from '../../safekeeper/control-file/control-file-codec.ts';
import { findWalEndOnDisk, Timeline } from './timeline.ts';

/** A timeline directory that could not be loaded, and why. */
export interface UnloadedTimeline {
  readonly id: TenantTimelineId;
  readonly problem: string;
}

export interface LoadedTimelines {
  readonly loaded: readonly Timeline[];
  readonly unloaded: readonly UnloadedTimeline[];
}

/**
 * Syncs the data directory and the tenants' directories. A killed process may have left renames that are visible but
 * not yet durable. They must be durable before we report that a timeline exists, or remove the files of a deleted
 * timeline. Throws a Failure `DataDirectoryMissing` or `LinkBroken`.
 */
export async function syncNames(files: FileSystem, dataDirectory: string): Promise<void> {
  const tenants = await listTenantDirectories(files, dataDirectory);
  await files.syncDirectory(dataDirectory);
  for (const tenant of tenants) await files.syncDirectory(join(dataDirectory, tenant));
}

/**
 * Loads `<data>/<tenant>/<timeline>`. Like safekeepers it ignores entries whose names are not ids, and files in place
 * of directories. Throws a Failure `DataDirectoryMissing` or `LinkBroken`.
 */
export async function loadTimelines(
  files: FileSystem,
  dataDirectory: string,
  log: Logger,
  signal: AbortSignal,
): Promise<LoadedTimelines> {
  const ids = await listTimelineDirectories(files, dataDirectory);
  const unloaded: UnloadedTimeline[] = [];
  const loaded = await mapBounded(ids, limits.timelineLoadConcurrencyMax, async (id) => {
    signal.throwIfAborted();
    try {
      // The control file may have been renamed just before a crash, see syncNames.
      await files.syncDirectory(join(dataDirectory, id.tenantId, id.timelineId));
      return await loadTimeline(files, dataDirectory, id, signal);
    } catch (error) {
      signal.throwIfAborted();
      const problem = describeError(error);
      const seal = join(dataDirectory, id.tenantId, id.timelineId, SEAL_FILE_NAME);
      if ((await files.status(seal).catch(() => undefined)) === undefined)
        log.error({ tenant: id.tenantId, timeline: id.timelineId, problem }, 'a timeline directory cannot be loaded');
      unloaded.push({ id, problem });
      return undefined;
    }
  });
  return { loaded: loaded.filter((timeline) => timeline !== undefined), unloaded };
}

/** Loads one timeline from its live directory without writing. Throws a Failure that says what is wrong with it. */
export async function loadTimeline(
  files: FileSystem,
  dataDirectory: string,
  id: TenantTimelineId,
  signal: AbortSignal,
): Promise<Timeline> {
  const directory = join(dataDirectory, id.tenantId, id.timelineId);
  const controlFile = await readControlFile(files, directory);
  if (controlFile.tenantId !== id.tenantId || controlFile.timelineId !== id.timelineId) {
    const other = formatTenantTimelineId(controlFile);
    throw new Failure('ControlFileInvalid', `the control file belongs to timeline ${other}`, { retry: 'after-change' });
  }
  const flushLsn = await findWalEndOnDisk(files, directory, controlFile, signal);
  return new Timeline({ files, directory, controlFile, flushLsn });
}

async function readControlFile(files: FileSystem, directory: string): Promise<ControlFile> {
  const bytes = await readSmallFile(files, join(directory, CONTROL_FILE_NAME), limits.controlFileBytesMax);
  if (bytes === undefined) {
    throw new Failure('ControlFileInvalid', 'there is no control file', { retry: 'after-change' });
  }
  return decodeControlFile(bytes);
}

async function listTenantDirectories(files: FileSystem, dataDirectory: string): Promise<string[]> {
  if ((await files.status(dataDirectory))?.kind !== 'Directory') {
    throw new Failure('DataDirectoryMissing', `the data directory ${dataDirectory} does not exist`, {
      retry: 'after-change',
    });
  }
  const tenants = await listIdDirectories(files, dataDirectory);
  const broken = tenants.find(({ kind }) => kind === undefined);
  if (broken === undefined) return tenants.map(({ name }) => name);
  // The link may lead to a disk that is not mounted, whose timelines would look lost. Safekeepers refuse to start in
  // this case, too.
  const problem = `${join(dataDirectory, broken.name)} is a broken symbolic link`;
  throw new Failure('LinkBroken', `${problem}: mount what it leads to, or remove it`, { retry: 'after-change' });
}

async function listTimelineDirectories(files: FileSystem, dataDirectory: string): Promise<TenantTimelineId[]> {
  const ids: TenantTimelineId[] = [];
  for (const tenant of await listTenantDirectories(files, dataDirectory)) {
    for (const { name } of await listIdDirectories(files, join(dataDirectory, tenant))) {
      const tenantId = parseTenantId(tenant);
      const timelineId = parseTimelineId(name);
      if (tenantId !== undefined && timelineId !== undefined) ids.push({ tenantId, timelineId });
    }
  }
  return ids;
}

/** Includes links to directories and broken links. */
async function listIdDirectories(files: FileSystem, path: string): Promise<FollowedEntry[]> {
  const entries = (await files.list(path)).filter(({ name }) => isCanonicalId(name));
  const followed = await followLinks(files, path, entries);
  return followed.filter(({ kind }) => kind === 'Directory' || kind === undefined);
}
