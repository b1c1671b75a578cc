import { BAD_REPLICAS_MAX, type RepairBackoff } from '../../api/protection.ts';
import { nameAll, sentence } from '../../base/text.ts';
import type { Advice } from '../../domain/advice.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { areMajority } from '../../domain/membership.ts';
import { isConnected } from '../../domain/recovery/fence.ts';
import { blocked } from '../../domain/recovery/plan.ts';
import { witnessesOf } from '../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import { findOutvoted } from '../../domain/replicas/refill.ts';
import { interruptsCompute, repairTarget } from '../../domain/replicas/repair.ts';
import { covers, isLasting, type RestoreFailure } from '../../domain/start/restore-failure.ts';
import type { Blocker } from '../../protection/disruptions/blocker.ts';
import { isSameTrouble } from '../../protection/disruptions/repair-plan.ts';
import { adviseAgainst } from '../../protection/disruptions/restart-advice.ts';
import { allowFence } from './advise.ts';
import { brakeOf, type ReconcileContext } from './steps.ts';

/** After this many failed restarts in a row, waiting is unlikely to help. */
const FAILURES_MAX = 3;

type Trouble = Extract<Outcome, { kind: 'Wait' | 'Blocked' }>;

/**
 * Whether `fencing: Never` forbids the repair. With the cluster's setting `restore` would refuse to copy, and with the
 * timeline's it should not be asked to.
 */
export function isRepairForbidden({ settings, cluster }: ReconcileContext, planned: Planned): boolean {
  return [settings.fencing, cluster.spec.recovery.fencing].includes('Never') && interruptsCompute(planned);
}

/**
 * Whether waiting for a restart is useless: nobody may restart the pod, or the last restart left the seal in place and
 * the operator's next one is not due.
 */
export function isRestartInVain(context: ReconcileContext, id: SafekeeperId): boolean {
  const { cluster, record, timeline, settings, clock } = context;
  const { failure, obstacles, refusals } = cluster.repairOutlooks.of(id);
  const restartsPod =
    cluster.sealOf(id, timeline) === 'Managed' && settings.mode === 'Automatic' && obstacles.length === 0;
  if (!cluster.repairOutlooks.isManaged(id) && refusals.length > 0) return true;
  if (failure?.wasSealed !== true || isLasting(failure) || !covers(failure, [record.name.key])) return false;
  return (
    !restartsPod || Date.parse(lastRepair(context, id, { reason: 'ReplicaSealed' })?.until ?? '') > clock.wallTimeMs()
  );
}

/**
 * Replaces the plan's advice for a bad replica, which is meant for a person because plans know nothing of pods. The
 * result says whether and when the operator restarts the pod, and how the last restart ended.
 */
export function withRepair(
  context: ReconcileContext,
  planned: Planned,
  outcome: Outcome,
  mayRestart: boolean,
): Outcome {
  if (outcome.kind !== 'Blocked' && outcome.kind !== 'Wait') return outcome;
  if (outcome.kind !== planned.plan.kind || outcome.reason === 'Rescuing') return outcome;
  const target = repairTarget(planned);
  const id = target ?? outcome.restart?.id;
  if (id === undefined) return outcome;
  const { failure } = context.cluster.repairOutlooks.of(id);
  if (failure !== undefined && isLasting(failure) && covers(failure, [context.record.name.key])) {
    const message = `The replica of safekeeper ${id} cannot be restored.${quote(failure)} A restart alone does not help.`;
    const isSealed = outcome.kind === 'Wait' && outcome.reason === 'ReplicaSealed';
    const advice = byPerson(context, id, outcome, 'Remove the cause, and restart its pod');
    return { ...(isSealed ? blocked('ReplicaSealed', message, 'RestartSafekeeper') : outcome), message, advice };
  }
  if (isRepairForbidden(context, planned))
    return needsPerson(
      outcome,
      'With fencing Never it gets no copy while a compute is connected.',
      allowFence(context),
    );
  const levelling = outcome.reason === 'ReplicaHollow' ? levelWitnesses(context, planned, id) : undefined;
  if (levelling !== undefined)
    return needsPerson(outcome, 'Its repair and that of another timeline wait for each other.', levelling);
  return withRestart(context, id, outcome, target !== undefined && mayRestart);
}

