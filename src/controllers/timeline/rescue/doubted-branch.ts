import { annotations } from '../../../api/names.ts';
import type { Outcome } from '../../../domain/conditions/conditions.ts';
import type { TimelineId } from '../../../domain/ids.ts';
import { blocked } from '../../../domain/recovery/plan.ts';
import { NO_RESCUE, withLost, withoutDoubts } from '../../../domain/rescue/branch-facts.ts';
import { parseDecision } from '../../../domain/rescue/decision.ts';
import { annotationOf } from '../decisions.ts';
import type { ReconcileContext } from '../steps.ts';
import { DEPTH_MAX, learnBranchFacts, withDescendants } from './ancestry.ts';

// "Branches" in docs/internals/safety.md. Neon does not say when a branch was created, so only a person knows which history it has.

/** Undefined unless the timeline or one of its ancestors is a branch in doubt. Carries out a person's decision about that. */
export function judgeDoubt(context: ReconcileContext): Outcome | undefined {
  const doubt = findDoubt(context);
  if (doubt === undefined) return undefined;
  const { cluster, object, record, timeline } = context;
  const { owner, branch, id } = doubt;
  // The id fits no later doubt, so the annotation also counts for an operator that finds an older ledger.
  const decision = parseDecision(annotationOf(object, annotations.rescue) ?? '');
  if (decision.id !== id || (decision.order !== 'KeepBranch' && decision.order !== 'Retire'))
    return askAbout(branch === timeline.timelineId ? 'It' : `Its ancestor ${branch}`, id);
  const facts =
    decision.order === 'Retire'
      ? withLost(owner.branches, withDescendants(context, [timeline.timelineId]), NO_RESCUE)
      : withoutDoubts(owner.branches, withDescendants(context, [branch]));
  learnBranchFacts(context, owner, facts);
  for (const each of [owner, record]) cluster.enqueue(each, 'user');
  return { kind: 'Observing', message: 'The decision about its branch point is carried out.' };
}

function findDoubt(context: ReconcileContext) {
  for (const owner of context.cluster.timelines.withBranchFacts(context.timeline.tenantId)) {
    for (const branch of owner.branches.doubted.size === 0 ? [] : lineOf(context)) {
      const id = owner.branches.doubted.get(branch);
      if (id !== undefined) return { owner, branch, id };
    }
  }
  return undefined;
}

/** The timeline and its ancestors, the oldest first. */
function lineOf({ cluster, timeline: { tenantId, timelineId } }: ReconcileContext): TimelineId[] {
  const line: TimelineId[] = [];
  for (let next: TimelineId | undefined = timelineId; next !== undefined && line.length < DEPTH_MAX; ) {
    line.unshift(next);
    next = cluster.pageservers?.positions.ancestorOf({ tenantId, timelineId: next })?.timelineId;
  }
  return line;
}

function askAbout(subject: string, id: string): Outcome {
  return blocked(
    'BranchInDoubt',
    `${subject} branches off where its parent has had two histories. If the pageserver has changed from one to the other since that branch was created, a compute on it reads rows of both.`,
    undefined,
    {
      text: 'If the branch is older than the pageserver\'s restart in that incident, give it up with "retire" in place of "keep-branch". If it is newer, or the pageserver did not restart, keep it',
      action: { kind: 'AnnotateTimeline', key: annotations.rescue, value: `${id} keep-branch` },
    },
  );
}
