import { bounds, cut } from '../../api/bounds.ts';
import { annotations } from '../../api/names.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import type { Decisions, Plan } from '../../domain/recovery/plan.ts';
import type { Proposal } from '../../domain/recovery/recovery-intent.ts';
import { isWitness, type Replica } from '../../domain/replicas/replica-state.ts';
import type { ReconcileContext } from './steps.ts';

type Handled = Pick<
  SafekeeperTimelineStatus,
  'lastHandledApprove' | 'lastHandledForceDonor' | 'lastHandledReconcileAt'
>;

/**
 * Decisions of a person that are still open. Annotations remain on the object, because Git would restore them. So a
 * value that was carried out or refused once must not approve a later loss that looks the same.
 */
export function pendingDecisions(object: SafekeeperTimeline | undefined, before: SafekeeperTimelineStatus): Decisions {
  const pending = (name: string, handled: string | undefined) => {
    const value = valueOf(object, name);
    return value === handled ? undefined : value;
  };
  return {
    approved: pending(annotations.approve, before.lastHandledApprove),
    forced: pending(annotations.forceDonor, before.lastHandledForceDonor),
  };
}

/**
 * The object's own status, with the decisions that must not count. Git and backup tools restore annotations without the
 * status that says they were handled. No proposal was shown for such an object yet, so its values are old ones.
 */
export function withOldDecisions(
  object: SafekeeperTimeline,
  status: SafekeeperTimelineStatus,
): SafekeeperTimelineStatus {
  if (status.replicas !== undefined) return status;
  return {
    ...status,
    lastHandledApprove: valueOf(object, annotations.approve),
    lastHandledForceDonor: valueOf(object, annotations.forceDonor),
  };
}

/** What the status remembers about the annotations after a reconcile that saw `replicas` and decided `plan`. */
export function handledDecisions(
  object: SafekeeperTimeline,
  before: SafekeeperTimelineStatus,
  replicas: readonly Replica[],
  plan: Plan | undefined,
): Handled {
  // When it still waits for a person although there is a value, that value was refused.
  const isRefused = (plan?.kind === 'Propose' || plan?.kind === 'Blocked') && plan.proposal !== undefined;
  const decided = plan?.kind === 'Settled' || isRefused || isRestored(before, replicas);
  // `restore` carries out a forced recovery of a sealed replica, which shows in no entry of the status.
  const hasQuorum = 2 * replicas.filter(isWitness).length > replicas.length;
  const handled = (name: string, earlier: string | undefined, isOver = false) => {
    const value = valueOf(object, name);
    return value === undefined || decided || isOver ? value : earlier;
  };
  return {
    lastHandledApprove: handled(annotations.approve, before.lastHandledApprove),
    lastHandledForceDonor: handled(annotations.forceDonor, before.lastHandledForceDonor, hasQuorum),
    lastHandledReconcileAt: valueOf(object, annotations.reconcileAt),
  };
}

/** Whether the restored replica has returned since the last status, whatever else may be wrong. */
function isRestored(before: SafekeeperTimelineStatus, replicas: readonly Replica[]): boolean {
  const recipient = before.recovery?.recipient;
  const wasLost = before.replicas?.some(({ safekeeperId, state }) => safekeeperId === recipient && state === 'Lost');
  return wasLost === true && replicas.some(({ id, status }) => Number(id) === recipient && status !== undefined);
}

/** Why the existing annotation does not run `proposal`; empty without one. */
export function explainRefusal(object: SafekeeperTimeline | undefined, proposal: Proposal): string {
  const name = proposal.forced ? annotations.forceDonor : annotations.approve;
  const value = valueOf(object, name);
  if (value === undefined) return '';
  return value === proposal.id
    ? ` The annotation was handled already. Remove it and set it again to repeat the decision.`
    : ` The annotation ${name}: "${value}" belongs to another proposal.`;
}

/** Whether a person wants everything to be read and tried again now. */
export function isReconcileRequested({ object, status }: ReconcileContext): boolean {
  return status.lastHandledReconcileAt !== valueOf(object, annotations.reconcileAt);
}

function valueOf(object: SafekeeperTimeline | undefined, name: string): string | undefined {
  const value = object?.metadata.annotations?.[name];
  return value === undefined ? undefined : cut(value, bounds.handledValueLengthMax);
}
