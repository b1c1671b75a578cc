import { podMarks } from '../../api/protection.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { ObjectName } from '../../kube/object.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { readsRoster } from '../pods/layout.ts';
import { type Pod, PODS } from '../pods/pod.ts';
import { rosterFor } from '../pods/roster.ts';
import { needsGuard } from './rollout-plan.ts';
import type { RolloutState } from './workloads.ts';

/** Null removes one. */
type Marks = Readonly<Record<'labels' | 'annotations', Readonly<Record<string, string | null>>>>;

/** The labels and annotations that a pod should have. A pod stays verified: trouble closes the budget instead. */
export function marksFor(
  view: ClusterView,
  pod: Pod,
  isVerified: boolean,
  rolloutState: RolloutState | undefined,
): Marks {
  const { source } = view.spec;
  if (source.kind !== 'pods') return { labels: {}, annotations: {} };
  const isGuarded = needsGuard(view, pod, rolloutState);
  return {
    labels: {
      ...(isVerified && (source.disruptionBudget || isGuarded) ? { [podMarks.verified]: view.name } : {}),
      [podMarks.guarded]: isGuarded ? view.name : null,
    },
    annotations: readsRoster(pod) ? { [podMarks.roster]: JSON.stringify(rosterFor(view, source.pods, pod)) } : {},
  };
}

/** Returns the pod as it is afterwards. Its successor of the same name is never changed. */
export async function mark(
  client: Pick<KubeClient, 'mergePatch'>,
  pod: Pod,
  marks: Marks,
  signal: AbortSignal,
): Promise<Pod> {
  const { metadata } = pod;
  const has = (part: keyof Marks) =>
    Object.entries(marks[part]).every(([key, value]) => (metadata[part]?.[key] ?? null) === value);
  if (has('labels') && has('annotations')) return pod;
  try {
    return await client.mergePatch(PODS, metadata, { metadata: { uid: metadata.uid, ...marks } }, signal);
  } catch (error) {
    const isSuccessor = isApiError(error, 'Invalid') && error.message.includes('metadata.uid');
    if (isSuccessor || isApiError(error, 'NotFound') || isApiError(error, 'Conflict')) return pod;
    throw error;
  }
}

/** Removes a cluster's labels from all pods but `kept`. The roster stays, because their `restore` container does. */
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
