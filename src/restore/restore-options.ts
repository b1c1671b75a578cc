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
  /** The timeline's members; undefined while they are not known. */
  readonly members: readonly SafekeeperId[] | undefined;
  readonly hasGeneration: boolean;
  readonly isDeleted: boolean;
  /** Whether a rescue may have excluded members, which then respond "deleted". */
  readonly needsSeeds: boolean;
  /** The timeline's baseline, and what each member had committed. They are unpacked on demand, because there may be 100,000 timelines. */
  readonly positions: () => Positions;
  /**
   * Whether this safekeeper replaces another one (`spec.replace`). It then gets its first copy from the operator, which first
   * makes sure that the replaced safekeeper is gone.
   */
  readonly isSuccessor: boolean;
  /** Id of the proposal for which a person has accepted the loss of WAL. */
  readonly acceptedLoss: string | undefined;
  /** The seed that a rescue puts in place of the replica; undefined if the replica is to be copied. */
  readonly seed: Seed | undefined;
}

export interface Told {
  /** By `tenant/timeline`. */
  readonly timelines: ReadonlyMap<string, ToldTimeline>;
  readonly expectsTimelines: boolean;
}

export const NOTHING_TOLD: Told = { timelines: new Map(), expectsTimelines: false };

export interface RestoreOptions {
  /** An absolute path. The directory must exist. */
  readonly dataDirectory: string;
  /** Needed only while the data directory has no `safekeeper.id`. */
  readonly safekeeperId: SafekeeperId | undefined;
  /**
   * `OnlyIfEmpty` refills only a disk that is empty, or whose last refill was incomplete. Any other disk is checked and
   * repaired, and its safekeeper starts even if that fails. `Missing` refills the disk whatever it has.
   */
  readonly mode: 'OnlyIfEmpty' | 'Missing';
  readonly replaceHollow: boolean;
  /** URLs of all other safekeepers, with scheme, each once. */
  readonly peerUrls: readonly string[];
  /** Whether a peer that does not respond has a disk. A peer without one is not waited for. */
  readonly hasDisk?: ((url: string, signal: AbortSignal) => Promise<boolean>) | undefined;
  /** Address at which the safekeeper will listen. Until then `restore` listens there, to answer peers that are also being restored. */
  readonly ownAddress?: PeerServerAddress | undefined;
  readonly onPartial: OnPartial;
  /** Whether an operator will restart the safekeeper to replace its seals. */
  readonly isManaged?: boolean;
  /** Whether some peers start only after this safekeeper has started. */
  readonly holdsUpPeers?: boolean;
  /** Whether the roster has only a DNS name for some peer, instead of the address of the peer's pod. */
  readonly findsPeersByDns?: boolean;
  /** What an operator knows of the timelines now. */
  readonly readTold?: () => Promise<Told>;
  /** Called with the timelines that are sealed when the safekeeper starts. */
  readonly onSealed?: (seals: SealReport) => void;
  /** Called after each run with the reason why timelines are still incomplete, or with undefined if none is. */
  readonly onFailure?: (failure: RestoreFailure | undefined) => void;
  /** Command by which a user starts the safekeeper without waiting any longer. */
  readonly startCommand?: string;
  /**
   * If set, only timelines that the storage controller assigns to this safekeeper are restored ("No resurrection" in
   * docs/internals/recovery.md).
   */
  readonly storageController: StorageControllerClient | undefined;
  /**
   * Reads a person's list of timelines, which replaces the lists of the peers and the storage controller. Called only when there
   * is something to do.
   */
  readonly readList: ((signal: AbortSignal) => Promise<readonly TenantTimelineId[]>) | undefined;
  /** Members of timelines without a membership configuration ("Generations" in docs/internals/recovery.md). */
  readonly declared: readonly SafekeeperId[] | undefined;
  /** The sets of members that the operator has seen. They are used only if `declared` is undefined. */
  readonly memberSets?: ReadonlyArray<readonly SafekeeperId[]>;
  /** The most timelines that are restored at once: in total, and from one donor. */
  readonly concurrencyMax: number;
  readonly perDonorMax: number;
  /** The most attempts to copy one timeline. */
  readonly attemptsMax: number;
  /** The timeout for the whole restore. */
  readonly timeoutMs: number;
  /** How long to wait for peers that are unreachable, and for other changes. */
  readonly unknownTimeoutMs: number;
  /** When a fence may restart a connected compute's walproposer. */
  readonly fencing: RecoveryPolicy['fencing'];
  readonly stallTimeoutMs: number;
  /** The limit for the speed of all copies together; undefined for no limit. */
  readonly rate?: RateLimit | undefined;
  /** The time limit for the check of the replicas on the disk. If it is undefined, all their records are read. */
  readonly checkTimeoutMs?: number | undefined;
  /** Timelines whose replicas are replaced, or restored, even if the check of the disk finds no fault in them. */
  readonly repair?: readonly TenantTimelineId[] | undefined;
  /** Identifies the operator's request for `repair`, so that each replica is replaced only once for that request. */
  readonly repairId?: string | undefined;
  readonly files: FileSystem;
  readonly diskUsage: DiskUsageProbe;
  /** For requests to other safekeepers. The caller closes it. */
  readonly http: HttpClient;
  readonly remoteStorage: RemoteStorage | undefined;
  /** Reads the safekeeper's own remote storage for a rescue; undefined if `restore` does not know that storage. */
  readonly findRemoteTail?: FindRemoteTail | undefined;
  /** Counts running copies. */
  readonly transfers: TransferRegistry;
  readonly tally: Tally;
  readonly clock: Clock;
  /** Returns a random string of letters and digits. */
  readonly random: () => string;
  readonly log: Logger;
}
