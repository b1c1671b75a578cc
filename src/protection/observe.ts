import type { ClusterSpec } from '../api/cluster-spec.ts';
import type { StoredFinding, ProtectionStatus, RefusedDryRun } from '../api/protection.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import { listAll, mayChangePods, unlessMissing } from './api-calls.ts';
import { needsProof, whyNotAdopted } from './disruptions/adoption-plan.ts';
import { closedBudget } from './disruptions/budget-plan.ts';
import {
  type Budgets,
  DISRUPTION_BUDGETS,
  isObstructed,
  type PodDisruptionBudget,
  sortBudgets,
  tryBudget,
} from './disruptions/budget.ts';
import { GUARD_BINDINGS, type GuardPolicyState, readGuardPolicy } from './disruptions/guard-policy.ts';
import { crashingIds } from './disruptions/repair-plan.ts';
import { rolloutStatesOf } from './disruptions/rollout-state.ts';
import { obstaclesAt } from './disruptions/stranding.ts';
import { openEviction } from './withholding.ts';
import type { Evidence, Registration } from './findings/evidence.ts';
import { Surveys } from './findings/surveys.ts';
import { readZones, type Zones } from './findings/zones.ts';
import { type ClusterView, idOf, isLabelled, isServing, neededIds, needsPermission } from './pods/cluster-view.ts';
import { learnIdentities, withoutSpentDecisions } from './pods/identities.ts';
import { findRestore, readsRoster } from './pods/layout.ts';
import { readView } from './pods/read-view.ts';
import { nextPodOf } from './pods/next-pod.ts';
import { type Owners, readOwners, selectOwners } from './pods/workloads.ts';
import { followRefusal, overruleByRealPods } from './proofs/real-pods.ts';
import { EvictionProbe, type EvictionWebhook } from './proofs/eviction-probe.ts';
import { NETWORK_POLICIES, type NetworkPolicy } from './proofs/network-policies.ts';
import { readRefusedCreation } from './proofs/refused-creation.ts';
import { Rehearsals } from './proofs/rehearsals.ts';
import { readSites } from './proofs/site.ts';
import { readPermission, Recent, RECHECK_MS, SLOW_RECHECK_MS } from './recent.ts';
import { attempt, type Round } from './round.ts';
import type { ScannedCluster, WantedRepairs } from './scanned-cluster.ts';
import type { WakeUps } from './wake-ups.ts';
import type { Watches } from './watches.ts';
import type { Registrations } from './new-pods/registrar.ts';
import type { WebhookEndpoint } from './webhook/registration.ts';

export interface ObserverOptions extends WakeUps {
  readonly client: KubeClient;
  readonly webhook: WebhookEndpoint | undefined;
  /** Aborts the work that runs in the background: the dry runs, and the requests for the safekeepers' settings and timelines. */
  readonly stop: AbortSignal;
}

/** Everything that the operator has read for one reconcile. `plan` decides on these facts alone. */
export interface Observed extends Evidence {
  readonly generation: number | undefined;
  /** False while the cluster is paused, or cannot be scanned. */
  readonly mayRestart: boolean;
  readonly wantedRepairs: WantedRepairs;
  readonly refusedDryRun?: RefusedDryRun | undefined;
}

const ADVICE_RECHECK_MS = 30_000;
const BUDGET_TRIAL_MS = 60_000;

export const NOTHING_YET: ProtectionStatus = { findings: [], identities: [], observedEmpty: false, restores: [] };

/**
 * Reads a cluster's pods, and the workloads, nodes and policies that affect them. It changes nothing. If an object cannot be read, the
 * error becomes a finding, and the object's state counts as unknown.
 */
export class Observer {
  private readonly options: ObserverOptions;
  private readonly watches: Watches;
  private readonly surveys: Surveys;
  private readonly rehearsals: Rehearsals;
  private readonly evictions: EvictionProbe;
  private readonly recent;
  private budgetRefusal: string | undefined;
  private restoring: ReadonlySet<string> = new Set();
  /**
   * `key` identifies the last repair in the cluster's status. `seenAtMs` is the monotonic time at which this process first saw that repair.
   */
  private repair: { readonly key: string; readonly seenAtMs: number } | undefined;

