import { basename, dirname, join } from 'node:path';
import { limits } from '../base/limits.ts';
import { QUARANTINE_DIRECTORY_NAME } from '../disk/data-directory.ts';
import { explainDiskFailures } from '../disk/disk-failure.ts';
import { ensureDirectory, moveDirectory, readSmallFile } from '../disk/durable.ts';
import type { FileSystem } from '../disk/file-system.ts';
import { followLinks } from '../disk/directory-reads.ts';
import { isSeal } from '../disk/seal.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../domain/term.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { CONTROL_FILE_NAME, decodeControlFile } from '../safekeeper/control-file/control-file-codec.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';

/** How many levels of directories in quarantine are searched. A person may have moved a timeline there, or a whole tenant. */
const LEVELS_MAX = 2;

/** The suffix of a directory in quarantine that holds only the copy of a replica's tail, and not a whole replica. */
export const TAIL_SUFFIX = '.tail';
/**
 * The suffix of a tail's copy that was made only as a precaution. Such a copy is not reported to people, because a
 * later start either deletes it or renames it with `TAIL_SUFFIX`.
 */
export const SPARE_SUFFIX = '.spare';

/** Marks a replica in quarantine whose replacement may not be in place yet. */
const REPLACING_SUFFIX = '.replacing';
const REPLACING = /^([0-9a-f]{32})_([0-9a-f]{32})_[0-9]+\.replacing$/;

/**
 * Moves a replica to quarantine, has `install` put the new replica in place, and returns the old replica's path. A seal is
 * deleted instead of kept. If `install` fails, the old replica is moved back. After a crash, {@link settleReplacements} moves it
 * back.
 */
export async function replaceReplica(
  map: TimelineMap,
  id: TenantTimelineId,
  install: () => Promise<unknown>,
): Promise<string | undefined> {
  const { files, dataDirectory, clock } = map;
  {
    using mark = map.markDeletion(id);
    mark.unpublish();
  }
  const wasSeal = await isSeal(files, map.directoryOf(id));
  const path = await replaceDirectory(files, dataDirectory, id, clock.wallTimeMs(), install);
  return wasSeal ? undefined : path;
}

/** Like {@link replaceReplica}, for a timeline's directory that has not been loaded. */
export async function replaceDirectory(
  files: FileSystem,
  dataDirectory: string,
  id: TenantTimelineId,
  wallTimeMs: number,
  install: () => Promise<unknown>,
): Promise<string> {
  const path = await moveToQuarantine(files, dataDirectory, id, wallTimeMs, REPLACING_SUFFIX);
  try {
    await install();
  } finally {
    await settle(files, dataDirectory, path);
  }
  return path.slice(0, -REPLACING_SUFFIX.length);
}

/**
 * Finishes or undoes each replacement of a replica that a crash has interrupted. Afterwards each of those timelines has
 * either its new replica or its old one.
 */
export async function settleReplacements(files: FileSystem, dataDirectory: string): Promise<void> {
  const parent = join(dataDirectory, QUARANTINE_DIRECTORY_NAME);
  await explainDiskFailures('an interrupted repair cannot be undone', async () => {
    if (((await files.status(parent))?.kind ?? 'File') === 'File') return;
    for (const { name } of await files.list(parent)) await settle(files, dataDirectory, join(parent, name));
  });
}

async function settle(files: FileSystem, dataDirectory: string, path: string): Promise<void> {
  const [, tenant, timeline] = REPLACING.exec(basename(path)) ?? [];
  if (tenant === undefined || timeline === undefined) return;
  const live = join(dataDirectory, tenant, timeline);
  await ensureDirectory(files, dirname(live));
  // The new replica must be durable before the old one loses its `REPLACING_SUFFIX`.
  await files.syncDirectory(dirname(live));
  if ((await files.status(live)) === undefined) await moveDirectory(files, path, live, dirname(live));
  else if (await isSeal(files, path)) await files.remove(path);
  else await files.rename(path, path.slice(0, -REPLACING_SUFFIX.length));
  await files.syncDirectory(dirname(path));
}

/**
 * Moves a timeline's live directory durably to `<data>/quarantine/<tenant>_<timeline>_<ms since epoch>` and returns
 * that path. A crash leaves it in one of the two places. The caller keeps others away from the timeline.
 */
export async function moveToQuarantine(
  files: FileSystem,
  dataDirectory: string,
  { tenantId, timelineId }: TenantTimelineId,
  wallTimeMs: number,
  suffix = '',
): Promise<string> {
  const parent = join(dataDirectory, QUARANTINE_DIRECTORY_NAME);
  await ensureDirectory(files, parent);
  const from = join(dataDirectory, tenantId, timelineId);
  const to = join(parent, `${tenantId}_${timelineId}_${wallTimeMs.toFixed(0)}${suffix}`);
  await moveDirectory(files, from, to, parent);
  await files.syncDirectory(dirname(from));
  return to;
}

/**
 * The highest terms that replicas in quarantine have voted in, by `tenant/timeline`. The new replicas must not vote in
 * those terms again ("Old votes" in docs/internals/recovery.md). A replica's timeline is taken from its control file,
 * not from the name of its directory. Unreadable control files are ignored. Throws a Failure `DiskFailed` when a
 * directory cannot be read.
 */
export async function readQuarantinedTerms(files: FileSystem, dataDirectory: string): Promise<Map<string, Term>> {
  const parent = join(dataDirectory, QUARANTINE_DIRECTORY_NAME);
  const terms = new Map<string, Term>();
  if ((await files.status(parent)) === undefined) return terms;
  const paths = await explainDiskFailures('the quarantine cannot be read', () => findFiles(files, parent, LEVELS_MAX));
  for (const path of paths.filter((each) => basename(each) === CONTROL_FILE_NAME)) {
    const bytes = await readSmallFile(files, path, limits.controlFileBytesMax).catch(() => undefined);
    const controlFile = bytes === undefined ? undefined : tryDecode(bytes);
    if (controlFile === undefined) continue;
    const key = formatTenantTimelineId(controlFile);
    terms.set(key, maxTerm(terms.get(key) ?? INITIAL_TERM, controlFile.term));
  }
  return terms;
}

/** The number of entries in quarantine, and the size of their files. Undefined when there is nothing. */
export async function measureQuarantine(
  files: FileSystem,
  dataDirectory: string,
): Promise<{ readonly entries: number; readonly bytes: number } | undefined> {
  const parent = join(dataDirectory, QUARANTINE_DIRECTORY_NAME);
  const all = (await files.status(parent)) === undefined ? [] : await files.list(parent);
  const entries = all.filter(({ name }) => !name.endsWith(SPARE_SUFFIX)).length;
  if (entries === 0) return undefined;
  let bytes = 0;
  for (const path of await findFiles(files, parent, LEVELS_MAX))
    if (!dirname(path).endsWith(SPARE_SUFFIX)) bytes += (await files.status(path))?.sizeBytes ?? 0;
  return { entries, bytes };
}

async function findFiles(files: FileSystem, directory: string, levels: number): Promise<string[]> {
  const paths: string[] = [];
  for (const { name, kind } of await followLinks(files, directory, await files.list(directory))) {
    const path = join(directory, name);
    if (kind === 'File') paths.push(path);
    if (kind === 'Directory' && levels > 0) paths.push(...(await findFiles(files, path, levels - 1)));
  }
  return paths;
}

function tryDecode(bytes: Uint8Array): ControlFile | undefined {
  try {
    return decodeControlFile(bytes);
  } catch {
    return undefined;
  }
}
