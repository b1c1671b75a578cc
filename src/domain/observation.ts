import type { Brand } from '../base/brand.ts';
import type { Fingerprint, SharedCommit } from './fingerprint.ts';
import type { SafekeeperId } from './ids.ts';
import type { LogPosition } from './log-position.ts';
import type { Lsn } from './lsn.ts';
import type { Generation, Membership } from './membership.ts';
import type { Term, TermHistory } from './term.ts';

/** The state of a replica as its safekeeper reports it. */
export interface ReplicaStatus extends LogPosition {
  readonly membership: Membership;
  /** As far as this member knows, every member has the WAL up to here on its disk. */
  readonly peerHorizonLsn: Lsn;
  /** State of the connected computes. For a moment several may be voting or streaming. */
  readonly compute: 'None' | 'Connected' | 'Streaming';
  /** Number of connected computes. */
  readonly computes: number;
  /** The safekeepers that this one knows to have the timeline, including itself. Empty without a storage broker. */
  readonly peers?: readonly SafekeeperId[];
  /** For each safekeeper in `peers`, the `host:port` at which computes reach that safekeeper. */
  readonly pgAddresses?: ReadonlyMap<SafekeeperId, string>;
  /** The size of a WAL segment in bytes. */
  readonly walSegmentSize: number;
  /** The LSN from which a pull from this replica would copy WAL now; 0 if the pull would copy no WAL. */
  readonly horizonLsn: Lsn;
  /** Start of the timeline's WAL. */
  readonly timelineStartLsn: Lsn;
  /** As far as this member knows, whole segments up to here are in remote storage. Only committed WAL is uploaded. */
  readonly backupLsn?: Lsn;
  /** The number of bytes that a pull from this replica would copy now. */
  readonly snapshotSizeBytes: number;
  /** The replica's term history. It may include terms that begin after the end of the replica's WAL. */
  readonly termHistory?: TermHistory;
  /**
   * Whether a Postgres server has ever connected to this replica. `postgres --sync-safekeepers`, which runs before a
   * compute starts, does not count.
   */
  readonly hasMetCompute?: boolean;
  /** Whether a pageserver, or any other client, streams WAL from this replica. */
  readonly isRead?: boolean;
  /**
   * Set if a rescue has given the replica a temporary membership configuration. The operator hides that configuration, so `membership` is
   * empty.
   */
  readonly hasBorrowedGeneration?: true;
  /** Set if a rescue has temporarily lowered the start LSN that the safekeeper reports. `timelineStartLsn` has the true start LSN. */
  readonly hasLoweredStart?: true;
  /** The digests of the replica's WAL that the operator has read together with this status. */
  readonly fingerprints?: readonly Fingerprint[];
  /** Whether the pageserver has this replica's last commit. Set only while it is uncertain whether the two have the same history. */
  readonly sharedCommit?: SharedCommit;
}

/**
 * A safekeeper's response about one timeline. Only a well-formed "not found" counts as a loss. Any response that is not
 * understood counts as no response.
 */
export type Answer =
  | { readonly kind: 'Status'; readonly status: ReplicaStatus }
  | {
      readonly kind: 'NotFound';
      /**
       * Set if `restore` has sealed the timeline. `Managed` means that the operator can restart the safekeeper to have
       * the seal replaced by a copy.
       */
      readonly seal?: 'Managed' | 'Unmanaged';
      /** Set if the response came from `restore`, because the safekeeper has not started yet. */
      readonly isRestoring?: true;
      /**
       * Set if the safekeeper's container has restarted within the same pod since the safekeeper last had the replica. Kubernetes runs no
       * init containers when only a container restarts, so `restore` has not checked the disk.
       */
      readonly hasSkippedRestore?: true;
      /**
       * Set if the safekeeper has actually responded "deleted", but only because a rescue has removed its replica. The timeline still
       * exists, so the response counts as "not found".
       */
      readonly isExcluded?: true;
    }
  /**
   * The safekeeper responds "not found", but its disk has a directory of the timeline that the safekeeper could not load. The operator
   * knows this because the directory has made a pull to this safekeeper fail.
   */
  | { readonly kind: 'NotLoaded' }
  | { readonly kind: 'Deleted' }
  | { readonly kind: 'Unreachable'; readonly problem: string; readonly isRestoring?: true }
  /**
   * `isBeingCreated` means that the safekeeper is installing a copy of the timeline, or that a pull was cut off halfway. After a pull was
   * cut off, the safekeeper keeps giving this response until it restarts.
   */
  | { readonly kind: 'Unknown'; readonly problem: string; readonly isBeingCreated?: true; readonly isRestoring?: true };

