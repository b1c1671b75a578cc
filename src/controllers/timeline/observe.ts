import { toSafekeeperId } from '../../api/fields.ts';
import { withTombstones } from '../../domain/members/deletion.ts';
import { type SafekeeperId, sortedIds } from '../../domain/ids.ts';
import { type Lsn, maxLsn, minLsn, parseLsn } from '../../domain/lsn.ts';
import { deletionQuery } from '../../domain/members/absence.ts';
import { answersOf, hasAnswered, type Observation } from '../../domain/observation.ts';
import { resolveMembers } from '../../domain/members/recovery-members.ts';
import { EMPTY_MEMORY, isStillMissing } from '../../domain/recovery/recovery-memory.ts';
import type { PageserverPosition } from '../../domain/rescue/pageserver.ts';
import type { Ingested, Shortfall } from '../../domain/history/ingested.ts';
import { isUnderWay } from '../../domain/rescue/rescue.ts';
import { withoutTraces } from '../../domain/rescue/seed.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { readProcess } from '../access/connection/safekeeper-handle.ts';
import { isNamedNowhere } from '../../recovery/access/ownership.ts';
import { movesOf } from '../state/replacements.ts';
import { type Loss, nextPullAtMs, withCorrectedDate, reportedLoss } from '../state/losses.ts';
import type { Check } from '../state/schedule.ts';
import { isReconcileRequested } from './decisions.ts';
import { askAfterRestart } from './after-restart.ts';
import { checkDisks } from './disk-checks.ts';
import { lastReads } from './ended.ts';
import { withFingerprints } from './fingerprints.ts';
import { withPageserverCommits } from './pageserver-commits.ts';
import { checkPageserverHistory } from './pageserver-history.ts';
import { memberSources } from './plan.ts';
import type { RecoveryTask } from '../recoveries/recovery-task.ts';
import { readAll } from '../recoveries/replica-reads.ts';
import type { Observed, ReconcileContext } from './steps.ts';
import type { RescueEntry } from '../../api/rescue.ts';

/**
 * The first step of a reconcile: it reads the replicas, and runs any due checks of their WAL files. `ended` is a recovery that has just
 * ended.
 */
export async function observe(
  context: ReconcileContext,
  ended: RecoveryTask | undefined,
  { fileRound }: Check,
  signal: AbortSignal,
): Promise<Observed> {
  const { cluster, record, tracking, clock } = context;
  const isRequested = isReconcileRequested(context);
  tracking.follow(cluster.safekeepers);
  if (isRequested) retryAtOnce(context);
  if (isRequested || record.isStale) tracking.disks.expire();

  if (record.verdict === undefined) await readFirstPosition(context, signal);

  const ids = replicasToRead(context);
  const known = isRequested || record.isStale ? undefined : lastReads(ended, ids, tracking.readUntilMs, clock);
  let round = await readAndCompare(context, ids, known, signal);
  // If the pageserver has restarted since its position was read, begin again: first the new position, and then the replicas.
  if (round.hasPageserverRestarted && (await cluster.pageservers?.positions.readNow(context.timeline, signal)) === true)
    round = await readAndCompare(context, ids, undefined, signal);
  const { readAtMs, ingested, ownership } = round;
  const observation = await followLosses(context, round.observation, signal);
  rememberReads(context, observation);
  // Skip the check of WAL files while a recovery runs, so that the check does not compete with the pull for the donor's disk.
  if (tracking.task === undefined) await checkDisks(context, observation, fileRound, signal);
  const checked =
    known === undefined ? await checkPageserverHistory(context, observation, ingested, signal) : undefined;
  return { ...context, observation, readAtMs, ingested: checked, ownership };
}

/**
 * Before the operator's first reconcile of a timeline, waits to learn how far the pageserver has read its WAL. That is needed in two cases:
 * - No operator has seen the timeline before, so there are no stored positions that could show a loss of WAL.
 * - A rescue of the timeline was interrupted. Only the pageserver shows whether Postgres can start on the replicas that the rescue left.
 */
async function readFirstPosition(context: ReconcileContext, signal: AbortSignal): Promise<void> {
  const { cluster, record, timeline } = context;
  const positions = cluster.pageservers?.positions;
  if (!record.isInherited) await positions?.readNew(timeline, signal);
  else if (isRescueLost(context) && positions?.ingested(timeline) === undefined)
    await positions?.readNow(timeline, signal);
}

/**
 * Whether a rescue was cut off while it was creating seeds, because somebody deleted the SafekeeperTimeline. That object held the rescue's
 * state, so the rescue will never finish.
 */
function isRescueLost({ record, rescue }: ReconcileContext): boolean {
  return rescue === undefined && record.memberFacts.isHalfSeeded;
}

