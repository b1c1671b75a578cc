import { join } from 'node:path';
import { type DoneRepair, parseDoneRepair } from '../api/roster.ts';
import { describeError } from '../base/failure.ts';
import type { Logger } from '../base/log.ts';
import { REPAIRED_FILE_NAME } from '../disk/data-directory.ts';
import { readSmallFile, writeFileDurably } from '../disk/durable.ts';
import type { FileSystem } from '../disk/file-system.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import type { RestoreOptions } from './restore-options.ts';

// The operator asks for a repair in the pod's roster, and takes the request back when it has seen the result. If the operator stops before
// that, the pod's next start gets the same request. Only the disk can then tell that the replicas were already replaced.

/** A request names at most 1,000 timelines, which take 68 KB. */
const FILE_BYTES_MAX = 1024 * 1024;

/** The place on a safekeeper's disk that remembers the last repair. */
export interface RepairMemory {
  /** Undefined if no repair is remembered, or if the memory cannot be read. */
  read(): Promise<DoneRepair | undefined>;
  /** Never throws. Without the memory a repair may be repeated, which loses no commit. */
  write(done: DoneRepair): Promise<void>;
}

export function repairMemoryOn(files: FileSystem, dataDirectory: string, log: Logger): RepairMemory {
  const path = join(dataDirectory, REPAIRED_FILE_NAME);
  return {
    read: () =>
      readSmallFile(files, path, FILE_BYTES_MAX)
        .then((bytes) => (bytes === undefined ? undefined : parseDoneRepair(Buffer.from(bytes).toString())))
        .catch(() => undefined),
    write: (done) =>
      writeFileDurably(files, path, Buffer.from(JSON.stringify(done))).catch((error: unknown) =>
        log.warn({ problem: describeError(error) }, 'the finished repair cannot be noted on the disk'),
      ),
  };
}

export interface RepairRequest extends AsyncDisposable {
  /** The timelines of the request that no earlier start has repaired. */
  readonly open: readonly TenantTimelineId[];
}

/**
 * Finds the timelines of a requested repair that no earlier start has repaired. When the result is disposed, the
 * timelines that `debts` shows as restored are noted on the disk. A request without an id, such as one from the command
 * line, is carried out at every start.
 */
export async function openRepairRequest(
  { repair = [], repairId }: Pick<RestoreOptions, 'repair' | 'repairId'>,
  memory: RepairMemory,
  debts: { wasRestored(id: TenantTimelineId): boolean },
): Promise<RepairRequest> {
  if (repairId === undefined) return { open: repair, [Symbol.asyncDispose]: async () => undefined };
  const last = await memory.read();
  const done = new Set(last?.repairId === repairId ? last.timelines : []);
  const open = repair.filter((id) => !done.has(formatTenantTimelineId(id)));
  const remember = async () => {
    const restored = open.filter((id) => debts.wasRestored(id)).map(formatTenantTimelineId);
    if (restored.length > 0) await memory.write({ repairId, timelines: [...done, ...restored] });
  };
  return { open, [Symbol.asyncDispose]: remember };
}
