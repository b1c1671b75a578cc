import type { ProtectionSettings } from '../../api/protection-spec.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { listIfPossible } from '../api-calls.ts';
import type { Evidence } from '../findings/evidence.ts';
import { pullSecretMissing, restoreRefused } from '../findings/next-pods.ts';
import { NODES, ZONE } from '../pods/nodes.ts';
import type { Pod } from '../pods/pod.ts';
import { injectionFor, NEON_USER, withInjection } from '../pods/restore-container.ts';
import { dryRun } from '../proofs/dry-run.ts';
import { findMissingPullSecret, neededPullSecrets } from '../proofs/image.ts';
import { planRehearsals, replacedBy } from '../proofs/rehearsals.ts';
import { hasLocalVolumes, REPLACEMENT_NOTE, USUAL_DELAY } from './local-volumes.ts';
import type { Finding } from '../findings/finding.ts';

/**
 * One adjustment of the SafekeeperCluster that `check` proposes: either extra settings that this installation needs, or, if no setting
 * would solve the problem, a finding.
 */
export interface Tailoring {
  readonly settings?: Partial<
    Pick<ProtectionSettings, 'runAsUser' | 'imagePullSecrets' | 'acceptedFindings' | 'replaceVolumesAfter'>
  >;
  /** A note that explains the settings to the user. */
  readonly note?: string;
  readonly finding?: Finding;
}

/**
 * Predicts what would keep a new pod with `restore` from starting, and which settings would help. It restarts no pod, and changes nothing
 * in Kubernetes.
 */
export async function tailor(client: KubeClient, evidence: Evidence, signal: AbortSignal): Promise<Tailoring[]> {
  return await Promise.all(
    [forPolicies, forRegistry, forNodes, forVolumes, forIds].map((step) => step(client, evidence, signal)),
  );
}

async function forPolicies(client: KubeClient, evidence: Evidence, signal: AbortSignal): Promise<Tailoring> {
  const { operator, owners, spec } = evidence;
  if (operator === undefined || spec.protection === undefined) return {};
  const tryWith = async (next: Pod, protection: ProtectionSettings) => {
    const injection = injectionFor({ ...evidence, spec: { ...spec, protection } }, next, operator.image);
    return await dryRun(
      client,
      injection.ok ? withInjection(next, injection.value) : next,
      signal,
      replacedBy(evidence, next),
    );
  };
  for (const { of, next, restore } of planRehearsals(evidence, owners)) {
    const first = restore === 'Webhook' ? await tryWith(next, spec.protection) : undefined;
    if (
      first?.kind !== 'PodRefused' ||
      (await dryRun(client, next, signal, replacedBy(evidence, next))).kind !== 'Admitted'
    )
      continue;
    const settings = { runAsUser: NEON_USER };
    if ((await tryWith(next, { ...spec.protection, ...settings })).kind !== 'Admitted')
      return { finding: restoreRefused(evidence, of, next, first.message) };
    const note = `An admission policy refuses containers that run as root, and the pods name no user for the restore container to run as. So the spec sets runAsUser to ${NEON_USER}, the user of Neon's image. Change runAsUser if your safekeepers run as another user.`;
    return { settings, note };
  }
  return {};
}

async function forRegistry(client: KubeClient, evidence: Evidence, signal: AbortSignal): Promise<Tailoring> {
  const { operator, pods, spec, namespace } = evidence;
  const [first] = pods;
  if (operator === undefined || first === undefined || spec.protection === undefined) return {};
  const pod = { ...first, metadata: { ...first.metadata, namespace } };
  if ((await findMissingPullSecret(client, operator, pod, undefined, signal)) === undefined) return {};
  const settings = { imagePullSecrets: (await neededPullSecrets(client, operator, signal)).map((name) => ({ name })) };
  const missing = await findMissingPullSecret(client, operator, pod, settings.imagePullSecrets, signal);
  const planned = { ...evidence, spec: { ...spec, protection: { ...spec.protection, ...settings } } };
  return missing === undefined
    ? {
        settings,
        note: "The safekeepers' pods get the operator's pull secret, because the restore container uses the operator's image.",
      }
    : { settings, finding: pullSecretMissing(planned, missing) };
}

/**
 * If Kubernetes has fewer than three nodes or zones, proposes to accept `MajorityOnOneNode` or `MajorityInOneZone`, because the finding
 * would appear no matter where the pods run.
 */
async function forNodes(client: KubeClient, _evidence: Evidence, signal: AbortSignal): Promise<Tailoring> {
  const nodes = (await listIfPossible(client, NODES, undefined, signal)) ?? [];
  const zones = new Set(nodes.flatMap(({ metadata }) => metadata.labels?.[ZONE] ?? []));
  const isFew = (count: number) => count > 0 && count < USUAL_MEMBER_COUNT;
  const acceptedFindings = [
    ...(isFew(nodes.length) ? (['MajorityOnOneNode'] as const) : []),
    ...(isFew(zones.size) ? (['MajorityInOneZone'] as const) : []),
  ];
  if (acceptedFindings.length === 0) return {};
  const note = `This Kubernetes cluster has fewer than three ${isFew(nodes.length) ? 'nodes' : 'zones'}, so losing one of them may break the quorum. The spec accepts that risk in acceptedFindings.`;
  return { settings: { acceptedFindings }, note };
}

async function forVolumes(client: KubeClient, evidence: Evidence, signal: AbortSignal): Promise<Tailoring> {
  // Propose `replaceVolumesAfter` only if there are local volumes and Kubernetes supports admission policies. `guardRollouts` stands in for
  // the second test, because `check` turns it on exactly if such policies are supported.
  const isUseful =
    evidence.spec.protection?.guardRollouts === true && (await hasLocalVolumes(client, evidence, signal));
  return isUseful ? { settings: USUAL_DELAY, note: REPLACEMENT_NOTE } : {};
}

async function forIds(_client: KubeClient, { identities }: Evidence): Promise<Tailoring> {
  const note =
    'A safekeeper has id 0. Replace that safekeeper before you turn on membership generations: computes that use generations ignore a safekeeper with that id.';
  return identities.some(({ id }) => id === 0) ? { note } : {};
}
