import type { Outcome } from '../../domain/conditions/conditions.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import type { Plan } from '../../domain/recovery/plan.ts';
import { isWitness, type Replica } from '../../domain/replicas/replica-state.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';

/**
 * If the timeline waits for a single unreachable member, and that member is being restarted on purpose, returns an outcome that reports a
 * planned restart instead of an incident. Otherwise returns `wait` unchanged.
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
    ? { ...wait, isPlanned: true, message: `safekeeper ${lacking.id} is down for a planned restart.` }
    : wait;
}
