import { INVALID_LSN, type Lsn, maxLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { Baseline } from '../history/record.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';

// Whole segments name no term, and neither does a pageserver. So only the baseline can show that remote storage may not continue
// the pageserver's history ("A rescue" in docs/internals/rescue.md).

/** The pageserver's position, and the time of its last commit by the compute's clock. */
export interface LastCommit {
  readonly lsn: Lsn;
  readonly atMs: number;
  /** NaN when the pageserver does not say. */
  readonly pageserverStartedMs: number;
}

/** How far a compute's clock may be ahead of the operator's. */
const CLOCK_LEAD_MS_MAX = 30_000;

/** Whether remote storage and the pageserver may have different histories. */
export function mayStorageDiffer(baseline: Baseline | undefined, last: LastCommit | undefined): boolean {
  if (baseline === undefined) return false;
  const { replacedBytes = 0n, replacedEndLsn, commitLsn, readAtMs } = baseline;
  if (replacedBytes > 0n || replacedEndLsn !== undefined) return true;
  // No commit of the recorded history is younger than the baseline.
  return last !== undefined && readAtMs > 0 && last.lsn <= commitLsn && last.atMs > readAtMs + CLOCK_LEAD_MS_MAX;
}

/** Whether that term has committed past the segment of `position`, and so has overwritten its upload. */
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

/** The last commit of a foreign term that a rescue gives up, if its segments stay in remote storage after the seeds. */
export function foreignUploadEnd(
  replicas: readonly Pick<Replica, 'status'>[],
  rescue: { readonly phase: string; readonly lsn: Lsn; readonly foreignTerm: Term | undefined } | undefined,
): Lsn {
  if (rescue?.phase !== 'Seeding') return INVALID_LSN;
  const uploaders = replicas.filter((each) => hasFilledSegment([each], rescue.foreignTerm, rescue.lsn));
  return uploaders.flatMap(({ status }) => status?.commitLsn ?? []).reduce(maxLsn, INVALID_LSN);
}
