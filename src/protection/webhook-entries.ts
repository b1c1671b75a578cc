import { planBudget } from './disruptions/budget-plan.ts';
import type { Evidence } from './findings/evidence.ts';
import { isAccepted } from './findings/finding.ts';
import { isReplaced } from './pods/cluster-view.ts';
import { isTerminating } from './pods/pod.ts';
import { awaitedClaims, disksUnderWay } from './pods/steering.ts';
import type { GuardedClaim } from './webhook/claim-guard.ts';
import type { WebhookEntries } from './webhook/registration.ts';

/**
 * The entries that the cluster needs in the webhook's configuration. The cluster gets no entries unless the operator has the permission to
 * change the cluster's pods, because an administrator consents to the webhook by granting that permission. Returns `Keep`, which leaves the
 * entries as they are, while it is unknown whether the operator has the permission.
 */
export function planWebhook(evidence: Evidence): WebhookEntries | 'Keep' {
  const { spec, mayChange, budgets, evictionWebhook, identities, nowMs } = evidence;
  const { source, protection } = spec;
  if (mayChange === undefined) return 'Keep';
  if (!mayChange || source.kind !== 'pods') return {};
  const { selector } = source.pods;
  // A safekeeper that has a successor (`spec.replace`) must not run again. `restore` keeps it from starting, but only if the webhook has
  // told `restore` about the successor. So with `failurePolicy: Fail`, add the PersistentVolumeClaim of such a safekeeper to
  // `awaitedClaims`. A pod that uses one of those claims cannot be created while the webhook is down, even if the pod's template already
  // has `restore`.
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
 * While a safekeeper's volume is being replaced, returns the safekeeper's new PersistentVolumeClaim and the other safekeepers' nodes. Until
 * the new pod is scheduled, the webhook refuses to let the scheduler choose one of those nodes for the claim.
 *
 * This guard has a risk: the scheduler may keep choosing a refused node, so that the pod stays `Pending`. The operator resolves that as
 * soon as a node is free, by recreating the pod with a node affinity. The command `repair --new-disk` cannot do the same, because it has
 * exited by then. So the guard applies only to replacements that the operator has started.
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
