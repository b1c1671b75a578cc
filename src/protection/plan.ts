import type { Finding, ProtectionStatus } from '../api/protection.ts';
import { planAdoption, stuckOnImage } from './disruptions/adoption-plan.ts';
import { type BudgetPlan, planBudget } from './disruptions/budget-plan.ts';
import { type Marks, marksFor } from './disruptions/marks.ts';
import { isUnderWay, podToRepair } from './disruptions/may-go.ts';
import { exceptOnProbation } from './disruptions/probation.ts';
import { CRASHING, planRepair, type Repairs } from './disruptions/repair-plan.ts';
import type { Restart } from './disruptions/restart.ts';
import { planRollout } from './disruptions/rollout-plan.ts';
import type { RolloutStates } from './disruptions/rollout-state.ts';
import { runChecks } from './findings/checks.ts';
import { isAccepted } from './findings/finding.ts';
import type { Observed } from './observe.ts';
import { idOf } from './pods/cluster-view.ts';
import { cannotPullRestore, findRestore, hasPulled } from './pods/layout.ts';
import type { Pod } from './pods/pod.ts';
import { whyNotRestartable } from './pods/restartable.ts';
import { type Rehearsal, rehearsalName } from './proofs/rehearsals.ts';
import type { RepairOutlook } from './scanned-cluster.ts';
import type { WebhookEntry } from './webhook/registration.ts';

/** What should be so after this reconcile. */
export interface Plan {
  readonly findings: readonly Finding[];
  readonly budget: BudgetPlan | 'Keep' | 'Remove';
  /** In case the pods cannot be labelled. */
  readonly unlabelledBudget: Plan['budget'];
  /** Undefined without the permission to change pods. */
  readonly marks: ReadonlyMap<Pod, Marks> | undefined;
  readonly webhook: WebhookEntry | 'Keep' | 'Remove';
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
  'RestoreRefused',
  'ImageNotPullable',
  'NetworkPolicyMissing',
  'RestoreMisconfigured',
  'PeersUnreachable',
  'TooFewSafekeepers',
]);

