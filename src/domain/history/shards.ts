import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { Baseline } from './baseline.ts';
import type { Ingested } from './ingested.ts';

// Keeps track of the LSN up to which all shards of a tenant have the same history ("Where the shards agree" in docs/internals/rescue.md).

/**
 * If a timeline cannot be rescued, a person continues the database in a new branch. This type says why it is uncertain at which LSN that
 * branch should begin. The risk is a compute that started unnoticed on outdated replicas, and whose WAL only some of the pageserver's
 * shards have read. `laterLsn` is where the branch could begin if no such compute has run.
 * - `Earlier`: the operator advises the earlier LSN `lsn`, so that the branch has no WAL of such a compute.
 * - `Unproven`: the operator knows no safe LSN, because it has never seen the shards agree, and does not know which computes have started.
 *   A person has to choose the LSN. A branch at `laterLsn` may mix two histories.
 */
export type ShardDoubt =
  | { readonly kind: 'Earlier'; readonly lsn: Lsn; readonly laterLsn: Lsn }
  | { readonly kind: 'Unproven'; readonly laterLsn: Lsn };

/**
 * Whether the pageserver's shards may have different histories, with no way to check. That is the case if they have read up to different
 * LSNs, and the operator has never stored an LSN up to which they agree (`shardsAgreeLsn`). Comparing commits does not help, because only
 * the first shard reports its commits.
 */
export function areShardsUnproven({ lowestLsn, highestLsn }: Ingested, baseline: Baseline | undefined): boolean {
  return lowestLsn < highestLsn && baseline?.shardsAgreeLsn === undefined;
}

/**
 * Advances `shardsAgreeLsn`, the LSN up to which all shards are known to have the same WAL, to the LSN that all shards have uploaded.
 *
 * Pass the pageserver's position (`ingested`) only while the timeline has all its replicas. At other times, the shards may have uploaded
 * another history than the baseline's. They may also have done so if the baseline's history has replaced an older one. In that case
 * `shardsAgreeLsn` advances only once the uploads have passed the end of the older history (`replacedEndLsn`).
 */
export function withAgreedShards(before: Baseline | undefined, next: Baseline, ingested?: Ingested): Baseline {
  const known = before?.shardsAgreeLsn;
  const { isSharded = false, uploadedLsn = INVALID_LSN } = ingested ?? {};
  const isProven = isSharded && uploadedLsn > (next.replacedEndLsn ?? INVALID_LSN);
  const shardsAgreeLsn = isProven ? maxLsn(known ?? INVALID_LSN, minLsn(uploadedLsn, next.endLsn)) : known;
  return shardsAgreeLsn === next.shardsAgreeLsn ? next : { ...next, shardsAgreeLsn };
}