/** Reads the replicas, unless their statuses are already `known`, and compares their WAL with the baseline and with the pageserver. */
async function readAndCompare(
  context: ReconcileContext,
  ids: readonly SafekeeperId[],
  known: Observation | undefined,
  signal: AbortSignal,
) {
  const { record, clock } = context;
  const readAtMs = clock.monotonicMs();
  const ingested = lastIngested(context);
  const reads = await withAllMembers(context, known ?? (await read(context, ids, signal)), signal);
  const corrected = () => withTombstones(reads, record.memberFacts, record.positions.baseline);
  await askWhetherDeleted(context, corrected(), signal);
  const ownership = await askAfterRestart(context, reads, signal);
  const hashed = await withFingerprints(context, corrected(), signal);
  const compared = await withPageserverCommits(context, hashed, ingested, signal);
  const hasPageserverRestarted = compared === undefined;
  return { readAtMs, ingested, ownership, observation: compared ?? hashed, hasPageserverRestarted };
}

async function read(
  context: ReconcileContext,
  ids: readonly SafekeeperId[],
  signal: AbortSignal,
): Promise<Observation> {
  const reads = await withSurvivorLast(
    context,
    await withStartedCompute(context, await readAll(context, ids, signal), signal),
    signal,
  );
  return mayHaveTraces(context) ? withoutTraces(reads) : reads;
}

/**
 * Whether the safekeepers' responses may be misleading, because a rescue is replacing their replicas with new, empty ones. For example, a
 * safekeeper whose old replica the rescue has removed responds "deleted", although the timeline still exists.
 */
function mayHaveTraces({ rescue, record }: ReconcileContext): boolean {
  if (rescue === undefined) return record.memberFacts.isHalfSeeded;
  return (isUnderWay(rescue) || rescue.phase === 'Retired') && rescue.way === 'Pageserver';
}

/**
 * Rules out a false alarm about a previously healthy timeline. If a compute begins to stream WAL between the reads of two replicas, it
 * seems to stream to only some of them. This function then reads the replicas again. It reads all of them, because a replica that kept its
 * older status would seem to lag behind.
 */
async function withStartedCompute(
  context: ReconcileContext,
  reads: Observation,
  signal: AbortSignal,
): Promise<Observation> {
  const { verdict } = context.record;
  if (verdict === undefined || verdict.needsAttention || verdict.witnesses.length < verdict.memberCount) return reads;
  const states = new Set(answersOf(reads).map(({ status }) => status.compute));
  const isStarting = states.has('Streaming') && states.has('Connected');
  return isStarting ? await readAll(context, [...reads.keys()], signal) : reads;
}

/**
 * While a rescue is planned and a compute is writing, reads the survivor (the replica that the rescue would keep) again if it seems to lack
 * commits.
 *
 * Say that the survivor was read at 0/400, and a moment later another replica reported a commit at 0/500. The survivor may well have that
 * commit by now. Without a second read, this plan would count the commit as lost and the next plan would not. The plan's id would change,
 * and a person's approval of the old id would no longer be valid.
 */
async function withSurvivorLast(
  context: ReconcileContext,
  reads: Observation,
  signal: AbortSignal,
): Promise<Observation> {
  const { phase, survivor } = context.status.rescue ?? {};
  if (phase !== 'Planned') return reads;
  const answers = answersOf(reads);
  const own = answers.find(({ id }) => Number(id) === survivor);
  if (own?.status.compute !== 'Streaming') return reads;
  const isOvertaken = answers.some(
    ({ status }) => status.term === own.status.term && status.commitLsn > own.status.flushLsn,
  );
  if (!isOvertaken) return reads;
  // Only the survivor is read again. Next to its newer status, the other replicas would seem to lag behind. So keep the survivor's first
  // status too (`firstStatus`), and compare the other replicas with that.
  const firstStatus = reads.get(own.id)?.firstStatus ?? own.status;
  const again = await readAll(context, [own.id], signal);
  return new Map([...reads, ...[...again].map(([id, reading]) => [id, { ...reading, firstStatus }] as const)]);
}

/**
 * The pageserver's last known position. If the operator has just restarted and has not read the position yet, it is taken from the stored
 * rescue plan.
 *
 * While a rescue without a survivor is planned, the result's `shortfall` holds the position at the time of planning. That lets the caller
 * see whether the pageserver has advanced since.
 */
function lastIngested(context: ReconcileContext): Ingested | undefined {
  const { cluster, status } = context;
  const { rescue } = status;
  const read = lastPosition(context);
  const lsn = parseLsn(rescue?.pageserverLsn ?? '');
  if (cluster.pageservers === undefined || rescue === undefined || lsn === undefined) return read;
  const absent = rescue.absent.map(toSafekeeperId);
  if (!isOpen(rescue)) return isReseeding(status) ? withOpenShortfall(read, lsn, absent) : read;
  const ingested = read ?? { lowestLsn: lsn, highestLsn: lsn };
  if (rescue.survivor !== undefined) return ingested;
  return {
    ...ingested,
    shortfall: { lsn, mayHaveForgotten: mayHaveForgotten(rescue, lsn, read), absent, source: sourceOf(rescue) },
  };
}

