import { describeError, Failure } from '../../base/failure.ts';
import type { RateLimit } from '../../base/rate-limit.ts';

/**
 * The reason with which bodies are destroyed. One instance is shared, because every body is destroyed in the end, and a
 * new Error each time would capture a stack trace that nobody reads.
 */
const NOT_READ = new Error('the snapshot is not read any further');

/**
 * A snapshot body that is still arriving. Its iteration must throw when the connection breaks. A chunk is valid until
 * the next one is requested.
 */
export type SnapshotBody = AsyncIterable<Uint8Array> & { destroy(error?: Error): void };

/**
 * A body that is generated here. Destroying it aborts the signal passed to the generator and ends the iteration, so
 * that all resources are released.
 */
export function generatedBody(
  generate: (signal: AbortSignal) => AsyncGenerator<Uint8Array, void, undefined>,
): SnapshotBody {
  const stop = new AbortController();
  const pieces = generate(stop.signal);
  return {
    [Symbol.asyncIterator]: () => pieces,
    destroy: (reason = NOT_READ) => {
      stop.abort(reason);
      // Ignore errors here. A caller that is waiting for a piece gets the error from its own call.
      pieces.return().catch(() => undefined);
    },
  };
}

/** The same body, whose bytes count towards the rate as they arrive. */
export function countBytes(body: SnapshotBody, rate: RateLimit): SnapshotBody {
  async function* counted() {
    for await (const chunk of body) {
      rate.count(chunk.length);
      yield chunk;
    }
  }
  return { [Symbol.asyncIterator]: counted, destroy: (error) => body.destroy(error) };
}

/** How long a body may stall, and how its errors are reported. */
export interface BodyWatch {
  /** Longest wait for the next byte. */
  readonly stallTimeoutMs: number;
  /** Name of the sender in messages; "the donor" by default. */
  readonly sender?: string;
  /**
   * Turns an error of the body into one that people understand. By default it is treated as an error of an HTTP body.
   */
  readonly explain?: (cause: unknown) => unknown;
}

/**
 * Iterates over a body's chunks with a stall timeout. The iteration ends normally only if the body has ended cleanly.
 * Time that the consumer spends between two chunks, on a slow disk for example, does not count towards the timeout.
 * Throws the signal's reason, a Failure `DonorStalled`, or the result of `explain`, which is `SnapshotBroken` by
 * default. Disposing it destroys the body.
 */
export class WatchedBody implements AsyncIterableIterator<Uint8Array>, Disposable {
  private readonly body: SnapshotBody;
  private readonly chunks: AsyncIterator<Uint8Array>;
  private readonly watch: BodyWatch;
  private readonly signal: AbortSignal;
  // One timer and one listener serve all chunks, of which there are tens of thousands.
  private readonly timer: NodeJS.Timeout;
  private isWaiting = false;
  private hasStalled = false;
  private isStopped = false;

  constructor(body: SnapshotBody, watch: BodyWatch, signal: AbortSignal) {
    this.body = body;
    this.chunks = body[Symbol.asyncIterator]();
    this.watch = watch;
    this.signal = signal;
    this.timer = setTimeout(this.onTimeout, watch.stallTimeoutMs);
    signal.addEventListener('abort', this.stop, { once: true });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Uint8Array, void>> {
    this.signal.throwIfAborted();
    this.timer.refresh();
    this.isWaiting = true;
    try {
      const step = await this.chunks.next();
      // A generated body that is destroyed in the middle of a piece may end as if it were whole.
      if (step.done === true && this.isStopped) throw NOT_READ;
      return step;
    } catch (cause) {
      throw this.describe(cause);
    } finally {
      this.isWaiting = false;
    }
  }

  [Symbol.dispose](): void {
    clearTimeout(this.timer);
    this.signal.removeEventListener('abort', this.stop);
    this.stop();
  }

  private readonly stop = (): void => {
    this.isStopped = true;
    this.body.destroy(NOT_READ);
  };

  private readonly onTimeout = (): void => {
    if (!this.isWaiting) return;
    this.hasStalled = true;
    this.stop();
  };

  private describe(cause: unknown): unknown {
    if (this.signal.aborted) return this.signal.reason;
    const { stallTimeoutMs, sender = 'the donor', explain = brokenResponse } = this.watch;
    if (!this.hasStalled) return explain(cause);
    return new Failure('DonorStalled', `${sender} sent nothing for ${stallTimeoutMs} ms`, { cause });
  }
}

/** The failure for a broken HTTP body, with the same message as a safekeeper's. */
function brokenResponse(cause: unknown): Failure {
  return new Failure('SnapshotBroken', `error decoding response body: ${describeError(cause)}`, { cause });
}
