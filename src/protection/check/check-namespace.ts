import { API_VERSION, CLUSTER_RESOURCE } from '../../api/names.ts';
import { parseClusterSpec } from '../../api/parse.ts';
import { type Finding, PROTECTED } from '../../api/protection.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { systemClock } from '../../base/clock.ts';
import { finding, guardUnavailable, sortFindings } from '../findings/finding.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { namePods, type Pod } from '../pods/pod.ts';
import { readView } from '../pods/read-view.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { LEASES } from '../../kube/leadership/lease-record.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { examine } from './examine.ts';
import { groupSafekeepers, proposeSpec, selectorFor, TOKEN_TO_CREATE } from './find-safekeepers.ts';
import { type Installation, permissionsFor } from './installation.ts';

/** The result for a SafekeeperCluster, or for safekeepers that have none. */
export interface Checked {
  readonly title: string;
  readonly findings: readonly Finding[];
  /** What has to be applied. */
  readonly manifests: readonly object[];
  /** Only of an existing cluster. */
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
/** Far longer than a lease lasts, because clocks differ. */
const LEASE_AGE_MAX_MS = 120_000;

export async function checkNamespace(scope: CheckedNamespace): Promise<Checked[]> {
  const checked: Checked[] = [];
  for (const cluster of scope.clusters) checked.push(await checkCluster(scope, cluster));
  // Listed safekeepers may be any of the pods.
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
      findings: [{ reason: 'InvalidSpec', message: spec.error.message, fix: 'Correct the spec.' }],
    };
  const view = await readView(client, cluster, spec.value, signal);
  const reported = (await isReported(scope, cluster)) ? cluster.status?.protection?.findings : undefined;
  const findings = reported ?? [
    {
      reason: 'NoOperator',
      message: 'No operator reports on this spec.',
      fix: 'Install, start or upgrade the operator and its CRDs.',
    },
    ...sortFindings(await examine(client, view, signal)),
  ];
  const needsManifests = findings.some(({ reason }) => NEEDS_MANIFESTS.has(reason));
  return { title, view, findings, manifests: needsManifests ? permissionsFor(installation, namespace) : [] };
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

async function propose(
  { client, namespace, installation, pods: all, signal }: CheckedNamespace,
  name: string,
  pods: readonly Pod[],
): Promise<Checked> {
  const title = `Safekeepers in namespace ${namespace}: ${namePods(pods)}`;
  const noCluster = (fix: string) => ({ reason: 'NoCluster', message: 'No SafekeeperCluster protects them.', fix });
  const [selector, [first]] = [selectorFor(pods, all), pods];
  const spec =
    selector === undefined || first === undefined
      ? undefined
      : proposeSpec(first, selector, installation.guard !== 'Unsupported');
  const parsed = parseClusterSpec({ spec });
  if (!parsed.ok) {
    const fix = spec === undefined ? 'Give them a label that no other pod has.' : `Write one: ${parsed.error.message}`;
    return { title, manifests: [], findings: [noCluster(fix)] };
  }
  const findings = await examine(
    client,
    { name, namespace, spec: { ...parsed.value, protection: undefined }, status: {}, identities: [], pods },
    signal,
  );
  if (installation.guard === 'Unsupported') findings.push(guardUnavailable('Unsupported'));
  if (spec?.auth?.tokenSecretRef === TOKEN_TO_CREATE) {
    const fix = `Run \`kubectl create secret generic ${TOKEN_TO_CREATE.name} -n ${namespace} --from-file=token\` with a token of the scope safekeeperdata.`;
    findings.push(finding('Undetermined', 'Cannot determine which Secret has a token for the operator.', fix));
  }
  const apply = `${installation.image === undefined ? 'Install the operator, then pipe' : 'Pipe'} this command's output into \`kubectl apply -f -\`.`;
  const cluster = { apiVersion: API_VERSION, kind: CLUSTER_RESOURCE.kind, metadata: { name, namespace }, spec };
  return {
    title,
    findings: [noCluster(apply), ...sortFindings(findings)],
    manifests: [...permissionsFor(installation, namespace), cluster],
  };
}
