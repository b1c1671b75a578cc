import type { Ingested } from '../history/ingested.ts';
import type { Lsn } from '../lsn.ts';

// What a rescue has to know of the pageserver.

export interface PageserverPosition extends Ingested {
  /** The lowest position that any shard would go back to in a crash of its pageserver. */
  readonly uploadedLsn: Lsn;
  /** Whether every shard has uploaded all that it has read, so that no shard would lose WAL in a crash. */
  readonly isUploaded: boolean;
  /**
   * Whether Postgres can start at this position. It can if the pageserver knows the previous WAL record, or if the
   * timeline is a branch that begins here.
   */
  readonly isStartable: boolean;
  /** The major version of Postgres. */
  readonly pgVersion: number;
}

/**
 * The time of the last commit that the pageserver has read, in microseconds since 1970. `None`: the pageserver is at the start of a branch
 * or has no commit, so there is no commit to compare other WAL with. `Unknown`: the pageserver's response has no such time.
 */
export type PageserverCommit = bigint | 'None' | 'Unknown';

/** The pageserver's position, and the time of its last commit by the compute's clock. */
export interface LastCommit {
  readonly lsn: Lsn;
  readonly atMs: number;
  /** Wall time at which the pageserver started; NaN if it does not say. */
  readonly pageserverStartedMs: number;
}

export type PageserverAnswer =
  | ({ readonly kind: 'Position' } & PageserverPosition)
  | { readonly kind: 'NotConfigured' }
  /** The pageserver has the tenant attached, but does not list this timeline. */
  | { readonly kind: 'NoTimeline' }
  | { readonly kind: 'Unknown'; readonly problem: string };
