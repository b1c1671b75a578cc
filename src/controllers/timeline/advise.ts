import { bounds, cut } from '../../api/bounds.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { type Action, type Address, type Advice, describeAdvice } from '../../domain/advice.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { hasToKeepData, isUnmanaged, type PodRestart } from '../../domain/next-steps/restart.ts';
import * as table from '../../domain/next-steps/timeline-steps.ts';
import type { Alternative } from '../../domain/next-steps/way.ts';
import { areTooManyAway } from '../../domain/recovery/storm-brake.ts';
import { isUnheard } from '../../domain/replicas/replica-state.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { liftAndAnnotate } from '../access/discovery/lift-seals.ts';
import { findLastResort } from './rescue/last-resort.ts';
import type { Judged, ReconcileContext } from './steps.ts';

// Finds out what a person should do next about a timeline's problem. This module collects the facts for the decision table in
// domain/next-steps, and appends the table's answer to the timeline's message.

/** An outcome whose message ends with the next step, if there is one. */
export interface Told {
  readonly outcome: Outcome;
  readonly advice?: Advice | undefined;
  /**
   * A second fix, for a person who cannot follow `advice`. It appears only in `status.alternative`, because the message has no room for a
   * second command.
   */
  readonly alternative?: Alternative | undefined;
}

type Facts = Omit<table.TimelineTrouble, 'reason' | 'hasObject'>;

export function addressOf(context: ReconcileContext, object = context.object): Address {
  const { cluster, timeline } = context;
  return { namespace: cluster.namespace, cluster: cluster.name, object: object?.metadata.name, timeline };
}

export function addressOfObject({ metadata, spec }: SafekeeperTimeline): Address {
  return { namespace: metadata.namespace, cluster: spec.clusterRef.name, object: metadata.name };
}

/**
 * Appends advice on what a person should do next to the outcome's message. A long message is shortened to make room, but the advice never
 * is. `facts` collects the input for the advice, and is called only if the timeline has a problem.
 */
export function tell(outcome: Outcome, address: Address, facts: () => Facts = () => ({})): Told {
  if (outcome.kind !== 'Wait' && outcome.kind !== 'Blocked' && outcome.kind !== 'Problem') return { outcome };
  const { reason, cause } = outcome;
  const own = outcome.kind === 'Wait' ? { stalled: outcome.stalled } : { remedy: outcome.remedy };
  const hasObject = address.object !== undefined;
  const { advice, alternative } = table.nextStepOf({ reason, cause, ...own, ...facts(), hasObject });
  if (advice === undefined) return { outcome, alternative };
  const message = `${cut(outcome.message, bounds.messageLengthMax / 2)} ${describeAdvice(advice, address)}`;
  return { outcome: { ...outcome, message }, advice, alternative };
}

export function factsOf(context: ReconcileContext, judged: Judged): Facts {
  const { outcome, verdict, planned } = judged;
  const { expected, spec } = context.cluster;
  const own = outcome.kind === 'Wait' || outcome.kind === 'Blocked' ? outcome : undefined;
  const repair = own?.repairCause;
  return {
    repair,
    restart: repair === undefined ? undefined : podRestartOf(context, repair.id, own?.restart?.needsRestore),
    isRescuable: verdict.isRescuable === true,
    forbidsFence: context.settings.fencing === 'Never',
    owners: { mode: ownerOf(context, 'mode', 'Automatic'), fencing: ownerOf(context, 'fencing', 'Always') },
    areTooManyAway:
      own?.reason === 'StormBrake' &&
      areTooManyAway({
        safekeeperCount: expected.length,
        unreachableCount: expected.filter(({ state }) => state.kind === 'Unreachable').length,
        maxUnavailable: spec.recovery.maxUnavailablePercent / 100,
      }),
    replacedMajority: replacedMajority(context),
    holders: planned.replicas
      .map(({ id }) => id)
      .filter((id) => context.record.memberFacts.holders.includes(id))
      .map((id) => (context.cluster.safekeepers.has(id) ? id : undefined)),
    unheard: planned.replicas.filter(isUnheard).map(({ id }) => id),
    lastResort: findLastResort(context, judged),
  };
}

/** What is known about restarting the safekeeper's pod. Undefined if safekeepers do not run in pods. */
export function podRestartOf(context: ReconcileContext, id: SafekeeperId, needsRestore = true): PodRestart | undefined {
  const { spec, repairOutlooks } = context.cluster;
  if (spec.source.kind !== 'pods') return undefined;
  const { pod, refusals, hasPodVolume, mayPause, mayPauseIdle } = repairOutlooks.of(id);
  const isDiskNeeded = hasToKeepData(refusals);
  const stop = mayPause === true ? 'AnyTime' : mayPauseIdle === true ? 'WithoutComputes' : undefined;
  const deadlock = repairOutlooks.deadlockOf(id);
  const hasToStay = (isDiskNeeded || isUnmanaged(deadlock)) && hasLasted(context);
  const mayStopInPlace = hasToStay && hasPodVolume === true ? stop : undefined;
  const sealedPod = hasToStay && isDiskNeeded ? context.cluster.podOf(id) : undefined;
  const liftsSeal = sealedPod === undefined ? undefined : liftAndAnnotate(sealedPod, [context.timeline.timelineId]);
  return { id, pod, refusals, hasPodVolume, needsRestore, deadlock, mayStopInPlace, liftsSeal };
}

/**
 * If a pod may not be restarted, the status advises repairing its replica by hand, but only after the timeline has been not Ready for this
 * long. In the meantime the restart may become allowed, for example because the operator has repaired another safekeeper.
 */
const PATIENCE_MS = 3 * 60_000;

function hasLasted({ status, clock }: ReconcileContext): boolean {
  const { lastTransitionTime = '' } = findCondition(status.conditions, 'Ready') ?? {};
  return Math.abs(clock.wallTimeMs() - Date.parse(lastTransitionTime)) >= PATIENCE_MS;
}

/**
 * Detects that too few members are left for a majority, because `spec.replace` declares at least half of them gone. Returns the members
 * that are gone in that case, and otherwise undefined. Applies only to timelines with a membership configuration.
 */
export function replacedMajority({ cluster, record }: ReconcileContext): SafekeeperId[] | undefined {
  const { members, isConfigured } = record.memberFacts;
  const gone = members.filter((id) => cluster.spec.replace.has(id));
  return isConfigured && gone.length > 0 && 2 * gone.length >= members.length ? gone : undefined;
}

/**
 * The command with which a person changes a recovery setting. The command patches the SafekeeperTimeline if that object overrides the
 * setting, and otherwise the SafekeeperCluster.
 */
export function setRecovery(context: ReconcileContext, field: 'mode' | 'fencing', value: string): Action {
  return table.setRecovery(ownerOf(context, field, value), field, value);
}

function ownerOf({ spec }: ReconcileContext, field: 'mode' | 'fencing', wanted: string): table.SettingOwner {
  return (spec?.recovery[field] ?? wanted) === wanted ? 'Cluster' : 'Timeline';
}
