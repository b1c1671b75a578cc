import type { Outcome } from '../../domain/conditions/conditions.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import type { Plan } from '../../domain/recovery/plan.ts';
import { isWitness, type Replica } from '../../domain/replicas/replica-state.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';

/**
 * Reports the wait as a planned restart, instead of an incident, if the timeline's only missing member is being
 * restarted on purpose.
 */
export function unlessPlanned(
  { podWatch }: ClusterRuntime,
  wait: Extract<Plan, { kind: 'Wait' }>,
  replicas: readonly Replica[],
): Outcome {
  const [lacking, another] = replicas.filter((replica) => !isWitness(replica));
  const isRoutine =
    wait.reason === 'WaitingForWitnesses' && wait.ready === 'ReplicaUnreachable' && wait.stalled === undefined;
  if (!isRoutine || lacking === undefined || another !== undefined || replicas.length < USUAL_MEMBER_COUNT) return wait;
  return lacking.id === podWatch.restarts.away
    ? { ...wait, isPlanned: true, message: `safekeeper ${lacking.id} is away, as planned.` }
    : wait;
}
