import type { RescueEntry } from '../../../api/rescue.ts';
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

/** In these phases the rescue's own seeds look like a timeline that has begun again. */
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
  // A plan that was made during a conflict lists the branches of both histories, so it does not show which ones are lost.
  const planned = before?.conflict === undefined ? (observed.status.rescue?.lostBranches ?? []) : [];
  const extend = (facts: BranchFacts) => {
    const rescued = withResult(observed, facts, acted.rescuing?.entry);
    return withListedBranches(observed, cutLsn === undefined ? rescued : withCut(rescued, cutLsn), planned);
  };
  let facts = extend(known);
  if (facts.lost.size >= LOST_BRANCHES_MAX) facts = extend(withoutDeleted(known, (id) => isDeleted(observed, id)));
  if (facts !== known) learnBranchFacts(observed, record, facts);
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
 * Stores the furthest branch point as the baseline's `owedLsn`. While a member does not respond, the others could elect
 * a compute that writes past that point, and hides the loss. A rescue does not need this, because its plan lists the
 * branches.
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
 * The *cut*: the LSN after which this reconcile has given up WAL, or has found it replaced. Undefined if there is none.
 */
function findCut(observed: Observed, acted: Acted, before: Baseline | undefined): Lsn | undefined {
  // Store no cut without `spec.pageservers`. If pageservers are named much later, their list would have branches of the
  // new history, which are not in doubt.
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
 * The LSN from which a new compute may have written past a branch point, before the operator could read the returning
 * members.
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
 * The LSN at which the timeline began again, if that was before its first baseline was stored, and an old disk now
 * shows it.
 */
function cutBeforeBaseline({ planned: { baseline, replicas } }: Acted, before: Baseline | undefined): Lsn | undefined {
  if (baseline?.replacedBytes === undefined || (before?.replacedBytes ?? before?.decidedLsn) !== undefined)
    return undefined;
  const isShown = replicas.some(({ status }) => status !== undefined && beginsEarlier(status, baseline));
  return isShown && (before ?? baseline).startLsn === baseline.startLsn ? baseline.startLsn : undefined;
}

/**
 * The LSN up to which a person's decision keeps the WAL. Undefined if a rescue's plan has already listed the branches
 * after it.
 */
function cutByPerson(
  { rescue, record }: Observed,
  { planned, rescuing }: Acted,
  before: Baseline | undefined,
): Lsn | undefined {
  const forced = forcedLog(planned);
  // Cut only the first time that a forced copy is planned. The same plan is made in every reconcile until the pod
  // restarts.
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
    // If the new history repeats a term, and the pageserver has not moved since the plan, it has read none of that
    // history. The cut is then no earlier than its position.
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
  // Cut at a new compute's first term, even if that does not contradict the baseline. The plan's lost branch points may
  // lie after the baseline's end.
  const lastWriter = before.terms.at(-1)?.term ?? before.term;
  return baseline.terms.find(({ term, lsn }) => term > lastWriter && lsn >= ingestedLsn)?.lsn;
}

/** Wall time at which the pageserver started. Infinite if it does not say, because it may have started just now. */
function pageserverStartedMs(plan: RescueEntry | undefined): number {
  const started = plan?.times?.pageserverStarted;
  return started === undefined ? Infinity : Date.parse(started);
}

/**
 * Adds the branches that the timeline's last rescue has lost. A lost branch also lists itself as lost, because Neon can
 * detach it from its ancestor.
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
 * The branches that a rescue which has just ended neither loses nor keeps. A compute has written past their branch points, and nothing
 * proves that it is the old one.
 */
function unprovenBranches({ cluster, timeline, rescue }: Observed, entry: RescueEntry): TimelineId[] {
  if (rescue?.phase !== 'Resuming' || entry.compute !== 'Started') return [];
  const beyond = (cluster.pageservers?.positions.branchesOf(timeline) ?? []).filter(({ lsn }) => lsn > rescue.lsn);
  return beyond
    .map(({ timelineId }) => timelineId)
    .filter((id) => rescue.lostBranches.includes(id) && entry.lostBranches?.includes(id) !== true);
}

/**
 * Judges the branches that begin after `cutLsn`, where WAL was given up. A branch is lost if it was seen before the new
 * history reached its branch point, as the `planned` ones were. The other branches are in doubt, up to those in the pageserver's first list after
 * the cut. Branches that appear later belong to the new history.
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
