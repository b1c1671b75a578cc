import { keepsBeingAbandoned } from '../../api/stored-plan.ts';
import { hasTwoHistories } from '../../domain/history/baseline.ts';
import { labels } from '../../api/names.ts';
import { nodeOutagesOf } from '../../api/outage-messages.ts';
import { isDecidable } from '../../api/stored-plan.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import type { Address } from '../../domain/advice.ts';
import { writeProse } from '../../domain/conditions/prose.ts';
import { REASON_GUIDES } from '../../domain/conditions/reason-guide.ts';
import type { Reason } from '../../domain/conditions/reasons.ts';
import type { Cause } from '../../domain/next-steps/cluster-steps.ts';
import { mayReboot } from '../../domain/next-steps/outage-steps.ts';
import { isUnderWay } from '../../domain/rescue/rescue.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import {
  addressFor,
  advisedCommand,
  alternativeOf,
  commandFor,
  isPaused,
  isPausedItself,
  isRescuable,
  obstacleToRescue,
} from './advice.ts';
import { type ClusterFacts, waitingIds } from './answer.ts';
import { readFix } from './commands.ts';
import { describeAbsent, NO_QUARANTINE, restartedIn } from './consent.ts';
import { nameOfGroup, sizeOf, type TimelineGroup } from './groups.ts';
import { absentIds, lateRestoreIds, startingIds } from './new-pods.ts';
import { isUnavailable } from './severity.ts';
import { needsNewList } from './timeline.ts';
import type { ViewContext } from './view-context.ts';

// Reads from the statuses what is wrong with a cluster. The table in domain/next-steps orders these causes, and has the steps for each.

type Found = Cause<TimelineGroup>;

/** The highest number of timeline groups that get a step of their own. */
const GROUPS_MAX = 3;
const ASKS_FOR_RESCUE = ['QuorumLost', 'AllReplicasLost'];

/**
 * Finds everything that is wrong with a cluster. `isBlocked` says whether the cluster, or one of its timelines, cannot
 * go on until a person acts.
 */
export function causesOf(facts: ClusterFacts, context: ViewContext): { causes: Found[]; isBlocked: boolean } {
  const blocking = [lostQuorums, clusterProblems, blockedTimelines].flatMap((find) => find(facts, context));
  const others = [absences, starts, consents, waits, notices].flatMap((find) => find(facts, context));
  return { causes: [...blocking, ...others], isBlocked: blocking.length > 0 };
}

function absences({ cluster }: ClusterFacts, context: ViewContext): Found[] {
  const { protection } = cluster.status ?? {};
  const outages = nodeOutagesOf(protection);
  const ids = absentIds(cluster, context.nowMs).filter((id) =>
    outages.every(({ safekeepers }) => !safekeepers.includes(id)),
  );
  const pods = podsOf(cluster, ids);
  return [
    ...outages.map((outage) => ({ kind: 'NodeDown', outage }) as const),
    ...when(ids.length > 0, { kind: 'Unreachable', ids, pods: pods.length === ids.length ? pods : [] }),
    ...(protection?.findings ?? []).flatMap((finding): Found[] => {
      if (finding.reason === 'NoPods') return [{ kind: 'NoPods', wereSeen: (protection?.identities ?? []).length > 0 }];
      const isUnknown = finding.reason === 'PodUnidentified' || finding.reason === 'PodMissing';
      return when(isUnknown, { kind: 'PodUnknown', text: readFix(finding, context) });
    }),
  ];
}

/**
 * The causes for lost quorums. All timelines that wait for a rescue share one cause, and so do all that are being
 * rescued. Each distinct obstacle to a rescue is a further cause.
 */
function lostQuorums({ groups }: ClusterFacts, context: ViewContext): Found[] {
  const lost = groups.filter(needsRescue);
  const undecided = lost.filter((group) => !isBeingRescued(group));
  const isAnyRescuable = undecided.some(({ example }) => isRescuable(example));
  const kind = undecided.every(({ example }) => hasTwoHistories(example.status?.baseline))
    ? 'TwoHistories'
    : 'DisksLost';
  return [
    ...when(undecided.length > 0, { kind, isRescuable: isAnyRescuable, about: undecided[0] }),
    ...when(undecided.length < lost.length, { kind: 'RescueUnderWay' }),
    ...distinct(lost.flatMap((group) => obstaclesOf(group, context))),
  ];
}

