import { rootTrouble } from '../../kube/pod-trouble.ts';
import type { Outage } from '../../api/outages.ts';
import { findMissingPod, type ProtectionStatus } from '../../api/protection.ts';
import { countOf, nameAll } from '../../base/text.ts';
import type { Verdict } from '../../domain/conditions/conditions.ts';
import type { Reason } from '../../domain/conditions/reasons.ts';
import { type SafekeeperId, sortedIds } from '../../domain/ids.ts';
import { areTooManyAway } from '../../domain/recovery/storm-brake.ts';
import type { Assessment } from '../state/assessment.ts';
import { type Census, isUpIn, type TimelineCounts } from './census.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { idConflict, tokenRefused } from '../access/connection/access-causes.ts';
import type { SafekeeperView } from '../access/inventory/inventory.ts';
import type { Cause } from '../../domain/next-steps/cluster-steps.ts';
import { findForgottenSeals } from './forgotten-seals.ts';
import { describeStuckPageserver } from './notices.ts';

export interface ClusterVerdict extends Verdict {
  /**
   * The causes of the cluster's problem. They select the advice at the end of the cluster's message. Undefined if that message needs no
   * advice, for example because the timelines' own statuses give it.
   */
  readonly causes?: readonly Cause[] | undefined;
}

/** The main conditions and the message of a scanned cluster. */
export function judgeCluster(cluster: ClusterRuntime, census: Census, protection?: ProtectionStatus): ClusterVerdict {
  const verdict = unlessMissing(
    unlessPlanned(judgeFaults(cluster, census, protection?.outages ?? []), cluster, census),
    protection,
  );
  const { undecidedCount, rescuingCount, retiredCount, counts } = census;
  const { reason } = verdict.ready;
  // The problems in this list take precedence over a lost quorum in the cluster's message. They make the timelines' states uncertain, and
  // must be solved before a rescue can run.
  const isBasic = ['InternalError', 'SafekeeperIdConflict', 'CredentialsInvalid', 'InvalidSpec'].includes(reason);
  const retired = retiredCount === 0 ? '' : ` Not counted: ${countOf(retiredCount, 'retired timeline')}.`;
  if (isBasic || undecidedCount + rescuingCount === 0) return { ...verdict, message: verdict.message + retired };
  const some = (count: number, one: string, many: string) =>
    `${count} of ${counts.total} timelines ${count === 1 ? one : many}`;
  if (undecidedCount > 0) {
    const message = `Needs you: ${some(undecidedCount, 'has lost its', 'have lost their')} quorum.`;
    const kind = census.conflictCount === undecidedCount ? 'TwoHistories' : 'DisksLost';
    const causes: Cause[] = [{ kind, isRescuable: census.isAnyRescuable }];
    if (cluster.spec.inventory.timelines === 'None') causes.push({ kind: 'NoObjects' });
    return { ...verdict, message, causes };
  }
  const message = `${some(rescuingCount, 'is', 'are')} being rescued.`;
  return counts.blocked > 0
    ? { ...verdict, message: `Needs you: ${message}`, causes: [{ kind: 'RescueUnderWay' }, { kind: 'RescuesBlocked' }] }
    : {
        ready: { status: 'False', reason: 'ReplicaLost' },
        reconciling: 'Rescuing',
        stalled: undefined,
        message: `At risk: ${message}`,
        causes: [{ kind: 'RescueUnderWay' }],
      };
}

function unlessMissing(verdict: ClusterVerdict, protection: ProtectionStatus | undefined): ClusterVerdict {
  const missing = findMissingPod(protection);
  if (missing === undefined || verdict.ready.status !== 'True') return verdict;
  return {
    ready: { status: 'False', reason: 'ReplicaUnreachable' },
    reconciling: 'WaitingForWitnesses',
    stalled: undefined,
    message: `At risk: ${missing.message}`,
  };
}

/**
 * Reports `Restarting` if the only problem is the planned restart of one safekeeper. The cluster is still not ready,
 * and no other safekeeper may stop.
 */
