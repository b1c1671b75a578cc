import type { Clock } from '../base/clock.ts';
import type { Semaphore } from '../base/concurrency.ts';
import type { Logger } from '../base/log.ts';
import type { RateLimit } from '../base/rate-limit.ts';
import type { Fence } from '../domain/recovery/fence.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { OwnershipEvidence } from '../domain/observation.ts';
import type { RecoveryPolicy } from '../domain/recovery/recovery-policy.ts';
import type { Term } from '../domain/term.ts';
import type { DiskSpace } from '../recovery/access/disk-space.ts';
import type { Peers } from '../recovery/access/peers.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import type { TransferRegistry } from '../transfer/transfer-progress.ts';
import type { Faults } from './disk-check.ts';
import type { KnownTimeline } from './inventory.ts';
import type { FindRemoteTail } from './remote-tail.ts';
import type { Told } from './restore-options.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';
import type { Question } from '../recovery/access/controller-cache.ts';

/** Shared by all timelines of one run. */
export interface RestoreContext {
  readonly map: TimelineMap;
  readonly peers: Peers;
  readonly own: Pick<StoppedSafekeeper, 'pull' | 'copyAhead' | 'plant' | 'findSetAside'>;
  readonly told: Told;
  readonly declared: readonly SafekeeperId[] | undefined;
  readonly repair?: readonly TenantTimelineId[] | undefined;
  readonly memberSets?: ReadonlyArray<readonly SafekeeperId[]>;
  readonly replaceHollow: boolean;
  /** Monotonic time at which the data directory was locked. */
  readonly sinceMs: number;
  readonly unknownTimeoutMs: number;
  readonly fencing: RecoveryPolicy['fencing'];
  readonly attemptsMax: number;
  readonly stallTimeoutMs: number;
  readonly rate?: RateLimit | undefined;
  /** The bad replicas on the disk. An entry is removed once its replica is replaced. */
  readonly faults: Faults;
  readonly readOwnership: (
    id: KnownTimeline,
    question: Question,
    signal: AbortSignal,
  ) => Promise<OwnershipEvidence | 'NotConfigured'>;
  readonly space: DiskSpace;
  /** Writes this safekeeper's id into the data directory. Call it before writing anything else there. */
  readonly claimDirectory: () => Promise<void>;
  /** Limits the copies that one donor sends at once. */
  readonly permitsOf: (donor: SafekeeperId) => Semaphore;
  /**
   * The fences that were raised for timelines that are not restored yet, by `tenant/timeline`. Later runs reuse them,
   * because a new fence would interrupt a connected compute.
   */
  readonly fences: Map<string, Fence>;
  /** Highest terms of the replicas in quarantine. */
  readonly quarantinedTerms: ReadonlyMap<string, Term>;
  readonly transfers: TransferRegistry;
  readonly remoteStorage: RemoteStorage | undefined;
  readonly findRemoteTail?: FindRemoteTail | undefined;
  /** Limits how many searches for WAL in remote storage run at once. Each holds a segment in memory until its replica is written. */
  readonly probes: Semaphore;
  readonly clock: Clock;
  readonly log: Logger;
}
