import { CLUSTER_RESOURCE } from '../../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { Failure, oneOrAll } from '../../base/failure.ts';
import { escapeControls } from '../../base/text.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { type FoundObject, listObjects } from '../objects/objects.ts';
import { listTimelines } from '../objects/selector.ts';
import { formatObjects, type ObjectFormat, streamObjects } from './objects-output.ts';
import { isAllRedundant } from '../model/overview.ts';
import { lookUp, readOverview } from '../reading/read-overview.ts';
import {
  clusterKeyOf,
  clustersFollow,
  includesCluster,
  includesTimeline,
  type Scope,
  selectionOf,
  wants,
} from '../model/scope.ts';
import { isGivenUp, severityOf } from '../model/severity.ts';
import { keyOf } from '../../kube/object.ts';

export interface PrintOptions {
  readonly format: ObjectFormat;
  /**
   * How many clusters, and how many timelines, to print, the worst first. If undefined, all are printed in the order of
   * the API server.
   */
  readonly limit: number | undefined;
  /** Names of commands to suggest if a name matches no object, because it may be a misspelled command. */
  readonly commands: readonly string[];
}

type AnyObject = SafekeeperCluster | SafekeeperTimeline;

/**
 * Prints the requested objects like kubectl, without keeping all of them in memory. Returns whether everything is
 * redundant. Throws a Failure for unknown names after printing the others.
 */
export async function printObjects(
  client: KubeClient,
  scope: Scope,
  options: PrintOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const { found, missing } = await lookUp(client, scope, options.commands, signal);
  const isAnythingLeft = found.length > 0 || missing.length === 0;
  const areAllRedundant = isAnythingLeft && (await printFound(client, scope, found, options, signal));
  if (missing.length > 0) throw oneOrAll(missing);
  return areAllRedundant;
}

async function printFound(
  client: KubeClient,
  scope: Scope,
  found: readonly FoundObject[],
  { format, limit, commands }: PrintOptions,
  signal: AbortSignal,
): Promise<boolean> {
  if (found.length > 0 && found.every(({ kind }) => kind === 'timeline')) {
    const named = found.map(({ object }) => object);
    await write(formatObjects(named, format, scope.targets.named.length === 1));
    return named.every((object) => severityOf(object) === 'Redundant');
  }
  if (limit !== undefined) {
    const overview = await readOverview(client, scope, { limit, transform: (timeline) => timeline, commands }, signal);
    await write(formatObjects([...overview.clusters, ...overview.timelines], format, false));
    return isAllRedundant(overview);
  }
  let areAllRedundant = true;
  const [clusters, clustersOfGivenUp] = [new Set<string>(), new Set<string>()];
  async function* judged(): AsyncGenerator<AnyObject> {
    for await (const object of listed(client, scope, signal)) {
      if (object.kind === 'SafekeeperCluster') clusters.add(keyOf(object));
      if (object.kind === 'SafekeeperTimeline' && isGivenUp(object)) clustersOfGivenUp.add(clusterKeyOf(object));
      else areAllRedundant &&= severityOf(object) === 'Redundant';
      yield object;
    }
  }
  for await (const piece of streamObjects(judged(), format)) await write(piece);
  return areAllRedundant && [...clustersOfGivenUp].every((key) => clusters.has(key));
}

async function* listed(client: KubeClient, scope: Scope, signal: AbortSignal): AsyncGenerator<AnyObject> {
  const clusterKeys = new Set<string>();
  const isLast = clustersFollow(scope);
  if (!isLast) yield* listedClusters(client, scope, clusterKeys, signal);
  if (wants(scope, 'timeline')) {
    const all = listTimelines(client, selectionOf(scope, 'timeline'), signal, onRestart);
    for await (const timeline of all) {
      if (!includesTimeline(scope, timeline)) continue;
      if (isLast) clusterKeys.add(clusterKeyOf(timeline));
      yield timeline;
    }
  }
  if (isLast) yield* listedClusters(client, scope, clusterKeys, signal);
}

async function* listedClusters(
  client: KubeClient,
  scope: Scope,
  clusterKeys: ReadonlySet<string>,
  signal: AbortSignal,
): AsyncGenerator<SafekeeperCluster> {
  if (!wants(scope, 'cluster')) return;
  const selection = selectionOf(scope, 'cluster');
  const all = listObjects<SafekeeperCluster>(client, CLUSTER_RESOURCE, selection, signal, onRestart);
  for await (const cluster of all) if (includesCluster(scope, cluster, clusterKeys)) yield cluster;
}

/** Fails if a list expires on the API server. Listing again would repeat the objects that were already printed. */
function onRestart(): never {
  throw new Failure(
    'Expired',
    "the API server's listing expired before it was read completely: ask for fewer objects with a namespace or a selector",
  );
}

/** Writes to standard output, and waits if the reader is slow, so that the output does not pile up in memory. */
async function write(text: string): Promise<void> {
  if (!process.stdout.write(escapeControls(text)))
    await new Promise((onDrain) => process.stdout.once('drain', onDrain));
}