function unlessPlanned(
  verdict: ClusterVerdict,
  cluster: ClusterRuntime,
  { counts, troubles, detached, lostOn }: Census,
): ClusterVerdict {
  const { reason } = verdict.ready;
  if (reason !== 'ReplicaUnreachable' && reason !== 'ReplicaDetached') return verdict;
  const { current, away } = cluster.podWatch.restarts;
  const lacking = [
    ...cluster.expected.map(({ id }) => id).filter((id) => !isUpIn(cluster.presence)(id)),
    ...unreadyIds(cluster),
  ];
  const isOnlyCause =
    lacking.every((id) => id === away) &&
    detached.every((id) => id === current) &&
    troubles.every(({ ready }) => ready === 'ReplicaUnreachable') &&
    counts.blocked + (counts.unavailable ?? 0) + lostOn.size === 0;
  if (current === undefined || !isOnlyCause) return verdict;
  const what = lacking.length > 0 ? 'is down for a planned restart' : 'is catching up after a planned restart';
  const message = `Restarting: safekeeper ${current} ${what}.`;
  return { ...verdict, reconciling: 'Restarting', message, causes: [{ kind: 'PlannedRestart' }] };
}

/**
 * Safekeepers that respond to the operator, but whose pod is not ready. DNS drops the name of such a pod, so a compute may not find the
 * safekeeper.
 */
function unreadyIds({ expected, podSearch, podWatch }: ClusterRuntime): SafekeeperId[] {
  const isUnready = (id: SafekeeperId) =>
    podSearch?.pods?.some((pod) => pod.uid === podWatch.runOf(id)?.uid && pod.isUnready === true) === true;
  return expected.flatMap(({ id, state }) => (state.kind === 'Reachable' && isUnready(id) ? id : []));
}

function judgeFaults(
  cluster: ClusterRuntime,
  { counts, troubles, detached }: Census,
  outages: readonly Outage[],
): ClusterVerdict {
  const { presence, expected } = cluster;
  const { unnamedCount } = cluster.timelines;
  const views = expected.map((view) => presence.views.get(view.id) ?? view);
  if (cluster.fault !== undefined) return internalError(cluster.fault);
  const conflict = views.find(({ state }) => state.kind === 'IdConflict');
  if (conflict?.state.kind === 'IdConflict') {
    const problem = idConflict(cluster.spec, conflict.state);
    return needsYou('SafekeeperIdConflict', `${conflict.state.problem}.`, { kind: 'NoAccess', problem });
  }
  const refused = views.find(({ state }) => state.kind === 'Refused');
  if (refused?.state.kind === 'Refused') {
    const cause = { kind: 'NoAccess', problem: tokenRefused(cluster.spec) } as const;
    return needsYou('CredentialsInvalid', `safekeeper ${refused.id}: ${refused.state.problem}.`, cause);
  }
  if (cluster.credentialProblem !== undefined) {
    const { message } = cluster.credentialProblem;
    return needsYou(
      'CredentialsInvalid',
      `${message}. Until that is corrected, the last valid credentials stay in use.`,
    );
  }
  const unlisted = cluster.podSearch?.problem;
  if (unlisted !== undefined)
    return needsYou(
      'InvalidSpec',
      `${unlisted}. Until that is corrected, the operator uses the last list of pods that it could read.`,
    );
  const { ownership } = cluster;
  if (ownership?.problem?.kind === 'Refused') {
    const message = `the storage controller refuses the operator's requests: ${ownership.problem.message}.`;
    return needsYou('CredentialsInvalid', message, { kind: 'NoAccess', problem: { kind: 'ControllerRefuses' } });
  }
  const areAway = areTooManyAway({
    safekeeperCount: views.length,
    unreachableCount: expected.filter(({ state }) => state.kind === 'Unreachable').length,
    maxUnavailable: cluster.spec.recovery.maxUnavailablePercent / 100,
  });
  const brake = holdingBrake(cluster, troubles);
  if (brake !== undefined && !areAway) return needsYou('StormBrake', brake, { kind: 'StormBrake' });
  if (unnamedCount > 0) return allDisksEmpty(unnamedCount);
  const figures = `${counts.redundant} of ${counts.total} timelines have all their replicas`;
  const unreachable = describeAbsent(cluster, views, outages);
  if (unreachable !== undefined) {
    const lead = counts.unavailable === undefined ? 'At risk' : describeUnavailable(counts.unavailable);
    return {
      ready: { status: 'False', reason: 'ReplicaUnreachable' },
      reconciling: counts.recovering > 0 ? 'Pulling' : 'WaitingForWitnesses',
      stalled: undefined,
      message: `${lead}: ${unreachable}.${areAway ? ' No recovery is started while so many safekeepers are unreachable.' : ''} ${figures}.`,
      causes: replacedStarts(cluster),
    };
  }
  if (counts.degraded > 0) return judgeDegraded(troubles, counts, figures);
  return judgeRedundant(cluster, { counts, detached }, figures, views);
}

