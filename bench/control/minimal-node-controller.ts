// The Go controller's requests and nothing else, with undici and JSON.parse: the part of the operator's CPU time that is Node's.
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { Agent, Pool, request } from 'undici';
import { mapBounded } from '../../src/base/concurrency.ts';

const WORKERS = 16;
const API_VERSION = 'safekeeper.dev/v1alpha1';
const MESSAGE = 'Safe: every member has its replica.';
const CONDITIONS = ['Ready', 'Reconciling', 'Stalled', 'Paused', 'QuorumIntact'];

const { url, ca, token, namespace } = await json(process.stdin);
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

async function readReplica({ id, url }, { tenantId, timelineId }) {
  const { body } = await request(`${url}/v1/tenant/${tenantId}/timeline/${timelineId}`, { dispatcher });
  const status = await body.json();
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

const { safekeepers } = (await (await call('safekeeperclusters')).json()).items[0].spec;
const list = await (await call('safekeepertimelines')).json();
const cache = new Map();
const events = await call(`safekeepertimelines?watch=1&resourceVersion=${list.metadata.resourceVersion}`);
createInterface(events).on('line', (line) => {
  const { object } = JSON.parse(line);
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
