import type { Fingerprint } from '../fingerprint.ts';
import type { SafekeeperId } from '../ids.ts';
import type { Lsn } from '../lsn.ts';
import type { Generation } from '../membership.ts';
import { survivorDecision } from '../recovery/proposal.ts';
import type { Term } from '../term.ts';
import type { RescuePlan, RescueRefusal } from './rescue-plan.ts';

// The state of a rescue that has begun. A rescue takes one of two *ways*: it copies a survivor, or it creates seeds at the pageserver's
// position. The comment on each phase says what the rescue had seen when it entered that phase. Disks and pageservers can fail afterwards,
// so each step checks again what it relies on. transitions.ts has the moves between phases, and api/stored-rescue.ts says how the state is
// stored in the status.

export type Rescue = SurvivorRescue | PageserverRescue;
export type RescuePhase = Rescue['phase'];

/** A rescue that copies a remaining replica, the survivor, to the other members. */
export type SurvivorRescue = SurvivorFacts & SurvivorPhase;
/** A rescue that gives the pageserver all remaining WAL, and then gives every member a seed at the pageserver's position. */
export type PageserverRescue = PageserverFacts & PageserverPhase;

export type SurvivorRescueIn<Phase extends SurvivorPhase['phase']> = Extract<SurvivorRescue, { phase: Phase }>;
export type PageserverRescueIn<Phase extends PageserverPhase['phase']> = Extract<PageserverRescue, { phase: Phase }>;

type SeedPlan = Pick<RescuePlan, 'source' | 'deletes' | 'readsPartialSegments'>;

/** The fields that every rescue has, whether it copies a survivor or creates seeds. Most come from the rescue's plan. */
export interface CommonFacts extends Omit<RescuePlan, 'refusal' | 'survivor' | keyof SeedPlan> {
  /** Wall time at which the rescue began. */
  readonly startedMs: number;
  /** Wall time at which the phase began. */
  readonly sinceMs: number;
  /**
   * The tenant's original `checkpoint_timeout`. The rescue shortens that setting to force an upload, and has to put this value back
   * afterwards. Empty if the tenant had no value of its own. Undefined while the rescue has nothing to put back.
   */
  readonly checkpointTimeout: string | undefined;
}

export interface SurvivorFacts extends CommonFacts {
  readonly way: 'Survivor';
  readonly survivor: SafekeeperId;
  /**
   * Set if the rescue began with a plan to create empty replicas (seeds), and then switched to copying a remaining replica (`copyInstead`).
   * The value keeps the fields that the rescue had before the switch.
   */
  readonly detour: Detour | undefined;
}

export type Detour = Pick<PageserverFacts, 'term' | 'compute' | 'keepsEmptyRecords'> & Replay;

export type SurvivorPhase =
  /**
   * The pageserver uploads all that it has read. Without this upload, a crash would take the pageserver back to an earlier LSN, and the
   * survivor may lack the WAL that the pageserver would then have to read again. No WAL has been changed yet.
   */
  | { readonly phase: 'Uploading' }
  /**
   * The survivor is copied to the other members by ordinary recoveries (`planRecovery`). When this phase began, the survivor's WAL ended at
   * `lsn`, which is at least `keepLsn`, and the baseline was reset to the survivor's history. The rescue can no longer be cancelled.
   */
  | ({ readonly phase: 'Copying' } & Quorum)
  /** Every member has an intact replica, except the members that the person's decision has declared gone. */
  | ({ readonly phase: 'Done' } & Quorum)
  | (Ended & Quorum);

interface Quorum {
  /**
   * Whether a majority of the members has had the survivor's history at some time during the rescue. A compute may have made new commits on
   * that majority. If the quorum is lost again, a new decision is needed, because nobody has agreed to give up those new commits.
   */
  readonly hadQuorum: boolean;
}

export interface PageserverFacts extends CommonFacts, SeedPlan {
  readonly way: 'Pageserver';
  /**
   * The term of the compute that wrote last, as far as that is known. The rescue enters it as the last term in each seed's term history.
   * The code calls that entry the seed's *writer*.
   */
  readonly term: Term;
  /**
   * The fingerprint that the baseline had when the rescue began. The rescue keeps its own copy, because the baseline changes as soon as a
   * compute writes to the seeds.
   */
  readonly lastCommits: Fingerprint | undefined;
  /**
   * The generation of the timeline's membership configuration when the rescue began; 0 without one. It is kept here because the rescue may
   * delete the last replica that has the configuration.
   */
  readonly generation: Generation;
  /** How far the rescue has got with a compute that is running on this timeline. Undefined while no compute has connected to a seed. */
  readonly compute: ComputeState | undefined;
  /**
   * Whether the last WAL records before `lsn` change no data. The pageserver never uploads such records, so the rescue
   * does not wait for their upload.
   */
  readonly keepsEmptyRecords: boolean;
}

