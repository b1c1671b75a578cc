import { createHash } from 'node:crypto';
import { join } from 'node:path';
import {
  QUARANTINE_DIRECTORY_NAME,
  SAFEKEEPER_ID_FILE_NAME,
  TEMP_DIRECTORY_NAME,
  UNFINISHED_FILE_NAME,
} from '../disk/data-directory.ts';
import { explainDiskFailures } from '../disk/disk-failure.ts';
import { readSmallFile, writeFileDurably } from '../disk/durable.ts';
import type { FileSystem } from '../disk/file-system.ts';
import { type FollowedEntry, followLinks } from '../disk/directory-reads.ts';
import {
  formatTenantTimelineId,
  isCanonicalId,
  parseTenantId,
  parseTimelineId,
  type TenantId,
  type TenantTimelineId,
} from '../domain/ids.ts';
import { CONTROL_FILE_NAME } from '../safekeeper/control-file/control-file-codec.ts';

/** Files and directories that a data directory may contain and still count as empty. */
const IGNORED = new Set(['lost+found', TEMP_DIRECTORY_NAME, SAFEKEEPER_ID_FILE_NAME, QUARANTINE_DIRECTORY_NAME]);
/** Files that mark the directory of a safekeeper, a timeline, Postgres or a pageserver. */
const DATA_MARKERS = new Set([SAFEKEEPER_ID_FILE_NAME, CONTROL_FILE_NAME, 'PG_VERSION', 'pageserver.toml']);
/** How many levels of directories are searched for `DATA_MARKERS`. */
const MARKER_DEPTH = 2;

/**
 * Which timelines a restore covers: either all that belong on this disk (`EVERYTHING`), or those of a list, identified by the
 * list's digest. The file that marks an unfinished restore contains this value.
 */
export type Coverage = string;
export const EVERYTHING: Coverage = '';
const SCOPE_BYTES_MAX = 64;

/** The coverage of a restore of this list of timelines. It does not depend on the order of the list. */
export function scopeOf(list: readonly TenantTimelineId[] | undefined): Coverage {
  if (list === undefined) return EVERYTHING;
  const names = [...new Set(list.map(formatTenantTimelineId))].sort();
  return createHash('sha256').update(names.join('\n')).digest('hex');
}

export type Contents =
  | { readonly kind: 'Empty' }
  /** An earlier restore was interrupted or incomplete, and has to continue. */
  | { readonly kind: 'Unfinished'; readonly scope: Coverage }
  | { readonly kind: 'Timelines'; readonly count: number }
  /** The directory has no timelines, but has other data, so it is probably the wrong directory. */
  | { readonly kind: 'Foreign'; readonly names: readonly string[] };

/** Throws a Failure `DiskFailed` when the directory cannot be read. */
export async function readContents(files: FileSystem, dataDirectory: string): Promise<Contents> {
  return await explainDiskFailures('the data directory cannot be read', async () => {
    const entries = await followLinks(files, dataDirectory, await files.list(dataDirectory));
    const mark = await readSmallFile(files, join(dataDirectory, UNFINISHED_FILE_NAME), SCOPE_BYTES_MAX);
    if (mark !== undefined) return { kind: 'Unfinished', scope: Buffer.from(mark).toString('latin1') };
    const tenants = tenantsAmong(entries);
    const count = (await listTimelinesOf(files, dataDirectory, tenants)).length;
    if (count > 0) return { kind: 'Timelines', count };
    const known = new Set<string>(tenants);
    const foreign: string[] = [];
    for (const entry of entries.filter(({ name }) => !known.has(name) && !IGNORED.has(name))) {
      if (await holdsData(files, dataDirectory, entry, MARKER_DEPTH)) foreign.push(entry.name);
    }
    return foreign.length === 0 ? { kind: 'Empty' } : { kind: 'Foreign', names: foreign.sort() };
  });
}

/** The timelines that have a directory, whatever is in it. */
export async function listTimelineIds(files: FileSystem, dataDirectory: string): Promise<TenantTimelineId[]> {
  const entries = await followLinks(files, dataDirectory, await files.list(dataDirectory));
  return await listTimelinesOf(files, dataDirectory, tenantsAmong(entries));
}

function tenantsAmong(entries: readonly FollowedEntry[]): TenantId[] {
  return entries.flatMap(({ name, kind }) => {
    const tenantId = kind === 'Directory' && isCanonicalId(name) ? parseTenantId(name) : undefined;
    return tenantId ?? [];
  });
}

async function listTimelinesOf(
  files: FileSystem,
  dataDirectory: string,
  tenants: readonly TenantId[],
): Promise<TenantTimelineId[]> {
  const ids: TenantTimelineId[] = [];
  for (const tenantId of tenants) {
    for (const { name } of await files.list(join(dataDirectory, tenantId))) {
      const timelineId = isCanonicalId(name) ? parseTimelineId(name) : undefined;
      if (timelineId !== undefined) ids.push({ tenantId, timelineId });
    }
  }
  return ids;
}

/**
 * Marks the data directory so that a later run continues the restore, however this one ends. Throws a Failure
 * `DiskFull` or `DiskFailed`.
 */
export async function markUnfinished(files: FileSystem, dataDirectory: string, scope: Coverage): Promise<void> {
  await explainDiskFailures('the data directory cannot be written', () =>
    writeFileDurably(files, join(dataDirectory, UNFINISHED_FILE_NAME), Buffer.from(scope)),
  );
}

/** Removes the file that marks the restore as unfinished. */
export async function markFinished(files: FileSystem, dataDirectory: string): Promise<void> {
  await explainDiskFailures('the data directory cannot be written', async () => {
    await files.remove(join(dataDirectory, UNFINISHED_FILE_NAME));
    await files.syncDirectory(dataDirectory);
  });
}

/**
 * Whether the entry is, or contains, data of a safekeeper, Postgres or a pageserver. Other files on a new volume come from an
 * image or a provisioner, and safekeepers ignore them.
 */
async function holdsData(
  files: FileSystem,
  parent: string,
  { name, kind }: FollowedEntry,
  depth: number,
): Promise<boolean> {
  if (DATA_MARKERS.has(name) || parseTenantId(name) !== undefined) return true;
  // Skip hidden directories. Some storage systems show old states of the volume in .snapshot, and a user could not
  // remove those files.
  if (kind !== 'Directory' || depth === 0 || name.startsWith('.')) return false;
  const path = join(parent, name);
  // Ignore a directory that cannot be read, because a provisioner may have created it for root alone.
  for (const entry of await files.list(path).catch(() => [])) {
    if (await holdsData(files, path, entry, depth - 1)) return true;
  }
  return false;
}
