import { findRestore, readsRoster, restoreReport } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import { nextPodOf } from '../pods/next-pod.ts';
import { comesAfter } from '../pods/workloads.ts';
import type { Evidence } from './evidence.ts';
import { type Finding, APPLY_PATCHES, finding, findingFor } from './finding.ts';

/**
 * Reports `restore` containers from before release 0.2.0 in an OrderedReady StatefulSet. Such a container ignores the roster's field
 * `startsLater`, which marks the pods with higher ordinals, and so would wait for those pods. That is a deadlock, because the StatefulSet
 * creates those pods only after the waiting pod is ready.
 *
 * The operator could avoid the wait by saying in the roster that the later pods have no timelines. But `restore` of release 0.1.0 would
 * then start the safekeeper on an empty disk without sealing its replicas. `restore` of release 0.1.1 does not have that fault, but the
 * operator cannot tell the two releases apart.
 */
export function checkOrderedStart({ pods, owners, identities }: Evidence): Finding[] {
  const wouldWait = (pod: Pod) => {
    const [workload, report] = [owners.get(pod)?.workload, restoreReport(pod)];
    if (report === undefined || report.revision !== undefined) return false;
    const next = nextPodOf(pod, workload);
    const keepsContainer = readsRoster(next) && findRestore(next)?.image === findRestore(pod)?.image;
    return keepsContainer && identities.some(({ slot }) => comesAfter(slot, pod, workload));
  };
  return findingFor(pods.filter(wouldWait), (names) =>
    finding(
      'RestoreOutdated',
      `On an empty disk, the outdated restore container of ${names} would wait for the pods with higher ordinals. That is a deadlock, because the OrderedReady StatefulSet creates those pods only after that container has finished.`,
      APPLY_PATCHES,
    ),
  );
}
