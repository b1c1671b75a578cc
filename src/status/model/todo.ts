import { labels } from '../../api/names.ts';
import { describeOutages } from '../../api/outage-messages.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { countOf, nameAll } from '../../base/text.ts';
import { REASON_GUIDES } from '../../domain/conditions/reason-guide.ts';
import type { Reason } from '../../domain/conditions/reasons.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import {
  addressFor,
  adviceOf,
  advisedCommand,
  commandFor,
  isPaused,
  isPausedItself,
  isRescuable,
  obstacleToRescue,
} from './advice.ts';
import { isGivenUp, isUnavailable, severityOf } from './severity.ts';
import type { ViewContext } from './view-context.ts';
import { answer, type Answer, type ClusterFacts, type Note, unreachableIds, waitingIds } from './answer.ts';
import { nameOfGroup, sizeOf, type TimelineGroup } from './groups.ts';
import { needsNewList } from './timeline.ts';
import { nameSafekeepers } from './words.ts';
import { type Address, MAKE_OBJECTS } from '../../domain/advice.ts';
import { RELEASE_BRAKE } from '../../domain/next-steps/timeline-steps.ts';
import { isDecidable } from '../../api/rescue.ts';
import { describeAbsent, NO_QUARANTINE, restartedIn } from './consent.ts';
import { readFix } from './commands.ts';
import { writeProse } from '../../domain/conditions/prose.ts';

/** Groups that get a step of their own. */
const GROUPS_MAX = 3;

/** What should I do? The most urgent step is first. */
export function answerTodo(facts: ClusterFacts, context: ViewContext): Answer {
  const { cluster, groups } = facts;
  const outages = describeOutages(cluster.status?.protection);
  const away = unreachableIds(cluster).filter((id) => outages.every(({ safekeepers }) => !safekeepers.includes(id)));
  const rescue = rescueSteps(facts, context);
  const decisions = [...clusterSteps(facts, context), ...timelineSteps(facts, context)];
  const notes = [
    ...rescue,
    ...outages.map(({ text, action }) =>
      action === undefined
        ? { text: `${text}.` }
        : {
            text: `${text}:`,
            command: commandFor(cluster, action, context),
          },
    ),
    ...bringBackSteps(cluster, away, context),
    ...unidentifiedSteps(cluster, context),
    ...restoreSteps(facts, context),
    ...consentSteps(facts, context),
    ...decisions,
    ...waitingSteps(facts, context),
    ...objectSteps(facts, context),
    ...pauseSteps(facts, context),
    ...newListSteps(facts),
    ...installationSteps(cluster, context),
  ];
  const isStopped = isUnavailable(cluster) || groups.some(({ unavailableCount }) => unavailableCount > 0);
  // Commits go on by themselves when `restore` has refilled the disks, or its log says what it waits for.
  const isHealing = waitingIds(cluster).length > 0 && away.length + outages.length === 0;
  const isTidying =
    severityOf(cluster) === 'Redundant' && groups.filter(needsPerson).every(({ example }) => isGivenUp(example));
  if ((isStopped && !isHealing) || (rescue.length + decisions.length > 0 && !isTidying)) {
    const check = { text: 'Find out why replicas do not respond.', command: eventsCommand(cluster, context) };
    return { style: 'red', verdict: 'Needs you', notes: notes.length === 0 ? [check] : notes };
  }
  return notes.length === 0
    ? answer('green', 'Nothing')
    : { style: 'yellow', verdict: countOf(notes.length, 'step'), notes };
}

/** One step for all timelines whose quorum is lost, whatever else is wrong. The command asks before it gives anything up. */
function rescueSteps({ cluster, groups }: ClusterFacts, context: ViewContext): Note[] {
  const lost = groups.filter(needsRescue);
  if (lost[0] === undefined) return [];
  const who = lost.length === 1 ? nameOfGroup(lost[0]) : countOf(sizeOf(lost), 'timeline');
  const keep = `Do not stop a compute, and do not let a pageserver crash. Bring back the lost disks of ${who}`;
  const obstacles = lost.flatMap((group) => obstaclesOf(group, context).map((note) => ({ ...note, group })));
  const kind = lost.some(({ example }) => isRescuable(example)) ? 'Rescue' : 'ShowRescue';
  const first =
    kind === 'Rescue' || obstacles.length === 0
      ? { text: `${keep}, or go on from what is left.`, command: commandFor(cluster, { kind }, context) }
      : { text: `${keep}, if you can.` };
  return [{ ...first, group: lost[0] }, ...distinct(obstacles)];
}

