import { earlierPlanOf, type RescueEntry } from '../../../api/rescue.ts';
import { formatTenantTimelineId, type TimelineId } from '../../../domain/ids.ts';
import { type Lsn, maxLsn, parseLsn } from '../../../domain/lsn.ts';
import { witnessesOf } from '../../../domain/recovery/recovery-intent.ts';
import type { Baseline } from '../../../domain/history/record.ts';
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
import { LOST_BRANCHES_MAX } from '../../../domain/rescue/branches.ts';
import type { BranchPoint } from '../../../domain/history/ingested.ts';
import type { Acted, Observed } from '../steps.ts';
import { learnBranchFacts, lostWithOf, withDescendants } from './ancestry.ts';

// Updates a timeline's `BranchFacts` whenever some of its WAL is given up, with or without a rescue.

/**
 * In these phases the rescue has created new, empty replicas (seeds). They must not be mistaken for a sign that a compute has started the
 * timeline again.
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
 * Whether the stored plan was made while two histories were in conflict. Such a plan lists the branches of both histories, so it does not
 * show which ones are lost. The status counts too, because it keeps that plan until a write succeeds.
 */
function isFromConflict({ status }: Observed, before: Baseline | undefined): boolean {
  return (before?.conflict ?? status.baseline?.conflict) !== undefined;
}

/**
 * Once a conflict has ended, takes the branches that are not known to be lost out of the stored plan. The plan may stay in the status, or
 * pass its branches on to the next plan, and nothing would then show that they were listed during the conflict.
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

/** Branches that begin after the pageserver's position, and were not given up. */
function branchesAhead({ record, ingested }: Observed): BranchPoint[] {
  if (ingested?.branches === undefined) return [];
  return ingested.branches.filter(
    ({ timelineId, lsn }) => lsn > ingested.highestLsn && causeOfLoss(record.branches, timelineId) === undefined,
  );
}

/**
 * If a branch begins after the pageserver's position, stores the highest such branch point as the baseline's `owedLsn`: the WAL must once
 * have reached it. Otherwise, while a member is down, the others could elect a compute that writes past that LSN, which would hide that the
 * original WAL is lost. During a rescue this is not needed, because the rescue's plan lists the branches.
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
 * Whether the replicas of a timeline that seems complete end before one of its branch points. If so, that branch point
 * goes into the baseline for the next reconcile.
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
  // Without `spec.pageservers`, store no cut, because the branches cannot be listed. If pageservers were added to the spec much later,
  // branches that were created from the new history since would wrongly be put in doubt.
  if (observed.cluster.pageservers === undefined) return undefined;
  // When a conflict ends, cut where the two histories diverge. The pageserver may have switched between them at each
  // crash, so a branch after that LSN may belong to either.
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
 * The LSN of an election that the operator has not seen, if it lies before a known branch point and the pageserver has restarted since the
 * last read. The elected compute may have started on old disks, and replaced the WAL that the branch begins in.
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
 * The LSN at which the timeline was started again, if that happened before the operator stored its first baseline. The operator learns of
 * it only when an old disk returns whose replica begins earlier.
 */
function cutBeforeBaseline({ planned: { baseline, replicas } }: Acted, before: Baseline | undefined): Lsn | undefined {
  if (baseline?.replacedBytes === undefined || (before?.replacedBytes ?? before?.decidedLsn) !== undefined)
    return undefined;
  const isShown = replicas.some(({ status }) => status !== undefined && beginsEarlier(status, baseline));
  return isShown && (before ?? baseline).startLsn === baseline.startLsn ? baseline.startLsn : undefined;
}

/**
 * The LSN after which a person's decision gives up the WAL. Undefined if a rescue's plan has already listed the branches that begin after
 * that LSN.
 */
function cutByPerson(
  { rescue, record }: Observed,
  { planned, rescuing }: Acted,
  before: Baseline | undefined,
): Lsn | undefined {
  const forced = forcedLog(planned);
  // Return the LSN only in the first reconcile that plans the forced copy. Every reconcile makes the same plan until the pod restarts, and
  // the cut must be stored only once.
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

/** The LSN from which a compute has gone on with another history, without a person's decision. */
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
    // If the new history reuses an old term, and the pageserver has not moved since the rescue was planned, the pageserver has read none of
    // the new history. The old WAL is then intact at least up to the pageserver's position.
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
  // Return the LSN at which a new compute's first term begins, even if that does not contradict the baseline. The branches that the plan
  // lists as lost may begin after the baseline's end.
  const lastWriter = before.terms.at(-1)?.term ?? before.term;
  return baseline.terms.find(({ term, lsn }) => term > lastWriter && lsn >= ingestedLsn)?.lsn;
}

/** Wall time at which the pageserver started. Infinite if it does not say, because it may have started just now. */
function pageserverStartedMs(plan: RescueEntry | undefined): number {
  const started = plan?.times?.pageserverStarted;
  return started === undefined ? Infinity : Date.parse(started);
}

/**
 * Adds the branches that were lost in the timeline's last rescue. If this timeline is itself a lost branch, that is stored in its own facts
 * too, because Neon can detach a branch from its ancestor.
 */
function withResult(observed: Observed, known: BranchFacts, entry: RescueEntry | undefined): BranchFacts {
  const { timelineId } = observed.timeline;
  const [lostWith, wasLostWith] = [lostWithOf(entry), known.lost.get(timelineId)];
  if (lostWith !== undefined) return withLost(known, [timelineId], lostWith);
  const facts = wasLostWith === undefined ? known : withoutLossesOf(known, wasLostWith);
  if (entry?.phase !== 'Done' && entry?.phase !== 'Retired') return facts;
  const ids = withDescendants(observed, (entry.lostBranches ?? []) as TimelineId[]);
  const doubted = withDescendants(observed, unprovenBranches(observed, entry));
  const kept = entry.compute === 'Resumed' || doubted.length > 0 ? withoutLossesOf(facts, entry.id) : facts;
  return withLost(doubted.length > 0 ? withDoubts(kept, doubted, entry.id) : kept, ids, entry.id);
}

/**
 * The branches for which it is unknown, at the end of a rescue, whether they are lost. A compute has written past their branch points. They
 * are intact if that is the compute from before the loss, but nothing proves that it is.
 */
function unprovenBranches({ cluster, timeline, rescue }: Observed, entry: RescueEntry): TimelineId[] {
  if (rescue?.phase !== 'Resuming' || entry.compute !== 'Started') return [];
  const beyond = (cluster.pageservers?.positions.branchesOf(timeline) ?? []).filter(({ lsn }) => lsn > rescue.lsn);
  return beyond
    .map(({ timelineId }) => timelineId)
    .filter((id) => rescue.lostBranches.includes(id) && entry.lostBranches?.includes(id) !== true);
}

/**
 * Decides for each branch that begins after `cutLsn`, the LSN after which WAL was given up, which history it belongs to. A branch is lost
 * if it existed before the new history reached its branch point; that is true of all branches in `planned`. Any other branch that the
 * pageserver lists at its first reading after the cut is in doubt. Branches that appear later belong to the new history.
 */
function withListedBranches(observed: Observed, facts: BranchFacts, planned: readonly string[]): BranchFacts {
  const { cluster, timeline, record, clock } = observed;
  const { cutLsn } = facts;
  if (cutLsn === undefined || cluster.pageservers === undefined) return facts;
  const { positions } = cluster.pageservers;
  const reading = positions.read(timeline, () => cluster.enqueue(record, 'user'));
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
