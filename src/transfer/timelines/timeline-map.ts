import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { NEVER_ABORTED } from '../../base/deadline.ts';
import { describeError, errorCode } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { explainDiskFailures } from '../../disk/disk-failure.ts';
import { ensureDirectory } from '../../disk/durable.ts';
import type { FileSystem } from '../../disk/file-system.ts';
import { shareDirectorySyncs } from '../../disk/shared-directory-syncs.ts';
import { createTempDirectory, sweepTempDirectories, type TempDirectory } from '../../disk/temp-directory.ts';
import {
  formatTenantTimelineId,
  type SafekeeperId,
  type TenantId,
  type TenantTimelineId,
  type TimelineId,
} from '../../domain/ids.ts';
import type { Generation } from '../../domain/membership.ts';
import { PeerIds } from '../peer-statuses.ts';
import {
  creationInProgress,
  deletionInProgress,
  timelineDeleted,
  timelineNotFound,
  timelineNotFoundDeleted,
} from '../transfer-failure.ts';
import { TransferMemory } from '../transfer-memory.ts';
import { WalServices } from '../wal-services.ts';
import { loadTimelines, syncNames, type UnloadedTimeline } from './load-timelines.ts';
import type { Timeline } from './timeline.ts';
import { Tombstones } from './tombstones.ts';

export interface TimelineMapOptions {
  readonly files: FileSystem;
  /** The caller must hold its pid lock. */
  readonly dataDirectory: string;
  readonly safekeeperId: SafekeeperId;
  readonly clock: Clock;
  /** Returns letters and digits, different at each call: the middle of a temp directory's name. */
  readonly random: () => string;
  readonly log: Logger;
}

export type TimelineLookup =
  | { readonly kind: 'Present'; readonly timeline: Timeline }
  | { readonly kind: 'CreationInProgress' }
  | { readonly kind: 'Deleted' }
  | { readonly kind: 'NotFound' };

/**
 * Decides whether a tombstone prevents the creation of a timeline. An exclusion's tombstone does not prevent one with a
 * higher generation. With `ignore`, no tombstone does.
 */
export interface TombstoneRule {
  /** Generation of the new timeline's configuration, if it has one. */
  readonly generation: Generation | undefined;
  readonly ignore: boolean;
}

/** The exclusive right to create one timeline, until disposed. */
export interface CreationMark extends Disposable {
  readonly id: TenantTimelineId;
  /** Makes the installed timeline visible and lifts its tombstone. The timeline must be durable. */
  publish(timeline: Timeline): Promise<void>;
}

/** The exclusive right to remove one timeline, until disposed. */
export interface DeletionMark extends Disposable {
  readonly timeline: Timeline | undefined;
  /** From here on nobody finds the timeline. */
  unpublish(): void;
}

interface Mark {
  readonly id: TenantTimelineId;
  readonly purpose: 'Creation' | 'Deletion';
}

export type CreationClaim =
  | { readonly kind: 'Marked'; readonly mark: CreationMark }
  | { readonly kind: 'AlreadyExists'; readonly timeline: Timeline };

/**
 * All timelines of one data directory. A mark is the exclusive right to create or delete one timeline, and only its
 * holder creates or removes that timeline's directory. Looking up and marking are synchronous, so two callers cannot
 * both find a timeline absent and create it.
 */
export class TimelineMap {
  readonly files: FileSystem;
  readonly dataDirectory: string;
  readonly safekeeperId: SafekeeperId;
  readonly clock: Clock;
  readonly log: Logger;
  private readonly random: () => string;
  readonly tombstones: Tombstones;
  readonly memory = new TransferMemory();
  readonly tenantDirectories: TenantDirectories;
  readonly peerIds: PeerIds;
  readonly walServices: WalServices;
  private readonly unloadedAtStart: readonly UnloadedTimeline[];
  private readonly timelines = new Map<string, Timeline>();
  private readonly marks = new Map<string, Mark>();

  private constructor(
    options: TimelineMapOptions,
    tombstones: Tombstones,
    loaded: readonly Timeline[],
    unloaded: readonly UnloadedTimeline[],
  ) {
    this.files = options.files;
    this.dataDirectory = options.dataDirectory;
    this.safekeeperId = options.safekeeperId;
    this.clock = options.clock;
    this.random = options.random;
    this.log = options.log;
    this.tombstones = tombstones;
    this.tenantDirectories = new TenantDirectories(options.files);
    this.peerIds = new PeerIds(options.clock);
    this.walServices = new WalServices(options.clock);
    this.unloadedAtStart = unloaded;
    for (const timeline of loaded) this.timelines.set(formatTenantTimelineId(timeline.id), timeline);
  }

  /**
   * Removes old temp directories and loads every timeline of the data directory. A timeline that cannot be loaded is
   * logged and remembered. Throws a Failure only when the data directory as a whole cannot be read:
   * `DataDirectoryMissing`, `LinkBroken` (of a tenant), `TombstonesUnreadable`, `DiskFull` or `DiskFailed`.
   */
  static async open(options: TimelineMapOptions, signal: AbortSignal): Promise<TimelineMap> {
    const files = shareDirectorySyncs(options.files);
    const { dataDirectory, clock, log } = options;
    return await explainDiskFailures('the data directory cannot be loaded', async () => {
      await syncNames(files, dataDirectory);
      const swept = await sweepTempDirectories(files, dataDirectory);
      if (swept > 0) log.info({ directories: swept }, 'removed the leftovers of interrupted pulls');
      const tombstones = await Tombstones.open(files, dataDirectory, clock);
      const { loaded, unloaded } = await loadTimelines(files, dataDirectory, log, signal);
      const map = new TimelineMap({ ...options, files }, tombstones, loaded, unloaded);
      for (const { id, controlFile } of loaded) {
        // A timeline may have returned after an exclusion, and the process crashed before it lifted the tombstone.
        if (!tombstones.blocks(id, controlFile.membership.generation)) await map.liftTombstone(id);
      }
      return map;
    });
  }

