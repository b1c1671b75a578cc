import type { SafekeeperId } from '../ids.ts';
import type { Lsn } from '../lsn.ts';
import type { Term } from '../term.ts';
import type { RescueRefusal } from './rescue-plan.ts';
import type { Rescue } from './rescue.ts';
import type { Seed } from './seed.ts';

// The steps that a rescue can take. rescue-step.ts chooses the next one, and the controller performs it.

export type RescueWait =
  'Pageserver' | 'LastCommit' | 'Upload' | 'Member' | 'Refill' | 'Probe' | 'Replay' | 'Compute' | 'Ancestor' | 'Ingest';

export type RescueStep =
  /** Stores the rescue's new state, before anything else is done. */
  | { readonly kind: 'SaveState'; readonly rescue: Rescue }
  | { readonly kind: 'Wait'; readonly on: RescueWait; readonly id?: SafekeeperId }
  | { readonly kind: 'Refuse'; readonly refusal: RescueRefusal }
  /**
   * Makes the pageserver upload what it has in memory. A pageserver never uploads WAL records that change no data, so `dropsEmptyRecords`
   * makes it drop such records instead.
   */
  | { readonly kind: 'ForceUpload'; readonly dropsEmptyRecords?: true }
  /** A person has to run one write transaction on a compute, so that the pageserver has something to upload. */
  | { readonly kind: 'AwaitWrite' }
  /** Puts back the tenant's `checkpoint_timeout`, which `ForceUpload` has changed. */
  | { readonly kind: 'ResetCheckpointTimeout' }
  /** Tells a replica that its WAL is committed up to `lsn`. The pageserver reads only committed WAL. */
  | { readonly kind: 'SetCommit'; readonly id: SafekeeperId; readonly lsn: Lsn }
  /**
   * Makes sure that no compute is running, before the rescue writes the WAL record that Postgres needs to start. That record would make a
   * running compute panic. The step watches the new replicas (seeds) on the members `ids`. If a compute connects, the rescue refuses with
   * `NoPreviousRecord`. Otherwise `ifSilent` becomes the rescue's next state.
   */
  | { readonly kind: 'ListenForCompute'; readonly ids: readonly SafekeeperId[]; readonly ifSilent: Rescue }
  /** Writes a WAL record that changes no data at `lsn`, and marks it as committed, as a compute elected in `term` would. */
  | {
      readonly kind: 'AppendRecord';
      readonly ids: readonly SafekeeperId[];
      readonly term: Term;
      readonly lsn: Lsn;
      readonly pgVersion: number;
    }
  /**
   * Checks that the WAL in remote storage continues the pageserver's WAL. The step reads the last commit before `lsn` from remote storage,
   * through this member's seed, and compares that commit with the pageserver's last commit. The rescue's next state is `ifSame` if the two
   * are proven to be the same commit, and `otherwise` if they differ or cannot be compared.
   */
  | {
      readonly kind: 'CompareRemoteWal';
      readonly id: SafekeeperId;
      readonly lsn: Lsn;
      readonly remoteLsn: Lsn;
      readonly ifSame: Rescue;
      readonly otherwise: Rescue;
    }
  /**
   * Puts back the true start LSN of a seed (a new, empty replica). The step `CompareRemoteWal` lowers that LSN for a moment, to read
   * earlier WAL from remote storage. If the operator crashes in that moment, the LSN stays too low until this step corrects it.
   */
  | { readonly kind: 'ResetStart'; readonly id: SafekeeperId; readonly lsn: Lsn }
  /** Leaves the copying of the survivor to the ordinary recovery plan (`planRecovery`). */
  | { readonly kind: 'Copy' }
  /** Restarts the pod. Its `restore` moves the replica to quarantine, and puts the seed or a copy of the survivor in its place. */
  | {
      readonly kind: 'Restart';
      readonly id: SafekeeperId;
      readonly seed: Seed | undefined;
      /** All members that still lack this seed, including `id`. Set only if the order in which they get their seeds does not matter. */
      readonly seedsOn?: readonly SafekeeperId[];
    }
  /**
   * The plan includes a search for partial segments in remote storage, but this member's `restore` cannot do that search. A person has to
   * agree to go on without the partial segments.
   */
  | { readonly kind: 'CannotProbe'; readonly id: SafekeeperId }
  /**
   * A person has to move the replica's directory away. Normally `restore` does that, but the operator cannot restart this safekeeper with
   * `restore`.
   */
  | { readonly kind: 'MoveAway'; readonly id: SafekeeperId }
  /** A person has to restart the safekeeper, which then forgets its tombstone. */
  | { readonly kind: 'Reopen'; readonly id: SafekeeperId }
  /**
   * Deletes the replica and leaves a tombstone, which keeps computes from creating the replica again.
   *
   * A member that reports no replica may still have one that it has failed to load. Such a replica must not be deleted. So on a member that
   * reports none, the step first creates `seed` as a test, which fails if the timeline's directory exists.
   */
  | { readonly kind: 'Exclude'; readonly id: SafekeeperId; readonly seed?: Seed }
  | { readonly kind: 'Create'; readonly id: SafekeeperId; readonly seed: Seed; readonly isExcluded: boolean }
  /**
   * Changes the terms of a seed (a new, empty replica). Its term history gets the single entry `writer`, the term in which the compute
   * wrote. Its current term becomes `vote`.
   *
   * `ResetGeneration` also sets the seed's membership generation back to 0. That is needed if the seed was given a temporary generation, so
   * that it could be created despite a tombstone.
   *
   * All changes are made in one request. Between two requests, the half-changed seed could vote for a compute, and that vote would still
   * count afterwards.
   */
  | {
      readonly kind: 'SetTermHistory' | 'ResetGeneration';
      readonly id: SafekeeperId;
      readonly lsn: Lsn;
      readonly writer: Term;
      readonly vote: Term;
    }
  | { readonly kind: 'Fence'; readonly ids: readonly SafekeeperId[]; readonly term: Term };
