import { assert } from '../../base/assert.ts';
import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import { NO_MEMBERSHIP } from '../membership.ts';
import { answersOf } from '../observation.ts';
import { survivorDecision } from '../recovery/proposal.ts';
import { sameAnswerForMs, unmovedForMs } from '../recovery/recovery-memory.ts';
import { acceptLog, type Baseline } from '../history/record.ts';
import { soundEnd } from '../history/history.ts';
import { isWitness, statusOf } from '../replicas/replica-state.ts';
import { INITIAL_TERM, type Term } from '../term.ts';
import type { RescueInput, RescuePlan, RescueRefusal } from './rescue-plan.ts';
import type { Seed } from './seed.ts';

// What a rescue stores, and the steps that it can take.

/** The phases, and those that may follow each. docs/internals/rescue.md has the diagram. */
export const TRANSITIONS = {
  Uploading: ['Feeding', 'Copying', 'Probing', 'Replaying', 'Seeding', 'Abandoned', 'Retired'],
  Feeding: ['Uploading', 'Feeding', 'Abandoned', 'Retired'],
  Copying: ['Done', 'Abandoned', 'Retired'],
  Probing: ['Uploading', 'Feeding', 'Replaying', 'Seeding', 'Resuming', 'Abandoned', 'Retired'],
  Replaying: ['Uploading', 'Feeding', 'Seeding', 'Resuming', 'Abandoned', 'Retired'],
  Seeding: ['Uploading', 'Feeding', 'Resuming', 'Abandoned', 'Retired'],
  Resuming: ['Seeding', 'Resuming', 'Appending', 'Done', 'Abandoned', 'Retired'],
  Appending: ['Done', 'Abandoned', 'Retired'],
  Done: ['Resuming'],
  Abandoned: [],
  Retired: [],
} as const;

export type RescuePhase = keyof typeof TRANSITIONS;

/**
 * `Found`: it has reached a seed, and is told that the log is its own. `Fenced`: it has to be elected again. `Stuck`: it does not
 * send its WAL, which it has probably removed. `Foreign`: it has written another history. `Started`: one was elected that had not
 * shown itself before, so it may be a new one.
 */
export type ComputeState = 'Found' | 'Fenced' | 'Resumed' | 'Stuck' | 'Foreign' | 'Started';

export interface Rescue extends Omit<RescuePlan, 'refusal'> {
  readonly phase: RescuePhase;
  /** Wall times at which it began, and its phase. */
  readonly startedMs: number;
  readonly sinceMs: number;
  /** See {@link Seed.term}. */
  readonly term: Term;
  /** Whether the pageserver has all that remote storage could give it. */
  readonly isReplayed: boolean;
  /** The tenant's `checkpoint_timeout`, while it may be changed; empty for none of its own. */
  readonly checkpointTimeout: string | undefined;
  /** Undefined while no running compute has shown itself. */
  readonly compute: ComputeState | undefined;
  /** Whether the timeline goes on behind records without data, which the pageserver never uploads. */
  readonly keepsEmptyRecords: boolean;
  /** Set once a majority has had the survivor's history. It may have committed more, which the decision does not give up. */
  readonly hadQuorum?: boolean | undefined;
  /** The term in which the rescue itself writes a record. */
  readonly ownTerm: Term | undefined;
  /** Why it is retired. */
  readonly refusal?: RescueRefusal | undefined;
}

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

/** A compute tries a safekeeper once a second. */
export const COMPUTE_RECONNECT_MS = 3_000;

export function beginRescue(input: RescueInput, { refusal: _refusal, ...plan }: RescuePlan): Rescue {
  const begun = {
    phase: 'Uploading',
    startedMs: input.wallTimeMs,
    sinceMs: input.wallTimeMs,
    isReplayed: false,
    keepsEmptyRecords: false,
  } as const;
  return {
    ...plan,
    ...begun,
    term: INITIAL_TERM,
    checkpointTimeout: undefined,
    compute: undefined,
    ownTerm: undefined,
  };
}

export function isUnderWay(rescue: Pick<Rescue, 'phase'> | undefined): boolean {
  return rescue !== undefined && !['Done', 'Abandoned', 'Retired'].includes(rescue.phase);
}

/** Whether the timeline is whole, but a compute that ran before may still come. */
export function awaitsCompute({ phase, survivor, compute, ownTerm }: Rescue): boolean {
  return phase === 'Done' && survivor === undefined && compute === undefined && ownTerm === undefined;
}

