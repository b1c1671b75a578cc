import { BAD_REPLICAS_MAX, type RepairBackoff } from '../../api/protection.ts';
import { sentence } from '../../base/text.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { RepairCause } from '../../domain/next-steps/timeline-steps.ts';
import { blocked } from '../../domain/recovery/plan.ts';
import { witnessesOf } from '../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import { interruptsCompute, repairTarget } from '../../domain/replicas/repair.ts';
import { findLongDetached } from '../../domain/replicas/stuck-replica.ts';
import { covers, wouldFailAgain, type RestoreFailure } from '../../domain/start/restore-failure.ts';
import { isSameTrouble } from '../../protection/disruptions/repair-plan.ts';
import { brakeOf, type Observed, type ReconcileContext } from './steps.ts';

/** After this many failed restarts in a row, waiting is unlikely to help. */
const FAILURES_MAX = 3;

type Trouble = Extract<Outcome, { kind: 'Wait' | 'Blocked' }>;

/**
 * Whether the repair would interrupt a connected compute, although the cluster or the timeline forbids that with `fencing: Never`. The
 * operator must not request such a repair. It cannot leave the refusal to `restore`, which sees only the cluster's setting.
 */
export function isRepairForbidden({ settings, cluster }: ReconcileContext, planned: Planned): boolean {
  return [settings.fencing, cluster.spec.recovery.fencing].includes('Never') && interruptsCompute(planned);
}

/**
 * Whether it is useless to wait for a restart of the pod. A restart normally replaces a seal (the placeholder for a replica that `restore`
 * could not copy) with a real copy. Waiting is useless in two cases:
 * - Nobody may restart the pod.
 * - The last restart has left the seal in place, and the operator will not restart the pod again soon.
 */
export function isRestartInVain(context: ReconcileContext, id: SafekeeperId): boolean {
  const { cluster, record, timeline, settings, clock } = context;
  const { failure, obstacles, refusals } = cluster.repairOutlooks.of(id);
  const restartsPod =
    cluster.sealOf(id, timeline) === 'Managed' && settings.mode === 'Automatic' && obstacles.length === 0;
  if (!cluster.repairOutlooks.isManaged(id) && refusals.length > 0) return true;
  if (failure?.wasSealed !== true || wouldFailAgain(failure) || !covers(failure, [record.name.key])) return false;
  return (
    !restartsPod || Date.parse(lastRepair(context, id, { reason: 'ReplicaSealed' })?.until ?? '') > clock.wallTimeMs()
  );
}

/**
 * Explains why a bad replica has not been replaced yet. The recovery plan cannot explain that, because the plan knows nothing of pods. The
 * returned outcome says whether and when the operator will restart the pod, and how the last restart ended. Advice for a person is added
 * later.
 */
export function judgeRepair(context: Observed, planned: Planned, outcome: Outcome, mayRestart: boolean): Outcome {
  if (outcome.kind !== 'Blocked' && outcome.kind !== 'Wait') return outcome;
  if (outcome.kind !== planned.plan.kind || outcome.reason === 'Rescuing') return outcome;
  const target = repairTarget(planned);
  const id = target ?? outcome.restart?.id;
  if (id === undefined) return outcome;
  const { failure } = context.cluster.repairOutlooks.of(id);
  if (failure !== undefined && wouldFailAgain(failure) && covers(failure, [context.record.name.key]))
    return cannotRestore(id, outcome, failure);
  if (isRepairForbidden(context, planned))
    return needsPerson(outcome, 'The replica is not replaced while a compute is connected, because fencing is Never.', {
      kind: 'FenceForbidden',
      id,
    });
  if (target !== undefined && mayRestart && isAutomatic(context, outcome))
    return heldByMember(context, planned, id, outcome) ?? byOperator(context, id, outcome);
  const isDue = outcome.kind === 'Blocked' || outcome.stalled !== undefined;
  return isDue ? { ...outcome, repairCause: { kind: 'LeftToPerson', id } } : outcome;
}

function cannotRestore(id: SafekeeperId, outcome: Trouble, failure: RestoreFailure): Outcome {
  const message = `The replica of safekeeper ${id} cannot be restored.${quote(failure)} A restart alone does not help.`;
  const isSealed = outcome.kind === 'Wait' && outcome.reason === 'ReplicaSealed';
  const told = isSealed ? blocked('ReplicaSealed', message, 'RestartSafekeeper', outcome.cause) : outcome;
  return { ...told, message, repairCause: { kind: 'RestoreFails', id } };
}

