import { vetoOf } from '../../domain/recovery/actions.ts';
import { conditionsOf, type Outcome } from '../../domain/conditions/conditions.ts';
import { isAheadOfClock, isConnected } from '../../domain/recovery/fence.ts';
import { type SafekeeperId, sortedIds } from '../../domain/ids.ts';
import { outdatedMembers } from '../../domain/members/membership-change.ts';
import { areMajority, USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { answersOf, hasAnswered, type Reading } from '../../domain/observation.ts';
import type { Condition } from '../../domain/conditions/reasons.ts';
import { hasWitnessBound, highestTerm, witnessesOf } from '../../domain/recovery/recovery-intent.ts';
import { compareLogEnds, mostAdvanced } from '../../domain/log-position.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import { findBad, repairTarget } from '../../domain/replicas/repair.ts';
import { mayServe, type Replica } from '../../domain/replicas/replica-state.ts';
import { learnPositions, learnMemberFacts } from '../../domain/replicas/timeline-facts.ts';
import { cut } from '../../api/bounds.ts';
import { isRetired, type TimelineVerdict } from '../../domain/maintenance/timeline-verdict.ts';
import { sealsOf } from '../../domain/replicas/sealed-replica.ts';
import { findDetached } from '../../domain/replicas/stuck-replica.ts';
import { soundEnd } from '../../domain/history/history.ts';
import { givenUpUploadsEnd } from '../../domain/rescue/remote-history.ts';
import { withReplacedEnd } from '../../domain/history/baseline.ts';
import { isUnderWay as isRescuing } from '../../domain/rescue/rescue.ts';
import { isGone, isNamed, wasForgotten } from './absent.ts';
import { decisionInForce } from './decisions.ts';
import { outcomeOf } from './outcome.ts';
import { judgeUpload } from './pageserver-upload.ts';
import { isRepairForbidden, judgeRepair } from './repair-outcome.ts';
import { RECHECK_MS } from '../../domain/recovery/recovery-rules.ts';
import { judgeRetiredParent, recheckExposedBranches } from './rescue/retired-parent.ts';
import { awaitsAncestry, tellBranches } from './rescue/ancestry.ts';
import { judgeDoubt } from './rescue/doubted-branch.ts';
import { learnLostBranches, learnMissingBranchPoint, learnOwedBranchPoint } from './rescue/lost-branches.ts';
import { learnReplacement } from './replacement.ts';
import type { Acted, Judged, Observed } from './steps.ts';
import { judgeWaitingBranch } from './waiting-branch.ts';
import { isDecidable, needsSeeds, undecidedPlanOf } from '../../api/stored-plan.ts';

/**
 * A timeline whose members are unknown normally gets a SafekeeperTimeline that reports the problem. In a large cluster, that could make
 * thousands of objects. So if the cluster has more timelines than this, such a timeline gets an object only if it also has fewer than three
 * intact replicas.
 */
const UNKNOWN_SHOWN_MAX = 1_000;
const IDLE_MS_MIN = 30_000;

/**
 * Stores the results of a reconcile in the `TimelineTable`, the operator's in-memory list of timelines. The table is updated before any
 * status is written, so that no decision waits for the API server.
 */
export function judge(observed: Observed, acted: Acted): Judged {
  const { record, tracking, paused, clock } = observed;
  const { planned, held, rescuing } = acted;
  const { plan, members } = planned;
  const previous = record.verdict;
  const learned = learnMemberFacts(record.memberFacts, planned);
  const replacement = learnReplacement(observed, planned);
  const isOlder = (previous === undefined && record.isInherited) || wasForgotten(observed);
  const inherited = isOlder && replacement.replaced.length === 0 ? formerHolders(planned) : [];
  const holders = sortedIds([...learned.holders, ...undeclaredHolders(observed, planned), ...inherited]);
  const seeding = { needsSeeds: needsSeeds(rescuing?.entry), isHalfSeeded: isHalfSeeded(observed, acted) };
  const memberFacts = { ...learned, holders, ...replacement, ...seeding };
  const losses = new Map([...record.losses].filter(([id]) => (members?.all ?? memberFacts.holders).includes(id)));
  followRest(observed, planned);
  const { positions } = record;
  record.learn({ memberFacts, losses, positions: latestPositions(observed, acted) });
  if (rescuing?.baseline !== undefined) record.beginAnew(withReplacedEnd(record.positions.baseline, rescuing.baseline));
  learnLostBranches(observed, acted, positions.baseline);
  learnOwedBranchPoint(observed, acted);

  if (plan.kind === 'Settled') tracking.settle();
  const hasGone = tracking.task === undefined && isGone(observed, planned);
  const waitedMs = tracking.waitedMs(hasGone ? 'Gone' : held, clock.monotonicMs());
  const ofReplicas = judgeRepair(observed, planned, outcomeOf(observed, acted, waitedMs), allowsRestart(observed));
  const ofBranches = checkBranches(observed, acted, ofReplicas, positions.baseline === undefined);
  const outcome = checkPageserver(observed, ofBranches);
  const conditions = conditionsOf(outcome, { ...planned, paused });
  const verdict = {
    ...verdictOf(observed, planned, outcome, conditions),
    ...tellBranches(observed, rescuing?.entry),
    hasJoinedData: hasJoinedData(observed, acted),
    rescue: rescuing?.stage,
    ...offeredRescue(observed, acted),
    seed: rescuing?.seed,
    seedsOn: rescuing?.seedsOn,
    gone: rescuing?.stage && observed.rescue?.absent,
  };
  record.judge(verdict, observed.readAtMs);
  if (outcome.kind === 'Retired' && !isRetired(previous)) recheckExposedBranches(observed);
  return { ...acted, outcome, verdict, previous, isGone: hasGone, waitedMs };
}

/**
 * Whether a rescue has begun to create seeds and has not finished. Normally `status.rescue` shows that.
 *
 * If somebody deletes the SafekeeperTimeline during the rescue, that status is gone, and the operator relies on its memory. The timeline
 * then counts as half seeded until another rescue begins, or until it is healthy again. Healthy means that it has all its replicas, and
 * that the pageserver, if one is configured, shows that Postgres can start.
 */
function isHalfSeeded({ record, cluster, timeline }: Observed, { planned, rescuing }: Acted): boolean {
  const entry = rescuing?.entry;
  if (entry !== undefined && entry.phase !== 'Planned') return needsSeeds(entry);
  const { pageservers } = cluster;
  const mayLackRecord = pageservers !== undefined && pageservers.positions.ingested(timeline)?.isStartable !== true;
  return record.memberFacts.isHalfSeeded && (planned.plan.kind !== 'Settled' || mayLackRecord);
}

function latestPositions({ ingested, record, rescue, clock }: Observed, { planned, rescuing }: Acted) {
  const givenUpLsn = givenUpUploadsEnd(planned.replicas, undecidedPlanOf(rescuing?.entry) ?? rescue);
  return learnPositions(record.positions, planned, clock.wallTimeMs(), { givenUpLsn, ingested });
}

function hasJoinedData({ record, cluster }: Observed, { planned: { plan }, rescuing }: Acted): boolean {
  if (record.positions.baseline?.joinedLsn === undefined || cluster.pageservers === undefined) return false;
  const isDeleted = plan.kind === 'Blocked' && plan.reason === 'TimelineDeleted';
  return !isDeleted && rescuing?.entry?.refusal !== 'NotOnPageserver';
}

function offeredRescue({ paused }: Observed, { rescuing, planned }: Acted) {
  const { entry } = rescuing ?? {};
  if (!isDecidable(entry) || paused !== undefined) return {};
  const logs = planned.replicas.flatMap(({ id, status }) => (status === undefined ? [] : { ...status, id }));
  const kept = logs.find(({ id }) => Number(id) === (entry?.survivor ?? entry?.source));
  const best = kept === undefined ? mostAdvanced(logs) : logs.filter((log) => compareLogEnds(log, kept) === 0);
  return { isRescuable: true, survivors: best.map(({ id }) => Number(id)) };
}

/**
 * Notes when the timeline was last seen idle. It is idle if a quorum of its replicas is intact, and either no compute is connected to them
 * or the compute has written nothing for a while. Any later commit clears the note.
 */
function followRest({ record, clock, readAtMs }: Observed, { members, replicas, baseline }: Planned): void {
  const witnesses = witnessesOf(replicas);
  const hasQuorum = members !== undefined && hasWitnessBound(members, witnesses);
  // A replica may have WAL after the last known commit. That WAL may contain newer commits, because a safekeeper forgets its latest commit
  // position in a crash. So the timeline does not count as idle.
  if (witnesses.some(({ status }) => soundEnd(baseline, status) > (baseline?.endLsn ?? status.flushLsn)))
    return record.noteRest(undefined);
  if (hasQuorum && !witnesses.some(isConnected)) return record.noteRest(clock.wallTimeMs());
  if (baseline?.endLsn !== record.positions.baseline?.endLsn) return record.noteRest(undefined);
  if (hasQuorum && readAtMs - record.readAtMs >= IDLE_MS_MIN) record.noteRest(clock.wallTimeMs());
}

/**
 * A timeline can have intact replicas and still lack the WAL at a branch point: its own, or that of one of its branches. If that WAL is
 * missing or may be missing, this function replaces the healthy `outcome` with one that says so.
 */
function checkBranches(observed: Observed, acted: Acted, outcome: Outcome, isNew: boolean): Outcome {
  if (outcome.kind !== 'Settled') return outcome;
  if (learnMissingBranchPoint(observed, acted))
    return {
      kind: 'Observing',
      message:
        'A branch of this timeline begins at an LSN that no replica reaches. The operator is reading the replicas again to confirm this.',
    };
  if (awaitsAncestry(observed, isNew))
    return {
      kind: 'Observing',
      message: 'Waiting for the pageserver to say whether this timeline branches off WAL that was given up.',
    };
  const doubt = judgeDoubt(observed);
  if (doubt !== undefined || observed.record.branches.cutLsn === undefined) return doubt ?? outcome;
  return { ...outcome, untilMs: Math.min(outcome.untilMs ?? Infinity, observed.clock.monotonicMs() + RECHECK_MS) };
}

/**
 * A timeline with healthy replicas can still have a problem with its pageserver. This function reports that problem in place of `outcome`,
 * in two cases:
 * - Some WAL of the timeline, or of a retired ancestor, exists only in the pageserver's memory. If the pageserver crashed, the replicas
 *   could not send that WAL again.
 * - The pageserver needs more WAL for a branch. The replicas have that WAL but do not send it, having forgotten that it is committed.
 */
function checkPageserver(observed: Observed, outcome: Outcome): Outcome {
  if (outcome.kind !== 'Settled') return outcome;
  return judgeUpload(observed) ?? judgeRetiredParent(observed) ?? judgeWaitingBranch(observed) ?? outcome;
}

/**
 * Guesses which safekeepers had a replica before the operator began to watch this timeline: all current members, except those that report
 * the timeline as deleted.
 */
function formerHolders({ members, replicas }: Planned): SafekeeperId[] {
  return replicas.flatMap(({ id, state }) =>
    state !== 'Deleted' && members?.sets[0]?.includes(id) === true ? id : [],
  );
}

/**
 * Finds the safekeepers that may have a replica, so that a hand-written `spec.members` can be checked against them. A safekeeper counts if
 * it reports a replica, or if it once had one and does not respond now. While `spec.members` omits such a safekeeper, the operator does not
 * trust that list.
 *
 * Empty if `spec.members` is not set, or if the timeline has membership generations.
 */
function undeclaredHolders({ spec, record, cluster, observation }: Observed, { members }: Planned): SafekeeperId[] {
  if (spec?.members === undefined || members?.membership.generation !== 0) return [];
  const mayHaveIt = ({ id, answer }: Reading) =>
    answer.kind === 'Status' || (!hasAnswered(answer) && record.memberFacts.holders.includes(id));
  return [...observation.values()]
    .filter(mayHaveIt)
    .flatMap(({ id }) => (cluster.safekeepers.has(id) && !cluster.spec.replace.has(id) ? [id] : []));
}

// oxlint-disable-next-line complexity
function verdictOf(
  observed: Observed,
  planned: Planned,
  outcome: Outcome,
  conditions: readonly Condition[],
): TimelineVerdict {
  const { key, cluster, record, observation, clock } = observed;
  const { members, replicas } = planned;
  const idsOf = (some: readonly { readonly id: SafekeeperId }[]) => some.map(({ id }) => id);
  const witnesses = witnessesOf(replicas);
  const possible = new Set([...record.memberFacts.holders, ...(observed.spec?.members ?? [])]);
  const reason = conditions.find(({ type }) => type === 'Ready')?.reason;
  // Do not count the timeline as deleted while a compute is still connected to a majority of its members. If a safekeeper reports a
  // deletion in that situation, only that safekeeper's replica was deleted, by mistake.
  const isInUse = members !== undefined && areMajority(idsOf(witnesses.filter(isConnected)), members.sets);
  // A safekeeper may report the timeline as deleted while the storage controller still assigns it to a safekeeper. Believe the controller
  // then, unless the operator has already recorded the deletion.
  const isInDoubt = record.memberFacts.deletedOn.length === 0 && isNamed(observed);
  const isRemarkable = isWorthReporting(observed, planned, outcome);
  const problem = record.memberFacts.replaced.length === 0 ? undefined : cluster.migrations?.problem(key);
  const isDeleted = reason === 'TimelineDeleted' && !isInUse && !isInDoubt;
  const having = idsOf(answersOf(observation));
  const mayHaveIt = idsOf(replicas.filter(({ state }) => state !== 'Lost' && state !== 'Deleted'));
  const sealed = [...sealsOf(observed).keys()];
  const broken = idsOf(replicas.filter(({ state }) => state === 'Corrupt' || state === 'Damaged'));
  const stuck = planned.plan.kind === 'Blocked' ? (planned.plan.stuck ?? []) : [];
  const detached =
    isDeleted || reason === 'Retired'
      ? []
      : sortedIds([findDetached(witnesses, observation, observed.tracking.memory), stuck].flat());
  const isOfMinority = members !== undefined && !areMajority(mayHaveIt, members.sets);
  return {
    conditions: conditions.map(({ type, status, reason }) => ({ type, status, reason })),
    sets: members?.sets ?? [],
    memberCount: members?.all.length ?? Math.max(USUAL_MEMBER_COUNT, possible.size) | 1,
    witnesses: idsOf(witnesses),
    serving: idsOf(replicas.filter(mayServe)),
    having,
    unanswered: idsOf([...observation.values()].filter(({ answer }) => !hasAnswered(answer))),
    sealed: sealed.length > 0 ? sealed : undefined,
    broken: broken.length > 0 ? broken : undefined,
    isObsolete: reason === 'TimelineNotFound' || reason === 'Retired' || isDeleted,
    isLeftover: isDeleted && having.length > 0 && (record.memberFacts.isDeletedAtController || isOfMinority),
    isRemarkable,
    needsAttention: isRemarkable || detached.length > 0 || isUnderWay(observed, replicas, outcome),
    detached: detached.length > 0 ? detached : undefined,
    repair: outcome.kind === planned.plan.kind ? repairTarget(planned) : undefined,
    bad: outcome.kind === planned.plan.kind ? findBad(planned) : undefined,
    acceptedLoss: 'repair' in planned.plan ? planned.plan.repair?.acceptedLoss : undefined,
    decisionInForce: decisionInForce(observed),
    allowsRestart: allowsRestart(observed) && !isRepairForbidden(observed, planned),
    isTermAhead: isAheadOfClock(highestTerm(replicas), clock.wallTimeMs()),
    migrationProblem: problem === undefined ? undefined : cut(problem),
  };
}

/**
 * Whether a pause and `recovery.mode` allow the operator to restart a pod for this timeline. The storm brake and leadership are checked
 * later, right before the restart.
 * - A restart for a rescue is allowed whenever the rescue is.
 * - A restart for a repair needs the mode `Automatic`, because `restore` then raises the members' term without asking for approval.
 */
function allowsRestart({ paused, rescue, settings: { mode } }: Observed): boolean {
  const kind = isRescuing(rescue) ? 'Rescue' : 'Fence';
  return vetoOf(kind, { isPaused: paused !== undefined, mode, isBraked: false, isLeading: true }) === undefined;
}

function isWorthReporting(
  { cluster, record, observation, settings, clock }: Observed,
  { members, replicas }: Planned,
  outcome: Outcome,
): boolean {
  if (outcome.kind === 'Settled' || outcome.kind === 'Deleting' || outcome.kind === 'Observing') return false;
  const { losses, memberFacts } = record;
  if (!('reason' in outcome) || losses.size + memberFacts.hollow.length + memberFacts.damaged.length > 0) return true;
  if (outcome.reason === 'MembersUnknown') {
    // Ask a person to name the members only after all safekeepers have responded. Do not wait for these two kinds of safekeeper, though,
    // because they may themselves be waiting for the members to be known:
    // - One that is still running `restore`, which needs the members in order to finish.
    // - One that has been down for `unknownTimeoutMs`. If its node is dead, it gets a new disk only once the members are known.
    const nowMs = clock.monotonicMs();
    const isAllSeen =
      cluster.memberIds !== undefined &&
      cluster.expected.every(
        ({ id, state, downSinceMs = nowMs }) =>
          state.kind === 'Reachable' || cluster.isWaiting(id) || nowMs - downSinceMs >= settings.unknownTimeoutMs,
      );
    return (
      isAllSeen && (cluster.timelines.size <= UNKNOWN_SHOWN_MAX || witnessesOf(replicas).length < USUAL_MEMBER_COUNT)
    );
  }
  const isOfCluster = ['WaitingForWitnesses', 'CredentialsInvalid', 'SafekeeperIdConflict'].includes(outcome.reason);
  const isChanging =
    members !== undefined && (members.sets.length > 1 || outdatedMembers(observation, members, replicas) !== undefined);
  return !isOfCluster || isChanging || replicas.some(({ id }) => cluster.spec.replace.has(id));
}

/**
 * Whether the timeline should be read again soon, because its state is still changing. False if the timeline only waits for an unreachable
 * safekeeper, because the scans notice when that safekeeper returns.
 */
function isUnderWay({ cluster, tracking }: Observed, replicas: readonly Replica[], outcome: Outcome): boolean {
  if (outcome.kind === 'Settled') return outcome.untilMs !== undefined || tracking.rereadsOffloadedAtMs !== undefined;
  const unread = replicas.filter(({ state }) => state === 'Unreachable' || state === 'Unknown');
  if (unread.some(({ id }) => cluster.inventory.views.get(id)?.state.kind === 'Reachable')) return true;
  return outcome.kind === 'Observing' || (outcome.kind === 'Deleting' && unread.length === 0);
}