/**
 * The pageserver's last known position.
 *
 * After creating seeds, a rescue may have to write one WAL record so that Postgres can start. If somebody deletes the SafekeeperTimeline
 * before that, the record is never written. The result then has `lacksRecord` set.
 */
function lastPosition(context: ReconcileContext): PageserverPosition | undefined {
  const read = context.cluster.pageservers?.positions.ingested(context.timeline);
  return isRescueLost(context) && read?.isStartable === false ? { ...read, lacksRecord: true } : read;
}

function mayHaveForgotten(rescue: RescueEntry, plannedLsn: Lsn, read: PageserverPosition | undefined): boolean {
  const committedLsn = maxLsn(plannedLsn, parseLsn(rescue.committedLsn) ?? plannedLsn);
  // A pageserver forgets the WAL after its last upload when it restarts, or when the tenant moves to another pageserver. In both cases its
  // start time differs from the one stored with the rescue plan. Any difference counts, because the other pageserver may have started
  // earlier.
  const [nowMs = NaN, plannedMs] = [read?.startedMs, Date.parse(rescue.times?.pageserverStarted ?? '')];
  const isOtherProcess = Math.abs(nowMs - plannedMs) > 0;
  return isOtherProcess || minLsn(plannedLsn, read?.highestLsn ?? plannedLsn) < committedLsn;
}

/**
 * Whether the replicas still lack WAL that the pageserver needs next, which is the problem that the rescue has to solve. Stays true forever
 * if the timeline was retired because of that missing WAL.
 */
function isOpen({ phase, isReplayed, refusal }: RescueEntry): boolean {
  if (phase === 'Retired') return refusal === 'WalBehindGap';
  return phase === 'Planned' || (phase === 'Uploading' && isReplayed !== true);
}

function sourceOf({ source, lsn: end }: RescueEntry): Shortfall['source'] {
  const lsn = parseLsn(end);
  return source === undefined || lsn === undefined ? undefined : { id: toSafekeeperId(source), lsn };
}

/**
 * Whether a rescue is replacing the timeline's replicas with seeds. A rescue that was abandoned halfway still counts, until the next rescue
 * is planned.
 */
function isReseeding({ rescue, state }: ReconcileContext['status']): boolean {
  if (rescue === undefined || rescue.survivor !== undefined) return false;
  if (rescue.phase === 'Abandoned') return state?.startsWith('Rescuing') === true;
  return ['Uploading', 'Feeding', 'Probing', 'Replaying', 'Seeding'].includes(rescue.phase);
}

/**
 * The pageserver's position while a rescue creates seeds. The result's `shortfall` says that no replica reaches this position.
 *
 * Normally `shortfall` keeps the position at which the rescue was planned, and a pageserver that gets further shows that a compute has
 * supplied the missing WAL. At this stage, though, the rescue itself may be sending WAL to the pageserver. So `shortfall` follows the
 * current position, and no such conclusion is drawn.
 */
function withOpenShortfall(read: Ingested | undefined, plannedLsn: Lsn, absent: readonly SafekeeperId[]): Ingested {
  const ingested = read ?? { lowestLsn: plannedLsn, highestLsn: plannedLsn };
  return { ...ingested, shortfall: { lsn: ingested.lowestLsn, absent } };
}

/** Ends the timeline's backoffs, after a person has set the annotation `reconcile-at`. */
function retryAtOnce({ tracking, record, clock }: ReconcileContext): void {
  tracking.endBackoff(clock.monotonicMs());
  record.learn({
    losses: new Map([...record.losses].map(([id, loss]) => [id, { ...loss, unloadableUntilMs: undefined }])),
  });
}

/** The safekeepers to read: all that are known to be members of the timeline or to have it, and their successors. */
function replicasToRead({ spec, record, cluster }: ReconcileContext): SafekeeperId[] {
  const { members, replaced, holders } = record.memberFacts;
  const held = holders.filter((id) => cluster.safekeepers.has(id));
  const listed = cluster.timelines.listers(record).map(({ id }) => id);
  return withSuccessors([...(spec?.members ?? []), ...members, ...replaced, ...held, ...listed], cluster);
}

/** Reads the replicas again if the first read has revealed further members. While the members are unknown, all safekeepers are read. */
async function withAllMembers(
  context: ReconcileContext,
  reads: Observation,
  signal: AbortSignal,
): Promise<Observation> {
  const { cluster } = context;
  const resolution = resolveMembers(reads, memberSources(context));
  const members =
    'members' in resolution
      ? [...resolution.members.all, ...(resolution.members.former ?? [])]
      : cluster.safekeepers.keys();
  const ids = sortedIds([...reads.keys(), ...withSuccessors([...members], cluster)]);
  return ids.length === reads.size ? reads : await read(context, ids, signal);
}

