import type { Fingerprint } from '../fingerprint.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { Baseline } from '../history/baseline.ts';
import { hasWal } from '../history/history.ts';
import { areShardsUnproven } from '../history/shards.ts';
import type { Members } from '../members/members.ts';
import { witnessBound } from '../membership.ts';
import type { Replica } from '../replicas/replica-state.ts';
import { INITIAL_TERM, type Term } from '../term.ts';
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
  readonly hadOutdatedVoters?: boolean | undefined;
  readonly members: Members;
  readonly replicas: readonly Pick<Replica, 'status'>[];
  readonly pageserver: PageserverAnswer;
}

/**
 * Whether the WAL in remote storage may belong to a different history than the pageserver's WAL, which ends at `position`. The file name of
 * a whole segment does not show its history, because the name has no term. So the result is true on any of these signs:
 * - Known WAL was replaced or given up.
 * - A compute that started on outdated replicas has filled the segment that contains `position`. The upload of that segment has overwritten
 *   the original in remote storage.
 * - The pageserver's shards may have different histories. The WAL in remote storage can be compared only with the first shard.
 */
export function isRemoteWalForeign(
  evidence: Evidence,
  { replacedBytes, foreignTerm }: { readonly replacedBytes: bigint; readonly foreignTerm: Term | undefined },
  position: Lsn,
): boolean {
  const { baseline, replicas } = evidence;
  if (mayShardsDiffer(evidence, foreignTerm, position)) return true;
  return replacedBytes > 0n || mayStorageDiffer(baseline) || hasFilledSegment(replicas, foreignTerm, position);
}

/**
 * Whether the shards may have read different histories, and will still be at different LSNs when the slowest has reached `position`. They
 * may have different histories if the operator has never seen them agree, or if a compute may have started on outdated replicas since.
 *
 * A shard reads only committed WAL, which was on a majority. So as long as enough replicas still have their WAL, one of them would show
 * such a compute: by a new term, or by other WAL in a repeated term (`foreignTerm`).
 */
function mayShardsDiffer(evidence: Evidence, foreignTerm: Term | undefined, position: Lsn): boolean {
  const { baseline, hadOutdatedVoters = false, members, replicas, pageserver } = evidence;
  if (pageserver.kind !== 'Position') return false;
  if (areShardsUnproven(pageserver, baseline)) return true;
  const left = replicas.flatMap(({ status }) => (status !== undefined && hasWal(status) ? status : []));
  const hasNewTerm = left.some(({ lastLogTerm }) => lastLogTerm > (baseline?.term ?? INITIAL_TERM));
  const mayHaveElected = hasNewTerm || foreignTerm !== undefined || left.length < witnessBound(members.all.length);
  return hadOutdatedVoters && mayHaveElected && position < pageserver.highestLsn;
}

/**
 * The fingerprint with which to check the WAL that remote storage has from `startLsn` to `endLsn`. It is the baseline's fingerprint,
 * provided that it lies within this range, and ends after the pageserver's `position`. Otherwise the result is undefined.
 *
 * Say that the volumes were rolled back unnoticed, and a compute has written a new history on them. The baseline describes the new history,
 * but remote storage still has the old one. If the two diverge after the pageserver's position, both have the pageserver's last commit, so
 * that commit cannot tell them apart. The fingerprint can.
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

/** The phases of a plan or rescue in which the operator notes which uploads are given up: all before `Resuming`. */
const NOTING_PHASES = ['Planned', 'Uploading', 'Feeding', 'Probing', 'Replaying', 'Finalizing', 'Seeding', 'Copying'];

/**
 * The end of the WAL that the rescue gives up, but leaves in remote storage; 0 if there is none. The operator stores this LSN in the
 * baseline (`replacedEndLsn`), so that later rescues do not use that WAL. It may lie after the baseline's own end.
 *
 * Two kinds of WAL in remote storage are given up:
 * - WAL that is not proven to continue the pageserver's WAL.
 * - WAL of a compute that started on outdated replicas. Only those replicas show how much of it was uploaded, and they may be lost at any
 *   time. So its end is stored as soon as the operator knows of that compute, even if the compute starts in the middle of the rescue.
 */
export function givenUpUploadsEnd(replicas: readonly Pick<Replica, 'status'>[], rescue: Leaving | undefined): Lsn {
  if (rescue === undefined || !NOTING_PHASES.includes(rescue.phase)) return INVALID_LSN;
  const { unusedRemoteLsn, foreignTerm } = rescue;
  const isUnused = unusedRemoteLsn !== undefined && ['Planned', 'Seeding', 'Copying'].includes(rescue.phase);
  const unusedLsn = isUnused ? lsn(unusedRemoteLsn - 1n) : INVALID_LSN;
  if (rescue.phase === 'Copying') return unusedLsn;
  const uploaders = replicas.filter((each) => hasFilledSegment([each], foreignTerm, rescue.lsn));
  return uploaders.flatMap(({ status }) => status?.commitLsn ?? []).reduce(maxLsn, unusedLsn);
}
