import { Failure } from '../../../base/failure.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../../../domain/ids.ts';
import { NO_MEMBERSHIP } from '../../../domain/membership.ts';
import { statusOf } from '../../../domain/replicas/replica-state.ts';
import type { Rescue } from '../../../domain/rescue/rescue.ts';
import type { RescueStep } from '../../../domain/rescue/steps.ts';
import { borrowedBy, LOWERED_START_LSN, seedSettings, writerOf } from '../../../domain/rescue/seed.ts';
import { SEGMENT_BYTES } from '../../../domain/lsn.ts';
import { encodeEmptyRecord } from '../../../safekeeper/wal/empty-record.ts';
import { walPageMagic } from '../../../safekeeper/wal/wal-page.ts';
import { isForced } from '../../access/pageservers/forced-timeout.ts';
import type { Observed } from '../steps.ts';
import { hearsCompute } from './listen.ts';
import { compareRemoteWal, contradictsBaseline } from './remote-commit.ts';

/** The steps that change a safekeeper or a pageserver. */
export type Change = Exclude<
  RescueStep,
  { kind: 'SaveState' | 'Wait' | 'Refuse' | 'Copy' | 'Restart' | 'CannotProbe' | 'MoveAway' | 'Reopen' | 'AwaitWrite' }
>;

/**
 * Carries out one step of a rescue. Each step may safely be repeated. Returns the rescue's new state, which the caller has to store. Throws
 * a Failure if the step fails.
 */
export async function perform(observed: Observed, rescue: Rescue, step: Change, signal: AbortSignal): Promise<Rescue> {
  const { timeline } = observed;
  const clientOf = (id: SafekeeperId) => clientIn(observed, id);
  const name = ({
    kind,
    id,
    lsn,
    writer,
    vote,
  }: Extract<RescueStep, { kind: 'SetTermHistory' | 'ResetGeneration' }>) => {
    const votes = { term: vote, history: [{ term: writer, lsn }] };
    return clientOf(id).overwrite(
      timeline,
      { votes, ...(kind === 'ResetGeneration' && { membership: NO_MEMBERSHIP }) },
      signal,
    );
  };
  switch (step.kind) {
    case 'ForceUpload':
      return await forceUpload(observed, rescue, step.dropsEmptyRecords === true, signal);
    case 'ResetCheckpointTimeout':
      await uploadsOf(observed).reset(timeline.tenantId, rescue.checkpointTimeout, signal);
      return { ...rescue, checkpointTimeout: undefined };
    case 'Exclude':
      await exclude(observed, step, signal);
      return rescue;
    case 'Create': {
      const settings = seedSettings(step.seed);
      const borrows = step.isExcluded && settings.membership.generation === 0;
      const membership = borrows ? borrowedBy(step.id) : settings.membership;
      await clientOf(step.id).createTimeline({ timeline, ...settings, membership }, signal);
      const writer = writerOf(step.seed);
      if (borrows) await name({ kind: 'ResetGeneration', id: step.id, lsn: step.seed.lsn, writer, vote: writer });
      return rescue;
    }
    case 'ResetGeneration':
    case 'SetTermHistory':
      await name(step);
      return rescue;
    case 'SetCommit':
      await clientOf(step.id).setCommit(timeline, step.lsn, signal);
      return rescue;
    case 'CompareRemoteWal':
      return (await compareThroughSeed(observed, step, signal)) === 'Yes' ? step.ifSame : step.otherwise;
    case 'ResetStart':
      await clientOf(step.id).setStart(timeline, step.lsn, signal);
      return rescue;
    case 'ListenForCompute':
      return (await hearsCompute(step.ids.map(clientOf), timeline, observed.clock, signal)) ? rescue : step.ifSilent;
    case 'AppendRecord':
      await appendRecord(observed, step, signal);
      return rescue;
    case 'Fence':
      await Promise.all(step.ids.map((id) => clientOf(id).termBump(timeline, step.term, signal)));
      return rescue;
  }
}

/** Deletes a replica with Neon's exclusion request. The safekeeper keeps a note of the deletion (a tombstone). */
async function exclude(observed: Observed, { id, seed }: Extract<Change, { kind: 'Exclude' }>, signal: AbortSignal) {
  const { timeline, observation } = observed;
  const client = clientIn(observed, id);
  if (seed !== undefined) await client.createTimeline({ timeline, ...seedSettings(seed) }, signal);
  // Send the exclusion with membership generation 0. Afterwards the safekeeper accepts the timeline again only with a higher generation
  // than the exclusion had. So an exclusion with the current generation would block the replica that the rescue creates next.
  //
  // A safekeeper refuses an exclusion whose generation is lower than the replica's. So first set the replica's generation to 0 too.
  if ((statusOf(observation, id)?.membership.generation ?? 0) > 0)
    await client.overwrite(timeline, { membership: NO_MEMBERSHIP }, signal);
  await client.exclude(timeline, NO_MEMBERSHIP, signal);
}

