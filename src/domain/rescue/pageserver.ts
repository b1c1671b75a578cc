import type { Ingested } from '../history/ingested.ts';
import type { Lsn } from '../lsn.ts';

// What a rescue has to know of the pageserver.

export interface PageserverPosition extends Ingested {
  /** The lowest position that a shard would have after a crash. */
  readonly uploadedLsn: Lsn;
  /** Whether no shard would go back in a crash. */
  readonly isUploaded: boolean;
  /** Whether Postgres can start here. It can where the previous WAL record is known, or where a branch begins. */
  readonly isStartable: boolean;
  /** Major version. */
  readonly pgVersion: number;
  /** Wall time at which the pageserver of shard 0 has started. */
  readonly startedMs?: number | undefined;
}

export type PageserverAnswer =
  | ({ readonly kind: 'Position' } & PageserverPosition)
  | { readonly kind: 'NotConfigured' }
  /** The tenant is attached, and does not list the timeline. */
  | { readonly kind: 'NoTimeline' }
  | { readonly kind: 'Unknown'; readonly problem: string };