function isBeingRescued({ example, reason }: TimelineGroup): boolean {
  const { phase = 'Planned' } = example.status?.rescue ?? {};
  return phase !== 'Planned' && isUnderWay({ phase }) && !ASKS_FOR_RESCUE.includes(reason);
}

/**
 * What blocks the rescue of the group's timelines. If there is no plan, or a survivor is being copied, the obstacle is
 * quoted from the timeline's own advice instead of from `status.rescue`.
 */
function obstaclesOf(group: TimelineGroup, context: ViewContext): Found[] {
  const entry = group.example.status?.rescue;
  if (keepsBeingAbandoned(entry)) return [{ kind: 'RescueRepeats', ...aboutGroup(group, context) }];
  const { phase, problem, absent = [] } = entry ?? {};
  const lacksMember = [...group.replicas].some(([id, { state }]) => state === 'Unreachable' && !absent.includes(id));
  const kind =
    phase === 'Planned' ? 'RescueRefused' : isBeingRescued(group) && !lacksMember ? 'RescueStalled' : 'RescueBlocked';
  if (phase === 'Planned' || problem !== undefined)
    return obstacleToRescue(group.example, context).map((quote) => ({ kind, ...quote, ...aboutGroup(group, context) }));
  return ASKS_FOR_RESCUE.includes(group.reason) ? [] : [causeOf(group, context, kind)];
}

/** The fields that tie a cause to a group: the group itself, and the alternative step of its example timeline. */
function aboutGroup(about: TimelineGroup, context: ViewContext) {
  const way = alternativeOf(about.example, context);
  const who = `${about.example.metadata.name}${about.count === 1 ? '' : ', and likewise for the other timelines'}`;
  return { about, alternative: way === undefined ? undefined : { ...way, text: `For ${who}: ${way.text}` } };
}

/**
 * Rescue plans that need a person's consent, because they give up a member or delete replicas. If the member is about to come back, nobody
 * is asked to give it up (`isDiskExpected`).
 */
function consents({ cluster, groups }: ClusterFacts, { nowMs }: ViewContext): Found[] {
  const { safekeepers, protection } = cluster.status ?? {};
  const reachable = safekeepers?.flatMap((each) => (each.reachable ? each.id : [])) ?? [];
  const starting = [...waitingIds(cluster), ...startingIds(cluster, nowMs), restartedIn(cluster)];
  const expected = (protection?.outages ?? [])
    .filter((outage) => outage.remedy === 'TaintOutOfService' || mayReboot(outage, nowMs))
    .map(({ safekeeper }) => safekeeper);
  const causes = groups.filter(needsPerson).flatMap((about): Found[] => {
    const { example, replicas } = about;
    const entry = example.status?.rescue;
    if (entry?.decision === undefined || isDecidable(entry) || isPaused(example)) return [];
    const [gone, deletesOutdated] = [entry.absent, entry.deletes.length > 0];
    const isBack = (id: number) => reachable.includes(id) && replicas.get(id)?.state === 'Unreachable';
    const isDiskExpected = gone.some((id) => starting.includes(id) || isBack(id) || expected.includes(id));
    const texts = [gone.length > 0 ? describeAbsent(example, gone) : [], deletesOutdated ? NO_QUARANTINE : []].flat();
    return [
      ...gone.flatMap((id) =>
        when(safekeepers?.every((each) => each.id !== id) === true, { kind: 'Unlisted', id, about }),
      ),
      { kind: 'RescueNeedsConsent', text: texts.join(' '), gone, deletesOutdated, isDiskExpected, about },
    ];
  });
  return distinct(causes);
}

function starts({ cluster }: ClusterFacts, { nowMs }: ViewContext): Found[] {
  const ids = lateRestoreIds(cluster, nowMs);
  const isOnTime = startingIds(cluster, nowMs).length > 0 || waitingIds(cluster).length > ids.length;
  const hasQuorums = findCondition(cluster.status?.conditions, 'QuorumIntact')?.status === 'True';
  const mayAwaitComputes = cluster.spec.recovery?.fencing === 'Never' && hasQuorums && !isUnavailable(cluster);
  return [
    ...when(ids.length > 0, { kind: 'RestoreWaits', ids, pod: podsOf(cluster, ids)[0], mayAwaitComputes }),
    ...when(isOnTime, { kind: 'PodsStart' }),
  ];
}

