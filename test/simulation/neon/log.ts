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

/** How many records both have. What lies before the first entry of a log is the pageserver's, and counts as shared. */
export function commonLength(a: Log, b: Log): number {
  return lastShared(a, b, (one, other) => (one.author ?? one) === (other.author ?? other));
}

/** The same, as far as anybody can tell: old disks may elect a second leader in the same term, at the same position. */
export function commonLengthByTerms(a: Log, b: Log): number {
  return Math.max(
    commonLength(a, b),
    lastShared(a, b, (one, other) => one.term === other.term && one.start === other.start),
  );
}

/** Histories that have parted never meet again. */
function lastShared(a: Log, b: Log, isSame: (one: Entry, other: Entry) => boolean): number {
  for (let end = Math.min(a.end, b.end); ;) {
    const wrote = ({ start }: Entry) => start < end;
    const [one, other] = [a.history.findLast(wrote), b.history.findLast(wrote)];
    if (one === undefined || other === undefined || isSame(one, other)) return end;
    end = Math.max(one.start, other.start);
  }
}
