import { podMarks } from '../../api/protection.ts';
import { type LabelSelector, matchesSelector } from '../../api/pod-selection.ts';
import { type ClusterView, idOf, isWithheldFrom } from '../pods/cluster-view.ts';
import { withoutSpentDecisions } from '../pods/identities.ts';
import { findRestore, readsRoster } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import { injectionFor, injectionPatch, withoutInjection } from '../pods/restore-container.ts';
import { objectKey } from '../../kube/object.ts';
import { rosterFor } from '../pods/roster.ts';
import type { ScannedClusters } from '../scanned-cluster.ts';
import { disksFor, steeringPatch } from '../pods/steering.ts';

export interface PodMutation {
  /** JSON Patch. */
  readonly patch: readonly object[];
  readonly warning?: string;
  /** If set, the webhook refuses the pod with this message. That happens only in a dry run that tests whether the webhook is called. */
  readonly refusal?: string;
}

/**
 * What the operator asks its own webhook to do with a dry run. `Inject`: add `restore`, even if real pods currently get none. `Skip`: do
 * not add `restore`. `Echo`: refuse the request, which proves that the webhook was called.
 */
export type DryRunOrder = 'Inject' | 'Skip' | 'Echo';

export const ECHO = 'safekeeper-operator has received this dry run';

/**
 * The value of the annotation `podMarks.injectedBy` on a pod that got `restore` from the MutatingAdmissionPolicy. If the webhook is then
 * called for the pod, it overwrites this value.
 */
export const BY_POLICY = 'Policy';

export const UNCHANGED: PodMutation = { patch: [] };

/**
 * Returns the view with the timelines' newest WAL positions, taken from the operator's memory. The webhook passes these positions to
 * `restore` in a new pod. The positions in the stored status may be too old, because the operator updates them only after it has noticed
 * that the old pod is gone.
 */
export function withNewestFacts(view: ClusterView, scanned: ScannedClusters | undefined): ClusterView {
  const { protection } = view.status;
  const cluster = scanned?.(objectKey(view));
  const timelines = cluster?.timelines(undefined);
  if (protection === undefined || cluster === undefined || timelines === undefined) return view;
  return {
    ...view,
    identities: withoutSpentDecisions(view.identities, cluster.isInForce),
    status: { ...view.status, protection: { ...protection, timelines } },
  };
}

/** Returns the webhook's changes to a pod that is being created. This function may refuse a dry run, but never a real pod. */
export function admit(view: ClusterView, pod: Pod, image: string, isDryRun = false, nowMs = Date.now()): PodMutation {
  const { [podMarks.roster]: _roster, ...given } = pod.metadata.annotations ?? {};
  if (given[podMarks.injectedBy] !== BY_POLICY || !isSelected(view, pod))
    return inject(view, pod, image, isDryRun, nowMs);
  // Our MutatingAdmissionPolicy has already added `restore` to this pod, but the webhook can tell `restore` more about the cluster, such as
  // its timelines. So remove what the policy has added, and handle the pod as if there were no policy.
  const annotations = { ...given, [podMarks.injectedBy]: 'Webhook' };
  const spec = withoutInjection(pod.spec);
  const undoing = [
    { op: 'add', path: '/metadata/annotations', value: annotations },
    { op: 'add', path: '/spec/initContainers', value: spec.initContainers },
    { op: 'add', path: '/spec/volumes', value: spec.volumes },
  ];
  const mutation = inject(view, { ...pod, metadata: { ...pod.metadata, annotations }, spec }, image, isDryRun, nowMs);
  return { ...mutation, patch: [...undoing, ...mutation.patch] };
}

function isSelected({ spec: { source } }: ClusterView, { metadata }: Pod): boolean {
  return source.kind === 'pods' && matchesSelector(source.pods.selector, metadata.labels ?? {});
}

// oxlint-disable-next-line complexity
function inject(view: ClusterView, pod: Pod, image: string, isDryRun: boolean, nowMs: number): PodMutation {
  const { source, protection } = view.spec;
  const { labels = {}, annotations } = pod.metadata;
  if (source.kind !== 'pods' || protection?.injectRestore !== true || !isSelected(view, pod)) return UNCHANGED;
  const order = isDryRun ? annotations?.[podMarks.dryRun] : undefined;
  if (order === 'Skip') return UNCHANGED;
  if (order === 'Echo') return { patch: [], refusal: ECHO };
  const newDisks = isDryRun ? [] : disksFor(view, pod, nowMs);
  const steering = steeringPatch(pod, newDisks, source.pods.selector as LabelSelector);
  const value = { ...annotations, [podMarks.roster]: JSON.stringify(rosterFor(view, source.pods, pod)) };
  const marks = [
    { op: 'add', path: '/metadata/annotations', value },
    // Remove the label `verified`, which says that the pod's safekeeper was seen with all its replicas. A new pod can have that label only
    // because it was created from a copy of another pod.
    ...(podMarks.verified in labels
      ? [{ op: 'remove', path: `/metadata/labels/${podMarks.verified.replace('/', '~1')}` }]
      : []),
    ...steering,
  ];
  if (findRestore(pod) !== undefined) return readsRoster(pod) ? { patch: marks } : { patch: steering };
  // Never leave `restore` out of a pod with a new volume. A safekeeper that starts on an empty disk without `restore` is more dangerous
  // than a safekeeper that does not start.
  const withheld = order === 'Inject' || newDisks.length > 0 ? undefined : view.status.protection?.withheld;
  if (withheld !== undefined && isWithheldFrom(withheld, idOf(view, pod)))
    return {
      patch: [],
      warning: `The pod gets no restore container, because that container would keep it from starting (${withheld.reason}).`,
    };
  const injection = injectionFor(view, pod, image);
  if (!injection.ok) return { patch: [], warning: `The pod gets no restore container: ${injection.error.message}.` };
  return { patch: [...marks, ...injectionPatch(pod.spec, injection.value)] };
}
