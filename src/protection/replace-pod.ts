import { CLUSTER_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { startDeadline } from '../base/deadline.ts';
import { KubeApiError } from '../kube/api-error.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import type { EventRecorder } from '../kube/reporting/events.ts';
import { semanticEqual } from '../base/semantic-equal.ts';
import { hasSameSettings } from '../api/up-to-date.ts';
import type { Logger } from '../base/log.ts';
import { keyOf } from '../kube/object.ts';
import { neededIds, podToRepair } from './disruptions/budget-plan.ts';
import { mayRestart } from './disruptions/repair-plan.ts';
import type { RolloutStep } from './disruptions/rollout-plan.ts';
import type { ClusterView } from './pods/cluster-view.ts';
import { type Pod, PODS } from './pods/pod.ts';
import { readView } from './pods/read-view.ts';
import type { Round } from './round.ts';
import type { ScannedCluster } from './verification.ts';

export interface ReplaceOptions {
  readonly client: KubeClient;
  readonly events: Pick<EventRecorder, 'record'>;
  readonly isLeading: () => boolean;
  readonly log: Logger;
}

/** The API server may ask to repeat a refused eviction later, when the decision is outdated. */
const TIMEOUT_MS = 3_000;
const MESSAGES = {
  Evict: (pod: string) => `Evicted outdated pod ${pod}: all other safekeepers are verified.`,
  Delete: (pod: string) => `Deleted outdated pod ${pod}, which is not healthy.`,
  Repair: (pod: string) => `Restarted pod ${pod}, so that its restore container replaces bad replicas.`,
};

/** The only place where the operator takes a pod away. */
export async function replacePod(
  { client, events, isLeading, log }: ReplaceOptions,
  { object, signal }: Round,
  { kind, pod: { metadata } }: RolloutStep | { readonly kind: 'Repair'; readonly pod: Pod },
): Promise<void> {
  if (!isLeading()) return;
  const { uid = '', resourceVersion = '', name } = metadata;
  using deadline = startDeadline(TIMEOUT_MS, `replacing pod ${name}`, signal);
  try {
    if (kind === 'Evict') await client.evict(PODS, metadata, { preconditions: { uid } }, deadline.signal);
    // Not a pod that has changed since the decision.
    else await client.delete(PODS, metadata, { preconditions: { uid, resourceVersion } }, deadline.signal);
  } catch (error) {
    if (deadline.signal.aborted || (error instanceof KubeApiError && [404, 409, 429].includes(error.code))) return;
    throw error;
  }
  log.info({ cluster: keyOf(object), pod: name, detail: MESSAGES[kind](name) }, 'Pod replaced');
  events.record(object, { type: 'Normal', reason: 'PodReplaced', message: MESSAGES[kind](name) });
}

/**
 * Call it with the budget closed. The repair must be stored, by which two operators agree on one and the webhook learns its
 * timelines. The pods are read again, because a drain may have taken one before the budget closed.
 */
export async function restartForRepair(
  options: ReplaceOptions,
  round: Round,
  view: ClusterView,
  cluster: ScannedCluster,
): Promise<void> {
  const { object, signal } = round;
  const stored = await options.client.get<SafekeeperCluster>(CLUSTER_RESOURCE, object.metadata, signal);
  if (
    !hasSameSettings(object, stored) ||
    !semanticEqual(stored.status?.protection?.repair, view.status.protection?.repair)
  )
    return;
  const others = neededIds(view).filter((id) => id !== view.status.protection?.repair?.safekeeper);
  await Promise.all(others.map(async (id) => await cluster.clientOf(id)?.nodeStatus(signal)));
  const current = await readView(options.client, object, view.spec, signal);
  const pod = podToRepair(current);
  if (pod !== undefined && mayRestart(current, pod)) await replacePod(options, round, { kind: 'Repair', pod });
}
