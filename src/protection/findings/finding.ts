import type { ClusterSpec } from '../../api/cluster-spec.ts';
import { type Finding, PROTECTED, type ProtectionStatus } from '../../api/protection.ts';
import type { ConditionClaim } from '../../kube/reporting/conditions.ts';
import { cut } from '../../api/bounds.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { isTerminating, namePods, type Pod } from '../pods/pod.ts';

/** Causes come before what follows from them. docs/guides/protection.md explains each. */
export const FINDING_REASONS = [
  'NoPods',
  'EqualIds',
  'PermissionMissing',
  'NetworkPolicyMissing',
  'WebhookUnavailable',
  'PodRefused',
  'PodWouldNotStart',
  'RestoreRefused',
  'ImageNotPullable',
  'RestoreDoesNotRun',
  'DataVolumeUnknown',
  'NoPersistentVolume',
  'RestoreMisconfigured',
  'PeersUnreachable',
  'PostgresVersionUnknown',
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

export function applyManifests({ namespace }: Pick<ClusterView, 'namespace'>): string {
  return `Run \`kubectl safekeepers check -n ${namespace} | kubectl apply -f -\`.`;
}

/** The command that restarts one of the pods, in backticks. Any pod serves as a proof. */
export function restartOne({ namespace, pods }: Pick<ClusterView, 'namespace' | 'pods'>): string {
  const [name = 'POD'] = pods
    .filter((pod) => !isTerminating(pod))
    .map(({ metadata }) => metadata.name)
    .sort();
  return `\`kubectl safekeepers repair -n ${namespace} ${name}\``;
}

/** The command that changes `spec.protection`, in backticks. */
export function setting({ name, namespace }: Pick<ClusterView, 'name' | 'namespace'>, protection: object): string {
  return `\`kubectl patch skc ${name} -n ${namespace} --type=merge -p '${JSON.stringify({ spec: { protection } })}'\``;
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
export function protectedCondition({
  findings,
  accepted = [],
}: Pick<ProtectionStatus, 'findings' | 'accepted'>): ConditionClaim {
  const [first] = findings;
  const note =
    accepted.length === 0 ? '' : ` Accepted: ${[...new Set(accepted.map(({ reason }) => reason))].join(', ')}.`;
  if (first === undefined)
    return { type: PROTECTED, status: 'True', reason: 'LossWouldHeal', message: `A lost disk would be healed.${note}` };
  const message = cut(`${findings.map((each) => each.message).join(' ')} Run \`kubectl safekeepers check\`.`);
  return {
    type: PROTECTED,
    status: first.reason === 'Undetermined' ? 'Unknown' : 'False',
    reason: first.reason,
    message,
  };
}
