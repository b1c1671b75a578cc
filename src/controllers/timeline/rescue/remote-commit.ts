import { startDeadline } from '../../../base/deadline.ts';
import { Failure } from '../../../base/failure.ts';
import { limits } from '../../../base/limits.ts';
import type { Continuity } from '../../../domain/fingerprint.ts';
import { isAtStart } from '../../../domain/history/history.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import { type Lsn, lsn } from '../../../domain/lsn.ts';
import type { PageserverCommit } from '../../../domain/rescue/pageserver.ts';
import { byteOfDigest } from '../../../safekeeper/http-api/wal-digest.ts';
import type { SparseWal } from '../../../safekeeper/wal/last-commit.ts';
import { isWithinRecord } from '../../../safekeeper/wal/record-boundary.ts';
import { compareLastCommit } from '../pageserver-commits.ts';
import type { Observed } from '../steps.ts';

// Checks whether the WAL in remote storage continues the pageserver's ("Remote storage and the pageserver" in
// docs/internals/histories.md).

type Asking = Pick<Observed, 'cluster' | 'timeline' | 'record'>;

/** The pageserver's response if it has no commit up to an LSN. */
const HAS_NO_COMMIT = 412;
/** For a whole comparison. It takes up to 450 requests, and the safekeeper asks remote storage for each. */
const TIMEOUT_MS = 120_000;

/** The commit that remote WAL must have, to be read from `position` on. Throws a Failure if the pageserver may respond later. */
export async function findPageserverCommit(
  { cluster, timeline }: Asking,
  position: Lsn,
  signal: AbortSignal,
): Promise<PageserverCommit> {
  if (isAtStart(position, cluster.pageservers?.positions.ancestorOf(timeline)?.lsn)) return 'None';
  const [shard] = cluster.pageservers?.directory.shardsOf(timeline.tenantId) ?? [];
  const times = await shard?.client.timesOf(shard, timeline.timelineId, position, signal, limits.fingerprintTimeoutMs);
  if (times?.status === HAS_NO_COMMIT) return 'None';
  // Any other error may pass, for example while the tenant is attached again. It must not cost the remote WAL.
  if (times?.status !== 200)
    throw new Failure('UnexpectedAnswer', 'the pageserver does not report the time of its last commit');
  return times.lastCommitUs ?? 'Unknown';
}

/**
 * Whether the WAL that a safekeeper reads from remote storage continues the pageserver's at `position`. Throws a Failure if the
 * pageserver, the safekeeper or remote storage may respond later.
 */
export async function compareRemoteWal(
  asking: Asking,
  { id, ...range }: Omit<SparseWal, 'readByte'> & { readonly id: SafekeeperId },
  position: Lsn,
  parent: AbortSignal,
): Promise<Continuity> {
  using deadline = startDeadline(TIMEOUT_MS, "comparing remote WAL with the pageserver's last commit", parent);
  const { signal } = deadline;
  const client = asking.cluster.safekeepers.get(id)?.client;
  const readByte = async (from: Lsn) => {
    const digest = await client?.walDigest(
      asking.timeline,
      { from, until: lsn(from + 1n) },
      limits.probeTimeoutMs,
      signal,
    );
    if (digest === undefined || (digest.kind === 'Unreadable' && digest.isStorageFailing === true))
      throw new Failure('UnexpectedAnswer', `safekeeper ${id} cannot read remote storage`);
    return byteOfDigest(digest);
  };
  const commit = await findPageserverCommit(asking, position, signal);
  if (commit === 'Unknown') return 'Unknown';
  if (commit !== 'None') {
    const last = await compareLastCommit(asking, { ...range, readByte }, position, commit, signal);
    // WAL that a rescue or a compute has begun at this position has no commit before it.
    const beginsHere = last.lsn === position && isAtStart(position, asking.record.positions.baseline?.startLsn);
    if (!beginsHere) return last.continuity;
  }
  const isWithin = await isWithinRecord(readByte, position, range.segmentBytes);
  return isWithin === undefined ? 'Unknown' : isWithin ? 'No' : 'Yes';
}