  constructor(options: ObserverOptions, watches: Watches) {
    const { clock, requestReconcile } = options;
    this.options = options;
    this.watches = watches;
    this.surveys = new Surveys(clock, requestReconcile);
    const lacksPolicies = async () =>
      (await readGuardPolicy(options.client, options.stop).catch(() => undefined)) === 'Unsupported';
    this.rehearsals = new Rehearsals({ ...options, lacksPolicies });
    this.evictions = new EvictionProbe(options);
    this.recent = {
      closing: new Recent<string | undefined>(options),
      permission: new Recent<boolean>(options),
      owners: new Recent<Owners>(options),
      guard: new Recent<GuardPolicyState>(options),
      budgets: new Recent<readonly PodDisruptionBudget[]>(options),
      policies: new Recent<readonly NetworkPolicy[] | undefined>(options),
      zones: new Recent<Zones>(options),
      sites: new Recent<Evidence['sites']>(options),
      creation: new Recent<string | undefined>(options),
    };
  }

  /** Reads all facts for one reconcile. Returns undefined if the pods could not be read. */
  // oxlint-disable-next-line complexity
  async observe(
    round: Round,
    spec: ClusterSpec,
    cluster: ScannedCluster | undefined,
    { inject: registration, evict }: Registrations,
  ): Promise<Observed | undefined> {
    const { webhook, clock } = this.options;
    const view = await attempt(round, 'read the pods', () => this.readPods(round, spec, cluster));
    if (view === undefined) return undefined;
    const mayChange = await this.readPermission(round, view);
    const isManaged =
      mayChange === true && (needsPermission(view) || view.pods.some((pod) => isLabelled(view, pod, 'guarded')));
    const owners = isManaged ? await this.readOwners(round, view) : undefined;
    const operator = registration?.isRegistered === true ? webhook?.operator : undefined;
    const budgets = await this.readBudgets(round, view);
    const nowMs = clock.wallTimeMs();
    const observed: Observed = {
      ...view,
      nowMs,
      mayChange,
      registration,
      generation: round.object.metadata.generation,
      owners: owners ?? new Map(),
      rolloutStates: owners === undefined ? new Map() : rolloutStatesOf(view.pods, owners, nowMs),
      ...this.rehearse(view, owners, operator, nowMs),
      restoring: this.followRestores(view, cluster),
      restarting: cluster?.restarting(),
      repairAgeMs: this.followRepair(view),
      guard: isManaged ? await this.readGuard(round, view) : undefined,
      budgets,
      evictionWebhook: this.probeEvictions(view, budgets, mayChange, evict),
      networkPolicies: isManaged ? await this.readNetworkPolicies(round, view) : undefined,
      zones: await this.readZones(round, view),
      operator: webhook?.operator,
      certificateExpiresAtMs: webhook?.certificateExpiresAtMs,
      surveys: this.surveys.results,
      conflicts: cluster?.conflicts ?? [],
      mayRestart: cluster?.isPaused === false,
      wantedRepairs: cluster?.repairs(crashingIds(view)) ?? new Map(),
    };
    return { ...observed, ...(await this.readNextPods(round, observed)) };
  }

  /**
   * Takes note of an attempt to write the PodDisruptionBudget. If the API server has begun to refuse the write, somebody may have added an
   * admission policy. The operator then repeats its dry run of blocking all evictions, to see whether that is refused too.
   */
  followBudget(hasWritten: boolean, refusal: string | undefined): void {
    if (hasWritten) this.recent.budgets.forget();
    if (refusal !== undefined && this.budgetRefusal === undefined) {
      this.recent.closing.forget();
      this.options.requestReconcile();
    }
    this.budgetRefusal = refusal;
  }