/**
 * Makes the pageserver upload its data to remote storage. If the pageserver refuses an immediate upload, this function shortens the
 * tenant's `checkpoint_timeout` instead.
 *
 * That takes two calls, so that the original timeout can be put back even after a crash of the operator. The first call only returns the
 * original timeout, which the caller stores in the status. The second call shortens it. If another timeline's rescue has already shortened
 * the timeout, it is left to that rescue to put it back.
 */
async function forceUpload(observed: Observed, rescue: Rescue, drops: boolean, signal: AbortSignal): Promise<Rescue> {
  const { cluster, timeline } = observed;
  const uploads = uploadsOf(observed);
  uploads.watch(timeline.tenantId);
  const position = cluster.pageservers?.positions.ingested(timeline)?.highestLsn;
  const isFlushed = position !== undefined && (await uploads.flush(timeline, position, signal));
  const setting = isFlushed ? undefined : await uploads.setting(timeline.tenantId, signal);
  if (setting !== undefined && !isForced(setting)) {
    if (setting !== rescue.checkpointTimeout) return { ...rescue, checkpointTimeout: setting };
    await uploads.force(timeline.tenantId, setting, signal);
  }
  const hasQuorum = (other: TenantTimelineId) => {
    const { isStale = true, verdict } = cluster.timelines.get(formatTenantTimelineId(other)) ?? {};
    return (
      !isStale && verdict?.conditions.some(({ type, status }) => type === 'QuorumIntact' && status === 'True') === true
    );
  };
  if (drops) await uploads.dropEmptyRecords(timeline, hasQuorum, signal);
  return rescue;
}

/**
 * Compares the WAL in remote storage with the pageserver's WAL and with the baseline. A safekeeper with a new, empty replica (a seed) does
 * the reading. A safekeeper refuses to read WAL before a replica's start LSN, so the seed's start is lowered for the comparison.
 */
async function compareThroughSeed(
  observed: Observed,
  { id, lsn, remoteLsn }: Extract<Change, { kind: 'CompareRemoteWal' }>,
  signal: AbortSignal,
) {
  const wal = { id, startLsn: LOWERED_START_LSN, endLsn: remoteLsn, segmentBytes: SEGMENT_BYTES };
  await clientIn(observed, id).setStart(observed.timeline, LOWERED_START_LSN, signal);
  try {
    if (await contradictsBaseline(observed, wal, lsn, signal)) return 'No';
    return await compareRemoteWal(observed, wal, lsn, signal);
  } finally {
    await clientIn(observed, id).setStart(observed.timeline, lsn, signal);
  }
}

/**
 * Sends one WAL record to the new replicas (seeds), because Postgres cannot start without that record. A first round of requests stores the
 * record on all seeds. Only then does a second round tell the seeds that the record is committed.
 */
async function appendRecord(observed: Observed, step: Extract<Change, { kind: 'AppendRecord' }>, signal: AbortSignal) {
  const { timeline, observation } = observed;
  const { ids, term, lsn: from, pgVersion } = step;
  const magic = walPageMagic(pgVersion * 10_000);
  if (magic === undefined)
    throw new Failure('UnexpectedAnswer', `the operator does not know the WAL format of Postgres ${pgVersion}`);
  const record = {
    timeline,
    term,
    from,
    pgVersion,
    segmentBytes: SEGMENT_BYTES,
    wal: encodeEmptyRecord(from, magic, SEGMENT_BYTES),
  };
  for (const isCommitted of [false, true])
    for (const id of ids) {
      const { flushLsn = from, membership = NO_MEMBERSHIP } = statusOf(observation, id) ?? {};
      const isStored = isCommitted || flushLsn > from;
      await clientIn(observed, id).pushWal(
        { ...record, generation: membership.generation, isStored, isCommitted },
        signal,
      );
    }
}

function clientIn({ cluster }: Observed, id: SafekeeperId) {
  const client = cluster.safekeepers.get(id)?.client;
  if (client === undefined) throw new Failure('Unreachable', `safekeeper ${id} is not in the cluster`);
  return client;
}

function uploadsOf({ cluster }: Observed) {
  if (cluster.pageservers !== undefined) return cluster.pageservers.uploads;
  throw new Failure('BadUsage', 'spec.pageservers has been removed: set it again');
}
