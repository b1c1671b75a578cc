import type { RequestListener } from 'node:http';
import { dirname, join } from 'node:path';
import { describeError } from '../base/failure.ts';
import { SAFEKEEPER_ID_FILE_NAME, START_NOW_FILE_NAME } from '../disk/data-directory.ts';
import { explainDiskFailures } from '../disk/disk-failure.ts';
import { acquirePidLock } from '../disk/pid-lock.ts';
import { isSeal, writeSeal } from '../disk/seal.ts';
import { sweepTempDirectories } from '../disk/temp-directory.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { Lsn } from '../domain/lsn.ts';
import type { ReplicaStatus } from '../domain/observation.ts';
import type { Membership } from '../domain/membership.ts';
import { type Seed, seedSettings, writerOf } from '../domain/rescue/seed.ts';
import type { PeerPositions } from '../domain/start/peer-hints.ts';
import type { Term } from '../domain/term.ts';
import { copyCommitted } from '../transfer/recipient/committed-prefix.ts';
import { pullFrom } from '../transfer/recipient/pull.ts';
import { createTimeline, type SegmentFile } from '../transfer/timelines/create-timeline.ts';
import { claimDataDirectory, readSafekeeperId } from '../transfer/timelines/safekeeper-identity.ts';
import { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import {
  type Contents,
  listTimelineIds,
  markFinished,
  markUnfinished,
  readContents,
  type Coverage,
} from './contents.ts';
import { checkDisk, type Faults } from './disk-check.ts';
import { findSetAside, listSetAside, readControlFile, readReplica, type SetAside } from './set-aside.ts';
import { ownStatus } from './own-replica.ts';
import { answerAt, type PeerServerAddress } from './peer-server.ts';
import {
  moveToQuarantine,
  readQuarantinedTerms,
  replaceDirectory,
  replaceReplica,
  settleReplacements,
} from './quarantine.ts';
import { type RepairMemory, repairMemoryOn } from './repair-request.ts';
import type { RestoreOptions } from './restore-options.ts';
import { type Tails, tailsOn } from './tail-files.ts';

export interface LoadedDisk {
  readonly map: TimelineMap;
  /** Highest terms of the replicas in quarantine. */
  readonly quarantinedTerms: ReadonlyMap<string, Term>;
}

/**
 * The operations of `restore` on its own safekeeper, which is not running: on the safekeeper's disk, and at its network
 * address. They make no decisions. Operations that change the disk need the lock, and throw a Failure `DiskFull` or
 * `DiskFailed`.
 */
export interface StoppedSafekeeper {
  /** Locks the data directory. It also finishes or undoes replacements of replicas that a crash has interrupted. */
  lock(): Promise<AsyncDisposable>;
  contents(): Promise<Contents>;
  /** The timelines that have a directory, whatever is in it. */
  timelineIds(): Promise<TenantTimelineId[]>;
  /** The safekeeper's id. Throws if neither the disk nor the caller names an id, or if they name different ones. */
  readId(given: SafekeeperId | undefined): Promise<SafekeeperId>;
  hasId(): Promise<boolean>;
  claim(id: SafekeeperId): Promise<void>;
  /** The replica's membership configuration; undefined when its control file cannot be read. */
  membershipOf(id: TenantTimelineId): Promise<Membership | undefined>;
  /**
   * The replica's status; undefined if the replica is unreadable. If its commit position is at or after `reachedLsn`,
   * the WAL is not read, and the commit position is reported as the end of the WAL.
   */
  statusOf(id: TenantTimelineId, reachedLsn: Lsn, signal: AbortSignal): Promise<ReplicaStatus | undefined>;
  findFaults(peers: ReadonlyMap<string, PeerPositions>, signal: AbortSignal): Promise<Faults>;
  load(id: SafekeeperId, signal: AbortSignal): Promise<LoadedDisk>;
  readonly pull: typeof pullFrom;
  readonly copyAhead: typeof copyCommitted;
  /** Creates a rescue's seed. An existing replica is moved to quarantine first, and its new path is returned. */
  plant(map: TimelineMap, id: TenantTimelineId, seed: Seed, lastSegment?: SegmentFile): Promise<string | undefined>;
  /**
   * Of the timeline's replicas with WAL, the one that went to quarantine last; undefined if there is none, or if it is
   * unreadable.
   */
  findSetAside(id: TenantTimelineId, signal: AbortSignal): Promise<SetAside | undefined>;
  /** The timelines with a replica in quarantine, as `tenant/timeline`. */
  listSetAside(): Promise<ReadonlySet<string>>;
  readonly tails: Tails;
  readonly lastRepair: RepairMemory;
  /** Moves a replica to quarantine, and returns its new path. */
  setAside(id: TenantTimelineId): Promise<string>;
  /** Seals the timeline. An existing replica is moved to quarantine first. */
  seal(id: TenantTimelineId, why: string): Promise<void>;
  /** Removes the timeline's seal. A replica is left alone. */
  unseal(id: TenantTimelineId): Promise<void>;
  /** Removes the temporary files of interrupted pulls. Never throws, because the safekeeper can start all the same. */
  removeLeftovers(): Promise<void>;
  markUnfinished(scope: Coverage): Promise<void>;
  markFinished(): Promise<void>;
  /** Whether a person has ordered the start. */
  isOrdered(): Promise<boolean>;
  removeOrder(): Promise<void>;
  /** Responds at the safekeeper's address. Undefined when that address cannot be used. */
  listen(address: PeerServerAddress, listener: RequestListener): Promise<AsyncDisposable | undefined>;
}

type Options = Pick<RestoreOptions, 'files' | 'dataDirectory' | 'checkTimeoutMs' | 'clock' | 'random' | 'log'>;

export function stoppedSafekeeper(options: Options): StoppedSafekeeper {
  const { files, dataDirectory, clock, random, log } = options;
  const directoryOf = ({ tenantId, timelineId }: TenantTimelineId) => join(dataDirectory, tenantId, timelineId);
  const timelineIds = () =>
    explainDiskFailures('the data directory cannot be read', () => listTimelineIds(files, dataDirectory));
  const orderPath = join(dataDirectory, START_NOW_FILE_NAME);
  return {
    async lock() {
      const lock = await acquirePidLock(dataDirectory);
      try {
        await settleReplacements(files, dataDirectory);
      } catch (error) {
        await lock[Symbol.asyncDispose]();
        throw error;
      }
      return lock;
    },
    contents: () => readContents(files, dataDirectory),
    timelineIds,
    readId: (given) => readSafekeeperId(files, dataDirectory, given),
    hasId: async () => (await files.status(join(dataDirectory, SAFEKEEPER_ID_FILE_NAME))) !== undefined,
    claim: (id) => claimDataDirectory(files, dataDirectory, id),
    membershipOf: async (id) => (await readControlFile(files, directoryOf(id)))?.membership,
    async statusOf(id, reachedLsn, signal) {
      const replica = await readReplica(files, directoryOf(id), reachedLsn, signal);
      return replica === undefined ? undefined : ownStatus(replica);
    },
    findSetAside: (id, signal) => findSetAside(options, id, signal),
    listSetAside: () => listSetAside(options),
    tails: tailsOn(options),
    lastRepair: repairMemoryOn(files, dataDirectory, log),
    findFaults: async (peers, signal) => await checkDisk(options, await timelineIds(), peers, signal),
    load: async (safekeeperId, signal) => ({
      map: await TimelineMap.open({ files, dataDirectory, safekeeperId, clock, random, log }, signal),
      quarantinedTerms: await readQuarantinedTerms(files, dataDirectory),
    }),
    pull: pullFrom,
    copyAhead: copyCommitted,
    plant: (map, id, seed, lastSegment) =>
      explainDiskFailures('the new, empty replica for a rescue cannot be written', async () => {
        const settings = { ...seedSettings(seed).server, ...seedSettings(seed), term: writerOf(seed), lastSegment };
        const create = () => createTimeline(map, { ...id, ...settings });
        if ((await files.status(directoryOf(id))) !== undefined) return await replaceReplica(map, id, create);
        await create();
        return undefined;
      }),
    setAside: (id) =>
      explainDiskFailures('the replica of a timeline that has moved cannot be quarantined', () =>
        moveToQuarantine(files, dataDirectory, id, clock.wallTimeMs()),
      ),
    seal: (id, why) =>
      explainDiskFailures('a replica that must not vote cannot be sealed', async () => {
        const directory = directoryOf(id);
        const write = () => writeSeal(files, directory, why);
        if ((await files.status(directory)) === undefined || (await isSeal(files, directory))) await write();
        else await replaceDirectory(files, dataDirectory, id, clock.wallTimeMs(), write);
      }),
    unseal: (id) =>
      explainDiskFailures('the seal of a replica cannot be removed', async () => {
        if (!(await isSeal(files, directoryOf(id)))) return;
        await files.remove(directoryOf(id));
        await files.syncDirectory(dirname(directoryOf(id)));
      }),
    // A safekeeper that is killed during a pull leaves what it has received, and never removes those files itself.
    async removeLeftovers() {
      try {
        const directories = await sweepTempDirectories(files, dataDirectory);
        if (directories > 0) log.info({ directories }, 'removed the leftovers of interrupted pulls');
      } catch (error) {
        log.warn({ problem: describeError(error) }, 'cannot remove the leftovers of interrupted pulls');
      }
    },
    markUnfinished: (scope) => markUnfinished(files, dataDirectory, scope),
    markFinished: () => markFinished(files, dataDirectory),
    isOrdered: async () => (await files.status(orderPath)) !== undefined,
    removeOrder: () => files.remove(orderPath),
    listen: (address, listener) => answerAt(address, listener, log),
  };
}
