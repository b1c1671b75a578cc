import type { RescueEntry } from '../../../api/rescue.ts';
import { earlierPlanOf } from '../../../api/stored-plan.ts';
import { formatTenantTimelineId, type TimelineId } from '../../../domain/ids.ts';
import { type Lsn, maxLsn, parseLsn } from '../../../domain/lsn.ts';
import { witnessesOf } from '../../../domain/recovery/recovery-intent.ts';
import type { Baseline } from '../../../domain/history/baseline.ts';
import { withOwedLsn } from '../../../domain/replicas/forgotten-commits.ts';
import { beginsEarlier, relate, soundEnd } from '../../../domain/history/history.ts';
import { forcedLog } from '../../../domain/replicas/timeline-facts.ts';
import {
  type BranchFacts,
  causeOfLoss,
  cutAfterConflict,
  doubtAt,
  electionBeforeOwed,
  forkOfPageserver,
  NO_RESCUE,
  replacedFrom,
  startOfEarlierHistory,
  withCut,
  withDoubts,
  withLost,
  withMissingBranchPoint,
  withoutDeleted,
  withoutLossesOf,
} from '../../../domain/rescue/branch-facts.ts';
import { branchesThatMayMix } from '../../../domain/rescue/branch-point.ts';
import { LOST_BRANCHES_MAX } from '../../../domain/rescue/branches.ts';
import type { BranchPoint } from '../../../domain/history/ingested.ts';
import type { Acted, Observed } from '../steps.ts';
import { learnBranchFacts, lostWithOf, withDescendants } from './ancestry.ts';

// Updates a timeline's `BranchFacts` whenever some of its WAL is given up, with or without a rescue. In this file a branch is called *lost*
// if the WAL at its branch point is gone. The branch's own replicas may be intact.

/**
 * The phases in which a rescue has created new, empty replicas (seeds). At other times, such replicas would suggest that a compute has
 * created the timeline again.
 */
const SEEDED: ReadonlySet<string | undefined> = new Set(['Seeding', 'Resuming', 'Appending']);

/**
 * Stores which branches are lost or in doubt after this reconcile. `before` is the baseline that the reconcile began
 * with.
 */
export function learnLostBranches(observed: Observed, acted: Acted, before: Baseline | undefined): void {
  const { record, clock } = observed;
  const known = record.branches;
  const cutLsn = findCut(observed, acted, before);
  if (cutLsn !== undefined && known.cutLsn === undefined) record.noteCut(clock.monotonicMs());
  const planned = isFromConflict(observed, before) ? [] : (observed.status.rescue?.lostBranches ?? []);
  const extend = (facts: BranchFacts) => {
    const rescued = withResult(observed, facts, acted.rescuing?.entry);
    return withListedBranches(observed, cutLsn === undefined ? rescued : withCut(rescued, cutLsn), planned);
  };
  let facts = extend(known);
  if (facts.lost.size >= LOST_BRANCHES_MAX) facts = extend(withoutDeleted(known, (id) => isDeleted(observed, id)));
  if (facts !== known) learnBranchFacts(observed, record, facts);
}

/**
 * Whether the rescue plan in the status was made while the timeline had two conflicting histories. Such a plan lists the branches of both
 * histories as lost, although some may be intact.
 *
 * The status is checked as well as the baseline in memory (`before`), because the status can lag: it may still show the conflict and the
 * plan after the conflict has ended.
 */
function isFromConflict({ status }: Observed, before: Baseline | undefined): boolean {
  return (before?.conflict ?? status.baseline?.conflict) !== undefined;
}

/**
 * While a timeline has two conflicting histories, its rescue plan lists the branches of both as lost, even intact ones. The next plan would
 * inherit that list. So once the conflict has ended, this function keeps only those entries of `lostBranches` that are known to be lost.
 */
export function withoutBranchesOfConflict(observed: Observed, { planned }: Acted): Observed {
  const { status, record } = observed;
  const hasEnded = isFromConflict(observed, record.positions.baseline) && planned.baseline?.conflict === undefined;
  const earlier = hasEnded ? earlierPlanOf(status.rescue) : undefined;
  if (earlier === undefined || status.rescue === undefined) return observed;
  const lost = earlier.lostBranches.filter((id) => record.branches.lost.has(id));
  const rescue = { ...status.rescue, lostBranches: lost.length === 0 ? undefined : lost };
  return { ...observed, status: { ...status, rescue } };
}