/**
 * Why the storm brake is on, for the cluster's message. Undefined if the brake is off.
 *
 * The brake stops neither a rescue nor a pod restart that restores a sealed replica. If timelines are being healed in these ways and no
 * other timeline needs a recovery, the brake holds nothing up, and the result is undefined too.
 */
function holdingBrake({ brake }: ClusterRuntime, troubles: readonly Assessment[]): string | undefined {
  const passes = ({ reconciling }: Assessment) => reconciling === 'Rescuing' || reconciling === 'ReplicaSealed';
  const live = troubles.filter(({ ready }) => ready !== 'TimelineDeleted');
  const lacking = live.filter((trouble) => passes(trouble) || trouble.ready !== 'ReplicaUnreachable');
  return lacking.length > 0 && lacking.every(passes) ? undefined : brake;
}

/** The conditions and the message of a cluster in which all safekeepers respond, and no timeline is known to lack a replica. */
function judgeRedundant(
  cluster: ClusterRuntime,
  { counts, detached }: Pick<Census, 'counts' | 'detached'>,
  figures: string,
  views: readonly SafekeeperView[],
): ClusterVerdict {
  const unready = unreadyIds(cluster);
  if (unready.length > 0) {
    return {
      ready: { status: 'False', reason: 'ReplicaUnreachable' },
      reconciling: 'WaitingForWitnesses',
      stalled: undefined,
      message: `At risk: Kubernetes reports no ready pod for ${nameAll('safekeeper', unready)}, and Services send traffic only to ready pods. ${figures}.`,
    };
  }
  if (counts.redundant < counts.total) {
    return {
      ready: { status: 'Unknown', reason: 'Observing' },
      reconciling: 'Observing',
      stalled: undefined,
      message: `The operator is still reading the state of ${counts.total - counts.redundant} of ${counts.total} timelines, because they are new or their safekeepers have just started.`,
    };
  }
  if (detached.length > 0) {
    return {
      ready: { status: 'False', reason: 'ReplicaDetached' },
      reconciling: 'ReplicaDetached',
      stalled: undefined,
      message: `At risk: a compute does not stream WAL to ${nameAll('safekeeper', detached)}, or the replica there has not caught up. ${figures}.`,
    };
  }
  const stuck = describeStuckPageserver(cluster);
  if (stuck !== undefined) return needsYou('PageserverStuck', stuck, { kind: 'PageserverStuck' });
  const seals = findForgottenSeals(cluster);
  if (seals?.areAllThereIs === true)
    return needsYou(
      'LeftoverSeals',
      'all timelines on the disks are sealed, so no compute can start. The operator knows none of these timelines.',
      { kind: 'OnlySealsLeft' },
    );
  const sealed =
    seals === undefined
      ? ''
      : ' The disks also have seals of timelines that the operator does not know. This count leaves those timelines out (see the condition LeftoverSeals).';
  return {
    ready: { status: 'True', reason: 'AllReplicasPresent' },
    reconciling: undefined,
    stalled: undefined,
    message: `Safe: ${figures}.${notesOn(views)}${sealed}`,
  };
}

