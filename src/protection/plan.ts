import type { Finding, ProtectionStatus } from '../api/protection.ts';
import { planAdoption } from './disruptions/adoption-plan.ts';
import { type BudgetPlan, planBudget } from './disruptions/budget-plan.ts';
import { exceptFutile, failureOf, type NextImage } from './disruptions/futile-repairs.ts';
import { type Marks, marksFor } from './disruptions/marks.ts';
import { awaitedBefore } from './pods/workloads.ts';
import { isUnderWay, podToRepair } from './disruptions/may-go.ts';
import { exceptOnProbation } from './disruptions/probation.ts';
import { CRASHING, planRepair, type Repairs } from './disruptions/repair-plan.ts';
import type { Restart } from './disruptions/restart.ts';
import { planRollout } from './disruptions/rollout-plan.ts';
import type { RolloutStates } from './disruptions/rollout-state.ts';
import { whyStranded } from './disruptions/stranding.ts';
import { findStuck, planWithholding } from './withholding.ts';
import { runChecks } from './findings/checks.ts';
import { isAccepted } from './findings/finding.ts';
import type { Observed } from './observe.ts';
import { idOf, isWithheldFrom } from './pods/cluster-view.ts';
import { findRestore } from './pods/layout.ts';
import type { Pod } from './pods/pod.ts';
import { whyNotRestartable } from './pods/restartable.ts';
import { awaitsSuccessor } from './pods/steering.ts';
import { hasStorageAccess } from './pods/storage-access.ts';
import { rehearsalOf } from './proofs/rehearsals.ts';
import type { RepairOutlook } from './scanned-cluster.ts';
import type { WebhookEntries } from './webhook/registration.ts';

/** What should be so after this reconcile. */
export interface Plan {
  readonly findings: readonly Finding[];
  readonly budget: BudgetPlan | 'Keep' | 'Remove';
  /** In case the pods cannot be labelled. */
  readonly unlabelledBudget: Plan['budget'];
  /** Undefined without the permission to change pods. */
  readonly marks: ReadonlyMap<Pod, Marks> | undefined;
  readonly webhook: WebhookEntries | 'Keep';
  readonly withheld: ProtectionStatus['withheld'];
  readonly repairs: Repairs;
  readonly outlooks: ReadonlyMap<number, RepairOutlook>;
  /** At most one pod goes. */
  readonly restart: Restart | undefined;
}

/** With these a restart for the sake of `restore` would do harm, or no good. */
const STOP_ADOPTION: ReadonlySet<string> = new Set([
  'WebhookUnavailable',
  'PodRefused',
  'PodWouldNotStart',
  'RestoreRefused',
  'ImageNotPullable',
  'RestoreDoesNotRun',
  'NetworkPolicyMissing',
  'RestoreMisconfigured',
  'PeersUnreachable',
  'TooFewSafekeepers',
]);

/** A pure function. */
export function plan(seen: Observed): Plan {
  const withheld = planWithholding(seen, seen.generation);
  const findings = runChecks({ ...seen, withheld });
  const observed = { ...seen, rolloutStates: guardedStates(seen) };
  const { pods, owners, mayChange, mayRestart, wantedRepairs, rolloutStates, nowMs } = observed;
  const mayBegin = (pod: Pod) => mayRestart && whyNoRepair(observed, pod) === undefined && isRehearsed(observed, pod);
  const wanted = exceptFutile(observed, wantedRepairs, nextImageIn(observed));
  const repairs = planRepair(observed, exceptOnProbation(observed, wanted, nowMs), mayBegin, nowMs);
  return {
    findings,
    withheld,
    repairs,
    budget: planOwnBudget(observed, mayChange === true),
    unlabelledBudget: planOwnBudget(observed, false),
    marks:
      mayChange === true
        ? new Map(pods.map((pod) => [pod, marksFor(observed, pod, rolloutStates.get(pod), owners.get(pod)?.workload)]))
        : undefined,
    webhook: planWebhook(observed),
    outlooks: outlooksOf(observed, repairs),
    restart: planRestart(observed, repairs, findings),
  };
}

