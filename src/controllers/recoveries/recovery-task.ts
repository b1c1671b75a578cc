import { describeError } from '../../base/failure.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { RecoveryIntent } from '../../domain/recovery/recovery-intent.ts';
import type { Slot } from './admission/admission.ts';
import { recover, type RecoveryOrder, type RecoveryPhase, type RecoveryProgress } from './run-recovery.ts';
import type { RecoveryResult } from './conclude.ts';

/** The input of {@link recover}, except for `takeTurn`, which the `RecoveryTask` supplies. */
export type TaskOrder = Omit<RecoveryOrder, 'takeTurn'>;

/** A planned or running recovery. It runs in the background and not inside a reconcile, because a pull may take very long. */
export class RecoveryTask implements RecoveryProgress {
  /** Identifies the recovery in the log. */
  readonly id: string;
  readonly intent: RecoveryIntent;
  /** When the task was created, as wall time in ms. */
  readonly startedAtMs: number;
  /** How many attempts have been made to restore this lost replica, including this attempt. */
  readonly attempt: number;
  phase: RecoveryPhase = 'Pulling';
  chosenDonor: SafekeeperId | undefined;
  bytesDone: number | undefined;
  /** How the recovery has ended. Undefined until then. */
  result: RecoveryResult | { readonly kind: 'Cancelled'; readonly message: string } | undefined;
  private readonly order: TaskOrder;
  private readonly slot: Slot;
  private readonly controller = new AbortController();

  constructor(order: TaskOrder, id: string, attempt: number, slot: Slot) {
    this.order = order;
    this.id = id;
    this.attempt = attempt;
    this.slot = slot;
    this.intent = order.intent;
    this.startedAtMs = order.clock.wallTimeMs();
  }

  get donor(): SafekeeperId {
    return this.chosenDonor ?? this.intent.donor;
  }

  /**
   * The safekeepers whose addresses must not change while this recovery runs. At first these are all members. Once the last read before the
   * pull has chosen the donor, they are only the donor and the recipient.
   */
  get reliesOn(): readonly SafekeeperId[] {
    return this.chosenDonor === undefined ? this.intent.members.all : [this.intent.recipient, this.chosenDonor];
  }

  /** Runs the recovery, and then frees its place under the concurrency limits. Never rejects: a failure is stored in `result`. */
  async run(signal: AbortSignal): Promise<void> {
    using slot = this.slot;
    const onAbort = () => this.controller.abort(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    const order = { ...this.order, takeTurn: (signal: AbortSignal) => slot.takeTurn(signal) };
    this.result = await recover(order, this, this.controller.signal).catch((error: unknown) => ({
      kind: 'Cancelled',
      message: describeError(error),
    }));
    signal.removeEventListener('abort', onAbort);
  }

  /** Cancels the recovery, and with it the pull on the recipient. `result` is set a moment later. */
  cancel(reason: Error): void {
    this.controller.abort(reason);
  }
}