export type PageserverPhase =
  /** The pageserver uploads all that it has read. Remote storage may still have later WAL, so `lsn` is not final. */
  | { readonly phase: 'Uploading' }
  /**
   * The pageserver reads WAL from the replica `source`, up to `keepLsn`. When this phase began, the pageserver was behind that LSN, and
   * `source` had usable WAL up to it. No replica is replaced in this phase.
   */
  | ({ readonly phase: 'Feeding'; readonly source: SafekeeperId } & Replay)
  /**
   * The rescue searches remote storage for WAL after `lsn`, the position up to which the pageserver has uploaded its data. For the search,
   * one member gets a seed (an empty replica) at `lsn`. One replica is no majority, so no compute can be elected yet.
   */
  | { readonly phase: 'Probing' }
  /** Remote storage has WAL from `lsn` to `remoteLsn`. One member is the relay that serves this WAL to the pageserver. */
  | { readonly phase: 'Replaying'; readonly remoteLsn: Lsn }
  /**
   * The rescue will read no more WAL from remote storage. The pageserver uploads its data up to the position at which the seeds will begin.
   * The rescue can no longer be cancelled. The status shows this phase as `Uploading`.
   */
  | { readonly phase: 'Finalizing' }
  /** Every member gets a seed at `lsn`. When this phase began, the pageserver was at `lsn`, and had uploaded all data before it. */
  | ({ readonly phase: 'Seeding' } & Replay)
  /**
   * If the compute from before the loss is still running, the rescue makes it continue on the new, empty replicas (the seeds). The rescue
   * enters the compute's term in each seed's term history. Then it raises the seeds' term (a fence), which makes the compute hold a new
   * election. This phase begins once every member has a seed at `lsn`, or once a compute was elected on the seeds. No replica is replaced
   * in this phase.
   */
  | ({ readonly phase: 'Resuming' } & Replay)
  /**
   * The rescue writes one WAL record at `lsn`, because Postgres could not start there without it. When this phase began, all shards were at
   * the same position.
   */
  | ({ readonly phase: 'Appending' } & Replay & OwnRecord)
  /**
   * The rescue has succeeded. When it ended, a majority of the members had seeds, and at least one seed reached the pageserver's position.
   * The new baseline begins at `lsn`.
   */
  | ({ readonly phase: 'Done' } & Replay & OwnRecord)
  | (Ended & Replay & OwnRecord);

interface Replay {
  /**
   * Whether the pageserver has read all usable WAL in remote storage. While this is false, the rescue searches remote storage again after
   * the pageserver's next upload. Normally it is true from the phase `Seeding` on. It stays false if a compute was elected before the
   * pageserver had finished reading.
   */
  readonly isReplayed: boolean;
}

interface OwnRecord {
  /** The term in which the rescue writes its WAL record. Undefined until it has chosen one. */
  readonly ownTerm: Term | undefined;
}

/**
 * The two phases of a rescue that ended without success. The rescue keeps the fields of its previous phase, so that the status can show
 * them. No phase follows these two.
 */
export type Ended =
  /**
   * The rescue was cancelled, or the remaining replicas or WAL are no longer as planned. Another attempt needs a new plan and a new
   * decision.
   */
  | { readonly phase: 'Abandoned' }
  /** The timeline cannot go on under its id, and is given up. */
  | { readonly phase: 'Retired'; readonly refusal: RescueRefusal | undefined };

/**
 * The state of a compute that has connected to the rescue's new, empty replicas (the seeds). If it is the compute from before the loss, the
 * rescue tries to make it send the lost WAL. Success takes three stages:
 * - `Found`: the compute has asked a seed for a vote. The rescue enters the compute's term in the seeds' term histories.
 * - `Fenced`: all seeds have that entry, and a fence makes the compute hold a new election.
 * - `Resumed`: the compute has sent its WAL to the seeds, with all commits that were known to be lost.
 *
 * The other outcomes:
 * - `Stuck`: the compute does not send its WAL, probably because it has already removed those WAL files.
 * - `Foreign`: the compute has started on outdated replicas, and written another history.
 * - `Started`: the compute was elected, but nothing proves that it has the lost WAL. It may be a newly started one.
 */
