import { answersOf } from '../observation.ts';
import { INITIAL_TERM } from '../term.ts';
import { append } from './append.ts';
import { hasAdvisedBranch } from './branches.ts';
import { copySurvivor, uploadBeforeCopy } from './copy-survivor.ts';
import type { RescueInput, RescueRefusal } from './rescue-plan.ts';
import { presentOf } from './present.ts';
import { awaitsCompute, isOverlong, isUnderWay, mayCancel, type PageserverRescueIn, type Rescue } from './rescue.ts';
import { feed, finalize, probe, replay, seed, upload } from './reseed.ts';
import { isRelay } from './seed.ts';
import type { RescueStep } from './steps.ts';
import { findCompute, resume } from './take-over.ts';
import { abandon, enter, retire } from './transitions.ts';

// Chooses the next step of a rescue that was decided ("A rescue" in docs/internals/rescue.md). Each step follows from
// what is observed now and from what the status has stored, so after a crash the next operator can go on.

/** Refusals after which the timeline cannot go on under its id. */
const FINAL: ReadonlySet<RescueRefusal | undefined> = new Set(['WalBehindGap', 'ShardsDiffer', 'NoPreviousRecord']);

/** The rescue's next step, as a pure function. Undefined when the rescue has ended, and nothing is left to do. */
export function nextRescueStep(input: RescueInput, rescue: Rescue): RescueStep | undefined {
  const step =
    resetGeneration(input, rescue) ??
    resetStart(input) ??
    interrupt(input, rescue) ??
    unlessInVain(input, rescue, stepOfPhase(input, rescue));
  return (
    resetSetting(rescue, step) ?? reopenBeforeEnd(input, rescue, step) ?? retireIfGivenUp(input, rescue, step) ?? step
  );
}

function stepOfPhase(input: RescueInput, rescue: Rescue): RescueStep | undefined {
  switch (rescue.phase) {
    case 'Uploading':
      return rescue.way === 'Survivor' ? uploadBeforeCopy(input, rescue) : upload(input, rescue);
    case 'Copying':
      return copySurvivor(input, rescue);
    case 'Feeding':
      return feed(input, rescue);
    case 'Probing':
      return probe(input, rescue);
    case 'Replaying':
      return replay(input, rescue);
    case 'Finalizing':
      return finalize(input, rescue);
    case 'Seeding':
      return seed(input, rescue);
    case 'Resuming':
      return resume(input, rescue);
    case 'Appending':
      return append(input, rescue);
    case 'Done':
      return rescue.way === 'Survivor' ? undefined : awaitCompute(input, rescue);
    case 'Abandoned':
    case 'Retired':
      return undefined;
  }
}

/**
 * Abandons a rescue that waits for a member, if `spec.replace` has meanwhile declared that member gone for good. That member
 * never responds again, and giving up its WAL takes a new decision.
 */
function unlessInVain(input: RescueInput, rescue: Rescue, step: RescueStep | undefined): RescueStep | undefined {
  const isInVain = step?.kind === 'Wait' && step.on === 'Member' && input.replaced?.some((id) => id === step.id);
  return isInVain === true ? abandon(input, rescue) : step;
}

/**
 * Begins the rescue in `Probing` if there is nothing to upload. When many timelines are lost at once, that saves one
 * status write for most of them.
 */
export function skipUpload(input: RescueInput, begun: Rescue): Rescue {
  const first = nextRescueStep(input, begun);
  return first?.kind === 'SaveState' && first.rescue.phase === 'Probing' ? first.rescue : begun;
}

/** Whether a person has given up a timeline that cannot go on: by the order `retire`, or by creating the branch that was advised. */
export function isGivenUp(input: RescueInput, id: string, refusal: RescueRefusal | undefined): boolean {
  const { decision, timeline, pageserver } = input;
  if (decision?.order === 'Retire' && decision.id === id) return mayRetire(refusal);
  return FINAL.has(refusal) && hasAdvisedBranch(timeline, pageserver);
}

export function mayRetire(refusal: RescueRefusal | undefined): boolean {
  return FINAL.has(refusal) || refusal === 'NotOnPageserver';
}

/**
 * Resumes a finished rescue when the old compute connects. A compute that caches the safekeepers' addresses may reach
 * them much later.
 */
