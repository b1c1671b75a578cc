import type { ClusterView } from './cluster-view.ts';
import { layoutOf } from './identities.ts';
import { findRestore, isPersistent, readsRoster } from './layout.ts';
import { hasTemplate, type Pod } from './pod.ts';

/** Why the operator never restarts this pod on its own: it has to come back, with its disk. */
export function whyNotRestartable(view: ClusterView, pod: Pod): string | undefined {
  if (!hasTemplate(pod)) return 'it has no StatefulSet or Deployment';
  if (!isPersistent(layoutOf(pod, view.identities))) return 'its data is on no persistent volume';
  return findRestore(pod) === undefined || readsRoster(pod) ? undefined : 'its restore container reads no roster';
}
