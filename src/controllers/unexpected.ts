import type { Clock } from '../base/clock.ts';
import { NEVER_ABORTED, startDeadline } from '../base/deadline.ts';
import { describeError, Failure } from '../base/failure.ts';
import type { Reconcile } from '../kube/queue/controller.ts';
import type { ObjectKey } from '../kube/object.ts';
import type { OperatorMetrics } from '../observability/operator-metrics.ts';

/** Whether the error shows a bug in the operator. All errors that the operator expects are instances of `Failure`. */
export function isUnexpected(error: unknown): boolean {
  return !(error instanceof Failure);
}

/**
 * The status message for an error that has ended a reconcile. `stops` is the consequence of the error, for example "this cluster is not
 * reconciled".
 */
export function describeUnexpected(error: unknown, stops: string): string {
  if (!isUnexpected(error)) {
    return `The operator has been getting an error for a minute, so ${stops}: ${describeError(error)}. The operator tries again by itself.`;
  }
  return `An unexpected error in the operator has occurred, so ${stops}: ${describeError(error)}. The operator tries again by itself. Please report this message with the operator's log.`;
}

export interface UnexpectedOptions {
  readonly controller: 'cluster' | 'timeline';
  readonly metrics: Pick<OperatorMetrics, 'unexpectedErrors'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Reports the error in the status and as an event. */
  readonly report: (key: ObjectKey, error: unknown, signal: AbortSignal) => Promise<void>;
}

const REPORT_TIMEOUT_MS = 10_000;
/**
 * When all reconciles of an object have failed for this long, the object's status reports the error, even if the error is not a bug.
 * Without that report, people would mistake the old status for the current state.
 */
const FAILING_MAX_MS = 60_000;

/** Wraps a reconcile, so that unexpected errors, timeouts and lasting failures are reported in the status. */
export function reportingErrors(
  reconcile: Reconcile,
  { controller, metrics, clock, report }: UnexpectedOptions,
): Reconcile {
  /** For each key, the monotonic time at which its current series of failed reconciles began. */
  const failingSince = new Map<ObjectKey, number>();
  return async (key, signal) => {
    try {
      const result = await reconcile(key, signal);
      failingSince.delete(key);
      return result;
    } catch (error) {
      const nowMs = clock.monotonicMs();
      const sinceMs = failingSince.get(key) ?? nowMs;
      failingSince.set(key, sinceMs);
      const isFault = signal.aborted ? isTimeout(signal.reason) : isUnexpected(error);
      const isStale = !signal.aborted && nowMs - sinceMs >= FAILING_MAX_MS;
      if (!isFault && !isStale) throw error;
      if (isFault) metrics.unexpectedErrors.inc({ controller });
      // Give the report its own deadline. The reconcile's signal cannot be used, because it may already be aborted, for example after a
      // timeout.
      using deadline = startDeadline(REPORT_TIMEOUT_MS, 'the report of an unexpected error', NEVER_ABORTED);
      await report(key, error, deadline.signal).catch(() => undefined);
      throw error;
    }
  };
}

function isTimeout(reason: unknown): boolean {
  return reason instanceof Failure && reason.reason === 'DeadlineExceeded';
}
