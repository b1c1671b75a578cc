import type { ClusterSpec } from '../api/cluster-spec.ts';
import type { SafekeeperClusterStatus } from '../api/cluster-status.ts';
import type { ProtectionStatus } from '../api/protection.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { semanticEqual } from '../base/semantic-equal.ts';
import { type Applied, Applier, type ApplierOptions } from './apply.ts';
import { type Hold, holdOf } from './disruptions/may-go.ts';
import { DeadNodes, type DeadNodesOptions } from './nodes/dead-nodes.ts';
import { isRestartInSight, NOTHING_YET, Observer, type ObserverOptions } from './observe.ts';
import { plan } from './plan.ts';
import { disksUnderWay } from './pods/steering.ts';
import { digestOfProvenPod } from './proofs/reached-peers.ts';
import { injectionOf } from './proofs/rehearsals.ts';
import { RECHECK_MS } from './recent.ts';
import { Reporter, type ReporterOptions } from './report.ts';
import type { Round } from './round.ts';
import type { ScannedCluster } from './scanned-cluster.ts';
import { STEP_MS } from './wake-ups.ts';
import { Watches, type WatchesOptions } from './watches.ts';
import type { Registrations } from './new-pods/registrar.ts';
import { storeFindings } from './findings/finding.ts';

export type ClusterProtectionOptions = ObserverOptions &
  ApplierOptions &
  ReporterOptions &
  DeadNodesOptions &
  WatchesOptions;

/** The fields of the cluster's status that the protection controller computes. */
export interface Outcome {
  readonly protection: ProtectionStatus;
  readonly internal: ReturnType<typeof ownInternal>;
  readonly budget: string | undefined;
  readonly hold: Hold | undefined;
}

export const UNREAD: Hold = { message: 'the operator has not read the pods' };

/** Picks the fields of `status.internal` that the protection controller owns. */
export function ownInternal({
  refusedDryRun,
  provenPodDigest,
  places,
  newDisk,
}: SafekeeperClusterStatus['internal'] = {}): NonNullable<SafekeeperClusterStatus['internal']> {
  return { refusedDryRun, provenPodDigest, places, newDisk };
}

/**
 * Protects the pods of one cluster. All state that must survive a restart of the operator is stored in the cluster's
 * status and on the pods.
 */
export class ClusterProtection {
  private readonly options: ClusterProtectionOptions;
  private readonly watches: Watches;
  private readonly observer: Observer;
  private readonly applier: Applier;
  private readonly reporter: Reporter;
  private readonly deadNodes: DeadNodes;
  private registrations: Registrations = {};

  constructor(options: ClusterProtectionOptions) {
    this.options = options;
    this.watches = new Watches(options);
    this.observer = new Observer(options, this.watches);
    this.applier = new Applier(options, this.watches);
    this.reporter = new Reporter(options);
    this.deadNodes = new DeadNodes(options);
  }

  /**
   * Runs one reconcile. The status in `object` is the newest one, which the API server may not have stored yet. `cluster` gives access to
   * the results of the operator's scans, and is undefined while the safekeepers cannot be scanned.
   */
  async reconcile(
    object: SafekeeperCluster,
    spec: ClusterSpec,
    cluster: ScannedCluster | undefined,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const round: Round = { object, findings: [], signal };
    try {
      return await this.run(round, spec, cluster);
    } finally {
      this.watches.closeUnused();
      for (const { reason } of round.findings)
        this.options.requestReconcile(reason === 'Undetermined' ? STEP_MS : RECHECK_MS);
    }
  }

  private async run(round: Round, spec: ClusterSpec, cluster: ScannedCluster | undefined): Promise<Outcome> {
    const observed = await this.observer.observe(round, spec, cluster, this.registrations);
    if (observed === undefined) {
      const { protection = NOTHING_YET, maintenance, internal } = round.object.status ?? {};
      return {
        protection: { ...protection, findings: storeFindings(round.findings, round.object.metadata) },
        internal: ownInternal(internal),
        budget: maintenance?.budget,
        hold: UNREAD,
      };
    }
    const planned = plan(observed);
    const applied = await this.applier.apply(round, observed, planned, cluster);
    this.follow(applied);
    const nodes = await this.deadNodes.reconcile(
      round,
      { ...observed, registration: this.registrations.inject },
      cluster,
    );
    const protection = {
      ...this.reporter.report(round, observed, planned, {
        ...applied,
        restarts: [...applied.restarts, ...(nodes.removal === undefined ? [] : [nodes.removal])],
      }),
      injection: injectionOf(observed, this.options.webhook?.service.name),
      ...nodes.protection,
    };
    cluster?.expectRepairs(planned.outlooks, planned.refusalOfAll);
    if (
      planned.restart !== undefined ||
      isRestartInSight(observed) ||
      disksUnderWay(observed, observed.nowMs).length > 0
    )
      this.options.requestReconcile(STEP_MS);
    return {
      protection,
      internal: {
        ...nodes.internal,
        refusedDryRun: observed.refusedDryRun,
        provenPodDigest: digestOfProvenPod(observed),
      },
      budget: applied.budget,
      hold: holdOf(observed),
    };
  }

  /** Remembers what this reconcile has changed, for the next plan. */
  private follow({ hasWrittenBudget, budgetRefusal, registrations }: Applied): void {
    this.observer.followBudget(hasWrittenBudget, budgetRefusal);
    if (budgetRefusal !== undefined) this.options.requestReconcile(STEP_MS);
    if (Object.values(this.registrations).some((each) => each?.isRegistered === false))
      this.options.requestReconcile(RECHECK_MS);
    if (registrations === 'Kept' || semanticEqual(registrations, this.registrations)) return;
    this.registrations = registrations;
    this.options.requestReconcile();
  }
}
