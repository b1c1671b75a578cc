import { earlierPlanOf, type RescueEntry } from '../../../api/rescue.ts';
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
  doubtAt,
  electionBeforeOwed,
  forkOfPageserver,
  NO_RESCUE,
  replacedFrom,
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
 * In these phases the rescue itself has created new, empty replicas (seeds). So new replicas are no sign here that a compute has created
 * the timeline again.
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
 * histories as lost, although some may be intact. The conflict is looked up both in memory (`before`) and in the status, because after a
 * conflict has ended, the status keeps the old plan until the next successful write.
 */
function isFromConflict({ status }: Observed, before: Baseline | undefined): boolean {
  return (before?.conflict ?? status.baseline?.conflict) !== undefined;
}

/**
 * Once a conflict between two histories has ended, removes from the stored plan's `lostBranches` every branch that is not known to be lost.
 * A plan that was made during the conflict lists the branches of both histories, including intact ones, and the next plan would inherit
 * that list.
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
 * Remembers a branch point as proof of how far the timeline's WAL once reached (`baseline.owedLsn`). This is done if a member is
 * unreachable or has lost its replica, and uses the highest branch point beyond the pageserver's position.
 *
 * Say that a branch begins at 0/400, and the remaining replicas end at 0/300. They could elect a compute that writes different WAL from
 * 0/300 on. Only the stored 0/400 would then show that WAL was lost. Nothing is stored during a rescue, whose plan lists the branches.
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
 * Whether all replicas seem intact, but end before one of the timeline's branch points, which shows that they have lost WAL. If so, this
 * also stores that branch point in the baseline, so that the next reconcile sees the loss.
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
 * Finds the *cut*: the LSN after which the timeline's earlier WAL is gone, because this reconcile has given it up or has found it
 * overwritten. Undefined if no WAL is gone.
 */
function findCut(observed: Observed, acted: Acted, before: Baseline | undefined): Lsn | undefined {
  // The result is used to find the branches that begin in the lost WAL, and only a pageserver can list branches. So return nothing if
  // `spec.pageservers` is not set. Keeping the LSN until the field is set would do harm: branches created in the meantime from the new WAL
  // are intact, but would be suspected of beginning in the lost WAL.
  if (observed.cluster.pageservers === undefined) return undefined;
  // When a conflict between two histories ends, count the WAL as given up from the LSN where they diverge. The pageserver may have switched
  // from one history to the other at each crash, so a branch that begins after that LSN may belong to either.
  if (before?.conflict !== undefined)
    return observed.record.positions.baseline?.conflict === undefined ? before.endLsn : undefined;
  return (
    cutBeforeBaseline(acted, before) ??
    cutByPerson(observed, acted, before) ??
    cutByNeon(observed, acted, before) ??
    possibleCut(observed, acted, before)
  );
}

/**
 * The LSN from which a compute that started on outdated disks may have overwritten commits unnoticed. Say that the WAL is known to be
 * committed up to 0/400 (`owedLsn`), for example because a branch begins there, and a new term begins at 0/300. The result is then 0/300,
 * but only if the pageserver has restarted since the operator last read the timeline. Without a restart, the pageserver would not accept
 * other WAL in place of those commits.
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
 * Detects a loss of WAL from before the operator first saw the timeline. Say that the replicas have always been seen to begin at 0/400, and
 * now an old disk returns with a replica that begins at 0/100. A compute or a rescue must then have created the timeline again at 0/400,
 * and that LSN is returned.
 */
function cutBeforeBaseline({ planned: { baseline, replicas } }: Acted, before: Baseline | undefined): Lsn | undefined {
  if (baseline?.replacedBytes === undefined || (before?.replacedBytes ?? before?.decidedLsn) !== undefined)
    return undefined;
  const isShown = replicas.some(({ status }) => status !== undefined && beginsEarlier(status, baseline));
  return isShown && (before ?? baseline).startLsn === baseline.startLsn ? baseline.startLsn : undefined;
}

/**
 * The LSN after which WAL is given up by a person's decision: a rescue or `force-donor`. Undefined if no WAL is given up, or if the
 * rescue's plan already lists the branches that begin after that LSN.
 */
function cutByPerson(
  { rescue, record }: Observed,
  { planned, rescuing }: Acted,
  before: Baseline | undefined,
): Lsn | undefined {
  const forced = forcedLog(planned);
  // If a person has allowed a copy with `force-donor`, every reconcile plans that copy again until the recipient's pod restarts. Return an
  // LSN only the first time, so that the loss is stored once.
  if (forced !== undefined) return record.verdict?.acceptedLoss === undefined ? soundEnd(before, forced) : undefined;
  if (rescuing?.entry === undefined) return undefined;
  const { entry } = rescuing;
  if (entry.phase === 'Abandoned' && SEEDED.has(rescue?.phase) && planned.baseline?.replacedBytes !== undefined)
    return rescue?.lsn;
  if (entry.phase !== 'Copying' || rescuing.baseline === undefined) return undefined;
  const survivor = planned.replicas.find(({ id }) => Number(id) === entry.survivor)?.status;
  if (survivor === undefined) return undefined;
  const isOther = before !== undefined && relate(before, survivor).kind === 'Other';
  return isOther || entry.pageserverLsn === undefined ? soundEnd(before, survivor) : undefined;
}

