import { annotations } from '../../../api/names.ts';
import { hasWal, relate } from '../../../domain/history/history.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import { INVALID_LSN } from '../../../domain/lsn.ts';
import { findFormerHolder, setKey } from '../../../domain/members/recovery-members.ts';
import { areMajority, USUAL_MEMBER_COUNT } from '../../../domain/membership.ts';
import type { RescueCause } from '../../../domain/next-steps/rescue-steps.ts';
import type { PodStop } from '../../../domain/next-steps/restart.ts';
import { answersOf, hasAnswered } from '../../../domain/observation.ts';
import { isConnected } from '../../../domain/recovery/fence.ts';
import { isUnheard, statusOf } from '../../../domain/replicas/replica-state.ts';
import type { RescueInput, RescueRefusal } from '../../../domain/rescue/rescue-plan.ts';
import type { Rescue } from '../../../domain/rescue/rescue.ts';
import type { RescueStep } from '../../../domain/rescue/steps.ts';
import { covers } from '../../../domain/start/restore-failure.ts';
import { INITIAL_TERM } from '../../../domain/term.ts';
import { liftSeals } from '../../access/discovery/lift-seals.ts';
import { podRestartOf, replacedMajority, setRecovery } from '../advise.ts';
import type { Observed } from '../steps.ts';
import { createBranch, newBranchAt, toPageserver } from './last-resort.ts';

// Collects the facts about a rescue that cannot go on. The table in domain/next-steps/rescue-steps.ts turns them into advice.

/** Why a rescue cannot go on. `refusal` is set if the reason also has a machine-readable name in `status.rescue.refusal`. */
export type Obstacle = RescueCause & { readonly refusal?: RescueRefusal };

export function disabled(observed: Observed): Obstacle {
  return { kind: 'RecoveryDisabled', enable: setRecovery(observed, 'mode', 'Propose') };
}

export function refused(observed: Observed, input: RescueInput, refusal: RescueRefusal, failure?: string): Obstacle {
  return { ...causeOfRefusal(observed, input, refusal, failure), refusal };
}

function causeOfRefusal(
  observed: Observed,
  input: RescueInput,
  kind: RescueRefusal,
  failure: string | undefined,
): RescueCause {
  const { pageserver, members, unrestartable: [id] = [] } = input;
  const { cluster, timeline } = observed;
  const { timelineId } = timeline;
  const controller = cluster.spec.storageController;
  const branch = () => newBranch(observed, input);
  switch (kind) {
    case 'PageserverNotNamed':
      return { kind, hasController: controller !== undefined };
    case 'PageserverUnreachable':
      return { kind, problem: pageserver.kind === 'Unknown' ? pageserver.problem : undefined };
    case 'NotOnPageserver': {
      const path = `timeline/${timelineId}/archival_config`;
      return { kind, unarchive: toPageserver(observed, 'PUT', path, { state: 'Unarchived' }) };
    }
    case 'ConfigurationUnknown':
      return whyUnconfigured(observed, input);
    case 'WalBehindGap':
      return input.replicas.some(({ state, status }) => state === 'Damaged' && status?.compute === 'Streaming')
        ? { kind: 'ComputeOnDamaged', timelineId }
        : { kind, ...branch() };
    case 'ShardsDiffer':
    case 'HistoriesJoined':
      return { kind, ...branch() };
    case 'NoPreviousRecord':
      return { kind, timelineId, failure, ...branch() };
    case 'SafekeeperTooOld':
      return { kind, pods: members.all.map((each) => podStopOf(observed, each)) };
    case 'PodNotRestartable':
      return { kind, id, stranding: id === undefined ? undefined : cluster.repairOutlooks.strandingOf(id) };
    case 'TooFewSafekeepers':
      return whyTooFew(observed, input);
    case 'BranchPointLost':
      return { kind };
  }
}

function whyUnconfigured(observed: Observed, { movedTo }: RescueInput): RescueCause {
  const outdated = movedTo === undefined ? undefined : whyNotFollowed(observed, movedTo);
  if (outdated !== undefined) return outdated;
  const { tenantId, timelineId } = observed.timeline;
  const origin = observed.cluster.spec.storageController?.url ?? 'http://STORAGE-CONTROLLER:1234';
  return { kind: 'ConfigurationUnknown', url: `${origin}/debug/v1/tenant/${tenantId}/timeline/${timelineId}/locate` };
}

function newBranch(observed: Observed, input: RescueInput) {
  const { pageserver } = input;
  if (pageserver.kind !== 'Position') return { branch: createBranch(observed) };
  return newBranchAt(observed, pageserver, input, observed.rescue);
}

/**
 * Explains why the rescue cannot use a majority of the members. Either too few safekeepers are running, or a running one cannot load its
 * replica.
 */
function whyTooFew(observed: Observed, input: RescueInput): RescueCause {
  const { replicas, members, managed } = input;
  const running = replicas.flatMap((each) => (isUnheard(each) ? [] : each.id));
  const id = replicas.find(({ state }) => state === 'Corrupt')?.id;
  if (id === undefined || !areMajority(running, members.sets))
    return { kind: 'TooFewSafekeepers', replacedMajority: replacedMajority(observed) };
  const restart = managed.includes(id) ? podRestartOf(observed, id, true) : undefined;
  return restart === undefined ? inTheWay(observed, input, id) : { kind: 'ReplicaNotLoaded', restart };
}

/**
 * The storage controller has moved the timeline to other `members`, and the rescue has to switch to them. Returns what prevents the switch,
 * or undefined if the next reconcile will make it.
 */