/**
 * Whether the branch was deleted: no safekeeper has it, and the pageserver does not list it, not even as an archived
 * one.
 */
function isDeleted({ cluster, timeline: { tenantId } }: Observed, timelineId: TimelineId): boolean {
  const [branch, positions] = [{ tenantId, timelineId }, cluster.pageservers?.positions];
  return (
    cluster.timelines.get(formatTenantTimelineId(branch)) === undefined &&
    positions?.ancestorOf(branch) === undefined &&
    positions?.read(branch)?.answer.kind === 'NoTimeline'
  );
}

/** The branches whose branch point lies after the pageserver's position, except those that are already known to be lost. */
function branchesAhead({ record, ingested }: Observed): BranchPoint[] {
  if (ingested?.branches === undefined) return [];
  return ingested.branches.filter(
    ({ timelineId, lsn }) => lsn > ingested.highestLsn && causeOfLoss(record.branches, timelineId) === undefined,
  );
}

/**
 * While a member is unreachable or has lost its replica, a branch may be the only proof of how far the WAL once reached. So if branches
 * begin after the pageserver's position, this function stores the highest of their branch points in the baseline (`owedLsn`).
 *
 * Say that a branch begins at 0/400, and the remaining replicas end at 0/300. They could elect a compute that writes different WAL from
 * 0/300 on. Only the stored 0/400 would then show that WAL was lost.
 *
 * Nothing is stored during a rescue, because the rescue's plan already lists the lost branches.
 */
export function learnOwedBranchPoint(observed: Observed, { planned, rescuing }: Acted): void {
  const { cluster, record } = observed;
  const points = branchesAhead(observed).map(({ lsn }) => lsn);
  if (points.length === 0 || rescuing?.stage !== undefined) return;
  const { positions } = record;
  if (positions.baseline === undefined) return;
  const baseline = withOwedLsn(positions.baseline, planned.replicas, points.reduce(maxLsn));
  if (baseline === positions.baseline) return;
  record.learn({ positions: { ...positions, baseline } });
  cluster.enqueue(record, 'user');
}

/**
 * Detects lost WAL in a timeline that looks healthy: a branch begins at an LSN that no replica reaches. In that case it returns true, and
 * stores the branch point in the baseline, so that the next reconcile sees the loss.
 */
export function learnMissingBranchPoint(observed: Observed, { planned }: Acted): boolean {
  const { record } = observed;
  const missing = branchesAhead(observed);
  if (missing.length === 0 || planned.plan.kind !== 'Settled') return false;
  const { positions } = record;
  const members = witnessesOf(planned.replicas).map(({ status }) => status);
  const baseline =
    positions.baseline === undefined ? undefined : withMissingBranchPoint(positions.baseline, members, missing);
  if (baseline === undefined) return false;
  const ids = baseline.replacedBytes === undefined ? [] : missing.map(({ timelineId }) => timelineId);
  record.learn({ positions: { ...positions, baseline }, branches: withLost(record.branches, ids, NO_RESCUE) });
  return true;
}

/**
 * Checks whether this reconcile has given up some of the timeline's WAL, or has found it overwritten. Returns the LSN after which the old
 * WAL is gone (the *cut*), or undefined if no WAL is gone.
 */
function findCut(observed: Observed, acted: Acted, before: Baseline | undefined): Lsn | undefined {
  // The result serves only to find the branches that begin in lost WAL, and only a pageserver can list branches. So return nothing if no
  // pageserver is configured. Keeping the LSN until one is configured would do harm: intact branches that were created in the meantime
  // would be marked as in doubt.
  if (observed.cluster.pageservers === undefined) return undefined;
  if (before?.conflict !== undefined) {
    const logs = acted.planned.replicas.flatMap(({ status }) => status ?? []);
    return cutAfterConflict(before, observed.record.positions.baseline, logs);
  }
  return (
    cutBeforeBaseline(acted, before) ??
    cutByPerson(observed, acted, before) ??
    cutByEarlierHistory(observed, acted, before) ??
    cutByNeon(observed, acted, before) ??
    possibleCut(observed, acted, before)
  );
}

