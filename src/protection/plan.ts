import type { ProtectionStatus } from '../api/protection.ts';
import { planAdoption } from './disruptions/adoption-plan.ts';
import { type BudgetPlan, planBudget } from './disruptions/budget-plan.ts';
import { exceptFutile, failureOf, type NextImage } from './disruptions/futile-repairs.ts';
import type { Blocker } from './disruptions/blocker.ts';
import { blockersOf } from './disruptions/gate.ts';
import { type Marks, marksFor } from './disruptions/marks.ts';
import { podToRepair } from './disruptions/may-go.ts';
import { exceptOnProbation } from './disruptions/probation.ts';
import { CRASHING, planRepair, type Repairs } from './disruptions/repair-plan.ts';
import { planRestartOfAll } from './disruptions/restart-all.ts';
import { gated, type Restart } from './disruptions/restart.ts';
import { planRollout } from './disruptions/rollout-plan.ts';
import type { RolloutState, RolloutStates } from './disruptions/rollout-state.ts';
import { findStuck, planWithholding } from './withholding.ts';
import { runChecks } from './findings/checks.ts';
import { type Finding, isAccepted } from './findings/finding.ts';
import type { Observed } from './observe.ts';
import { idOf, isWithheldFrom } from './pods/cluster-view.ts';
import { layoutOf } from './pods/identities.ts';
import { findRestore } from './pods/layout.ts';
import type { Pod } from './pods/pod.ts';
import { mayReadStorage } from './pods/storage-access.ts';
import { admittedImage, rehearsalOf } from './proofs/rehearsals.ts';
import type { RepairOutlook } from './scanned-cluster.ts';
import { planWebhook } from './webhook-entries.ts';
import type { WebhookEntries } from './webhook/registration.ts';

/** The desired state after this reconcile. */
export interface Plan {
  readonly findings: readonly Finding[];
  readonly budget: BudgetPlan | 'Keep' | 'Remove';
  /**
   * The PodDisruptionBudget to write if the operator fails to label the pods. The usual one, `budget`, cannot be used then, because it may
   * rely on the pods' label `verified`.
   */
  readonly unlabelledBudget: Plan['budget'];
  /** The labels and annotations that each pod should have. Undefined without the permission to change pods. */
  readonly marks: ReadonlyMap<Pod, Marks> | undefined;
  readonly webhook: WebhookEntries | 'Keep';
  readonly withheld: ProtectionStatus['withheld'];
  readonly repairs: Repairs;
  readonly outlooks: ReadonlyMap<number, RepairOutlook>;
  /** Why `repair --all` would refuse. */
  readonly refusalOfAll: Blocker | undefined;
  /** The pod to restart now, if any. In a rescue, further pods may be restarted at the same time; otherwise this is the only pod. */
  readonly restart: Restart | undefined;
}

/** Decides everything for one reconcile. A pure function. */
export function plan(seen: Observed): Plan {
  const withheld = planWithholding(seen, seen.generation);
  const findings = runChecks({ ...seen, withheld });
  const open = findings.filter((finding) => !isAccepted(seen.spec, finding));
  const observed = { ...seen, rolloutStates: guardedStates(seen), findings: open };
  const { pods, owners, mayChange, wantedRepairs, rolloutStates, nowMs } = observed;
  const wanted = exceptFutile(observed, wantedRepairs, nextImageIn(observed));
  const repairs = planRepair(observed, exceptOnProbation(observed, wanted, nowMs));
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
    outlooks: outlooksOf(observed, repairs, seen.rolloutStates),
    refusalOfAll: planRestartOfAll({ ...observed, rolloutStates: seen.rolloutStates }).blockers[0],
    restart: planRestart(observed, repairs),
  };
}

/**
 * The pods' rollout states to plan with. `guardRollouts` needs an admission policy that keeps Kubernetes from replacing the pods itself.
 * While that policy is missing, the operator must not evict pods for a rollout on top of those that Kubernetes takes down. So the pods get
 * the state `Released`, which excludes them from the operator's rollouts. Pods that only a person restarts (`OnDelete`) keep their state.
 */
function guardedStates({ guard = 'Installed', rolloutStates }: Observed): RolloutStates {
  if (guard === 'Installed') return rolloutStates;
  return new Map([...rolloutStates].map(([pod, state]) => [pod, state === 'OnDelete' ? state : 'Released']));
}

/**
 * Removes our PodDisruptionBudget if somebody else's budget selects the pods, because Kubernetes always refuses to evict a pod that two
 * budgets select. The webhook then guards evictions instead.
 */
function planOwnBudget(observed: Observed, mayLabel: boolean): Plan['budget'] {
  const { budgets } = observed;
  if (budgets === undefined) return 'Keep';
  return budgets.foreign.length > 0 ? 'Remove' : planBudget(observed, mayLabel);
}

