import type { Fingerprint } from '../fingerprint.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { Baseline } from '../history/baseline.ts';
import { areShardsUnproven } from '../history/shards.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';
import type { PageserverAnswer } from './pageserver.ts';

// Decides whether remote storage may have WAL of a history that was replaced or given up ("A rescue" in docs/internals/rescue.md).
// Comparing that WAL with the pageserver's would not be enough, because the two histories may diverge only after the pageserver's position.

/** Whether remote storage may still have segments of a history that was replaced or given up. */
export function mayStorageDiffer(baseline: Baseline | undefined): boolean {
  const { replacedBytes = 0n, replacedEndLsn } = baseline ?? {};
  return replacedBytes > 0n || replacedEndLsn !== undefined;
}

/**
 * Whether a compute in `term` has committed WAL past the end of the segment that contains `position`. Safekeepers upload each full segment,
 * so the segment in remote storage then contains that compute's WAL, in place of any earlier upload.
 */
export function hasFilledSegment(
  replicas: readonly Pick<Replica, 'status'>[],
  term: Term | undefined,
  position: Lsn,
): boolean {
  const size = BigInt(SEGMENT_BYTES);
  return replicas.some(
    ({ status }) => status !== undefined && status.lastLogTerm === term && status.commitLsn / size > position / size,
  );
}

interface Evidence {
  readonly baseline?: Baseline | undefined;
  readonly replicas: readonly Pick<Replica, 'status'>[];
  readonly pageserver: PageserverAnswer;
}

/**
 * Whether the WAL in remote storage may belong to a different history than the pageserver's WAL, which ends at `position`. The file name of
 * a whole segment has no term, so the name does not show which history the segment belongs to. Another history is therefore assumed in
 * three cases:
 * - Known WAL was replaced or given up.
 * - A compute that started on outdated replicas has filled the segment that contains the pageserver's position. The upload of that segment
 *   has overwritten the original in remote storage.
 * - A shard may have another history than the first shard, which is the only one that remote WAL can be compared with.
 */
export function isRemoteWalForeign(
  { baseline, replicas, pageserver }: Evidence,
  { replacedBytes, foreignTerm }: { readonly replacedBytes: bigint; readonly foreignTerm: Term | undefined },
  position: Lsn,
): boolean {
  if (pageserver.kind === 'Position' && areShardsUnproven(pageserver, baseline)) return true;
  return replacedBytes > 0n || mayStorageDiffer(baseline) || hasFilledSegment(replicas, foreignTerm, position);
}

/**
 * The stored fingerprint that the WAL in remote storage, from `startLsn` to `endLsn`, has to match; undefined if there is none. Only a
 * fingerprint that ends after the pageserver's `position` is returned.
 *
 * Say that the volumes were rolled back to 0/300 unnoticed, and that the operator has since seen a new history up to 0/400. Remote storage
 * still has the old history. If the pageserver is at 0/200, its last commit is in both histories, so comparing that commit reveals nothing.
 * Only the fingerprint at 0/400 shows that the WAL in remote storage differs from the commits that the operator has seen.
 */
export function fingerprintToMatch(
  baseline: Baseline | undefined,
  position: Lsn,
  { startLsn, endLsn }: { readonly startLsn: Lsn; readonly endLsn: Lsn },
): Fingerprint | undefined {
  const known = baseline?.fingerprint;
  const isCovered = known !== undefined && known.lsn > position && known.fromLsn >= startLsn && known.lsn <= endLsn;
  return isCovered ? known : undefined;
}

interface Leaving {
  readonly phase: string;
  readonly lsn: Lsn;
  readonly foreignTerm: Term | undefined;
  readonly unusedRemoteLsn?: Lsn | undefined;
}

/**
 * Where the WAL ends that the rescue gives up, but that stays in remote storage; 0 if there is none. The result is stored in the baseline
 * (`replacedEndLsn`), so that later rescues do not use this WAL. The baseline's own `endLsn` would not do, because this WAL may reach
 * further. There are two kinds of such WAL:
 * - WAL that is not proven to continue the pageserver's WAL.
 * - WAL of a compute that started on outdated replicas. It counts as soon as a plan names that compute, even before the rescue begins. Only
 *   the compute's replicas show how much was uploaded, and they may be lost before a rescue searches remote storage.
 */
export function givenUpUploadsEnd(replicas: readonly Pick<Replica, 'status'>[], rescue: Leaving | undefined): Lsn {
  if (rescue === undefined || !['Planned', 'Uploading', 'Seeding', 'Copying'].includes(rescue.phase))
    return INVALID_LSN;
  const { unusedRemoteLsn, foreignTerm } = rescue;
  const isUnused = unusedRemoteLsn !== undefined && rescue.phase !== 'Uploading';
  const unusedLsn = isUnused ? lsn(unusedRemoteLsn - 1n) : INVALID_LSN;
  if (rescue.phase === 'Copying') return unusedLsn;
  const uploaders = replicas.filter((each) => hasFilledSegment([each], foreignTerm, rescue.lsn));
  return uploaders.flatMap(({ status }) => status?.commitLsn ?? []).reduce(maxLsn, unusedLsn);
}