  private async readPods(
    { object, signal }: Round,
    spec: ClusterSpec,
    cluster: ScannedCluster | undefined,
  ): Promise<ClusterView> {
    const { client } = this.options;
    const view = await readView(cluster?.podLister(client, object.status) ?? client, object, spec, signal);
    if (cluster === undefined) return view;
    this.surveys.startNext(view, cluster.clientOf, this.options.stop);
    const directoryOf = (id: number) => this.surveys.results.get(id)?.dataDirectory;
    const protection = view.status.protection ?? NOTHING_YET;
    const isTold = spec.protection?.injectRestore === true || view.pods.some(readsRoster);
    // `restore` notices that a volume went back to a snapshot by comparing it with the WAL positions in a pod annotation. A volume can go
    // back only while its safekeeper is down. So while all safekeepers are up, do not update the positions, which saves writes.
    const areAllUp = neededIds(view).every((id) =>
      view.pods.some((pod) => idOf(view, pod) === id && isServing(view, pod)),
    );
    const timelines = isTold
      ? (cluster.timelines(areAllUp ? protection.timelines?.groups : undefined) ?? protection.timelines)
      : undefined;
    const host = spec.source.kind === 'pods' ? spec.source.pods.host : undefined;
    const known = withoutSpentDecisions(view.identities, cluster.isInForce);
    return {
      ...view,
      status: { ...view.status, protection: { ...protection, timelines } },
      identities: learnIdentities(known, view.status, view.pods, directoryOf, cluster.nextRepairOf, host),
    };
  }

  private rehearse(view: ClusterView, owners: Owners | undefined, operator: Evidence['operator'], nowMs: number) {
    const tried = owners === undefined ? undefined : this.rehearsals.update(view, owners, operator);
    const refusedDryRun = followRefusal(view.status.internal?.refusedDryRun, tried, nowMs);
    return { refusedDryRun, rehearsals: tried?.map((each) => overruleByRealPods(view, each, refusedDryRun)) };
  }

  /**
   * The UIDs of the pods whose `restore` has responded to at least one scan. One response shows that the container works, even if it is too
   * busy to respond to the following scans.
   */
  private followRestores(view: ClusterView, cluster: ScannedCluster | undefined): ReadonlySet<string> {
    const hasResponded = view.pods.filter(
      (pod) =>
        this.restoring.has(pod.metadata.uid ?? '') || cluster?.isRestoring(pod.metadata.name, idOf(view, pod)) === true,
    );
    this.restoring = new Set(hasResponded.map(({ metadata }) => metadata.uid ?? ''));
    return this.restoring;
  }

  private followRepair({ status }: ClusterView): number {
    const { podUid, decidedAt } = status.protection?.repair ?? {};
    const [key, nowMs] = [`${podUid} ${decidedAt}`, this.options.clock.monotonicMs()];
    if (this.repair?.key !== key) this.repair = { key, seenAtMs: nowMs };
    return nowMs - this.repair.seenAtMs;
  }

  private async readNextPods(round: Round, observed: Observed): Promise<Pick<Evidence, 'sites' | 'refusedCreation'>> {
    const { client } = this.options;
    const { pods, rehearsals, namespace } = observed;
    // If a pod may soon be restarted, read the pods' nodes and volumes. The restart waits until these objects show that the new pod could
    // start.
    const isInSight = isRestartInSight(observed) && rehearsals !== undefined;
    if (!isInSight && !mayAdviseRestart(observed)) return {};
    if (isInSight) {
      // Read the workloads and PodDisruptionBudgets again before a restart. The cached copies may be stale, because a watch can report a
      // change late.
      this.recent.owners.forget();
      this.recent.budgets.forget();
    }
    const eviction = openEviction(observed);
    const isAway = eviction !== undefined && pods.every((pod) => idOf(observed, pod) !== eviction.safekeeper);
    return {
      sites: await attempt(round, 'read the nodes and volumes', () => this.readSites(round, observed, isInSight)),
      refusedCreation: isAway
        ? await attempt(round, 'read the events', () =>
            this.recent.creation.get(eviction, RECHECK_MS, () =>
              readRefusedCreation(client, namespace, eviction, round.signal),
            ),
          )
        : undefined,
    };
  }

