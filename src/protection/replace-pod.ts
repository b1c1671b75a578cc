import { CLUSTER_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { hasSameSettings } from '../api/up-to-date.ts';
import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/log.ts';
import { semanticEqual } from '../base/semantic-equal.ts';
import { KubeApiError } from '../kube/api-error.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import { keyOf } from '../kube/object.ts';
import { blockersOf } from './disruptions/gate.ts';
import type { Restart } from './disruptions/restart.ts';
import { takeTurn } from './disruptions/turn.ts';
import type { Evidence } from './findings/evidence.ts';
import { idOf, isServing, neededIds } from './pods/cluster-view.ts';
import { isTerminating, PODS } from './pods/pod.ts';
import { readView } from './pods/read-view.ts';
import { readSites } from './proofs/site.ts';
import type { Round } from './round.ts';
import type { ScannedCluster } from './scanned-cluster.ts';

export interface ReplaceOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly isLeading: () => boolean;
  readonly log: Logger;
}

/**
 * Evicts or deletes a pod for a restart, and returns whether it has. New volumes have their own steps, in
 * nodes/new-disk-steps.ts.
 */
export async function replacePod(
  options: ReplaceOptions,
  round: Round,
  view: Evidence,
  restart: Restart,
  cluster: ScannedCluster,
): Promise<boolean> {
  const pod = await confirm(options, round, view, restart, cluster);
  return pod !== undefined && options.isLeading() && (await remove(options, round, { ...restart, pod }));
}

async function remove({ client, log }: ReplaceOptions, round: Round, { kind, pod }: Restart): Promise<boolean> {
  const { uid = '', resourceVersion = '' } = pod.metadata;
  try {
    if (kind === 'Evict') await client.evict(PODS, pod.metadata, { preconditions: { uid } }, round.signal);
    // The preconditions protect a pod that has changed since the decision.
    else await client.delete(PODS, pod.metadata, { preconditions: { uid, resourceVersion } }, round.signal);
    return true;
  } catch (error) {
    if (!(error instanceof KubeApiError && [404, 409, 429].includes(error.code))) throw error;
    log.info({ cluster: keyOf(round.object), pod: pod.metadata.name, detail: error.message }, 'Pod not replaced yet');
    return false;
  }
}

/**
 * Asks the gate once more, with the newest facts: a drain may have taken another pod before the budget closed, a node
 * may have been cordoned, and a scan may be ahead of the status. Returns the pod as it is now, if it may still be
 * removed.
 */
async function confirm(
  { client, clock }: ReplaceOptions,
  { object, signal }: Round,
  view: Evidence,
  { pod, purpose }: Restart,
  cluster: ScannedCluster,
) {
  // The repair and `withheld` must be stored first: the webhook reads them, and the stored repair makes two operators
  // agree on one.
  const stored = await client.get<SafekeeperCluster>(CLUSTER_RESOURCE, object.metadata, signal);
  const isStored = (part: 'repair' | 'withheld') =>
    semanticEqual(stored.status?.protection?.[part], view.status.protection?.[part]);
  if (!hasSameSettings(object, stored) || !isStored('repair') || !isStored('withheld')) return undefined;
  const sites = purpose === 'Revive' ? undefined : await readSites(client, view, [pod], signal);
  const others = isServing(view, pod) ? neededIds(view).filter((id) => id !== idOf(view, pod)) : [];
  const responses = await Promise.allSettled(others.map(async (id) => await cluster.clientOf(id)?.nodeStatus(signal)));
  if (responses.some(({ status }) => status === 'rejected')) return undefined;
  const { pods } = await readView(client, object, view.spec, signal);
  const same = pods.find(({ metadata }) => metadata.uid === pod.metadata.uid);
  if (same === undefined || isTerminating(same)) return undefined;
  const owners = new Map([...view.owners].map(([each, owner]) => [each === pod ? same : each, owner]));
  const [status, nowMs] = [{ ...view.status, ...cluster.maintenance() }, clock.wallTimeMs()];
  if (blockersOf({ ...view, pods, owners, sites, status, nowMs }, same, purpose).length > 0) return undefined;
  return await takeTurn(client, pods, same, nowMs, signal);
}
