import { CLUSTER_RESOURCE } from '../../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { type Failure, oneOrAll } from '../../base/failure.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { findObjects, type FoundObject, listObjects, notFound } from '../objects/objects.ts';
import { listTimelines } from '../objects/selector.ts';
import { type Overview, overviewOf, WorstTimelines } from '../model/overview.ts';
import {
  clusterKeyOf,
  clustersFollow,
  includesCluster,
  includesTimeline,
  isNamed,
  type Scope,
  selectionOf,
  wants,
} from '../model/scope.ts';
import { WorstOf } from '../model/worst.ts';

export interface ReadOptions {
  /** How many clusters, and how many timelines, to keep; infinite for all. */
  readonly limit: number;
  /** Reduces a timeline to the part that is kept. */
  readonly transform: (timeline: SafekeeperTimeline) => SafekeeperTimeline;
  /** Names of commands to suggest if a name matches no object, because it may be a misspelled command. */
  readonly commands: readonly string[];
}

/** The found objects, and a Failure `NotFound` for each unknown name. */
export interface FoundOverview extends Overview {
  readonly missing: readonly Failure[];
}

/** Reads the requested objects; `limit` bounds the memory. Throws when none of the names exists. */
export async function readOverview(
  client: KubeClient,
  scope: Scope,
  options: ReadOptions,
  signal: AbortSignal,
): Promise<FoundOverview> {
  const { found, missing } = await lookUp(client, scope, options.commands, signal);
  if (found.length === 0 && missing.length > 0) throw oneOrAll(missing);
  // If all names are those of timelines, nothing else has to be read. If a name is a cluster's, that cluster's timelines have to be listed.
  const isKnown = found.length > 0 && found.every(({ kind }) => kind === 'timeline');
  return {
    ...(isKnown ? overviewOfTimelines(found, options) : await readListed(client, scope, options, signal)),
    missing,
  };
}

function overviewOfTimelines(found: readonly FoundObject[], { limit, transform }: ReadOptions): Overview {
  const timelines = new WorstTimelines(limit, () => true);
  for (const { kind, object } of found) if (kind === 'timeline') timelines.add(transform(object));
  return overviewOf(new WorstOf<SafekeeperCluster>(limit), timelines);
}

async function readListed(
  client: KubeClient,
  scope: Scope,
  options: ReadOptions,
  signal: AbortSignal,
): Promise<Overview> {
  const fresh = () => new WorstTimelines(options.limit, (timeline) => isNamed(scope, timeline));
  let timelines = fresh();
  const clusterKeys = new Set<string>();
  if (wants(scope, 'timeline')) {
    const restart = () => {
      timelines = fresh();
      clusterKeys.clear();
    };
    const all = listTimelines(client, selectionOf(scope, 'timeline'), signal, restart);
    for await (const timeline of all) {
      if (!includesTimeline(scope, timeline)) continue;
      timelines.add(options.transform(timeline));
      if (clustersFollow(scope)) clusterKeys.add(clusterKeyOf(timeline));
    }
  }
  const clusters = await readClusters(client, scope, options.limit, clusterKeys, signal);
  return overviewOf(clusters, timelines);
}

async function readClusters(
  client: KubeClient,
  scope: Scope,
  limit: number,
  clusterKeys: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<WorstOf<SafekeeperCluster>> {
  const fresh = () => new WorstOf<SafekeeperCluster>(limit, (cluster) => isNamed(scope, cluster));
  let clusters = fresh();
  if (!wants(scope, 'cluster')) return clusters;
  const restart = () => {
    clusters = fresh();
  };
  const all = listObjects<SafekeeperCluster>(client, CLUSTER_RESOURCE, selectionOf(scope, 'cluster'), signal, restart);
  for await (const cluster of all) if (includesCluster(scope, cluster, clusterKeys)) clusters.add(cluster);
  return clusters;
}

/** The objects with the requested names, each once, and a Failure `NotFound` for each unknown name. */
export async function lookUp(
  client: KubeClient,
  { namespace, targets }: Scope,
  commands: readonly string[],
  signal: AbortSignal,
): Promise<{ readonly found: readonly FoundObject[]; readonly missing: readonly Failure[] }> {
  const byKey = new Map<string, FoundObject>();
  const missing: Failure[] = [];
  if (namespace === undefined) return { found: [], missing };
  for (const target of targets.named) {
    const found = await findObjects(client, namespace, target, signal);
    if (found.length === 0) missing.push(await notFound(client, namespace, target, commands, signal));
    for (const each of found) byKey.set(`${each.kind}/${each.object.metadata.name}`, each);
  }
  return { found: [...byKey.values()], missing };
}