/** The LSN from which a compute has replaced the timeline's WAL with different WAL, without a rescue or another decision by a person. */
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
    // Example: the histories diverge at 0/300, and the pageserver was at 0/400 when the rescue was planned. If the pageserver is still at
    // 0/400, and the new history's term is no higher than the old history's, assume that the pageserver has read none of the new history.
    // The pageserver then still has the original WAL up to 0/400. Only the WAL after 0/400 is gone, so return 0/400 and not 0/300.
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
  // A rescue is planned but has not begun, and its plan lists branches whose branch point is lost. If a new compute was elected meanwhile,
  // count the old WAL as gone from where that compute's first term begins. Do so even if its WAL matches all commits that the operator has
  // seen: the compute may have overwritten later WAL, in which one of those branches begins.
  const lastWriter = before.terms.at(-1)?.term ?? before.term;
  return baseline.terms.find(({ term, lsn }) => term > lastWriter && lsn >= ingestedLsn)?.lsn;
}

/** Wall time at which the pageserver started. If the plan lacks that time, returns Infinity, so that callers assume a recent restart. */
function pageserverStartedMs(plan: RescueEntry | undefined): number {
  const started = plan?.times?.pageserverStarted;
  return started === undefined ? Infinity : Date.parse(started);
}

/**
 * Stores the result of a finished rescue in the timeline's `BranchFacts`: which of its branches begin in lost WAL, and which may. If this
 * timeline itself begins in WAL that its ancestor has lost, the function stores that fact instead. The ancestor's `BranchFacts` are not
 * enough for that, because Neon can detach a branch from its ancestor.
 */
function withResult(observed: Observed, known: BranchFacts, entry: RescueEntry | undefined): BranchFacts {
  const { timelineId } = observed.timeline;
  const [lostWith, wasLostWith] = [lostWithOf(entry), known.lost.get(timelineId)];
  if (lostWith !== undefined) return withLost(known, [timelineId], lostWith);
  const facts = wasLostWith === undefined ? known : withoutLossesOf(known, wasLostWith);
  if (entry?.phase !== 'Done' && entry?.phase !== 'Retired') return facts;
  const ids = withDescendants(observed, (entry.lostBranches ?? []) as TimelineId[]);
  const unproven = entry.phase === 'Done' ? unprovenBranches(observed, entry) : mixedBranches(observed, entry);
  const doubted = withDescendants(observed, unproven);
  const kept = entry.compute === 'Resumed' || doubted.length > 0 ? withoutLossesOf(facts, entry.id) : facts;
  return withLost(doubted.length > 0 ? withDoubts(kept, doubted, entry.id) : kept, ids, entry.id);
}

/**
 * The branches for which a finished rescue cannot tell whether they are intact. The WAL at their branch points was lost, and a compute has
 * since sent WAL for those LSNs. If that compute has been running since before the loss, it has sent the original WAL, and the branches are
 * intact. But it may also be a new compute that has written different WAL.
 */
function unprovenBranches({ cluster, timeline, rescue }: Observed, entry: RescueEntry): TimelineId[] {
  if (rescue?.phase !== 'Resuming' || entry.compute !== 'Started') return [];
  const beyond = (cluster.pageservers?.positions.branchesOf(timeline) ?? []).filter(({ lsn }) => lsn > rescue.lsn);
  return beyond
    .map(({ timelineId }) => timelineId)
    .filter((id) => rescue.lostBranches.includes(id) && entry.lostBranches?.includes(id) !== true);
}

/**
 * The branches whose data may be inconsistent, because two pageserver shards may have read different WAL up to the branch point. They are
 * returned only once, in the reconcile that retires the timeline.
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
 * The timeline's old WAL after `cutLsn` was given up, and new WAL may have been written at the same LSNs. This function decides, for each
 * branch that begins after `cutLsn`, whether the branch was created from the old WAL.
 * - Lost: the branch existed before new WAL reached its branch point. That includes `planned`, which the rescue's plan lists as lost.
 * - In doubt: any other branch in the first list of branches that the pageserver returns after the loss. It may come from the old or the
 *   new WAL, so a person has to decide.
 * - Intact: a branch that is not in that first list, and so was created from the new WAL.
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
