import { planBudget } from './disruptions/budget-plan.ts';
import type { Evidence } from './findings/evidence.ts';
import { isReplaced } from './pods/cluster-view.ts';
import { isTerminating } from './pods/pod.ts';
import { awaitedClaims } from './pods/steering.ts';
import type { WebhookEntries } from './webhook/registration.ts';

/** The permission to change pods is the administrator's consent to the webhook. */
export function planWebhook(evidence: Evidence): WebhookEntries | 'Keep' {
  const { spec, mayChange, budgets, evictionWebhook, identities, nowMs } = evidence;
  const { source, protection } = spec;
  if (mayChange === undefined) return 'Keep';
  if (!mayChange || source.kind !== 'pods') return {};
  const { selector } = source.pods;
  // A template's container learns only from the webhook that its safekeeper must not run again.
  const replaced = protection?.failurePolicy === 'Fail' ? identities.filter(({ id }) => isReplaced(evidence, id)) : [];
  const claims = [...awaitedClaims(evidence, nowMs), ...replaced.flatMap(({ claim }) => claim ?? [])];
  return {
    inject:
      protection?.injectRestore === true
        ? { selector, failurePolicy: protection.failurePolicy, awaitedClaims: claims }
        : undefined,
    // Budgets that cannot be read may be in the way.
    evict: evictionWebhook !== undefined || (budgets === undefined && source.disruptionBudget),
    heldPods: evictionWebhook === undefined ? [] : heldPods(evidence),
  };
}

/** The pods that the operator's own budget would hold now, also after the operator's death. */
function heldPods(evidence: Evidence): string[] {
  const budget = planBudget(evidence, true);
  if (typeof budget !== 'object' || budget.heldBy === undefined) return [];
  return evidence.pods
    .filter((pod) => !isTerminating(pod) && pod.status?.phase !== 'Pending')
    .map(({ metadata }) => metadata.name)
    .sort();
}
