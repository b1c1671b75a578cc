import { covers, wouldFailAgain, type RestoreFailure } from '../../domain/start/restore-failure.ts';
import { type ClusterView, idOf } from '../pods/cluster-view.ts';
import { findRestore, restoreReport } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import type { WantedRepairs } from '../scanned-cluster.ts';
import { RESCUING } from './repair-plan.ts';

/** Returns the image that `restore` would have in the pod that replaces `pod`; undefined while that image is not known. */
export type NextImage = (pod: Pod) => string | undefined;

/**
 * Why the pod's `restore` container has failed. Undefined if it has not failed, or if the pod's replacement would run another image of
 * `restore`, which may work.
 */
export function failureOf(pod: Pod, nextImage: NextImage): RestoreFailure | undefined {
  const image = findRestore(pod)?.image;
  return (nextImage(pod) ?? image) === image ? restoreReport(pod)?.failure : undefined;
}

/**
 * Leaves out repairs in which `restore` would only fail in the same way again. Restarts for a rescue are never left out: in a rescue,
 * `restore` creates a new, empty replica, and does not repeat the copy that failed.
 */
export function exceptFutile(view: ClusterView, wanted: WantedRepairs, nextImage: NextImage): WantedRepairs {
  const isFutile = (id: number, names: readonly string[]) =>
    view.pods.some((pod) => {
      const failure = idOf(view, pod) === id ? failureOf(pod, nextImage) : undefined;
      return failure !== undefined && wouldFailAgain(failure) && covers(failure, names);
    });
  return new Map([...wanted].filter(([id, { timelines, cause }]) => cause === RESCUING || !isFutile(id, timelines)));
}
