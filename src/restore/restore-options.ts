import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/log.ts';
import type { RateLimit } from '../base/rate-limit.ts';
import type { DiskUsageProbe } from '../disk/disk-usage.ts';
import type { FileSystem } from '../disk/file-system.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { RecoveryPolicy } from '../domain/recovery/recovery-policy.ts';
import type { Positions } from '../domain/replicas/timeline-facts.ts';
import type { Seed } from '../domain/rescue/seed.ts';
import type { RestoreFailure } from '../domain/start/restore-failure.ts';
import type { OnPartial } from '../domain/start/start-rule.ts';
import type { HttpClient } from '../http/client.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import type { StorageControllerClient } from '../safekeeper/storage-controller.ts';
import type { TransferRegistry } from '../transfer/transfer-progress.ts';
import type { PeerServerAddress } from './peer-server.ts';
import type { FindRemoteTail } from './remote-tail.ts';
import type { Tally } from './tally.ts';
import type { SealReport } from '../api/roster.ts';

/** What the operator knows of one timeline. */
export interface ToldTimeline {
  readonly id: TenantTimelineId;
  /** Undefined while they are not known. */
  readonly members: readonly SafekeeperId[] | undefined;
  readonly hasGeneration: boolean;
  readonly isDeleted: boolean;
  /** Whether a rescue may have excluded members, which then respond "deleted". */
  readonly needsSeeds: boolean;
  /** Its baseline, and what each member had committed. Unpacked on demand: there may be 100,000. */
  readonly positions: () => Positions;
  /** Whether this safekeeper gets its first copy from the operator, which makes sure that the replaced one is gone. */
  readonly isSuccessor: boolean;
  /** Id of the proposal for which a person has accepted the loss of WAL. */
  readonly acceptedLoss: string | undefined;
  /** What a rescue puts in place of the replica, if no copy. */
  readonly seed: Seed | undefined;
}

export interface Told {
  /** By `tenant/timeline`. */
  readonly timelines: ReadonlyMap<string, ToldTimeline>;
  readonly expectsTimelines: boolean;
}

export const NOTHING_TOLD: Told = { timelines: new Map(), expectsTimelines: false };

export interface RestoreOptions {
  /** Absolute; the directory must exist. */
  readonly dataDirectory: string;
  /** Needed only while the data directory has no `safekeeper.id`. */
  readonly safekeeperId: SafekeeperId | undefined;
  /** With `OnlyIfEmpty` a disk that has timelines always starts, unless an earlier restore was incomplete. */
  readonly mode: 'OnlyIfEmpty' | 'Missing';
  readonly replaceHollow: boolean;
  /** URLs of all other safekeepers, with scheme, each once. */
  readonly peerUrls: readonly string[];
  /** Whether a peer that does not respond has a disk. A peer without one is not waited for. */
  readonly hasDisk?: ((url: string, signal: AbortSignal) => Promise<boolean>) | undefined;
  /** Address at which the safekeeper will listen. Peers that are being restored, too, get responses there. */
  readonly ownAddress?: PeerServerAddress | undefined;
  readonly onPartial: OnPartial;
  /** An operator restarts the safekeeper to replace its seals. */
  readonly isManaged?: boolean;
  /** Some peers start only after this safekeeper. */
  readonly holdsUpPeers?: boolean;
  /** What an operator knows of the timelines now. */
  readonly readTold?: () => Promise<Told>;
  /** Gets what is sealed when the safekeeper starts. */
  readonly onSealed?: (seals: SealReport) => void;
  /** Gets the outcome of each run: undefined if nothing is left. */
  readonly onFailure?: (failure: RestoreFailure | undefined) => void;
  /** Command by which a user starts the safekeeper without waiting any longer. */
  readonly startCommand?: string;
  /** Restricts the restore to the timelines that it names ("No resurrection" in docs/internals/recovery.md). */
  readonly storageController: StorageControllerClient | undefined;
  /**
   * Reads a person's list, which replaces the peers' and the storage controller's. Called only when there is something
   * to do.
   */
  readonly readList: ((signal: AbortSignal) => Promise<readonly TenantTimelineId[]>) | undefined;
  /** Members of timelines without a membership configuration ("Generations" in docs/internals/recovery.md). */
  readonly declared: readonly SafekeeperId[] | undefined;
  /** Without `declared`: the sets of members that the operator has seen. */
  readonly memberSets?: ReadonlyArray<readonly SafekeeperId[]>;
  /** Timelines restored at once, in all and from one donor. */
  readonly concurrencyMax: number;
  readonly perDonorMax: number;
  /** Attempts to copy one timeline. */
  readonly attemptsMax: number;
  /** For the whole restore. */
  readonly timeoutMs: number;
  /** How long to wait for peers that are unreachable, and for other changes. */
  readonly unknownTimeoutMs: number;
  /** When a connected compute may be restarted. */
  readonly fencing: RecoveryPolicy['fencing'];
  readonly stallTimeoutMs: number;
  /** Shared by all copies; undefined for as fast as possible. */
  readonly rate?: RateLimit | undefined;
  /** Time for checking the replicas on the disk; undefined to read all their records. */
  readonly checkTimeoutMs?: number | undefined;
  /** Timelines whose replicas are replaced, or restored, whatever that check finds. */
  readonly repair?: readonly TenantTimelineId[] | undefined;
  readonly files: FileSystem;
  readonly diskUsage: DiskUsageProbe;
  /** For requests to other safekeepers. The caller closes it. */
  readonly http: HttpClient;
  readonly remoteStorage: RemoteStorage | undefined;
  /** Reads the safekeeper's own remote storage for a rescue; undefined where that is not known. */
  readonly findRemoteTail?: FindRemoteTail | undefined;
  /** Counts running copies. */
  readonly transfers: TransferRegistry;
  readonly tally: Tally;
  readonly clock: Clock;
  /** Returns letters and digits, different at each call. */
  readonly random: () => string;
  readonly log: Logger;
}