export type ComputeState = 'Found' | 'Fenced' | 'Resumed' | 'Stuck' | 'Foreign' | 'Started';

/** The phase that the status shows. `Finalizing` is shown as `Uploading`. */
export function shownPhaseOf({ phase }: Rescue): Exclude<RescuePhase, 'Finalizing'> {
  return phase === 'Finalizing' ? 'Uploading' : phase;
}

export function isUnderWay(rescue: { readonly phase: RescuePhase } | undefined): boolean {
  return rescue !== undefined && !['Done', 'Abandoned', 'Retired'].includes(rescue.phase);
}

/** Whether the pageserver has read all usable WAL in remote storage. */
export function hasReplayed(rescue: Rescue): boolean {
  if (rescue.way === 'Survivor') return rescue.detour?.isReplayed === true;
  return 'isReplayed' in rescue ? rescue.isReplayed : rescue.phase === 'Finalizing';
}

/**
 * Whether the rescue is in a phase in which it can recognize its seeds (the new, empty replicas). A seed is recognized by beginning at
 * `rescue.lsn`. While the pageserver is still uploading, or reading from a source replica, that LSN may yet change.
 */
export function mayHaveSeeds({ phase }: PageserverRescue): boolean {
  return phase !== 'Uploading' && phase !== 'Feeding' && phase !== 'Finalizing';
}

/**
 * Whether a rescue with seeds is `Done`, but the compute from before the loss may still connect, and go on writing to the seeds. That is
 * the case if the rescue has met no compute, and has written no WAL record of its own.
 */
export function awaitsCompute(rescue: Rescue): boolean {
  return (
    rescue.way === 'Pageserver' &&
    rescue.phase === 'Done' &&
    rescue.compute === undefined &&
    rescue.ownTerm === undefined
  );
}

/**
 * The fingerprint (a digest) of the last commits before the loss. If a compute sends WAL with the same digest to the new replicas, it is
 * proven to be the compute from before the loss. Undefined if the fingerprint begins before the new replicas do: no compute sends them that
 * earlier WAL, so the digest could not be checked.
 */
export function awaitedCommits(rescue: Rescue | undefined): Fingerprint | undefined {
  if (rescue?.phase !== 'Resuming' || rescue.lastCommits === undefined) return undefined;
  return rescue.lastCommits.fromLsn >= rescue.lsn ? rescue.lastCommits : undefined;
}

/** The value that tells `restore` and `planRecovery` that a person has accepted the loss. */
export function acceptanceOf(rescue: Rescue): string {
  return rescue.way === 'Survivor' ? survivorDecision(rescue.survivor) : rescue.id;
}

/**
 * Whether `restore` may replace replicas in the rescue's current phase. After `Copying` or `Seeding`, a compute may have written new
 * commits, so replacing a replica then needs a new decision.
 */
export function replacesReplicas({ phase }: Rescue): boolean {
  return ['Copying', 'Probing', 'Replaying', 'Finalizing', 'Seeding'].includes(phase);
}

/**
 * A rescue can be cancelled until it begins to copy the survivor. With seeds, it can be cancelled until the pageserver has read the usable
 * WAL in remote storage, or the rescue has found that there is none.
 */
export function mayCancel(rescue: Rescue): boolean {
  return ['Uploading', 'Feeding', 'Probing', 'Replaying'].includes(rescue.phase) && !hasReplayed(rescue);
}

export function msInPhase({ wallTimeMs }: { readonly wallTimeMs: number }, { sinceMs }: Rescue): number {
  return Math.abs(wallTimeMs - sinceMs);
}

/**
 * After this time a rescue counts as taking too long, and a person is allowed to give up the timeline. A limit for each phase would not be
 * enough, because a rescue can keep going back to earlier phases.
 */
const RESCUE_MS_MAX = 15 * 60_000;

/** Whether the rescue has lasted so long that a person is allowed to give up the timeline, and to go on in a new branch. */
export function isOverlong({ wallTimeMs }: { readonly wallTimeMs: number }, rescue: Rescue): boolean {
  return isUnderWay(rescue) && Math.abs(wallTimeMs - rescue.startedMs) >= RESCUE_MS_MAX;
}