/** Without a plan, and while a survivor is copied, the timeline's own advice says what is in the way. */
function obstaclesOf(group: TimelineGroup, context: ViewContext): Note[] {
  const { phase, problem } = group.example.status?.rescue ?? {};
  if (phase === 'Planned' || problem !== undefined) return obstacleToRescue(group.example, context);
  return ['QuorumLost', 'AllReplicasLost'].includes(group.reason) ? [] : [stepOf(group, context)];
}

/** Plans that give up a member or delete replicas. A member that is starting is worth the wait. */
function consentSteps({ cluster, groups }: ClusterFacts, context: ViewContext): Note[] {
  const reachable = cluster.status?.safekeepers?.flatMap((each) => (each.reachable ? each.id : [])) ?? [];
  const starting = [...waitingIds(cluster), restartedIn(cluster)];
  const notes = groups.filter(needsPerson).flatMap((group) => {
    const { example, replicas } = group;
    const entry = example.status?.rescue;
    if (entry?.decision === undefined || isDecidable(entry) || isPaused(example)) return [];
    const [gone, deletesOutdated] = [entry.absent, entry.deletes.length > 0];
    const isBack = (id: number) => reachable.includes(id) && replicas.get(id)?.state === 'Unreachable';
    if (gone.some((id) => starting.includes(id) || isBack(id))) return [];
    const text = [gone.length > 0 ? describeAbsent(example, gone) : [], deletesOutdated ? NO_QUARANTINE : []].flat();
    const command = commandFor(cluster, { kind: 'RescueWithout', gone, deletesOutdated }, context);
    const unlisted = gone
      .filter((id) => cluster.status?.safekeepers?.every((each) => each.id !== id) === true)
      .map((id) => ({
        text: `Safekeeper ${id} is no longer in the cluster. Add it again, if it has its disk.`,
        group,
      }));
    return [...unlisted, { text: `A rescue needs your consent. ${text.join(' ')}`, command, group }];
  });
  return distinct(notes);
}

function distinct(notes: readonly Note[]): Note[] {
  return [...new Map(notes.map((note) => [note.text, note])).values()].slice(0, GROUPS_MAX);
}

function needsRescue(group: TimelineGroup): boolean {
  return group.severity === 'QuorumLost' && needsPerson(group);
}

function restoreSteps({ cluster }: ClusterFacts, context: ViewContext): Note[] {
  const ids = waitingIds(cluster);
  const { by, expectedEndAt = '' } = cluster.status?.healing ?? {};
  const isOnTime = by === 'Restore' && Date.parse(expectedEndAt) > context.nowMs;
  if (ids.length === 0 || isOnTime) return [];
  const text = `The log of restore says what ${nameSafekeepers(ids)} ${ids.length === 1 ? 'waits' : 'wait'} for.`;
  const [pod] = podsOf(cluster, ids);
  return [
    pod === undefined
      ? { text }
      : { text, command: commandFor(cluster, { kind: 'Logs', pod, container: 'restore' }, context) },
  ];
}

/** A pod that is gone cannot be described, so the command lists all. */
function bringBackSteps(cluster: SafekeeperCluster, ids: readonly number[], context: ViewContext): Note[] {
  const { findings = [], identities = [] } = cluster.status?.protection ?? {};
  if (findings.some(({ reason }) => reason === 'NoPods')) {
    const text =
      identities.length > 0
        ? 'All pods are gone. Unless their workload was removed or has other labels now, find out why new pods are refused.'
        : 'No pod was found. If spec.discovery.pods.selector is right, find out why the pods are refused.';
    return [{ text, command: commandFor(cluster, { kind: 'ListRefusals' }, context) }];
  }
  const pods = podsOf(cluster, ids);
  const what = pods.length === ids.length ? `${nameAll('pod', pods)}, node and network` : 'pod, node and network';
  const text = `Bring back ${nameSafekeepers(ids)}: check ${what}.`;
  return ids.length === 0 ? [] : [{ text, command: commandFor(cluster, { kind: 'ListPods' }, context) }];
}

