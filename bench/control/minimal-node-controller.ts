// The Go controller's requests and nothing else, with undici and JSON.parse: the part of the operator's CPU time that is Node's.
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { Agent, Pool, request } from 'undici';
import { mapBounded } from '../../src/base/concurrency.ts';
import type { SafekeeperTimeline } from '../../src/api/resources.ts';
import type { SafekeeperAddress } from './cluster.ts';

interface Listed<Item> {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly [Item, ...Item[]];
}

interface ReplicaJson {
  readonly mconf: { readonly generation: number };
  readonly acceptor_state: { readonly term: number; readonly epoch: number };
  readonly flush_lsn: string;
  readonly commit_lsn: string;
}

type Timeline = SafekeeperTimeline & { readonly spec: Record<'tenantId' | 'timelineId', string> };

const WORKERS = 16;
const API_VERSION = 'safekeeper.dev/v1alpha1';
const MESSAGE = 'Safe: every member has its replica.';
const CONDITIONS = ['Ready', 'Reconciling', 'Stalled', 'Paused', 'QuorumIntact'];

const { url, ca, token, namespace } = (await json(process.stdin)) as Record<
  'url' | 'ca' | 'token' | 'namespace',
  string
>;
const apiServer = new Pool(url, { connect: { ca } });
const dispatcher = new Agent();

async function call(path: string, applied?: object) {
  const { statusCode, body } = await apiServer.request({
    path: `/apis/${API_VERSION}/namespaces/${namespace}/${path}`,
    method: applied === undefined ? 'GET' : 'PATCH',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/apply-patch+yaml' },
    body: JSON.stringify(applied),
  });
  if (statusCode !== 200) throw new Error(await body.text());
  return body;
}

async function readReplica({ id, url }: SafekeeperAddress, { tenantId, timelineId }: Timeline['spec']) {
  const { body } = await request(`${url}/v1/tenant/${tenantId}/timeline/${timelineId}`, { dispatcher });
  const status = (await body.json()) as ReplicaJson;
  return {
    safekeeperId: id,
    state: 'Present',
    observedAt: new Date().toISOString(),
    generation: String(status.mconf.generation),
    term: String(status.acceptor_state.term),
    lastLogTerm: String(status.acceptor_state.epoch),
    flushLsn: status.flush_lsn,
    commitLsn: status.commit_lsn,
  };
}

const clusters = (await (await call('safekeeperclusters')).json()) as Listed<{
  spec: { safekeepers: SafekeeperAddress[] };
}>;
const { safekeepers } = clusters.items[0].spec;
const list = (await (await call('safekeepertimelines')).json()) as Listed<Timeline>;
const cache = new Map<string, Timeline>();
const events = await call(`safekeepertimelines?watch=1&resourceVersion=${list.metadata.resourceVersion}`);
createInterface(events).on('line', (line) => {
  const { object } = JSON.parse(line) as { object: Timeline };
  cache.set(object.metadata.name, object);
});

await mapBounded(list.items, WORKERS, async ({ kind, metadata: { name, generation }, spec }) => {
  const common = { message: MESSAGE, observedGeneration: generation };
  const lastTransitionTime = new Date().toISOString();
  const status = {
    ...common,
    redundancy: '3/3',
    members: safekeepers.map(({ id }) => id),
    replicas: await Promise.all(safekeepers.map((each) => readReplica(each, spec))),
    conditions: CONDITIONS.map((type) => ({
      ...common,
      type,
      status: 'True',
      reason: 'AllReplicasPresent',
      lastTransitionTime,
    })),
  };
  const path = `safekeepertimelines/${name}/status?fieldManager=minimal-controller&force=true`;
  await (await call(path, { apiVersion: API_VERSION, kind, metadata: { name }, status })).json();
});

const { user, system } = process.cpuUsage();
const costs = { cpuSeconds: (user + system) / 1e6, peakMib: process.resourceUsage().maxRSS / 1024 };
process.stdout.write(JSON.stringify(costs), () => process.exit());
