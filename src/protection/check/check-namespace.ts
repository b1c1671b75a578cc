import { API_VERSION, CLUSTER_RESOURCE } from '../../api/names.ts';
import { parseClusterSpec } from '../../api/parse.ts';
import { PROTECTED, type StoredFinding } from '../../api/protection.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { systemClock } from '../../base/clock.ts';
import { listIfPossible } from '../api-calls.ts';
import { runChecks } from '../findings/checks.ts';
import type { Evidence } from '../findings/evidence.ts';
import {
  type Finding,
  APPLY_MANIFESTS,
  finding,
  isAccepted,
  sortFindings,
  storeFindings,
} from '../findings/finding.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { findRestore } from '../pods/layout.ts';
import { namePods, type Pod } from '../pods/pod.ts';
import { readView } from '../pods/read-view.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { LEASES } from '../../kube/leadership/lease-record.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { readOwners } from '../pods/workloads.ts';
import {
  blockingOperator,
  blockingPeers,
  NETWORK_POLICIES,
  operatorIn,
  policyBeside,
} from '../proofs/network-policies.ts';
import { examine } from './examine.ts';
import { AUTO_RESCUE_NOTE, describePinned, describeUnnamed, proposePageservers } from './find-pageservers.ts';
import { groupSafekeepers, proposeSpec, selectorFor, TOKEN_TO_CREATE, walPortOf } from './find-safekeepers.ts';
import { type Installation, permissionsFor } from './installation.ts';
import { hasOtherVolumePolicy, notesOnVolumes, permissionsForVolumes } from './local-volumes.ts';
import { describePassed } from './passed.ts';
import { tailor } from './tailor.ts';
import { CLOSE_GAP, GAP, mayMissRestore, WAIT_PRICE } from '../../api/failure-policy.ts';
import { type Advice, describeAdvice } from '../../domain/advice.ts';

/** The result of `check` for a SafekeeperCluster, or for safekeepers that have no SafekeeperCluster yet. */
export interface Checked {
  readonly title: string;
  readonly findings: readonly StoredFinding[];
  /** What was checked and is in order. */
  readonly passed?: readonly string[];
  /** Remarks for the user that are not findings, because a lost disk would heal in spite of them. */
  readonly notes?: readonly string[];
  /** The manifests that a person has to apply. */
  readonly manifests: readonly object[];
  /** The cluster with its pods. Absent for a cluster that `check` only proposes. */
  readonly view?: ClusterView;
}

export interface CheckedNamespace {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly installation: Installation;
  readonly clusters: readonly SafekeeperCluster[];
  readonly pods: readonly Pod[];
  readonly signal: AbortSignal;
}

const NEEDS_MANIFESTS: ReadonlySet<string> = new Set(['PermissionMissing', 'WebhookUnavailable', 'GuardUnavailable']);
/**
 * `check` assumes that no operator runs if the operator's Lease has not been renewed for this long. The limit is far longer than a Lease
 * lasts, because the user's clock may differ from the operator's.
 */
const LEASE_AGE_MAX_MS = 120_000;

export async function checkNamespace(scope: CheckedNamespace): Promise<Checked[]> {
  const checked: Checked[] = [];
  for (const cluster of scope.clusters) checked.push(await checkCluster(scope, cluster));
  // Propose no further SafekeeperCluster if an existing one lists its safekeepers by URL. Those URLs may point to any pod of the namespace,
  // so it is unknown which pods still lack a SafekeeperCluster.
  if (checked.some(({ view }) => view?.spec.source.kind !== 'pods')) return checked;
  const covered = new Set(checked.flatMap(({ view }) => view?.pods.map(({ metadata }) => metadata.name) ?? []));
  const names = new Set(scope.clusters.map(({ metadata }) => metadata.name));
  for (const pods of groupSafekeepers(scope.pods)) {
    if (pods.some(({ metadata }) => covered.has(metadata.name))) continue;
    let name = 'neon';
    for (let number = 2; names.has(name); number++) name = `neon-${number}`;
    names.add(name);
    checked.push(await propose(scope, name, pods));
  }
  return checked;
}

