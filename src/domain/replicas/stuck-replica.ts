import type { SafekeeperId } from '../ids.ts';
import { type Lsn, maxLsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { areMajority } from '../membership.ts';
import type { Observation } from '../observation.ts';
import type { Plan, PlanInput } from '../recovery/plan.ts';
import { type RecoveryMemory, unmovedForMs } from '../recovery/recovery-memory.ts';
import { READ_SKEW_BYTES, type Witness } from './replica-state.ts';

/**
 * The intact replicas that cannot acknowledge new commits now: they have not caught up, or the compute streams only to other members. For
 * example, a pod that has just returned gets no WAL until the compute has resolved the pod's DNS name again.
 */
export function findDetached(
  witnesses: readonly Witness[],
  observation: Observation,
  { committedBefore }: RecoveryMemory,
): SafekeeperId[] {
  if (witnesses.every(({ status }) => status.compute !== 'Streaming')) return [];
  const committed = witnesses
    .map(({ id, status }) => (observation.get(id)?.firstStatus ?? status).commitLsn)
    .reduce(maxLsn);
  const isBehind = (end: Lsn) => (committedBefore > 0n ? end < committedBefore : end + READ_SKEW_BYTES < committed);
  return witnesses.flatMap(({ id, status }) => (status.compute !== 'Streaming' || isBehind(status.flushLsn) ? id : []));
}

/**
 * Finds a replica that would keep commits from going on while another member restarts. `others` are the intact replicas that would stay up.
 * Some of them may have got no WAL for a long time, for example because the compute does not know their safekeeper. If `others` are no
 * majority without those detached replicas, returns one of the detached ones: waiting for it will not help. Otherwise returns undefined.
 */
export function findLongDetached(
  { observation, memory, policy, nowMs }: Pick<PlanInput, 'observation' | 'memory' | 'policy' | 'nowMs'>,
  others: readonly Witness[],
  { sets }: Pick<Members, 'sets'>,
): Witness | undefined {
  const detached = findDetached(others, observation, memory).filter(
    (id) => unmovedForMs(memory, id, nowMs) >= policy.unknownTimeoutMs,
  );
  const rest = others.flatMap(({ id }) => (detached.includes(id) ? [] : id));
  return areMajority(rest, sets) ? undefined : others.find(({ id }) => detached.includes(id));
}

/**
 * The plan for a *stuck* replica, one that accepts no WAL although a compute streams. After a full disk, for example, a
 * safekeeper goes on responding, but writes nothing until it is restarted. The timeline then has one working replica fewer than
 * it seems to have.
 */
export function planStuck(
  { memory, policy, nowMs }: Pick<PlanInput, 'memory' | 'policy' | 'nowMs'>,
  replicas: readonly Witness[],
  { former = [] }: Pick<Members, 'former'>,
): Plan | undefined {
  // A lag means nothing without a compute, because only a compute brings a replica up to date.
  if (!replicas.some(({ status }) => status.compute === 'Streaming')) return undefined;
  const stuck = replicas.flatMap(({ id, status }) => {
    // After `spec.replace`, a replica without a compute is not stuck: the compute may still have the old list of
    // safekeepers, without the successor.
    if (former.length > 0 && status.compute === 'None') return [];
    const sinceMs = memory.positions.get(id)?.stuckSinceMs;
    return sinceMs === undefined ? [] : [{ id, sinceMs, compute: status.compute }];
  });
  const [first] = stuck.sort((a, b) => a.sinceMs - b.sinceMs);
  if (first === undefined) return undefined;
  // Wait before reporting the replica as stuck: a safekeeper that was away gets its WAL within seconds of its return.
  const untilMs = first.sinceMs + policy.unknownTimeoutMs;
  if (nowMs < untilMs) return { kind: 'Settled', untilMs };
  return {
    kind: 'Blocked',
    reason: 'ReplicaStuck',
    stuck: first.id,
    proposal: undefined,
    message: `Safekeeper ${first.id} responds, but has accepted no WAL for ${Math.floor((nowMs - first.sinceMs) / 1_000)} s, while the others have committed more.`,
    cause: { kind: 'Stuck', id: first.id, hasCompute: first.compute !== 'None' },
    restart: { id: first.id, needsRestore: false },
  };
}
