import { annotations } from '../../../api/names.ts';
import { parseDecision } from '../../../domain/rescue/decision.ts';
import type { RescueEntry } from '../../../api/rescue.ts';
import { nameAll } from '../../../base/text.ts';
import type { SafekeeperId, TenantTimelineId } from '../../../domain/ids.ts';
import { USUAL_MEMBER_COUNT } from '../../../domain/membership.ts';
import type { ReplicaStatus } from '../../../domain/observation.ts';
import { INITIAL_TERM } from '../../../domain/term.ts';
import { formatLsn, INVALID_LSN } from '../../../domain/lsn.ts';
import { summary } from '../../../domain/recovery/quorum-lost.ts';
import { namePageserver } from '../../../domain/next-steps/late-rescue.ts';
import type { RescueInput, RescuePlan, RescueRefusal } from '../../../domain/rescue/rescue-plan.ts';
import type { Rescue } from '../../../domain/rescue/rescue.ts';
import type { RescueStep, RescueWait } from '../../../domain/rescue/steps.ts';
import type { Observed } from '../steps.ts';
import type { Action, Advice } from '../../../domain/advice.ts';
import { setRecovery } from '../advise.ts';
import { liftSeals } from '../../access/discovery/lift-seals.ts';
import { hasWal, relate } from '../../../domain/history/history.ts';
import { statusOf } from '../../../domain/replicas/replica-state.ts';
import { beforeStop, byPerson } from '../repair-outcome.ts';
import { createBranch, toPageserver } from './last-resort.ts';

/** Something that stops a rescue, and what a person has to do about it. */
export type Obstacle = Pick<RescueEntry, 'refusal'> & Pick<Advice, 'action'> & { readonly problem: string };

export function describeDisabled(observed: Observed): Obstacle {
  return {
    problem:
      'spec.recovery.mode is Disabled. Set it to Propose: the rescue can then run, and other recoveries wait for your approval.',
    action: setRecovery(observed, 'mode', 'Propose'),
  };
}

const NOT_NAMED = 'No replica is known to be usable, and spec.pageservers does not say where the pageserver is.';
const BRANCH_POINT_LOST =
  'This timeline branches off WAL that its ancestor has lost, so a compute on it would read rows of another history. Delete the branch in Neon, and create it again.';

export function describeLoss({ replicas }: RescueInput, plan: RescuePlan): string {
  const what = replicas.every(({ state }) => state === 'Lost')
    ? 'No member has this timeline any more.'
    : `Too few intact replicas are left (${summary(replicas)}).`;
  const ahead =
    plan.survivor === undefined && plan.source === undefined && plan.pageserverLsn !== undefined
      ? ` No replica reaches the pageserver's position, ${formatLsn(plan.pageserverLsn)}, so none can be a donor. Accepting the replicas as they are would leave a database that does not start.`
      : '';
  return what + ahead;
}