/** A warning for the message of a healthy cluster that has only one or two safekeepers. Empty for a larger cluster. */
function notesOn(views: readonly SafekeeperView[]): string {
  const few = [
    ' With only one safekeeper, WAL is lost if its disk is lost.',
    ' With only two safekeepers, no commit succeeds while one of them is down.',
  ];
  return few[views.length - 1] ?? '';
}

export const ID_ZERO =
  'Safekeeper 0: computes that use membership generations do not count a safekeeper with id 0 toward their quorum. Give new safekeepers ids from 1.';

export function describeUnavailable(count: number): string {
  return `Commits have probably stopped on ${count} ${count === 1 ? 'timeline' : 'timelines'}`;
}

function allDisksEmpty(count: number): ClusterVerdict {
  const message = `all safekeepers were empty when the operator started, although the cluster had at least ${countOf(count, 'timeline')} before.`;
  return needsYou('AllReplicasLost', message, { kind: 'AllDisksEmpty' });
}

/**
 * The replaced safekeepers (`spec.replace`) whose pod is trying to start again. Such a pod stays in its init container `restore`, which
 * never lets a replaced safekeeper start.
 */
function replacedInRestore({ spec, podSearch }: ClusterRuntime): SafekeeperId[] {
  return [...spec.replace.keys()].filter(
    (id) => podSearch?.pods?.some(({ waitingId }) => waitingId === Number(id)) === true,
  );
}

function replacedStarts(cluster: ClusterRuntime): Cause[] {
  const [id] = replacedInRestore(cluster);
  return id === undefined ? [] : [{ kind: 'ReplacedSafekeeperStarts', id: Number(id) }];
}

/** Names the safekeepers that do not respond, and the first problem; undefined when all respond. */
function describeAbsent(
  cluster: ClusterRuntime,
  views: readonly SafekeeperView[],
  outages: readonly Outage[],
): string | undefined {
  const ids = sortedIds([
    ...views.flatMap(({ id }) => (cluster.isWaiting(id) ? [id] : [])),
    ...replacedInRestore(cluster),
  ]);
  const pods = cluster.podSearch?.pods?.filter(({ waitingId }) => ids.some((id) => Number(id) === waitingId)) ?? [];
  const others = views.filter(({ id }) => !ids.includes(id));
  const unreachable = describeUnreachable(cluster, others, new Set(pods.map(({ name }) => name)), outages);
  if (ids.length === 0) return unreachable;
  const waiting = `${nameAll('safekeeper', ids)} ${ids.length === 1 ? 'waits' : 'wait'} for restore (that init container's log shows the progress, or the reason for a delay)`;
  return unreachable === undefined ? waiting : `${unreachable}, and ${waiting}`;
}

function describeUnreachable(
  { discovery }: ClusterRuntime,
  views: readonly SafekeeperView[],
  waitingPods: ReadonlySet<string>,
  outages: readonly Outage[],
): string | undefined {
  const troubles = new Map(discovery?.safekeepers.map(({ id, trouble }) => [id, trouble]));
  const unreachable = views.flatMap(({ id, state }) =>
    state.kind === 'Unreachable'
      ? [{ kind: 'safekeeper', name: `${id}`, problem: troubles.get(id) ?? state.problem }]
      : [],
  );
  const unidentified = (discovery?.unidentified ?? [])
    .filter(({ pod }) => !waitingPods.has(pod))
    .map(({ pod, ...trouble }) => ({ kind: 'pod', name: pod, ...trouble }));
  // The message shows only the first problem in this list. So put the pods that have not reported a safekeeper id first. Their problem
  // names the actual cause, whereas an unreachable safekeeper's problem only says that no pod responds.
  const [first, ...others] = [...unidentified, ...unreachable];
  if (first === undefined) {
    return discovery?.safekeepers.length === 0 ? 'no pod matches spec.discovery.pods.selector' : undefined;
  }
  // A safekeeper that is down usually appears twice: as an unreachable safekeeper, and as a pod that has not reported an id. So the message
  // names such pods only if they outnumber the unreachable safekeepers.
  const named = unidentified.length > unreachable.length ? [first, ...others] : unreachable;
  const cause = rootTrouble(unidentified) ?? first;
  const problem =
    describeDeadNodes(outages.filter(({ safekeeper }) => unreachable.some(({ name }) => name === `${safekeeper}`))) ??
    (cause === named[0] ? cause.problem : `${nameByKind([cause])}: ${cause.problem}`);
  return `${nameByKind(named)} ${named.length === 1 ? 'is' : 'are'} unreachable (${problem})`;
}