/** A pure function. */
export function plan(seen: Observed): Plan {
  const withheld = planWithholding(seen);
  const findings = runChecks({ ...seen, withheld });
  const observed = { ...seen, rolloutStates: guardedStates(seen) };
  const { pods, owners, mayChange, mayRestart, wantedRepairs, rolloutStates, nowMs } = observed;
  const mayBegin = (pod: Pod) => mayRestart && whyNoRepair(observed, pod) === undefined && isRehearsed(observed, pod);
  const repairs = planRepair(observed, exceptOnProbation(observed, wantedRepairs, nowMs), mayBegin, nowMs);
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

/** Kubernetes evicts no pod that two budgets select, so ours gives way to another one. */
function planOwnBudget(observed: Observed, mayLabel: boolean): Plan['budget'] {
  const { budgets } = observed;
  if (budgets === undefined) return 'Keep';
  return budgets.foreign.length > 0 ? 'Remove' : planBudget(observed, mayLabel);
}

/** The permission to change pods is the administrator's consent to injection. */
function planWebhook({ spec: { source, protection }, mayChange }: Observed): Plan['webhook'] {
  if (mayChange === undefined) return 'Keep';
  if (!mayChange || source.kind !== 'pods' || protection?.injectRestore !== true) return 'Remove';
  return { selector: source.pods.selector, failurePolicy: protection.failurePolicy };
}

/** A pod without `restore` is better than none, unless the spec says `Fail`. */
function planWithholding(observed: Observed): Plan['withheld'] {
  const { spec, status, rehearsals, operator, generation, pods } = observed;
  const before = status.protection?.withheld;
  if (spec.protection?.injectRestore !== true || spec.protection.failurePolicy === 'Fail') return undefined;
  if (rehearsals === undefined || operator === undefined) return before;
  const { image } = operator;
  const failedPull = { reason: 'ImageNotPullable', image, generation };
  if (before?.image === image && before.generation === generation) return before;
  if (before?.image === undefined && stuckOnImage(observed) !== undefined) return failedPull;
  if (rehearsals.some(({ admission }) => admission?.kind === 'RestoreRefused')) return { reason: 'RestoreRefused' };
  const lacksSecret = rehearsals.some(({ missingPullSecret }) => missingPullSecret !== undefined);
  // The proof goes with the pods. While all are away or starting, their disks are most likely to need the container.
  const isUntried = pods.every((pod) => findRestore(pod)?.image === image && !cannotPullRestore(pod));
  if (lacksSecret && !pods.some((pod) => hasPulled(pod, image)))
    return isUntried && before === undefined ? undefined : { reason: 'ImageNotPullable' };
  const isOpen = rehearsals.some(({ admission }) => admission === undefined || admission.kind === 'Unknown');
  return isOpen && before?.image === undefined ? before : undefined;
}

/** A repair is recorded in one reconcile, and carried out in a later one, when the budget is closed. */
function planRestart(observed: Observed, { repair }: Repairs, findings: readonly Finding[]): Restart | undefined {
  const { status, spec, mayChange, mayRestart } = observed;
  if (mayChange !== true) return undefined;
  const pod = podToRepair(observed);
  if (pod !== undefined)
    return repair === status.protection?.repair ? { kind: 'Delete', cause: repair?.cause ?? CRASHING, pod } : undefined;
  if (isUnderWay(repair) && repair !== status.protection?.repair) return undefined;
  const obstacle = findings.find((finding) => STOP_ADOPTION.has(finding.reason) && !isAccepted(spec, finding));
  const obstacleTo = (each: Pod) => {
    if (obstacle !== undefined) return `the finding ${obstacle.reason}`;
    const isProven =
      rehearsalOf(observed, each)?.admission?.kind === 'Admitted' && status.protection?.withheld === undefined;
    return (
      whyNoRestore(observed, each) ?? (isProven ? undefined : 'no dry run has shown that its successor is admitted')
    );
  };
  const [rollout, adoption] = [planRollout(observed), planAdoption(observed, obstacleTo)];
  const restart =
    [rollout, adoption].find((each) => each !== undefined && each.heldBy === undefined) ?? rollout ?? adoption;
  return restart === undefined || mayRestart
    ? restart
    : { ...restart, heldBy: 'the cluster is paused, or cannot be scanned' };
}

function outlooksOf(observed: Observed, { backoffs = [] }: Repairs): Plan['outlooks'] {
  return new Map(
    observed.pods.flatMap((pod) => {
      const id = idOf(observed, pod);
      const backoff = backoffs.find(({ safekeeper }) => safekeeper === id);
      return id === undefined ? [] : [[id, { obstacle: whyNoRepair(observed, pod), backoff }] as const];
    }),
  );
}

/** What lasts until a person acts. */
function whyNoRepair(observed: Observed, pod: Pod): string | undefined {
  const { spec, mayChange } = observed;
  if (spec.protection?.injectRestore !== true) return 'spec.protection.injectRestore is off';
  if (mayChange === false) return 'it has no permission to change pods';
  // Nothing else keeps a drain from taking a second pod meanwhile.
  if (planOwnBudget(observed, false) === 'Remove') return 'it has no PodDisruptionBudget of its own';
  return whyNotRestartable(observed, pod) ?? whyNoRestore(observed, pod);
}

/** What is known to keep the pod's successor from running `restore`. */
function whyNoRestore(observed: Observed, pod: Pod): string | undefined {
  const { restore = 'Webhook', admission } = rehearsalOf(observed, pod) ?? {};
  if (admission?.kind === 'PodRefused') return 'its successor would be refused';
  const isInjected =
    restore === 'Webhook' &&
    observed.registration?.problem === undefined &&
    observed.status.protection?.withheld === undefined &&
    admission?.kind !== 'NotInjected' &&
    admission?.kind !== 'RestoreRefused';
  return restore === 'Template' || isInjected ? undefined : 'its successor would have no restore container';
}

/** Without the permission for dry runs, as after an upgrade of the image alone, repairs go on. */
function isRehearsed(observed: Observed, pod: Pod): boolean {
  return observed.budgets?.own !== undefined && rehearsalOf(observed, pod)?.admission !== undefined;
}

function rehearsalOf({ rehearsals, owners }: Observed, pod: Pod): Rehearsal | undefined {
  return rehearsals?.find(({ of }) => of === rehearsalName(pod, owners));
}
