import { Readable } from 'node:stream';
import type { PodDiscovery } from '../../api/discovery.ts';
import type { Finding } from '../../api/protection.ts';
import { mapBounded } from '../../base/concurrency.ts';
import { startDeadline } from '../../base/deadline.ts';
import { DISRUPTION_BUDGETS, selectsAny } from '../disruptions/budget.ts';
import { readRolloutStates } from '../disruptions/workloads.ts';
import { runChecks } from '../findings/checks.ts';
import { finding, foreignBudget } from '../findings/finding.ts';
import { survey } from '../findings/survey.ts';
import { readZones } from '../findings/zones.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { learnIdentities } from '../pods/identities.ts';
import { type Pod, PODS } from '../pods/pod.ts';
import type { HttpRequest, HttpSender } from '../../http/client.ts';
import { KubeApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { resourcePath } from '../../kube/object.ts';
import { SafekeeperClient } from '../../safekeeper/http-api/client.ts';
import { listIfPossible } from './installation.ts';

const SURVEY_TIMEOUT_MS = 5_000;
const SURVEY_CONCURRENCY = 8;

/** The findings about a cluster that no operator reports on. Safekeepers are read through the API server, without a token. */
export async function examine(client: KubeClient, view: ClusterView, signal: AbortSignal): Promise<Finding[]> {
  const {
    pods,
    namespace,
    name,
    spec: { source },
  } = view;
  if (source.kind === 'static') return [];
  const responses = await mapBounded(pods, SURVEY_CONCURRENCY, async (pod) => {
    using deadline = startDeadline(SURVEY_TIMEOUT_MS, 'reading a safekeeper', signal);
    const safekeeper = new SafekeeperClient({
      http: podProxy(client, pod, source.pods),
      url: `http://${pod.metadata.name}`,
    });
    const status = await safekeeper.nodeStatus(deadline.signal).catch(() => undefined);
    if (status === undefined) return [];
    const found = await survey(safekeeper, deadline.signal);
    return [{ id: Number(status.id), url: safekeeper.url, podUid: pod.metadata.uid, reachable: true, found }];
  });
  const status = { safekeepers: responses.flat() };
  const surveys = new Map(status.safekeepers.map(({ id, found }) => [id, found]));
  const identities = learnIdentities(view.identities, status, pods, (id) => surveys.get(id)?.dataDirectory);
  const zones = await readZones(client, pods, signal);
  const rolloutStates = await readRolloutStates(client, namespace, pods, Date.now(), signal).catch(() => undefined);
  const budgets = await listIfPossible(client, DISRUPTION_BUDGETS, namespace, signal);
  const foreign = budgets?.filter(
    (budget) => budget.metadata.name !== `${name}-safekeepers` && selectsAny(budget, pods),
  );
  const unread = (what: string) => [
    finding('Undetermined', `Cannot read the ${what}.`, 'Check with the permission to read them.'),
  ];
  return [
    ...runChecks({
      ...view,
      status,
      identities,
      surveys,
      zones,
      rolloutStates: rolloutStates ?? new Map(),
      conflicts: [],
    }),
    ...(foreign?.map(({ metadata }) => foreignBudget(metadata.name)) ?? unread('PodDisruptionBudgets')),
    ...(rolloutStates === undefined ? unread('workloads') : []),
  ];
}

function podProxy(client: KubeClient, { metadata }: Pod, { scheme, port }: PodDiscovery): HttpSender {
  const base = resourcePath(PODS, { ...metadata, name: `${scheme.toLowerCase()}:${metadata.name}:${port}` }, 'proxy');
  const request = async ({ url }: HttpRequest, signal: AbortSignal) => {
    const { pathname, searchParams } = new URL(url);
    try {
      return {
        status: 200,
        headers: {},
        text: await client.text(base + pathname, Object.fromEntries(searchParams), signal),
      };
    } catch (error) {
      if (error instanceof KubeApiError) return { status: error.code, headers: {}, text: '' };
      throw error;
    }
  };
  return {
    request,
    stream: async (call, signal) => {
      const { text, ...head } = await request(call, signal);
      return { ...head, body: Readable.from([Buffer.from(text)]) };
    },
  };
}
