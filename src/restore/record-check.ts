import { Failure } from '../base/failure.ts';
import type { FileSystem } from '../disk/file-system.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import { type CheckedStretch, checkStretch, type StretchChecker } from '../inspect/check-stretch.ts';
import { judgeStretches } from '../inspect/check-wal.ts';
import type { TimelineFinding } from '../inspect/finding.ts';
import { inspectTimeline } from '../inspect/inspect-timeline.ts';
import type { WalBuffers, WalStretch } from '../safekeeper/wal/verify-wal.ts';
import type { WalSource } from '../safekeeper/wal/wal-walk.ts';

export interface RecordCheckOptions {
  readonly id: TenantTimelineId;
  readonly files: FileSystem;
  readonly directory: string;
  /** The files in `directory`. */
  readonly source: WalSource;
  readonly safekeeperId: SafekeeperId | undefined;
  readonly buffers: WalBuffers;
  /** Called before each segment is read. The check ends when it returns false. */
  readonly hasTime: () => Promise<boolean>;
  readonly signal: AbortSignal;
}

/**
 * Checks a replica as `inspect --deep` does, and returns the findings. If the time runs out, only the WAL that was read
 * until then is judged. Throws if the WAL cannot be read.
 */
export async function inspectInTime(options: RecordCheckOptions): Promise<readonly TimelineFinding[]> {
  const { id, files, directory, safekeeperId, buffers, hasTime, signal } = options;
  const timeIsUp = new Failure('DeadlineExceeded', 'the check of the WAL records has run out of time');
  const source: WalSource = {
    open: async (name) => {
      if (await hasTime()) return await options.source.open(name);
      throw timeIsUp;
    },
  };
  const stretches: WalStretch[] = [];
  const checked: CheckedStretch[] = [];
  const errors: unknown[] = [];
  const checker: StretchChecker = {
    concurrency: 1,
    check: async ({ stretch }) => {
      const result = await checkStretch(source, stretch, buffers, signal).catch((error: unknown) => {
        errors.push(error);
        throw error;
      });
      // Keep only stretches of WAL that follow each other without a gap, because only those can be judged together.
      if ((stretches.at(-1)?.limitLsn ?? stretch.startLsn) === stretch.startLsn) {
        stretches.push(stretch);
        checked.push(result);
      }
      return result;
    },
  };
  const { findings } = await inspectTimeline({ files, deep: true, checker, safekeeperId }, id, directory, signal);
  if (errors.length === 0) return findings;
  if (errors[0] !== timeIsUp) throw errors[0];
  return judgeStretches(stretches, checked);
}
