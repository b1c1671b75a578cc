import { bounds, cut } from '../../api/bounds.ts';
import { annotations } from '../../api/names.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import type { Decisions, Plan } from '../../domain/recovery/plan.ts';
import { isSurvivorDecision } from '../../domain/recovery/proposal.ts';
import type { Proposal } from '../../domain/recovery/recovery-intent.ts';
import { isWitness, type Replica } from '../../domain/replicas/replica-state.ts';
import { acceptanceOf, replacesReplicas } from '../../domain/rescue/rescue.ts';
import type { ReconcileContext, Rescuing } from './steps.ts';

type Handled = Pick<
  SafekeeperTimelineStatus,
  'lastHandledApprove' | 'lastHandledForceDonor' | 'lastHandledRescue' | 'lastHandledReconcileAt'
>;

/**
 * A person's decisions that have not been handled yet. Decisions are annotations. The operator does not remove these annotations, because a
 * GitOps tool would put them back. Instead the operator remembers the value of each annotation that it has acted on or refused, and ignores
 * that value from then on. Otherwise an old annotation would also approve the recovery of a later, similar loss.
 */
export function pendingDecisions({ object, status: before, rescue }: ReconcileContext): Decisions {
  const pending = (name: string, handled: string | undefined) => {
    const value = annotationOf(object, name);
    return value === handled ? undefined : value;
  };
  const forced = pending(annotations.forceDonor, before.lastHandledForceDonor);
  return {
    approved: pending(annotations.approve, before.lastHandledApprove),
    forced: rescue?.phase === 'Copying' ? acceptanceOf(rescue) : isSurvivorDecision(forced) ? undefined : forced,
  };
}

/**
 * The id of the decision that currently allows `restore` to give up some of this timeline's WAL; undefined if there is none. A person makes
 * such a decision by approving a rescue, or by setting the annotation `force-donor`.
 */
export function decisionInForce(context: ReconcileContext): string | undefined {
  const { rescue } = context;
  return rescue !== undefined && replacesReplicas(rescue) ? acceptanceOf(rescue) : pendingDecisions(context).forced;
}

/**
 * If the SafekeeperTimeline has no status yet, marks its annotations `approve`, `force-donor` and `rescue` as handled, so that the operator
 * ignores them. Without a status the operator cannot have asked for a decision yet, so the annotations must be from an earlier incident.
 * Git and backup tools restore such annotations, but not the status that marked them as handled.
 */
export function withOldDecisions(
  object: SafekeeperTimeline,
  status: SafekeeperTimelineStatus,
): SafekeeperTimelineStatus {
  if (status.replicas !== undefined) return status;
  return {
    ...status,
    lastHandledApprove: annotationOf(object, annotations.approve),
    lastHandledForceDonor: annotationOf(object, annotations.forceDonor),
    lastHandledRescue: annotationOf(object, annotations.rescue),
  };
}

/** The `lastHandled…` fields of the status after a reconcile. They hold the annotation values that must not take effect again. */
export function handledDecisions(
  object: SafekeeperTimeline,
  before: SafekeeperTimelineStatus,
  replicas: readonly Replica[],
  plan: Plan | undefined,
  rescuing?: Rescuing,
): Handled {
  // If the plan still asks for approval, any approval in the object's annotations does not match the proposed recovery. Mark those
  // annotations as handled, so that they cannot approve a later recovery by accident.
  const isRefused = (plan?.kind === 'Propose' || plan?.kind === 'Blocked') && plan.proposal !== undefined;
  const decided = plan?.kind === 'Settled' || isRefused || isRestored(before, replicas);
  // Mark the annotation `force-donor` as handled once a majority of the replicas is intact again. Do not wait for the status to show a
  // finished recovery, because a copy made by `restore` never appears there as a recovery.
  const hasQuorum = 2 * replicas.filter(isWitness).length > replicas.length;
  const handled = (name: string, earlier: string | undefined, isOver = false) => {
    const value = annotationOf(object, name);
    return value === undefined || decided || isOver ? value : earlier;
  };
  return {
    lastHandledApprove: handled(annotations.approve, before.lastHandledApprove),
    lastHandledForceDonor: handled(annotations.forceDonor, before.lastHandledForceDonor, hasQuorum),
    // Keep `lastHandledRescue` even after the annotation is removed, because the id of the next rescue plan is derived from it.
    lastHandledRescue:
      rescuing?.handled ??
      (plan?.kind === 'Settled' ? annotationOf(object, annotations.rescue) : undefined) ??
      before.lastHandledRescue,
    lastHandledReconcileAt: annotationOf(object, annotations.reconcileAt),
  };
}

/**
 * Whether the previous status showed a recovery of a lost replica, and that replica is now back. The timeline may still have other
 * problems.
 */
function isRestored(before: SafekeeperTimelineStatus, replicas: readonly Replica[]): boolean {
  const recipient = before.recovery?.recipient;
  const wasLost = before.replicas?.some(({ safekeeperId, state }) => safekeeperId === recipient && state === 'Lost');
  return wasLost === true && replicas.some(({ id, status }) => Number(id) === recipient && status !== undefined);
}

/** A sentence that says why a person's annotation does not start the recovery that the operator proposes. Empty without an annotation. */
export function explainRefusal(object: SafekeeperTimeline | undefined, proposal: Proposal): string {
  const name = proposal.forced ? annotations.forceDonor : annotations.approve;
  const value = annotationOf(object, name);
  if (value === undefined) return '';
  return value === proposal.id
    ? ` Your annotation does not start this recovery, because the operator has already carried it out or refused it. To repeat your decision, remove the annotation and set it again.`
    : ` The annotation ${name}: "${value}" is not the id of the recovery that the operator proposes now.`;
}

/** Whether a person has set the annotation `reconcile-at`, to have everything read and tried again now. */
export function isReconcileRequested({ object, status }: ReconcileContext): boolean {
  return status.lastHandledReconcileAt !== annotationOf(object, annotations.reconcileAt);
}

export function annotationOf(object: SafekeeperTimeline | undefined, name: string): string | undefined {
  const value = object?.metadata.annotations?.[name];
  return value === undefined ? undefined : cut(value, bounds.handledValueLengthMax);
}
