import { annotations } from '../../../api/names.ts';
import type { Outcome } from '../../../domain/conditions/conditions.ts';
import { formatTenantTimelineId, type TenantTimelineId, type TimelineId } from '../../../domain/ids.ts';
import type { BranchDoubt } from '../../../domain/next-steps/by-hand.ts';
import { isRetired } from '../../../domain/maintenance/timeline-verdict.ts';
import { blocked } from '../../../domain/recovery/plan.ts';
import { doubtAt, NO_RESCUE, withDoubts, withLost, withoutDoubts } from '../../../domain/rescue/branch-facts.ts';
import { parseDecision } from '../../../domain/rescue/decision.ts';
import type { TimelineRecord } from '../../state/record.ts';
import { annotationOf } from '../decisions.ts';
import type { ReconcileContext } from '../steps.ts';
import { DEPTH_MAX, learnBranchFacts, lineOf, withDescendants } from './ancestry.ts';

// Handles branches *in doubt* ("Branches" in docs/internals/rescue.md). Say that a timeline gave up some WAL, and then wrote new WAL at the
// same LSNs. A branch that begins at one of those LSNs may be built on the old WAL or on the new. Neon does not say when a branch was
// created, so only a person knows which.

/** How long a restarted pageserver may need to find a timeline's safekeepers and to read WAL again. */
const CATCH_UP_MS = 60_000;

/**
 * Handles a timeline that is a branch in doubt (one that may begin in lost WAL), or descends from such a branch. The returned outcome asks
 * a person to keep or retire the branch. Once the person has decided, this function carries the decision out. Undefined if there is no
 * doubt.
 */
export function judgeDoubt(context: ReconcileContext): Outcome | undefined {
  const doubt = findDoubt(context);
  if (doubt === undefined) return judgeUnseenAncestor(context);
  const { cluster, object, record, timeline } = context;
  const { owner, branch, id } = doubt;
  // A person decides about the branch with an annotation. Unlike other decisions, this one is never marked as handled, because a restarted
  // operator may load older state and have to apply the decision again. Leaving it in force is safe: applying it twice does no harm, and it
  // names this doubt's id, so it cannot decide a later doubt.
  const decision = parseDecision(annotationOf(object, annotations.rescue) ?? '');
  if (decision.id !== id || (decision.order !== 'KeepBranch' && decision.order !== 'Retire'))
    return askAbout(
      branch === timeline.timelineId ? 'This timeline' : `This timeline's ancestor ${branch}`,
      id,
      kindOfDoubt(owner, branch, id),
    );
  const facts =
    decision.order === 'Retire'
      ? withLost(owner.branches, withDescendants(context, [timeline.timelineId]), NO_RESCUE)
      : withoutDoubts(owner.branches, withDescendants(context, [branch]));
  learnBranchFacts(context, owner, facts);
  for (const each of [owner, record]) cluster.enqueue(each, 'user');
  return { kind: 'Observing', message: 'The operator is carrying out your decision about this branch.' };
}

/**
 * Handles a branch whose ancestor timeline is retired, or is on no safekeeper. Say that the branch begins at 0/400, but the pageserver has
 * the ancestor's WAL only up to 0/300. If the pageserver does not advance for `CATCH_UP_MS`, the rest may be lost, so the branch is marked
 * as in doubt, for a person to decide. The mark is stored with the branch, because the operator may store nothing for the ancestor.
 */
function judgeUnseenAncestor(context: ReconcileContext): Outcome | undefined {
  const { cluster, record, timeline, clock } = context;
  const ancestor = findShortAncestor(context);
  if (ancestor === undefined) return undefined;
  if ((cluster.pageservers?.positions.read(ancestor)?.unmovedMs ?? 0) >= CATCH_UP_MS) {
    const ids = withDescendants(context, [timeline.timelineId]);
    learnBranchFacts(context, record, withDoubts(record.branches, ids, doubtAt(clock.wallTimeMs())));
  }
  return {
    kind: 'Observing',
    message: `Waiting for the pageserver to reach the branch point in the ancestor timeline ${ancestor.timelineId}.`,
  };
}

/** Finds an ancestor that is retired or not tracked, and whose WAL on the pageserver ends before the branch point. */
function findShortAncestor({ cluster, timeline }: ReconcileContext): TenantTimelineId | undefined {
  const positions = cluster.pageservers?.positions;
  let point = positions?.ancestorOf(timeline);
  for (let depth = 0; point !== undefined && depth < DEPTH_MAX; depth++) {
    const ancestor = { tenantId: timeline.tenantId, timelineId: point.timelineId };
    const record = cluster.timelines.get(formatTenantTimelineId(ancestor));
    if (record !== undefined && !isRetired(record.verdict)) break;
    if ((positions?.ingested(ancestor)?.lowestLsn ?? point.lsn) < point.lsn) return ancestor;
    point = positions?.ancestorOf(ancestor);
  }
  return undefined;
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

/**
 * Why a branch is in doubt. The result selects the message in `DOUBTS`:
 * - `UnseenAncestor`: the branch's ancestor is retired, or no safekeeper has it.
 * - `Compute`: a rescue made the ancestor usable again, and raised the doubt.
 * - `Shards`: a rescue retired the ancestor, and raised the doubt.
 * - `Fork`: any other reason.
 *
 * `owner` is the timeline whose record holds the doubt: an ancestor, or for `UnseenAncestor` the branch itself. A doubt that a rescue
 * raised has that rescue's `id`.
 */
function kindOfDoubt(owner: TimelineRecord, branch: TimelineId, id: string): BranchDoubt {
  if (owner.name.timelineId === branch) return 'UnseenAncestor';
  if (owner.positions.baseline?.rescue === id) return 'Compute';
  return owner.verdict?.lostBranches?.rescue === id ? 'Shards' : 'Fork';
}

const DOUBTS: Record<BranchDoubt, string> = {
  UnseenAncestor:
    'branches off WAL that the pageserver has lost. The parent timeline is retired, or the operator has not seen it on any safekeeper of this cluster.',
  Compute:
    "branches off WAL that its parent had lost. The parent's compute has since sent WAL that reaches past the branch point, but the operator could not verify that this WAL is the same as the lost WAL.",
  Shards:
    "branches off a retired timeline, at an LSN where the tenant's shards may have read different WAL. If they have, a compute on the branch reads a mix of rows from two histories.",
  Fork: 'branches off at an LSN where its parent has had two different histories of WAL. If the pageserver has switched from one history to the other since that branch was created, a compute on the branch reads a mix of rows from both.',
};

function askAbout(subject: string, id: string, doubt: BranchDoubt): Outcome {
  const keep = { key: annotations.rescue, value: `${id} keep-branch` };
  return blocked('BranchInDoubt', `${subject} ${DOUBTS[doubt]}`, undefined, { kind: 'BranchInDoubt', keep, doubt });
}
