import { assert } from '../../base/assert.ts';
import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN } from '../lsn.ts';
import { INVALID_GENERATION } from '../membership.ts';
import { INITIAL_TERM } from '../term.ts';
import type { RescueInput, RescuePlan, RescueRefusal } from './rescue-plan.ts';
import {
  type Ended,
  hasReplayed,
  isUnderWay,
  type PageserverFacts,
  type PageserverPhase,
  type PageserverRescue,
  type PageserverRescueIn,
  type Rescue,
  type SurvivorFacts,
  type SurvivorPhase,
  type SurvivorRescue,
} from './rescue.ts';
import type { RescueStep } from './steps.ts';

// How a rescue begins, and moves from phase to phase. docs/internals/rescue.md has the diagram.

type Clock = Pick<RescueInput, 'wallTimeMs'>;
type Moves<Phase extends string> = Readonly<Record<Phase, readonly Phase[]>>;

/**
 * The phases that may follow each phase. In addition, a rescue that is under way can always be abandoned or retired.
 */
const SURVIVOR_MOVES: Moves<SurvivorPhase['phase']> = {
  Uploading: ['Copying'],
  Copying: ['Done'],
  Done: [],
  Abandoned: [],
  Retired: [],
};

const PAGESERVER_MOVES: Moves<PageserverPhase['phase']> = {
  Uploading: ['Feeding', 'Probing', 'Finalizing'],
  Feeding: ['Uploading', 'Feeding', 'Finalizing'],
  Probing: ['Uploading', 'Feeding', 'Replaying', 'Seeding', 'Resuming'],
  Replaying: ['Uploading', 'Feeding', 'Finalizing', 'Seeding', 'Resuming'],
  Finalizing: ['Feeding', 'Seeding'],
  Seeding: ['Uploading', 'Feeding', 'Finalizing', 'Resuming'],
  Resuming: ['Seeding', 'Resuming', 'Appending', 'Done'],
  Appending: ['Done'],
  Done: ['Resuming'],
  Abandoned: [],
  Retired: [],
};

export function beginRescue(
  { wallTimeMs, baseline, membership }: Clock & Pick<RescueInput, 'baseline' | 'membership'>,
  plan: RescuePlan,
): Rescue {
  const { refusal: _refusal, survivor, source, deletes, readsPartialSegments, ...decided } = plan;
  const common = {
    ...decided,
    keepLsn: plan.lsn,
    startedMs: wallTimeMs,
    sinceMs: wallTimeMs,
    checkpointTimeout: undefined,
  };
  if (survivor !== undefined) return { ...common, way: 'Survivor', phase: 'Uploading', survivor, detour: undefined };
  return {
    ...common,
    way: 'Pageserver',
    phase: 'Uploading',
    source,
    deletes,
    readsPartialSegments,
    term: INITIAL_TERM,
    lastCommits: baseline?.fingerprint,
    generation: membership?.generation ?? INVALID_GENERATION,
    compute: undefined,
    keepsEmptyRecords: false,
  };
}

/** The step that stores the rescue's updated state in the status. */
export function save(rescue: Rescue): Extract<RescueStep, { kind: 'SaveState' }> {
  return { kind: 'SaveState', rescue };
}

/** Moves a rescue that creates seeds to the next phase. Fields that belong only to the previous phase are dropped. */
export function enter(
  { wallTimeMs }: Clock,
  rescue: PageserverRescue,
  next: PageserverPhase & Partial<PageserverFacts>,
) {
  assertMove(PAGESERVER_MOVES, rescue.phase, next.phase);
  return save({ ...factsOf(rescue), ...next, sinceMs: wallTimeMs });
}

/** Moves a rescue that copies a survivor to the next phase. */
export function enterWithSurvivor(
  { wallTimeMs }: Clock,
  rescue: SurvivorRescue,
  next: SurvivorPhase & Partial<SurvivorFacts>,
): RescueStep {
  assertMove(SURVIVOR_MOVES, rescue.phase, next.phase);
  return save({ ...rescue, ...next, sinceMs: wallTimeMs });
}

/**
 * Goes back to a phase in which the pageserver uploads: to `Uploading` if the rescue still has to look for WAL in remote storage, otherwise
 * to `Finalizing`.
 */
export function returnToUpload(clock: Clock, rescue: PageserverRescue): RescueStep {
  return enter(clock, rescue, { phase: hasReplayed(rescue) ? 'Finalizing' : 'Uploading' });
}

/** Skips the search for WAL in remote storage. The phase's timer is not reset, because the pageserver's upload simply continues. */
export function skipRemoteWal(rescue: PageserverRescueIn<'Uploading'>): RescueStep {
  return enter({ wallTimeMs: rescue.sinceMs }, rescue, { phase: 'Finalizing', remoteLsn: INVALID_LSN });
}

/**
 * Switches from creating seeds to copying the source replica, which becomes the survivor. A rescue never switches in the other direction.
 * The phase keeps its start time, because the pageserver's upload simply continues.
 */
export function copyInstead(
  rescue: PageserverRescueIn<'Uploading' | 'Finalizing'>,
  survivor: SafekeeperId,
): RescueStep {
  const { source: _source, deletes: _deletes, readsPartialSegments: _reads, lastCommits: _last, ...rest } = rescue;
  const { generation: _generation, term, compute, keepsEmptyRecords, ...common } = rest;
  const detour = { term, compute, keepsEmptyRecords, isReplayed: hasReplayed(rescue) };
  return save({ ...common, way: 'Survivor', phase: 'Uploading', survivor, detour });
}

export function abandon(clock: Clock, rescue: Rescue): RescueStep {
  return end(clock, rescue, { phase: 'Abandoned' });
}

export function retire(clock: Clock, rescue: Rescue, refusal: RescueRefusal | undefined) {
  return end(clock, rescue, { phase: 'Retired', refusal });
}

function end({ wallTimeMs }: Clock, rescue: Rescue, ended: Ended) {
  assert(isUnderWay(rescue), `a rescue does not go from ${rescue.phase} to ${ended.phase}`);
  const next = { ...ended, sinceMs: wallTimeMs };
  return rescue.way === 'Survivor'
    ? save({ hadQuorum: false, ...rescue, ...next })
    : save({ isReplayed: hasReplayed(rescue), ownTerm: undefined, ...rescue, ...next });
}

function assertMove<Phase extends string>(moves: Moves<Phase>, from: Phase, to: Phase): void {
  assert(moves[from].includes(to), `a rescue does not go from ${from} to ${to}`);
}

type KeysOfEach<Union> = Union extends unknown ? keyof Union : never;
type PhaseField = Exclude<KeysOfEach<PageserverPhase>, keyof PageserverFacts>;

function factsOf(rescue: PageserverFacts & Partial<Record<PhaseField, unknown>>): PageserverFacts {
  const { phase: _phase, isReplayed: _isReplayed, ownTerm: _ownTerm, refusal: _refusal, ...facts } = rescue;
  return facts;
}
