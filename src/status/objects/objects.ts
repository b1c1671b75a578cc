import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { didYouMean, nearNames } from '../../base/near-names.ts';
import { isApiError, KubeApiError } from '../../kube/api-error.ts';
import type { KubeClient, Selection } from '../../kube/kube-client.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import { ownCommand } from '../../terminal/output.ts';
import type { Target, TargetKind } from './targets.ts';
import { ANYWHERE, commandOf } from '../../domain/advice.ts';

export type FoundObject =
  | { readonly kind: 'cluster'; readonly object: SafekeeperCluster }
  | { readonly kind: 'timeline'; readonly object: SafekeeperTimeline };

/**
 * Finds the objects with the target's name. There can be two, a cluster and a timeline, if the target names no kind.
 */
export async function findObjects(
  client: KubeClient,
  namespace: string,
  { kind, name }: Target,
  signal: AbortSignal,
): Promise<FoundObject[]> {
  const at = { namespace, name };
  const found: FoundObject[] = [];
  if (kind !== 'timeline') {
    const object = await getOrNothing<SafekeeperCluster>(client, CLUSTER_RESOURCE, at, signal);
    if (object !== undefined) found.push({ kind: 'cluster', object });
  }
  if (kind !== 'cluster') {
    const object = await getOrNothing<SafekeeperTimeline>(client, TIMELINE_RESOURCE, at, signal);
    if (object !== undefined) found.push({ kind: 'timeline', object });
  }
  return found;
}

/** Undefined when the object does not exist. Throws a Failure `NotInstalled` when its kind does not exist. */
export async function getOrNothing<T extends KubeObject>(
  client: KubeClient,
  type: ResourceType<T>,
  at: { readonly namespace: string; readonly name: string },
  signal: AbortSignal,
): Promise<T | undefined> {
  try {
    return await client.get(type, at, signal);
  } catch (error) {
    if (isApiError(error, 'NotFound') && !isUnknownKind(error)) return undefined;
    throw explained(error);
  }
}

/**
 * Yields all selected objects, with one page in memory at a time. If the list expires on the server, the listing starts again. `onRestart`
 * is then called, and the caller has to discard the objects that it has got so far.
 */
export async function* listObjects<T extends KubeObject>(
  client: KubeClient,
  type: ResourceType<T>,
  selection: Selection,
  signal: AbortSignal,
  onRestart: () => void,
): AsyncGenerator<T> {
  let restarts = 0;
  for (let token: string | undefined; ;) {
    try {
      const page = await client.list(type, selection, token, signal);
      yield* page.items;
      token = page.metadata.continue;
      if (token === undefined || token === '') return;
    } catch (error) {
      if (!isApiError(error, 'Expired') || token === undefined || ++restarts > limits.kubeRetriesMax) {
        throw explained(error);
      }
      token = undefined;
      onRestart();
    }
  }
}

/**
 * Builds the Failure `NotFound` for a name that does not exist. It suggests objects and `commands` with similar names.
 */
export async function notFound(
  client: KubeClient,
  namespace: string,
  { kind, name }: Target,
  commands: readonly string[],
  signal: AbortSignal,
): Promise<Failure> {
  const names = new Set<string>();
  const kinds: readonly TargetKind[] = kind === 'either' ? ['cluster', 'timeline'] : [kind];
  try {
    for (const each of kinds) {
      const type: ResourceType = each === 'cluster' ? CLUSTER_RESOURCE : TIMELINE_RESOURCE;
      for await (const { metadata } of listObjects(client, type, { namespace }, signal, () => undefined)) {
        names.add(metadata.name);
        if (names.size >= limits.suggestionNamesMax) break;
      }
    }
  } catch {
    // The user may lack the permission to list objects. The message then suggests no names.
  }
  const what = { either: 'no timeline or cluster', cluster: 'no cluster', timeline: 'no timeline' }[kind];
  const near = didYouMean([
    ...nearNames(name, commands).map((command) => `the command ${command}`),
    ...nearNames(name, names),
  ]);
  return new Failure('NotFound', `there is ${what} "${name}" in namespace ${namespace}${near}`, {
    retry: 'never',
  });
}

/**
 * If the API server's error means that the CRDs are missing, returns a Failure that says how to install them. Returns
 * other errors unchanged.
 */
export function explained(error: unknown): unknown {
  if (!(error instanceof KubeApiError)) return error;
  if (isUnknownKind(error)) {
    const install = commandOf({ kind: 'InstallKinds', program: ownCommand() }, ANYWHERE);
    return new Failure(
      'NotInstalled',
      `the API server does not know safekeeper.dev/v1alpha1: install the CRDs with \`${install}\``,
      { retry: 'after-change', cause: error },
    );
  }
  return error;
}

/** Whether the API server does not know the kind of resource at all. Such a response names no object, and may not be JSON. */
function isUnknownKind(error: unknown): boolean {
  return (
    error instanceof KubeApiError &&
    error.code === 404 &&
    /could not find the requested resource|HTTP status 404/.test(error.message)
  );
}