/** Whether the response says anything about the replica. */
export function hasAnswered(answer: Answer): answer is Exclude<Answer, { readonly problem: string }> {
  return answer.kind !== 'Unreachable' && answer.kind !== 'Unknown';
}

/** One read of a replica. The request ran from `startedMs` to `finishedMs`, both monotonic times. */
export interface Reading {
  readonly id: SafekeeperId;
  readonly startedMs: number;
  readonly finishedMs: number;
  readonly answer: Answer;
  /**
   * The status from the first read, if the operator has read this replica a second time, after its peers. Use this status to judge whether
   * a peer lags behind this replica. Compared with the second status, a peer could seem to lag merely because it was read earlier.
   */
  readonly firstStatus?: ReplicaStatus | undefined;
}

/** One round of reads, at most one for each safekeeper. */
export type Observation = ReadonlyMap<SafekeeperId, Reading>;

/** The position of a replica as the operator stored it at an earlier read. When the replica is lost, at most its `commitLsn` is kept. */
export interface RecordedReplica {
  readonly generation: Generation;
  readonly term: Term;
  readonly lastLogTerm: Term;
  readonly flushLsn: Lsn;
  /** The end of the WAL that the replica knew to be committed. */
  readonly commitLsn?: Lsn | undefined;
  /** Whether the replica was hollow when this was stored. */
  readonly isHollow?: boolean;
}

/** Whether a safekeeper's disk has the WAL files that a pull from it needs ("No witness without its WAL" in docs/internals/recovery.md). */
export type DiskEvidence =
  | { readonly kind: 'Complete' }
  /**
   * WAL files are missing or bad. `segments` names them, and is empty if their names are no longer known. With
   * `isOffloaded`, the files should be in remote storage, but the safekeeper cannot read them there.
   */
  | {
      readonly kind: 'Missing';
      readonly segments: readonly string[];
      readonly isOffloaded?: true;
      /** The files are there, but have wrong bytes. */
      readonly differs?: true;
      /**
       * Whether the bad segments have also been uploaded to remote storage. If so, the uploads may be damaged too, because they may have
       * come from this member.
       */
      readonly isUploaded?: boolean;
    }
  /** The files cannot be checked: the safekeeper has no API for that, or the timeline is offloaded or uninitialized. */
  | { readonly kind: 'NotApplicable' };

/** Space on a recipient's file system in bytes ("Free space first" in docs/internals/recovery.md). */
export type SpaceEvidence = MeasuredSpace | { readonly kind: 'NotOffered' };

export interface MeasuredSpace {
  readonly kind: 'Measured';
  readonly capacityBytes: number;
  readonly usedBytes: number;
}

/**
 * Start time of a safekeeper's process as it reports it, in ms since 1970. Use it only to distinguish two processes.
 */
export type ProcessStart = Brand<number, 'ProcessStart'>;

/** The safekeepers of a timeline as the storage controller stores them. */
export interface Placement {
  readonly generation: Generation;
  readonly members: readonly SafekeeperId[];
  /** Set while the members are being changed. */
  readonly newMembers: readonly SafekeeperId[] | undefined;
}

/**
 * What the storage controller says about whether a timeline belongs on a safekeeper. The controller is asked after the loss of the replica
 * was seen ("No resurrection" in docs/internals/recovery.md). `Deleted` means that the tenant no longer has the timeline.
 */
export type OwnershipEvidence = 'Named' | 'NotNamed' | 'NoAnswer' | 'Deleted' | Placement;

/** Facts that the replicas' statuses do not show. A missing entry means that the fact was not requested yet. */
export interface Evidence {
  readonly disks: ReadonlyMap<SafekeeperId, DiskEvidence>;
  readonly spaces: ReadonlyMap<SafekeeperId, SpaceEvidence>;
  /** When each safekeeper's process started; `NotOffered` if the safekeeper does not report that. */
  readonly processes: ReadonlyMap<SafekeeperId, ProcessStart | 'NotOffered'>;
  /**
   * For each safekeeper, whether the timeline belongs there according to the storage controller. An entry is missing until the controller
   * has been asked about that safekeeper.
   */
  readonly ownership: ReadonlyMap<SafekeeperId, OwnershipEvidence> | 'NotConfigured';
}

export const NO_EVIDENCE: Evidence = {
  disks: new Map(),
  spaces: new Map(),
  processes: new Map(),
  ownership: 'NotConfigured',
};

/** All statuses, sorted by safekeeper. */
export function answersOf(observation: Observation) {
  const answers: { id: SafekeeperId; status: ReplicaStatus }[] = [];
  for (const { id, answer } of observation.values())
    if (answer.kind === 'Status') answers.push({ id, status: answer.status });
  return answers.sort((a, b) => (a.id < b.id ? -1 : 1));
}
