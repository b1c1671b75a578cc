import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { type FoundSafekeeper, lastFound } from '../../../api/cluster-status.ts';
import type { PodDiscovery } from '../../../api/discovery.ts';
import { matchesSelector } from '../../../api/pod-selection.ts';
import type { SafekeeperCluster } from '../../../api/resources.ts';
import type { Clock } from '../../../base/clock.ts';
import { describeError } from '../../../base/failure.ts';
import type { Logger } from '../../../base/log.ts';
import { parseSafekeeperId, type SafekeeperId } from '../../../domain/ids.ts';
import type { HttpSender } from '../../../http/client.ts';
import { isApiError } from '../../../kube/api-error.ts';
import { type Pod, type PodLister, PODS } from '../../../kube/core-objects.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import { SafekeeperClient } from '../../../safekeeper/http-api/client.ts';
import type { PodAddresses } from '../connection/pod-addresses.ts';
import { type Discovery, type Place, PodDirectory, type PodProbes } from './pod-directory.ts';
import { listPods, type SafekeeperPod } from './pods.ts';
import { toSafekeeperId } from '../../../api/fields.ts';

export interface PodSearchOptions {
  /** Namespace of the cluster. */
  readonly namespace: string;
  readonly client: Pick<KubeClient, 'list'>;
  readonly http: HttpSender;
  readonly addresses: Pick<PodAddresses, 'update'>;
  readonly clock: Clock;
  readonly log: Logger;
}

export type Found =
  { readonly kind: 'Found'; readonly discovery: Discovery } | { readonly kind: 'Problem'; readonly message: string };

/** Finds the safekeepers of one cluster by `spec.discovery.pods`. */
export class PodSearch {
  readonly settings: PodDiscovery;
  private readonly options: PodSearchOptions;
  private readonly directory: PodDirectory;
  /** The last list of pods; undefined before the first. */
  pods: readonly SafekeeperPod[] | undefined;
  /** Why the last search could not list the pods. Set only for a problem that a person has to solve, such as a missing permission. */
  problem: string | undefined;

  constructor(settings: PodDiscovery, known: ReadonlyMap<SafekeeperId, Place | undefined>, options: PodSearchOptions) {
    this.settings = settings;
    this.options = options;
    const { client, namespace, http } = options;
    const probes: PodProbes = {
      ask: async (url, signal) => (await new SafekeeperClient({ http, url }).nodeStatus(signal)).id,
      podsAt: (url, signal) => podsAt(client, namespace, url, signal),
    };
    this.directory = new PodDirectory(probes, known);
  }

  isFor(settings: PodDiscovery): boolean {
    return JSON.stringify(settings) === JSON.stringify(this.settings);
  }

  /**
   * Finds out which safekeeper runs in each of the current pods. If the API server fails to list the pods, the previous list is used,
   * because safekeepers keep running without the API server. Throws if there is no previous list and the API server's failure may be
   * temporary.
   */
  async refresh(
    { metadata }: SafekeeperCluster,
    lister: PodLister,
    mayForget: (id: SafekeeperId) => boolean,
    signal: AbortSignal,
  ): Promise<Found> {
    const { clock, log } = this.options;
    const cluster = `${metadata.namespace}/${metadata.name}`;
    try {
      const list = await listPods(lister, metadata.namespace, this.settings, signal);
      if (list.kind === 'TooMany') return { kind: 'Problem', message: list.message };
      this.pods = list.pods;
      this.options.addresses.update(list.pods);
      this.problem = undefined;
    } catch (error) {
      signal.throwIfAborted();
      this.problem = describeRefusal(error, metadata.namespace);
      if (this.pods === undefined) {
        if (this.problem === undefined) throw error;
        return { kind: 'Problem', message: this.problem };
      }
      log.warn({ cluster, error: describeError(error) }, "The safekeepers' pods cannot be listed");
    }
    const discovery = await this.directory.refresh(this.pods, mayForget, clock.monotonicMs(), signal);
    for (const { id, url } of discovery.moved) log.info({ cluster, safekeeper: id, url }, 'Safekeeper moved');
    return { kind: 'Found', discovery };
  }
}

/** What a person has to change before the API server lists the pods; undefined when the problem may solve itself. */
function describeRefusal(error: unknown, namespace: string): string | undefined {
  if (isApiError(error, 'Forbidden'))
    return `spec.discovery.pods: the operator may not list pods in namespace ${namespace}. Give it permission to list pods there`;
  if (isApiError(error, 'BadRequest'))
    return `spec.discovery.pods.selector must be one that the API server accepts: ${error.message}`;
  return undefined;
}

/**
 * Reads from the cluster's status which safekeepers the previous operator process found, and at which addresses. If the spec has changed
 * since that status was written, the result differs in two ways:
 * - It has no addresses, because they may be out of date.
 * - It leaves out each safekeeper whose pod exists but no longer matches the selector.
 *
 * Throws when the API server is unreachable.
 */