/**
 * Detects that a compute may have overwritten commits that no replica was known to have. For example, the operator knows of commits up to
 * 0/400, but the replicas end at 0/300, and a new compute is elected there. The result is then 0/300.
 *
 * Undefined if the pageserver has not restarted since the operator last read the timeline. Without a restart, the pageserver would not
 * accept other WAL in place of those commits.
 */
function possibleCut(
  { cluster, timeline, rescue }: Observed,
  { planned }: Acted,
  before: Baseline | undefined,
): Lsn | undefined {
  if (before === undefined || planned.baseline === undefined || SEEDED.has(rescue?.phase)) return undefined;
  return electionBeforeOwed(before, planned.baseline, cluster.pageservers?.positions.ingested(timeline)?.startedMs);
}

/**
 * Detects that WAL was lost before the operator first saw the timeline. Say that the known replicas begin at 0/400, and then an old disk
 * returns with a replica that begins earlier. This shows that a compute or a rescue once created the timeline again at 0/400. The function
 * then returns 0/400.
 */
function cutBeforeBaseline({ planned: { baseline, replicas } }: Acted, before: Baseline | undefined): Lsn | undefined {
  if (baseline?.replacedBytes === undefined || (before?.replacedBytes ?? before?.decidedLsn) !== undefined)
    return undefined;
  const isShown = replicas.some(({ status }) => status !== undefined && beginsEarlier(status, baseline));
  return isShown && (before ?? baseline).startLsn === baseline.startLsn ? baseline.startLsn : undefined;
}

/**
 * A person can give up some of the timeline's WAL, with a rescue or with `force-donor`. Returns the LSN at which that WAL begins, so that
 * the caller can find the branches that are lost with it. Undefined if no WAL is given up, or if the rescue's plan already lists those
 * branches.
 */
function cutByPerson(
  { rescue, record }: Observed,
  { planned, rescuing }: Acted,
  before: Baseline | undefined,
): Lsn | undefined {
  const forced = forcedLog(planned);
  // A person has allowed a copy that loses WAL (`force-donor`). Every reconcile plans that copy again until the recipient's pod restarts.
  // Return the LSN only in the first of these reconciles, so that the loss is stored once.
  if (forced !== undefined) return record.verdict?.acceptedLoss === undefined ? soundEnd(before, forced) : undefined;
  if (rescuing?.entry === undefined) return undefined;
  const { entry } = rescuing;
  if (entry.phase === 'Abandoned' && rescue !== undefined && SEEDED.has(rescue.phase))
    return isReplacedSince(rescue, planned.baseline) ? rescue.lsn : undefined;
  if (entry.phase !== 'Copying' || rescuing.baseline === undefined) return undefined;
  const survivor = planned.replicas.find(({ id }) => Number(id) === entry.survivor)?.status;
  if (survivor === undefined) return undefined;
  const isOther = before !== undefined && relate(before, survivor).kind === 'Other';
  return isOther || entry.pageserverLsn === undefined ? soundEnd(before, survivor) : undefined;
}

/**
 * Whether a compute has replaced commits since the rescue was planned. Commits that were replaced before do not count: the branches that
 * began in them were stored at that time, and a branch that was created afterwards may be intact.
 */
function isReplacedSince(plan: { readonly replacedBytes: bigint }, baseline: Baseline | undefined): boolean {
  if (baseline?.replacedBytes === undefined) return false;
  return plan.replacedBytes === 0n || baseline.replacedBytes !== plan.replacedBytes;
}

/** If the timeline has switched to a history that begins earlier, and all of whose WAL may be new, returns the LSN at which it begins. */
function cutByEarlierHistory(
  { rescue, ingested }: Observed,
  { planned }: Acted,
  before: Baseline | undefined,
): Lsn | undefined {
  if (before === undefined || planned.baseline === undefined || SEEDED.has(rescue?.phase)) return undefined;
  return startOfEarlierHistory(before, planned.baseline, ingested?.startedMs);
}

