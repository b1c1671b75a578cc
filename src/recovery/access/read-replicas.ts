import type { Clock } from '../../base/clock.ts';
import { describeError } from '../../base/failure.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { Answer, Observation, Reading } from '../../domain/observation.ts';
import { readTooEarly, statusOf } from '../../domain/replicas/replica-state.ts';

/** The safekeeper that responds at an address. */
export interface Identified {
  readonly id: SafekeeperId;
  readonly url: string;
}

/** Access to the members of one timeline. */
export interface ReplicaSource {
  readonly clock: Pick<Clock, 'monotonicMs' | 'sleep'>;
  /** Reads a replica. Throws only the signal's reason. */
  ask(id: SafekeeperId, signal: AbortSignal): Promise<Answer>;
  /**
   * Asks which safekeeper responds at the member's address. Undefined if the member has no address; `ask` then says
   * why. Throws if there is no response.
   */
  identify(id: SafekeeperId, signal: AbortSignal): Promise<Identified | undefined>;
}

/**
 * The pauses before a replica is read again while its safekeeper responds "creation is in progress". A running compute
 * tries to create a sealed timeline once a second, and each attempt causes that response for some tens of milliseconds.
 * Without another read, the safekeeper would count as unreadable, and a rescue's plan would ask a person to give that
 * safekeeper up.
 */
const CREATION_PAUSES_MS = [50, 150, 400];

/** Reads all replicas at once. */
export async function readReplicas(
  source: ReplicaSource,
  ids: readonly SafekeeperId[],
  signal: AbortSignal,
): Promise<Observation> {
  const readings = await Promise.all(ids.map((id) => readReplica(source, id, signal)));
  return await readAgain(toObservation(readings), (id) => readReplica(source, id, signal));
}

/**
 * The final read before a pull. It reads all other members first, and then the recipient. Each safekeeper's id is
 * checked too, because its address may belong to another safekeeper by now. If a member's id is reported at another
 * member's address, the responses of both members count as `Unknown`.
 */
export async function readInOrder(
  source: ReplicaSource,
  recipient: SafekeeperId,
  others: readonly SafekeeperId[],
  signal: AbortSignal,
): Promise<Observation> {
  const idsAtWrongAddress = new Map<SafekeeperId, string>();
  const read = (id: SafekeeperId) => readIdentified(source, id, idsAtWrongAddress, signal);
  const rest = await readAgain(toObservation(await Promise.all(others.map(read))), read);
  const target = await read(recipient);
  return toObservation(
    [...rest.values(), target].map((reading) => {
      const problem = idsAtWrongAddress.get(reading.id);
      return problem === undefined ? reading : { ...reading, answer: { kind: 'Unknown', problem } };
    }),
  );
}

/**
 * Reads those replicas again that seem to be hollow or to lag, perhaps only because they were read before their peers.
 * A replica's WAL is thus judged too short only against positions that were read before it.
 */
async function readAgain(observation: Observation, read: (id: SafekeeperId) => Promise<Reading>): Promise<Observation> {
  const early = readTooEarly(observation);
  if (early.length === 0) return observation;
  const reread = async (id: SafekeeperId) => ({ ...(await read(id)), firstStatus: statusOf(observation, id) });
  return toObservation([...observation.values(), ...(await Promise.all(early.map(reread)))]);
}

/**
 * Reads a replica after checking its safekeeper's id. If another safekeeper responds at the address, that safekeeper's
 * id is added to `idsAtWrongAddress`.
 */
async function readIdentified(
  source: ReplicaSource,
  id: SafekeeperId,
  idsAtWrongAddress: Map<SafekeeperId, string>,
  signal: AbortSignal,
): Promise<Reading> {
  const startedMs = source.clock.monotonicMs();
  const unread = (answer: Answer): Reading => ({ id, startedMs, finishedMs: source.clock.monotonicMs(), answer });
  try {
    const node = await source.identify(id, signal);
    if (node === undefined || node.id === id) return await readReplica(source, id, signal);
    const problem = `${node.url} responds with id ${node.id}`;
    idsAtWrongAddress.set(node.id, problem);
    return unread({ kind: 'Unknown', problem });
  } catch (error) {
    signal.throwIfAborted();
    return unread({ kind: 'Unreachable', problem: describeError(error) });
  }
}

/** Reads one replica. Throws only the signal's reason; any other problem is returned as the reading's `answer`. */
async function readReplica(source: ReplicaSource, id: SafekeeperId, signal: AbortSignal): Promise<Reading> {
  const startedMs = source.clock.monotonicMs();
  let answer = await source.ask(id, signal);
  for (const pauseMs of CREATION_PAUSES_MS) {
    if (answer.kind !== 'Unknown' || answer.isBeingCreated !== true) break;
    await source.clock.sleep(pauseMs, signal);
    answer = await source.ask(id, signal);
  }
  return { id, startedMs, finishedMs: source.clock.monotonicMs(), answer };
}

function toObservation(readings: readonly Reading[]): Observation {
  return new Map(readings.map((reading) => [reading.id, reading]));
}