export async function foundBefore(
  client: Pick<KubeClient, 'list'>,
  object: SafekeeperCluster,
  { selector }: PodDiscovery,
  signal: AbortSignal,
): Promise<Map<SafekeeperId, Place | undefined>> {
  const { namespace, generation } = object.metadata;
  const { observedGeneration, safekeepers = [], protection, internal } = object.status ?? {};
  if (observedGeneration === generation && safekeepers.length > 0)
    return valuesById(safekeepers, ({ url, podUid }) => ({ url, podUid }));
  // The status may have been written by release 0.3.0, which dropped `status.safekeepers` whenever the spec was unusable. So also take the
  // safekeepers' ids from `status.internal.places`.
  const listed = lastFound(object.status);
  const places = protection?.outages === undefined ? [] : internal?.places;
  const found = new Map(places?.map(({ safekeeper }) => [toSafekeeperId(safekeeper), undefined]));
  for (const [id, name] of listed.length > 0 ? valuesById(listed, ({ pod }) => pod) : podsOfIdentities(object)) {
    const pod = await findPod(client, namespace, name, signal);
    if (pod === undefined || matchesSelector(selector, pod.metadata.labels ?? {})) found.set(id, undefined);
  }
  return found;
}

function podsOfIdentities({ status }: SafekeeperCluster): Array<[SafekeeperId, string]> {
  return (status?.protection?.identities ?? []).flatMap(({ id, slot }) =>
    slot?.startsWith('pod/') === true ? [[toSafekeeperId(id), slot.slice('pod/'.length)]] : [],
  );
}

/**
 * Reads one pod. Undefined if the pod does not exist, or if the operator may not list pods. A missing permission is reported later, by
 * `PodSearch.refresh`.
 */
async function findPod(client: Pick<KubeClient, 'list'>, namespace: string, name: string, signal: AbortSignal) {
  try {
    const { items } = await client.list(PODS, { namespace, fieldSelector: `metadata.name=${name}` }, undefined, signal);
    return items.find(({ metadata }) => metadata.name === name);
  } catch (error) {
    if (!isApiError(error, 'Forbidden')) throw error;
    return undefined;
  }
}

/** Number of timelines in each safekeeper's last list, as an earlier operator process saw it. */
export function listedBefore(object: SafekeeperCluster): Map<SafekeeperId, number> {
  return valuesById(lastFound(object.status), ({ timelines }) => timelines);
}

function valuesById<Entry extends FoundSafekeeper, Value>(
  entries: readonly Entry[],
  valueOf: (entry: Entry) => Value | undefined,
) {
  const values = new Map<SafekeeperId, Value>();
  for (const entry of entries) {
    const [id, value] = [parseSafekeeperId(entry.id), valueOf(entry)];
    if (id !== undefined && value !== undefined) values.set(id, value);
  }
  return values;
}

/**
 * UIDs of the running pods that have the IP address in `url`. All namespaces are searched, or only `namespace` if the operator lacks the
 * permission for more. Empty if `url` has a host name instead of an IP address.
 */
async function podsAt(
  client: Pick<KubeClient, 'list'>,
  namespace: string,
  url: string,
  signal: AbortSignal,
): Promise<string[]> {
  const host = new URL(url).hostname.replaceAll(/[[\]]/g, '');
  if (isIP(host) === 0) return [];
  const fieldSelector = `status.podIP=${host}`;
  const { items } = await client.list(PODS, { fieldSelector }, undefined, signal).catch((error: unknown) => {
    if (!isApiError(error, 'Forbidden')) throw error;
    return client.list(PODS, { namespace, fieldSelector }, undefined, signal);
  });
  return items.filter(hasAddress).map(({ metadata }) => metadata.uid ?? '');
}

/**
 * Whether the IP address in the pod's status is certainly used by this pod alone. A pod that is not ready or is being deleted may have
 * given up the address already. A pod with `hostNetwork` shares the address with other processes on its node.
 */
function hasAddress({ metadata, spec, status }: Pod): boolean {
  const isReady = status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True');
  return isReady === true && metadata.deletionTimestamp === undefined && spec?.hostNetwork !== true;
}

const NONE: ReadonlySet<SafekeeperId> = new Set();

/**
 * The safekeepers that a person has taken out of the cluster by changing the selector. Their pods still exist, but no longer match the
 * selector. A safekeeper whose pod is gone does not count as taken out, because the pod may be created again. Throws when the API server is
 * unreachable.
 */
export async function findExcluded(
  client: Pick<KubeClient, 'list'>,
  namespace: string,
  selectors: { readonly before: PodDiscovery; readonly now: PodDiscovery },
  { safekeepers }: Pick<Discovery, 'safekeepers'>,
  signal: AbortSignal,
): Promise<ReadonlySet<SafekeeperId>> {
  const { before, now } = selectors;
  if (isDeepStrictEqual(before.selector, now.selector)) return NONE;
  try {
    const lists = await Promise.all([before, now].map((settings) => listPods(client, namespace, settings, signal)));
    const [existing, selected] = lists.map((list) =>
      list.kind === 'Pods' ? new Set(list.pods.map(({ uid }) => uid)) : undefined,
    );
    if (existing === undefined || selected === undefined) return NONE;
    const isExcluded = (uid = '') => existing.has(uid) && !selected.has(uid);
    return new Set(safekeepers.filter(({ podUid }) => isExcluded(podUid)).map(({ id }) => id));
  } catch (error) {
    // Ignore these errors here. `PodSearch.refresh` lists the pods next, and reports what a person has to change.
    if (isApiError(error, 'Forbidden') || isApiError(error, 'BadRequest')) return NONE;
    throw error;
  }
}
