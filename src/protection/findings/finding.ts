import { type Finding, PROTECTED } from '../../api/protection.ts';
import type { ConditionClaim } from '../../kube/reporting/conditions.ts';
import { cut } from '../../api/bounds.ts';

/** Causes come before what follows from them. docs/guides/protection.md explains each. */
export const FINDING_REASONS = [
  'NoPods',
  'EqualIds',
  'PermissionMissing',
  'WebhookUnavailable',
  'DataVolumeUnknown',
  'NoPersistentVolume',
  'RestoreMisconfigured',
  'NoRestore',
  'TooFewSafekeepers',
  'NoPeerToken',
  'TooMuchWal',
  'ForeignBudget',
  'GuardUnavailable',
  'MajorityOnOneNode',
  'MajorityInOneZone',
  'SafekeeperTooOld',
  'Undetermined',
] as const;

export const APPLY_MANIFESTS = 'Apply the manifests that `kubectl safekeepers check` prints.';

export function finding(reason: (typeof FINDING_REASONS)[number], message: string, fix: string): Finding {
  return { reason, message: cut(message.charAt(0).toUpperCase() + message.slice(1)), fix: cut(fix) };
}

export function sortFindings(findings: readonly Finding[]): Finding[] {
  return FINDING_REASONS.flatMap((reason) => findings.filter((each) => each.reason === reason));
}

/** `findings` are sorted. */
export function protectedCondition(findings: readonly Finding[]): ConditionClaim {
  const [first] = findings;
  if (first === undefined)
    return { type: PROTECTED, status: 'True', reason: 'LossWouldHeal', message: 'A lost disk would be healed.' };
  const message = cut(`${findings.map((each) => each.message).join(' ')} Run \`kubectl safekeepers check\`.`);
  return {
    type: PROTECTED,
    status: first.reason === 'Undetermined' ? 'Unknown' : 'False',
    reason: first.reason,
    message,
  };
}

export function foreignBudget(name: string): Finding {
  return finding(
    'ForeignBudget',
    `PodDisruptionBudget ${name} takes the place of the operator's, and counts a ready pod with an empty disk as healthy.`,
    'Turn it off in the chart or operator that creates it.',
  );
}

export function guardUnavailable(state: 'Missing' | 'Unsupported'): Finding {
  return state === 'Missing'
    ? finding('GuardUnavailable', 'Rollouts are not guarded: the admission policy is not installed.', APPLY_MANIFESTS)
    : finding(
        'GuardUnavailable',
        'Rollouts are not guarded: that needs Kubernetes 1.30.',
        'Upgrade Kubernetes, or turn spec.protection.guardRollouts off.',
      );
}

export function podPermissionMissing(namespace: string): Finding {
  return finding(
    'PermissionMissing',
    `The operator has no permission to change pods in namespace ${namespace}, and leaves them as they are.`,
    `Run \`kubectl safekeepers check -n ${namespace} | kubectl apply -f -\`.`,
  );
}
