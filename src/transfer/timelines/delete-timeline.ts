import { dirname, join } from 'node:path';
import { NEVER_ABORTED, startDeadline } from '../../base/deadline.ts';
import { describeError, Failure, firstError } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { explainDiskFailures } from '../../disk/disk-failure.ts';
import { moveDirectory } from '../../disk/durable.ts';
import type { FileSystem } from '../../disk/file-system.ts';
import { parseTimelineId, type TenantId, type TenantTimelineId, type TimelineId } from '../../domain/ids.ts';
import { isMember, type Membership } from '../../domain/membership.ts';
import { CONTROL_FILE_NAME } from '../../safekeeper/control-file/control-file-codec.ts';
import type { DeletionMark, TimelineMap } from './timeline-map.ts';
import { describeMembership, generationConflict, timelineDeleted } from '../transfer-failure.ts';

const CANNOT_DELETE = 'the timeline cannot be deleted';

export interface DeleteOutcome {
  /** Whether the timeline had a directory. */
  readonly dirExisted: boolean;
}

/**
 * Deletes the local copy and leaves a tombstone, even when the timeline is not here. The directory is first moved away
 * with one durable rename, and then its files are removed. If it is a symbolic link, only the link is removed. Remote
 * storage is not touched. Throws a Failure `CreationInProgress`, `DeletionInProgress`, `TooManyTombstones`,
 * `DeadlineExceeded`, `DiskFull` or `DiskFailed`.
 */
export function deleteTimeline(map: TimelineMap, id: TenantTimelineId, signal: AbortSignal): Promise<DeleteOutcome> {
  return explainDiskFailures(CANNOT_DELETE, async () => {
    using mark = map.markDeletion(id);
    await map.tombstones.add(id, undefined, signal);
    return await remove(map, id, mark);
  });
}

/**
 * Deletes all timelines of a tenant, loaded or not, and leaves one tombstone for the tenant. Throws a Failure
 * `CreationInProgress` while one of them is being created. When one cannot be deleted the others still are, and the
 * first error is thrown at the end.
 */
export function deleteTenant(
  map: TimelineMap,
  tenantId: TenantId,
  signal: AbortSignal,
): Promise<Map<TimelineId, DeleteOutcome>> {
  return explainDiskFailures('the tenant cannot be deleted', async () => {
    await map.tombstones.addTenant(tenantId, signal);
    // List the running creations before reading the directory, so that a timeline that is installed meanwhile appears
    // in one of the two lists.
    const timelineIds = new Set(map.listCreations(tenantId));
    for (const timelineId of await listDirectories(map, tenantId)) timelineIds.add(timelineId);
    const outcomes = new Map<TimelineId, DeleteOutcome>();
    const errors: unknown[] = [];
    for (const timelineId of timelineIds) {
      const id = { tenantId, timelineId };
      try {
        using mark = map.markDeletion(id);
        outcomes.set(timelineId, await remove(map, id, mark));
      } catch (error) {
        const problem = describeError(firstError(error));
        map.log.error(
          { tenant: tenantId, timeline: timelineId, problem },
          'a timeline of a deleted tenant could not be removed',
        );
        errors.push(error);
      }
    }
    const directory = join(map.dataDirectory, tenantId);
    if (await isLink(map.files, directory)) await removeName(map.files, directory);
    if (errors.length > 0) throw errors[0];
    return outcomes;
  });
}

async function listDirectories(map: TimelineMap, tenantId: TenantId): Promise<TimelineId[]> {
  const directory = join(map.dataDirectory, tenantId);
  const kind = (await map.files.status(directory))?.kind;
  if (kind === undefined || kind === 'File') return [];
  const names = (await map.files.list(directory)).map(({ name }) => parseTimelineId(name));
  return names.filter((timelineId) => timelineId !== undefined);
}

/**
 * Deletes the local copy because this safekeeper is not a member of `membership`. While the tombstone lasts, the
 * timeline can return only with a higher generation. Throws a Failure `MembershipForbidden` or `GenerationConflict`, or
 * one of {@link deleteTimeline}.
 */
