import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { Baseline } from './baseline.ts';
import type { Ingested } from './ingested.ts';

// Keeps track of the LSN up to which all shards of a tenant have the same history ("Where the shards agree" in docs/internals/rescue.md).

/**
 * When a person replaces a timeline with a new branch, the right branch point may be uncertain. This type says why. A compute may have
 * started on outdated replicas without the operator seeing it, and only some shards may have read that compute's WAL. `laterLsn` is where
 * the branch could begin if no such compute has run.
 * - `Earlier`: the advised branch begins at `lsn`, before `laterLsn`, so that it leaves out any WAL of such a compute.
 * - `Unproven`: the operator has never seen the shards agree, so it knows no safe LSN, nor which computes have started. A person has to
 *   choose the LSN, because a branch at `laterLsn` may mix two histories.
 */
export type ShardDoubt =
  | { readonly kind: 'Earlier'; readonly lsn: Lsn; readonly laterLsn: Lsn }
  | { readonly kind: 'Unproven'; readonly laterLsn: Lsn };

/**
 * Whether the shards are at different positions, and the operator has never seen them agree. Only the first shard reports commits, so no
 * comparison can show which history the other shards have.
 */
export function areShardsUnproven({ lowestLsn, highestLsn }: Ingested, baseline: Baseline | undefined): boolean {
  return lowestLsn < highestLsn && baseline?.shardsAgreeLsn === undefined;
}

/**
 * Advances `shardsAgreeLsn` to the LSN that all shards have uploaded. Pass `ingested` only while the timeline has all its replicas, because
 * only then can the uploads be taken to have the baseline's history. If the baseline's history has replaced an earlier one, a shard may
 * still have the earlier history. So the uploads count only once they are past the end of that history (`replacedEndLsn`).
 */
export function withAgreedShards(before: Baseline | undefined, next: Baseline, ingested?: Ingested): Baseline {
  const known = before?.shardsAgreeLsn;
  const { isSharded = false, uploadedLsn = INVALID_LSN } = ingested ?? {};
  const isProven = isSharded && uploadedLsn > (next.replacedEndLsn ?? INVALID_LSN);
  const shardsAgreeLsn = isProven ? maxLsn(known ?? INVALID_LSN, minLsn(uploadedLsn, next.endLsn)) : known;
  return shardsAgreeLsn === next.shardsAgreeLsn ? next : { ...next, shardsAgreeLsn };
}