/** Problems of the cluster itself, and of timelines that are not among the groups. */
function clusterProblems({ cluster, groups }: ClusterFacts, context: ViewContext): Found[] {
  const { conditions, timelines, missing } = cluster.status ?? {};
  if (missing !== undefined)
    return [
      missing.names.length === 0 ? { kind: 'AllDisksEmpty' } : { kind: 'TimelinesMissing', count: missing.count },
    ];
  const stalled = findCondition(conditions, 'Stalled');
  // Leave out a problem that a group already reports. Also leave out the storm brake if there is a rescue to report, because the brake does
  // not stop a rescue.
  const isCovered = (group: TimelineGroup) =>
    group.reason === stalled?.reason ||
    (stalled?.reason === 'StormBrake' && (needsRescue(group) || group.reason === 'Rescuing'));
  if (stalled?.status === 'True' && !groups.some(isCovered)) {
    // A problem that has a condition of its own is described best by that condition.
    const own = findCondition(conditions, stalled.reason);
    const text =
      own?.status === 'True'
        ? `${own.message} ${seeRunbook(stalled.reason)}`
        : `${stalled.reason}: ${runbookOf(stalled.reason, addressFor(cluster, context))}`;
    return [
      stalled.reason === 'StormBrake'
        ? { kind: 'StormBrake' }
        : { kind: 'ClusterStalled', reason: stalled.reason, text },
    ];
  }
  const count = Math.min(
    (timelines?.blocked ?? 0) - sizeOf(groups.filter(needsPerson)),
    (timelines?.total ?? 0) - sizeOf(groups),
  );
  return when(count > 0, { kind: 'BlockedNotShown', count });
}

function blockedTimelines({ groups }: ClusterFacts, context: ViewContext): Found[] {
  const blocked = groups.filter((group) => needsPerson(group) && !needsRescue(group));
  const count = sizeOf(blocked.slice(GROUPS_MAX));
  return [
    ...blocked.slice(0, GROUPS_MAX).map((group) => causeOf(group, context, 'TimelineBlocked')),
    ...when(count > 0, { kind: 'BlockedNotShown', count }),
  ];
}

/** Builds a cause from the proposal or the advice that the operator has stored in the group's example timeline. */
function causeOf(
  about: TimelineGroup,
  context: ViewContext,
  kind: 'TimelineBlocked' | 'RescueBlocked' | 'RescueStalled' | 'RescueRefused',
): Found {
  const { example, count, reason } = about;
  const who = nameOfGroup(about);
  if (example.status?.proposal?.forced === false) {
    const selector = count === 1 ? undefined : `${labels.cluster}=${example.spec.clusterRef.name}`;
    return { kind: 'ApprovalNeeded', who, selector, about };
  }
  const [obstacle] = reason === 'Rescuing' ? obstacleToRescue(example, context) : [];
  if (obstacle !== undefined)
    return { kind, ...obstacle, text: `${reason} of ${who}: ${obstacle.text}`, ...aboutGroup(about, context) };
  // Do not quote advice to delete the object or to name its members. Either is right only in the cases that the timeline's message names.
  const advice = ['DeleteObject', 'NameMembers'].includes(example.status?.remedy ?? '')
    ? undefined
    : example.status?.advice;
  const advised = advice === undefined || reason === 'TimelineDeleted' ? {} : advisedCommand(example, context);
  const isAwaiting = kind === 'TimelineBlocked' && reason === 'ReplicaUnreachable' && advice === undefined;
  return {
    kind: isAwaiting ? 'MemberAwaited' : kind,
    text: `${reason} of ${who}: ${advice?.text ?? runbookOf(reason, addressFor(example, context))}`,
    command: advised.command ?? commandFor(example, { kind: 'ShowTimeline' }, context),
    ...aboutGroup(about, context),
  };
}

/**
 * The first step of the reason's runbook, and a link to the rest. An unknown reason, which a newer operator may have
 * written, gets a general text.
 */
function runbookOf(reason: string, address: Address): string {
  const todo = Object.hasOwn(REASON_GUIDES, reason) ? REASON_GUIDES[reason as Reason].todo : undefined;
  const plain = writeProse(todo ?? 'Read the status message.', address);
  return `${plain} ${seeRunbook(reason)}`;
}

