/** A WAL without its bytes. Positions count records, and the history says where the records of each leader begin. */
export interface Log {
  readonly history: readonly Entry[];
  readonly end: number;
}

export interface Entry {
  readonly term: number;
  readonly start: number;
  /** A Postgres that is elected again sends the same bytes in another term. */
  readonly author?: Author;
}

/** Stands for the bytes that one Postgres writes. They follow those of `previous`, which it has started on. */
export interface Author {
  readonly previous: object | undefined;
}

/** What stands for the bytes of the record that ends at `position`. */
export function authorAt({ history }: Pick<Log, 'history'>, position: number): object | undefined {
  const entry = history.findLast(({ start }) => start < position);
  return entry?.author ?? entry;
}

export const EMPTY_LOG: Log = { history: [], end: 0 };

export function prefixOf({ history }: Log, end: number): Log {
  return { history, end };
}

/** The log of a leader that was elected with this one. */
export function continueIn(term: number, { history, end }: Log, author?: Author): Log {
  return { history: [...history.filter(({ start }) => start <= end), { term, start: end, author }], end };
}

export function lastTermOf({ history, end }: Log): number {
  return history.findLast(({ start }) => start <= end)?.term ?? 0;
}

/** Raft's order. */
export function compareLogs(a: Log, b: Log): number {
  return lastTermOf(a) - lastTermOf(b) || a.end - b.end;
}

/** How many records both have. Entries are compared by identity, which tells two leaders of one term apart. */
export function commonLength(a: Log, b: Log): number {
  let shared = 0;
  while (shared < a.history.length && a.history[shared] === b.history[shared]) shared++;
  return Math.min(a.end, b.end, a.history[shared]?.start ?? Infinity, b.history[shared]?.start ?? Infinity);
}