export function describeRefusal(observed: Observed, input: RescueInput, refusal: RescueRefusal): Obstacle {
  const { cluster, timeline } = observed;
  const { pageserver } = input;
  const refuse = (problem: string, action: Action) => ({ refusal, problem, action });
  const branch = (why: string) =>
    refuse(
      `${why} If a compute still runs, dump its data. Then go on in a new branch, which retires this timeline.`,
      createBranch(observed, pageserver.kind === 'Position' ? pageserver.lowestLsn : undefined),
    );
  switch (refusal) {
    case 'PageserverNotNamed':
      return cluster.spec.storageController === undefined
        ? refuse(`${NOT_NAMED} Put its host in place of PAGESERVER.`, namePageserver(false))
        : refuse(NOT_NAMED, namePageserver(true));
    case 'PageserverUnreachable':
      return refuse(
        `The pageserver's position is unknown: ${pageserver.kind === 'Unknown' ? pageserver.problem : 'it does not respond'}. Do not restart a pageserver that runs.`,
        { kind: 'ShowSetting', field: 'pageservers' },
      );
    case 'NotOnPageserver':
      return refuse(
        'The pageserver does not list this timeline. If it was not deleted, it is archived.',
        toPageserver(observed, 'PUT', `timeline/${timeline.timelineId}/archival_config`, { state: 'Unarchived' }),
      );
    case 'TooFewSafekeepers':
      return refuse(
        "Fewer than a majority of the timeline's safekeepers are running. Start them, if need be on empty disks.",
        {
          kind: 'ListPods',
        },
      );
    case 'ConfigurationUnknown':
      return refuse(
        "The timeline's membership configuration is unknown, or is being changed. The storage controller has to name the members that the timeline had.",
        {
          kind: 'Get',
          url: `${cluster.spec.storageController?.url ?? 'http://STORAGE-CONTROLLER:1234'}/debug/v1/tenant/${timeline.tenantId}/timeline/${timeline.timelineId}/locate`,
        },
      );
    case 'WalBehindGap':
      return branch(
        'A replica has later WAL that the pageserver cannot read: either the WAL before it is missing, or it belongs to another history.',
      );
    case 'ShardsDiffer':
      return branch(
        "The tenant's shards have read this timeline up to different positions, and no WAL is left to bring them to the same one.",
      );
    case 'NoPreviousRecord':
      return branch(
        "After a crash the pageserver no longer knows the WAL record before its position, so Postgres cannot start there. The rescue writes a new record, once no compute is connected and the operator reaches the safekeepers' Postgres port.",
      );
    case 'SafekeeperTooOld':
      return { refusal, ...describeTooOld(observed, input) };
    case 'PodNotRestartable':
      return refuse(...describeStranding(observed, input));
    case 'BranchPointLost':
      return { refusal, problem: BRANCH_POINT_LOST };
  }
}

function describeTooOld(observed: Observed, { members }: RescueInput): Obstacle {
  const { text, action }: Advice = beforeStop(observed, members.all, 'upgrade only its container') ?? {
    text: 'Upgrade them, or give their pods the restore container, which replaces the replicas',
    action: { kind: 'Check' },
  };
  return {
    problem: `Safekeepers before release-9129 of Neon cannot create a timeline again after it was removed from them, unless they restart. ${text}.`,
    action,
  };
}

function describeStranding({ cluster }: Observed, { unrestartable: [id] = [] }: RescueInput): [string, Action] {
  const { message, advice } = (id === undefined ? undefined : cluster.repairOutlooks.strandingOf(id)) ?? {};
  const remedy = advice === undefined ? '' : ` ${advice.text}.`;
  return [
    `The rescue has to restart safekeeper ${id}, but ${message}.${remedy}`,
    advice?.action ?? { kind: 'ListPods' },
  ];
}

/** Why the timeline is retired, worded to follow "Retired: ". */
export function describeRetirement({ refusal }: RescueEntry): string {
  if (refusal === 'BranchPointLost') return BRANCH_POINT_LOST;
  if (refusal === 'NotOnPageserver') return 'The pageserver no longer has this timeline, so it counts as deleted.';
  const why = refusal === undefined ? 'Its rescue did not end' : `The timeline cannot go on under its id (${refusal})`;
  return `${why}. Its data stays on the pageserver for its branches.`;
}

const MOVE_IN_PLACE = 'move the directory while only its container is stopped';

export function describeMoveAway(observed: Observed, input: RescueInput, id: SafekeeperId): Obstacle {
  const { timeline, cluster, observation } = observed;
  // A replica with a status is not sealed, although the pod may still report the seal that a compute has replaced.
  const isSealed = observation.get(id)?.answer.kind !== 'Status' && cluster.sealOf(id, timeline) !== undefined;
  const pod = isSealed ? cluster.podOf(id) : undefined;
  const lifting = pod === undefined ? undefined : liftSeals(pod, [timeline.timelineId]);
  if (lifting !== undefined)
    return {
      problem: `Safekeeper ${id} has sealed its replica of this timeline, and the operator does not restart its pod. ${describeComputeAtSeal(input)}Lift the seal. The rescue then goes on within a minute.`,
      action: lifting,
    };
  const first = beforeStop(observed, [id], MOVE_IN_PLACE);
  if (first !== undefined)
    return {
      problem: `Safekeeper ${id} has a directory of this timeline, which can be moved away only during a restart. ${first.text}.`,
      action: first.action,
    };
  const ids = movedTogether(observed, input, id);
  const who = ids.length === 1 ? `Safekeeper ${id} has` : `Each of ${nameAll('safekeeper', ids)} has`;
  return {
    problem:
      describeComputeInTheWay(observed, id) +
      `${who} a directory of this timeline, and no restore container with which the operator could move it away. ` +
      (ids.length === 1
        ? ''
        : 'Handle one safekeeper at a time, and start no compute on the timeline until they have their copies. ') +
      'Stop the safekeeper, run the command in its data directory, and start it again without restore, which would seal the replica anew' +
      `${cluster.spec.source.kind === 'pods' && cluster.spec.protection?.injectRestore !== true ? '. Or set spec.protection.injectRestore' : ''}. The rescue then goes on.`,
    action: { kind: 'Quarantine' },
  };
}

