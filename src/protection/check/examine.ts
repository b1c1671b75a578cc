import { Readable } from 'node:stream';
import type { PodDiscovery } from '../../api/discovery.ts';
import { mapBounded } from '../../base/concurrency.ts';
import { startDeadline } from '../../base/deadline.ts';
import { listIfPossible } from '../api-calls.ts';
import { budgetName, DISRUPTION_BUDGETS, selects } from '../disruptions/budget.ts';
import { rolloutStatesOf } from '../disruptions/rollout-state.ts';
import type { Evidence } from '../findings/evidence.ts';
import { type Finding, finding } from '../findings/finding.ts';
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
import { readOwners } from '../pods/workloads.ts';

const SURVEY_TIMEOUT_MS = 5_000;
const SURVEY_CONCURRENCY = 8;

/**
 * Collects the facts that the checks need, for a cluster whose status no operator has written. It also returns a finding for each kind of
 * object that it could not read. Safekeepers are read through the API server's proxy, without a token.
 */
export async function examine(
  client: KubeClient,
  view: ClusterView,
  discovery: PodDiscovery,
  signal: AbortSignal,
): Promise<{ readonly evidence: Evidence; readonly unread: Finding[] }> {
  const { pods, namespace, name } = view;
  const responses = await mapBounded(pods, SURVEY_CONCURRENCY, async (pod) => {
    using deadline = startDeadline(SURVEY_TIMEOUT_MS, 'reading a safekeeper', signal);
    const safekeeper = new SafekeeperClient({
      http: podProxy(client, pod, discovery),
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
  const owners = await readOwners(client, namespace, pods, signal).catch(() => undefined);
  const budgets = await listIfPossible(client, DISRUPTION_BUDGETS, namespace, signal);
  const foreign = budgets?.filter(
    (budget) => budget.metadata.name !== budgetName(name) && pods.some((pod) => selects(budget, pod)),
  );
  const nowMs = Date.now();
  const evidence: Evidence = {
    ...view,
    status,
    identities,
    surveys,
    zones,
    nowMs,
    owners: owners ?? new Map(),
    rolloutStates: owners === undefined ? new Map() : rolloutStatesOf(pods, owners, nowMs),
    budgets: foreign === undefined ? undefined : { own: undefined, foreign },
    conflicts: [],
  };
  const unread = [
    ...(budgets === undefined ? ['PodDisruptionBudgets'] : []),
    ...(owners === undefined ? ['workloads'] : []),
  ];
  return {
    evidence,
    unread: unread.map((what) =>
      finding('Undetermined', `Cannot read the ${what}.`, { text: 'Check again as a user who may read them' }),
    ),
  };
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
