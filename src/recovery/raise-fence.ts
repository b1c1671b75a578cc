import type { Clock } from '../base/clock.ts';
import { isCatchingUp, isFarBehind, lagOf } from '../domain/recovery/catch-up.ts';
import { isConnected, isElectionUnderWay, isSettled } from '../domain/recovery/fence.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { Observation, ReplicaStatus } from '../domain/observation.ts';
import type { RecoveryIntent } from '../domain/recovery/recovery-intent.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';
import { readReplicas, type ReplicaSource } from './access/read-replicas.ts';

/** A member whose term is raised. */
export interface FenceTarget {
  readonly timeline: TenantTimelineId;
  readonly source: ReplicaSource & { readonly clock: Pick<Clock, 'monotonicMs' | 'sleep'> };
  readonly clientOf: (id: SafekeeperId) => Pick<SafekeeperClient, 'termBump' | 'checkpoint'> | undefined;
}

/** `Election`: no term was raised, because a compute is being elected. */
export type RaisedFence =
  | {
      readonly kind: 'Raised';
      readonly atMs: number;
      readonly wasConnected: boolean;
      /** Whether a connected compute must be elected again. */
      readonly interrupts: boolean;
    }
  | { readonly kind: 'Election' };

type Raising = Pick<RecoveryIntent, 'fence' | 'raised' | 'duringElection'> &
  Partial<Pick<RecoveryIntent, 'donor' | 'witnesses'>>;

const READ_INTERVAL_MS = 100;

/**
 * Reads the members until a fence would not leave commits waiting for a lagging witness, for 15 seconds at most. Returns
 * the last read. Throws only the signal's reason.
 */
export async function letCatchUp(
  intent: Pick<RecoveryIntent, 'fence' | 'raised' | 'witnesses' | 'members'>,
  { source }: Pick<FenceTarget, 'source'>,
  signal: AbortSignal,
): Promise<Observation> {
  let reads = await readReplicas(source, intent.raised, signal);
  const first = lagOf(intent, reads);
  if (first === undefined || !isFarBehind(first)) return reads;
  const sinceMs = source.clock.monotonicMs();
  for (let previous = first; ;) {
    await source.clock.sleep(READ_INTERVAL_MS, signal);
    reads = await readReplicas(source, intent.raised, signal);
    const now = lagOf(intent, reads);
    if (now === undefined || !isCatchingUp({ first, previous, now }, source.clock.monotonicMs() - sinceMs))
      return reads;
    previous = now;
  }
}

/**
 * Raises all members at once to the fence's term. Members that have it are left alone, so repeating this interrupts
 * nobody. A donor persists its state with a new term, or on request, because a copy is made from its disk.
 * `reads` must have been taken just now. `confirmIntent` decides whether enough were raised. Throws only the signal's reason.
 */
export async function raiseFence(
  { fence, raised, duringElection, donor, witnesses = raised }: Raising,
  reads: Observation,
  { timeline, source, clientOf }: FenceTarget,
  signal: AbortSignal,
): Promise<RaisedFence> {
  const before = answeredOf(reads);
  const isRaised = (id: SafekeeperId) => before.some((each) => each.id === id && each.status.term >= fence.term);
  const lower = raised.filter((id) => !isRaised(id));
  // Look for an election on the same replicas as the plan did. Only the plan's wait has a deadline, so an election that the plan cannot see
  // would hold the fence back for ever.
  const watched = before.filter(({ id }) => witnesses.includes(id));
  if (lower.length > 0 && !duringElection && isElectionUnderWay(watched)) return { kind: 'Election' };
  const raise = async (id: SafekeeperId) => await clientOf(id)?.termBump(timeline, fence.term, signal);
  const persist = async (id: SafekeeperId) => await clientOf(id)?.checkpoint(timeline, signal);
  const persisting = donor !== undefined && isRaised(donor) ? [persist(donor)] : [];
  await Promise.allSettled([...lower.map(raise), ...persisting]);
  signal.throwIfAborted();
  const wasConnected = before.some(isConnected);
  return {
    kind: 'Raised',
    atMs: source.clock.monotonicMs(),
    wasConnected,
    interrupts: wasConnected && lower.length > 0,
  };
}

/** Resolves when a copy may begin, after at most 10 seconds. Idle timelines are not read. */
export async function letSettle(
  intent: Pick<RecoveryIntent, 'fence' | 'raised' | 'members'>,
  { atMs, wasConnected, interrupts }: Extract<RaisedFence, { kind: 'Raised' }>,
  { source }: Pick<FenceTarget, 'source'>,
  signal: AbortSignal,
): Promise<void> {
  if (!wasConnected) return;
  for (;;) {
    const now = answeredOf(await readReplicas(source, intent.raised, signal));
    if (isSettled(now, intent, { sinceMs: source.clock.monotonicMs() - atMs, interrupts })) return;
    await source.clock.sleep(READ_INTERVAL_MS, signal);
  }
}

interface Answered {
  readonly id: SafekeeperId;
  readonly status: ReplicaStatus;
}

function answeredOf(observation: Observation): Answered[] {
  return [...observation.values()].flatMap(({ id, answer }) =>
    answer.kind === 'Status' ? [{ id, status: answer.status }] : [],
  );
}