/** Says which Kubernetes nodes are down. That explains an unreachable safekeeper better than "the request timed out" does. */
function describeDeadNodes(outages: readonly Outage[]): string | undefined {
  const dead = outages.filter(
    ({ state, backSince, signOfLife }) =>
      state !== 'Unknown' && state !== 'Cordoned' && backSince === undefined && signOfLife === undefined,
  );
  const nodes = [...new Set(dead.flatMap(({ node }) => node ?? []))];
  return nodes.length === 0 ? undefined : `${nameAll('node', nodes)} ${nodes.length === 1 ? 'is' : 'are'} down`;
}

/** Names pods and safekeepers in one phrase, such as `pod a and safekeepers 1 and 3`. */
function nameByKind(all: ReadonlyArray<{ readonly kind: string; readonly name: string }>): string {
  return [...new Set(all.map(({ kind }) => kind))]
    .map((kind) =>
      nameAll(
        kind,
        all.flatMap((each) => (each.kind === kind ? [each.name] : [])),
      ),
    )
    .join(' and ');
}

/**
 * The conditions and the message of a cluster in which all safekeepers respond, but some timelines lack a replica. The cluster's condition
 * `Ready` shows one of these timelines' reasons. `ReplicaLost` is preferred, and otherwise the reason that comes first alphabetically.
 */
function judgeDegraded(troubles: readonly Assessment[], counts: TimelineCounts, figures: string): ClusterVerdict {
  const reasons = (type: 'ready' | 'stalled' | 'reconciling') =>
    troubles.flatMap((trouble) => trouble[type] ?? []).sort();
  const notReady = reasons('ready');
  const ready: Reason = notReady.includes('ReplicaLost') ? 'ReplicaLost' : (notReady[0] ?? 'ReplicaLost');
  const [stalled] = reasons('stalled');
  // Whether every degraded timeline waits for a person to act.
  const isStuck = counts.blocked >= counts.degraded;
  const troubled = [...tally(counts.blocked, 'blocked'), ...tally(counts.recovering, 'being restored')].join(', and ');
  const detail = troubled === '' ? figures : `${troubled}. ${figures}`;
  return {
    ready: { status: 'False', reason: ready },
    reconciling: isStuck ? undefined : counts.recovering > 0 ? 'Pulling' : waitReason(reasons('reconciling')),
    stalled: isStuck ? stalled : undefined,
    message: `${counts.blocked > 0 ? 'Needs you' : 'At risk'}: ${detail}.`,
  };
}

function tally(count: number, state: string): string[] {
  return count === 0 ? [] : [`${count} ${count === 1 ? 'timeline is' : 'timelines are'} ${state}`];
}

/** Picks the reason to show in the cluster's status when its timelines wait for different reasons. */
function waitReason(reasons: readonly Reason[]): Reason {
  return reasons.includes('GracePeriod') ? 'GracePeriod' : (reasons[0] ?? 'Observing');
}

export function needsYou(reason: Reason, message: string, cause?: Cause): ClusterVerdict {
  return {
    ready: { status: 'False', reason },
    reconciling: undefined,
    stalled: reason,
    message: `Needs you: ${message}`,
    causes: cause === undefined ? undefined : [cause],
  };
}

/** After an internal error Ready is Unknown, because earlier observations may no longer be true. */
export function internalError(message: string): ClusterVerdict {
  return { ...needsYou('InternalError', message), ready: { status: 'Unknown', reason: 'InternalError' } };
}