  /** Directories that could not be loaded at the start, and were not replaced since. Nothing overwrites them. */
  get unloaded(): readonly UnloadedTimeline[] {
    return this.unloadedAtStart.filter(({ id }) => this.find(id).kind !== 'Present');
  }

  /** Length of {@link TimelineMap.list}. */
  get count(): number {
    return this.timelines.size;
  }

  /** The loaded timelines, without those being created. */
  list(): Timeline[] {
    return [...this.timelines.values()];
  }

  find(id: TenantTimelineId): TimelineLookup {
    const key = formatTenantTimelineId(id);
    const timeline = this.timelines.get(key);
    if (timeline !== undefined) return { kind: 'Present', timeline };
    if (this.marks.get(key)?.purpose === 'Creation') return { kind: 'CreationInProgress' };
    return this.tombstones.blocks(id, undefined) ? { kind: 'Deleted' } : { kind: 'NotFound' };
  }

  /** The timelines of a tenant that are being created or installed. */
  listCreations(tenantId: TenantId): TimelineId[] {
    const marks = [...this.marks.values()];
    return marks
      .filter(({ id, purpose }) => purpose === 'Creation' && id.tenantId === tenantId)
      .map(({ id }) => id.timelineId);
  }

  /** Throws a Failure `TimelineNotFound` or `CreationInProgress`. */
  get(id: TenantTimelineId): Timeline {
    const lookup = this.find(id);
    switch (lookup.kind) {
      case 'Present':
        return lookup.timeline;
      case 'CreationInProgress':
        throw creationInProgress(id);
      case 'Deleted':
        throw timelineNotFoundDeleted(id);
      case 'NotFound':
        throw timelineNotFound(id);
    }
  }

  /** The live directory of a timeline, whether it exists or not. */
  directoryOf(id: TenantTimelineId): string {
    return join(this.dataDirectory, id.tenantId, id.timelineId);
  }

  /** A temp directory for one timeline, removed when disposed; see {@link createTempDirectory}. */
  createTempDirectory({ tenantId, timelineId }: TenantTimelineId): Promise<TempDirectory> {
    const name = `${tenantId}_${timelineId}_${this.random()}`;
    return createTempDirectory(this.files, this.dataDirectory, name, (path, error) =>
      this.log.error(
        { path, problem: describeError(error) },
        'a temp directory could not be removed; the next start removes it',
      ),
    );
  }

  /** Throws a Failure `TimelineDeleted`, `CreationInProgress` or `DeletionInProgress`. */
  markCreation(id: TenantTimelineId, rule: TombstoneRule): CreationClaim {
    const key = formatTenantTimelineId(id);
    const existing = this.timelines.get(key);
    if (existing !== undefined && !this.marks.has(key)) return { kind: 'AlreadyExists', timeline: existing };
    if (!rule.ignore && this.tombstones.blocks(id, rule.generation)) throw timelineDeleted(id);
    const unmark = this.mark(id, 'Creation');
    const publish = async (timeline: Timeline) => {
      this.timelines.set(key, timeline);
      await this.liftTombstone(id);
    };
    return { kind: 'Marked', mark: { id, publish, [Symbol.dispose]: unmark } };
  }

  /** Throws a Failure `CreationInProgress` or `DeletionInProgress`. */
  markDeletion(id: TenantTimelineId): DeletionMark {
    const unmark = this.mark(id, 'Deletion');
    const key = formatTenantTimelineId(id);
    const unpublish = () => void this.timelines.delete(key);
    return { timeline: this.timelines.get(key), unpublish, [Symbol.dispose]: unmark };
  }

  /**
   * Removes the tombstone of a timeline that is back. A failure is only logged, because the timeline is installed
   * anyway and the next start tries again.
   */
  private async liftTombstone(id: TenantTimelineId): Promise<void> {
    try {
      await this.tombstones.lift(id, NEVER_ABORTED);
    } catch (error) {
      const { tenantId: tenant, timelineId: timeline } = id;
      this.log.error(
        { tenant, timeline, problem: describeError(error) },
        'an outdated tombstone could not be removed; the next start tries again',
      );
    }
  }

  private mark(id: TenantTimelineId, purpose: Mark['purpose']): () => void {
    const key = formatTenantTimelineId(id);
    const running = this.marks.get(key)?.purpose;
    if (running === 'Creation') throw creationInProgress(id);
    if (running === 'Deletion') throw deletionInProgress(id);
    this.marks.set(key, { id, purpose });
    return () => void this.marks.delete(key);
  }
}

/**
 * Creates each tenant's directory once, and makes it durable. The cache of created directories needs no size limit:
 * this program never removes a tenant's directory, so there are no more entries than directories on the disk.
 */
export class TenantDirectories {
  private readonly files: FileSystem;
  private readonly made = new Map<string, Promise<void>>();

  constructor(files: FileSystem) {
    this.files = files;
  }

  /** Ensures that the directory exists, and runs `work`. If somebody has removed the directory, repeats both once. */
  async within(path: string, work: () => Promise<void>): Promise<void> {
    await this.ensure(path);
    try {
      await work();
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error;
      this.made.delete(path);
      await this.ensure(path);
      await work();
    }
  }

  private async ensure(path: string): Promise<void> {
    const making = this.made.get(path) ?? ensureDirectory(this.files, path);
    this.made.set(path, making);
    try {
      await making;
    } catch (error) {
      this.made.delete(path);
      throw error;
    }
  }
}
