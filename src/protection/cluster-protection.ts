import type { ClusterSpec } from '../api/cluster-spec.ts';
import { FINDING_COUNT_MAX, type ProtectionStatus, type RestoreEntry } from '../api/protection.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import type { Clock } from '../base/clock.ts';
import { describeError } from '../base/failure.ts';
import { keyOf } from '../kube/object.ts';
import type { OperatorMetrics } from '../observability/operator-metrics.ts';
import { mayChangePods } from './api-calls.ts';
import { applyBudget, type BudgetState } from './disruptions/budget.ts';
import { isLabelled, planBudget, podToRepair } from './disruptions/budget-plan.ts';
import { type GuardPolicyState, readGuardPolicy } from './disruptions/guard-policy.ts';
import { mark, marksFor, releasePods } from './disruptions/marks.ts';
import { crashingIds, planRepair, type Repairs } from './disruptions/repair-plan.ts';
import { planRollout } from './disruptions/rollout-plan.ts';
import { findLosingRestore, readRolloutStates, type RolloutState } from './disruptions/workloads.ts';
import { runChecks } from './findings/checks.ts';
import {
  APPLY_MANIFESTS,
  finding,
  foreignBudget,
  guardUnavailable,
  podPermissionMissing,
  sortFindings,
} from './findings/finding.ts';
import { Surveys } from './findings/surveys.ts';
import { readZones, type Zones } from './findings/zones.ts';
import { type ClusterView, isNewCluster } from './pods/cluster-view.ts';
import { learnIdentities } from './pods/identities.ts';
import { readsRoster } from './pods/layout.ts';
import type { Pod } from './pods/pod.ts';
import { readView } from './pods/read-view.ts';
import { quarantinesOf, updateRestores } from './pods/restores.ts';
import { Recent } from './recent.ts';
import { type ReplaceOptions, replacePod, restartForRepair } from './replace-pod.ts';
import { attempt, type Round } from './round.ts';
import { type ScannedCluster, Verification } from './verification.ts';
import { register, type WebhookEndpoint } from './webhook/registration.ts';

export interface ClusterProtectionOptions extends ReplaceOptions {
  readonly metrics: Pick<OperatorMetrics, 'restoredBytes' | 'restoredAtStart'>;
  readonly webhook: WebhookEndpoint | undefined;
  readonly clock: Clock;
  /** Ends the surveys. */
  readonly stop: AbortSignal;
  readonly requestScan: () => void;
  readonly requestReconcile: () => void;
}

/** Protection's part of the cluster's status. */
export interface Outcome {
  readonly protection: ProtectionStatus;
  readonly budget: string | undefined;
  /** Whether pods wait for the operator when they start or roll. */
  readonly isActive: boolean;
  /** Whether all pods are verified, so that a scan without news changes nothing. */
  readonly isSettled?: boolean;
}

const RECHECK_MS = 10_000;
const SLOW_RECHECK_MS = 5 * 60_000;
const NOTHING_YET: ProtectionStatus = { findings: [], identities: [], observedEmpty: false, restores: [] };

/** Protects the pods of one cluster. All that must outlive a restart is in the status and on the pods. */
export class ClusterProtection {
  private readonly options: ClusterProtectionOptions;
  private readonly verification = new Verification();
  private readonly surveys: Surveys;
  private readonly recent;

  constructor(options: ClusterProtectionOptions) {
    const { clock } = options;
    this.options = options;
    this.surveys = new Surveys(clock, options.requestReconcile);
    this.recent = {
      permission: new Recent<boolean>(clock),
      policy: new Recent<GuardPolicyState>(clock),
      budget: new Recent<BudgetState>(clock),
      registration: new Recent<void>(clock),
      release: new Recent<void>(clock),
      zones: new Recent<Zones>(clock),
    };
  }

