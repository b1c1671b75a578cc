import { startDeadline } from '../../../base/deadline.ts';
import { Failure } from '../../../base/failure.ts';
import { limits } from '../../../base/limits.ts';
import { type Continuity, continuityOf, fingerprintOf } from '../../../domain/fingerprint.ts';
import { isAtStart } from '../../../domain/history/history.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import { type Lsn, lsn } from '../../../domain/lsn.ts';
import type { PageserverCommit } from '../../../domain/rescue/pageserver.ts';
import { fingerprintToMatch } from '../../../domain/rescue/remote-history.ts';
import { byteOfDigest, hashOf } from '../../../safekeeper/http-api/wal-digest.ts';
import { readRecordLength } from '../../../safekeeper/wal/cut-record.ts';
import { hasNothingBefore, type SparseWal } from '../../../safekeeper/wal/last-commit.ts';
import { judgeLink } from '../../../safekeeper/wal/record-boundary.ts';
import { compareLastCommit } from '../pageserver-commits.ts';
import type { Observed } from '../steps.ts';

// Checks whether the WAL in remote storage continues the pageserver's WAL
// ("Remote storage and the pageserver" in docs/internals/histories.md).

type Asking = Pick<Observed, 'cluster' | 'timeline' | 'record'>;

/** The HTTP status with which the pageserver says that it has no commit up to the requested LSN. */
const HAS_NO_COMMIT = 412;
/**
 * The time limit for a whole comparison. A comparison takes up to 450 requests, and the safekeeper reads from remote storage for each of
 * them.
 */
const TIMEOUT_MS = 120_000;

/**
 * The time of the pageserver's last commit before `position`. A rescue compares it with the last such commit in remote storage, and uses
 * the WAL from there only if the two match. Throws a Failure if the pageserver does not report the time now, but may later.
 */
export async function findPageserverCommit(
  { cluster, timeline }: Asking,
  position: Lsn,
  signal: AbortSignal,
): Promise<PageserverCommit> {
  if (isAtStart(position, cluster.pageservers?.positions.ancestorOf(timeline)?.lsn)) return 'None';
  const [shard] = cluster.pageservers?.directory.shardsOf(timeline.tenantId) ?? [];
  const times = await shard?.client.timesOf(shard, timeline.timelineId, position, signal, limits.fingerprintTimeoutMs);
  if (times?.status === HAS_NO_COMMIT) return 'None';
  // Throw for any other error, so that the request is repeated. The error may be temporary, for example while the tenant is attached again,
  // and must not make the rescue give up the WAL in remote storage.
  if (times?.status !== 200)
    throw new Failure('UnexpectedAnswer', 'the pageserver does not report the time of its last commit');
  return times.lastCommitUs ?? 'Unknown';
}

/**
 * Whether the WAL in remote storage, as a safekeeper reads it, continues the pageserver's WAL at `position`. Throws a Failure if the
 * pageserver, the safekeeper or remote storage gives no answer now, but may later.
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
    const wal = { ...range, readByte };
    const last = await compareLastCommit(asking, wal, position, commit, signal);
    // A rescue or a compute may have created the timeline again exactly at `position`. The WAL in remote storage then begins there, and has
    // no earlier commit to compare with the pageserver's. In that case, go on and check only that `position` is not in the middle of a WAL
    // record.
    const beginsHere =
      last.lsn === position &&
      (isAtStart(position, asking.record.positions.baseline?.startLsn) || (await hasNothingBefore(wal, position)));
    if (!beginsHere) return last.continuity;
  }
  // A record length of 0 means that remote storage has zeros at this position, which no pageserver can read past. Replicas that were
  // created again at a higher LSN upload such zeros in place of the WAL before their start.
  if ((await readRecordLength(readByte, position, range.segmentBytes)) === 0) return 'No';
  const link = await judgeLink(readByte, position, range.segmentBytes);
  return link === undefined ? 'Unknown' : link === 'Impossible' ? 'No' : 'Yes';
}

/**
 * Whether the WAL in remote storage differs from the WAL that the operator saw on the replicas. The operator has stored a digest of one
 * range of that WAL (the baseline's fingerprint), and compares it with a digest of the same range in remote storage. False if no stored
 * digest can be compared. Throws a Failure if remote storage cannot be read now.
 *
 * The replica on safekeeper `id` must be new and empty (a seed). A safekeeper with its own WAL files would read those instead.
 */
export async function contradictsBaseline(
  { cluster, timeline, record }: Asking,
  { id, ...range }: Pick<SparseWal, 'startLsn' | 'endLsn'> & { readonly id: SafekeeperId },
  position: Lsn,
  signal: AbortSignal,
): Promise<boolean> {
  const known = fingerprintToMatch(record.positions.baseline, position, range);
  if (known === undefined) return false;
  const window = { from: known.fromLsn, until: known.lsn };
  const digest = await cluster.safekeepers
    .get(id)
    ?.client.walDigest(timeline, window, limits.fingerprintTimeoutMs, signal);
  if (digest === undefined || (digest.kind === 'Unreadable' && digest.isStorageFailing === true))
    throw new Failure('UnexpectedAnswer', `safekeeper ${id} cannot read remote storage`);
  return digest.kind === 'Read' && continuityOf(known, [fingerprintOf(known, hashOf(digest), 0)]) === 'No';
}
