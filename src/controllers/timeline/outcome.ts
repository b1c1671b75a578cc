import type { Outcome } from '../../domain/conditions/conditions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { blocked, type Plan } from '../../domain/recovery/plan.ts';
import type { Replica } from '../../domain/replicas/replica-state.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { idConflict, tokenRefused } from '../access/connection/access-causes.ts';
import { explainRefusal } from './decisions.ts';
import { beforeMigration, waitForMigration } from './migration.ts';
import type { RecoveryTask } from '../recoveries/recovery-task.ts';
import { outcomeIfAbsent } from './absent.ts';
import { unlessPlanned } from './planned-restart.ts';
import type { Acted, ReconcileContext } from './steps.ts';

const INSPECT_AGAIN_MS = 5_000;

/** The outcome of a reconcile, as it is reported to people. `waitedMs` is how long the timeline has been waiting for the same reason. */
export function outcomeOf(context: ReconcileContext, acted: Acted, waitedMs: number): Outcome {
  const {
    tracking: { task },
    specProblem,
  } = context;
  const {
    wanted,
    held,
    planned: { plan },
  } = acted;
  if (specProblem !== undefined) return { kind: 'Problem', reason: 'InvalidSpec', message: specProblem };
  if (acted.rescuing?.retired !== undefined) return { kind: 'Retired', message: acted.rescuing.retired };
  if (task !== undefined) return underWay(task);
  if (wanted === undefined) return outcomeOfPlan(context, acted, waitedMs);
  // A migrating timeline that has all its replicas stays Ready.
  if (held === 'Migrating') return plan.kind === 'Settled' ? plan : waitForMigration(context, wanted);
  return beforeMigration(context, wanted, outcomeOfPlan(context, acted, waitedMs));
}

function outcomeOfPlan(
  context: ReconcileContext,
  { planned: { plan, replicas }, held }: Acted,
  waitedMs: number,
): Outcome {
  const { cluster, object, spec } = context;
  switch (plan.kind) {
    case 'Settled':
      return plan;
    case 'Wait':
      return (
        (plan.reason === 'WaitingForWitnesses'
          ? configurationProblem(cluster, spec?.members !== undefined, replicas)
          : undefined) ?? unlessPlanned(cluster, plan, replicas)
      );
    case 'Propose':
      return { ...plan, message: plan.message + explainRefusal(object, plan.proposal) };
    case 'Blocked': {
      const refusal = plan.proposal === undefined ? '' : explainRefusal(object, plan.proposal);
      return outcomeIfAbsent(context, plan, replicas) ?? { ...plan, message: plan.message + refusal };
    }
    case 'Fence':
      return blocked('ReplicaHollow', plan.refill.message, 'WaitForRefill');
    case 'Pull':
      return queued(plan.intent.recipient, held);
    case 'Inspect': {
      // A hollow replica lacks WAL that it once had, but can still vote in an election, which can lose commits. So report that danger,
      // rather than just that the replica's recovery is waiting.
      const hollow = replicas.find(({ id, state }) => id === plan.space && state === 'Hollow');
      if (hollow === undefined)
        return held === 'Uninspected' ? waitForEvidence(context, plan, waitedMs) : queued(plan.space, held);
      return blocked(
        'ReplicaHollow',
        `Safekeeper ${hollow.id}: ${hollow.message}. The replica votes in elections with incomplete WAL, so commits can be lost.`,
      );
    }
  }
}

function queued(recipient: SafekeeperId, held: Acted['held']): Outcome {
  const message =
    held === 'Paused'
      ? `Safekeeper ${recipient} lost its replica, which is not restored while recovery is paused.`
      : `The recovery of safekeeper ${recipient} is queued until other recoveries have finished.`;
  return { kind: 'Queued', message };
}

function underWay({ phase, donor, intent }: Pick<RecoveryTask, 'phase' | 'donor' | 'intent'>): Outcome {
  const { recipient, forced } = intent;
  const doing =
    phase === 'Pulling'
      ? `Restoring safekeeper ${recipient}`
      : `Verifying the copy that safekeeper ${recipient} has received`;
  const why = forced ? ', as a person has decided' : '';
  return { kind: phase, message: `${doing} from safekeeper ${donor}${why}.` };
}

/** The message for a member that is not in the cluster, and so will never respond. */
function describeMissing(id: SafekeeperId, isDeclared: boolean, replicas: readonly Replica[]): string {
  if (isDeclared)
    return `spec.members names safekeeper ${id}, which is not in the cluster. Correct spec.members, or add that safekeeper to the cluster.`;
  const isConfigured = replicas.some(({ status }) => (status?.membership.generation ?? 0) > 0);
  return isConfigured
    ? `Safekeeper ${id} is listed in the timeline's membership configuration, but is not in the cluster. Add that safekeeper to the cluster.`
    : `Safekeeper ${id} was a member of this timeline, and is no longer in the cluster. Add it again to the SafekeeperCluster. Do so even if the safekeeper is gone for good, and then give it a successor (docs/guides/replacing.md). If the compute already uses other safekeepers, you can instead set spec.members to the ids of all safekeepers that the compute uses.`;
}

/**
 * The outcome if a member is unusable because of the cluster's configuration, so that waiting does not help; otherwise
 * undefined.
 */
function configurationProblem(
  { inventory, spec, memberIds }: ClusterRuntime,
  isDeclared: boolean,
  replicas: readonly Replica[],
): Outcome | undefined {
  for (const { id, state } of replicas) {
    const view = inventory.views.get(id);
    if (state !== 'Unknown' && state !== 'Unreachable') continue;
    if (view === undefined && memberIds?.includes(id) === false) {
      const message = describeMissing(id, isDeclared, replicas);
      const isDerived = !isDeclared && replicas.every(({ status }) => (status?.membership.generation ?? 0) === 0);
      return {
        kind: 'Problem',
        reason: 'SafekeeperNotFound',
        message,
        remedy: isDerived ? 'NameMembers' : 'CorrectMembers',
      };
    }
    if (view === undefined) continue;
    if (view.state.kind === 'IdConflict') {
      const message = `${view.state.problem}, so safekeeper ${id} is not used.`;
      return { kind: 'Problem', reason: 'SafekeeperIdConflict', message, cause: idConflict(spec, view.state) };
    }
    if (view.state.kind === 'Refused') {
      const message = `Safekeeper ${id} refuses the operator's credentials: ${view.state.problem}.`;
      return { kind: 'Problem', reason: 'CredentialsInvalid', message, cause: tokenRefused(spec) };
    }
  }
  return undefined;
}

function waitForEvidence(
  { settings, cluster, timeline, clock }: ReconcileContext,
  { space: recipient, disks }: Extract<Plan, { kind: 'Inspect' }>,
  waitedMs: number,
): Outcome {
  const timedOut = waitedMs >= settings.unknownTimeoutMs;
  const awaited = disks.map((id) => {
    const why = cluster.safekeepers.get(id)?.disk.lastProbeError(timeline) ?? 'it has left the cluster';
    return `safekeeper ${id} shows that it can read its WAL (no result so far: ${why})`;
  });
  const condition = awaited.length === 0 ? 'the safekeeper reports the free space of its disk' : awaited.join(' and ');
  return {
    kind: 'Wait',
    reason: 'WaitingForWitnesses',
    ready: 'ReplicaLost',
    stalled: timedOut ? 'ReplicaUnreachable' : undefined,
    untilMs: clock.monotonicMs() + INSPECT_AGAIN_MS,
    message: `Safekeeper ${recipient} lost its replica. The replica will be restored after ${condition}.`,
  };
}
