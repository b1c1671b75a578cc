import type { ClusterSpec } from '../api/cluster-spec.ts';
import type { ProtectionStatus, RefusedDryRun } from '../api/protection.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { semanticEqual } from '../base/semantic-equal.ts';
import { type Applied, Applier, type ApplierOptions } from './apply.ts';
import { NOTHING_YET, Observer, type ObserverOptions } from './observe.ts';
import { plan } from './plan.ts';
import { Reporter, type ReporterOptions } from './report.ts';
import type { Round } from './round.ts';
import type { ScannedCluster } from './scanned-cluster.ts';

export type ClusterProtectionOptions = ObserverOptions & ApplierOptions & ReporterOptions;

/** Protection's part of the cluster's status. */
export interface Outcome {
  readonly protection: ProtectionStatus;
  readonly budget: string | undefined;
  readonly refusedDryRun: RefusedDryRun | undefined;
  /** Whether pods wait for the operator when they start or roll. */
  readonly isActive: boolean;
}

/** Protects the pods of one cluster. All that must outlive a restart is in the status and on the pods. */
export class ClusterProtection {
  private readonly options: ClusterProtectionOptions;
  private readonly observer: Observer;
  private readonly applier: Applier;
  private readonly reporter: Reporter;
  private registration: Applied['registration'];

  constructor(options: ClusterProtectionOptions) {
    this.options = options;
    this.observer = new Observer(options);
    this.applier = new Applier(options);
    this.reporter = new Reporter(options);
  }

  /** `object` has the newest status, written or not. `cluster` is undefined while it cannot be scanned. */
  async reconcile(
    object: SafekeeperCluster,
    spec: ClusterSpec,
    cluster: ScannedCluster | undefined,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const round: Round = { object, findings: [], signal };
    const observed = await this.observer.observe(round, spec, cluster, this.registration);
    if (observed === undefined) {
      const { protection = NOTHING_YET, maintenance, internal } = object.status ?? {};
      return {
        protection: { ...protection, findings: round.findings },
        budget: maintenance?.budget,
        refusedDryRun: internal?.refusedDryRun,
        isActive: false,
      };
    }
    const planned = plan(observed);
    const applied = await this.applier.apply(round, observed, planned, cluster);
    const protection = this.reporter.report(round, observed, planned, applied);
    cluster?.expectRepairs(planned.outlooks);
    this.follow(applied);
    return {
      protection,
      budget: applied.budget,
      refusedDryRun: observed.refusedDryRun,
      isActive: observed.rehearsals !== undefined,
    };
  }

  /** The next plan builds on what this one has changed. */
  private follow({ hasWrittenBudget, registration }: Applied): void {
    if (hasWrittenBudget) this.observer.forgetBudgets();
    if (!semanticEqual(registration, this.registration)) this.options.requestReconcile();
    this.registration = registration;
  }
}
