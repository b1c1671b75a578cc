import type { SafekeeperId } from '../../domain/ids.ts';
import { type RecoveryIntent, witnessesOf } from '../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import type { Candidate, Slot } from '../recoveries/admission/admission.ts';
import type { Observed } from './steps.ts';

/**
 * Only a limited number of recoveries may run at once, and each needs a permit (`Slot`). A `Claim` requests and holds a timeline's permit
 * during one reconcile. Disposing the `Claim` frees the permit, unless the permit was handed over to a recovery.
 */
export class Claim implements Disposable {
  private readonly observed: Observed;
  private slot: Slot | undefined;
  private hasQueued = false;

  constructor(observed: Observed) {
    this.observed = observed;
  }

  /** Whether the timeline has to wait for other recoveries. It is reconciled again when its turn comes. */
  get isQueued(): boolean {
    return this.hasQueued;
  }

  /**
   * Takes a permit (`Slot`) for one recovery from the planned donor to `recipient`. A permit that the timeline already holds for these two
   * safekeepers is kept. Returns false if the timeline got no permit, and has to wait.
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
   * Returns what a recovery needs to start: its permit under the concurrency limits, and reserved space on the recipient's disk. The caller
   * has to dispose the result. Undefined if the timeline has to wait for the permit or for the space.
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

/**
 * Combines a recovery's permit (`Slot`) with its reserved disk space, so that both are freed together. The space is freed first, because
 * the next recovery that gets the permit needs the space.
 */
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
