import type { Fingerprint } from '../fingerprint.ts';
import type { SafekeeperId } from '../ids.ts';
import type { Lsn } from '../lsn.ts';
import { survivorDecision } from '../recovery/proposal.ts';
import type { Term } from '../term.ts';
import type { RescuePlan, RescueRefusal } from './rescue-plan.ts';

// The state of a rescue that was decided: its way, its phase, and what holds in each phase. An invariant says what the rescue had
// seen when it entered the phase. Disks and pageservers can fail afterwards, so each step checks again what it relies on.
// transitions.ts has the moves between phases, and api/stored-rescue.ts the form in the status.

export type Rescue = SurvivorRescue | PageserverRescue;
export type RescuePhase = Rescue['phase'];

/** Copies a replica that is left, the survivor, to the other members. */
export type SurvivorRescue = SurvivorFacts & SurvivorPhase;
/** Gives the pageserver all WAL that is left, and then gives every member a seed at the pageserver's position. */
export type PageserverRescue = PageserverFacts & PageserverPhase;

export type SurvivorRescueIn<Phase extends SurvivorPhase['phase']> = Extract<SurvivorRescue, { phase: Phase }>;
export type PageserverRescueIn<Phase extends PageserverPhase['phase']> = Extract<PageserverRescue, { phase: Phase }>;

type SeedPlan = Pick<RescuePlan, 'source' | 'deletes' | 'readsPartialSegments'>;

/** What every rescue has: the plan that was decided, as far as it concerns both ways. */
export interface CommonFacts extends Omit<RescuePlan, 'refusal' | 'survivor' | keyof SeedPlan> {
  /** Wall time at which the rescue began. */
  readonly startedMs: number;
  /** Wall time at which the phase began. */
  readonly sinceMs: number;
  /**
   * The tenant's own `checkpoint_timeout`, which the rescue has to put back after it has forced an upload. Empty if the tenant has
   * none. Undefined while the rescue has not changed the setting.
   */
  readonly checkpointTimeout: string | undefined;
}

export interface SurvivorFacts extends CommonFacts {
  readonly way: 'Survivor';
  readonly survivor: SafekeeperId;
  /** What the rescue had learned if it began on the other way, and then chose to copy its source. */
  readonly detour: Detour | undefined;
}

export type Detour = Pick<PageserverFacts, 'term' | 'compute' | 'keepsEmptyRecords'> & Replay;

export type SurvivorPhase =
  /** The pageserver uploads its position, if a crash would take it to WAL that the survivor lacks. No replica has been changed. */
  | { readonly phase: 'Uploading' }
  /**
   * The survivor ended at `lsn`, which is at least `keepLsn`, and the baseline is now its history. The ordinary plan copies it.
   * The rescue can no longer be cancelled.
   */
  | ({ readonly phase: 'Copying' } & Quorum)
  /** Every member is a witness, except those that the decision has given up. */
  | ({ readonly phase: 'Done' } & Quorum)
  | (Ended & Quorum);

interface Quorum {
  /** Whether a majority has had the survivor's history. It may have committed more since, which the decision does not give up. */
  readonly hadQuorum: boolean;
}

export interface PageserverFacts extends CommonFacts, SeedPlan {
  readonly way: 'Pageserver';
  /** The term of the compute that wrote last, as far as that is known. The seeds name it as their writer. */
  readonly term: Term;
  /** The baseline's fingerprint when the rescue began. The baseline itself follows the first compute that writes to the seeds. */
  readonly lastCommits: Fingerprint | undefined;
  /** Undefined while no running compute has shown itself. */
  readonly compute: ComputeState | undefined;
  /** Whether `lsn` lies after WAL records without data. The pageserver never uploads those, so the rescue does not wait for that. */
  readonly keepsEmptyRecords: boolean;
}

export type PageserverPhase =
  /** The pageserver uploads its position. Remote storage may still have later WAL, so `lsn` is not final. */
  | { readonly phase: 'Uploading' }
  /**
   * The pageserver was before `keepLsn`, and `source` had sound WAL up to there. The pageserver takes that WAL, and no replica is
   * replaced meanwhile.
   */
  | ({ readonly phase: 'Feeding'; readonly source: SafekeeperId } & Replay)
  /**
   * The pageserver has uploaded `lsn`. One member gets a seed there, and looks for later WAL in remote storage. One replica is no
   * majority, so no compute can be elected on it.
   */
  | { readonly phase: 'Probing' }
  /** Remote storage has WAL from `lsn` to `remoteLsn`. One member is the relay that serves this WAL to the pageserver. */
  | { readonly phase: 'Replaying'; readonly remoteLsn: Lsn }
  /**
   * Remote storage has nothing more to give, and the pageserver uploads the position for the seeds. The rescue can no longer be
   * cancelled. The status shows this phase as `Uploading`.
   */
  | { readonly phase: 'Finalizing' }
  /** The pageserver stood at `lsn`, and had uploaded all data before it. Every member gets a seed there. */
  | ({ readonly phase: 'Seeding' } & Replay)
  /**
   * Every member had a seed at `lsn`, or a compute was elected on the seeds. No replica is replaced. A running compute is taken over,
   * and the seeds name it as their writer before it is fenced.
   */
  | ({ readonly phase: 'Resuming' } & Replay)
  /** The shards were level, and Postgres could not start at their position. The rescue writes one WAL record at `lsn`. */
  | ({ readonly phase: 'Appending' } & Replay & OwnRecord)
  /** A majority had the seeds, and reached the pageserver's position. The baseline begins at `lsn`. */
  | ({ readonly phase: 'Done' } & Replay & OwnRecord)
  | (Ended & Replay & OwnRecord);

