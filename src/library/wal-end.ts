import { NEVER_ABORTED } from '../base/deadline.ts';
import { nodeFileSystem } from '../disk/node-file-system.ts';
import type { Lsn } from '../domain/lsn.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { findWalEndOnDisk } from '../transfer/timelines/timeline.ts';

/**
 * Finds the end of the WAL in a timeline's directory like a starting safekeeper: the end of the last complete record
 * after the control file's `commitLsn`. For an offloaded timeline it is the end at the time of offloading.
 */
export async function findWalEnd(
  directory: string,
  controlFile: ControlFile,
  signal: AbortSignal = NEVER_ABORTED,
): Promise<Lsn> {
  return await findWalEndOnDisk(nodeFileSystem, directory, controlFile, signal);
}
