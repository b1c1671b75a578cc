import { posix } from 'node:path';
import type { SafekeeperClusterSpec } from '../../api/cluster-spec.ts';
import { matchesSelector, type PodSelector } from '../../api/pod-selection.ts';
import { findSafekeeper, flagValue, hasFlag, mountOf, showsCommand, valuesOf } from '../pods/layout.ts';
import { type Container, type Pod, workloadOf } from '../pods/pod.ts';
import type { Owners } from '../pods/workloads.ts';

const DEFAULT_PORT = 7676;
const DEFAULT_WAL_PORT = 5454;
/**
 * Matches labels that are unfit for a selector: they change with a rollout or an upgrade, or another program adds them to the running pod.
 */
const VOLATILE =
  /hash|revision|version|chart|checksum|generation|pod-index|run-id|^(velero\.io|safekeeper\.dev|topology\.kubernetes\.io)\//;
/** The Secret that a person has to create if the safekeepers require a token, and their pods mount none. */
export const TOKEN_TO_CREATE = { name: 'safekeeper-operator-token', key: 'token' };

function isSafekeeper(container: Container): boolean {
  const hasPort = container.ports?.some(({ containerPort }) => containerPort === DEFAULT_PORT) === true;
  return showsCommand(container) || hasPort || /(^|-)safekeeper(-?\d+)?$/.test(container.name);
}

/** Groups the safekeeper pods of one namespace by Neon installation. Pods that use the same storage broker belong to one installation. */
export function groupSafekeepers(pods: readonly Pod[]): Pod[][] {
  const groups = new Map<string | undefined, Pod[]>();
  for (const pod of pods) {
    const container = findSafekeeper(pod);
    if (container === undefined || !isSafekeeper(container) || workloadOf(pod)?.kind === 'Job.batch/v1') continue;
    const broker = flagValue(container, '--broker-endpoint');
    groups.set(broker, [...(groups.get(broker) ?? []), pod]);
  }
  return [...groups.values()];
}

/**
 * Builds a label selector that matches `pods` and their future replacements, but no other pod in `all`. Returns undefined if that is
 * impossible. It first tries the labels by which the pods' StatefulSet or Deployment selects them, because those labels cannot change. Then
 * it also tries the labels of the pod template, which replacement pods will have too.
 */
export function selectorFor(
  pods: readonly Pod[],
  all: readonly Pod[],
  owners: Owners = new Map(),
): PodSelector | undefined {
  const inSelector = (pod: Pod, key: string) => {
    const { matchLabels = {}, matchExpressions = [] } = owners.get(pod)?.workload.spec.selector ?? {};
    return key in matchLabels || matchExpressions.some((each) => each.key === key && each.operator === 'In');
  };
  const isLasting = (pod: Pod, key: string) => {
    const template = owners.get(pod)?.workload.spec.template;
    return (
      inSelector(pod, key) ||
      (!VOLATILE.test(key) && (template === undefined || key in (template.metadata?.labels ?? {})))
    );
  };
  return selectorBy(pods, all, inSelector) ?? selectorBy(pods, all, isLasting);
}

function selectorBy(
  pods: readonly Pod[],
  all: readonly Pod[],
  isUsable: (pod: Pod, key: string) => boolean,
): PodSelector | undefined {
  const shared = Object.keys(pods[0]?.metadata.labels ?? {})
    .filter((key) => pods.every((pod) => isUsable(pod, key) && pod.metadata.labels?.[key] !== undefined))
    .map((key) => ({ key, values: [...new Set(pods.map(({ metadata }) => metadata.labels?.[key] ?? ''))] }));
  const equal = shared.filter(({ values }) => values.length === 1);
  const common =
    equal.length === 0
      ? undefined
      : { matchLabels: Object.fromEntries(equal.map(({ key, values }) => [key, values.join()])) };
  const narrower = shared.map(
    ({ key, values }): PodSelector => ({ ...common, matchExpressions: [{ key, operator: 'In', values }] }),
  );
  return [common, ...narrower].find((selector) =>
    all.every((pod) => matchesSelector(selector, pod.metadata.labels ?? {}) === pods.includes(pod)),
  );
}

/** The SafekeeperCluster spec that `check` proposes, with protection turned on. The port and the credentials are taken from `pod`. */
export function proposeSpec(pod: Pod, selector: PodSelector, guardRollouts: boolean): SafekeeperClusterSpec {
  const container = findSafekeeper(pod) ?? { name: '' };
  const isHttpHidden =
    !hasFlag(container, '--listen-http') || /^(127\.|localhost)/.test(flagValue(container, '--listen-http') ?? '');
  const scheme = isHttpHidden && hasFlag(container, '--listen-https') ? 'https' : 'http';
  const listened = /:(\d+)$/.exec(
    flagValue(container, `--listen-${scheme}`) ?? valuesOf(container, `--listen-${scheme}`).join(),
  )?.[1];
  const port = Number(listened ?? container.ports?.find(({ name }) => name === scheme)?.containerPort ?? DEFAULT_PORT);
  const needsToken = hasFlag(container, '--http-auth-public-key-path');
  const tokenSecretRef = secretOf(pod, container, '--auth-token-path') ?? (needsToken ? TOKEN_TO_CREATE : undefined);
  const caSecretRef = scheme === 'https' ? secretOf(pod, container, '--ssl-ca-file') : undefined;
  const { subdomain } = pod.spec;
  const secure = {
    scheme: 'HTTPS' as const,
    host: subdomain === undefined ? undefined : `{pod}.${subdomain}.{namespace}.svc`,
  };
  return {
    discovery: { pods: { selector, port, ...(scheme === 'https' ? secure : {}) } },
    auth: tokenSecretRef === undefined ? undefined : { tokenSecretRef },
    tls: caSecretRef === undefined ? undefined : { caSecretRef },
    protection: { injectRestore: true, restartPods: true, failurePolicy: 'Fail', guardRollouts },
  };
}

/** The port on which computes and the restore container stream WAL. */
export function walPortOf(pod: Pod): number {
  const container = findSafekeeper(pod) ?? { name: '' };
  const listened = flagValue(container, '-l|--listen-pg') ?? valuesOf(container, '-l|--listen-pg').join();
  return Number(/:(\d+)$/.exec(listened)?.[1] ?? DEFAULT_WAL_PORT);
}

/** If the safekeeper's `flag` names a file that is mounted from a Secret, returns that Secret's name and key. */
function secretOf({ spec }: Pod, container: Container, flag: string) {
  const path = flagValue(container, flag) ?? '';
  const mount = mountOf(container, path);
  const secret = spec.volumes?.find(({ name }) => name === mount?.name)?.secret;
  if (mount === undefined || secret?.secretName === undefined) return undefined;
  const file = posix.join(mount.subPath ?? '', posix.relative(mount.mountPath, path));
  return { name: secret.secretName, key: secret.items?.find((item) => item.path === file)?.key ?? file };
}