  /**
   * Reads the pods' nodes and volumes, which show whether a new pod could start. The result is cached:
   * - for `RECHECK_MS` if a pod may soon be restarted;
   * - for `ADVICE_RECHECK_MS` if a new pod could not start or a timeline needs manual action, so that the advice in the status changes soon
   *   after a person has fixed the cause;
   * - for `SLOW_RECHECK_MS` otherwise, because the result is then needed only for the advice in findings.
   */
  private async readSites({ signal }: Round, observed: Observed, isInSight: boolean) {
    const { pods, owners, status } = observed;
    const input = pods.map((pod) => [
      pod.metadata.uid,
      pod.spec.nodeName,
      nextPodOf(pod, owners.get(pod)?.workload).spec,
    ]);
    const read = (lifetimeMs: number) =>
      this.recent.sites.get(input, lifetimeMs, () => readSites(this.options.client, observed, pods, signal));
    if (isInSight) return await read(RECHECK_MS);
    const sites = await read(SLOW_RECHECK_MS);
    const isStranded = pods.some(
      (pod) => obstaclesAt({ ...observed, sites }, pod)?.some(({ isCertain }) => isCertain) === true,
    );
    return isStranded || (status.timelines?.blocked ?? 0) > 0 ? await read(ADVICE_RECHECK_MS) : sites;
  }

  private async readPermission(round: Round, view: ClusterView): Promise<boolean | undefined> {
    // The permission to change pods is not needed if the safekeepers are listed by URL and were never seen in pods. There are then no
    // labels to add or remove.
    if (view.spec.source.kind === 'static' && view.identities.every(({ slot }) => slot === undefined)) return false;
    const ask = () => mayChangePods(this.options.client, view.namespace, round.signal);
    return await attempt(round, 'check permissions', () =>
      needsPermission(view)
        ? readPermission(this.recent.permission, view.spec.protection, ask)
        : this.recent.permission.get(view.spec.protection, SLOW_RECHECK_MS, ask),
    );
  }

  private async readOwners(round: Round, { namespace, pods }: ClusterView): Promise<Owners | undefined> {
    // Read the StatefulSets and Deployments again whenever the pods or the spec change, because a stale copy could hide a rollout. That is
    // dangerous if `guardRollouts` is turned off during the rollout: the operator would stop guarding the outdated pods too early, and
    // Kubernetes could delete them all at once.
    const versions = [
      round.object.metadata.generation,
      pods.map(({ metadata }) => [metadata.uid, metadata.resourceVersion]),
    ];
    const read = () => readOwners(this.options.client, namespace, pods, round.signal);
    const owners = await attempt(round, 'read the workloads', () =>
      this.watches.read(this.recent.owners, selectOwners(namespace, pods), versions, read),
    );
    if (owners === undefined) return undefined;
    const current = new Map(pods.map((pod) => [pod.metadata.name, pod]));
    return new Map([...owners].map(([pod, owner]) => [current.get(pod.metadata.name) ?? pod, owner]));
  }

  private async readGuard(round: Round, view: ClusterView): Promise<GuardPolicyState | undefined> {
    if (view.spec.protection?.guardRollouts !== true && !view.pods.some((pod) => isLabelled(view, pod, 'guarded')))
      return undefined;
    const read = () => readGuardPolicy(this.options.client, round.signal);
    return await attempt(round, 'look for the admission policy', () =>
      this.watches.read(this.recent.guard, [GUARD_BINDINGS], undefined, read),
    );
  }

