import { INVALID_LSN, type Lsn, lsn, maxLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { Baseline } from '../history/record.ts';
import type { Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';

// Decides whether remote storage may have WAL of a history that was replaced or given up ("A rescue" in
// docs/internals/rescue.md). Such WAL can continue the pageserver's, so comparing their bytes does not rule it out.

/** Whether remote storage may still have segments of a history that the timeline has left. */
export function mayStorageDiffer(baseline: Baseline | undefined): boolean {
  const { replacedBytes = 0n, replacedEndLsn } = baseline ?? {};
  return replacedBytes > 0n || replacedEndLsn !== undefined;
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

interface Leaving {
  readonly phase: string;
  readonly lsn: Lsn;
  readonly foreignTerm: Term | undefined;
  readonly unusedRemoteLsn: Lsn | undefined;
}

/**
 * The last LSN in the segments that the rescue gives up, and that stay in remote storage; 0 if there are none. Either a foreign
 * compute has uploaded them, or they are not proven to continue the pageserver's WAL. The baseline may never have got that far.
 */
export function givenUpUploadsEnd(replicas: readonly Pick<Replica, 'status'>[], rescue: Leaving | undefined): Lsn {
  if (rescue?.phase !== 'Seeding' && rescue?.phase !== 'Copying') return INVALID_LSN;
  const { unusedRemoteLsn, foreignTerm } = rescue;
  const unusedLsn = unusedRemoteLsn === undefined ? INVALID_LSN : lsn(unusedRemoteLsn - 1n);
  if (rescue.phase === 'Copying') return unusedLsn;
  const uploaders = replicas.filter((each) => hasFilledSegment([each], foreignTerm, rescue.lsn));
  return uploaders.flatMap(({ status }) => status?.commitLsn ?? []).reduce(maxLsn, unusedLsn);
}
