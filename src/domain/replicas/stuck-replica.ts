import type { Members } from '../members/members.ts';
import type { Plan, PlanInput } from '../recovery/plan.ts';
import type { Witness } from './replica-state.ts';

/**
 * A replica that takes no WAL although a compute streams: after a full disk, for example, a safekeeper goes on
 * responding, but writes nothing until it is restarted. Its timeline has one replica less than it seems.
 */
export function planStuck(
  { memory, policy, nowMs }: Pick<PlanInput, 'memory' | 'policy' | 'nowMs'>,
  replicas: readonly Witness[],
  { former = [] }: Pick<Members, 'former'>,
): Plan | undefined {
  // Without a compute nobody brings a lagging replica up to date.
  if (!replicas.some(({ status }) => status.compute === 'Streaming')) return undefined;
  const stuck = replicas.flatMap(({ id, status }) => {
    // A compute that still has the old list of safekeepers does not know a successor.
    if (former.length > 0 && status.compute === 'None') return [];
    const sinceMs = memory.positions.get(id)?.stuckSinceMs;
    return sinceMs === undefined ? [] : [{ id, sinceMs, compute: status.compute }];
  });
  const [first] = stuck.sort((a, b) => a.sinceMs - b.sinceMs);
  if (first === undefined) return undefined;
  // A safekeeper that was away gets its WAL within seconds of its return.
  const untilMs = first.sinceMs + policy.unknownTimeoutMs;
  if (nowMs < untilMs) return { kind: 'Settled', untilMs };
  const list = first.compute === 'None' ? '. If no compute connects then, check that neon.safekeepers names it' : '';
  return {
    kind: 'Blocked',
    reason: 'ReplicaStuck',
    stuck: first.id,
    proposal: undefined,
    message: `Safekeeper ${first.id} responds, but has accepted no WAL for ${Math.floor((nowMs - first.sinceMs) / 1_000)} s, while the others have committed more. Check its log and its disk, and restart it${list}.`,
  };
}
