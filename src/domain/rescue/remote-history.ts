import { INVALID_LSN, type Lsn, maxLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { Baseline } from '../history/record.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';

// Decides whether the WAL in remote storage may belong to another history than the pageserver's ("A rescue" in
// docs/internals/rescue.md). Neither whole segments nor a pageserver name a term, so this rests on the baseline.

/** The pageserver's position, and the time of its last commit by the compute's clock. */
export interface LastCommit {
  readonly lsn: Lsn;
  readonly atMs: number;
  /** Wall time at which the pageserver started; NaN if it does not say. */
  readonly pageserverStartedMs: number;
}

/** How far a compute's clock may be ahead of the operator's. */
const CLOCK_LEAD_MS_MAX = 30_000;

/** Whether remote storage and the pageserver may have different histories. */
export function mayStorageDiffer(baseline: Baseline | undefined, last: LastCommit | undefined): boolean {
  if (baseline === undefined) return false;
  const { replacedBytes = 0n, replacedEndLsn, commitLsn, readAtMs } = baseline;
  if (replacedBytes > 0n || replacedEndLsn !== undefined) return true;
  // Every commit within the baseline was made before the baseline was read. A later commit at such an LSN is from
  // another history.
  return last !== undefined && readAtMs > 0 && last.lsn <= commitLsn && last.atMs > readAtMs + CLOCK_LEAD_MS_MAX;
}

/**
 * Whether `term` has committed past the end of the segment that contains `position`, and so has overwritten that
 * segment in remote storage.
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

/**
 * The last commit of a foreign compute that the rescue gives up, if that compute has uploaded segments past the seeds'
 * position. They stay in remote storage.
 */
export function foreignUploadEnd(
  replicas: readonly Pick<Replica, 'status'>[],
  rescue: { readonly phase: string; readonly lsn: Lsn; readonly foreignTerm: Term | undefined } | undefined,
): Lsn {
  if (rescue?.phase !== 'Seeding') return INVALID_LSN;
  const uploaders = replicas.filter((each) => hasFilledSegment([each], rescue.foreignTerm, rescue.lsn));
  return uploaders.flatMap(({ status }) => status?.commitLsn ?? []).reduce(maxLsn, INVALID_LSN);
}
