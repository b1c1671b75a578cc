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

// Keeps a timeline's branch facts, in whichever way its WAL is given up.

/** In these phases the rescue's own seeds look like a timeline that has begun again. */
const SEEDED: ReadonlySet<string | undefined> = new Set(['Seeding', 'Resuming', 'Appending']);

/** `before` is the baseline that the reconcile began with. */
export function learnLostBranches(observed: Observed, acted: Acted, before: Baseline | undefined): void {
  const { record, clock } = observed;
  const known = record.branches;
  const cutLsn = findCut(observed, acted, before);
  if (cutLsn !== undefined && known.cutLsn === undefined) record.noteCut(clock.monotonicMs());
  const extend = (facts: BranchFacts) => {
    const rescued = withResult(observed, facts, acted.rescuing?.entry);
    return withListedBranches(observed, cutLsn === undefined ? rescued : withCut(rescued, cutLsn));
  };
  let facts = extend(known);
  if (facts.lost.size >= LOST_BRANCHES_MAX) facts = extend(withoutDeleted(known, (id) => isDeleted(observed, id)));
  if (facts !== known) learnBranchFacts(observed, record, facts);
}

/** No safekeeper has the branch, and the pageserver does not list it, not even as an archived one. */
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
 * Stores the furthest branch point as the baseline's `owedLsn`. While a member does not respond, the others can elect a compute
 * that writes past that point. A rescue needs no such note, because its plan lists the branches.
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

/** Whether a timeline that seems complete lacks a branch point. If so, that goes into its baseline for the next reconcile. */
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

/** The position after which this reconcile has given WAL up, or found it replaced. */
function findCut(observed: Observed, acted: Acted, before: Baseline | undefined): Lsn | undefined {
  // Without pageservers no cut is stored. If they are named much later, their list has the branches of the new history.
  if (observed.cluster.pageservers === undefined) return undefined;
  // After each crash the pageserver may have taken either of two histories, whichever it has now.
  if (before?.conflict !== undefined)
    return observed.record.positions.baseline?.conflict === undefined ? before.endLsn : undefined;
  return (
    cutBeforeBaseline(acted, before) ??
    cutByPerson(observed, acted, before) ??
    cutByNeon(observed, acted, before) ??
    possibleCut(observed, acted, before)
  );
}

/** Where a compute may have written past a branch point before the returning members were read. */
function possibleCut(
  { cluster, timeline, rescue }: Observed,
  { planned }: Acted,
  before: Baseline | undefined,
): Lsn | undefined {
  if (before === undefined || planned.baseline === undefined || SEEDED.has(rescue?.phase)) return undefined;
  return electionBeforeOwed(before, planned.baseline, cluster.pageservers?.positions.ingested(timeline)?.startedMs);
}

/** Where the timeline has begun again before its first baseline was stored, once an old disk shows that. */
function cutBeforeBaseline({ planned: { baseline, replicas } }: Acted, before: Baseline | undefined): Lsn | undefined {
  if (baseline?.replacedBytes === undefined || (before?.replacedBytes ?? before?.decidedLsn) !== undefined)
    return undefined;
  const isShown = replicas.some(({ status }) => status !== undefined && beginsEarlier(status, baseline));
  return isShown && (before ?? baseline).startLsn === baseline.startLsn ? baseline.startLsn : undefined;
}

/** The end of what a person has chosen to keep, unless a rescue's plan has listed the branches after it. */
function cutByPerson(
  { rescue, record }: Observed,
  { planned, rescuing }: Acted,
  before: Baseline | undefined,
): Lsn | undefined {
  const forced = forcedLog(planned);
  // Only the first time counts: the same plan comes again until the pod restarts.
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

/** Where a compute has gone on with another history. */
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
    // A pageserver that still stands where the plan saw it has taken nothing of a repeated term.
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
  // The plan's branch points may lie after the end of the baseline, which a new compute then does not contradict.
  const lastWriter = before.terms.at(-1)?.term ?? before.term;
  return baseline.terms.find(({ term, lsn }) => term > lastWriter && lsn >= ingestedLsn)?.lsn;
}

/** A pageserver that does not say may have started just now. */
function pageserverStartedMs(plan: RescueEntry | undefined): number {
  const started = plan?.times?.pageserverStarted;
  return started === undefined ? Infinity : Date.parse(started);
}

/** Adds the result of the timeline's last rescue. A lost branch also lists itself, because Neon can detach it from its ancestor. */
function withResult(observed: Observed, known: BranchFacts, entry: RescueEntry | undefined): BranchFacts {
  const { timelineId } = observed.timeline;
  const [lostWith, wasLostWith] = [lostWithOf(entry), known.lost.get(timelineId)];
  if (lostWith !== undefined) return withLost(known, [timelineId], lostWith);
  const facts = wasLostWith === undefined ? known : withoutLossesOf(known, wasLostWith);
  if (entry?.phase !== 'Done' && entry?.phase !== 'Retired') return facts;
  const ids = withDescendants(observed, (entry.lostBranches ?? []) as TimelineId[]);
  return withLost(entry.compute === 'Resumed' ? withoutLossesOf(facts, entry.id) : facts, ids, entry.id);
}

/**
 * Judges the branches that begin after a cut. One is lost if it was seen before the new history reached its branch point. The
 * others are in doubt, up to the first list that was read after the cut. Later ones belong to the new history.
 */
function withListedBranches(observed: Observed, facts: BranchFacts): BranchFacts {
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
  const planned = observed.status.rescue?.lostBranches ?? [];
  const lost = beyond.filter(({ timelineId, lsn }) => lsn > reachedLsn || planned.includes(timelineId));
  const proven = withLost(facts, idsOf(lost), NO_RESCUE);
  const doubt = doubtAt(clock.wallTimeMs());
  return isListed ? withDoubts({ ...proven, cutLsn: undefined }, idsOf(beyond), doubt) : proven;
}
