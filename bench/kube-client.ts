// Whether our own Kubernetes client earns its lines: CPU time and connections for the same calls as client-node.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { CoreV1Api, KubeConfig } from '@kubernetes/client-node';
import { interactiveRuntime } from '../src/cli/options/kube-options.ts';
import { fixedAccess } from '../src/kube/access/kube-access.ts';
import { CONFIG_MAPS } from '../src/kube/core-objects.ts';
import { KubeClient } from '../src/kube/kube-client.ts';
import { median } from './pairs.ts';

const [CALLS, ROUNDS] = [500, 7];
const NAME = { namespace: 'bench', name: 'map' };

/** Answers with the number of connections so far. */
function serve(): void {
  let connections = 0;
  const server = createServer((_request, response) => {
    response.setHeader('content-type', 'application/json');
    response.end(
      JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: NAME, data: { n: `${connections}` } }),
    );
  });
  server.on('connection', () => connections++);
  server.listen(0, '127.0.0.1', () => process.send?.(`http://127.0.0.1:${server.address().port}`));
  process.on('disconnect', () => process.exit());
}

async function measure(get: () => Promise<{ data?: Record<string, string> }>) {
  const first = Number((await get()).data?.n);
  const before = process.cpuUsage();
  let last = first;
  for (let call = 0; call < CALLS; call++) last = Number((await get()).data?.n);
  const { user, system } = process.cpuUsage(before);
  return { cpuMs: Math.round((user + system) / 1_000), connections: last - first };
}

async function compare(): Promise<void> {
  const child = fork(import.meta.filename, ['serve']);
  const [server] = (await once(child, 'message')) as [string];
  const config = new KubeConfig();
  config.loadFromClusterAndUser({ name: 'bench', server, skipTLSVerify: true }, { name: 'bench' });
  const library = config.makeApiClient(CoreV1Api);
  await using own = new KubeClient(
    fixedAccess({ server, headers: {}, tls: {}, namespace: undefined }),
    interactiveRuntime(),
  );
  const ratios: number[] = [];
  for (let round = 0; round <= ROUNDS; round++) {
    const ours = await measure(() => own.get(CONFIG_MAPS, NAME, AbortSignal.timeout(60_000)));
    const theirs = await measure(() => library.readNamespacedConfigMap(NAME));
    console.log(JSON.stringify({ calls: CALLS, ours, clientNode: theirs }));
    // The first round warms up.
    if (round > 0) ratios.push(theirs.cpuMs / ours.cpuMs);
  }
  console.log(`median ratio ${median(ratios).toFixed(2)}`);
  child.disconnect();
}

await (process.argv[2] === 'serve' ? serve() : compare());