  private async readBudgets(round: Round, view: ClusterView): Promise<Budgets | undefined> {
    const {
      spec: { source, protection },
      namespace,
      pods,
    } = view;
    const isWanted = source.kind === 'pods' && source.disruptionBudget;
    const list = async () =>
      (await this.options.client.list(DISRUPTION_BUDGETS, { namespace }, undefined, round.signal)).items;
    const read = () =>
      isWanted || protection !== undefined
        ? this.watches.read(this.recent.budgets, [{ type: DISRUPTION_BUDGETS, namespace }], isWanted, list)
        : this.recent.budgets.get(isWanted, SLOW_RECHECK_MS, list);
    const all = isWanted
      ? await attempt(round, 'manage the PodDisruptionBudget', read)
      : await read().catch(() => undefined);
    if (all === undefined) return undefined;
    const budgets = sortBudgets(round.object, all, pods);
    if (!isWanted || budgets.foreign.length > 0 || pods.length === 0) return budgets;
    const closed = closedBudget(view, source.pods.selector, 'a dry run');
    const tryClosing = () => tryBudget(this.options.client, round.object, closed, round.signal);
    const lifetimeMs = protection === undefined ? SLOW_RECHECK_MS : BUDGET_TRIAL_MS;
    // The dry run only asks whether an admission policy refuses the PodDisruptionBudget. Ignore any other error here, because the real
    // write of the budget will report that error.
    const refusal = await this.recent.closing.get(closed.spec, lifetimeMs, tryClosing).catch(() => undefined);
    return { ...budgets, refusal: refusal ?? this.budgetRefusal };
  }

  private probeEvictions(
    view: ClusterView,
    budgets: Budgets | undefined,
    mayChange: boolean | undefined,
    registration: Registration | undefined,
  ): EvictionWebhook | undefined {
    const state = this.evictions.update(view, registration?.isRegistered === true);
    if (!isObstructed(view.spec, budgets)) return undefined;
    const problem = mayChange === false ? 'the operator has no permission to change pods' : registration?.problem;
    return problem === undefined ? state : { kind: 'Unavailable', problem };
  }

  private readNetworkPolicies(round: Round, { namespace }: ClusterView) {
    const read = () => unlessMissing(listAll(this.options.client, NETWORK_POLICIES, namespace, round.signal));
    return attempt(round, 'read the NetworkPolicies', () =>
      this.watches.read(this.recent.policies, [{ type: NETWORK_POLICIES, namespace }], undefined, read),
    );
  }

  private async readZones(round: Round, { pods }: ClusterView): Promise<Zones> {
    const nodes = pods.map(({ spec }) => spec.nodeName);
    const read = () =>
      this.recent.zones.get(nodes, SLOW_RECHECK_MS, () => readZones(this.options.client, pods, round.signal));
    return (await attempt(round, 'read the nodes', read)) ?? new Map();
  }
}

export function isRestartInSight(observed: Observed): boolean {
  const { spec, pods, rolloutStates, wantedRepairs } = observed;
  const isAdopting =
    spec.protection?.restartPods === true &&
    (pods.some((pod) => findRestore(pod) === undefined) || needsProof(observed));
  const isRolling = [...rolloutStates.values()].includes('Outdated');
  return isAdopting || isRolling || wantedRepairs.size > 0 || openEviction(observed) !== undefined;
}

/**
 * Whether the status may have to advise a person to restart a pod, either to heal a timeline that needs manual action (`blocked`), or to
 * resolve a finding.
 */
function mayAdviseRestart(observed: Observed): boolean {
  const { status, owners, pods } = observed;
  if ((status.timelines?.blocked ?? 0) > 0) return true;
  const usesRestore = owners.size > 0 || pods.some((pod) => findRestore(pod) !== undefined);
  const mayAdvise = ({ reason }: StoredFinding) =>
    reason !== 'NoRestore' || pods.some((pod) => whyNotAdopted(observed, pod) !== undefined);
  return usesRestore && status.maintenance?.allowed === true && status.protection?.findings.some(mayAdvise) === true;
}
