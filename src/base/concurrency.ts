import { assert } from './assert.ts';

/**
 * Runs `work` for all items, at most `concurrencyMax` at once; the results keep the order of the items. After a failure
 * no further item is started, and the failure is thrown when the started ones have ended.
 */
export async function mapBounded<Item, Output>(
  items: readonly Item[],
  concurrencyMax: number,
  work: (item: Item, index: number) => Promise<Output>,
): Promise<Output[]> {
  assert(concurrencyMax >= 1, 'concurrencyMax >= 1');
  const outputs: Output[] = [];
  const failures: unknown[] = [];
  let next = 0;
  const worker = async () => {
    while (next < items.length && failures.length === 0) {
      const index = next++;
      try {
        outputs[index] = await work(items[index] as Item, index);
      } catch (error) {
        failures.push(error);
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(concurrencyMax, items.length) }, worker));
  if (failures.length > 0) throw failures[0];
  return outputs;
}

/** A counting semaphore, first come, first served. An aborted waiter leaves the queue. */
export class Semaphore {
  private free: number;
  private readonly waiters: Array<() => void> = [];

  constructor(permits: number) {
    assert(permits >= 1, 'permits >= 1');
    this.free = permits;
  }

  /** Takes a permit if one is free. */
  tryAcquire(): Disposable | undefined {
    if (this.free === 0) return undefined;
    this.free--;
    return this.permit();
  }

  async acquire(signal: AbortSignal): Promise<Disposable> {
    signal.throwIfAborted();
    if (this.free > 0) {
      this.free--;
      return this.permit();
    }
    await new Promise<void>((resolve, reject) => {
      const onAbort = () => {
        const at = this.waiters.indexOf(onPermit);
        if (at >= 0) this.waiters.splice(at, 1);
        reject(signal.reason as Error);
      };
      const onPermit = () => {
        signal.removeEventListener('abort', onAbort);
        resolve();
      };
      this.waiters.push(onPermit);
      signal.addEventListener('abort', onAbort, { once: true });
    });
    return this.permit();
  }

  /** Hands a released permit straight to the next waiter, so that nobody can overtake the queue. */
  private permit(): Disposable {
    let held = true;
    return {
      [Symbol.dispose]: () => {
        if (!held) return;
        held = false;
        const next = this.waiters.shift();
        if (next === undefined) this.free++;
        else next();
      },
    };
  }
}
