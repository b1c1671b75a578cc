import type { StoredFinding } from '../../api/protection.ts';
import type { Advice } from '../../domain/advice.ts';
import { type ClusterView, idOf, isReplaced, isWithheldFrom } from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { findRestore } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import { nextPodOf } from '../pods/next-pod.ts';
import type { Owners } from '../pods/workloads.ts';
import { type Rehearsal, rehearsalOf } from '../proofs/rehearsals.ts';
import type { Site } from '../proofs/site.ts';

// Checks whether, after a restart, the new pod would be created and have a working `restore`. If not, gate.ts forbids the restart. The
// operator bases this check on its own dry runs of the new pod. Commands such as `repair` base the check on the findings in the cluster's
// status.

export type Doubt = Pick<StoredFinding, 'reason' | 'message'>;

export interface NextPodView extends ClusterView {
  readonly owners?: Owners;
  readonly rehearsals?: readonly Rehearsal[] | undefined;
  /** The nodes and volumes that each pod's replacement depends on, by the pod's UID. */
  readonly sites?: ReadonlyMap<string, Site> | undefined;
  readonly registration?: { readonly problem: string | undefined } | undefined;
  /**
   * The cluster's findings, except those in `acceptedFindings`. Set if the caller has just computed them; otherwise the findings in the
   * status are used.
   */
  readonly findings?: readonly Doubt[];
}

/** The findings that report on the last run of a pod's `restore`. Only a restart of that pod can end them. */
const OF_LAST_STARTS = ['RestoreMisconfigured', 'PeersUnreachable'];

/** A finding with one of these `reason` values says that a replacement pod might not start, or might not refill its disk. */
export const OF_NEXT_PODS = [
  'WebhookUnavailable',
  'PodRefused',
  'PodWouldNotStart',
  'RestoreDoesNotRun',
  'RestoreRefused',
  'ImageNotPullable',
  'NetworkPolicyMissing',
  ...OF_LAST_STARTS,
];

export const INJECT_RESTORE: Advice = {
  text: 'Set spec.protection.injectRestore',
  action: { kind: 'SetCluster', spec: { protection: { injectRestore: true } } },
};
export const CHECK: Advice = { text: 'See why, and how to correct that', action: { kind: 'Check' } };

/**
 * Returns the first finding that says that a new pod might not start, or might not refill its disk. It looks for the `reason` values in
 * `OF_NEXT_PODS` and in `more`.
 */
export function doubtAboutNextPod(view: NextPodView, ...more: string[]): Doubt | undefined {
  return findingOf(view, ...OF_NEXT_PODS, ...more);
}

export function endsOnlyByRestart(doubt: Doubt | undefined): boolean {
  return OF_LAST_STARTS.includes(doubt?.reason ?? '');
}

export function whyRefused(view: NextPodView, pod: Pod) {
  const kind = admissionOf(view, pod);
  const isRefused =
    kind === 'PodRefused' ||
    (kind === 'RestoreRefused' && !isWithheld(view, pod)) ||
    (kind === 'NotInjected' && view.spec.protection?.failurePolicy === 'Fail');
  return isRefused ? { message: 'the API server would refuse the new pod', advice: CHECK } : undefined;
}

export function whyNoRestore(view: NextPodView, pod: Pod): { message: string; advice: Advice } | undefined {
  const [workload, injects] = [view.owners?.get(pod)?.workload, view.spec.protection?.injectRestore === true];
  const next = workload === undefined && !injects ? pod : nextPodOf(pod, workload);
  const isSelected = rehearsalOf(view, pod)?.restore !== 'Unselected';
  const isInjected =
    injects &&
    layoutOf(next, view.identities).ok &&
    view.registration?.problem === undefined &&
    !isWithheld(view, pod) &&
    !['NotInjected', 'RestoreRefused'].includes(admissionOf(view, pod) ?? '');
  if (isSelected && (findRestore(next) !== undefined || isInjected)) return undefined;
  return { message: 'the new pod would have no restore container', advice: injects ? CHECK : INJECT_RESTORE };
}

/**
 * Holds back a pod's restart until the operator has attempted a dry run of creating the new pod. The attempt need not succeed. Otherwise an
 * operator without the permission for dry runs could never restart a pod. That permission is missing, for example, if somebody has upgraded
 * the operator's image but not its RBAC rules.
 */
export function whyUntried(view: NextPodView, pod: Pod): string | false {
  const { restore, admission } = rehearsalOf(view, pod) ?? {};
  const isNeverTried =
    (restore === 'Webhook' && view.registration?.problem !== undefined) || isReplaced(view, idOf(view, pod));
  return admission === undefined && !isNeverTried && 'the new pod has not been tried in a dry run yet';
}

export function whyUnproven(view: NextPodView, pod: Pod): string | false {
  return admissionOf(view, pod) !== 'Admitted' && 'no dry run has shown that the API server accepts the new pod';
}

function admissionOf(view: NextPodView, pod: Pod) {
  if (view.rehearsals !== undefined) return rehearsalOf(view, pod)?.admission?.kind;
  const { reason } = findingOf(view, 'PodRefused', 'RestoreRefused') ?? {};
  return reason ?? (findingOf(view, 'WebhookUnavailable') === undefined ? undefined : 'NotInjected');
}

function findingOf({ findings, status }: NextPodView, ...reasons: string[]): Doubt | undefined {
  return (findings ?? status.protection?.findings)?.find(({ reason }) => reasons.includes(reason));
}

function isWithheld(view: ClusterView, pod: Pod): boolean {
  return isWithheldFrom(view.status.protection?.withheld, idOf(view, pod));
}