function withSuccessors(ids: readonly SafekeeperId[], { spec }: ClusterRuntime): SafekeeperId[] {
  const moves = movesOf(spec);
  return sortedIds([...ids, ...ids.flatMap((id) => moves.get(id) ?? [])]);
}

async function askWhetherDeleted(
  { cluster, record, timeline, clock }: ReconcileContext,
  reads: Observation,
  signal: AbortSignal,
): Promise<void> {
  const { ownership, safekeepers, spec } = cluster;
  if (ownership === undefined) return;
  const query = deletionQuery(reads, record, {
    nowMs: clock.monotonicMs(),
    gracePeriodMs: spec.recovery.gracePeriodMs,
  });
  if (query === undefined) return;
  const { lacking, holder, sinceMs } = query;
  const isDeleted =
    holder === undefined
      ? await isNamedNowhere(ownership, safekeepers.keys(), timeline, sinceMs, signal)
      : (await ownership.of(holder, timeline, sinceMs, signal, 'Existence')) === 'Deleted';
  if (isDeleted) record.learnDeletion(lacking, 'Controller');
}

/**
 * Remembers each lost replica, together with the start time of the safekeeper process that reports the loss. The loss is remembered even
 * while the safekeeper does not respond, because the same process may respond again later.
 */
async function followLosses(
  { cluster, record, timeline, tracking, clock }: ReconcileContext,
  reads: Observation,
  signal: AbortSignal,
): Promise<Observation> {
  const losses = new Map<SafekeeperId, Loss>();
  const observation = new Map(reads);
  for (const reading of reads.values()) {
    const { id, answer } = reading;
    const known = record.losses.get(id);
    if (known !== undefined && !hasAnswered(answer)) losses.set(id, known);
    if (!hasAnswered(answer) && cluster.isWaiting(id))
      observation.set(id, {
        ...reading,
        answer: { ...answer, problem: 'it has not started, because restore is still running', isRestoring: true },
      });
    if (answer.kind !== 'NotFound') continue;
    const isUnbroken = known !== undefined && !record.isStale && isStillMissing(tracking.memory, id);
    // A loss is stored with the start time of the safekeeper's process, and reading that time costs a request. A safekeeper that neither
    // had the timeline nor is known to have lost it is probably no member. For such a safekeeper, the start time from the last scan will
    // do.
    const process = async () =>
      record.memberFacts.holders.includes(id) || known !== undefined
        ? await readProcess(cluster.safekeepers.get(id), signal)
        : cluster.inventory.views.get(id)?.process;
    const loss = withCorrectedDate(isUnbroken ? known : reportedLoss(known, await process(), clock), clock);
    if (known === undefined) cluster.noteLoss(id, loss);
    const seal = cluster.sealOf(id, timeline) ?? unreportedSeal(cluster, id, loss);
    const unloadableUntilMs = nextPullAtMs(loss, seal !== undefined, clock.monotonicMs());
    const isUnloadable = unloadableUntilMs !== undefined;
    losses.set(id, { ...loss, unloadableUntilMs });
    if (isUnloadable && seal !== 'Managed') observation.set(id, { ...reading, answer: { kind: 'NotLoaded' } });
    else if (seal !== undefined) observation.set(id, { ...reading, answer: { ...answer, seal } });
    else if (cluster.hasSkippedRestore(id) && record.memberFacts.holders.includes(id))
      observation.set(id, { ...reading, answer: { ...answer, hasSkippedRestore: true } });
  }
  signal.throwIfAborted();
  record.learn({ losses });
  return observation;
}

function unreportedSeal(cluster: ClusterRuntime, id: SafekeeperId, loss: Loss): 'Managed' | undefined {
  return loss.hasUnreportedSeal === true && cluster.mayRepair(id) ? 'Managed' : undefined;
}

/**
 * Remembers each safekeeper's response, and since when the safekeeper has been giving it. That can be earlier than this reconcile. A lost
 * replica counts from the first report of the loss, and an unreachable safekeeper from the time when a scan found it down.
 */
function rememberReads({ cluster, record, tracking, clock }: ReconcileContext, observation: Observation): void {
  const isFirst = tracking.memory === EMPTY_MEMORY;
  tracking.remember(observation, clock.monotonicMs(), ({ id, answer }) => {
    if (answer.kind === 'NotFound') return record.losses.get(id)?.reportedSinceMs;
    return isFirst && answer.kind === 'Unreachable' ? cluster.inventory.views.get(id)?.downSinceMs : undefined;
  });
}