function unidentifiedSteps({ status }: SafekeeperCluster, context: ViewContext): Note[] {
  return (status?.protection?.findings ?? [])
    .filter(({ reason }) => reason === 'PodUnidentified' || reason === 'PodMissing')
    .map((finding) => ({ text: readFix(finding, context) }));
}

function podsOf({ status }: SafekeeperCluster, ids: readonly number[]): string[] {
  return (status?.safekeepers ?? []).flatMap(({ id, pod }) => (ids.includes(id) && pod !== undefined ? pod : []));
}

/** Problems of the cluster itself, and of timelines that are not among the groups. */
function clusterSteps({ cluster, groups }: ClusterFacts, context: ViewContext): Note[] {
  const { conditions, timelines, missing } = cluster.status ?? {};
  const command = eventsCommand(cluster, context);
  if (missing !== undefined) {
    const who = countOf(missing.count, 'timeline is', 'timelines are');
    return [{ text: `Keep the old disks: ${who} lost on all safekeepers.`, command }];
  }
  const stalled = findCondition(conditions, 'Stalled');
  // A rescue passes the brake.
  const isCovered = (group: TimelineGroup) =>
    group.reason === stalled?.reason ||
    (stalled?.reason === 'StormBrake' && (needsRescue(group) || group.reason === 'Rescuing'));
  if (stalled?.status === 'True' && !groups.some(isCovered)) {
    if (stalled.reason === 'StormBrake')
      return [
        { text: `StormBrake: ${RELEASE_BRAKE.text}.`, command: commandFor(cluster, RELEASE_BRAKE.action, context) },
      ];
    return [{ text: `${stalled.reason}: ${firstStep(stalled.reason, addressFor(cluster, context))}`, command }];
  }
  const unseen = Math.min(
    (timelines?.blocked ?? 0) - sizeOf(groups.filter(needsPerson)),
    (timelines?.total ?? 0) - sizeOf(groups),
  );
  return unseen > 0 ? [{ text: `Look at ${countOf(unseen, 'blocked timeline')} not shown here.`, command }] : [];
}

function timelineSteps({ groups }: ClusterFacts, context: ViewContext): Note[] {
  const blocked = groups.filter((group) => needsPerson(group) && !needsRescue(group));
  const rest = sizeOf(blocked.slice(GROUPS_MAX));
  return [
    ...blocked.slice(0, GROUPS_MAX).map((group) => ({ ...stepOf(group, context), group })),
    ...(rest === 0 ? [] : [{ text: `Look at ${countOf(rest, 'more blocked timeline')}.` }]),
  ];
}

function stepOf(group: TimelineGroup, context: ViewContext): Note {
  const { example, count, reason } = group;
  const who = nameOfGroup(group);
  if (example.status?.proposal?.forced === false) {
    const selector = `${labels.cluster}=${example.spec.clusterRef.name}`;
    return {
      text: `Approve the recovery of ${who}.`,
      command: commandFor(example, count === 1 ? { kind: 'Approve' } : { kind: 'ApproveAll', selector }, context),
    };
  }
  const [obstacle] = reason === 'Rescuing' ? obstacleToRescue(example, context) : [];
  if (obstacle !== undefined) return { ...obstacle, text: `${reason} of ${who}: ${obstacle.text}` };
  // To delete an object or to name its members is right only in the cases that its message names.
  const advice = ['DeleteObject', 'NameMembers'].includes(example.status?.remedy ?? '')
    ? undefined
    : example.status?.advice;
  return {
    text: `${reason} of ${who}: ${advice?.text ?? firstStep(reason, addressFor(example, context))}`,
    command: commandFor(example, { kind: 'ShowTimeline' }, context),
    ...(advice === undefined || reason === 'TimelineDeleted' ? {} : advisedCommand(example, context)),
  };
}