async function checkCluster(scope: CheckedNamespace, cluster: SafekeeperCluster): Promise<Checked> {
  const { client, namespace, installation, signal } = scope;
  const title = `SafekeeperCluster ${namespace}/${cluster.metadata.name}`;
  const spec = parseClusterSpec(cluster);
  if (!spec.ok)
    return {
      title,
      manifests: [],
      findings: storeFindings(
        [{ reason: 'InvalidSpec', message: spec.error.message, advice: { text: 'Correct the spec' } }],
        cluster.metadata,
      ),
    };
  const view = await readView(client, cluster, spec.value, signal);
  const { source } = view.spec;
  const reported = (await isReported(scope, cluster)) ? cluster.status?.protection : undefined;
  const unreported = async () => {
    const seen = source.kind === 'pods' ? await examine(client, view, source.pods, signal) : undefined;
    const fix = { text: 'Install, start or upgrade the operator and its CRDs' };
    const found = seen === undefined ? [] : [...runChecks(seen.evidence), ...seen.unread];
    return [
      finding('NoOperator', 'No operator has written a status for the current spec of this SafekeeperCluster.', fix),
      ...sortFindings(found).filter((each) => !isAccepted(view.spec, each)),
    ];
  };
  const findings = reported?.findings ?? storeFindings(await unreported(), view);
  // Whether applying the manifests that `check` prints would fix the finding. The three reasons listed below have several causes, and the
  // manifests fix only some. So look whether the finding's advice says to apply them. A status from an earlier release has no other field
  // that would tell.
  const needsPermissions = ({ reason, fix }: StoredFinding) =>
    NEEDS_MANIFESTS.has(reason) ||
    (['Undetermined', 'ForeignBudget', 'BudgetRefused'].includes(reason) &&
      fix.includes(describeAdvice(APPLY_MANIFESTS, view)));
  const forVolumes = permissionsForVolumes(installation, namespace, view.spec.protection);
  const needsForVolumes =
    forVolumes.length > 0 && (findings.length > 0 || (await hasOtherVolumePolicy(client, installation, signal)));
  const { nextRestart, accepted = [] } = reported ?? {};
  return {
    title,
    view,
    findings,
    passed: reported === undefined ? [] : describePassed(view, [...findings, ...accepted]),
    notes: [
      ...(view.spec.pageservers === undefined
        ? [describeUnnamed(view.name, namespace, proposePageservers(scope.pods))]
        : [describePinned(view) ?? []].flat()),
      ...(mayMissRestore(view.spec.protection, cluster.status?.protection) ? [describeGap(view)] : []),
      ...(await notesOnVolumes(client, view, signal)),
      ...accepted.map(({ reason, message }) => `Accepted ${reason}: ${message}`),
      ...(nextRestart === undefined
        ? []
        : [`Pod ${nextRestart.pod} waits for its restart (${nextRestart.cause}): ${nextRestart.heldBy}.`]),
    ],
    manifests: [
      ...(findings.some(needsPermissions) ? permissionsFor(installation, namespace) : []),
      ...(needsForVolumes ? forVolumes : []),
      ...(findings.some(({ reason }) => reason === 'NetworkPolicyMissing')
        ? await networkPoliciesFor(scope, view)
        : []),
    ],
  };
}

/**
 * For each NetworkPolicy that keeps the operator or `restore` from reaching the safekeepers, a new NetworkPolicy that lets them through.
 */
async function networkPoliciesFor(
  { client, namespace, installation, signal }: CheckedNamespace,
  { name, spec, pods }: ClusterView,
) {
  if (spec.source.kind !== 'pods') return [];
  const { selector, port } = spec.source.pods;
  const policies = (await listIfPossible(client, NETWORK_POLICIES, namespace, signal)) ?? [];
  const operator = operatorIn(installation.account.namespace, installation.labels);
  const blocking = new Set([
    ...blockingOperator(policies, operator, pods, port),
    ...blockingPeers(policies, namespace, pods, port),
  ]);
  const ports = [...new Set([port, ...pods.map(walPortOf)])];
  return [...blocking].map((policy) => policyBeside(policy, { name, selector, ports }, operator.namespace));
}

async function isReported(
  { client, signal }: CheckedNamespace,
  { metadata, status }: SafekeeperCluster,
): Promise<boolean> {
  if (findCondition(status?.conditions, PROTECTED)?.observedGeneration !== metadata.generation) return false;
  if (status?.lease === undefined) return true;
  return await client.get(LEASES, status.lease, signal).then(
    ({ spec }) =>
      (spec?.holderIdentity ?? '') !== '' &&
      systemClock.wallTimeMs() - Date.parse(spec?.renewTime ?? '') < LEASE_AGE_MAX_MS,
    (error: unknown) => !isApiError(error, 'NotFound'),
  );
}