/**
 * The pod to restart, if any. A repair takes at least two reconciles. The first reconcile stores the repair in the status. A later
 * reconcile restarts the pod, once the PodDisruptionBudget blocks all other evictions.
 */
function planRestart(observed: Observed, { repair }: Repairs): Restart | undefined {
  const { status, mayChange } = observed;
  if (mayChange !== true) return undefined;
  const pod = podToRepair(observed);
  if (pod !== undefined)
    return repair === status.protection?.repair
      ? { kind: 'Delete', cause: repair?.cause ?? CRASHING, purpose: 'Repair', pod }
      : undefined;
  // A repair has just ended or changed, but the status does not show that yet, so the next repair cannot be planned. Restart no pod
  // meanwhile. Otherwise a rollout could restart a pod whose repair has yet to be planned.
  if (repair !== status.protection?.repair) return undefined;
  const restarts = [planRollout(observed), planTakingBack(observed) ?? planAdoption(observed)].flatMap(
    (each) => each ?? [],
  );
  return restarts.find(({ heldBy }) => heldBy === undefined) ?? restarts[0];
}

/**
 * Plans the deletion of a pod whose `restore` container keeps it from starting. The deletion waits until `status.protection.withheld` is
 * set, because that field tells the webhook to leave `restore` out of the new pod.
 */
function planTakingBack(observed: Observed): Restart | undefined {
  const { pod, safekeeper } = findStuck(observed) ?? {};
  return pod !== undefined && isWithheldFrom(observed.status.protection?.withheld, safekeeper)
    ? gated(observed, { kind: 'Delete', cause: 'RemoveRestore', purpose: 'Revive', pod })
    : undefined;
}

function outlooksOf(observed: Observed, { backoffs = [] }: Repairs, states: RolloutStates): Plan['outlooks'] {
  return new Map(
    observed.pods.flatMap((pod) => {
      const id = idOf(observed, pod);
      const backoff = backoffs.find(({ safekeeper }) => safekeeper === id);
      const failure = failureOf(pod, nextImageIn(observed));
      const obstacles = blockersOf(observed, pod, 'Repair').filter((blocker) => !blocker.isPassing);
      const refusals = steady(blockersOf(observed, pod, 'Request'));
      const lacksStorageAccess = hasUnfitTemplate(observed, pod, states.get(pod)) || undefined;
      const layout = layoutOf(pod, observed.identities);
      const hasPodVolume = layout.ok && layout.value.volume !== undefined;
      const outlook = { obstacles, refusals, backoff, failure, lacksStorageAccess, hasPodVolume };
      return id === undefined ? [] : [[id, { ...outlook, pod: pod.metadata.name }] as const];
    }),
  );
}

/** Whether the pod template has its own `restore` container, and that container could not read WAL from remote storage for a rescue. */
function hasUnfitTemplate(observed: Observed, pod: Pod, state: RolloutState | undefined): boolean {
  const rehearsal = rehearsalOf(observed, pod);
  if (rehearsal?.restore !== 'Template') return false;
  // If the running pod matches the current template, assume that its replacement will look the same. That is more accurate than reading the
  // template, which lacks the changes that webhooks make, such as pointing the image at a mirror.
  const next = state === 'Current' || state === 'Unproven' ? pod : rehearsal.next;
  return !mayReadStorage(pod, next, observed.pods, observed.operator?.image);
}

/**
 * Replaces the temporary reasons against a restart, such as "safekeeper 2 has no ready pod", with one message that never changes. The
 * statuses of many timelines quote these reasons, and would all have to be written again whenever the text changed.
 */
function steady(blockers: readonly Blocker[]): Blocker[] {
  const lasting = blockers.filter(({ isPassing }) => !isPassing);
  if (lasting.length === blockers.length) return lasting;
  const message = 'the timelines may still need this safekeeper';
  const disk = {
    reason: 'DiskNeeded',
    message: `its data would be deleted with the pod, and ${message}`,
    isPassing: true,
  } as const;
  const isDiskNeeded = blockers.some(({ reason }) => reason === disk.reason);
  return [...lasting, { reason: 'Needed', message, isPassing: true }, ...(isDiskNeeded ? [disk] : [])];
}

function nextImageIn(observed: Observed): NextImage {
  const { operator, rehearsals = [] } = observed;
  const injected = operator?.image === undefined ? undefined : admittedImage(rehearsals, operator.image);
  return (pod) => {
    const rehearsal = rehearsalOf(observed, pod);
    return rehearsal === undefined ? undefined : (findRestore(rehearsal.next)?.image ?? injected);
  };
}
