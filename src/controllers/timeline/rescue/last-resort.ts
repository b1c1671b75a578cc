import type { Action } from '../../../domain/advice.ts';
import { formatLsn, type Lsn } from '../../../domain/lsn.ts';
import { quorumOf, type TimelineVerdict } from '../../../domain/maintenance/timeline-verdict.ts';
import { type LastResort, UNKNOWN_PAGESERVER } from '../../../domain/next-steps/late-rescue.ts';
import type { NewBranch } from '../../../domain/next-steps/new-branch.ts';
import { mayRetire } from '../../../domain/rescue/rescue-step.ts';
import { branchPointOf, doubtAboutShards, newBranchIdOf } from '../../../domain/rescue/branch-point.ts';
import { isOverlong } from '../../../domain/rescue/rescue.ts';
import type { Judged, ReconcileContext } from '../steps.ts';

// The last resort for a timeline that cannot be rescued: a new branch from the data that the pageserver has.

/**
 * Returns the advice to give up the timeline and continue in a new branch. That advice is given only for a rescue that is stalled and has
 * already lasted too long. Otherwise the result is undefined.
 */
export function findLastResort(context: ReconcileContext, { verdict, rescuing }: Judged): LastResort | undefined {
  const { cluster, timeline, rescue, paused, clock } = context;
  if (rescue === undefined || paused !== undefined || !isOverlong({ wallTimeMs: clock.wallTimeMs() }, rescue))
    return undefined;
  // Do not advise a new branch in two cases:
  // - The rescue has refused to go on, and `status.rescue.command` already shows how to create the branch.
  // - A majority of the replicas is intact again, so the timeline needs no new branch.
  const { refusal, command } = rescuing?.entry ?? {};
  const isAdvised = mayRetire(refusal) && (refusal !== 'NoPreviousRecord' || command !== undefined);
  const hasOtherWay = isAdvised || (rescue.way === 'Survivor' && quorumOf(verdict) === 'True');
  if (hasOtherWay || !isStalled(verdict)) return undefined;
  if (cluster.pageservers === undefined)
    return { kind: 'PageserverNotNamed', hasController: cluster.spec.storageController !== undefined };
  const answer = cluster.pageservers.positions.read(timeline)?.answer;
  if (answer?.kind !== 'Position') return undefined;
  const { positions, memberFacts } = context.record;
  const known = { baseline: positions.baseline, hadOutdatedVoters: memberFacts.hadOutdatedVoters };
  return { kind: 'Branch', lsn: branchPointOf(answer, known, rescue), ...newBranchAt(context, answer, known, rescue) };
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
