import type { Clock } from '../../base/clock.ts';
import { describeError } from '../../base/failure.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import { type Answer, hasAnswered, type Observation } from '../../domain/observation.ts';
import type { MemberFacts, Positions } from '../../domain/replicas/timeline-facts.ts';
import { readInOrder, readReplicas, type ReplicaSource } from '../../recovery/access/read-replicas.ts';
import { askReplica, identify } from '../../recovery/access/safekeeper-access.ts';
import type { SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import { type Inventory, timeoutOf } from '../access/inventory/inventory.ts';

/** What is needed to read a timeline's replicas: the cluster's safekeepers, and what the operator remembers about the timeline. */
export interface Observer {
  readonly cluster: {
    readonly safekeepers: ReadonlyMap<SafekeeperId, SafekeeperHandle>;
    readonly inventory: Inventory;
    readonly pods: readonly unknown[];
  };
  readonly record: { readonly memberFacts: MemberFacts; readonly positions: Positions };
  readonly timeline: TenantTimelineId;
  readonly clock: Clock;
}

/**
 * Reads all replicas at once. Safekeepers that timed out in the last scan are skipped, because waiting for them would block all workers
 * that run reconciles. When a scan finds such a safekeeper reachable again, the scan requests a reconcile of that safekeeper's timelines.
 */
export async function readAll(
  observer: Observer,
  ids: readonly SafekeeperId[],
  signal: AbortSignal,
): Promise<Observation> {
  const readUnlessUnreachable = async (id: SafekeeperId, signal: AbortSignal): Promise<Answer> => {
    const timeout = timeoutOf(observer.cluster.inventory, id);
    if (timeout !== undefined) return { kind: 'Unreachable', problem: timeout };
    const answer = await ask(observer, id, signal);
    const problem = hasAnswered(answer) ? await identityProblem(observer, id, signal) : undefined;
    return problem === undefined ? answer : { kind: 'Unknown', problem };
  };
  return await readReplicas({ ...sourceOf(observer), ask: readUnlessUnreachable }, ids, signal);
}

/**
 * Checks that the address still belongs to this safekeeper. Another safekeeper's pod may have got the address since the last scan. Without
 * this check, that pod's WAL positions would be stored for the wrong safekeeper.
 */
async function identityProblem(
  { cluster }: Observer,
  id: SafekeeperId,
  signal: AbortSignal,
): Promise<string | undefined> {
  const safekeeper = cluster.safekeepers.get(id);
  if (safekeeper === undefined || cluster.pods.length === 0) return undefined;
  try {
    const node = await safekeeper.identity.get(signal);
    return node.id === id ? undefined : `${safekeeper.url} responds with id ${node.id}`;
  } catch (error) {
    signal.throwIfAborted();
    return describeError(error);
  }
}

/** Reads the replicas on the safekeepers in `others`, and then the replica on safekeeper `last`. Each safekeeper's id is verified. */
export async function readLast(
  observer: Observer,
  last: SafekeeperId,
  others: readonly SafekeeperId[],
  signal: AbortSignal,
): Promise<Observation> {
  return await readInOrder(sourceOf(observer), last, others, signal);
}

/** Returns the functions that ask a safekeeper for its replica of this timeline, and for its own id. */
export function sourceOf(observer: Observer): ReplicaSource & { readonly clock: Clock } {
  return {
    clock: observer.clock,
    ask: (id, signal) => ask(observer, id, signal),
    identify: (id, signal) => identify(observer.cluster.safekeepers.get(id), signal),
  };
}

async function ask({ cluster, timeline }: Observer, id: SafekeeperId, signal: AbortSignal): Promise<Answer> {
  const safekeeper = cluster.safekeepers.get(id);
  if (safekeeper === undefined)
    return { kind: 'Unreachable', problem: 'it is not among the safekeepers of the cluster' };
  const state = cluster.inventory.views.get(id)?.state;
  if (state?.kind === 'IdConflict') return { kind: 'Unknown', problem: state.problem };
  return await askReplica(safekeeper, timeline, signal);
}