function whyNotFollowed(observed: Observed, members: readonly SafekeeperId[]): RescueCause | undefined {
  const { cluster, spec, observation } = observed;
  if (spec?.members !== undefined && setKey([spec.members]) !== setKey([members]))
    return { kind: 'MembersDiffer', members };
  const former = findFormerHolder(observation, members, (id) => cluster.spec.replace.has(id));
  if (former === undefined) return undefined;
  return hasAnswered(former.answer)
    ? { kind: 'FormerMemberInTheWay', members, former: podStopOf(observed, former.id) }
    : { kind: 'FormerMemberUnreachable', id: former.id };
}

/** The obstacle to report if a seal or a replica blocks the rescue, and a person has to move that seal or replica away. */
export function inTheWay(observed: Observed, input: RescueInput, id: SafekeeperId): Obstacle {
  const { timeline, cluster, observation } = observed;
  // A pod's report of a seal can be outdated, because a compute may have replaced the seal with a replica. So ignore the report if the
  // safekeeper returns a status for the replica.
  const isSealed = observation.get(id)?.answer.kind !== 'Status' && cluster.sealOf(id, timeline) !== undefined;
  const pod = isSealed ? cluster.podOf(id) : undefined;
  const lift = pod === undefined ? undefined : liftSeals(pod, [timeline.timelineId]);
  if (lift !== undefined) {
    const wouldStay = input.hasLastingTombstones === true && input.membership?.generation === 0;
    const pods = input.replicas.map((each) => podStopOf(observed, each.id));
    return { kind: 'SealInTheWay', id, lift, waitingCompute: wouldStay ? input.timeline.timelineId : undefined, pods };
  }
  return {
    kind: 'DirectoryInTheWay',
    own: podStopOf(observed, id),
    alike: movedTogether(observed, input, id).map((each) => podStopOf(observed, each)),
    compute: computeInTheWay(observed, id),
    mayInjectRestore: cluster.spec.source.kind === 'pods' && cluster.spec.protection?.injectRestore !== true,
  };
}

/**
 * Lists the safekeepers on which a person should move this timeline's replica to quarantine/, because that replica blocks the rescue.
 * Usually the list has only safekeeper `id`. With more than three members, several hollow replicas may block the rescue. If no compute is
 * connected, those replicas cannot change, so the list names all their safekeepers at once.
 */
function movedTogether(observed: Observed, { replicas, managed }: RescueInput, id: SafekeeperId): SafekeeperId[] {
  const ids = replicas.flatMap((each) => (each.state === 'Hollow' && !managed.includes(each.id) ? each.id : []));
  const isIdle = replicas.every(({ status }) => (status?.computes ?? 0) === 0);
  const mayList = observed.rescue?.phase === 'Copying' && replicas.length > USUAL_MEMBER_COUNT && isIdle;
  return mayList && ids.includes(id) ? ids : [id];
}

/**
 * Finds a connected compute that has to be stopped before a person moves the replica away. If that compute kept running, it would create
 * the replica again.
 */
function computeInTheWay({ observation, rescue, record, timeline }: Observed, id: SafekeeperId) {
  const [status, { baseline }] = [statusOf(observation, id), record.positions];
  if (status === undefined) return undefined;
  // While the rescue creates seeds, an elected compute may still have WAL to send to them, so nobody should be told to stop it. Stopping a
  // compute is safe only if the rescue copies a survivor, or if the compute has connected but was never elected.
  const isOnlyGreeted = status.term === INITIAL_TERM && status.flushLsn === INVALID_LSN;
  if (rescue?.phase !== 'Copying' && !isOnlyGreeted) return undefined;
  const isGivenUp =
    status.compute === 'Streaming' && baseline !== undefined && relate(baseline, status).kind === 'Other';
  return hasWal(status) && !isGivenUp ? undefined : { timelineId: timeline.timelineId, writes: hasWal(status) };
}

export function tombstone(observed: Observed, { decision }: RescueInput, id: SafekeeperId): Obstacle {
  const goOn = decision?.order === 'Cancel' ? { key: annotations.rescue, value: decision.id } : undefined;
  return { kind: 'Tombstone', id, restart: podRestartOf(observed, id, false), goOn };
}

/**
 * Returns a problem to report if the rescue needs `restore` to search remote storage for partial segments (uploads of unfinished WAL
 * files), and `restore` could not do so. While the problem is reported, the operator keeps restarting the pod to try again.
 */
export function unreadStorage(
  { readers }: RescueInput,
  rescue: Rescue,
  step: Extract<RescueStep, { kind: 'Restart' | 'CannotProbe' }>,
): Obstacle | undefined {
  const failure = step.kind === 'Restart' && step.seed?.isProbe === true ? readers?.get(step.id)?.problem : undefined;
  if (step.kind === 'Restart' && failure === undefined) return undefined;
  const skip = { key: annotations.rescue, value: `${rescue.id} skip-partial-segments` };
  return { kind: 'StorageUnread', id: step.id, failure, skip };
}

/**
 * Whether another restart of the pod is useless because of `fencing: Never`. With that setting, `restore` refuses to copy a timeline while
 * a compute is connected. True if `restore` refused for that reason at the pod's last start, and a compute is still connected.
 */
export function isFenceForbidden({ cluster, record, observation }: Observed, id: SafekeeperId): boolean {
  const { failure } = cluster.repairOutlooks.of(id);
  return (
    cluster.spec.recovery.fencing === 'Never' &&
    failure?.reason === 'WaitingForCompute' &&
    covers(failure, [record.name.key]) &&
    answersOf(observation).some(isConnected)
  );
}

function podStopOf({ cluster }: Observed, id: SafekeeperId): PodStop {
  const { pod, refusals, hasPodVolume } = cluster.repairOutlooks.of(id);
  return { id, pod, refusals, hasPodVolume };
}
