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
  // A safekeeper that was replaced (`spec.replace`) must never run again. `restore` stops it from starting, but only in a pod that has gone
  // through the webhook. So with `failurePolicy: Fail`, no pod that uses the old safekeeper's claim may be created while the webhook is
  // down. Listing the claim in `awaitedClaims` ensures that.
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
    // The webhook has to guard evictions if somebody else's PodDisruptionBudget selects the pods, because the operator cannot use its own
    // budget then. If the budgets cannot be read, assume that there is such a budget.
    evict: evictionWebhook !== undefined || (budgets === undefined && source.disruptionBudget),
    heldPods: evictionWebhook === undefined ? [] : heldPods(evidence),
  };
}

/**
 * The claim that is getting a new volume, and the nodes that the volume must avoid because other safekeepers are there. The webhook refuses
 * those nodes until the new pod is scheduled.
 *
 * A replacement by `repair --new-disk` is not guarded. The scheduler may keep choosing a refused node, and the pod must then be created
 * again with a node affinity. The operator does that for its own replacements, but the command would already have exited.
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
