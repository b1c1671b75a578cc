import { CLUSTER_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../api/resources.ts';
import { badUsage, Failure, refused } from '../base/failure.ts';
import { isSet } from '../base/text.ts';
import { isApiError } from '../kube/api-error.ts';
import { findObjects, type FoundObject, getOrNothing, listObjects, notFound } from '../status/objects/objects.ts';
import { listTimelines } from '../status/objects/selector.ts';
import type { Target } from '../status/objects/targets.ts';
import type { Session } from './session.ts';

/** Finds one object. Throws a Failure `NotFound` or `BadUsage`. */
export async function findOne({ client, namespace, signal }: Session, target: Target): Promise<FoundObject> {
  const [found, another] = await findObjects(client, namespace, target, signal);
  if (found === undefined) throw await notFound(client, namespace, target, [], signal);
  if (another !== undefined) {
    const { name } = target;
    throw badUsage(`there is a cluster and a timeline "${name}": write skc/${name} or skt/${name}`);
  }
  return found;
}

/** Finds one timeline. Throws a Failure `NotFound` or `BadUsage`. */
export async function findTimeline(
  { client, namespace, signal }: Session,
  target: Target,
): Promise<SafekeeperTimeline> {
  const found = target.kind === 'cluster' ? [] : await findObjects(client, namespace, target, signal);
  for (const each of found) if (each.kind === 'timeline') return each.object;
  if (target.kind === 'cluster' || found.length > 0) {
    throw badUsage(`proposals are made for timelines, and "${target.name}" is a cluster`);
  }
  throw await notFound(client, namespace, { ...target, kind: 'timeline' }, [], signal);
}

export async function listClusters({ client, namespace, signal }: Pick<Session, 'client' | 'namespace' | 'signal'>) {
  const found: SafekeeperCluster[] = [];
  const restart = () => void (found.length = 0);
  for await (const each of listObjects<SafekeeperCluster>(client, CLUSTER_RESOURCE, { namespace }, signal, restart))
    found.push(each);
  return found;
}

/** The named cluster, or the only one of the namespace. */
export async function findCluster(
  { client, namespace, signal }: Session,
  given: string | undefined,
): Promise<SafekeeperCluster> {
  if (isSet(given)) {
    const name = given.replace(/^(skc|safekeeperclusters?(\.safekeeper\.dev)?)\//, '');
    const found = await getOrNothing<SafekeeperCluster>(client, CLUSTER_RESOURCE, { namespace, name }, signal);
    if (found === undefined) throw await notFound(client, namespace, { kind: 'cluster', name }, [], signal);
    return found;
  }
  const found = await listClusters({ client, namespace, signal });
  const [only, another] = found;
  if (only === undefined) throw badUsage(`namespace ${namespace} has no SafekeeperCluster`);
  if (another !== undefined)
    throw badUsage(`namespace ${namespace} has ${found.length} clusters: name one with --cluster`);
  return only;
}

/** The timeline's SafekeeperCluster. Undefined if that cluster does not exist, or if the user may not read SafekeeperClusters. */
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

/** Which of the timelines that match a label selector are wanted: only those with an open proposal, or all. */
export type Selected = 'proposed' | 'all';

/**
 * Finds the timelines that match the label selector. Throws a Failure `NotFound` if no timeline matches. Throws `Refused` if only timelines
 * with an open proposal are wanted, and no matching timeline has a proposal.
 */
export async function findSelected(
  { client, namespace, signal }: Session,
  labelSelector: string,
  selected: Selected,
): Promise<readonly Target[]> {
  const names = new Map<string, boolean>();
  const selection = { namespace, labelSelector };
  const timelines = listTimelines(client, selection, signal, () => names.clear());
  for await (const { metadata, status } of timelines) names.set(metadata.name, status?.proposal !== undefined);
  const where = `in namespace ${namespace} with the labels ${labelSelector}`;
  if (names.size === 0) throw new Failure('NotFound', `there is no timeline ${where}`);
  const wanted = [...names].filter(([, isProposed]) => isProposed || selected === 'all');
  if (wanted.length === 0) throw refused(`no timeline ${where} has an open proposal`);
  return wanted.map(([name]) => ({ kind: 'timeline', name }));
}