function awaitCompute(input: RescueInput, rescue: PageserverRescueIn<'Done'>): RescueStep | undefined {
  return awaitsCompute(rescue) && findCompute(input, rescue) !== undefined
    ? enter(input, rescue, { phase: 'Resuming', isReplayed: rescue.isReplayed, startedMs: input.wallTimeMs })
    : undefined;
}

function resetGeneration({ observation }: RescueInput, rescue: Rescue): RescueStep | undefined {
  const borrowed = answersOf(observation).find(({ status }) => status.hasBorrowedGeneration === true);
  if (borrowed === undefined) return undefined;
  const { term = INITIAL_TERM } = (rescue.way === 'Pageserver' ? rescue : rescue.detour) ?? {};
  const writer = isRelay(borrowed.status) ? INITIAL_TERM : term;
  return { kind: 'ResetGeneration', id: borrowed.id, lsn: borrowed.status.timelineStartLsn, writer, vote: writer };
}

function resetStart({ observation }: RescueInput): RescueStep | undefined {
  const lowered = answersOf(observation).find(({ status }) => status.hasLoweredStart === true);
  return lowered === undefined
    ? undefined
    : { kind: 'ResetStart', id: lowered.id, lsn: lowered.status.timelineStartLsn };
}

/** The step that ends the rescue or makes it wait, whatever its phase; undefined if there is none. */
function interrupt(input: RescueInput, rescue: Rescue): RescueStep | undefined {
  const { pageserver, decision, ancestry } = input;
  if (!isUnderWay(rescue)) return undefined;
  const isCancelled = decision?.order === 'Cancel' && decision.id === rescue.id && mayCancel(rescue);
  // Abandon the rescue if a second history has turned up, because the person decided without knowing of it.
  const isOverruled = input.baseline?.conflict !== undefined;
  if (isCancelled || isOverruled || pageserver.kind === 'NoTimeline') return abandon(input, rescue);
  if (ancestry?.lostWith !== undefined) return retire(input, rescue, 'BranchPointLost');
  // An old disk has named former members, and no step may act on those.
  if (rescue.way === 'Pageserver' && input.movedTo !== undefined)
    return { kind: 'Refuse', refusal: 'ConfigurationUnknown' };
  const isUploading = rescue.phase === 'Uploading' || rescue.phase === 'Finalizing';
  return ancestry !== undefined && isUploading ? { kind: 'Wait', on: 'Ancestor' } : undefined;
}

/**
 * Puts `checkpoint_timeout` back before any step that is not part of forcing an upload. Waiting for the pageserver to read WAL
 * from remote storage counts as part of the upload, because an operator that has just started repeats that wait before it goes on
 * with the upload.
 */
function resetSetting({ checkpointTimeout }: Rescue, step: RescueStep | undefined): RescueStep | undefined {
  const isUploading =
    step?.kind === 'ForceUpload' || (step?.kind === 'Wait' && ['Pageserver', 'Replay'].includes(step.on));
  const stays = checkpointTimeout === undefined || isUploading || step?.kind === 'ResetGeneration';
  return stays ? undefined : { kind: 'ResetCheckpointTimeout' };
}

/**
 * Before a rescue is abandoned, asks a person to clear the tombstones that its exclusions have left. Without the
 * rescue, they would be mistaken for a deletion of the timeline.
 */
function reopenBeforeEnd(input: RescueInput, rescue: Rescue, step: RescueStep | undefined): RescueStep | undefined {
  if (step?.kind !== 'SaveState' || step.rescue.phase !== 'Abandoned' || input.pageserver.kind === 'NoTimeline')
    return undefined;
  const excluded = presentOf(input, rescue).find(({ isExcluded }) => isExcluded);
  return excluded === undefined ? undefined : { kind: 'Reopen', id: excluded.id };
}

function retireIfGivenUp(input: RescueInput, rescue: Rescue, step: RescueStep | undefined): RescueStep | undefined {
  const refusal =
    step?.kind === 'Refuse' ? step.refusal : step?.kind === 'AppendRecord' ? 'NoPreviousRecord' : undefined;
  const { decision, timeline, pageserver } = input;
  const isOrdered =
    (decision?.order === 'Retire' && decision.id === rescue.id) || hasAdvisedBranch(timeline, pageserver);
  const isLastResort = isOrdered && isOverlong(input, rescue);
  return isLastResort || isGivenUp(input, rescue.id, refusal) ? retire(input, rescue, refusal) : undefined;
}