  /** `object` has the newest status, written or not. `cluster` is undefined while it cannot be scanned. */
  async reconcile(
    object: SafekeeperCluster,
    spec: ClusterSpec,
    cluster: ScannedCluster | undefined,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const round: Round = { object, findings: [], signal };
    const before = object.status?.protection ?? NOTHING_YET;
    const read = await attempt(round, 'read the pods', () => this.observe(round, spec, cluster));
    if (read === undefined)
      return {
        protection: { ...before, findings: round.findings },
        budget: object.status?.maintenance?.budget,
        isActive: false,
      };
    const { verified: uids, needsScan } = this.verification.update(read, cluster);
    if (needsScan) this.options.requestScan();
    const verifiedIn = ({ pods }: ClusterView) => new Set(pods.filter(({ metadata }) => uids.has(metadata.uid)));

    const mayChange = await this.checkPermission(round, read);
    const rolloutStates =
      (mayChange === true ? await this.readRollouts(round, read) : undefined) ?? new Map<Pod, RolloutState>();
    const marked = mayChange === true ? await this.markPods(round, read, verifiedIn(read), rolloutStates) : undefined;
    const view = marked ?? read;
    const budget = await this.updateBudget(round, view, verifiedIn(view), mayChange !== false);
    const injects = mayChange !== undefined && (await this.updateWebhook(round, view, mayChange));
    const acting = cluster?.isPaused === false && budget !== undefined ? cluster : undefined;
    const repairs = await this.repair(round, view, injects && budget?.own !== undefined ? acting : undefined);
    const mayRoll = acting !== undefined && podToRepair(view) === undefined;
    const step = mayRoll
      ? planRollout(read, rolloutStates, verifiedIn(read), this.options.clock.wallTimeMs())
      : undefined;
    if (step !== undefined)
      await attempt(round, 'replace an outdated pod', () => replacePod(this.options, round, step));
    await this.check(round, read, rolloutStates, cluster?.conflicts ?? []);

    const protection = {
      findings: sortFindings(round.findings).slice(0, FINDING_COUNT_MAX),
      identities: [...view.identities],
      observedEmpty: before.observedEmpty || (view.identities.length > 0 && isNewCluster(view)),
      ...repairs,
      timelines: view.status.protection?.timelines,
      restores: this.recordRestores(round, before.restores, view.pods),
      quarantines: quarantinesOf(view.pods),
    };
    return {
      protection,
      budget: budget?.own,
      isSettled: uids.size === view.pods.length,
      isActive: mayChange === true && (rolloutStates.size > 0 || needsPermission(view)),
    };
  }

  private async observe(
    { object, signal }: Round,
    spec: ClusterSpec,
    cluster: ScannedCluster | undefined,
  ): Promise<ClusterView> {
    const view = await readView(this.options.client, object, spec, signal);
    if (cluster === undefined) return view;
    this.surveys.startNext(view, cluster.clientOf, this.options.stop);
    const directoryOf = (id: number) => this.surveys.results.get(id)?.dataDirectory;
    const protection = view.status.protection ?? NOTHING_YET;
    const isTold = spec.protection?.injectRestore === true || view.pods.some(readsRoster);
    const timelines = isTold ? (cluster.timelines() ?? protection.timelines) : undefined;
    return {
      ...view,
      status: { ...view.status, protection: { ...protection, timelines } },
      identities: learnIdentities(view.identities, view.status, view.pods, directoryOf, cluster.nextRepairOf),
    };
  }

  /** Undefined when the API server did not say. */
  private async checkPermission(round: Round, view: ClusterView): Promise<boolean | undefined> {
    // Only a cluster that once found pods can have labelled any.
    if (view.spec.source.kind === 'static' && view.identities.every(({ slot }) => slot === undefined)) return false;
    const ask = () => mayChangePods(this.options.client, view.namespace, round.signal);
    const isAllowed = await attempt(round, 'check permissions', () =>
      this.recent.permission.get(view.spec.protection, recheckMs(needsPermission(view)), ask),
    );
    if (isAllowed === false && needsPermission(view)) round.findings.push(podPermissionMissing(view.namespace));
    return isAllowed;
  }

  private async readRollouts(round: Round, view: ClusterView): Promise<Map<Pod, RolloutState> | undefined> {
    const { client } = this.options;
    const { pods, namespace, spec } = view;
    if (spec.protection?.guardRollouts !== true && !pods.some((pod) => isLabelled(view, pod, 'guarded')))
      return undefined;
    const readPolicy = () => this.recent.policy.get(undefined, RECHECK_MS, () => readGuardPolicy(client, round.signal));
    const policy = await attempt(round, 'look for the admission policy', readPolicy);
    if (policy === undefined || policy === 'Installed')
      return await attempt(round, 'read the workloads', () =>
        readRolloutStates(client, namespace, pods, this.options.clock.wallTimeMs(), round.signal),
      );
    round.findings.push(guardUnavailable(policy));
    // Evictions would come on top of the controllers' own deletions.
    return new Map(pods.map((pod) => [pod, 'Released']));
  }

  private markPods(
    round: Round,
    view: ClusterView,
    verified: ReadonlySet<Pod>,
    rolloutStates: ReadonlyMap<Pod, RolloutState>,
  ) {
    const { client } = this.options;
    return attempt(round, 'label the pods', async (): Promise<ClusterView> => {
      const pods: Pod[] = [];
      for (const pod of view.pods)
        pods.push(
          await mark(client, pod, marksFor(view, pod, verified.has(pod), rolloutStates.get(pod)), round.signal),
        );
      await this.recent.release.get(round.object.metadata.generation, SLOW_RECHECK_MS, () =>
        releasePods(client, view, pods, round.signal),
      );
      return { ...view, pods };
    });
  }

