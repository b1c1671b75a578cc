/** A call that is due later. */
export interface Timer {
  /** Begins the delay again. */
  restart(): void;
  cancel(): void;
}

export type StartTimer = (delayMs: number, fire: () => void) => Timer;

const startSystemTimer: StartTimer = (delayMs, fire) => {
  const timeout = setTimeout(fire, delayMs);
  return { restart: () => void timeout.refresh(), cancel: () => clearTimeout(timeout) };
};

let current = startSystemTimer;

/** The timer behind every deadline. Deadlines bound I/O, so they follow the time of the network, and not a `Clock`. */
export const startTimer: StartTimer = (delayMs, fire) => current(delayMs, fire);

/** Runs deadlines on the timers of a simulated network, until the result is disposed. */
export function useTimers(start: StartTimer): Disposable {
  const previous = current;
  current = start;
  return { [Symbol.dispose]: () => void (current = previous) };
}