/** Without the admission policy evictions would come on top of the controllers' own deletions. */
function guardedStates({ guard = 'Installed', rolloutStates }: Observed): RolloutStates {
  if (guard === 'Installed') return rolloutStates;
  return new Map([...rolloutStates].map(([pod, state]) => [pod, state === 'OnDelete' ? state : 'Released']));
}

/** Kubernetes evicts no pod that two budgets select, so ours gives way to another one, and the webhook stands in. */
function planOwnBudget(observed: Observed, mayLabel: boolean): Plan['budget'] {
  const { budgets } = observed;
  if (budgets === undefined) return 'Keep';
  return budgets.foreign.length > 0 ? 'Remove' : planBudget(observed, mayLabel);
}

/** The permission to change pods is the administrator's consent to the webhook. */
function planWebhook(observed: Observed): Plan['webhook'] {
  const { spec, mayChange, budgets, evictionWebhook, nowMs } = observed;
  const { source, protection } = spec;
  if (mayChange === undefined) return 'Keep';
  if (!mayChange || source.kind !== 'pods') return {};
  const { selector } = source.pods;
  return {
    inject:
      protection?.injectRestore === true
        ? { selector, failurePolicy: awaitsSuccessor(observed, nowMs) ? 'Fail' : protection.failurePolicy }
        : undefined,
    // Budgets that cannot be read may be in the way.
    evict: evictionWebhook !== undefined || (budgets === undefined && source.disruptionBudget),
  };
}

/** Whether a drain would wait: for the operator's own budget, or for its webhook. */
function holdsEvictions({ budgets, evictionWebhook }: Observed): boolean {
  return evictionWebhook === undefined ? budgets?.own !== undefined : evictionWebhook.kind === 'Answers';
}

/** A repair is recorded in one reconcile, and carried out in a later one, when the budget is closed. */
function planRestart(observed: Observed, { repair }: Repairs, findings: readonly Finding[]): Restart | undefined {
  const { status, mayChange, mayRestart } = observed;
  if (mayChange !== true) return undefined;
  const pod = podToRepair(observed);
  if (pod !== undefined)
    return repair === status.protection?.repair ? { kind: 'Delete', cause: repair?.cause ?? CRASHING, pod } : undefined;
  if (isUnderWay(repair) && repair !== status.protection?.repair) return undefined;
  const rollout = planRollout(
    observed,
    (each) => whyNotCreated(observed, each) ?? strandingOf(observed, each, 'Rollout'),
  );
  const adoption = planTakingBack(observed) ?? planAdoption(observed, (each) => whyNotProven(observed, findings, each));
  const restart =
    [rollout, adoption].find((each) => each !== undefined && each.heldBy === undefined) ?? rollout ?? adoption;
  return restart === undefined || mayRestart
    ? restart
    : { ...restart, heldBy: 'the cluster is paused, or cannot be scanned' };
}

/** Once the webhook knows that the successor gets no `restore`. */
function planTakingBack(observed: Observed): Restart | undefined {
  const { pod, safekeeper } = findStuck(observed) ?? {};
  return pod !== undefined && isWithheldFrom(observed.status.protection?.withheld, safekeeper)
    ? { kind: 'Delete', cause: 'RemoveRestore', pod }
    : undefined;
}

/** Why the pod's successor is not known to start with a working `restore`. */
function whyNotProven(observed: Observed, findings: readonly Finding[], pod: Pod): string | undefined {
  const obstacle = findings.find((finding) => STOP_ADOPTION.has(finding.reason) && !isAccepted(observed.spec, finding));
  if (obstacle !== undefined) return `the finding ${obstacle.reason}`;
  const isAdmitted = rehearsalOf(observed, pod)?.admission?.kind === 'Admitted';
  return (
    whyNoRestore(observed, pod) ??
    (isAdmitted ? strandingOf(observed, pod, 'AddRestore') : 'no dry run has shown that its successor is admitted')
  );
}

function strandingOf(observed: Observed, pod: Pod, cause: string): string | undefined {
  // A pod without a node has nothing to lose.
  if (pod.spec.nodeName === undefined) return undefined;
  return whyOutOfOrder(observed, pod) ?? whyStranded(observed, pod, observed.sites?.get(pod.metadata.uid ?? ''), cause);
}

