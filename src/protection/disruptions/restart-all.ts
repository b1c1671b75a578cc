import { findMissingPod } from '../../api/protection.ts';
import { idOf, neededIds } from '../pods/cluster-view.ts';
import { isTerminating, type Pod } from '../pods/pod.ts';
import type { Blocker } from './blocker.ts';
import { blockersOf, type GateView } from './gate.ts';

/** What the command `repair --all` would do now. The command may go ahead if `blockers` is empty. */
export interface RestartOfAll {
  /** The pods, in the order in which they are deleted. */
  readonly pods: readonly Pod[];
  /** The reasons against the restart, beginning with those that only a person can resolve. Each message names its pod or safekeeper. */
  readonly blockers: readonly Blocker[];
}

/**
 * Plans the restart of all safekeepers at the same time (`repair --all`). Other restarts require that the timelines can do without the
 * restarted safekeeper. This restart does not, because all commits pause anyway. What matters is that each safekeeper is expected to come
 * back, with its disk and with `restore`. Safekeepers that no timeline depends on are not restarted. A pure function.
 */
export function planRestartOfAll(view: GateView): RestartOfAll {
  const ids = neededIds(view);
  const staying = view.pods.filter((pod) => !isTerminating(pod));
  const pods = staying.filter((pod) => ids.includes(idOf(view, pod) ?? NaN) || idOf(view, pod) === undefined);
  const absent = ids.filter((id) => pods.every((pod) => idOf(view, pod) !== id));
  const blockers = [
    ...absent.map((id) => passing('PodMissing', `safekeeper ${id} has no pod, or only one that is terminating`)),
    ...ofCluster(view, pods),
    ...pods.flatMap((pod) =>
      blockersOf(view, pod, 'RestartAll').map((each) => ({
        ...each,
        message: `pod ${pod.metadata.name} has to stay: ${each.message}`,
      })),
    ),
  ];
  // Delete the pods with bad replicas first. If the good pods were deleted first and the command were then interrupted, only bad replicas
  // would be left running. A compute could then win an election with the votes of bad replicas alone.
  const badCount = (pod: Pod) => view.identities.find(({ id }) => id === idOf(view, pod))?.badReplicas?.length ?? 0;
  return {
    pods: pods.toSorted((a, b) => badCount(b) - badCount(a) || a.metadata.name.localeCompare(b.metadata.name)),
    blockers: blockers.toSorted((a, b) => Number(a.isPassing) - Number(b.isPassing)),
  };
}

function ofCluster({ status, spec }: GateView, pods: readonly Pod[]): Blocker[] {
  if (pods.length === 0) return [passing('PodMissing', 'no safekeeper has a pod')];
  if (findMissingPod(status.protection) !== undefined)
    return [passing('PodMissing', 'a pod is missing, and may belong to a safekeeper that the operator has never seen')];
  if (status.maintenance === undefined) return [passing('Needed', 'the operator has not read the timelines')];
  // Wait until all migrations have ended. A migration removes a replica from one safekeeper. If that safekeeper is down, the storage
  // controller deletes the replica later. Such a late deletion also removes the timeline's WAL from remote storage.
  const mayMigrate =
    spec.storageController !== undefined &&
    status.replacements?.some(({ copied, timelines }) => copied < timelines) === true;
  return mayMigrate ? [passing('Needed', 'the storage controller may be moving timelines to another safekeeper')] : [];
}

function passing(reason: Blocker['reason'], message: string): Blocker {
  return { reason, message, isPassing: true };
}
