import { minLsn } from '../lsn.ts';
import { answersOf } from '../observation.ts';
import { INITIAL_TERM } from '../term.ts';
import { append } from './append.ts';
import { branchPointOf, hasAdvisedBranch } from './branch-point.ts';
import { lostBranchesAfter } from './branches.ts';
import { copySurvivor, uploadBeforeCopy } from './copy-survivor.ts';
import type { RescueInput, RescueRefusal } from './rescue-plan.ts';
import { isSilent, presentOf } from './present.ts';
import { awaitsCompute, isOverlong, isUnderWay, mayCancel, type PageserverRescueIn, type Rescue } from './rescue.ts';
import { feed, finalize, probe, replay, seed, upload } from './reseed.ts';
import { hasTwoHistories } from '../history/baseline.ts';
import { isRelay } from '../history/history.ts';
import type { RescueStep } from './steps.ts';
import { areSeedsMajority, findCompute, resume } from './take-over.ts';
import { abandon, enter, retire, save } from './transitions.ts';

// Chooses the next step of a rescue that has begun ("A rescue" in docs/internals/rescue.md). Each step is derived only from the current
// observation and from the state that is stored in the status. So if the operator crashes, its next process can continue the rescue.

/** The refusals that a rescue may never get past. After one of these, a person may retire the timeline, and go on in a new branch. */
const FINAL: ReadonlySet<RescueRefusal | undefined> = new Set([
  'WalBehindGap',
  'ShardsDiffer',
  'HistoriesJoined',
  'NoPreviousRecord',
]);

