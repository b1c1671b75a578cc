import { covers, wouldFailAgain, type RestoreFailure } from '../../domain/start/restore-failure.ts';
import { type ClusterView, idOf } from '../pods/cluster-view.ts';
import { findRestore, restoreReport } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import type { WantedRepairs } from '../scanned-cluster.ts';
import { RESCUING } from './repair-plan.ts';

/** Returns the image that `restore` would have in the pod that replaces `pod`; undefined while that image is not known. */
export type NextImage = (pod: Pod) => string | undefined;

/**
 * The failure that the pod's `restore` container has reported, if any. The failure is ignored if a restart would give `restore` a different
 * image, because the new image may work.
 */
export function failureOf(pod: Pod, nextImage: NextImage): RestoreFailure | undefined {
  const image = findRestore(pod)?.image;
  return (nextImage(pod) ?? image) === image ? restoreReport(pod)?.failure : undefined;
}

/**
 * Filters the list of pod restarts that are needed for repairs. It drops a restart if `restore` has already failed at that repair, and
 * would fail in the same way again. A restart for a rescue is always kept, because `restore` then creates an empty replica instead of
 * repeating the failed copy.
 */
export function exceptFutile(view: ClusterView, wanted: WantedRepairs, nextImage: NextImage): WantedRepairs {
  const isFutile = (id: number, names: readonly string[]) =>
    view.pods.some((pod) => {
      const failure = idOf(view, pod) === id ? failureOf(pod, nextImage) : undefined;
      return failure !== undefined && wouldFailAgain(failure) && covers(failure, names);
    });
  return new Map([...wanted].filter(([id, { timelines, cause }]) => cause === RESCUING || !isFutile(id, timelines)));
}