function withRestart(context: ReconcileContext, id: SafekeeperId, outcome: Trouble, mayRestart: boolean): Outcome {
  if (mayRestart && isAutomatic(context, outcome)) return byOperator(context, id, outcome);
  const isDue = outcome.kind === 'Blocked' || outcome.stalled !== undefined;
  return isDue ? { ...outcome, advice: byPerson(context, id, outcome) } : outcome;
}

/**
 * Advice for a deadlock of two repairs. If the witnesses have the same WAL, they outvote the hollow replica, so one of
 * them can restart for the other timeline. Only a compute can bring them to the same WAL. But an ordinary one could be
 * elected by the hollow replica and the lagging witness, so it must not reach the hollow one. Leaving that out of its
 * list would lower its quorum, hence the closed port.
 */
function levelWitnesses(
  { cluster }: ReconcileContext,
  { members, replicas }: Planned,
  hollow: SafekeeperId,
): Advice | undefined {
  const isHeld = (id: SafekeeperId) =>
    cluster.repairOutlooks.of(id).obstacles.some(({ reason }) => reason === 'Needed');
  const witnesses = witnessesOf(replicas);
  const ids = witnesses.map(({ id }) => id);
  if (members === undefined || !isHeld(hollow) || !ids.some(isHeld) || !areMajority(ids, members.sets))
    return undefined;
  if (witnesses.some(isConnected) || findOutvoted(members, replicas) !== undefined) return undefined;
  const others = members.all.filter((id) => !ids.includes(id));
  return {
    text:
      `Start a compute whose neon.safekeepers has a closed port for ${nameAll('safekeeper', others)}: without that, a compute could drop commits. ` +
      `Stop it when ${nameAll('safekeeper', ids)} have the same WAL, and put the port back`,
  };
}

/**
 * Whether the operator restarts the pod by itself. It leaves an unmanaged seal to a person, and other bad replicas too
 * while the storm brake is on.
 */
function isAutomatic(context: ReconcileContext, { kind, reason }: Trouble): boolean {
  const { protection, recovery } = context.cluster.spec;
  if (protection?.injectRestore !== true || recovery.mode !== 'Automatic') return false;
  return reason === 'ReplicaSealed' ? kind === 'Wait' : brakeOf(context) === undefined;
}

function byOperator(context: ReconcileContext, id: SafekeeperId, outcome: Trouble): Outcome {
  const { obstacles, refusals, failure, pod } = context.cluster.repairOutlooks.of(id);
  const [obstacle] = obstacles;
  if (obstacle !== undefined) {
    const holdsForAll = refusals.some(({ reason }) => reason === obstacle.reason);
    const advice = holdsForAll ? obstacle.advice : byPerson(context, id, outcome);
    return needsPerson(outcome, `The operator does not restart its pod, because ${obstacle.message}.`, advice);
  }
  const last = lastRepair(context, id, outcome);
  const log = (text: string, container?: string): Advice => ({
    text,
    action: pod === undefined ? undefined : { kind: 'Logs', pod, container },
    note: outcome.advice?.note,
  });
  if (last?.result === 'Unchanged') {
    const advice = log(`Check the log and the disk of safekeeper ${id}`);
    return needsPerson(
      outcome,
      'The operator does not restart its pod, because the last restart changed nothing.',
      advice,
    );
  }
  const isPaused = last?.until !== undefined && Date.parse(last.until) > context.clock.wallTimeMs();
  const when = `The operator restarts its pod ${isPaused ? `again at ${last.until}` : 'as soon as the other timelines allow it'}.`;
  const hasFailed = last?.result === 'Failed';
  const cause = hasFailed && failure !== undefined && covers(failure, [context.record.name.key]) ? quote(failure) : '';
  const message = `${sentence(outcome.message)}${cause} ${when}`;
  if (hasFailed && last.restarts >= FAILURES_MAX) {
    const advice = log('See the log of its restore container', 'restore');
    return needsPerson({ ...outcome, message }, `${last.restarts} restarts have not repaired it.`, advice);
  }
  const advice =
    isPaused && refusals.length === 0 ? byPerson(context, id, outcome, 'You can do it earlier') : undefined;
  return outcome.kind === 'Wait'
    ? { ...outcome, stalled: undefined, message, advice }
    : { ...outcome, isRepairing: true, message, advice };
}