export async function excludeTimeline(
  map: TimelineMap,
  id: TenantTimelineId,
  membership: Membership,
  signal: AbortSignal,
): Promise<DeleteOutcome> {
  const wanted = describeMembership(membership);
  if (isMember(membership, map.safekeeperId)) {
    throw membershipForbidden(`refused to exclude timeline with ${wanted}, node ${map.safekeeperId} is member of it`);
  }
  return await explainDiskFailures(CANNOT_DELETE, async () => {
    using mark = map.markDeletion(id);
    // Hold the lock to the end, so that no newer configuration is adopted between the comparison and the removal.
    using _lock = await lockControlFile(mark, signal);
    const current = mark.timeline?.controlFile.membership;
    if (current !== undefined && membership.generation < current.generation) {
      throw generationConflict(
        `refused to switch into excluding mconf ${wanted}, current: ${describeMembership(current)}`,
      );
    }
    await map.tombstones.add(id, membership.generation, signal);
    retire(id, mark);
    return await takeAway(map, id, mark);
  });
}

/** Throws a Failure `MembershipForbidden` when this safekeeper is not a member of the new configuration. */
export function requireMembership(map: TimelineMap, membership: Membership): void {
  if (isMember(membership, map.safekeeperId)) return;
  const wanted = describeMembership(membership);
  throw membershipForbidden(`refused to switch into ${wanted}, node ${map.safekeeperId} is not a member of it`);
}

/**
 * Removes a timeline whose tombstone is already durable. It takes no signal, because the removal must go on even if the
 * caller stops waiting.
 */
async function remove(map: TimelineMap, id: TenantTimelineId, mark: DeletionMark): Promise<DeleteOutcome> {
  retire(id, mark);
  using _lock = await lockControlFile(mark, NEVER_ABORTED);
  return await takeAway(map, id, mark);
}

/** From here on nobody finds the timeline, and running work on it stops. */
function retire(id: TenantTimelineId, mark: DeletionMark): void {
  mark.timeline?.cancel(timelineDeleted(id));
  mark.unpublish();
}

/** Takes the timeline's lock, and so waits for a running write of the control file. Undefined if it is not loaded. */
async function lockControlFile({ timeline }: DeletionMark, signal: AbortSignal): Promise<Disposable | undefined> {
  using deadline = startDeadline(limits.deletionWaitMs, 'the write of the control file', signal);
  return await timeline?.lock(deadline.signal);
}

/**
 * Removes the timeline's directory. The caller must hold the timeline's lock. If the directory is a symbolic link, only
 * the link is removed, as safekeepers do, because the target may be another live timeline. For the same reason nothing
 * is removed if the tenant's directory is a link, unless the timeline was loaded as this tenant's.
 */
async function takeAway(map: TimelineMap, id: TenantTimelineId, { timeline }: DeletionMark): Promise<DeleteOutcome> {
  const { files } = map;
  const directory = map.directoryOf(id);
  const kind = (await files.status(directory))?.kind;
  const isOthers = timeline === undefined && (await isLink(files, dirname(directory)));
  if (kind === undefined || isOthers) return { dirExisted: false };
  if (kind === 'Other') await removeName(files, directory);
  else if (!(await moveAway(map, id, directory))) await removeInPlace(files, directory);
  return { dirExisted: true };
}

async function isLink(files: FileSystem, path: string): Promise<boolean> {
  return (await files.status(path))?.kind === 'Other';
}

/**
 * Moves the directory into a temp directory, which is then removed. Returns false if the two are on different file
 * systems.
 */
async function moveAway(map: TimelineMap, id: TenantTimelineId, directory: string): Promise<boolean> {
  await using temp = await map.createTempDirectory(id);
  try {
    await moveDirectory(map.files, directory, join(temp.path, id.timelineId), dirname(directory));
    return true;
  } catch (error) {
    if (error instanceof Failure && error.reason === 'OtherFileSystem') return false;
    throw error;
  }
}

/** The control file goes first, so that nothing loads the rest after a crash. */
async function removeInPlace(files: FileSystem, directory: string): Promise<void> {
  await removeName(files, join(directory, CONTROL_FILE_NAME));
  await removeName(files, directory);
}

async function removeName(files: FileSystem, path: string): Promise<void> {
  await files.remove(path);
  await files.syncDirectory(dirname(path));
}

function membershipForbidden(message: string): Failure {
  return new Failure('MembershipForbidden', message, { retry: 'after-change' });
}
