import type { PodDiscovery } from '../../api/discovery.ts';
import type { LabelSelector } from '../../api/pod-selection.ts';
import { podMarks } from '../../api/protection.ts';
import { INHERITED_PREFIX } from '../../api/roster.ts';
import type { Evidence } from '../findings/evidence.ts';
import { idOf, isReplaced, isWithheldFrom } from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { findRestore, type Layout } from '../pods/layout.ts';
import { type Container, hasTemplate, type Pod, workloadOf } from '../pods/pod.ts';
import { injectionFor } from '../pods/restore-container.ts';
import { standingRosterFor } from '../pods/roster.ts';
import { nextPodOf } from '../pods/next-pod.ts';
import { dryRunName } from '../proofs/dry-run.ts';
import { BY_POLICY } from '../webhook/admit.ts';
import { addTo, Computed, equals, HAS_RESTORE, hasLabels, literal, some } from '../webhook/cel.ts';

// Builds the CEL expressions of the MutatingAdmissionPolicy, one for each safekeeper. When a safekeeper's pod is replaced, the expression
// adds `restore` to the new pod, as the webhook would. The API server evaluates the expressions itself, so they work while no operator
// runs.

/**
 * For each safekeeper id, the CEL expression with which the admission policy adds `restore` to that safekeeper's new pod. The value `Keep`
 * means "leave the stored expression as it is". It is used, for example, while the safekeeper has no pod during a shutdown.
 */
export type StandingInjections = ReadonlyMap<number, string>;

export const KEEP = 'Keep';

export function planStandingInjections(evidence: Evidence): StandingInjections {
  const { spec, identities, pods, operator, withheld } = evidence;
  const { source } = spec;
  if (source.kind !== 'pods' || spec.protection?.injectRestore !== true) return new Map();
  const wanted = identities.filter(({ id }) => !isReplaced(evidence, id) && !isWithheldFrom(withheld, id));
  return new Map(
    wanted.flatMap(({ id }) => {
      const pod = pods.find((each) => idOf(evidence, each) === id);
      // If the pod's workload could not be read, keep the CEL expression that the admission policy already has. An expression built from
      // the running pod might not fit that pod's replacement, because the workload's template may have changed.
      const isUnread = pod !== undefined && hasTemplate(pod) && !evidence.owners.has(pod);
      const expression =
        pod === undefined || operator === undefined || isUnread
          ? KEEP
          : expressionFor(evidence, source.pods, pod, operator.image);
      return expression === undefined ? [] : [[id, expression] as const];
    }),
  );
}

function expressionFor(evidence: Evidence, discovery: PodDiscovery, pod: Pod, image: string): string | undefined {
  const workload = evidence.owners.get(pod)?.workload;
  const next = nextPodOf(pod, workload);
  const [layout, injection] = [layoutOf(next, evidence.identities), injectionFor(evidence, next, image)];
  if (!layout.ok || !injection.ok || findRestore(next) !== undefined) return undefined;
  const { container, volume, imagePullSecrets } = injection.value;
  const conditions = [
    `request.namespace == ${literal(evidence.namespace)}`,
    ...hasLabels(discovery.selector as LabelSelector),
    isNextPodOf(pod),
    `!${HAS_RESTORE}`,
    ...isLaidOutAs(next, layout.value, container),
  ];
  const roster = JSON.stringify(standingRosterFor(evidence, discovery, pod, workload));
  const append = (list: string, items: readonly object[]) =>
    items.length === 0
      ? []
      : addTo(
          `spec.${list}`,
          '[]',
          items.map((item) => ['-', item]),
        );
  const patches = [
    addTo('metadata.annotations', '{}', [
      [podMarks.roster, roster],
      [podMarks.injectedBy, BY_POLICY],
    ]),
    append('initContainers', [withoutSecrets(container, layout.value.container)]),
    append('volumes', [volume]),
    append('imagePullSecrets', imagePullSecrets),
  ];
  return `${conditions.join(' &&\n')} ?\n${patches.flat().join(' +\n')} : []`;
}

/**
 * A CEL condition that matches the pod which will replace `pod`. Normally the condition compares the pod's name. A Deployment's pod has no
 * name yet during admission, so there the condition compares the name of the pod's ReplicaSet.
 */
function isNextPodOf(pod: Pod): string {
  const { kind, name } = workloadOf(pod) ?? {};
  if (kind !== 'Deployment') {
    const names = [pod.metadata.name, dryRunName(pod.metadata.name)];
    return `has(object.metadata.name) && object.metadata.name in ${JSON.stringify(names)}`;
  }
  const replicaSet = `${literal(`${name}-`)} + object.metadata.labels["pod-template-hash"]`;
  const isOwner = [
    `o.kind == "ReplicaSet"`,
    `"pod-template-hash" in object.metadata.labels`,
    `o.name == ${replicaSet}`,
  ];
  return some('object.metadata.ownerReferences', 'o', ...isOwner);
}

/**
 * CEL conditions that hold if the new pod has the same command, data directory, volume and user as the current pod. The operator builds
 * `restore` for the current pod, but the pod template may change while no operator runs. Without these conditions, `restore` could then
 * refill the wrong directory, or run as the wrong user.
 */
function isLaidOutAs({ spec }: Pod, { container: main, dataDirectory, volume }: Layout, restore: Container): string[] {
  const isOfDirectory = (value = '') =>
    value.startsWith('/') && (value.includes(dataDirectory) || dataDirectory.includes(value));
  const isCopied = (name: string) =>
    restore.env?.some((each) => each.name === name || each.name === INHERITED_PREFIX + name) === true;
  const variables = (main.env ?? []).flatMap(({ name, value }) => {
    const isNamed = `e.name == ${literal(name)}`;
    if (isOfDirectory(value)) return some('c.env', 'e', isNamed, equals('e.value', value));
    return isCopied(name) ? some('c.env', 'e', isNamed, `has(e.value) == ${value !== undefined}`) : [];
  });
  const mounts = (main.volumeMounts ?? [])
    .filter(({ name }) => restore.volumeMounts?.some((each) => each.name === name) === true)
    .map((mount) =>
      some(
        'c.volumeMounts',
        'm',
        ...(['name', 'mountPath', 'subPath', 'subPathExpr'] as const).map((key) => equals(`m.${key}`, mount[key])),
      ),
    );
  const fields = (['name', 'command', 'args', 'securityContext'] as const).map((key) => equals(`c.${key}`, main[key]));
  const claim = volume?.persistentVolumeClaim?.claimName;
  const hasClaim = ['has(v.persistentVolumeClaim)', equals('v.persistentVolumeClaim.claimName', claim)];
  return [
    some('object.spec.containers', 'c', ...fields, ...variables, ...mounts),
    equals('object.spec.securityContext', spec.securityContext),
    some('object.spec.volumes', 'v', equals('v.name', volume?.name), ...(claim === undefined ? [] : hasClaim)),
  ];
}

/**
 * Keeps the values of the safekeeper's environment variables out of the admission policy. The policy copies them from the new pod instead.
 * The values may be secret keys, and some people may be allowed to read the policy but not the pod.
 */
function withoutSecrets(restore: Container, main: Container): object {
  const own = `object.spec.containers.filter(c, c.name == ${literal(main.name)})[0]`;
  const env = restore.env?.map((variable) => {
    const original = main.env?.findLast(({ name }) => [name, INHERITED_PREFIX + name].includes(variable.name));
    if (original?.value === undefined || original.value !== variable.value) return variable;
    return { ...variable, value: new Computed(`${own}.env.filter(e, e.name == ${literal(original.name)})[0].value`) };
  });
  return { ...restore, env };
}
