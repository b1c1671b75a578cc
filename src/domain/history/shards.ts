import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { Baseline } from './baseline.ts';
import type { Ingested } from './ingested.ts';

// Keeps track of the LSN up to which all shards of a tenant have the same history ("Where the shards agree" in docs/internals/rescue.md).

/**
 * A timeline that cannot be rescued has to go on in a new branch. With several shards, the usual branch point (`laterLsn`) may be unsafe: a
 * compute may have started unnoticed on outdated replicas, and only some shards may have read its WAL. The branch would then mix two
 * histories. This type says what the operator advises:
 * - `Earlier`: branch at the earlier `lsn`, which leaves out any WAL of such a compute.
 * - `Unproven`: a person has to choose the LSN. The operator knows no safe one, because it has never seen the shards agree.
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
 * Advances `shardsAgreeLsn` to the LSN that all shards have uploaded. The field says how far all shards are known to have the same WAL.
 *
 * It must not advance while the uploads may be from another history than the baseline's. Two rules ensure that:
 * - The caller passes `ingested` only while the timeline has all its replicas.
 * - If an older history was replaced, the uploads must first pass its end (`replacedEndLsn`).
 */
export function withAgreedShards(before: Baseline | undefined, next: Baseline, ingested?: Ingested): Baseline {
  const known = before?.shardsAgreeLsn;
  const { isSharded = false, uploadedLsn = INVALID_LSN } = ingested ?? {};
  const isProven = isSharded && uploadedLsn > (next.replacedEndLsn ?? INVALID_LSN);
  const shardsAgreeLsn = isProven ? maxLsn(known ?? INVALID_LSN, minLsn(uploadedLsn, next.endLsn)) : known;
  return shardsAgreeLsn === next.shardsAgreeLsn ? next : { ...next, shardsAgreeLsn };
}
