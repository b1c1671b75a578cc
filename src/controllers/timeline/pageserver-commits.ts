import { startDeadline } from '../../base/deadline.ts';
import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { type CommitTime, continuityOf, type SharedCommit } from '../../domain/fingerprint.ts';
import { hasWal, relate } from '../../domain/history/history.ts';
import type { Holder } from '../../domain/history/windows.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { type Lsn, lsn, minLsn } from '../../domain/lsn.ts';
import { answersOf, type Observation } from '../../domain/observation.ts';
import { byteOfDigest } from '../../safekeeper/http-api/wal-digest.ts';
import { findLastCommit, type SparseWal } from '../../safekeeper/wal/last-commit.ts';
import { isWithinRecord } from '../../safekeeper/wal/record-boundary.ts';
import { hasOpenRescue } from './fingerprints.ts';
import type { ReconcileContext } from './steps.ts';

// Checks whether replicas have the pageserver's history, by the time of a commit ("The pageserver's last commit" in
// docs/internals/histories.md).

type Asking = Pick<ReconcileContext, 'cluster' | 'timeline'>;

/**
 * The most bytes that can lie between the end of one WAL record and the end of the field `xl_prev` in the next record's header. A page
 * header may be among them.
 */
const RECORD_START_BYTES_MAX = 56n;

/**
 * The time limit for comparing all replicas. One comparison can take a hundred requests in a row, so a limit for each
 * request is not enough.
 */
const TIMEOUT_MS = 20_000;

/** Rounds an LSN up to 8 bytes, because a pageserver's position includes the padding after a WAL record. */
const recordEnd = (end: Lsn) => lsn(((end + 7n) / 8n) * 8n);

/**
 * Adds to each replica's status whether the pageserver has that replica's commits. This is done only while it is in doubt whether the
 * replicas and the pageserver have the same history.
 */
export async function withPageserverCommits(
  context: ReconcileContext,
  observation: Observation,
  ingestedLsn: Lsn | undefined,
  signal: AbortSignal,
): Promise<Observation> {
  const { tracking } = context;
  if (ingestedLsn === undefined || !isHistoryInDoubt(context, observation)) {
    tracking.keepSharedCommits(undefined);
    return observation;
  }
  const [before, found] = [tracking.sharedCommits, new Map<string, SharedCommit>()];
  const compared = new Map(observation);
  using deadline = startDeadline(TIMEOUT_MS, 'comparing commits with the pageserver', signal);
  // Compare the replicas one after the other, so that replicas with equal bytes can share one answer.
  for (const holder of answersOf(observation).filter(({ status }) => hasWal(status))) {
    const { id, status } = holder;
    const position = minLsn(ingestedLsn, recordEnd(status.flushLsn));
    const key = keyOf(context, holder, position);
    const sharedCommit =
      found.get(key) ??
      before?.get(key) ??
      (await compare(context, holder, position, deadline.signal).catch(ignoreFailure));
    signal.throwIfAborted();
    const reading = observation.get(id);
    if (sharedCommit === undefined || reading === undefined) continue;
    found.set(key, sharedCommit);
    compared.set(id, { ...reading, answer: { kind: 'Status', status: { ...status, sharedCommit } } });
  }
  tracking.keepSharedCommits(found);
  return compared;
}

/**
 * Whether the replicas' commits have to be compared with the pageserver's. That is so during a rescue, and as soon as two histories are
 * seen. If the comparison waited for a rescue to be planned, the first plan could give up the history that the pageserver has.
 */
function isHistoryInDoubt(context: ReconcileContext, observation: Observation): boolean {
  if (hasOpenRescue(context)) return true;
  const { baseline } = context.record.positions;
  if (baseline === undefined) return false;
  return (
    baseline.conflict !== undefined ||
    answersOf(observation).some((each) => relate(baseline, each.status).kind === 'Other')
  );
}

/**
 * The key under which a comparison is cached. Its result holds until the pageserver restarts, or the replica's bytes
 * change.
 */
function keyOf({ cluster, timeline }: ReconcileContext, { id, status }: Holder, position: Lsn): string {
  const { startedMs } = cluster.pageservers?.positions.ingested(timeline) ?? {};
  const digests = (status.fingerprints ?? []).map((each) => `${each.lsn}:${each.digest}`);
  return [startedMs, position, status.flushLsn, status.lastLogTerm, ...(digests.length > 0 ? digests : [id])].join(' ');
}

async function compare(
  context: ReconcileContext,
  { id, status }: Holder,
  position: Lsn,
  signal: AbortSignal,
): Promise<SharedCommit | undefined> {
  const { timelineStartLsn: startLsn, flushLsn: endLsn, walSegmentSize: segmentBytes } = status;
  const latestUs = position <= startLsn ? undefined : await lastCommitTime(context, position, signal);
  if (latestUs === undefined) return undefined;
  const readByte = byteReaderOf(context, id, signal, limits.fingerprintTimeoutMs);
  return await compareLastCommit(context, { startLsn, endLsn, segmentBytes, readByte }, position, latestUs, signal);
}

/**
 * Checks whether a replica's `wal` has the pageserver's history, by comparing the times of their last commits before `position`. `timeUs`
 * is the time of the pageserver's last commit before that LSN.
 */
export async function compareLastCommit(
  asking: Asking,
  wal: SparseWal,
  position: Lsn,
  timeUs: bigint,
  signal: AbortSignal,
): Promise<SharedCommit> {
  const commit = await findLastCommit(wal, position);
  if (commit === undefined) {
    // A pageserver's position is always the end of a WAL record. If it is inside a record of this WAL, their histories differ.
    const isWithin =
      wal.endLsn >= position + RECORD_START_BYTES_MAX &&
      (await isWithinRecord(wal.readByte, position, wal.segmentBytes));
    return { continuity: isWithin === true ? 'No' : 'Unknown', lsn: position, askedLsn: position };
  }
  const earlierUs = commit.timeUs < timeUs ? await lastCommitTime(asking, commit.lsn, signal) : undefined;
  return { continuity: continuityOf<CommitTime>({ timeUs, earlierUs }, [commit]), lsn: commit.lsn, askedLsn: position };
}

async function lastCommitTime({ cluster, timeline }: Asking, at: Lsn, signal: AbortSignal) {
  const [shard] = cluster.pageservers?.directory.shardsOf(timeline.tenantId) ?? [];
  return (await shard?.client.timesOf(shard, timeline.timelineId, at, signal, limits.fingerprintTimeoutMs))
    ?.lastCommitUs;
}

/** Reads single bytes of a replica's WAL, with one request each. */
export function byteReaderOf(
  { cluster, timeline }: Asking,
  id: SafekeeperId,
  signal: AbortSignal,
  timeoutMs: number = limits.probeTimeoutMs,
) {
  const client = cluster.safekeepers.get(id)?.client;
  return async (from: Lsn) => {
    const digest = await client?.walDigest(timeline, { from, until: lsn(from + 1n) }, timeoutMs, signal);
    return digest === undefined ? undefined : byteOfDigest(digest);
  };
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof Failure)) throw error;
}