/**
 * If a compute has overwritten some of the timeline's WAL, returns the LSN at which the overwritten WAL begins. WAL that a person has given
 * up is handled by `cutByPerson` instead.
 */
function cutByNeon(
  { rescue, status, ingested }: Observed,
  { planned, rescuing }: Acted,
  before: Baseline | undefined,
): Lsn | undefined {
  const { baseline, replicas } = planned;
  if (before === undefined || baseline === undefined || SEEDED.has(rescue?.phase)) return undefined;
  const replacedLsn = replacedFrom(before, baseline);
  const { phase, lostBranches, pageserverLsn = '' } = status.rescue ?? {};
  const ingestedLsn = parseLsn(pageserverLsn);
  if (phase !== 'Planned' || ingestedLsn === undefined) return replacedLsn;
  if (replacedLsn !== undefined) {
    const isRepeated = baseline.term <= before.term && baseline.startLsn <= before.startLsn;
    // A compute has overwritten the WAL from `replacedLsn` on. But if the pageserver has read none of the new WAL, it still has the
    // original WAL up to its own position, and only the rest is gone. Assume that this is so if both hold:
    // - The pageserver's position has not changed since the rescue was planned.
    // - Neither the timeline's term nor its start LSN has increased (`isRepeated`).
    return isRepeated && ingested?.highestLsn === ingestedLsn ? maxLsn(replacedLsn, ingestedLsn) : replacedLsn;
  }
  if (rescuing?.stage !== undefined)
    return forkOfPageserver(
      before,
      replicas.flatMap((each) => each.status ?? []),
      ingestedLsn,
      pageserverStartedMs(status.rescue),
    );
  if (lostBranches === undefined) return undefined;
  // The rescue is planned but not started, and its plan lists lost branches. If a new compute has been elected meanwhile, treat the old WAL
  // as gone from the start of that compute's first term. Do so even if the compute's WAL matches every commit that the operator has seen.
  // Those branches may begin in later WAL, which the operator never saw and the compute may have overwritten.
  const lastWriter = before.terms.at(-1)?.term ?? before.term;
  return baseline.terms.find(({ term, lsn }) => term > lastWriter && lsn >= ingestedLsn)?.lsn;
}

/** Wall time at which the pageserver started. If the plan lacks that time, returns Infinity, so that callers assume a recent restart. */
function pageserverStartedMs(plan: RescueEntry | undefined): number {
  const started = plan?.times?.pageserverStarted;
  return started === undefined ? Infinity : Date.parse(started);
}

/**
 * Adds to `BranchFacts` which branches a finished rescue has left lost or in doubt.
 *
 * This timeline may itself be a lost branch. Then only that fact is added. The ancestor's `BranchFacts` have it too, but the branch needs
 * its own copy, because Neon can detach a branch from its ancestor.
 */
function withResult(observed: Observed, known: BranchFacts, entry: RescueEntry | undefined): BranchFacts {
  const { timelineId } = observed.timeline;
  const [lostWith, wasLostWith] = [lostWithOf(entry), known.lost.get(timelineId)];
  if (lostWith !== undefined) return withLost(known, [timelineId], lostWith);
  const facts = wasLostWith === undefined ? known : withoutLossesOf(known, wasLostWith);
  if (entry?.phase !== 'Done' && entry?.phase !== 'Retired') return facts;
  const unproven = entry.phase === 'Done' ? unprovenBranches(observed, entry) : mixedBranches(observed, entry);
  const forked = branchesOfEitherHistory(observed, entry);
  // A person is asked only one question about a branch. So a branch that is in doubt for both reasons counts as lost.
  const lost = [...((entry.lostBranches ?? []) as TimelineId[]), ...unproven.filter((id) => forked.includes(id))];
  const doubted = withDescendants(observed, unproven);
  const kept = entry.compute === 'Resumed' || doubted.length > 0 ? withoutLossesOf(facts, entry.id) : facts;
  const asked = doubted.length > 0 ? withDoubts(kept, doubted, entry.id) : kept;
  const settled = withLost(asked, withDescendants(observed, lost), entry.id);
  if (forked.length === 0) return settled;
  return withDoubts(settled, withDescendants(observed, forked), doubtAt(observed.clock.wallTimeMs()));
}

