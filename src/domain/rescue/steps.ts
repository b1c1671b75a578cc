import type { SafekeeperId } from '../ids.ts';
import type { Lsn } from '../lsn.ts';
import type { Term } from '../term.ts';
import type { RescueRefusal } from './rescue-plan.ts';
import type { Rescue } from './rescue.ts';
import type { Seed } from './seed.ts';

// The steps that a rescue can take. rescue-step.ts chooses the next one, and the controller performs it.

export type RescueWait =
  | 'Pageserver'
  | 'Upload'
  | 'Member'
  | 'Refill'
  | 'Probe'
  | 'Replay'
  | 'Compute'
  | 'Ancestor'
  | 'Ingest';

export type RescueStep =
  /** Stores the rescue's new state, before anything else is done. */
  | { readonly kind: 'SaveState'; readonly rescue: Rescue }
  | { readonly kind: 'Wait'; readonly on: RescueWait; readonly id?: SafekeeperId }
  | { readonly kind: 'Refuse'; readonly refusal: RescueRefusal }
  /**
   * Makes the pageserver upload what it has in memory. It never uploads WAL records that change no data, but can be
   * made to drop them.
   */
  | { readonly kind: 'ForceUpload'; readonly dropsEmptyRecords?: true }
  /** Puts back the tenant's `checkpoint_timeout`, which `ForceUpload` has changed. */
  | { readonly kind: 'ResetCheckpointTimeout' }
  /** Tells a replica that its WAL is committed up to `lsn`, so that the pageserver takes it. */
  | { readonly kind: 'SetCommit'; readonly id: SafekeeperId; readonly lsn: Lsn }
  /** Writes and commits a WAL record that changes no data at `lsn`, as the leader of `term`. */
  | {
      readonly kind: 'AppendRecord';
      readonly ids: readonly SafekeeperId[];
      readonly term: Term;
      readonly lsn: Lsn;
      readonly pgVersion: number;
    }
  /**
   * Has the seed on this member read the last commit before `lsn` from remote storage, and compares it with the pageserver's. The
   * rescue goes on as `ifSame` only if the two are proven to be the same, and as `otherwise` if they differ or cannot be compared.
   */
  | {
      readonly kind: 'CompareRemoteWal';
      readonly id: SafekeeperId;
      readonly lsn: Lsn;
      readonly remoteLsn: Lsn;
      readonly ifSame: Rescue;
      readonly otherwise: Rescue;
    }
  /** Puts back a seed's true start LSN, after an operator has died during `CompareRemoteWal`. */
  | { readonly kind: 'ResetStart'; readonly id: SafekeeperId; readonly lsn: Lsn }
  /** Lets `planRecovery` copy the survivor. */
  | { readonly kind: 'Copy' }
  /** Restarts the pod. Its `restore` moves the replica to quarantine, and puts the seed or a copy of the survivor in its place. */
  | {
      readonly kind: 'Restart';
      readonly id: SafekeeperId;
      readonly seed: Seed | undefined;
      /** All members that still lack this seed, `id` included. Set only if they may get it in any order. */
      readonly seedsOn?: readonly SafekeeperId[];
    }
  /**
   * The plan has promised to look for partial segments, and this member cannot do that. A person has to agree to go on
   * without them.
   */
  | { readonly kind: 'CannotProbe'; readonly id: SafekeeperId }
  /** A person has to move the replica's directory away, because no `restore` can. */
  | { readonly kind: 'MoveAway'; readonly id: SafekeeperId }
  /** A person has to restart the safekeeper, which then forgets its tombstone. */
  | { readonly kind: 'Reopen'; readonly id: SafekeeperId }
  /**
   * Deletes the replica and leaves a tombstone, which keeps computes from creating it again. On a member without a
   * replica, `seed` is created first. That fails if the timeline has a directory there, so a replica that was not
   * loaded is never deleted.
   */
  | { readonly kind: 'Exclude'; readonly id: SafekeeperId; readonly seed?: Seed }
  | { readonly kind: 'Create'; readonly id: SafekeeperId; readonly seed: Seed; readonly isExcluded: boolean }
  /**
   * Makes a seed name the compute's term as its last `writer`, and sets the seed's own term to `vote`.
   * `ResetGeneration` also resets the temporary generation that let the seed be created despite a tombstone. It does
   * both in one write, because a vote that the seed gave between two writes would count later.
   */
  | {
      readonly kind: 'SetTermHistory' | 'ResetGeneration';
      readonly id: SafekeeperId;
      readonly lsn: Lsn;
      readonly writer: Term;
      readonly vote: Term;
    }
  | { readonly kind: 'Fence'; readonly ids: readonly SafekeeperId[]; readonly term: Term };