function seeRunbook(reason: string): string {
  return `See docs/runbooks/troubleshooting.md#${reason.toLowerCase()}`;
}

/** Recoveries and replacements that wait for something which a person has set, or has to set. */
function waits(facts: ClusterFacts, context: ViewContext): Found[] {
  const { cluster, groups } = facts;
  // With `recovery.fencing: Never`, a recovery may wait for ever for the compute to disconnect.
  const unfenced = groups.filter(
    ({ reason, example }) => reason === 'WaitingForCompute' && example.status?.advice !== undefined,
  );
  const paused = groups.filter(
    ({ severity, example }) => severity !== 'Redundant' && isPausedItself(example, context.nowMs),
  );
  const count = (cluster.status?.replacements ?? []).reduce((sum, { waiting }) => sum + waiting, 0);
  return [
    ...unfenced.slice(0, GROUPS_MAX).map((group) => causeOf(group, context, 'TimelineBlocked')),
    ...when(lacksObjects(facts), { kind: 'NoObjects' }),
    ...when(isPausedItself(cluster, context.nowMs), { kind: 'ClusterPaused' }),
    ...paused
      .slice(0, GROUPS_MAX)
      .map((about) => ({ kind: 'TimelinePaused', who: nameOfGroup(about), count: about.count, about }) as const),
    ...when(count > 0, {
      kind: 'ComputesNeedList',
      count,
      about: groups.findLast(({ example }) => needsNewList(example)),
    }),
  ];
}

/**
 * Whether timelines need advice that cannot be shown. Advice is stored in a timeline's SafekeeperTimeline, and with `inventory.timelines:
 * None` the operator creates no such objects.
 */
function lacksObjects({ cluster, groups }: ClusterFacts): boolean {
  const unshown = (cluster.status?.timelines?.blocked ?? 0) - sizeOf(groups.filter(needsPerson));
  const isWaitUnshown = waitsForFence(cluster) && !groups.some(({ reason }) => reason === 'WaitingForCompute');
  return cluster.spec.inventory?.timelines === 'None' && (unshown > 0 || isWaitUnshown);
}

function waitsForFence({ spec, status }: SafekeeperCluster): boolean {
  return status?.state === 'WaitingForCompute' && spec.recovery?.fencing === 'Never';
}

/** Missing protection, and problems of the operator's installation. Each such problem is a condition whose type equals its reason. */
function notices({ cluster }: ClusterFacts): Found[] {
  return (cluster.status?.conditions ?? []).flatMap(({ type, status, reason, message }) =>
    type === 'Protected'
      ? when(status === 'False', { kind: 'Unprotected' })
      : when(type === reason && status === 'True' && type !== 'Paused' && type !== 'Available', {
          kind: 'Notice',
          reason,
          text: message,
        }),
  );
}

/** Whether the timelines wait for a person. A lost quorum needs nobody while a forced recovery or a rescue is making progress. */
export function needsPerson({ example, severity, recoveries }: TimelineGroup): boolean {
  const isStalled = findCondition(example.status?.conditions, 'Stalled')?.status === 'True';
  const isRescued = findCondition(example.status?.conditions, 'Reconciling')?.reason === 'Rescuing';
  return isStalled || (severity === 'QuorumLost' && recoveries.length === 0 && !isRescued);
}

function needsRescue(group: TimelineGroup): boolean {
  return group.severity === 'QuorumLost' && needsPerson(group);
}

function podsOf({ status }: SafekeeperCluster, ids: readonly number[]): string[] {
  return (status?.safekeepers ?? []).flatMap(({ id, pod }) => (ids.includes(id) && pod !== undefined ? pod : []));
}

/** Merges causes that differ only in their group of timelines and their command, and keeps at most `GROUPS_MAX`. */
function distinct(causes: readonly Found[]): Found[] {
  const keyOf = (cause: Found) => JSON.stringify({ ...cause, about: undefined, command: undefined });
  return [...new Map(causes.map((cause) => [keyOf(cause), cause])).values()].slice(0, GROUPS_MAX);
}

function when(holds: boolean, cause: Found): Found[] {
  return holds ? [cause] : [];
}
