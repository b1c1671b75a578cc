import { CLUSTER_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../api/resources.ts';
import { findCondition } from '../kube/reporting/conditions.ts';
import { isApiError } from '../kube/api-error.ts';
import { getOrNothing } from '../status/objects/objects.ts';
import { printable } from '../base/printable.ts';
import type { Session } from './session.ts';

/** Why a decided recovery does not start yet, for people. */
export async function obstacles(session: Session, timeline: SafekeeperTimeline): Promise<string[]> {
  const cluster = await clusterOf(session, timeline);
  const stalled = findCondition(cluster?.status?.conditions, 'Stalled');
  return [
    ...(findCondition(timeline.status?.conditions, 'Paused')?.status === 'True'
      ? [`Recovery of ${timeline.metadata.name} is paused: it runs when the pause ends.`]
      : []),
    ...(stalled?.status === 'True' && stalled.reason === 'StormBrake'
      ? [`The cluster starts no recovery at present. ${printable(stalled.message)}`]
      : []),
  ];
}

/** Undefined when there is none, or when the user may not read clusters. */
export async function clusterOf(
  { client, signal }: Session,
  { metadata, spec }: SafekeeperTimeline,
): Promise<SafekeeperCluster | undefined> {
  const at = { namespace: metadata.namespace, name: spec.clusterRef.name };
  try {
    return await getOrNothing<SafekeeperCluster>(client, CLUSTER_RESOURCE, at, signal);
  } catch (error) {
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  }
}
