import { annotations } from '../../../api/names.ts';
import type { RescueEntry } from '../../../api/rescue.ts';
import { parseLsn } from '../../../domain/lsn.ts';
import { formatTenantTimelineId, type SafekeeperId } from '../../../domain/ids.ts';
import type { Members } from '../../../domain/members/members.ts';
import { parseDecision } from '../../../domain/rescue/decision.ts';
import { type RescueInput, type RescuePlan, type StorageReader } from '../../../domain/rescue/rescue-plan.ts';
import { withAgreedShards } from '../../../domain/history/shards.ts';
import { proposeHistory } from '../../../domain/replicas/conflict.ts';
import { showsNothingAfter, wasAtRest } from '../../../domain/rescue/last-commits.ts';
import { covers } from '../../../domain/start/restore-failure.ts';
import { isUnderWay, msInPhase } from '../../../domain/rescue/rescue.ts';
import { FLUSH_MS_MAX } from '../../../domain/rescue/reseed.ts';
import type { PageserverReading } from '../../access/pageservers/positions.ts';
import { annotationOf } from '../decisions.ts';
import type { Decision, Observed } from '../steps.ts';
import { ancestryOf } from './ancestry.ts';
import { findCutRecord, findLastingTombstones, findMembership, findRemoteWal, NO_ANSWER } from './evidence.ts';
import { findPageserverCommit } from './remote-commit.ts';
import { findSnapshots } from './snapshots.ts';

// Gathers the input for the rescue rules in domain/rescue.

/** Gathers the input for a rescue's plan or next step. To save requests, it reads only what the plan or the current phase can need. */
export async function gatherInput(
  observed: Observed,
  { input, planned }: Pick<Decision, 'input' | 'planned'>,
  members: Members,
  { answer: pageserver, unmovedMs }: PageserverReading,
  signal: AbortSignal,
): Promise<RescueInput> {
  const { cluster, timeline } = observed;
  const rescue = isUnderWay(observed.rescue) ? observed.rescue : undefined;
  const managed =
    cluster.spec.protection?.injectRestore === true
      ? members.all.filter((id) => cluster.repairOutlooks.isManaged(id))
      : [];
  const mayPlant = pageserver.kind === 'Position' && rescue?.way !== 'Survivor';
  const isFlushed = rescue !== undefined && msInPhase(input, rescue) >= FLUSH_MS_MAX;
  const [remote, { membership, movedTo }, hasLastingTombstones, emptyRecords, isNextRecordCut, pageserverCommit] =
    await Promise.all([
      mayPlant && (rescue?.phase ?? 'Probing') === 'Probing' ? findRemoteWal(observed, pageserver, signal) : undefined,
      mayPlant ? findMembership(observed, members, signal) : NO_ANSWER,
      mayPlant && mayExclude(observed, managed) ? findLastingTombstones(observed, members, signal) : undefined,
      isFlushed && pageserver.kind === 'Position' && !pageserver.isUploaded
        ? cluster.pageservers?.uploads.judgeEmptyRecords(timeline, signal).catch(() => undefined)
        : undefined,
      findCutRecord(observed, pageserver, unmovedMs, signal),
      commitForRestore(observed, signal),
    ]);
  const given = pendingAnnotation(observed);
  return {
    ...input,
    timeline,
    members,
    replaced: [...cluster.spec.replace.keys()],
    replicas: planned.replicas,
    baseline: historyFor(observed, planned, pageserver),
    doubtedTerm: doubtedTermOf(observed, planned, pageserver),
    hadOutdatedVoters: observed.record.memberFacts.hadOutdatedVoters,
    pageserver,
    lastCommit: lastCommitOf(observed.status.rescue),
    positionUnmovedMs: unmovedMs,
    remoteLsn: undefined,
    ...remote,
    pageserverCommit,
    membership,
    movedTo,
    managed,
    unrestartable: managed.filter((id) => cluster.repairOutlooks.strandingOf(id) !== undefined),
    readers: findReaders(observed, managed, hasLastingTombstones),
    ...findSnapshots(new Map(managed.map((id) => [id, cluster.podOf(id)])), timeline.timelineId),
    hasLastingTombstones,
    emptyRecords,
    isNextRecordCut,
    ancestry: ancestryOf(observed),
    decision: given === undefined ? undefined : parseDecision(given),
  };
}

/**
 * Asks the pageserver for the time of its last commit, if the rescue is about to use partial segments from remote storage. `restore` needs
 * that time to check that those segments continue the pageserver's WAL.
 */
async function commitForRestore(observed: Observed, signal: AbortSignal) {
  const { rescue } = observed;
  if (rescue?.phase !== 'Probing' || !rescue.readsPartialSegments) return undefined;
  return await findPageserverCommit(observed, rescue.lsn, signal).catch(() => undefined);
}

export function lastCommitOf(
  entry: Pick<RescueEntry, 'pageserverLsn' | 'times'> | undefined,
): RescueInput['lastCommit'] {
  const { lastKept, pageserverStarted = '' } = entry?.times ?? {};
  const lsn = parseLsn(entry?.pageserverLsn ?? '');
  if (lsn === undefined || lastKept === undefined) return undefined;
  return { lsn, atMs: Date.parse(lastKept), pageserverStartedMs: Date.parse(pageserverStarted) };
}