/** The first step of the reason's runbook, and where the rest is. A newer operator may have other reasons. */
function firstStep(reason: string, address: Address): string {
  const todo = Object.hasOwn(REASON_GUIDES, reason) ? REASON_GUIDES[reason as Reason].todo : undefined;
  const plain = writeProse(todo ?? 'Read its message.', address);
  return `${plain} See docs/runbooks/troubleshooting.md#${reason.toLowerCase()}`;
}

/** A forced recovery that is running needs nobody, although its quorum is lost. */
function needsPerson({ example, severity, recoveries }: TimelineGroup): boolean {
  const isStalled = findCondition(example.status?.conditions, 'Stalled')?.status === 'True';
  const isRescued = findCondition(example.status?.conditions, 'Reconciling')?.reason === 'Rescuing';
  return isStalled || (severity === 'QuorumLost' && recoveries.length === 0 && !isRescued);
}

/** With fencing Never a wait for the compute may not end. */
function waitingSteps({ groups }: ClusterFacts, context: ViewContext): Note[] {
  return groups
    .filter(({ reason, example }) => reason === 'WaitingForCompute' && example.status?.advice !== undefined)
    .slice(0, GROUPS_MAX)
    .map((group) => ({ ...stepOf(group, context), group }));
}

/** The advice for a timeline stands in its object. */
function objectSteps({ cluster, groups }: ClusterFacts, context: ViewContext): Note[] {
  const unshown = (cluster.status?.timelines?.blocked ?? 0) - sizeOf(groups.filter(needsPerson));
  if (
    (unshown <= 0 && !(groups.length === 0 && waitsForFence(cluster))) ||
    cluster.spec.inventory?.timelines !== 'None'
  )
    return [];
  const text =
    'Have the operator create SafekeeperTimeline objects for the blocked timelines. Their status says what each one needs.';
  return [{ text, command: commandFor(cluster, MAKE_OBJECTS, context) }];
}

function waitsForFence({ spec, status }: SafekeeperCluster): boolean {
  return status?.state === 'WaitingForCompute' && spec.recovery?.fencing === 'Never';
}

function pauseSteps({ cluster, groups }: ClusterFacts, context: ViewContext): Note[] {
  const held = groups.filter(
    ({ severity, example }) => severity !== 'Redundant' && isPausedItself(example, context.nowMs),
  );
  return [
    ...adviceOf(cluster, context).map((note) => ({ ...note, text: 'Resume recoveries when your work is done.' })),
    ...held.slice(0, GROUPS_MAX).map((group) => ({
      text: `Resume the recovery of ${nameOfGroup(group)}${group.count === 1 ? '' : ', each like this one'}.`,
      command: commandFor(group.example, { kind: 'Resume', of: 'Timeline' }, context),
      group,
    })),
  ];
}

function newListSteps({ cluster, groups }: ClusterFacts): Note[] {
  const count = (cluster.status?.replacements ?? []).reduce((sum, { waiting }) => sum + waiting, 0);
  if (count === 0) return [];
  const group = groups.findLast(({ example }) => needsNewList(example));
  return [
    {
      text: `Give ${countOf(count, 'compute')} the new neon.safekeepers. Each needs it once its timeline is copied, and is counted here until it has connected.`,
      ...(group === undefined ? {} : { group }),
    },
  ];
}

/** The operator reports a problem of its installation as a condition that is named like its reason. */
function installationSteps(cluster: SafekeeperCluster, context: ViewContext): Note[] {
  return (cluster.status?.conditions ?? []).flatMap(({ type, status, reason, message }): Note[] => {
    if (type === 'Protected') {
      const text = 'See what keeps the cluster from being protected.';
      return status === 'False' ? [{ text, command: commandFor(cluster, { kind: 'Check' }, context) }] : [];
    }
    return type === reason && status === 'True' && type !== 'Paused' && type !== 'Available' ? [{ text: message }] : [];
  });
}

function eventsCommand(cluster: SafekeeperCluster, context: ViewContext): string {
  return commandFor(cluster, { kind: 'DescribeCluster' }, context);
}
