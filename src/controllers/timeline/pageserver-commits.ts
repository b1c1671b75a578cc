import { startDeadline } from '../../base/deadline.ts';
import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { judgeCommitTime, type SharedCommit } from '../../domain/fingerprint.ts';
import { hasWal, relate } from '../../domain/history/history.ts';
import type { Holder } from '../../domain/history/windows.ts';
import { type Lsn, lsn, minLsn } from '../../domain/lsn.ts';
import { answersOf, type Observation } from '../../domain/observation.ts';
import { findLastCommit } from '../../safekeeper/wal/last-commit.ts';
import { isWithinRecord } from '../../safekeeper/wal/record-boundary.ts';
import { hasOpenRescue } from './fingerprints.ts';
import { byteReaderOf } from './rescue/evidence.ts';
import type { ReconcileContext } from './steps.ts';

// Checks whether replicas have the pageserver's history, by the time of a commit ("The pageserver's last commit" in
// docs/internals/histories.md).

/** The most bytes from the end of one WAL record to the end of the next record's `xl_prev`, including a page header. */
const RECORD_START_BYTES_MAX = 56n;

/**
 * The time limit for comparing all replicas. One comparison can take a hundred requests in a row, so a limit for each
 * request is not enough.
 */
const TIMEOUT_MS = 20_000;

/** Rounds an LSN up to 8 bytes, because a pageserver's position includes the padding after a WAL record. */
const recordEnd = (end: Lsn) => lsn(((end + 7n) / 8n) * 8n);

/**
 * While it is in doubt whether replicas and pageserver have the same history, adds to each replica's status whether the
 * pageserver has that replica's commits.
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
 * Whether the replicas have to be compared with the pageserver. Comparing begins before a rescue is planned. Otherwise
 * even the rescue's first plan could give up the history that the pageserver has.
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
  const { cluster, timeline } = context;
  const [shard] = cluster.pageservers?.directory.shardsOf(timeline.tenantId) ?? [];
  const { timelineStartLsn: startLsn, flushLsn: endLsn, walSegmentSize: segmentBytes } = status;
  if (shard === undefined || position <= startLsn) return undefined;
  const timeAt = async (at: Lsn) =>
    (await shard.client.timesOf(shard, timeline.timelineId, at, signal, limits.fingerprintTimeoutMs)).lastCommitUs;
  const latestUs = await timeAt(position);
  if (latestUs === undefined) return undefined;
  const readByte = byteReaderOf(context, id, signal, limits.fingerprintTimeoutMs);
  const commit = await findLastCommit({ startLsn, endLsn, segmentBytes, readByte }, position);
  if (commit === undefined) {
    // A pageserver's position is always the end of a WAL record. If it is inside a record of this replica, their
    // histories differ.
    const isWithin =
      endLsn >= position + RECORD_START_BYTES_MAX && (await isWithinRecord(readByte, position, segmentBytes));
    return { continuity: isWithin === true ? 'No' : 'Unknown', lsn: position, askedLsn: position };
  }
  const earlierUs = commit.timeUs < latestUs ? await timeAt(commit.lsn) : undefined;
  return { continuity: judgeCommitTime(commit.timeUs, latestUs, earlierUs), lsn: commit.lsn, askedLsn: position };
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof Failure)) throw error;
}