async function propose(scope: CheckedNamespace, name: string, pods: readonly Pod[]): Promise<Checked> {
  const { client, namespace, installation, signal } = scope;
  const title = `Safekeepers in namespace ${namespace}: ${namePods(pods)}`;
  const noCluster = (advice: Advice): Finding => ({
    reason: 'NoCluster',
    message:
      'These safekeepers have no SafekeeperCluster yet. Until they do, nothing heals a lost disk, so commits can be lost.',
    advice,
  });
  const owners = await readOwners(client, namespace, pods, signal).catch(() => undefined);
  const [selector, [first]] = [selectorFor(pods, scope.pods, owners), pods];
  const usual =
    selector === undefined || first === undefined
      ? undefined
      : proposeSpec(first, selector, installation.guard !== 'Unsupported');
  const parsed = parseClusterSpec({ spec: usual });
  if (!parsed.ok || parsed.value.source.kind !== 'pods') {
    const text =
      parsed.ok || usual === undefined
        ? "Give the safekeepers' pods a label that no other pod has"
        : `Write a SafekeeperCluster by hand: ${parsed.error.message}`;
    return { title, manifests: [], findings: storeFindings([noCluster({ text })], { name, namespace }) };
  }
  const view = { name, namespace, spec: parsed.value, status: {}, identities: [], pods };
  const { evidence, unread } = await examine(client, view, parsed.value.source.pods, signal);
  const { image, account, pullSecrets = [], guard } = installation;
  const operator = image === undefined ? undefined : { image, namespace: account.namespace, pullSecrets };
  const tailorings = await tailor(client, { ...evidence, operator }, signal);
  const protection = tailorings.reduce((all, { settings }) => ({ ...all, ...settings }), { ...usual?.protection });
  // `check` is about to propose a SafekeeperCluster. Do not show findings that will disappear once the user applies that proposal.
  const isMended = ({ reason }: Finding) =>
    reason === 'NoRestore' ||
    (reason === 'ForeignBudget' && installation.lacksWebhook !== true) ||
    protection.acceptedFindings?.some((each) => each === reason) === true;
  const found = runChecks({ ...evidence, guard: guard === 'Unsupported' ? guard : undefined });
  const findings = [
    ...found.filter((each) => !isMended(each)),
    ...tailorings.flatMap((each) => each.finding ?? []),
    ...unread,
  ];
  if (usual?.auth?.tokenSecretRef === TOKEN_TO_CREATE) {
    const fix: Advice = {
      text: 'Run',
      action: { kind: 'CreateToken', secret: TOKEN_TO_CREATE.name },
      rest: ' with a token of the scope safekeeperdata',
    };
    findings.push(
      finding(
        'Undetermined',
        'Cannot determine which Secret has the token that the operator needs for the safekeepers.',
        fix,
      ),
    );
  }
  const policies = await networkPoliciesFor(scope, view);
  const deletions =
    'replaceVolumesAfter' in protection
      ? ` The output also allows the operator to delete PersistentVolumeClaims in namespace ${namespace}.`
      : '';
  const apply: Advice = {
    text: `${image === undefined ? 'Install the operator, then pipe' : 'Pipe'} this command's output into`,
    action: { kind: 'ApplyInput' },
    rest: '',
    note: `The operator then restarts the pods, one at a time.${deletions}`,
  };
  const pageservers = proposePageservers(scope.pods);
  const cluster = {
    apiVersion: API_VERSION,
    kind: CLUSTER_RESOURCE.kind,
    metadata: { name, namespace },
    spec: { ...usual, pageservers, protection },
  };
  return {
    title,
    findings: storeFindings([noCluster(apply), ...sortFindings(findings)], view),
    passed: describePassed(evidence, [noCluster(apply), ...found]),
    notes: [
      ...(pods.every((pod) => findRestore(pod) !== undefined) ? [] : [describeWait(view)]),
      ...tailorings.flatMap(({ note }) => note ?? []),
      ...describeForeignBudget(evidence, installation),
      pageservers === undefined ? describeUnnamed(name, namespace, undefined) : AUTO_RESCUE_NOTE,
      ...policies.map(
        ({ metadata }) =>
          `NetworkPolicy ${metadata.name} lets the operator and the restore container reach the safekeepers.`,
      ),
    ],
    manifests: [
      ...permissionsFor(installation, namespace),
      ...permissionsForVolumes(installation, namespace, protection),
      ...policies,
      cluster,
    ],
  };
}

function describeGap({ name, namespace }: ClusterView): string {
  return `${GAP} ${describeAdvice([CLOSE_GAP, WAIT_PRICE], { namespace, cluster: name })}`;
}

function describeWait({ namespace }: Pick<ClusterView, 'namespace'>): string {
  return `With failurePolicy Fail, no safekeeper starts without the restore container. ${describeAdvice(WAIT_PRICE, { namespace })}`;
}

function describeForeignBudget({ budgets }: Evidence, { lacksWebhook }: Installation): string[] {
  const [first] = lacksWebhook === true ? [] : (budgets?.foreign ?? []);
  const note = `PodDisruptionBudget ${first?.metadata.name} stays in place. Each eviction must pass both that budget and the operator's webhook. While the operator is down, only the budget limits evictions.`;
  return first === undefined ? [] : [note];
}
