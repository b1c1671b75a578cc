import type { PodEvent } from '../api/protection.ts';
import { applyBudget, budgetName, refusalIn } from './disruptions/budget.ts';
import { podEvent } from './disruptions/history.ts';
import { mark, releasePods } from './disruptions/marks.ts';
import type { Observed } from './observe.ts';
import type { Plan } from './plan.ts';
import { entryOf, isServing } from './pods/cluster-view.ts';
import type { Pod } from './pods/pod.ts';
import { FALLBACK_RECHECK_MS, Recent } from './recent.ts';
import { type ReplaceOptions, replacePods } from './replace-pod.ts';
import { attempt, type Round } from './round.ts';
import type { ScannedCluster } from './scanned-cluster.ts';
import type { Watches } from './watches.ts';
import { Registrar, type RegistrarOptions, type Registrations } from './new-pods/registrar.ts';

export type ApplierOptions = ReplaceOptions & RegistrarOptions;

export interface Applied {
  /** The name of the PodDisruptionBudget that the operator keeps for this cluster; undefined if there is none now. */
  readonly budget: string | undefined;
  readonly hasWrittenBudget: boolean;
  /** The error message, if an admission policy has refused the budget. */
  readonly budgetRefusal: string | undefined;
  readonly registrations: Registrations | 'Kept';
  readonly restarts: readonly PodEvent[];
}

const READ_AGE_MS_MAX = 3_000;

/**
 * Carries out the plan of a reconcile: it labels pods, writes the PodDisruptionBudget, registers the webhook and restarts pods. If one of
 * these steps fails, the failure is reported as a finding, and the other steps still run.
 */
export class Applier {
  private readonly options: ApplierOptions;
  private readonly registrar: Registrar;
  private readonly release: Recent<void>;
  /**
   * Before the operator restarts a pod, it needs a fresh status of each timeline on that pod's safekeeper. A status is fresh if it was read
   * after this monotonic time. A fixed time is used, because with a rule such as "in the last 3 seconds", the first reads could expire
   * before the last ones finish.
   */
  private readsSinceMs: number | undefined;

  constructor(options: ApplierOptions, watches: Watches) {
    this.options = options;
    this.registrar = new Registrar(options, watches);
    this.release = new Recent(options);
  }

  async apply(round: Round, observed: Observed, plan: Plan, cluster: ScannedCluster | undefined): Promise<Applied> {
    const { clock } = this.options;
    const own = observed.budgets?.own;
    const markPods = () => attempt(round, 'label the pods', () => this.markPods(round, observed, plan));
    // Write the pods' labels and the PodDisruptionBudget in a safe order:
    // - If the budget allows an eviction, label the pods first. Such a budget counts the pods with the label `verified` (the safekeeper was
    //   seen with all its replicas), so an outdated label could allow an unsafe eviction.
    // - If the budget blocks all evictions, write the budget first.
    const opens = typeof plan.budget === 'object' && plan.budget.heldBy === undefined;
    const budget = opens && (await markPods()) !== true ? plan.unlabelledBudget : plan.budget;
    const written = await attempt(round, 'manage the PodDisruptionBudget', () =>
      this.writeBudget(round, observed, budget),
    );
    const budgetRefusal = typeof written === 'object' ? written.refusal : undefined;
    if (!opens) await markPods();
    const registrations = await this.register(round, observed, plan);
    const { restart } = plan;
    const isLocked = budgetRefusal !== undefined ? observed.evictionWebhook?.kind === 'Answers' : written !== undefined;
    const isDue =
      restart !== undefined && restart.heldBy === undefined && (isLocked || restart.cause === 'RemoveRestore');
    if (!isDue) this.readsSinceMs = undefined;
    const removed =
      isDue && cluster !== undefined && this.areReadsFresh(observed, restart.pod, cluster)
        ? await replacePods(this.options, round, observed, restart, cluster)
        : [];
    const hasBudget = written === true ? plan.budget !== 'Remove' : own !== undefined;
    return {
      budget: hasBudget ? budgetName(observed.name) : undefined,
      hasWrittenBudget: written !== false,
      budgetRefusal,
      registrations,
      restarts: removed.map(({ pod, kind, cause }) =>
        podEvent(observed, pod, kind === 'Evict' ? 'Evicted' : 'Deleted', cause, clock.wallTimeMs()),
      ),
    };
  }

  private async writeBudget(round: Round, observed: Observed, budget: Plan['budget']) {
    const owner = typeof budget === 'object' ? await this.registrar.ownerFor(round, observed) : undefined;
    const own = observed.budgets?.own;
    return await applyBudget(this.options.client, round.object, own, budget, round.signal, owner).catch(
      (error: unknown) => ({ refusal: refusalIn(error) }),
    );
  }

  private async register(round: Round, observed: Observed, { webhook, withheld }: Plan) {
    return webhook === 'Keep' ? 'Kept' : await this.registrar.register(round, { ...observed, withheld }, webhook);
  }

  /**
   * Whether the operator has just read the status of each timeline on the pod's safekeeper. Requests the reads that are missing. A restart
   * needs these reads, because only a timeline's status shows whether a compute has lost its connection to the safekeeper. The regular scan
   * does not show that, and the last read of a timeline's status may be an hour old.
   */
  private areReadsFresh(observed: Observed, pod: Pod, cluster: ScannedCluster): boolean {
    const id = entryOf(observed, pod)?.id;
    const sinceMs = this.readsSinceMs ?? this.options.clock.monotonicMs() - READ_AGE_MS_MAX;
    const areFresh = id === undefined || !isServing(observed, pod) || cluster.readSince(id, sinceMs);
    this.readsSinceMs = areFresh ? undefined : sinceMs;
    return areFresh;
  }

  private async markPods({ signal }: Round, observed: Observed, { marks }: Plan): Promise<boolean> {
    if (marks === undefined) return false;
    const { client } = this.options;
    for (const [pod, each] of marks) await mark(client, pod, each, signal);
    await this.release.get(
      [observed.generation, observed.pods.map(({ metadata }) => metadata.uid)],
      FALLBACK_RECHECK_MS,
      () => releasePods(client, observed, observed.pods, signal),
    );
    return true;
  }
}
