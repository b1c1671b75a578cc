import type { ClusterSpec } from '../../api/cluster-spec.ts';
import { type Finding, PROTECTED, type ProtectionStatus } from '../../api/protection.ts';
import type { ConditionClaim } from '../../kube/reporting/conditions.ts';
import { bounds, cut } from '../../api/bounds.ts';
import { type Action, type Advice, commandOf, describeAdvice } from '../../domain/advice.ts';
import type { GateView } from '../disruptions/gate.ts';
import { adviseRestart } from '../disruptions/restart-advice.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { namePods, type Pod } from '../pods/pod.ts';

/** Causes come before what follows from them. docs/guides/protection.md explains each. */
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

export function advise({ name, namespace }: Named, advice: Advice): string {
  return describeAdvice(advice, { namespace, cluster: name });
}

/** In backticks. */
export function command({ name, namespace }: Named, action: Action): string {
  return `\`${commandOf(action, { namespace, cluster: name })}\``;
}

export function applyManifests(view: Named): string {
  return `Run ${command(view, { kind: 'Protect' })}.`;
}

export function applyPatches(view: Named): string {
  return `Apply what ${command(view, { kind: 'PrintPatches' })} prints.`;
}

/** Advises the restart of one of the pods, if one may go. */
export function restartOne(view: GateView, text: string, pods = view.pods): string {
  return advise(view, adviseRestart(view, pods, text));
}

/** The command that changes `spec.protection`, in backticks. */
export function setting(view: Named, protection: object): string {
  return command(view, { kind: 'SetCluster', spec: { protection } });
}

export function finding(reason: (typeof FINDING_REASONS)[number], message: string, fix: string): Finding {
  return { reason, message: cut(message.charAt(0).toUpperCase() + message.slice(1)), fix: cut(fix) };
}

export function findingFor(pods: readonly Pod[], describe: (names: string) => Finding): Finding[] {
  return pods.length === 0 ? [] : [describe(namePods(pods))];
}

export function isAccepted({ protection }: ClusterSpec, { reason }: Pick<Finding, 'reason'>): boolean {
  return protection?.acceptedFindings?.some((accepted) => accepted === reason) === true;
}

export function sortFindings(findings: readonly Finding[]): Finding[] {
  return FINDING_REASONS.flatMap((reason) => findings.filter((each) => each.reason === reason));
}

/** The findings are sorted. */
export function protectedCondition(
  { findings, accepted = [] }: Pick<ProtectionStatus, 'findings' | 'accepted'>,
  cluster: Named,
): ConditionClaim {
  const [first] = findings;
  const note =
    accepted.length === 0 ? '' : ` Accepted: ${[...new Set(accepted.map(({ reason }) => reason))].join(', ')}.`;
  if (first === undefined)
    return { type: PROTECTED, status: 'True', reason: 'LossWouldHeal', message: `A lost disk would be healed.${note}` };
  const advice = ` Run ${command(cluster, { kind: 'Check' })}.`;
  const message = cut(findings.map((each) => each.message).join(' '), bounds.messageLengthMax - advice.length) + advice;
  return {
    type: PROTECTED,
    status: first.reason === 'Undetermined' ? 'Unknown' : 'False',
    reason: first.reason,
    message,
  };
}
