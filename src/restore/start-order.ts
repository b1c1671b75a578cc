import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/log.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';
import type { Tally } from './tally.ts';

const ORDER_INTERVAL_MS = 1_000;
const REMINDER_INTERVAL_MS = 30_000;
const FIRST_REMINDER_MS = 5_000;

export interface StartOrderOptions {
  readonly own: Pick<StoppedSafekeeper, 'isOrdered' | 'removeOrder'>;
  readonly tally: Pick<Tally, 'waitsFor'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Command by which a person ends the wait. */
  readonly startCommand?: string;
  /** Whether the log may show that command at the moment. By default it may. */
  readonly offersStart?: () => boolean;
}

/** A person's order to start the safekeeper without waiting any longer. */
export interface StartOrder extends AsyncDisposable {
  /** Aborted by the order, or by the restore's own signal. */
  readonly signal: AbortSignal;
  readonly isGiven: boolean;
}

/**
 * Polls for a person's order to start the safekeeper, until the result is disposed. From time to time it logs what the
 * restore waits for, and how to give that order.
 */
export function awaitStartOrder(options: StartOrderOptions, signal: AbortSignal): StartOrder {
  const { own, tally, clock, log, startCommand, offersStart = () => true } = options;
  const order = new AbortController();
  const over = new AbortController();
  const look = async () => {
    let remindMs = clock.monotonicMs() + FIRST_REMINDER_MS;
    while (!over.signal.aborted) {
      if (await own.isOrdered()) return order.abort('a user forces the start of the safekeeper');
      const waitsFor = tally.waitsFor();
      if (clock.monotonicMs() >= remindMs && waitsFor.length > 0) {
        remindMs = clock.monotonicMs() + REMINDER_INTERVAL_MS;
        log.warn(
          { waitsFor, startAnyway: offersStart() ? startCommand : undefined },
          'the safekeeper does not start yet',
        );
      }
      await clock.sleep(ORDER_INTERVAL_MS, over.signal);
    }
  };
  // Ignore errors here: if the disk cannot be read, the restore itself fails and reports that.
  const looking = look().catch(() => undefined);
  return {
    signal: AbortSignal.any([signal, order.signal]),
    get isGiven() {
      return order.signal.aborted;
    },
    [Symbol.asyncDispose]: async () => {
      over.abort();
      await looking;
      // An order is valid for one start.
      await own.removeOrder().catch(() => undefined);
    },
  };
}
