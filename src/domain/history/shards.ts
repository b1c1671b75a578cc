import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { Baseline } from './baseline.ts';
import type { Ingested } from './ingested.ts';

// Keeps track of the LSN up to which all shards of a tenant have the same history ("Where the shards agree" in docs/internals/rescue.md).

/**
 * What a compute that the operator has not seen means for the advised branch.
 * - `Earlier`: because of such a compute, the branch begins at `lsn`. Without one it could begin at `laterLsn`.
 * - `Unproven`: the operator has never seen the shards agree, so it cannot know which computes have started either. A person has to choose
 *   the LSN, because a branch at `laterLsn` may mix two histories.
 */
export type ShardDoubt =
  | { readonly kind: 'Earlier'; readonly lsn: Lsn; readonly laterLsn: Lsn }
  | { readonly kind: 'Unproven'; readonly laterLsn: Lsn };

/**
 * Updates `shardsAgreeLsn`. `ingested` is given only while the timeline has all its replicas, so that the shards' uploads have the
 * baseline's history. A shard may still have a history that was replaced, so uploads count only once they are past that history's end.
 */
export function withAgreedShards(before: Baseline | undefined, next: Baseline, ingested?: Ingested): Baseline {
  const known = before?.shardsAgreeLsn;
  const { isSharded = false, uploadedLsn = INVALID_LSN } = ingested ?? {};
  const isProven = isSharded && uploadedLsn > (next.replacedEndLsn ?? INVALID_LSN);
  const shardsAgreeLsn = isProven ? maxLsn(known ?? INVALID_LSN, minLsn(uploadedLsn, next.endLsn)) : known;
  return shardsAgreeLsn === next.shardsAgreeLsn ? next : { ...next, shardsAgreeLsn };
}