  private async updateBudget(
    round: Round,
    view: ClusterView,
    verified: ReadonlySet<Pod>,
    mayLabel: boolean,
  ): Promise<BudgetState | undefined> {
    const { source } = view.spec;
    const isWanted = source.kind === 'pods' && source.disruptionBudget;
    const plan = isWanted ? (planBudget(view, source.pods.selector, verified, mayLabel) ?? 'Keep') : 'Remove';
    const apply = () =>
      this.recent.budget.get(plan, recheckMs(isWanted), () =>
        applyBudget(this.options.client, round.object, plan, view.pods, round.signal),
      );
    const state = isWanted
      ? await attempt(round, 'manage the PodDisruptionBudget', apply)
      : await apply().catch((): BudgetState => ({}));
    if (state?.foreign !== undefined) round.findings.push(foreignBudget(state.foreign));
    return state;
  }

  /** Returns whether new pods get `restore`. The permission to change pods is the administrator's consent to that. */
  private async updateWebhook({ findings, signal }: Round, view: ClusterView, mayChange: boolean): Promise<boolean> {
    const { client, webhook } = this.options;
    const { source, protection } = view.spec;
    const isWanted = mayChange && source.kind === 'pods' && protection?.injectRestore === true;
    const entry = isWanted ? { selector: source.pods.selector, failurePolicy: protection.failurePolicy } : undefined;
    const problem =
      webhook === undefined
        ? 'the operator runs without --webhook'
        : await this.recent.registration
            .get(entry, recheckMs(isWanted), () => register(client, webhook, view, entry, signal))
            .then(() => undefined, describeError);
    if (!isWanted || problem === undefined) return isWanted;
    const fix = `Install the operator from deploy/ or the chart. ${APPLY_MANIFESTS}`;
    findings.push(finding('WebhookUnavailable', `New pods get no restore container: ${problem}.`, fix));
    return false;
  }

  /** A repair is recorded in one reconcile, and carried out in a later one. Without `cluster` none may begin. */
  private async repair(round: Round, view: ClusterView, cluster: ScannedCluster | undefined): Promise<Repairs> {
    const repairs = planRepair(view, cluster?.repairs(crashingIds(view)) ?? new Map(), this.options.clock.wallTimeMs());
    if (cluster !== undefined && repairs.repair === view.status.protection?.repair && podToRepair(view) !== undefined)
      await attempt(round, 'restart a pod for a repair', () => restartForRepair(this.options, round, view, cluster));
    return repairs;
  }

  private async check(
    round: Round,
    view: ClusterView,
    rolloutStates: ReadonlyMap<Pod, RolloutState>,
    conflicts: readonly string[],
  ): Promise<void> {
    const nodes = view.pods.map(({ spec }) => spec.nodeName);
    const read = () =>
      this.recent.zones.get(nodes, SLOW_RECHECK_MS, () => readZones(this.options.client, view.pods, round.signal));
    const zones = (await attempt(round, 'read the nodes', read)) ?? new Map();
    const losingRestore = await attempt(round, 'read the workloads', () =>
      findLosingRestore(this.options.client, view, round.signal),
    );
    round.findings.push(
      ...runChecks({ ...view, losingRestore, surveys: this.surveys.results, zones, rolloutStates, conflicts }),
    );
  }

  private recordRestores({ object }: Round, before: readonly RestoreEntry[], pods: readonly Pod[]): RestoreEntry[] {
    const { events, metrics, log } = this.options;
    const restores = updateRestores(before, pods);
    for (const { pod, timelines, bytes } of restores.filter((entry) => !before.includes(entry))) {
      const message = `Pod ${pod} restored ${timelines} ${timelines === 1 ? 'timeline' : 'timelines'} from its peers before its safekeeper started.`;
      events.record(object, { type: 'Normal', reason: 'DiskRestored', message });
      log.info({ cluster: keyOf(object), pod, timelines, bytes }, 'Disk restored');
      metrics.restoredAtStart.inc(timelines);
      metrics.restoredBytes.inc(bytes);
    }
    return restores;
  }
}

function recheckMs(isInUse: boolean): number {
  return isInUse ? RECHECK_MS : SLOW_RECHECK_MS;
}

function needsPermission({ spec: { protection }, pods }: ClusterView): boolean {
  return protection?.injectRestore === true || protection?.guardRollouts === true || pods.some(readsRoster);
}