/**
 * The safekeepers whose replicas a person should move away in one go. With five members, up to four hollow replicas
 * block the copies of a survivor. Without a compute none of them can change, so they are listed together.
 */
function movedTogether(observed: Observed, { replicas, managed }: RescueInput, id: SafekeeperId): SafekeeperId[] {
  const ids = replicas.flatMap((each) => (each.state === 'Hollow' && !managed.includes(each.id) ? each.id : []));
  const isIdle = replicas.every(({ status }) => (status?.computes ?? 0) === 0);
  const mayList = observed.rescue?.phase === 'Copying' && replicas.length > USUAL_MEMBER_COUNT && isIdle;
  return mayList && ids.includes(id) && beforeStop(observed, ids, MOVE_IN_PLACE) === undefined ? ids : [id];
}

export function describeReopen(observed: Observed, { decision }: RescueInput, id: SafekeeperId): Obstacle {
  const advice: Advice = { text: 'Restart it, and run rescue again' };
  const restart = { id, needsRestore: false };
  const given = byPerson(observed, id, { advice, restart }, 'Restart its pod before you run rescue again') ?? advice;
  const problem = `Safekeeper ${id} refuses the timeline, because the rescue has removed its replica. ${given.text}.`;
  if (given === advice || given.action !== undefined || decision?.order !== 'Cancel')
    return { problem, action: given.action };
  return {
    problem: `${problem} So the rescue cannot be cancelled now. The following command lets the rescue go on, with the loss that its plan names.`,
    action: { kind: 'AnnotateTimeline', key: annotations.rescue, value: decision.id },
  };
}

/**
 * The obstacle if `restore` could not look for partial segments in remote storage; otherwise undefined. The restart is
 * retried meanwhile.
 */
export function describeUnreadStorage(
  { readers }: RescueInput,
  rescue: Rescue,
  step: Extract<RescueStep, { kind: 'Restart' | 'CannotProbe' }>,
): Obstacle | undefined {
  const failure = step.kind === 'Restart' && step.seed?.isProbe === true ? readers?.get(step.id)?.problem : undefined;
  const why = step.kind === 'CannotProbe' ? 'Its restore container has no access to remote storage.' : failure;
  if (why === undefined) return undefined;
  return {
    problem: `Safekeeper ${step.id} cannot look for partial segments in remote storage. Correct that, or use the command to give up the commits in those segments. ${why}`,
    action: { kind: 'AnnotateTimeline', key: 'safekeeper.dev/rescue', value: `${rescue.id} skip-partial-segments` },
  };
}

export function describeObjection({ id }: Rescue): Obstacle {
  return {
    problem: `The rescue waits, because the annotation safekeeper.dev/rescue may be meant to cancel it. Set it to "${id} cancel" to cancel, or remove the annotation to go on.`,
    action: { kind: 'CancelRescue' },
  };
}

/**
 * Tells the reader that the annotation was ignored. For a malformed value this note comes before the message, so that
 * it survives if a long message is cut.
 */
export function withIgnored(message: string, value: string | undefined): string {
  if (value === undefined) return message;
  const annotation = `The annotation safekeeper.dev/rescue: "${value}" does not start the planned rescue`;
  return parseDecision(value).order === 'Unclear'
    ? `${annotation}: it must be status.rescue.decision, "ID cancel" or "ID retire". ${message}`
    : `${message} ${annotation}.`;
}

/** What the rescue does now, as the end of "The rescue …". */
export function describeStep(step: RescueStep, rescue: Rescue, input: RescueInput): string {
  if (step.kind === 'Restart') return `waits for the restart of safekeeper ${step.id}`;
  return (step.kind === 'Wait' ? describeWait(step.on, step.id, rescue, input) : undefined) ?? describePhase(rescue);
}

