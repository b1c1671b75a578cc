import { bounds, cut } from '../../api/bounds.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { type Action, type Address, type Advice, describeAdvice } from '../../domain/advice.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { areTooManyAway, RELEASE_BRAKE } from '../../domain/recovery/storm-brake.ts';
import { isWitness, type Replica } from '../../domain/replicas/replica-state.ts';
import type { Judged, ReconcileContext } from './steps.ts';

// Plans know nothing of Kubernetes objects. This file adds the advice that changes an object, and writes all advice
// into the message.

export function addressOf(context: ReconcileContext, object = context.object): Address {
  const { cluster, timeline } = context;
  return { namespace: cluster.namespace, cluster: cluster.name, object: object?.metadata.name, timeline };
}

export function addressOfObject({ metadata, spec }: SafekeeperTimeline): Address {
  return { namespace: metadata.namespace, cluster: spec.clusterRef.name, object: metadata.name };
}

/**
 * Appends the advice to the outcome's message. If the message is too long, it is cut, and the advice stays complete.
 */
export function withAdvice(outcome: Outcome, address: Address, replicas: readonly Replica[] = []): Outcome {
  if (outcome.kind !== 'Wait' && outcome.kind !== 'Blocked' && outcome.kind !== 'Problem') return outcome;
  const own = outcome.advice ?? (outcome.kind === 'Wait' ? undefined : aboutObject(outcome.remedy, replicas));
  if (own === undefined) return outcome;
  const needsObject = ['DeleteObject', 'SetTimeline', 'AnnotateTimeline'].includes(own.action?.kind ?? '');
  const advice =
    needsObject && address.object === undefined
      ? { text: 'The timeline has no object. Create a SafekeeperTimeline for it first' }
      : own;
  const message = `${cut(outcome.message, bounds.messageLengthMax / 2)} ${describeAdvice(advice, address)}`;
  return { ...outcome, advice, message };
}

/** Advises `rescue --dry-run` instead of `rescue` where that command would refuse. */
export function unlessRefused({ outcome, verdict }: Judged, hasObject: boolean): Outcome {
  if (outcome.kind !== 'Blocked' || outcome.advice?.action?.kind !== 'Rescue') return outcome;
  if (hasObject && verdict.isRescuable === true) return outcome;
  const text = `${outcome.advice.text}. See what that needs`;
  return { ...outcome, advice: { ...outcome.advice, text, action: { kind: 'ShowRescue' } } };
}

/** Adds the advice to change a setting, if a setting is what holds the recovery back. */
export function withSetting(context: ReconcileContext, outcome: Outcome): Outcome {
  if (outcome.kind === 'Wait' && outcome.reason === 'WaitingForCompute' && context.settings.fencing === 'Never')
    return { ...outcome, advice: allowFence(context) };
  if (outcome.kind === 'Wait' && outcome.stalled === 'ReplicaUnreachable')
    return { ...outcome, advice: outcome.advice ?? undoReplacements(context) };
  if (outcome.kind !== 'Blocked') return outcome;
  if (outcome.reason === 'RecoveryDisabled') {
    const action = setRecovery(context, 'mode', 'Automatic');
    return { ...outcome, advice: { text: 'Restore it by hand, or change the mode', action } };
  }
  if (outcome.reason !== 'StormBrake') return outcome;
  const { expected, spec } = context.cluster;
  const areAway = areTooManyAway({
    safekeeperCount: expected.length,
    unreachableCount: expected.filter(({ state }) => state.kind === 'Unreachable').length,
    maxUnavailable: spec.recovery.maxUnavailablePercent / 100,
  });
  return areAway ? outcome : { ...outcome, advice: RELEASE_BRAKE };
}

/** Advice for a timeline with generations that has no majority without the safekeepers in `spec.replace`. */
function undoReplacements({ cluster, record }: ReconcileContext): Advice | undefined {
  const { members, isConfigured } = record.memberFacts;
  const gone = members.filter((id) => cluster.spec.replace.has(id));
  if (!isConfigured || gone.length === 0 || 2 * gone.length < members.length) return undefined;
  return {
    text: `The storage controller moves no timeline without a majority of its members. Take safekeepers ${gone.join(' and ')} out of spec.replace, and start them with their old ids and with restore`,
    note: 'Where a disk is gone for good, an empty one will do. Commits that only it had are lost, and a rescue follows.',
  };
}

export function allowFence(context: ReconcileContext): Advice {
  return {
    text: 'Stop the compute until the replica is restored, or allow a short pause of its commits',
    action: setRecovery(context, 'fencing', 'Always'),
  };
}

/** The patch that changes a recovery setting: in the timeline if that overrides it, otherwise in the cluster. */
export function setRecovery({ spec }: ReconcileContext, field: 'mode' | 'fencing', value: string): Action {
  const isOwn = (spec?.recovery[field] ?? value) !== value;
  return { kind: isOwn ? 'SetTimeline' : 'SetCluster', spec: { recovery: { [field]: value } } };
}

function aboutObject(remedy: string | undefined, replicas: readonly Replica[]): Advice | undefined {
  if (remedy !== 'DeleteObject' && remedy !== 'NameMembers') return undefined;
  if (remedy === 'DeleteObject')
    return { text: 'No timeline is deleted when you delete this object', action: { kind: 'DeleteObject' } };
  const members = suggestedMembers(replicas);
  const explained = members.includes(PLACEHOLDER) ? `, with an id in place of each "${PLACEHOLDER}"` : '';
  return { text: `A patch sets the members${explained}`, action: { kind: 'SetTimeline', spec: { members } } };
}

/** This is no number, so the patch is invalid until somebody has read it and filled it in. */
const PLACEHOLDER = 'ID';
/**
 * The safekeepers that have the timeline, and a placeholder for each that must have lost it: a timeline has an odd
 * number of members, usually three. If the lost member were left out, the timeline would count as safe.
 */
function suggestedMembers(replicas: readonly Replica[]): Array<number | string> {
  const members: Array<number | string> = replicas.filter(isWitness).map(({ id }) => Number(id));
  while (members.length < USUAL_MEMBER_COUNT || members.length % 2 === 0) members.push(PLACEHOLDER);
  return members;
}