interface Replay {
  /**
   * Whether the pageserver has had all that remote storage could give it. If not, the rescue looks there again when it returns to an
   * upload. From `Seeding` on it is false only if a compute was elected before the replay had ended.
   */
  readonly isReplayed: boolean;
}

interface OwnRecord {
  /** The term in which the rescue writes its WAL record. Undefined until it has chosen one. */
  readonly ownTerm: Term | undefined;
}

/** Both keep what the last phase knew, for the status. Neither leads to another phase. */
export type Ended =
  /** The rescue was cancelled, or what is left of the timeline has changed. Going on takes a new plan and a new decision. */
  | { readonly phase: 'Abandoned' }
  /** The timeline cannot go on under its id, and is given up. */
  | { readonly phase: 'Retired'; readonly refusal: RescueRefusal | undefined };

/**
 * What is known of a running compute.
 * - `Found`: it has asked a seed for a vote. The seeds are made to name it as their writer.
 * - `Fenced`: all seeds name it, and a fence makes it campaign again.
 * - `Resumed`: it has sent its WAL to the seeds.
 * - `Stuck`: it does not send its WAL, which it has probably removed.
 * - `Foreign`: it has written another history.
 * - `Started`: a compute was elected, and nothing shows that it has the lost WAL, so it may be a new one.
 */
export type ComputeState = 'Found' | 'Fenced' | 'Resumed' | 'Stuck' | 'Foreign' | 'Started';

/** The phase as people see it. */
export function shownPhaseOf({ phase }: Rescue): Exclude<RescuePhase, 'Finalizing'> {
  return phase === 'Finalizing' ? 'Uploading' : phase;
}

export function isUnderWay(rescue: { readonly phase: RescuePhase } | undefined): boolean {
  return rescue !== undefined && !['Done', 'Abandoned', 'Retired'].includes(rescue.phase);
}

/** Whether the pageserver has had all that remote storage could give it. */
export function hasReplayed(rescue: Rescue): boolean {
  if (rescue.way === 'Survivor') return rescue.detour?.isReplayed === true;
  return 'isReplayed' in rescue ? rescue.isReplayed : rescue.phase === 'Finalizing';
}

/** Whether a replica that begins at `lsn` may be this rescue's seed. In the other phases `lsn` may still move. */
export function mayHaveSeeds({ phase }: PageserverRescue): boolean {
  return phase !== 'Uploading' && phase !== 'Feeding' && phase !== 'Finalizing';
}

/** Whether the timeline has its quorum again, but a compute that ran before the loss may still connect. */
export function awaitsCompute(rescue: Rescue): boolean {
  return (
    rescue.way === 'Pageserver' &&
    rescue.phase === 'Done' &&
    rescue.compute === undefined &&
    rescue.ownTerm === undefined
  );
}

/** The bytes by which the old compute is recognized, if they lie in the WAL that a compute sends to the seeds. */
export function awaitedCommits(rescue: Rescue | undefined): Fingerprint | undefined {
  if (rescue?.phase !== 'Resuming' || rescue.lastCommits === undefined) return undefined;
  return rescue.lastCommits.fromLsn >= rescue.lsn ? rescue.lastCommits : undefined;
}

/** The value by which `restore` and the ordinary plan know that the loss is accepted. */
export function acceptanceOf(rescue: Rescue): string {
  return rescue.way === 'Survivor' ? survivorDecision(rescue.survivor) : rescue.id;
}

/** Whether `restore` may replace replicas for this rescue. After these phases a compute may have written, so a loss is a new one. */
export function replacesReplicas({ phase }: Rescue): boolean {
  return ['Copying', 'Probing', 'Replaying', 'Seeding'].includes(phase);
}

/** A rescue can be cancelled until it copies the survivor, or until remote storage has nothing more to give. */
export function mayCancel(rescue: Rescue): boolean {
  return ['Uploading', 'Feeding', 'Probing', 'Replaying'].includes(rescue.phase) && !hasReplayed(rescue);
}

export function msInPhase({ wallTimeMs }: { readonly wallTimeMs: number }, { sinceMs }: Rescue): number {
  return Math.abs(wallTimeMs - sinceMs);
}

/** The limit for a whole rescue, which may keep going back to earlier phases. */
const RESCUE_MS_MAX = 15 * 60_000;

/** Whether the rescue has lasted so long that a person may give the timeline up for a branch. */
export function isOverlong({ wallTimeMs }: { readonly wallTimeMs: number }, rescue: Rescue): boolean {
  return isUnderWay(rescue) && Math.abs(wallTimeMs - rescue.startedMs) >= RESCUE_MS_MAX;
}
