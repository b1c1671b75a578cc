import { CLUSTER_RESOURCE } from '../api/names.ts';
import type { Identity } from '../api/protection.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { hasSameSettings } from '../api/up-to-date.ts';
import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/log.ts';
import { semanticEqual } from '../base/semantic-equal.ts';
import { KubeApiError } from '../kube/api-error.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import { keyOf } from '../kube/object.ts';
import { blockersOf } from './disruptions/gate.ts';
import { RESCUING } from './disruptions/repair-plan.ts';
import { companionsOf } from './disruptions/rescue-group.ts';
import type { Restart } from './disruptions/restart.ts';
import { takeTurnFor } from './disruptions/turn.ts';
import type { Evidence } from './findings/evidence.ts';
import { idOf, isServing, neededIds } from './pods/cluster-view.ts';
import { isTerminating, type Pod, PODS } from './pods/pod.ts';
import { readView } from './pods/read-view.ts';
import { readSites } from './proofs/site.ts';
import { attempt, type Round } from './round.ts';
import type { ScannedCluster } from './scanned-cluster.ts';

export interface ReplaceOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly isLeading: () => boolean;
  readonly log: Logger;
}

/**
 * Evicts or deletes the pod that is to be restarted, and any pods that a rescue restarts together with it. Returns the restarts that were
 * carried out. Pods that get a new volume are removed elsewhere, in nodes/new-disk-steps.ts.
 */
export async function replacePods(
  options: ReplaceOptions,
  round: Round,
  view: Evidence,
  restart: Restart,
  cluster: ScannedCluster,
): Promise<Restart[]> {
  const removed: Restart[] = [];
  await attempt(round, `replace pod ${restart.pod.metadata.name}`, async () => {
    for (const pod of await confirm(options, round, view, restart, cluster)) {
      if (!options.isLeading() || !(await remove(options, round, { ...restart, pod }))) return;
      removed.push({ ...restart, pod });
    }
  });
  return removed;
}

async function remove({ client, log }: ReplaceOptions, round: Round, { kind, pod }: Restart): Promise<boolean> {
  const { uid = '', resourceVersion = '' } = pod.metadata;
  try {
    if (kind === 'Evict') await client.evict(PODS, pod.metadata, { preconditions: { uid } }, round.signal);
    // The preconditions keep the pod from being deleted if it has changed since the decision.
    else await client.delete(PODS, pod.metadata, { preconditions: { uid, resourceVersion } }, round.signal);
    return true;
  } catch (error) {
    if (!(error instanceof KubeApiError && [404, 409, 429].includes(error.code))) throw error;
    log.info(
      { cluster: keyOf(round.object), pod: pod.metadata.name, detail: error.message },
      'The API server has refused to remove a pod. The operator tries again if that is still needed',
    );
    return false;
  }
}

/**
 * Checks once more, with the newest facts, that the pod may be removed. Since the plan was made, a drain may have evicted another pod, a
 * node may have been cordoned, or a scan may have found something that the status does not show yet. Returns fresh copies of the pods that
 * may be removed: first the pod that was to be restarted, and then any pods that a rescue restarts with it.
 */
async function confirm(
  { client, clock }: ReplaceOptions,
  { object, signal }: Round,
  view: Evidence,
  { pod, purpose, cause }: Restart,
  cluster: ScannedCluster,
): Promise<Pod[]> {
  // Go on only after the API server has stored two fields of the status: `repair` (which pod to repair) and `withheld` (which pods get no
  // `restore`). There are two reasons. The webhook reads the stored fields when it builds the new pod. And if two operators run at once,
  // the stored `repair` keeps them from restarting two different pods.
  const stored = await client.get<SafekeeperCluster>(CLUSTER_RESOURCE, object.metadata, signal);
  const isStored = (part: 'repair' | 'withheld') =>
    semanticEqual(stored.status?.protection?.[part], view.status.protection?.[part]);
  if (!hasSameSettings(object, stored) || !isStored('repair') || !isStored('withheld')) return [];
  const wanted = () => (cause === RESCUING ? cluster.repairs([]) : new Map());
  const group = [pod, ...companionsOf(view, wanted(), pod)];
  const sites = purpose === 'Revive' ? undefined : await readSites(client, view, group, signal);
  const others = isServing(view, pod) ? neededIds(view).filter((id) => id !== idOf(view, pod)) : [];
  const responses = await Promise.allSettled(others.map(async (id) => await cluster.clientOf(id)?.nodeStatus(signal)));
  if (responses.some(({ status }) => status === 'rejected')) return [];
  const { pods } = await readView(client, object, view.spec, signal);
  const current = (old: Pod) => pods.find(({ metadata }) => metadata.uid === old.metadata.uid);
  const same = current(pod);
  if (same === undefined || isTerminating(same)) return [];
  const owners = new Map([...view.owners].map(([each, owner]) => [current(each) ?? each, owner]));
  const [status, nowMs] = [{ ...view.status, ...cluster.maintenance() }, clock.wallTimeMs()];
  const now = { ...view, pods, owners, sites, status, nowMs };
  if (blockersOf(now, same, purpose).length > 0) return [];
  // In a rescue, `restore` in the new pod has to create empty replicas (*seeds*) for the timelines in `acceptedLosses`. The webhook copies
  // that list from the stored status into the new pod. So do not delete the old pod until the API server has stored the list.
  const seedsOf = (identities: readonly Identity[] | undefined, each: Pod) =>
    identities?.find(({ id }) => id === idOf(now, each))?.acceptedLosses;
  const companions = companionsOf(now, wanted(), same).filter((each) => seedsOf(view.identities, each) !== undefined);
  const lacksSeeds = (each: Pod) =>
    !semanticEqual(seedsOf(stored.status?.protection?.identities, each), seedsOf(view.identities, each));
  if ([same, ...companions].some((each) => cause === RESCUING && lacksSeeds(each))) return [];
  return await takeTurnFor(client, pods, [same, ...companions], nowMs, signal);
}
