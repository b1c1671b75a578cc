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
  /** Store this, before anything else is done. */
  | { readonly kind: 'SaveState'; readonly rescue: Rescue }
  | { readonly kind: 'Wait'; readonly on: RescueWait; readonly id?: SafekeeperId }
  | { readonly kind: 'Refuse'; readonly refusal: RescueRefusal }
  /** Has the pageserver upload what it has in memory. It never uploads records without data, but can be made to drop them. */
  | { readonly kind: 'ForceUpload'; readonly dropsEmptyRecords?: true }
  /** Undoes the setting for that. */
  | { readonly kind: 'ResetCheckpointTimeout' }
  /** Tells a replica that its WAL is committed up to `lsn`, so that the pageserver takes it. */
  | { readonly kind: 'SetCommit'; readonly id: SafekeeperId; readonly lsn: Lsn }
  /** Writes and commits a record without data at `lsn`, as the leader of `term`. */
  | {
      readonly kind: 'AppendRecord';
      readonly ids: readonly SafekeeperId[];
      readonly term: Term;
      readonly lsn: Lsn;
      readonly pgVersion: number;
    }
  /** The ordinary plan copies the survivor. */
  | { readonly kind: 'Copy' }
  /** `restore` moves the replica to quarantine, and puts the seed or a copy of the survivor in its place. */
  | { readonly kind: 'Restart'; readonly id: SafekeeperId; readonly seed: Seed | undefined }
  /** The plan has promised to look for partial segments, and this member cannot. A person has to give them up. */
  | { readonly kind: 'CannotProbe'; readonly id: SafekeeperId }
  /** The same has to be done by a person. */
  | { readonly kind: 'MoveAway'; readonly id: SafekeeperId }
  /** A person has to restart the safekeeper, which then forgets its tombstone. */
  | { readonly kind: 'Reopen'; readonly id: SafekeeperId }
  /** Leaves a tombstone, which keeps computes away. A member without a replica gets `seed` first, which fails on any directory. */
  | { readonly kind: 'Exclude'; readonly id: SafekeeperId; readonly seed?: Seed }
  | { readonly kind: 'Create'; readonly id: SafekeeperId; readonly seed: Seed; readonly isExcluded: boolean }
  /**
   * Has a seed name the compute as its writer; `vote` is its term. `ResetGeneration` takes back, in the same write, the generation with
   * which it has passed a tombstone: a vote from between the two would count later.
   */
  | {
      readonly kind: 'SetTermHistory' | 'ResetGeneration';
      readonly id: SafekeeperId;
      readonly lsn: Lsn;
      readonly writer: Term;
      readonly vote: Term;
    }
  | { readonly kind: 'Fence'; readonly ids: readonly SafekeeperId[]; readonly term: Term };
