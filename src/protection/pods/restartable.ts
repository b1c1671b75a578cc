import type { ClusterView } from './cluster-view.ts';
import { layoutOf } from './identities.ts';
import { findRestore, isPersistent, readsRoster } from './layout.ts';
import { hasTemplate, type Pod } from './pod.ts';
import type { Advice } from '../../domain/advice.ts';

export const USE_WORKLOAD: Advice = {
  text: 'To allow restarts, let a StatefulSet or Deployment own the pod, with the same volume',
};

/**
 * Why the operator never restarts this pod by itself. The operator restarts only pods that are sure to be created again, with the same
 * disk.
 */
export function whyNotRestartable(view: ClusterView, pod: Pod): { message: string; advice: Advice } | undefined {
  if (!hasTemplate(pod)) return { message: 'it has no StatefulSet or Deployment', advice: USE_WORKLOAD };
  if (!isPersistent(layoutOf(pod, view.identities)))
    return {
      message: 'its data is on no persistent volume',
      advice: { text: 'See how to give the pod a persistent volume', action: { kind: 'Check' } },
    };
  return findRestore(pod) === undefined || readsRoster(pod)
    ? undefined
    : {
        message: "its restore container does not read the operator's annotation, which names the replicas to repair",
        advice: {
          text: 'Turn on spec.protection.injectRestore, and then remove the restore container from the pod template',
        },
      };
}