/** The value by which `restore` and the ordinary plan know that the loss is accepted. */
export function acceptanceOf({ id, survivor }: Rescue): string {
  return survivor === undefined ? id : survivorDecision(survivor);
}

/** Whether `restore` may still replace replicas for it. Later a compute may have gone on, and a loss is a new one. */
export function replacesReplicas({ phase }: Rescue): boolean {
  return ['Copying', 'Probing', 'Replaying', 'Seeding'].includes(phase);
}

/**
 * The record from this phase on, in place of all that was remembered; undefined when that stays. With it, replicas that lack
 * commits of the survivor cannot pass for witnesses. One that has merely lagged stays a witness, unless a majority needs its disk.
 */
export function baselineAfter(
  { observation, replicas, pageserver, membership, baseline, wallTimeMs }: RescueInput,
  rescue: Rescue,
): Baseline | undefined {
  const status = rescue.survivor === undefined ? undefined : statusOf(observation, rescue.survivor);
  if (rescue.phase === 'Copying' && status !== undefined) {
    const ingestedLsn = pageserver.kind === 'Position' ? pageserver.highestLsn : INVALID_LSN;
    const recordedLsn = minLsn(soundEnd(baseline, status), baseline?.endLsn ?? INVALID_LSN);
    const commitLsn = [ingestedLsn, recordedLsn].reduce(maxLsn, status.commitLsn);
    const accepted = acceptLog(baseline, { ...status, commitLsn }, wallTimeMs);
    const lagging = rescue.absent.length === 0 ? replicas.filter(isWitness) : [];
    const owedLsn = lagging.map((each) => soundEnd(accepted, each.status)).reduce(minLsn, accepted.endLsn);
    return { ...accepted, commitLsn: owedLsn, generation: status.membership.generation, rescue: rescue.id };
  }
  if (rescue.phase !== 'Done' || rescue.survivor !== undefined) return undefined;
  const { id, lsn, term } = rescue;
  const [seeded] = answersOf(observation).filter((each) => each.status.timelineStartLsn === lsn);
  const { generation } = seeded?.status.membership ?? membership ?? NO_MEMBERSHIP;
  return {
    startLsn: lsn,
    commitLsn: lsn,
    endLsn: lsn,
    term,
    terms: [],
    generation,
    readAtMs: wallTimeMs,
    rescue: id,
    decidedLsn: lsn,
    resumedTerm: rescue.compute === 'Resumed' ? term : undefined,
  };
}

/** The only way into another phase. */
export function enter(
  { wallTimeMs }: RescueInput,
  rescue: Rescue,
  phase: RescuePhase,
  more: Partial<Rescue> = {},
): RescueStep {
  const next: readonly RescuePhase[] = TRANSITIONS[rescue.phase];
  assert(next.includes(phase), `a rescue does not go from ${rescue.phase} to ${phase}`);
  return save(rescue, { ...more, phase, sinceMs: wallTimeMs });
}

export function save(rescue: Rescue, more: Partial<Rescue>): RescueStep {
  return { kind: 'SaveState', rescue: { ...rescue, ...more } };
}

export function msInPhase({ wallTimeMs }: Pick<RescueInput, 'wallTimeMs'>, { sinceMs }: Rescue): number {
  return Math.abs(wallTimeMs - sinceMs);
}

/** The point of no return is the first copy of the survivor, or the seeds at the final position. */
export function mayCancel({ phase, isReplayed }: Pick<Rescue, 'phase' | 'isReplayed'>): boolean {
  return ['Uploading', 'Feeding', 'Probing', 'Replaying'].includes(phase) && !isReplayed;
}

export type Present = ReturnType<typeof presentOf>[number];

export function presentOf({ members, observation }: RescueInput, { absent }: Rescue) {
  return members.all
    .filter((id) => !absent.includes(id))
    .map((id) => {
      const answer = observation.get(id)?.answer;
      const isExcluded = answer?.kind === 'NotFound' && answer.isExcluded === true;
      return { id, answer, isExcluded, status: answer?.kind === 'Status' ? answer.status : undefined };
    });
}

export function isSilent({ answer }: Present): boolean {
  return answer?.kind !== 'Status' && answer?.kind !== 'NotFound';
}

/** Whether the member has had its replica, unchanged, for that long. */
export function hasWaited({ memory, observation, nowMs }: RescueInput, id: SafekeeperId, durationMs: number): boolean {
  return Math.min(sameAnswerForMs(memory, observation, id, nowMs), unmovedForMs(memory, id, nowMs)) >= durationMs;
}