/**
 * Whether the operator itself restarts the pod for a repair. That requires `injectRestore` and the mode `Automatic`. In addition:
 * - For a sealed replica, the operator must manage the pod.
 * - For any other fault, the storm brake must be off.
 */
function isAutomatic(context: ReconcileContext, { kind, reason }: Trouble): boolean {
  const { protection, recovery } = context.cluster.spec;
  if (protection?.injectRestore !== true || recovery.mode !== 'Automatic') return false;
  return reason === 'ReplicaSealed' ? kind === 'Wait' : brakeOf(context) === undefined;
}

/**
 * Returns a problem to report if commits would stop when the pod of the bad replica (`id`) restarts. Say that safekeeper 1 has the bad
 * replica, and the compute streams only to safekeepers 1 and 2. Restarting safekeeper 1 would leave the compute without a majority.
 * Otherwise returns undefined.
 */
function heldByMember(
  context: Observed,
  { members, replicas }: Planned,
  id: SafekeeperId,
  outcome: Trouble,
): Outcome | undefined {
  const { observation, tracking, settings, clock } = context;
  if (members === undefined || replicas.find((each) => each.id === id)?.status?.compute !== 'Streaming')
    return undefined;
  const input = { observation, memory: tracking.memory, policy: settings, nowMs: clock.monotonicMs() };
  const member = findLongDetached(
    input,
    witnessesOf(replicas).filter((each) => each.id !== id),
    members,
  );
  if (member === undefined) return undefined;
  const why = `The operator does not restart the pod of safekeeper ${id}, because commits would stop: of the other members, safekeeper ${member.id} gets no WAL from the compute.`;
  return needsPerson(outcome, why, {
    kind: 'MemberGetsNoWal',
    id,
    member: member.id,
    hasCompute: member.status.compute !== 'None',
  });
}

function byOperator(context: ReconcileContext, id: SafekeeperId, outcome: Trouble): Outcome {
  const { obstacles, failure } = context.cluster.repairOutlooks.of(id);
  const [obstacle] = obstacles;
  if (obstacle !== undefined) {
    const why = `The operator does not restart the pod of safekeeper ${id}, because ${obstacle.message}.`;
    return needsPerson(outcome, why, { kind: 'RestartBlocked', id, obstacle });
  }
  const last = lastRepair(context, id, outcome);
  if (last?.result === 'Unchanged') {
    const why = `The operator does not restart the pod of safekeeper ${id}, because the last restart changed nothing.`;
    return needsPerson(outcome, why, { kind: 'RestartChangedNothing', id });
  }
  const isPaused = last?.until !== undefined && Date.parse(last.until) > context.clock.wallTimeMs();
  const when = `The operator restarts the pod of safekeeper ${id} ${isPaused ? `again at ${last.until}` : 'as soon as that is safe for the other timelines'}.`;
  const hasFailed = last?.result === 'Failed';
  const cause = hasFailed && failure !== undefined && covers(failure, [context.record.name.key]) ? quote(failure) : '';
  const message = `${sentence(outcome.message)}${cause} ${when}`;
  if (hasFailed && last.restarts >= FAILURES_MAX) {
    const why = `${last.restarts} restarts have not repaired the replica.`;
    return needsPerson({ ...outcome, message }, why, { kind: 'RestartsKeepFailing', id });
  }
  const repairCause = { kind: isPaused ? 'RestartPaused' : 'RestartDue', id } as const;
  return outcome.kind === 'Wait'
    ? { ...outcome, stalled: undefined, message, repairCause }
    : { ...outcome, isRepairing: true, message, repairCause };
}

/** The last repair of this safekeeper. Undefined if the repair is known to have been for other timelines, or for a different fault. */
function lastRepair(
  { cluster, record }: ReconcileContext,
  id: SafekeeperId,
  { reason }: Pick<Trouble, 'reason'>,
): RepairBackoff | undefined {
  const { backoff } = cluster.repairOutlooks.of(id);
  if (backoff === undefined || backoff.timelines.length === BAD_REPLICAS_MAX) return backoff;
  return isSameTrouble(backoff, { timelines: [record.name.key], cause: reason }) ? backoff : undefined;
}

function needsPerson(outcome: Trouble, why: string, repairCause: RepairCause): Outcome {
  const told = { ...outcome, message: `${sentence(outcome.message)} ${why}`, repairCause };
  return told.kind === 'Wait' && told.reason === 'ReplicaSealed' ? { ...told, stalled: 'ReplicaSealed' } : told;
}

function quote({ reason, message }: RestoreFailure): string {
  return ` The pod's restore container reports ${reason}: ${sentence(message)}`;
}
