import { planBudget } from './disruptions/budget-plan.ts';
import type { Evidence } from './findings/evidence.ts';
import { isAccepted } from './findings/finding.ts';
import { isReplaced } from './pods/cluster-view.ts';
import { isTerminating } from './pods/pod.ts';
import { awaitedClaims, disksUnderWay } from './pods/steering.ts';
import type { GuardedClaim } from './webhook/claim-guard.ts';
import type { WebhookEntries } from './webhook/registration.ts';

/**
 * Decides which requests about the cluster's pods the API server should send to our webhook. None are sent unless the operator has the
 * permission to change those pods: granting that permission is how an administrator consents to the webhook. While the permission cannot be
 * checked, the result is `Keep`, which leaves the webhook's configuration as it is.
 */
export function planWebhook(evidence: Evidence): WebhookEntries | 'Keep' {
  const { spec, mayChange, budgets, evictionWebhook, identities, nowMs } = evidence;
  const { source, protection } = spec;
  if (mayChange === undefined) return 'Keep';
  if (!mayChange || source.kind !== 'pods') return {};
  const { selector } = source.pods;
  // A safekeeper that was replaced (`spec.replace`) must never run again. `restore` stops it from starting, but only if the webhook has
  // told `restore` about the replacement. So with `failurePolicy: Fail`, add the old safekeeper's claim to `awaitedClaims`. No pod that
  // uses the claim can then be created while the webhook is down.
  const replaced = protection?.failurePolicy === 'Fail' ? identities.filter(({ id }) => isReplaced(evidence, id)) : [];
  const claims = [...awaitedClaims(evidence, nowMs), ...replaced.flatMap(({ claim }) => claim ?? [])];
  return {
    inject:
      protection?.injectRestore === true
        ? {
            selector,
            failurePolicy: protection.failurePolicy,
            awaitedClaims: claims,
            guardedClaim: guardedClaim(evidence),
          }
        : undefined,
    // Also send evictions to the webhook if the PodDisruptionBudgets cannot be read. Somebody else's budget may select the pods, in which
    // case the operator cannot use its own budget to guard evictions.
    evict: evictionWebhook !== undefined || (budgets === undefined && source.disruptionBudget),
    heldPods: evictionWebhook === undefined ? [] : heldPods(evidence),
  };
}

/**
 * Tells the webhook which claim is getting a new volume, and which nodes that volume must avoid because other safekeepers are there. The
 * webhook refuses those nodes until the new pod is scheduled.
 *
 * This applies only to replacements by the operator, not to those by `repair --new-disk`. If the scheduler keeps choosing a refused node,
 * somebody has to create the pod again with a node affinity once a node is free. The command has exited by then.
 */
function guardedClaim(evidence: Evidence): GuardedClaim | undefined {
  const own = disksUnderWay(evidence, evidence.nowMs).find((disk) => disk === evidence.status.internal?.newDisk);
  const mayShareNode = isAccepted(evidence.spec, { reason: 'MajorityOnOneNode' });
  if (own === undefined || own.avoidNodes.length === 0 || mayShareNode) return undefined;
  const { claim, avoidNodes } = own;
  return awaitedClaims(evidence, evidence.nowMs).includes(claim) ? { claim, avoidNodes } : undefined;
}

/**
 * The pods whose eviction the operator's own PodDisruptionBudget would refuse now. The webhook's configuration lists these pods by name, so
 * that the API server refuses to evict them even while no operator responds.
 */
function heldPods(evidence: Evidence): string[] {
  const budget = planBudget(evidence, true);
  if (typeof budget !== 'object' || budget.heldBy === undefined) return [];
  return evidence.pods
    .filter((pod) => !isTerminating(pod) && pod.status?.phase !== 'Pending')
    .map(({ metadata }) => metadata.name)
    .sort();
}