function describeWait(
  on: RescueWait,
  id: SafekeeperId | undefined,
  rescue: Rescue,
  { pageserver, ancestry }: RescueInput,
) {
  const taken = 'waits until the pageserver, which finds safekeepers through the broker, has read';
  const waits: Partial<Record<RescueWait, string>> = {
    Member: `waits for safekeeper ${id}`,
    Refill: `waits while a compute refills safekeeper ${id}`,
    Pageserver: `waits for the pageserver${pageserver.kind === 'Unknown' ? ` (${pageserver.problem})` : ''}`,
    Probe: `waits until safekeeper ${id} can read remote storage`,
    Replay: `${taken} the remote WAL up to ${formatLsn(rescue.remoteLsn ?? rescue.lsn)}`,
    Ingest: `${taken} the WAL of the safekeepers`,
    Ancestor: `waits until the ancestor timeline ${ancestry?.ancestor} has its WAL up to the branch point again`,
  };
  return waits[on];
}

function describePhase(rescue: Rescue): string {
  switch (rescue.phase) {
    case 'Uploading':
    case 'Finalizing':
      return 'makes the pageserver upload its data to remote storage';
    case 'Feeding':
      return `gives the pageserver the WAL of safekeeper ${rescue.source}`;
    case 'Appending':
      return 'writes the WAL record that Postgres needs to start';
    case 'Retired':
      return 'has given the timeline up';
    case 'Copying':
      return `copies ${nameAll('safekeeper', [rescue.survivor])}`;
    case 'Probing':
      return 'looks for later WAL in remote storage';
    case 'Replaying':
      return `gives the pageserver the WAL in remote storage, up to ${formatLsn(rescue.remoteLsn)}`;
    case 'Seeding':
      return `creates the replicas at ${formatLsn(rescue.lsn)}`;
    case 'Resuming':
      return 'lets a compute that is still running continue on the new replicas';
    case 'Done':
      return `has ended: the timeline goes on at ${formatLsn(rescue.lsn)}`;
    case 'Abandoned':
      return 'is abandoned: it was cancelled, or what is left of the timeline has changed';
  }
}

/** Advice to stop a compute that would create the replica again after a person has moved it away; otherwise empty. */
function describeComputeInTheWay({ observation, rescue, record, timeline }: Observed, id: SafekeeperId): string {
  const [status, { baseline }] = [statusOf(observation, id), record.positions];
  // Unless a survivor is copied, only a compute that was never elected should be stopped. Any other may still send WAL
  // to the seeds.
  if (status === undefined || (rescue?.phase !== 'Copying' && !isOnlyGreeted(status))) return '';
  const isGivenUp =
    status.compute === 'Streaming' && baseline !== undefined && relate(baseline, status).kind === 'Other';
  if (hasWal(status) && !isGivenUp) return '';
  const does = hasWal(status) ? 'writes WAL that the rescue gives up' : 'sends no WAL';
  return `A compute that ${does} would create the replica again before the rescue can copy it. ${stopCompute(timeline)}`;
}

/**
 * Advice to stop a waiting compute before a seal is lifted on a safekeeper with an old Neon. The compute would create a
 * replica there, and removing that would take a restart, which brings back the seals of all timelines.
 */
function describeComputeAtSeal({ hasLastingTombstones, membership, timeline }: RescueInput): string {
  return hasLastingTombstones === true && membership?.generation === 0
    ? `A waiting compute would create an empty replica in place of the seal, and a rescue can replace that only with release-9129 of Neon or later. ${stopCompute(timeline)}`
    : '';
}

/**
 * The advice to stop a compute. It names the timeline and says that this is an exception, because the cluster's status
 * shows it right below the advice to keep computes running.
 */
function stopCompute({ timelineId }: TenantTimelineId): string {
  return `If a compute runs on timeline ${timelineId}, save its rows with pg_dump, and stop it, despite the general advice to keep computes running. `;
}

function isOnlyGreeted({ term, flushLsn }: ReplicaStatus): boolean {
  return term === INITIAL_TERM && flushLsn === INVALID_LSN;
}