/** The rescue's next step, as a pure function. Undefined when the rescue has ended, and nothing is left to do. */
export function nextRescueStep(input: RescueInput, rescue: Rescue): RescueStep | undefined {
  const step =
    resetGeneration(input, rescue) ??
    resetStart(input) ??
    interrupt(input, rescue) ??
    takeBack(input, rescue) ??
    unlessInVain(input, rescue, stepOfPhase(input, rescue));
  const next = retireIfGivenUp(input, rescue, step) ?? reopenBeforeEnd(input, rescue, step) ?? step;
  return resetSetting(rescue, next) ?? next;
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
 * Takes a member back into a rescue with seeds, if a person has declared the member gone but it responds again. The member's replica can
 * vote in a compute's election, so the rescue must not ignore it. The change is stored, because the member may get a seed, and then stop
 * responding again.
 */
function takeBack({ observation }: RescueInput, rescue: Rescue): RescueStep | undefined {
  if (rescue.way !== 'Pageserver' || !isUnderWay(rescue)) return undefined;
  const absent = rescue.absent.filter((id) => isSilent({ answer: observation.get(id)?.answer }));
  return absent.length === rescue.absent.length ? undefined : save({ ...rescue, absent });
}

/**
 * Ends the rescue's wait for a member that a person has meanwhile declared gone for good (`spec.replace`). What happens depends on the
 * phase:
 * - Usually the rescue is abandoned. The member may have WAL from before the loss, and giving that up needs a new decision by a person.
 * - Once every member has got an empty replica (a seed), the gone member has no such WAL, so the rescue goes on without it. `requireQuorum`
 *   checks that the remaining seeds are a majority.
 */
function unlessInVain(input: RescueInput, rescue: Rescue, step: RescueStep | undefined): RescueStep | undefined {
  const gone = step?.kind === 'Wait' && step.on === 'Member' ? input.replaced?.find((id) => id === step.id) : undefined;
  if (gone === undefined) return step;
  const isSeeded = rescue.phase === 'Resuming' || rescue.phase === 'Appending';
  return isSeeded ? save({ ...rescue, absent: [...rescue.absent, gone] }) : abandon(input, rescue);
}

/**
 * Begins the rescue directly in the phase `Probing`, the search for WAL in remote storage, if the pageserver has nothing to upload. That
 * saves one status write for each timeline, which matters when many are lost at once.
 */
export function skipUpload(input: RescueInput, begun: Rescue): Rescue {
  const first = nextRescueStep(input, begun);
  return first?.kind === 'SaveState' && first.rescue.phase === 'Probing' ? first.rescue : begun;
}

/**
 * Whether a person has agreed to retire the timeline. When a timeline cannot be rescued, its status advises going on in a new branch. A
 * person agrees either by creating that branch, or by writing `retire` in the annotation `safekeeper.dev/rescue`.
 */
export function isGivenUp(
  input: RescueInput,
  id: string,
  refusal: RescueRefusal | undefined,
  rescue?: Rescue,
): boolean {
  const { decision } = input;
  if (decision?.order === 'Retire' && decision.id === id) return mayRetire(refusal);
  return FINAL.has(refusal) && hasAdvisedBranch(input, rescue);
}

export function mayRetire(refusal: RescueRefusal | undefined): boolean {
  return FINAL.has(refusal) || refusal === 'NotOnPageserver';
}

/**
 * Reopens a finished rescue if the compute from before the loss connects to the seeds. That can happen long after the rescue has ended,
 * because a compute may cache the safekeepers' old addresses. The rescue is not reopened after a new loss, because that loss needs a new
 * decision. There is a new loss if only a minority of the members still has a seed, or if the seeds are empty again although a compute has
 * committed on them.
 */
function awaitCompute(input: RescueInput, rescue: PageserverRescueIn<'Done'>): RescueStep | undefined {
  const isUnwritten = (input.baseline?.endLsn ?? rescue.lsn) <= rescue.lsn;
  const mayGoOn = awaitsCompute(rescue) && isUnwritten && areSeedsMajority(input, rescue);
  return mayGoOn && findCompute(input, rescue) !== undefined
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

/**
 * Checks for events that end the rescue or hold it up, such as a cancellation. Returns the step for such an event, which takes precedence
 * over the step of the current phase; undefined if there is no such event.
 */
function interrupt(input: RescueInput, rescue: Rescue): RescueStep | undefined {
  const { pageserver, decision, ancestry } = input;
  if (!isUnderWay(rescue)) return undefined;
  const isCancelled = decision?.order === 'Cancel' && decision.id === rescue.id && mayCancel(rescue);
  // Abandon the rescue if a second history has turned up, because the person decided without knowing of it.
  const isOverruled = hasTwoHistories(input.baseline);
  if (isCancelled || isOverruled || pageserver.kind === 'NoTimeline') return abandon(input, rescue);
  if (ancestry?.lostWith !== undefined) return retire(input, rescue, 'BranchPointLost');
  // If `movedTo` is set, the rescue's list of members is outdated: the storage controller has migrated the timeline to other members.
  // Refuse, so that no seed is created on a former member.
  if (rescue.way === 'Pageserver' && input.movedTo !== undefined)
    return { kind: 'Refuse', refusal: 'ConfigurationUnknown' };
  const isUploading = rescue.phase === 'Uploading' || rescue.phase === 'Finalizing';
  return ancestry !== undefined && isUploading ? { kind: 'Wait', on: 'Ancestor' } : undefined;
}

/**
 * A rescue shortens the tenant's `checkpoint_timeout` to make the pageserver upload. This function returns the step that restores the
 * setting once the upload is over. `step` is what the rescue would do next otherwise, and shows whether the upload is still going on.
 *
 * A wait for the pageserver to read WAL from remote storage does not mean that the upload is over. An operator that restarts in the middle
 * of an upload repeats that wait.
 */
function resetSetting({ checkpointTimeout }: Rescue, step: RescueStep | undefined): RescueStep | undefined {
  const isUploading =
    step?.kind === 'ForceUpload' || (step?.kind === 'Wait' && ['Pageserver', 'LastCommit', 'Replay'].includes(step.on));
  const stays = checkpointTimeout === undefined || isUploading || step?.kind === 'ResetGeneration';
  return stays ? undefined : { kind: 'ResetCheckpointTimeout' };
}

/**
 * Before a rescue is abandoned, asks a person to restart each safekeeper that the rescue has excluded. The restart clears the safekeeper's
 * tombstone. Once no rescue is under way, the operator would mistake that tombstone for a deletion of the timeline.
 */
function reopenBeforeEnd(input: RescueInput, rescue: Rescue, step: RescueStep | undefined): RescueStep | undefined {
  if (step?.kind !== 'SaveState' || step.rescue.phase !== 'Abandoned' || input.pageserver.kind === 'NoTimeline')
    return undefined;
  const excluded = presentOf(input, rescue).find(({ isExcluded }) => isExcluded);
  return excluded === undefined ? undefined : { kind: 'Reopen', id: excluded.id };
}

function retireIfGivenUp(input: RescueInput, rescue: Rescue, step: RescueStep | undefined): RescueStep | undefined {
  const lacksRecord = step?.kind === 'AppendRecord' || step?.kind === 'ListenForCompute';
  const refusal = step?.kind === 'Refuse' ? step.refusal : lacksRecord ? 'NoPreviousRecord' : undefined;
  const isLastResort = isOverlong(input, rescue) && takesLastResort(input, rescue);
  return isLastResort || isGivenUp(input, rescue.id, refusal, rescue) ? giveUp(input, rescue, refusal) : undefined;
}

/** Whether a person has asked to retire the timeline, or has created the branch that the status advises in its place. */
export function takesLastResort(input: RescueInput, rescue: Rescue): boolean {
  const { decision } = input;
  return (decision?.order === 'Retire' && decision.id === rescue.id) || hasAdvisedBranch(input, rescue);
}

/** The step that ends the rescue by retiring the timeline. */
export function giveUp(input: RescueInput, rescue: Rescue, refusal?: RescueRefusal) {
  return retire(input, withoutRegainedBranches(input, rescue), refusal);
}

/** Removes a branch from the rescue's `lostBranches` if the rescue has meanwhile recovered the WAL up to the branch point. */
function withoutRegainedBranches({ pageserver, baseline }: RescueInput, rescue: Rescue): Rescue {
  if (pageserver.kind !== 'Position') return rescue;
  const keptLsn = minLsn(rescue.lsn, branchPointOf(pageserver, { baseline }, rescue));
  return { ...rescue, lostBranches: lostBranchesAfter(pageserver, rescue, keptLsn) };
}