/**
 * The branches that a finished rescue leaves in doubt. The WAL at their branch points was lost, and a compute has since sent WAL for those
 * LSNs. A compute that was already running before the loss sends the original WAL, and the branches are then intact. A new compute writes
 * different WAL. The rescue cannot tell which of the two it was.
 */
function unprovenBranches({ cluster, timeline, rescue }: Observed, entry: RescueEntry): TimelineId[] {
  if (rescue?.phase !== 'Resuming' || entry.compute !== 'Started') return [];
  const beyond = (cluster.pageservers?.positions.branchesOf(timeline) ?? []).filter(({ lsn }) => lsn > rescue.lsn);
  return beyond
    .map(({ timelineId }) => timelineId)
    .filter((id) => rescue.lostBranches.includes(id) && entry.lostBranches?.includes(id) !== true);
}

/**
 * The branches that a rescue's plan listed as lost, and whose branch points the rescue has reached after all, in a timeline whose history
 * was once replaced. The WAL that is there now belongs to the new history, but such a branch may be built on the old one.
 */
function branchesOfEitherHistory({ rescue }: Observed, entry: RescueEntry): TimelineId[] {
  if (rescue === undefined || rescue.replacedBytes === 0n) return [];
  return rescue.lostBranches.filter((id) => entry.lostBranches?.includes(id) !== true);
}

/**
 * Two pageserver shards may have read different WAL for the same LSNs. Returns the branches that may be built on such a mix. The list is
 * empty except in the reconcile that retires the timeline.
 */
function mixedBranches({ cluster, timeline, record, status, rescue }: Observed, entry: RescueEntry): TimelineId[] {
  const ingested = cluster.pageservers?.positions.ingested(timeline);
  if (status.rescue?.phase === 'Retired' || ingested === undefined) return [];
  const known = { baseline: record.positions.baseline, hadOutdatedVoters: record.memberFacts.hadOutdatedVoters };
  return branchesThatMayMix(timeline, ingested, known, rescue).filter(
    (id) => entry.lostBranches?.includes(id) !== true,
  );
}

/**
 * The timeline's WAL after `cutLsn` is gone, and new WAL may have been written at the same LSNs. So a branch that begins after `cutLsn` may
 * be built on the old or on the new WAL. This function decides for each such branch:
 * - It is lost if the new WAL has not reached its branch point yet, or if the rescue's plan lists it as lost (`planned`).
 * - Otherwise it is in doubt if it is in the pageserver's first list of branches after the loss. A person has to decide.
 * - If it appears only later, it is built on the new WAL, and is intact.
 */
function withListedBranches(observed: Observed, facts: BranchFacts, planned: readonly string[]): BranchFacts {
  const { cluster, timeline, record, clock } = observed;
  const { cutLsn } = facts;
  if (cutLsn === undefined || cluster.pageservers === undefined) return facts;
  const { positions } = cluster.pageservers;
  // Ask the pageserver for its list of branches at once. The later the list is read, the more branches may have been created from the new
  // WAL. Those branches are intact, but would be marked as in doubt too.
  const reading = positions.read(timeline, () => cluster.enqueue(record, 'user'), record.cutAtMs);
  const isListed =
    reading !== undefined && reading.answer.kind !== 'Unknown' && clock.monotonicMs() - reading.ageMs >= record.cutAtMs;
  const beyond = positions.branchesOf(timeline).filter(({ lsn }) => lsn > cutLsn);
  const idsOf = (branches: typeof beyond) =>
    withDescendants(
      observed,
      branches.map(({ timelineId }) => timelineId),
    );
  const reachedLsn = maxLsn(
    positions.ingested(timeline)?.highestLsn ?? cutLsn,
    record.positions.baseline?.endLsn ?? cutLsn,
  );
  const lost = beyond.filter(({ timelineId, lsn }) => lsn > reachedLsn || planned.includes(timelineId));
  const proven = withLost(facts, idsOf(lost), NO_RESCUE);
  const doubt = doubtAt(clock.wallTimeMs());
  return isListed ? withDoubts({ ...proven, cutLsn: undefined }, idsOf(beyond), doubt) : proven;
}
