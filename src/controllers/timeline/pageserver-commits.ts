import { startDeadline } from '../../base/deadline.ts';
import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { type CommitTime, continuityOf, type Join, type SharedCommit } from '../../domain/fingerprint.ts';
import { type JoinProbe, searchJoin } from '../../domain/history/find-join.ts';
import type { Ingested } from '../../domain/history/ingested.ts';
import { possibleJoinsOf, unseenForkOf } from '../../domain/history/joined.ts';
import { hasWal, relate } from '../../domain/history/history.ts';
import { mayStreamOtherHistory } from '../../domain/rescue/foreign-compute.ts';
import type { Holder } from '../../domain/history/windows.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { type Lsn, lsn, minLsn } from '../../domain/lsn.ts';
import { answersOf, type Observation } from '../../domain/observation.ts';
import { byteOfDigest } from '../../safekeeper/http-api/wal-digest.ts';
import { endsWithoutCommit, findLastCommit, type SparseWal } from '../../safekeeper/wal/last-commit.ts';
import { isWithinRecord } from '../../safekeeper/wal/record-boundary.ts';
import { hasOpenRescue } from './fingerprints.ts';
import type { ReconcileContext } from './steps.ts';

// Checks whether replicas have the same history as the pageserver, by comparing commit timestamps
// ("The pageserver's last commit" in docs/internals/histories.md).

interface Asking extends Pick<ReconcileContext, 'cluster' | 'timeline'> {
  /** If given, collects the start times of the pageserver processes that respond. */
  readonly processes?: Set<number | undefined>;
}

/**
 * How many bytes must be read after an LSN to check that a WAL record begins there. They cover the record's header up to the end of its
 * field `xl_prev`, and a page header that may come in between.
 */
const RECORD_START_BYTES_MAX = 56n;

/**
 * The time limit for comparing all replicas. One comparison can take a hundred requests in a row, so a limit for each
 * request is not enough.
 */
const TIMEOUT_MS = 20_000;

/** The HTTP status with which a pageserver says that it has no commit up to an LSN. */
const NO_COMMIT_STATUS = 412;

/** Rounds an LSN up to a multiple of 8, because a pageserver's position includes the padding after a WAL record. */
const recordEnd = (end: Lsn) => lsn(((end + 7n) / 8n) * 8n);

/**
 * Compares each replica's last commit with the pageserver's, and adds the result to the replica's status. The comparison is made only while
 * the replicas may have a different history than the pageserver.
 *
 * Returns undefined if the pageserver's process has changed since its position (`ingested`) was read, because a match then proves nothing.
 * Say that the pageserver had read up to 0/400, crashed, and then read different WAL up to 0/400 from the replicas. Its last commit now
 * matches theirs, although the replicas lack the original commits.
 */
export async function withPageserverCommits(
  reconcile: ReconcileContext,
  observation: Observation,
  ingested: Ingested | undefined,
  signal: AbortSignal,
): Promise<Observation | undefined> {
  const context = { ...reconcile, processes: new Set([ingested?.startedMs]) };
  const { tracking } = context;
  if (ingested === undefined || !isHistoryInDoubt(context, observation, ingested)) {
    tracking.keepSharedCommits(undefined);
    return ingested === undefined ? untilPageserverIsRead(context, observation) : observation;
  }
  const [before, found] = [tracking.sharedCommits, new Map<string, SharedCommit>()];
  const compared = new Map(observation);
  using deadline = startDeadline(TIMEOUT_MS, 'comparing commits with the pageserver', signal);
  // Compare the replicas with the pageserver one at a time, so that a replica can reuse the result of an earlier replica with the same WAL.
  for (const holder of answersOf(observation).filter(({ status }) => hasWal(status))) {
    const { id, status } = holder;
    const position = minLsn(ingested.lowestLsn, recordEnd(status.flushLsn));
    const key = keyOf(ingested, holder, position);
    const sharedCommit =
      found.get(key) ??
      before?.get(key) ??
      (await compare(context, holder, position, deadline.signal).catch(ignoreFailure));
    signal.throwIfAborted();
    const reading = observation.get(id);
    if (sharedCommit === undefined || reading === undefined) continue;
    found.set(key, sharedCommit);
    const join = await checkJoin(context, holder, sharedCommit, ingested, { before, found }, deadline.signal);
    signal.throwIfAborted();
    const checked = join === undefined ? sharedCommit : { ...sharedCommit, join };
    compared.set(id, { ...reading, answer: { kind: 'Status', status: { ...status, sharedCommit: checked } } });
  }
  const isSameProcess = context.processes.size === 1;
  tracking.keepSharedCommits(isSameProcess ? found : undefined);
  return isSameProcess ? compared : undefined;
}

