import { type ClusterView, idOf } from '../pods/cluster-view.ts';
import { readinessChangedAtMs } from '../pods/pod.ts';
import type { WantedRepairs } from '../scanned-cluster.ts';

/**
 * How long a compute may need to reach a safekeeper's new pod. The compute's DNS cache may keep the old pod's address for 30 s, and an
 * attempt to connect to that address may take 10 s more. The rest is a margin.
 */
const PROBATION_MS = 60_000;

/**
 * Keeps a safekeeper that was just repaired from being restarted again at once. A freshly copied replica can look as if it had lost WAL
 * until the compute has brought it up to date. That is no sign yet that the repair has failed.
 */
export function exceptOnProbation(view: ClusterView, wanted: WantedRepairs, nowMs: number): WantedRepairs {
  const isOnProbation = (id: number, names: readonly string[]) => {
    const last = view.status.protection?.backoffs?.find(({ safekeeper }) => safekeeper === id);
    if (last === undefined || last.result !== undefined || !(nowMs < Date.parse(last.until ?? ''))) return false;
    const isNew = view.pods.some((pod) => idOf(view, pod) === id && nowMs - readinessChangedAtMs(pod) < PROBATION_MS);
    return isNew && names.length > 0 && names.every((name) => last.timelines.includes(name));
  };
  return new Map([...wanted].filter(([id, { timelines }]) => !isOnProbation(id, timelines)));
}
