import { startDeadline } from '../../base/deadline.ts';
import { describeError } from '../../base/failure.ts';
import { withTombstones } from '../../domain/members/deletion.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { MemberSources } from '../../domain/members/members.ts';
import type { Observation, Reading, RecordedReplica } from '../../domain/observation.ts';
import type { Recheck } from '../../domain/recovery/recovery-confirm.ts';
import { isUnwritten } from '../../domain/recovery/recovery-intent.ts';
import type { RecoveryMemory } from '../../domain/recovery/recovery-memory.ts';
import { statusOf } from '../../domain/replicas/replica-state.ts';
import type { Comparison } from '../../recovery/compare-wal.ts';
import type { KnownDisks } from '../../recovery/known-disks.ts';
import type { RecoveryEngine } from '../../recovery/engine.ts';
import { PULL_TIMEOUT_MS, type Slot, type Turn, TURN_TIMEOUT_MS } from './admission/admission.ts';
import type { SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import { conclude, type Confirmed, type Copied, discarded, type RecoveryResult } from './conclude.ts';
import {
  compareWitnesses,
  type Failed,
  refuseCopy,
  refuseDonor,
  residentMembers,
  suspectSegment,
} from './copy-check.ts';
import { createUnwritten, pull, type PullOrder } from './pull.ts';
import { type Observer, readLast } from './replica-reads.ts';
import type { Baseline } from '../../domain/history/baseline.ts';

/** Input of one recovery, fixed when it starts. */
export interface RecoveryOrder extends Observer, PullOrder {
  readonly engine: RecoveryEngine;
  readonly tracking: { readonly memory: RecoveryMemory; readonly disks: KnownDisks };
  /** The replicas' statuses from which the recovery was planned. */
  readonly observation: Observation;
  readonly baseline: Baseline | undefined;
  readonly recorded: ReadonlyMap<SafekeeperId, RecordedReplica>;
  readonly sources: MemberSources;
  /** Why the current objects on the API server no longer allow this recovery; undefined when they do. */
  readonly objection: (signal: AbortSignal) => Promise<string | undefined>;
  /** Whether this process is still certain to be the only leader, judged by its own clock and the last renewal of its Lease. */
  readonly isLeading: () => boolean;
  readonly takeTurn: Slot['takeTurn'];
  /** Called when the fence forces a connected compute to hold a new election. */
  readonly onElection: () => void;
}

export type RecoveryPhase = 'Pulling' | 'Verifying';

/** Receives the progress of a recovery. */
export interface RecoveryProgress {
  phase: RecoveryPhase;
  /** The safekeeper that sends the copy. It is chosen right before the pull, and may differ from the one in the plan. */
  chosenDonor: SafekeeperId | undefined;
  /** Bytes that have arrived at the recipient, if it reports them. */
  bytesDone: number | undefined;
}

/**
 * A recovery checks on the API server that the SafekeeperTimeline and the SafekeeperCluster still allow it. If they do, the recovery does
 * not repeat the check for this long.
 */
const CURRENT_MS = 1_000;
/** The recipient's replica is read again right before the pull if its last read is older than this. */
const RECIPIENT_AGE_MAX_MS = 20;
/** One attempt of a recovery makes at most this many pulls. A pull is repeated if the donor's term changes during the pull. */
const COPIES_MAX = 3;

const OVERTAKEN = {
  kind: 'Overtaken',
  message: 'the recovery has waited too long for other copies to finish',
} as const;
const ELECTION = { kind: 'Overtaken', message: 'a compute is being elected' } as const;

const NOT_LEADING = discarded('this process is no longer the leader');

type Discarded = ReturnType<typeof discarded>;
type ComparedOrder = RecoveryOrder & { readonly comparisons: readonly Comparison[] };
type NotCopied = Discarded | Failed | typeof OVERTAKEN | typeof ELECTION;

/**
 * Carries out one planned recovery: compares the witnesses, raises the fence, waits for the compute's election, reads all replicas again,
 * pulls, and verifies the copy. Only the last read and the pull wait in a queue, because the concurrency limits apply to pulls. A recovery
 * is safe to repeat: after a crash the next reconcile plans again, and the fence is still valid. Throws only the signal's reason.
 */
export async function recover(
  order: RecoveryOrder,
  progress: RecoveryProgress,
  signal: AbortSignal,
): Promise<RecoveryResult> {
  const objection = cachedPermission(order.objection, order.clock);
  try {
    const { intent, observation, tracking } = order;
    const witnesses = await residentMembers(
      order,
      intent.witnesses,
      observation,
      tracking.disks.valid(observation),
      signal,
    );
    const comparisons = await compareWitnesses(order, witnesses, signal);
    const donor = [intent.donor, ...intent.witnesses].find((id) => suspectSegment(comparisons, id) === undefined);
    const compared = { ...order, objection, comparisons, intent: { ...intent, donor: donor ?? intent.donor } };
    const refusal = refuseDonor(compared, compared.intent.donor);
    if (refusal !== undefined) return refusal;
    for (let copies = 1; ; copies++) {
      const copied = await copy(compared, progress, signal);
      if (copied.kind !== 'Copied') return copied;
      if (copies < COPIES_MAX && (await hasDonorTermChanged(order, copied, signal))) continue;
      const result = await conclude(order, copied, () => (progress.phase = 'Verifying'), signal);
      return result.kind === 'Recovered'
        ? ((await refuseCopy(compared, copied, result.reads, signal)) ?? result)
        : result;
    }
  } catch (error) {
    signal.throwIfAborted();
    return { kind: 'Failed', reason: 'RecoveryFailed', message: describeError(error) };
  }
}

async function copy(
  order: ComparedOrder,
  progress: RecoveryProgress,
  signal: AbortSignal,
): Promise<Copied | NotCopied> {
  const { intent, engine, tracking } = order;
  const lostSinceMs = tracking.memory.since.get(intent.recipient)?.sinceMs;
  const why = await order.objection(signal);
  if (why !== undefined) return { ...discarded(why), isByApiServer: true };
  const raised = await engine.fence(intent, signal);
  if (raised.kind === 'Election') return ELECTION;
  if (raised.interrupts) order.onElection();

  using turn = await withTimeout(TURN_TIMEOUT_MS, order.takeTurn, signal);
  if (turn === undefined) return OVERTAKEN;
  return await confirmAndPull(order, { turn, lostSinceMs, raisedAtMs: raised.atMs }, progress, signal);
}

/**
 * Whether the pull broke off because the donor's term changed. That happens, for example, if the compute is slow to hold its election after
 * the fence. Such a pull merely began too early, and does not count as a failure.
 */
async function hasDonorTermChanged(
  order: RecoveryOrder,
  { pulled, confirmed }: Copied,
  signal: AbortSignal,
): Promise<boolean> {
  if (pulled.kind !== 'DonorStreamBroke') return false;
  const { id, status } = confirmed.donor;
  const now = statusOf(await readLast(order, id, [], signal), id);
  return now !== undefined && now.term !== status.term;
}

/**
 * Wraps the function that asks the API server whether the recovery is still allowed. The wrapper remembers a "yes" for `CURRENT_MS`. This
 * usually saves a request right before the pull, when waiting for the API server would hold up the queued recoveries.
 */
function cachedPermission(
  objection: RecoveryOrder['objection'],
  clock: RecoveryOrder['clock'],
): RecoveryOrder['objection'] {
  let allowedSinceMs = Number.NEGATIVE_INFINITY;
  return async (signal) => {
    const nowMs = clock.monotonicMs();
    if (nowMs - allowedSinceMs <= CURRENT_MS) return undefined;
    const answer = await objection(signal).catch(describeError);
    signal.throwIfAborted();
    if (answer === undefined) allowedSinceMs = nowMs;
    return answer;
  };
}

/** The result of `wait`, or undefined if it takes longer than `timeoutMs`. */
async function withTimeout<Value>(
  timeoutMs: number,
  wait: (signal: AbortSignal) => Promise<Value>,
  signal: AbortSignal,
): Promise<Value | undefined> {
  using deadline = startDeadline(timeoutMs, 'waiting for a free copy slot', signal);
  try {
    return await wait(deadline.signal);
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}

interface Ready {
  readonly turn: Turn;
  /**
   * Since when the recipient's replica has been lost, as noted before the fence. The operator resets this time whenever the replica's state
   * changes. So if the time is different right before the pull, the recovery is discarded.
   */
  readonly lostSinceMs: number | undefined;
  readonly raisedAtMs: number;
}

/** Reads the replicas one last time, confirms the plan, and pulls at once. Nothing slow may come between that read and the pull. */
async function confirmAndPull(
  order: ComparedOrder,
  ready: Ready,
  progress: RecoveryProgress,
  signal: AbortSignal,
): Promise<Copied | NotCopied> {
  const { intent, cluster, clock } = order;
  const recipient = cluster.safekeepers.get(intent.recipient);
  if (recipient === undefined) return discarded(`safekeeper ${intent.recipient} left the cluster`);
  // Ask the API server before reading the replicas. The API server may be slow, and nothing slow may come between reading the replicas and
  // the pull.
  const why = await order.objection(signal);
  if (why !== undefined) return { ...discarded(why), isByApiServer: true };
  const { all, former } = intent.members;
  const reads = await askFormer(order, former ?? [], ready.raisedAtMs, signal);
  const others = all.filter((id) => id !== intent.recipient);
  let finalRead = await takeFinalRead(order, recipient, others, { reads }, signal);
  let confirmed = confirm(order, ready, finalRead);
  if (confirmed.kind === 'Discarded') return confirmed;
  const { id } = confirmed.donor;
  const refusal = refuseDonor(order, id);
  if (refusal !== undefined) return refusal;
  const donor = cluster.safekeepers.get(id);
  if (donor === undefined) return discarded(`safekeeper ${id} left the cluster`);
  progress.chosenDonor = id;
  using pulling = await withTimeout(PULL_TIMEOUT_MS, (signal) => ready.turn.startPull(id, signal), signal);
  if (pulling === undefined) return OVERTAKEN;
  if (clock.monotonicMs() - finalRead.atMs > RECIPIENT_AGE_MAX_MS) {
    finalRead = await takeFinalRead(order, recipient, [], finalRead, signal);
    confirmed = confirm(order, ready, finalRead);
    if (confirmed.kind === 'Discarded') return confirmed;
  }
  // As the last step before the pull, check that this process is still the leader. If the process was frozen after it read the replicas,
  // another operator may have become the leader and restored the replica meanwhile.
  if (!order.isLeading()) return NOT_LEADING;
  const listener = { onBytes: (bytes: number) => (progress.bytesDone = bytes), onPulled: () => pulling.succeed() };
  const sent = await pull(order, recipient, donor, listener, signal);
  const hasNoFile = sent.kind === 'DonorStreamBroke' && isUnwritten(confirmed.donor.status);
  const pulled =
    (hasNoFile ? await createUnwritten(order, recipient, donor, confirmed.floor, signal) : undefined) ?? sent;
  return { kind: 'Copied', reads: finalRead.reads, confirmed, pulled };
}

interface FinalRead extends Pick<Recheck, 'reads' | 'process'> {
  readonly atMs: number;
}

/**
 * The last read before a pull. It reads, in this order: the replicas in `others`, the recipient's replica, and the start time of the
 * recipient's process. For safekeepers that are not read again, the result keeps the responses from `before`.
 */
async function takeFinalRead(
  order: RecoveryOrder,
  recipient: SafekeeperHandle,
  others: readonly SafekeeperId[],
  before: Pick<FinalRead, 'reads'>,
  signal: AbortSignal,
): Promise<FinalRead> {
  const reads = await readLast(order, recipient.id, others, signal);
  const process = await recipient.process.getNew(signal);
  return { reads: new Map([...before.reads, ...reads]), process, atMs: order.clock.monotonicMs() };
}

/**
 * Checks whether the timeline's former members, which were replaced by other safekeepers, are still running. Concurrent recoveries share
 * one request to each former member, because its machine may be gone, and every request then lasts until its timeout.
 */
async function askFormer(
  { cluster, clock }: RecoveryOrder,
  former: readonly SafekeeperId[],
  raisedAtMs: number,
  signal: AbortSignal,
): Promise<Observation> {
  const ask = async (id: SafekeeperId): Promise<Reading> => {
    const presence = cluster.safekeepers.get(id)?.presence;
    if (presence === undefined) {
      const atMs = clock.monotonicMs();
      const problem = 'it is not among the safekeepers of the cluster';
      return { id, startedMs: atMs, finishedMs: atMs, answer: { kind: 'Unreachable', problem } };
    }
    const shared = await presence.get(signal);
    return { id, ...(shared.startedMs >= raisedAtMs ? shared : await presence.getNew(signal)) };
  };
  const readings = await Promise.all(former.map(ask));
  return new Map(readings.map((reading) => [reading.id, reading]));
}

function confirm(
  order: RecoveryOrder,
  { lostSinceMs, raisedAtMs }: Ready,
  finalRead: FinalRead,
): Confirmed | Discarded {
  const { intent, tracking } = order;
  if (tracking.memory.since.get(intent.recipient)?.sinceMs !== lostSinceMs) {
    return discarded(
      `after the recovery was planned, safekeeper ${intent.recipient} either failed to respond or reported a different state of its replica`,
    );
  }
  const confirmation = order.engine.confirm(intent, {
    ...order,
    ...finalRead,
    reads: withTombstones(finalRead.reads, order.record.memberFacts, order.record.positions.baseline),
    raisedAtMs,
  });
  return confirmation.kind === 'Discarded' ? discarded(confirmation.message) : confirmation;
}