/** The safekeeper's last repair; undefined unless it was for the same problem. */
function lastRepair(
  { cluster, record }: ReconcileContext,
  id: SafekeeperId,
  { reason }: Pick<Trouble, 'reason'>,
): RepairBackoff | undefined {
  const { backoff } = cluster.repairOutlooks.of(id);
  if (backoff === undefined || backoff.timelines.length === BAD_REPLICAS_MAX) return backoff;
  return isSameTrouble(backoff, { timelines: [record.name.key], cause: reason }) ? backoff : undefined;
}

/**
 * Advice for a person: restart the pod if that is allowed, or else what has to happen first. For safekeepers without
 * pods it is the plan's own advice.
 */
export function byPerson(
  { cluster }: ReconcileContext,
  id: SafekeeperId,
  { advice, restart }: Pick<Trouble, 'advice' | 'restart'>,
  text = `Restart the pod of safekeeper ${id}`,
): Advice | undefined {
  if (cluster.spec.source.kind !== 'pods') return advice;
  const { pod, refusals } = cluster.repairOutlooks.of(id);
  if (pod === undefined) return { text: `Wait until the operator has read the pod of safekeeper ${id}` };
  const note = advice?.note;
  const [refusal] = refusals.filter(({ reason }) => reason !== 'NoRestore' || restart?.needsRestore !== false);
  if (refusal !== undefined) return { ...(byHand(advice, refusals) ?? adviseAgainst(pod, refusal)), note };
  return {
    text,
    note,
    action: refusals.length > 0 ? { kind: 'DeletePod', pod } : { kind: 'Repair', safekeeper: Number(id) },
  };
}

/** The plan's own advice for work by hand, if the safekeeper may stop but a new pod would not repair it. */
function byHand(advice: Advice | undefined, refusals: readonly Blocker[]): Advice | undefined {
  const [first] = refusals;
  const mayStop = refusals.every(allowsWorkByHand);
  if (advice === undefined || first === undefined || !mayStop) return undefined;
  const text = `${advice.text}. Deleting its pod does not help, because ${first.message}`;
  return first.advice === undefined ? { text } : { ...first.advice, text: `${text}. ${first.advice.text}` };
}

/**
 * What has to happen before a person may stop these safekeepers for work by hand. During a rescue, commits may pause,
 * but no disk may be lost. If a pod's disk would be deleted with it and is needed until the rescue ends, `inPlace` says
 * how to do the work in the same pod.
 */
export function beforeStop(
  { cluster }: ReconcileContext,
  ids: readonly SafekeeperId[],
  inPlace: string,
): Advice | undefined {
  for (const { pod, refusals } of ids.map((id) => cluster.repairOutlooks.of(id))) {
    const refusal = refusals.find((each) => (each.isPassing ? each.reason === 'DiskNeeded' : !allowsWorkByHand(each)));
    if (pod === undefined || refusal === undefined) continue;
    const advice = adviseAgainst(pod, refusal);
    const way = `If that lasts, keep the pod and ${inPlace}, but first read docs/runbooks/lost-timelines.md#pods-without-a-persistent-volume`;
    return refusal.isPassing ? { text: `${advice.text}. ${way}` } : advice;
  }
  return undefined;
}

function allowsWorkByHand({ reason }: Blocker): boolean {
  return reason === 'NoController' || reason === 'NoRestore';
}

function needsPerson(outcome: Trouble, why: string, advice: Advice | undefined): Outcome {
  const told = { ...outcome, message: `${sentence(outcome.message)} ${why}`, advice };
  return told.kind === 'Wait' && told.reason === 'ReplicaSealed' ? { ...told, stalled: 'ReplicaSealed' } : told;
}

function quote({ reason, message }: RestoreFailure): string {
  return ` Its restore container reports ${reason}: ${sentence(message)}`;
}