/**
 * Just after the operator has started, it does not know the pageserver's position yet. Until it does, this function treats a replica as not
 * responding if a new compute may have overwritten commits on that replica.
 *
 * Say that WAL was committed up to 0/400 (`baseline.owedLsn`), and a replica shows a new term that begins at 0/300. Only a comparison with
 * the pageserver can tell whether commits were overwritten. If the operator accepted the replica first, it would store the new term as
 * known, and never make that comparison.
 */
function untilPageserverIsRead({ cluster, record, timeline }: ReconcileContext, observation: Observation): Observation {
  const { baseline } = record.positions;
  const positions = cluster.pageservers?.positions;
  const doubted = answersOf(observation).filter(({ status }) => unseenForkOf(baseline, status) !== undefined);
  if (positions === undefined || doubted.length === 0) return observation;
  const reading = positions.read(timeline);
  if (reading !== undefined && reading.answer.kind !== 'Position') return observation;
  // The comparison needs a pageserver position that was read before the replicas. This reconcile has read the replicas already, so request
  // another reconcile as soon as the position is known.
  if (reading === undefined) positions.read(timeline, () => cluster.enqueue(record, 'user'));
  else cluster.enqueue(record, 'user');
  const answer = { kind: 'Unknown', problem: "its WAL has not been compared with the pageserver's yet" } as const;
  return new Map(
    [...observation].map(([id, each]) => [id, doubted.some((holder) => holder.id === id) ? { ...each, answer } : each]),
  );
}

/**
 * Whether the replicas' commits have to be compared with the pageserver's commits. They are compared during a rescue, and as soon as the
 * operator sees or suspects two different histories. Waiting until a rescue is planned would be too late: the first plan could then give up
 * the history that the pageserver has.
 */
function isHistoryInDoubt(context: ReconcileContext, observation: Observation, ingested: Ingested): boolean {
  if (hasOpenRescue(context) || mayStreamOtherHistory(observation, ingested)) return true;
  const { baseline } = context.record.positions;
  if (baseline === undefined) return false;
  return (
    baseline.conflict !== undefined ||
    answersOf(observation).some(
      ({ status }) => relate(baseline, status).kind === 'Other' || unseenForkOf(baseline, status) !== undefined,
    )
  );
}

/**
 * The cache key for the comparison of a replica's commits with the pageserver's. A cached result is valid until the pageserver restarts, or
 * the replica's WAL changes.
 */
function keyOf({ startedMs }: Ingested, { id, status }: Holder, position: Lsn): string {
  const digests = (status.fingerprints ?? []).map((each) => `${each.lsn}:${each.digest}`);
  return [startedMs, position, status.flushLsn, status.lastLogTerm, ...(digests.length > 0 ? digests : [id])].join(' ');
}

async function compare(
  context: Asking,
  { id, status }: Holder,
  position: Lsn,
  signal: AbortSignal,
): Promise<SharedCommit | undefined> {
  if (position <= status.timelineStartLsn) return undefined;
  const latestUs = await lastCommitTime(context, position, signal);
  const wal = walOf(context, { id, status }, signal);
  if (latestUs !== undefined) return await compareLastCommit(context, wal, position, latestUs, signal);
  // The pageserver reports no commit to compare with. The histories are still known to differ if the pageserver's position lies inside one
  // of the replica's WAL records.
  return (await splitsRecord(wal, position)) ? { continuity: 'No', lsn: position, askedLsn: position } : undefined;
}

/**
 * Cached results of comparisons with the pageserver: `before` has those of the previous reconcile, and `found` collects those of this one.
 */
interface Cache {
  readonly before: ReadonlyMap<string, SharedCommit> | undefined;
  readonly found: Map<string, SharedCommit>;
}

/**
 * Checks whether the pageserver has *joined* two histories: it has read another history first, and then gone on with this replica's WAL
 * (see domain/history/joined.ts). The check is made only if all of these hold, and otherwise the result is undefined:
 * - The replica has the pageserver's last commit. `last` is the result of that comparison.
 * - The replica's WAL may diverge from a known history before that commit.
 * - The replica is not known to be damaged.
 *
 * A definite result is cached, because later WAL cannot change it. The check is repeated only if the pageserver restarts, or if there is a
 * change in the replica's start LSN, its last term, or the LSNs at which it may diverge.
 */
