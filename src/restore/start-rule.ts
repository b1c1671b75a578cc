import { join } from 'node:path';
import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/log.ts';
import { START_NOW_FILE_NAME } from '../disk/data-directory.ts';
import type { FileSystem } from '../disk/file-system.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import type { KnownTimeline } from './inventory.ts';
import { isComplete, type RestoreSummary } from './outcome.ts';
import type { Tally } from './tally.ts';

const ORDER_INTERVAL_MS = 1_000;
const REMINDER_INTERVAL_MS = 30_000;
const FIRST_REMINDER_MS = 5_000;

/**
 * Whether the safekeeper must not start while this timeline could not be restored. Without a membership generation a
 * compute creates it again, without its WAL, and the new replica can vote. So can an existing replica that is not
 * whole. With a generation a compute may create it, too, unless its neon.safekeepers begins with `g#N:`. But that replica
 * does not vote.
 */
export function keepsFromStart(map: TimelineMap, known: KnownTimeline): boolean {
  const isHere =
    map.find(known).kind === 'Present' || map.unloaded.some(({ id }) => id.timelineId === known.timelineId);
  return isHere || known.hasGeneration !== true;
}

/**
 * Whether the operator can restore the missing timelines while the safekeeper runs: all of them are known, and no
 * compute makes them vote without their WAL.
 */
export function canBeLeftToOperator(summary: RestoreSummary): boolean {
  const { mayLackMore, untried, stopped, keepingFromStart } = summary;
  return !isComplete(summary) && !mayLackMore && stopped === undefined && untried + keepingFromStart === 0;
}

export interface StartOrderOptions {
  readonly files: FileSystem;
  readonly dataDirectory: string;
  readonly tally: Pick<Tally, 'waitsFor'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Command by which a person ends the wait. */
  readonly startCommand?: string;
}

/** A person's order to start the safekeeper without waiting any longer. */
export interface StartOrder extends AsyncDisposable {
  /** Aborted by the order, or by the restore's own signal. */
  readonly signal: AbortSignal;
  readonly isGiven: boolean;
}

/**
 * Checks for the order until disposed, and logs from time to time what the restore waits for and how to give the order.
 */
export function awaitStartOrder(options: StartOrderOptions, signal: AbortSignal): StartOrder {
  const { files, dataDirectory, tally, clock, log, startCommand } = options;
  const path = join(dataDirectory, START_NOW_FILE_NAME);
  const order = new AbortController();
  const over = new AbortController();
  const look = async () => {
    let remindMs = clock.monotonicMs() + FIRST_REMINDER_MS;
    while (!over.signal.aborted) {
      if ((await files.status(path)) !== undefined) return order.abort('a user forces the start of the safekeeper');
      const waitsFor = tally.waitsFor();
      if (clock.monotonicMs() >= remindMs && waitsFor.length > 0) {
        remindMs = clock.monotonicMs() + REMINDER_INTERVAL_MS;
        log.warn({ waitsFor, startAnyway: startCommand }, 'the safekeeper does not start yet');
      }
      await clock.sleep(ORDER_INTERVAL_MS, over.signal);
    }
  };
  // When the disk cannot be read the restore itself fails.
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
      await files.remove(path).catch(() => undefined);
    },
  };
}
