import { covers, isLasting, type RestoreFailure } from '../../domain/start/restore-failure.ts';
import { type ClusterView, idOf } from '../pods/cluster-view.ts';
import { findRestore, restoreReport } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import type { WantedRepairs } from '../scanned-cluster.ts';
import { RESCUING } from './repair-plan.ts';

/** The image of `restore` in the pod that would replace this one; undefined while that is not known. */
export type NextImage = (pod: Pod) => string | undefined;

/** The failure of the pod's `restore` container. Undefined if the next pod has another image, which may not fail. */
export function failureOf(pod: Pod, nextImage: NextImage): RestoreFailure | undefined {
  const image = findRestore(pod)?.image;
  return (nextImage(pod) ?? image) === image ? restoreReport(pod)?.failure : undefined;
}

/**
 * Leaves out repairs whose `restore` would only fail in the same way again. A rescue's restarts are kept, because they
 * create a seed instead of making a copy.
 */
export function exceptFutile(view: ClusterView, wanted: WantedRepairs, nextImage: NextImage): WantedRepairs {
  const isFutile = (id: number, names: readonly string[]) =>
    view.pods.some((pod) => {
      const failure = idOf(view, pod) === id ? failureOf(pod, nextImage) : undefined;
      return failure !== undefined && isLasting(failure) && covers(failure, names);
    });
  return new Map([...wanted].filter(([id, { timelines, cause }]) => cause === RESCUING || !isFutile(id, timelines)));
}
