import { keepsBeingAbandoned } from '../../../api/stored-plan.ts';
import type { Action } from '../../../domain/advice.ts';
import { formatLsn, type Lsn } from '../../../domain/lsn.ts';
import { quorumOf, type TimelineVerdict } from '../../../domain/maintenance/timeline-verdict.ts';
import { type LastResort, UNKNOWN_PAGESERVER } from '../../../domain/next-steps/late-rescue.ts';
import type { NewBranch } from '../../../domain/next-steps/new-branch.ts';
import { giveUp, mayRetire, takesLastResort } from '../../../domain/rescue/rescue-step.ts';
import { branchPointOf, doubtAboutShards, newBranchIdOf } from '../../../domain/rescue/branch-point.ts';
import { isOverlong } from '../../../domain/rescue/rescue.ts';
import type { RescueInput, RescuePlan } from '../../../domain/rescue/rescue-plan.ts';
import { beginRescue } from '../../../domain/rescue/transitions.ts';
import type { Judged, Observed, ReconcileContext } from '../steps.ts';

// The last resort for a timeline that cannot be rescued: a new branch from the data that the pageserver has.

/**
 * Returns the advice to give up the timeline and continue in a new branch. That advice is given only if the timeline's rescues keep being
 * abandoned, or if its rescue is stalled and has already lasted too long. Otherwise the result is undefined.
 */
export function findLastResort(context: ReconcileContext, judged: Judged): LastResort | undefined {
  const { cluster, timeline, rescue, paused } = context;
  const isRepeated = keepsBeingAbandoned(judged.rescuing?.entry);
  if (paused !== undefined || !(isRepeated || isStuck(context, judged))) return undefined;
  if (cluster.pageservers === undefined)
    return { kind: 'PageserverNotNamed', isRepeated, hasController: cluster.spec.storageController !== undefined };
  const answer = cluster.pageservers.positions.read(timeline)?.answer;
  if (answer?.kind !== 'Position') return undefined;
  const facts = [answer, storedFacts(context), rescue] as const;
  return { kind: 'Branch', isRepeated, lsn: branchPointOf(...facts), ...newBranchAt(context, ...facts) };
}

/**
 * Retires a timeline whose rescues keep being abandoned, once a person has taken the last resort. The result is undefined until then.
 *
 * The plan's own baseline is not used, because the plan may have chosen one of two histories, and nobody has agreed to that choice.
 */
export function giveUpPlan(observed: Observed, planned: RescueInput, plan: RescuePlan) {
  if (plan.refusal !== undefined || !keepsBeingAbandoned(observed.status.rescue)) return undefined;
  const input = { ...planned, ...storedFacts(observed) };
  const rescue = beginRescue(input, plan);
  const step = takesLastResort(input, rescue) ? giveUp(input, rescue) : undefined;
  return step === undefined ? undefined : { step, rescue: step.rescue };
}

function storedFacts({ record: { positions, memberFacts } }: ReconcileContext) {
  return { baseline: positions.baseline, hadOutdatedVoters: memberFacts.hadOutdatedVoters };
}

/** Whether the rescue that is under way has lasted too long, makes no progress, and offers no other way out. */
function isStuck({ rescue, clock }: ReconcileContext, { verdict, rescuing }: Judged): boolean {
  if (rescue === undefined || !isOverlong({ wallTimeMs: clock.wallTimeMs() }, rescue)) return false;
  // Do not advise a new branch in two cases:
  // - The rescue has refused to go on, and `status.rescue.command` already shows how to create the branch.
  // - A majority of the replicas is intact again, so the timeline needs no new branch.
  const { refusal, command } = rescuing?.entry ?? {};
  const isAdvised = mayRetire(refusal) && (refusal !== 'NoPreviousRecord' || command !== undefined);
  const hasOtherWay = isAdvised || (rescue.way === 'Survivor' && quorumOf(verdict) === 'True');
  return !hasOtherWay && isStalled(verdict);
}

function isStalled({ conditions }: TimelineVerdict): boolean {
  return conditions.some(({ type, status }) => type === 'Stalled' && status === 'True');
}

/**
 * Builds the request for the new branch that a person is advised to create in place of this timeline. The branch should begin at an LSN up
 * to which all pageserver shards have read the same WAL. If no such LSN is known, the request has a placeholder for the person to fill in.
 */
export function newBranchAt(context: ReconcileContext, ...facts: Parameters<typeof branchPointOf>): NewBranch {
  const [lsn, doubt] = [branchPointOf(...facts), doubtAboutShards(...facts)];
  const id = newBranchIdOf(context.timeline, ...facts);
  return { doubt, branch: createBranch(context, id, doubt?.kind === 'Unproven' ? undefined : lsn) };
}

/** The request that creates a branch of the timeline. It has a placeholder for each value that is missing. */
export function createBranch(context: ReconcileContext, id?: string, lsn?: Lsn): Action {
  return toPageserver(context, 'POST', 'timeline', {
    new_timeline_id: id ?? 'NEW',
    ancestor_timeline_id: context.timeline.timelineId,
    ancestor_start_lsn: lsn === undefined ? 'LSN' : formatLsn(lsn),
  });
}

export function toPageserver(
  { cluster, timeline }: ReconcileContext,
  method: string,
  path: string,
  body: object,
): Action {
  const url =
    cluster.spec.storageController?.url ??
    cluster.pageservers?.directory.urlOf(timeline.tenantId) ??
    UNKNOWN_PAGESERVER;
  return { kind: 'Send', method, body, url: `${url.replace(/\/+$/, '')}/v1/tenant/${timeline.tenantId}/${path}` };
}