/**
 * Returns the baseline of the history that the rescue will keep. If the replicas have two conflicting histories, one is chosen while the
 * rescue is being planned. If the conflict appears only after the rescue has started, nothing is chosen, because the person who approved
 * the rescue did not know of the second history.
 */
function historyFor({ rescue, record }: Observed, planned: Decision['planned'], pageserver: RescueInput['pageserver']) {
  const logs = planned.replicas.flatMap(({ status }) => status ?? []);
  const chooses = !isUnderWay(rescue) && pageserver.kind === 'Position';
  const chosen = chooses ? proposeHistory(planned.baseline, logs, pageserver) : planned.baseline;
  // A tenant may be split over several pageservers (shards). The stored baseline says up to which LSN they all have the same WAL. Copy that
  // LSN into the result, because it stays true whichever history the rescue keeps.
  return chosen === undefined ? undefined : withAgreedShards(record.positions.baseline, chosen);
}

/**
 * A compute that has started on outdated replicas may have overwritten commits. If the rescue suspects a compute of that, this function
 * returns that compute's term. There are two cases:
 * - The replicas have two conflicting histories. The result is the highest term in either. It stays undefined until the pageserver's
 *   position is known, because only the pageserver can show which history to keep.
 * - The last rescue has rejected a running compute. The result is that compute's term, until another compute has committed on the rescued
 *   timeline.
 */
function doubtedTermOf({ rescue }: Observed, { baseline }: Decision['planned'], pageserver: RescueInput['pageserver']) {
  if (baseline?.conflict !== undefined) return pageserver.kind === 'Position' ? baseline.term : undefined;
  const hasRefused = rescue?.way === 'Pageserver' && rescue.phase === 'Done' && rescue.compute === 'Foreign';
  return hasRefused && baseline?.endLsn === rescue.lsn ? rescue.foreignTerm : undefined;
}

export function pendingAnnotation({ object, status }: Observed): string | undefined {
  const given = annotationOf(object, annotations.rescue);
  return given === status.lastHandledRescue ? undefined : given;
}

/** Whether the pageserver does not know the timeline at all, not even as an archived one. */
export async function isDeletedAtPageserver({ cluster, timeline }: Observed, signal: AbortSignal): Promise<boolean> {
  try {
    const [shard] = cluster.pageservers?.directory.shardsOf(timeline.tenantId) ?? [];
    return (
      (await shard?.client.offloadedOf(shard, signal))?.some((each) => each.timelineId === timeline.timelineId) ===
      false
    );
  } catch {
    signal.throwIfAborted();
    return false;
  }
}

/**
 * Whether the timeline was idle just before its replicas were lost. If the rescue plan in the status already says that it was idle, that
 * answer stands. It changes only if WAL turns up after the last commit that the stored plan knew of.
 */
export function judgeRest(
  { status, record, cluster, clock }: Observed,
  plan: RescuePlan,
  pageserverStarted = '',
): boolean {
  const { rescue } = status;
  const restedAt = rescue?.wasAtRest === true ? parseLsn(rescue.committedLsn) : undefined;
  if (restedAt !== undefined) return showsNothingAfter(plan, restedAt);
  return wasAtRest(plan, {
    lastRead: record.lastRest,
    roundMs: cluster.schedule.intervalMs,
    pageserverStartedMs: Date.parse(pageserverStarted),
    wallTimeMs: clock.wallTimeMs(),
  });
}

/**
 * Whether the rescue may need an exclusion: Neon's request that removes a replica from a safekeeper, and keeps computes from creating it
 * again. In pods without `restore`, the rescue may always need one. In pods with `restore`, it may need one only if some member has nothing
 * for this timeline: no replica, and no placeholder from `restore` (a seal).
 */
function mayExclude({ observation }: Observed, managed: readonly SafekeeperId[]): boolean {
  const answers = managed.map((id) => observation.get(id)?.answer);
  return managed.length === 0 || answers.some((answer) => answer?.kind === 'NotFound' && answer.seal === undefined);
}

/**
 * The members whose `restore` container can search remote storage for partial segments (uploads of unfinished WAL files).
 *
 * Empty if any member runs an old Neon. Before a search, the rescue may have to block the timeline with a tombstone, so that no compute
 * creates an empty replica meanwhile. An old Neon keeps that tombstone until the safekeeper restarts, and would refuse the rescue's own new
 * replica too.
 */
function findReaders({ cluster, timeline }: Observed, managed: readonly SafekeeperId[], hasLastingTombstones = false) {
  const readers = new Map<SafekeeperId, StorageReader>();
  for (const id of hasLastingTombstones ? [] : managed) {
    if (cluster.repairOutlooks.of(id).lacksStorageAccess === true) continue;
    const { hasAccess, failure } = cluster.podOf(id)?.storageReader ?? {};
    const hasFailed = failure !== undefined && covers(failure, [formatTenantTimelineId(timeline)]);
    if (hasAccess !== undefined) readers.set(id, { hasAccess, problem: hasFailed ? failure.message : undefined });
  }
  return readers;
}
