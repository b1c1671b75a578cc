import { podMarks } from '../../api/protection.ts';
import { matchesSelector } from '../../api/pod-selection.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { findRestore, readsRoster } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import { injectionFor, injectionPatch } from '../pods/restore-container.ts';
import { rosterFor } from '../pods/roster.ts';

export interface PodMutation {
  /** JSON Patch. */
  readonly patch: readonly object[];
  readonly warning?: string;
}

export const UNCHANGED: PodMutation = { patch: [] };

/** What happens to a pod that is being created. No pod is refused. */
export function admit(view: ClusterView, pod: Pod, image: string): PodMutation {
  const { source, protection } = view.spec;
  const { labels = {}, annotations } = pod.metadata;
  if (source.kind !== 'pods' || protection?.injectRestore !== true || !matchesSelector(source.pods.selector, labels))
    return UNCHANGED;
  const value = { ...annotations, [podMarks.roster]: JSON.stringify(rosterFor(view, source.pods, pod)) };
  const marks = [
    { op: 'add', path: '/metadata/annotations', value },
    // A pod that is created from a copy of another one has not been verified.
    ...(podMarks.verified in labels
      ? [{ op: 'remove', path: `/metadata/labels/${podMarks.verified.replace('/', '~1')}` }]
      : []),
  ];
  if (findRestore(pod) !== undefined) return readsRoster(pod) ? { patch: marks } : UNCHANGED;
  const injection = injectionFor(view, pod, image);
  if (!injection.ok) return { patch: [], warning: `The pod gets no restore container: ${injection.error.message}.` };
  return { patch: [...marks, ...injectionPatch(pod.spec, injection.value)] };
}
