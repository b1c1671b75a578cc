import { findRestore, readsRoster, restoreReport } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import { nextPodOf } from '../pods/next-pod.ts';
import { comesAfter } from '../pods/workloads.ts';
import type { Evidence } from './evidence.ts';
import { type Finding, APPLY_PATCHES, finding, findingFor } from './finding.ts';

/**
 * Reports `restore` containers from before release 0.2.0 that could deadlock an OrderedReady StatefulSet. On an empty disk, such a
 * `restore` in sk-0 waits for sk-1, but the StatefulSet creates sk-1 only after sk-0 is ready. Newer releases avoid this, because the
 * operator tells them which peers start later (`startsLater`).
 *
 * The operator must not end the wait by claiming that sk-1 has no timelines. Release 0.1.0 would then start the safekeeper without sealing
 * its lost replicas, so computes could create them empty. Release 0.1.1 would be safe, but the operator cannot tell it from 0.1.0.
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
