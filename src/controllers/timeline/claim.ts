import type { SafekeeperId } from '../../domain/ids.ts';
import { type RecoveryIntent, witnessesOf } from '../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import type { Candidate, Slot } from '../recoveries/admission/admission.ts';
import type { Observed } from './steps.ts';

/**
 * A timeline's claim to one of the slots that limit concurrent recoveries, during one reconcile. Disposing the claim
 * frees the slot, unless it was handed over to a recovery.
 */
export class Claim implements Disposable {
  private readonly observed: Observed;
  private slot: Slot | undefined;
  private hasQueued = false;

  constructor(observed: Observed) {
    this.observed = observed;
  }

  /** Whether the timeline waits for other recoveries. `Admission` enqueues it when its turn comes. */
  get isQueued(): boolean {
    return this.hasQueued;
  }

  /**
   * Takes a slot for this donor and recipient, unless it has one already. Returns false if the timeline had to queue.
   */
  enter(planned: Planned, recipient: SafekeeperId): boolean {
    if (this.slot?.recipient === recipient && this.slot.donor === planned.donor) return true;
    this[Symbol.dispose]();
    const candidate = candidateFor(this.observed, planned, recipient);
    this.slot = candidate === undefined ? undefined : this.observed.cluster.admission.tryEnter(candidate);
    this.hasQueued = this.slot === undefined;
    return !this.hasQueued;
  }

  /**
   * Hands the slot over to the recovery, together with reserved space on the recipient's disk. Undefined if the
   * timeline has to wait for either.
   */
  async handOver(planned: Planned, intent: RecoveryIntent, signal: AbortSignal): Promise<Slot | undefined> {
    if (!this.enter(planned, intent.recipient)) return undefined;
    const space = await reserveSpace(this.observed, intent, signal);
    const { slot } = this;
    if (space !== undefined && slot !== undefined) {
      this.slot = undefined;
      return withSpace(slot, space);
    }
    this[Symbol.dispose]();
    const candidate = candidateFor(this.observed, planned, intent.recipient);
    if (candidate !== undefined) this.observed.cluster.admission.keepWaiting(candidate);
    this.hasQueued = true;
    return undefined;
  }

  [Symbol.dispose](): void {
    this.slot?.[Symbol.dispose]();
    this.slot = undefined;
  }
}

/**
 * Reserves disk space on the recipient for the whole copy. Undefined while other copies to the same safekeeper may need
 * that space.
 */
async function reserveSpace(
  { cluster }: Observed,
  { recipient, snapshotSizeBytes }: RecoveryIntent,
  signal: AbortSignal,
): Promise<Disposable | undefined> {
  return await cluster.safekeepers
    .get(recipient)
    ?.space.reserve(snapshotSizeBytes, signal)
    .catch(() => {
      signal.throwIfAborted();
      return undefined;
    });
}

/** Joins a slot and reserved space. The space is freed first, because the next recovery that gets the slot needs it. */
function withSpace(slot: Slot, space: Disposable): Slot {
  return {
    recipient: slot.recipient,
    donor: slot.donor,
    takeTurn: (signal) => slot.takeTurn(signal),
    [Symbol.dispose]: () => {
      space[Symbol.dispose]();
      slot[Symbol.dispose]();
    },
  };
}

/** The timeline's entry for the queue of recoveries; undefined when there is no donor. */
function candidateFor(
  { key }: Observed,
  { replicas, donor, commitsWait = false }: Planned,
  recipient: SafekeeperId,
): Candidate | undefined {
  const witnesses = witnessesOf(replicas);
  if (donor === undefined) return undefined;
  return {
    key,
    recipient,
    donor,
    sizeBytes: witnesses.find(({ id }) => id === donor)?.status.snapshotSizeBytes ?? 0,
    commitsWait,
    presentReplicas: witnesses.length,
    computeConnected: witnesses.some(({ status }) => status.compute !== 'None'),
  };
}
