import type { Clock } from '../base/clock.ts';
import { isCatchingUp, isFarBehind, lagOf } from '../domain/recovery/catch-up.ts';
import { isConnected, isElectionUnderWay, isSettled } from '../domain/recovery/fence.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { Observation, ReplicaStatus } from '../domain/observation.ts';
import type { RecoveryIntent } from '../domain/recovery/recovery-intent.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';
import { readReplicas, type ReplicaSource } from './access/read-replicas.ts';

/** Access to the members of the timeline whose terms a fence raises. */
export interface FenceTarget {
  readonly timeline: TenantTimelineId;
  readonly source: ReplicaSource & { readonly clock: Pick<Clock, 'monotonicMs' | 'sleep'> };
  readonly clientOf: (id: SafekeeperId) => Pick<SafekeeperClient, 'termBump' | 'checkpoint'> | undefined;
}

/**
 * The result of an attempt to raise a fence. `Election` means that no term was raised, because a compute is being
 * elected.
 */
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
 * Waits for a lagging witness to catch up, for at most 15 seconds, because a fence during the lag would stall commits.
 * Returns the last read of the members. Throws only the signal's reason.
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
 * Raises the terms of the members in `raised` to the fence's term, in parallel. Members that already have that term are
 * left alone, so a repeated call interrupts no compute. A copy is made from the donor's disk, so the donor has to
 * persist its state. A new term makes it do that; if it already has the term, it is asked for a checkpoint.
 *
 * `reads` must have been taken just now. Failed requests are ignored here, because `confirmIntent` checks later whether
 * enough members were raised. Throws only the signal's reason.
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
  // Look for an election only on the witnesses, as the plan does. The plan stops waiting for an election after a
  // timeout, but this check has none. So an election that only this check could see would hold the fence back for ever.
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

/**
 * Waits for the election that the fence causes, because that election would break a running copy. The wait takes at
 * most 10 seconds, and is skipped if no compute was connected.
 */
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
