import type { SafekeeperCluster } from '../../api/resources.ts';
import { describeError } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { type ContainerStatus, type Pod, PODS } from '../../kube/core-objects.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { LEASES } from '../../kube/leadership/lease-record.ts';
import { objectKey } from '../../kube/object.ts';
import { getOrNothing, listObjects } from '../objects/objects.ts';
import type { Section } from './format.ts';

/** Every installation uses this container name, whereas the user chooses the names and labels of the pods. */
const CONTAINER = 'operator';
const IMAGE = 'safekeeper-operator';

interface LogSource {
  readonly pod: Pod;
  readonly container: ContainerStatus | undefined;
  /** Whether this is the log from before the container's last restart. Its end may show why the container stopped. */
  readonly isPrevious: boolean;
}

/**
 * Reads the logs of all pods of the operators that manage these clusters, the leaders first. If no cluster names an operator's Lease, it
 * reads the logs of any operator, which may show why the clusters are not managed. An unreadable log is named in its section.
 */
export async function readOperatorLogs(
  client: KubeClient,
  clusters: readonly SafekeeperCluster[],
  signal: AbortSignal,
): Promise<readonly Section[]> {
  const leases = leasesOf(clusters);
  const namespaces = [...new Set(leases.map(({ namespace }) => namespace))];
  const leaders = new Set(await Promise.all(leases.map((lease) => leaderOf(client, lease, signal))));
  const isLeader = (pod: Pod) => leaders.has(objectKey(pod.metadata));
  const isOperator = (pod: Pod) =>
    isLeader(pod) ||
    pod.spec.containers.some(({ name, image }) => name === CONTAINER && image?.includes(IMAGE) === true);
  const places = namespaces.length > 0 ? namespaces : [undefined];
  const found = await Promise.all(places.map((namespace) => podsOf(client, namespace, isOperator, signal)));
  const pods = found.flat().sort((a, b) => Number(isLeader(b)) - Number(isLeader(a)));
  if (pods.length === 0)
    return [{ title: 'log', about: 'not available, because no pod of the operator was found', text: '' }];
  const sources = pods.slice(0, limits.reportPodsMax).flatMap(sourcesOf);
  return await Promise.all(sources.map((source) => readLog(client, source, isLeader(source.pod), signal)));
}

type Lease = NonNullable<NonNullable<SafekeeperCluster['status']>['lease']>;

/** The leases of the operators that manage these clusters, each once. */
function leasesOf(clusters: readonly SafekeeperCluster[]): readonly Lease[] {
  const leases = clusters.flatMap(({ status }) => status?.lease ?? []);
  return [...new Map(leases.map((lease) => [objectKey(lease), lease])).values()];
}

/** `namespace/name` of the leading pod. An operator's identity is the name of its pod with a random suffix. */
async function leaderOf(client: KubeClient, at: Lease, signal: AbortSignal): Promise<string | undefined> {
  const lease = await getOrNothing(client, LEASES, at, signal).catch((error: unknown) => {
    // A user who may not read the lease may still be allowed to read the logs, so go on without a leader.
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  });
  const name = lease?.spec?.holderIdentity?.replace(/_[^_]*$/, '') ?? '';
  return name === '' ? undefined : objectKey({ namespace: at.namespace, name });
}

async function podsOf(
  client: KubeClient,
  namespace: string | undefined,
  isOperator: (pod: Pod) => boolean,
  signal: AbortSignal,
): Promise<Pod[]> {
  let pods: Pod[] = [];
  const selection = namespace === undefined ? {} : { namespace };
  const all = listObjects<Pod>(client, PODS, selection, signal, () => (pods = []));
  for await (const pod of all) if (isOperator(pod)) pods.push(pod);
  return pods;
}

function sourcesOf(pod: Pod): LogSource[] {
  const container = pod.status?.containerStatuses?.find(({ name }) => name === CONTAINER);
  const now = { pod, container, isPrevious: false };
  return container?.lastState?.terminated === undefined ? [now] : [now, { ...now, isPrevious: true }];
}

async function readLog(
  client: KubeClient,
  { pod, container, isPrevious }: LogSource,
  isLeader: boolean,
  signal: AbortSignal,
): Promise<Section> {
  const { namespace = '', name } = pod.metadata;
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}/log`;
  const query = {
    container: CONTAINER,
    tailLines: String(limits.reportLogLinesMax),
    limitBytes: String(limits.reportLogBytesMax),
    ...(isPrevious ? { previous: 'true' } : {}),
  };
  const what = `${namespace}/${name}${isLeader ? ', which leads' : ''}`;
  const end = `before it ended with exit code ${container?.lastState?.terminated?.exitCode}`;
  try {
    const text = await client.text(path, query, signal);
    return { title: 'log', about: `the last lines of pod ${what}${isPrevious ? `, ${end}` : ''}`, text };
  } catch (error) {
    return { title: 'log', about: `not available for pod ${what}: ${describeError(error)}`, text: '' };
  }
}
