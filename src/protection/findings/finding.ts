import { capitalize } from '../../base/text.ts';
import type { ClusterSpec } from '../../api/cluster-spec.ts';
import { PROTECTED, type ProtectionStatus, type StoredFinding } from '../../api/protection.ts';
import type { ConditionClaim } from '../../kube/reporting/conditions.ts';
import { bounds, cut } from '../../api/bounds.ts';
import {
  type Action,
  type Advice,
  type Alarm,
  commandOf,
  describeAdvice,
  partsOf,
  type Steps,
} from '../../domain/advice.ts';
import type { GateView } from '../disruptions/gate.ts';
import { adviseRestart } from '../disruptions/restart-advice.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { namePods, type Pod } from '../pods/pod.ts';
import { storeMessage } from '../../api/command.ts';

/**
 * All values of a finding's `reason`. If one problem can cause another, the cause is listed first. docs/guides/protection.md explains each
 * value.
 */
export const FINDING_REASONS = [
  'NoPods',
  'EqualIds',
  'PermissionMissing',
  'NetworkPolicyMissing',
  'WebhookUnavailable',
  'PodRefused',
  'PodMissing',
  'PodWouldNotStart',
  'RestoreRefused',
  'ImageNotPullable',
  'RestoreDoesNotRun',
  'DataVolumeUnknown',
  'NoPersistentVolume',
  'RestoreMisconfigured',
  'PeersUnreachable',
  'PostgresVersionUnknown',
  'PodUnidentified',
  'NoRestore',
  'RestoreOutdated',
  'RecordsIncomplete',
  'TooFewSafekeepers',
  'NoPeerToken',
  'TooMuchWal',
  'ForeignBudget',
  'BudgetRefused',
  'GuardUnavailable',
  'MajorityOnOneNode',
  'MajorityInOneZone',
  'SafekeeperTooOld',
  'Undetermined',
] as const;

type Named = Pick<ClusterView, 'name' | 'namespace'>;

/**
 * A reason why a lost disk might not be healed. `InvalidSpec`, `NoOperator` and `NoCluster` are reported only by `check`, never by the
 * operator.
 */
export interface Finding extends Alarm {
  readonly reason: (typeof FINDING_REASONS)[number] | 'InvalidSpec' | 'NoOperator' | 'NoCluster';
}

export const APPLY_MANIFESTS: Advice = { text: 'Run', action: { kind: 'Protect' }, rest: '' };
export const APPLY_PATCHES: Advice = { text: 'Apply what', action: { kind: 'PrintPatches' }, rest: ' prints' };

/** Formats the action as a shell command in backticks, for the notes that `check` prints. */
export function command({ name, namespace }: Named, action: Action): string {
  return `\`${commandOf(action, { namespace, cluster: name })}\``;
}

/** Advises a restart of one of the pods, if one of them may be restarted. */
export function restartOne(view: GateView, text: string, pods = view.pods): Advice {
  return adviseRestart(view, pods, text);
}

/** The command that changes these fields of `spec.protection`. */
export function setting(protection: object): Action {
  return { kind: 'SetCluster', spec: { protection } };
}

export function finding(reason: Finding['reason'], message: string, advice: Steps): Finding {
  return { reason, message: cut(capitalize(message)), advice };
}

export function storeFindings(findings: readonly Finding[], { name, namespace }: Named): StoredFinding[] {
  const address = { namespace, cluster: name };
  return findings.map(({ reason, message, advice }) => {
    const [fix, fixParts] = [describeAdvice(advice, address), partsOf(advice, address)];
    const hasParts = fixParts.length > 1 && fix.length <= bounds.messageLengthMax;
    return hasParts ? { reason, message, fix, fixParts } : { reason, message, fix: cut(fix) };
  });
}

export function findingFor(pods: readonly Pod[], describe: (names: string) => Finding): Finding[] {
  return pods.length === 0 ? [] : [describe(namePods(pods))];
}

export function isAccepted({ protection }: ClusterSpec, { reason }: Pick<StoredFinding, 'reason'>): boolean {
  return protection?.acceptedFindings?.some((accepted) => accepted === reason) === true;
}

export function sortFindings(findings: readonly Finding[]): Finding[] {
  return FINDING_REASONS.flatMap((reason) => findings.filter((each) => each.reason === reason));
}

/** The condition `Protected`. `findings` must be sorted, because the first finding becomes the condition's `reason`. */
export function protectedCondition(
  { findings, accepted = [] }: Pick<ProtectionStatus, 'findings' | 'accepted'>,
  { name, namespace }: Named,
): ConditionClaim {
  const [first] = findings;
  const note =
    accepted.length === 0
      ? ''
      : ` Accepted findings: ${[...new Set(accepted.map(({ reason }) => reason))].join(', ')}.`;
  if (first === undefined)
    return { type: PROTECTED, status: 'True', reason: 'LossWouldHeal', message: `A lost disk would be healed.${note}` };
  const advice: Advice = { text: 'Run', action: { kind: 'Check' }, rest: '' };
  const message = storeMessage(findings.map((each) => each.message).join(' '), advice, { namespace, cluster: name });
  return {
    type: PROTECTED,
    status: first.reason === 'Undetermined' ? 'Unknown' : 'False',
    reason: first.reason,
    message,
  };
}
