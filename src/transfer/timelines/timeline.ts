import { join } from 'node:path';
import { Semaphore } from '../../base/concurrency.ts';
import { Failure } from '../../base/failure.ts';
import { explainDiskFailures } from '../../disk/disk-failure.ts';
import { writeFileDurably } from '../../disk/durable.ts';
import type { FileSystem } from '../../disk/file-system.ts';
import { openInDirectory } from '../../disk/directory-reads.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import type { Membership } from '../../domain/membership.ts';
import { lastLogTerm, term, type Term } from '../../domain/term.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import { CONTROL_FILE_NAME, encodeControlFile } from '../../safekeeper/control-file/control-file-codec.ts';
import { findTimelineEnd } from '../../safekeeper/control-file/timeline-wal.ts';
import { generationConflict } from '../transfer-failure.ts';

const TERM_MAX = 2n ** 64n - 1n;

export interface TimelineOptions {
  readonly files: FileSystem;
  /** The live directory, `<data>/<tenant>/<timeline>`. */
  readonly directory: string;
  /** The state on disk. */
  readonly controlFile: ControlFile;
  /** End of the WAL, found in the WAL itself. For an offloaded timeline, the end when it was offloaded. */
  readonly flushLsn: Lsn;
}

/**
 * One loaded timeline. Nothing here accepts WAL, so the state in memory equals the state on disk. A change becomes
 * visible when its control file is durable; if that fails it throws a Failure `DiskFull` or `DiskFailed`. The
 * timeline's lock serializes changes.
 */
export class Timeline {
  readonly id: TenantTimelineId;
  readonly directory: string;
  readonly flushLsn: Lsn;
  private readonly files: FileSystem;
  private readonly mutex = new Semaphore(1);
  private readonly cancellation = new AbortController();
  private state: ControlFile;
  /** Whether the state is known to be durable. After the start it may be in the page cache only. */
  private isDurable = false;
  private walRemovalHeld = false;

  constructor(options: TimelineOptions) {
    this.id = { tenantId: options.controlFile.tenantId, timelineId: options.controlFile.timelineId };
    this.directory = options.directory;
    this.flushLsn = options.flushLsn;
    this.files = options.files;
    this.state = options.controlFile;
  }

  get controlFile(): ControlFile {
    return this.state;
  }

  /** The term of the last WAL record. The safekeeper's HTTP API calls it `epoch`. */
  get lastLogTerm(): Term {
    return lastLogTerm(this.state.termHistory, this.flushLsn);
  }

  /** Aborted when the timeline is deleted: readers of its files must stop. */
  get cancelled(): AbortSignal {
    return this.cancellation.signal;
  }

  /** Stops all work on this timeline. Its deletion calls this once. */
  cancel(reason: Failure): void {
    this.cancellation.abort(reason);
  }

  /** Until the guard is disposed nobody else changes the control file. */
  lock(signal: AbortSignal): Promise<Disposable> {
    return this.mutex.acquire(signal);
  }

  /**
   * Keeps WAL segments from being removed until the guard is disposed. A flag, not a counter: one snapshot at a time.
   */
  holdWalRemoval(): Disposable {
    if (this.walRemovalHeld) throw new Failure('WalRemovalOnHold', 'wal_removal_on_hold is already true');
    this.walRemovalHeld = true;
    let held = true;
    return {
      [Symbol.dispose]: () => {
        if (held) this.walRemovalHeld = false;
        held = false;
      },
    };
  }

  /** Raises the term to `target`, or by one when that is undefined. A lower or equal target changes nothing. */
  async bumpTerm(target: Term | undefined, signal: AbortSignal): Promise<{ previous: Term; current: Term }> {
    using _lock = await this.lock(signal);
    const previous = this.state.term;
    if (target === undefined && previous === TERM_MAX) {
      throw new Failure('InvalidTerm', `the term is ${TERM_MAX} and cannot be raised`, { retry: 'never' });
    }
    const current = target ?? term(previous + 1n);
    if (current <= previous) return { previous, current: previous };
    await this.persist({ ...this.state, term: current });
    return { previous, current };
  }

  /**
   * Writes the control file unless it is known to be durable. Clients ask a donor for this before a copy, so that the
   * copy is as recent as the donor's status.
   */
  async checkpoint(signal: AbortSignal): Promise<void> {
    using _lock = await this.lock(signal);
    this.cancellation.signal.throwIfAborted();
    if (!this.isDurable) await this.persist(this.state);
  }

  /**
   * Adopts a configuration of a higher generation. The same generation changes nothing; a lower one throws a Failure
   * `GenerationConflict`. The caller checks whether this safekeeper is a member.
   */
  async switchMembership(
    next: Membership,
    signal: AbortSignal,
  ): Promise<{ previous: Membership; current: Membership }> {
    using _lock = await this.lock(signal);
    const previous = this.state.membership;
    if (next.generation < previous.generation) {
      throw generationConflict(
        `request to switch into ${next.generation} ignored, current generation ${previous.generation}`,
      );
    }
    if (next.generation === previous.generation) return { previous, current: previous };
    await this.persist({ ...this.state, membership: next });
    return { previous, current: next };
  }

  /** Call it only under the lock: two concurrent calls would write to the same temporary file. */
  private async persist(next: ControlFile): Promise<void> {
    this.cancellation.signal.throwIfAborted();
    const path = join(this.directory, CONTROL_FILE_NAME);
    this.isDurable = false;
    await explainDiskFailures('the control file cannot be written', () =>
      writeFileDurably(this.files, path, encodeControlFile(next)),
    );
    this.state = next;
    this.isDurable = true;
  }
}

/** End of the WAL in a timeline directory. For an offloaded timeline, its end when it was offloaded. */
export async function findWalEndOnDisk(
  files: FileSystem,
  directory: string,
  controlFile: ControlFile,
  signal: AbortSignal,
): Promise<Lsn> {
  return await findTimelineEnd(openInDirectory(files, directory), controlFile, signal);
}