function whyOutOfOrder({ pods, owners }: Observed, pod: Pod): string | undefined {
  const awaited = awaitedBefore(pod, pods, owners.get(pod)?.workload);
  return awaited === undefined
    ? undefined
    : `its OrderedReady StatefulSet would not create it again until pod ${awaited} is ready`;
}

/** What is known to keep the API server from creating the pod's successor. */
function whyNotCreated(observed: Observed, pod: Pod): string | undefined {
  const { spec, status, registration } = observed;
  const rehearsal = rehearsalOf(observed, pod);
  const kind = rehearsal?.admission?.kind;
  if (rehearsal !== undefined && kind === undefined && registration?.problem === undefined)
    return 'its successor has not been tried yet';
  const isRefused =
    kind === 'PodRefused' ||
    (kind === 'RestoreRefused' && !isWithheldFrom(status.protection?.withheld, idOf(observed, pod))) ||
    (kind === 'NotInjected' && spec.protection?.failurePolicy === 'Fail');
  return isRefused ? 'its successor would be refused' : undefined;
}

function outlooksOf(observed: Observed, { backoffs = [] }: Repairs): Plan['outlooks'] {
  return new Map(
    observed.pods.flatMap((pod) => {
      const id = idOf(observed, pod);
      const backoff = backoffs.find(({ safekeeper }) => safekeeper === id);
      const failure = failureOf(pod, nextImageIn(observed));
      const stranding = knownStranding(observed, pod);
      const rehearsal = rehearsalOf(observed, pod);
      const lacksStorageAccess = (rehearsal?.restore === 'Template' && !hasStorageAccess(rehearsal.next)) || undefined;
      const outlook = { obstacle: whyNoRepair(observed, pod), stranding, backoff, failure, lacksStorageAccess };
      return id === undefined ? [] : [[id, outlook] as const];
    }),
  );
}

function nextImageIn(observed: Observed): NextImage {
  return (pod) => {
    const rehearsal = rehearsalOf(observed, pod);
    return rehearsal === undefined ? undefined : (findRestore(rehearsal.next)?.image ?? observed.operator?.image);
  };
}

/** What lasts until a person acts. */
function whyNoRepair(observed: Observed, pod: Pod): string | undefined {
  const { spec, mayChange, evictionWebhook } = observed;
  if (spec.protection?.injectRestore !== true) return 'spec.protection.injectRestore is off';
  if (mayChange === false) return 'it has no permission to change pods';
  // Nothing else keeps a drain from taking a second pod meanwhile.
  if (evictionWebhook?.kind === 'Unavailable')
    return 'neither its PodDisruptionBudget nor its webhook holds drains back';
  if (spec.source.kind !== 'pods' || !spec.source.disruptionBudget) return 'it has no PodDisruptionBudget of its own';
  return whyNotRestartable(observed, pod) ?? whyNoRestore(observed, pod) ?? knownStranding(observed, pod);
}

function knownStranding(observed: Observed, pod: Pod): string | undefined {
  return observed.sites?.has(pod.metadata.uid ?? '') === true
    ? strandingOf(observed, pod, 'Repair')
    : whyOutOfOrder(observed, pod);
}

/** What is known to keep the pod's successor from running `restore`. */
function whyNoRestore(observed: Observed, pod: Pod): string | undefined {
  const { restore = 'Webhook', admission } = rehearsalOf(observed, pod) ?? {};
  if (admission?.kind === 'PodRefused') return 'its successor would be refused';
  const isInjected =
    restore === 'Webhook' &&
    observed.registration?.problem === undefined &&
    !isWithheldFrom(observed.status.protection?.withheld, idOf(observed, pod)) &&
    admission?.kind !== 'NotInjected' &&
    admission?.kind !== 'RestoreRefused';
  return restore === 'Template' || isInjected ? undefined : 'its successor would have no restore container';
}

/** Without the permission for dry runs, as after an upgrade of the image alone, repairs go on. */
function isRehearsed(observed: Observed, pod: Pod): boolean {
  return holdsEvictions(observed) && rehearsalOf(observed, pod)?.admission !== undefined;
}
