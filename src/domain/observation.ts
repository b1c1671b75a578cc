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
  /** Safekeepers that it knows to have this timeline, itself included. Empty without a broker. */
  readonly peers?: readonly SafekeeperId[];
  /** Where computes reach these safekeepers, as `host:port`. */
  readonly pgAddresses?: ReadonlyMap<SafekeeperId, string>;
  /** In bytes. */
  readonly walSegmentSize: number;
  /** Start of the WAL in a snapshot taken now; 0 when it would have none. */
  readonly horizonLsn: Lsn;
  /** Start of the timeline's WAL. */
  readonly timelineStartLsn: Lsn;
  /** As far as this member knows, whole segments up to here are in remote storage. Only committed WAL is uploaded. */
  readonly backupLsn?: Lsn;
  /** Size of a snapshot taken now, in bytes. */
  readonly snapshotSizeBytes: number;
  /** With the terms that begin behind its end. */
  readonly termHistory?: TermHistory;
  /** Whether a Postgres has ever greeted it. A sync of the safekeepers before a start does not count. */
  readonly hasMetCompute?: boolean;
  /** Whether a pageserver, or anybody else, streams WAL from it. */
  readonly isRead?: boolean;
  /** A rescue has lent it a generation, which `membership` does not show. */
  readonly hasBorrowedGeneration?: true;
  /** Those that the operator has read together with this status. */
  readonly fingerprints?: readonly Fingerprint[];
  /** Compared only while the timeline's history is in doubt. */
  readonly sharedCommit?: SharedCommit;
}

/**
 * A response about one timeline. Only a well-formed "not found" is a loss; anything that is not understood counts as no
 * response.
 */
export type Answer =
  | { readonly kind: 'Status'; readonly status: ReplicaStatus }
  | {
      readonly kind: 'NotFound';
      /** `restore` has sealed it. `Managed`: the operator can restart the safekeeper to have it replaced. */
      readonly seal?: 'Managed' | 'Unmanaged';
      /** The safekeeper does not run yet, and its `restore` says so. */
      readonly isRestoring?: true;
      /** It had the replica, and its container has started again by itself, so no `restore` has looked at the disk. */
      readonly hasSkippedRestore?: true;
      /** It says "deleted", because a rescue has excluded it. */
      readonly isExcluded?: true;
    }
  /** Not found over HTTP, but the disk has a directory that could not be loaded: a pull was refused because of it. */
  | { readonly kind: 'NotLoaded' }
  | { readonly kind: 'Deleted' }
  | { readonly kind: 'Unreachable'; readonly problem: string; readonly isRestoring?: true }
  /**
   * `isBeingCreated`: the safekeeper installs a copy, or has lost the request for it in the middle. Only a restart ends the
   * latter.
   */
  | { readonly kind: 'Unknown'; readonly problem: string; readonly isBeingCreated?: true; readonly isRestoring?: true };

/** Whether the response says anything about the replica. */
export function hasAnswered(answer: Answer): answer is Exclude<Answer, { readonly problem: string }> {
  return answer.kind !== 'Unreachable' && answer.kind !== 'Unknown';
}

/** One read of a replica. The safekeeper decided its response between these monotonic times in ms. */
export interface Reading {
  readonly id: SafekeeperId;
  readonly startedMs: number;
  readonly finishedMs: number;
  readonly answer: Answer;
  /** Its first status in this round, if it was read again. Only that one may be held against its peers. */
  readonly firstStatus?: ReplicaStatus | undefined;
}

/** One round of reads, at most one for each safekeeper. */
export type Observation = ReadonlyMap<SafekeeperId, Reading>;

/** State of a replica in our own status since its last loss. */
export interface RecordedReplica {
  readonly generation: Generation;
  readonly term: Term;
  readonly lastLogTerm: Term;
  readonly flushLsn: Lsn;
  /** End of the WAL that it knew to be committed. */
  readonly commitLsn?: Lsn | undefined;
  /** Whether it was hollow at that time. */
  readonly isHollow?: boolean;
}

/**
 * Whether a safekeeper's disk has the files that a snapshot needs ("No witness without its WAL" in
 * docs/internals/recovery.md).
 */
export type DiskEvidence =
  | { readonly kind: 'Complete' }
  /**
   * `segments` is empty when they are no longer known. With `isOffloaded` they should be in remote storage, from where
   * the safekeeper cannot read them.
   */
  | {
      readonly kind: 'Missing';
      readonly segments: readonly string[];
      readonly isOffloaded?: true;
      /** The files are there, but have wrong bytes. */
      readonly differs?: true;
      /** Remote storage has these segments, perhaps from this member. */
      readonly isUploaded?: boolean;
    }
  /** The safekeeper has no such API, or the timeline is offloaded or uninitialized. */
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
 * What the storage controller says of a timeline on a safekeeper, read after the loss was seen ("No resurrection" in
 * docs/internals/recovery.md). `Deleted`: its tenant does not have it any more.
 */
export type OwnershipEvidence = 'Named' | 'NotNamed' | 'NoAnswer' | 'Deleted' | Placement;

/** Facts that statuses do not show. Absent entries were not requested yet. */
export interface Evidence {
  readonly disks: ReadonlyMap<SafekeeperId, DiskEvidence>;
  readonly spaces: ReadonlyMap<SafekeeperId, SpaceEvidence>;
  /** `NotOffered` when a safekeeper responds without its start time. */
  readonly processes: ReadonlyMap<SafekeeperId, ProcessStart | 'NotOffered'>;
  /** Absent safekeepers were not asked about yet. */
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