async function checkJoin(
  context: Asking & Pick<ReconcileContext, 'record'>,
  { id, status }: Holder,
  last: SharedCommit,
  ingested: Ingested,
  { before, found }: Cache,
  signal: AbortSignal,
): Promise<Join | undefined> {
  const { record } = context;
  if (last.continuity !== 'Yes' || last.askedLsn !== ingested.lowestLsn) return undefined;
  const forks = possibleJoinsOf(record.positions.baseline, status, ingested).filter((fork) => fork <= last.lsn);
  if (forks.length === 0 || record.memberFacts.damaged.includes(id)) return undefined;
  const key = ['join', ingested.startedMs, id, status.timelineStartLsn, status.lastLogTerm, ...forks].join(' ');
  const probe = joinProbeOf(context, walOf(context, { id, status }, signal), signal);
  const join = before?.get(key)?.join ?? (await searchJoin(probe, forks, ingested).catch(ignoreFailure));
  if (join !== undefined && join.kind !== 'Unknown') found.set(key, { ...last, join });
  return join ?? { kind: 'Unknown' };
}

/**
 * Whether the pageserver's `position` lies inside a record of this WAL. If so, this WAL and the pageserver have different histories,
 * because a pageserver's position is always the end of a record in its own history.
 */
async function splitsRecord({ endLsn, readByte, segmentBytes }: SparseWal, position: Lsn): Promise<boolean> {
  return (
    endLsn >= position + RECORD_START_BYTES_MAX && (await isWithinRecord(readByte, position, segmentBytes)) === true
  );
}

/**
 * Checks whether a replica's WAL (`wal`) has the same history as the pageserver. For that, the replica and the pageserver must agree on the
 * timestamp of the last commit before the LSN `position`. `timeUs` is that timestamp according to the pageserver.
 */
export async function compareLastCommit(
  asking: Asking,
  wal: SparseWal,
  position: Lsn,
  timeUs: bigint,
  signal: AbortSignal,
): Promise<SharedCommit> {
  const commit = await findLastCommit(wal, position);
  if (commit === undefined)
    return { continuity: (await splitsRecord(wal, position)) ? 'No' : 'Unknown', lsn: position, askedLsn: position };
  const earlierUs = commit.timeUs < timeUs ? await lastCommitTime(asking, commit.lsn, signal) : undefined;
  return { continuity: continuityOf<CommitTime>({ timeUs, earlierUs }, [commit]), lsn: commit.lsn, askedLsn: position };
}

async function lastCommitTime(asking: Asking, at: Lsn, signal: AbortSignal) {
  return (await askPageserver(asking, at, signal))?.lastCommitUs;
}

async function askPageserver({ cluster, timeline, processes }: Asking, at: Lsn, signal: AbortSignal) {
  const [shard] = cluster.pageservers?.directory.shardsOf(timeline.tenantId) ?? [];
  const times = await shard?.client.timesOf(shard, timeline.timelineId, at, signal, limits.fingerprintTimeoutMs);
  if (times?.startedMs !== undefined) processes?.add(times.startedMs);
  return times;
}

function joinProbeOf(asking: Asking, wal: SparseWal, signal: AbortSignal): JoinProbe {
  const times = new Map<Lsn, bigint | undefined>();
  const timeAt = async (position: Lsn) => {
    if (times.has(position)) return times.get(position);
    const { status, lastCommitUs } = (await askPageserver(asking, position, signal)) ?? {};
    // Throw on an error response, instead of treating it as "no commit". `searchJoin` finds commits by looking for LSNs at which this
    // function's result changes. A wrong "no commit" would be such a change, and so would look like a commit.
    if (lastCommitUs === undefined && status !== NO_COMMIT_STATUS)
      throw new Failure('UnexpectedAnswer', `the pageserver has responded with status ${status}`);
    times.set(position, lastCommitUs);
    return lastCommitUs;
  };
  return {
    timeAt,
    hasCommit: async (position) => {
      const timeUs = await timeAt(position);
      if (timeUs === undefined) return { continuity: 'Unknown', lsn: position };
      return await compareLastCommit(asking, wal, position, timeUs, signal);
    },
    endsWithoutCommit: (position) => endsWithoutCommit(wal, position),
    replicaTimeBetween: async (startLsn, untilLsn) => (await findLastCommit({ ...wal, startLsn }, untilLsn))?.timeUs,
  };
}

function walOf(asking: Asking, { id, status }: Holder, signal: AbortSignal): SparseWal {
  const { timelineStartLsn: startLsn, flushLsn: endLsn, walSegmentSize: segmentBytes } = status;
  return { startLsn, endLsn, segmentBytes, readByte: byteReaderOf(asking, id, signal, limits.fingerprintTimeoutMs) };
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
