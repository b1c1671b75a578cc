import { podMarks } from '../../api/protection.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { ObjectName } from '../../kube/object.ts';
import { type ClusterView, isLabelled, isUnreadySpare, isVerified, wasVerified } from '../pods/cluster-view.ts';
import { readsRoster } from '../pods/layout.ts';
import { type Pod, PODS, restartsOf } from '../pods/pod.ts';
import { rosterFor } from '../pods/roster.ts';
import type { Workload } from '../pods/workloads.ts';
import { needsGuard, type RolloutState } from './rollout-state.ts';

/** Labels and annotations for a merge patch, in which null removes a key. */
export type Marks = Readonly<Record<'labels' | 'annotations', Readonly<Record<string, string | null>>>>;

/**
 * The labels and annotations that a pod should have. A pod gets the label `verified` once its safekeeper has all its replicas. It loses the
 * label in two cases:
 * - The safekeeper's process ends.
 * - The pod is not ready, and no timeline depends on its safekeeper.
 *
 * If a replica goes bad, the label stays. The operator then blocks evictions by changing the PodDisruptionBudget.
 */
export function marksFor(
  view: ClusterView,
  pod: Pod,
  rolloutState: RolloutState | undefined,
  workload?: Workload,
): Marks {
  const { source } = view.spec;
  if (source.kind !== 'pods') return { labels: {}, annotations: {} };
  const isGuarded = needsGuard(view, pod, rolloutState);
  const wasSeenWhole = wasVerified(view, pod) || (isVerified(view, pod) && (source.disruptionBudget || isGuarded));
  const isProven = wasSeenWhole && !isUnreadySpare(view, pod);
  const isOurs = isProven || isLabelled(view, pod, 'verified');
  return {
    labels: {
      ...(isOurs ? { [podMarks.verified]: isProven ? view.name : null } : {}),
      [podMarks.guarded]: isGuarded ? view.name : null,
    },
    annotations: {
      ...(isOurs ? { [podMarks.verifiedAfter]: isProven && restartsOf(pod) > 0 ? `${restartsOf(pod)}` : null } : {}),
      ...(readsRoster(pod) ? { [podMarks.roster]: JSON.stringify(rosterFor(view, source.pods, pod, workload)) } : {}),
    },
  };
}

/**
 * Patches the pod's labels and annotations. The patch contains the pod's UID, so that it fails if a new pod of the same name has replaced
 * this pod.
 */
export async function mark(
  client: Pick<KubeClient, 'mergePatch'>,
  pod: Pod,
  marks: Marks,
  signal: AbortSignal,
): Promise<void> {
  const { metadata } = pod;
  const has = (part: keyof Marks) =>
    Object.entries(marks[part]).every(([key, value]) => (metadata[part]?.[key] ?? null) === value);
  if (has('labels') && has('annotations')) return;
  try {
    await client.mergePatch(PODS, metadata, { metadata: { uid: metadata.uid, ...marks } }, signal);
  } catch (error) {
    const isNextPod = isApiError(error, 'Invalid') && error.message.includes('metadata.uid');
    if (isNextPod || isApiError(error, 'NotFound') || isApiError(error, 'Conflict')) return;
    throw error;
  }
}

/**
 * Removes a cluster's labels from all pods except those in `kept`. The roster annotation stays, because the pods' `restore` containers
 * still read it.
 */
export async function releasePods(
  client: Pick<KubeClient, 'list' | 'mergePatch'>,
  { namespace, name }: Required<ObjectName>,
  kept: readonly Pod[],
  signal: AbortSignal,
): Promise<void> {
  for (const label of [podMarks.guarded, podMarks.verified]) {
    const { items } = await client.list(PODS, { namespace, labelSelector: `${label}=${name}` }, undefined, signal);
    for (const pod of items) {
      if (kept.every(({ metadata }) => metadata.uid !== pod.metadata.uid))
        await mark(client, pod, { labels: { [label]: null }, annotations: {} }, signal);
    }
  }
}
