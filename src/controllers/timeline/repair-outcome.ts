import { BAD_REPLICAS_MAX } from '../../api/protection.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { blocked } from '../../domain/recovery/plan.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import { repairTarget } from '../../domain/replicas/repair.ts';
import { covers, isLasting, type RestoreFailure } from '../../domain/start/restore-failure.ts';
import { isSameTrouble } from '../../protection/disruptions/repair-plan.ts';
import { brakeOf, type ReconcileContext } from './steps.ts';

const FAILURES_MAX = 3;

/**
 * The plan of a timeline with a bad replica advises a person, because it knows nothing of pods. This says instead whether the
 * operator restarts the pod, when, and what came of the last time.
 */
// oxlint-disable-next-line complexity
export function withRepair(
  context: ReconcileContext,
  planned: Planned,
  outcome: Outcome,
  mayRestart: boolean,
): Outcome {
  const { cluster, record, clock } = context;
  if (outcome.kind === 'Retired' || ('reason' in outcome && outcome.reason === 'Rescuing')) return outcome;
  const id = outcome.kind === planned.plan.kind ? repairTarget(planned) : undefined;
  const hopeless = id === undefined ? undefined : afterLastingFailure(context, id, outcome);
  if (hopeless !== undefined) return hopeless;
  const isAutomatic =
    mayRestart && cluster.spec.protection?.injectRestore === true && cluster.spec.recovery.mode === 'Automatic';
  if (id === undefined || !isAutomatic || (outcome.kind !== 'Blocked' && outcome.kind !== 'Wait')) return outcome;
  const isSealed = outcome.reason === 'ReplicaSealed';
  // Only a person knows why a seal is not the operator's, or when to release the brake.
  if (isSealed ? outcome.kind === 'Blocked' : brakeOf(context) !== undefined) return outcome;
  const { obstacle, backoff, failure } = cluster.repairOutlooks.of(id);
  const isRepeat =
    backoff !== undefined &&
    (isSameTrouble(backoff, { timelines: [record.name.key], cause: outcome.reason }) ||
      backoff.timelines.length === BAD_REPLICAS_MAX);
  const last = isRepeat ? backoff : undefined;
  const why = obstacle ?? (last?.result === 'Unchanged' ? 'the last restart changed nothing' : undefined);
  const replica = planned.replicas.find((each) => each.id === id);
  const isBad = replica !== undefined && ['Hollow', 'Damaged', 'Corrupt'].includes(replica.state);
  const trouble = isBad
    ? `Safekeeper ${id}: ${replica.message}.`
    : `${outcome.message.split('. ', 1).join().replace(/\.$/, '')}.`;
  if (why !== undefined) {
    const refusal = `The operator does not restart its pod, because ${why}.`;
    return outcome.kind === 'Wait' && isSealed
      ? {
          ...outcome,
          stalled: 'ReplicaSealed',
          message: `${trouble} ${refusal} Run "kubectl safekeepers repair ${id}".`,
        }
      : { ...outcome, message: `${outcome.message} ${refusal}` };
  }
  const when =
    last?.until === undefined || Date.parse(last.until) <= clock.wallTimeMs()
      ? 'as soon as the other timelines allow it'
      : `again at ${last.until}, or run "kubectl safekeepers repair ${id}"`;
  const cause =
    last?.result === 'Failed' && failure !== undefined && covers(failure, [record.name.key]) ? quote(failure) : '';
  const message = `${trouble}${cause} The operator restarts its pod ${when}.`;
  // From the third failure in a row on, waiting is unlikely to help.
  if (last?.result === 'Failed' && last.restarts >= FAILURES_MAX) {
    const failed = `${message} ${last.restarts} restarts have not repaired it: see the log of its restore container.`;
    return outcome.kind === 'Wait'
      ? { ...outcome, stalled: outcome.stalled ?? 'ReplicaSealed', message: failed }
      : { ...outcome, message: failed };
  }
  return outcome.kind === 'Wait'
    ? { ...outcome, stalled: undefined, message }
    : { ...outcome, isRepairing: true, message };
}

/** Undefined unless the pod's `restore` container has failed at this timeline, and would again. */
function afterLastingFailure(
  { cluster, record }: ReconcileContext,
  id: SafekeeperId,
  outcome: Outcome,
): Outcome | undefined {
  const { failure } = cluster.repairOutlooks.of(id);
  if (failure === undefined || !isLasting(failure) || !covers(failure, [record.name.key])) return undefined;
  const message =
    `The replica of safekeeper ${id} cannot be restored.${quote(failure)} A restart alone does not help. ` +
    `Remove the cause, and run "kubectl safekeepers repair ${id}".`;
  if (outcome.kind === 'Wait' && outcome.reason === 'ReplicaSealed')
    return blocked('ReplicaSealed', message, 'RestartSafekeeper');
  return outcome.kind === 'Blocked' || outcome.kind === 'Wait' ? { ...outcome, message } : undefined;
}

function quote({ reason, message }: RestoreFailure): string {
  return ` Its restore container reports ${reason}: ${message.replace(/\.$/, '')}.`;
}
