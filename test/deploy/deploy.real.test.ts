import { execFile, spawnSync } from 'node:child_process';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type RunningAgent, startAgent } from '../../src/agent/agent.ts';
import { agentOptions, placeTimeline, safekeeperId, TENANT } from '../support/agent/test-agent.ts';
import { startOwnKubeApiserver } from '../support/kubernetes/api-server.ts';
import { openDoor } from '../support/kubernetes/door.ts';
import { type KubeApiserver, kubeconfigOf } from '../support/kubernetes/kube-apiserver.ts';
import { type BuiltImage, buildImage } from '../support/deploy/image.ts';
import { complaints, type OperatorProcess, startOperatorProcess } from '../support/deploy/operator-process.ts';

const REPOSITORY = resolve(import.meta.dirname, '../..');
const SYSTEM = 'safekeeper-operator';
const ACCOUNT = `system:serviceaccount:${SYSTEM}:${SYSTEM}`;
const LEADS = 'leader_election_leader{name="safekeeper-operator"}';
const TIMELINES = ['1', '2'].map((digit) => digit.repeat(32));

/** Expected log messages while the operator's token is refused. */
const DURING_EXPIRY = ['Event not sent', 'Lease not renewed', 'Reconcile failed', 'Safekeeper lost timelines'];

const hasKubectl = spawnSync('kubectl', ['version', '--client']).status === 0;
if (!hasKubectl) console.warn('SKIPPED: kubectl is not on the PATH, so what deploy/ installs was not tried');

/** Everything in deploy/ on a real API server. The operator has its account, its role and its image. */
describe.skipIf(!hasKubectl)('deploy/', () => {
  let server: KubeApiserver;
  let directory: string;
  let image: BuiltImage;
  let agents: Array<{ url: string; dataDirectory: string; agent: RunningAgent }>;
  let operators: OperatorProcess[] = [];

  beforeAll(async () => {
    [server, image] = await Promise.all([startOwnKubeApiserver(), buildImage()]);
    directory = await mkdtemp(join(tmpdir(), 'deploy-'));
    // The operator runs as another user.
    await chmod(directory, 0o755);
    await writeFile(join(directory, 'kubeconfig'), kubeconfigOf(server));
    agents = await Promise.all([1, 2, 3].map((id) => startSafekeeper(id)));
  });

  afterAll(async () => {
    for (const operator of operators) await operator[Symbol.asyncDispose]();
    for (const { agent, dataDirectory } of agents) {
      await agent[Symbol.asyncDispose]();
      rmSync(dataDirectory, { recursive: true, force: true });
    }
    image[Symbol.dispose]();
    await server[Symbol.asyncDispose]();
    await rm(directory, { recursive: true });
  });

  async function kubectl(...args: string[]): Promise<{ stdout: string; stderr: string }> {
    const env = {
      ...process.env,
      KUBECONFIG: join(directory, 'kubeconfig'),
      KUBECACHEDIR: join(directory, 'cache'),
      KUBE_EDITOR: 'sed -i s/gracePeriod:.*/gracePeriod:\\ 16s/',
    };
    return await promisify(execFile)('kubectl', args, { env, cwd: REPOSITORY });
  }
  const output = async (...args: string[]) => (await kubectl(...args)).stdout.trim();
  const manifest = async (name: string, object: unknown) => {
    await writeFile(join(directory, name), JSON.stringify(object));
    return join(directory, name);
  };

  async function startOperator(name: string): Promise<OperatorProcess> {
    const token = await output('create', 'token', SYSTEM, '-n', SYSTEM);
    const kubeconfig = kubeconfigOf({ ...server, token }, SYSTEM);
    const operator = await startOperatorProcess({
      program: image.program,
      flags: [],
      kubeconfig,
      env: { HOSTNAME: name },
    });
    operators.push(operator);
    return operator;
  }

  test('installs without a warning, and a second time changes nothing', async () => {
    const first = await kubectl('apply', '-k', 'deploy');
    // Pod security would print warnings here.
    expect(first.stderr).toBe('');
    expect(first.stdout.split('\n').filter((line) => line.endsWith('created'))).toHaveLength(21);
    await kubectl('wait', '--for=condition=Established', 'crd', '--all', '--timeout=20s');
    const second = await output('apply', '-k', 'deploy');
    // kubectl sends the selector of a PodDisruptionBudget each time, which changes nothing: the diff is empty.
    const changed = second.split('\n').filter((line) => !line.endsWith('unchanged'));
    expect(changed.filter((line) => !line.startsWith('poddisruptionbudget.policy/'))).toEqual([]);
    expect(await output('diff', '-k', 'deploy')).toBe('');
    expect((await kubectl('apply', '--dry-run=server', '-k', 'deploy')).stderr).toBe('');
  });

  test('the samples are accepted', async () => {
    await kubectl('create', 'namespace', 'neon', '--save-config');
    const applied = await kubectl('apply', '--dry-run=server', '-f', 'deploy/samples');
    expect(applied.stderr).toBe('');
    expect(applied.stdout).toMatch(/safekeepercluster.safekeeper.dev\/neon created/);
  });

  test.each(['deploy/restore', 'deploy/restore-secure', 'deploy/restore-openshift', 'deploy/example'])(
    '%s is accepted without a warning of pod security',
    async (directory) => {
      const applied = await kubectl('apply', '--dry-run=server', '-k', directory);
      expect(applied.stderr).toBe('');
      expect(applied.stdout).toMatch(/statefulset.apps\/safekeeper created/);
    },
  );

  test('deploy/restore can also be applied as plain files', async () => {
    expect(await output('apply', '--dry-run=server', '-f', 'deploy/restore/')).toContain('statefulset.apps/safekeeper');
  });

  test('the role has the necessary permissions and no others', async () => {
    const can = async (...what: string[]) =>
      await output('auth', 'can-i', ...what, '--as', ACCOUNT, '-n', 'neon').catch(({ stdout }: { stdout: string }) =>
        stdout.trim(),
      );
    expect(await can('patch', 'safekeepertimelines.safekeeper.dev', '--subresource=status')).toBe('yes');
    // For an operator of that namespace.
    const lease = ['update', 'leases/safekeeper-operator-neon'];
    expect(await output('auth', 'can-i', ...lease, '--as', ACCOUNT, '-n', SYSTEM)).toBe('yes');
    for (const forbidden of [
      ['patch', 'safekeepertimelines.safekeeper.dev'],
      ['delete', 'safekeeperclusters.safekeeper.dev'],
      ['list', 'secrets'],
      ['create', 'secrets'],
      ['create', 'configmaps'],
      ['patch', 'configmaps/coredns'],
      ['delete', 'pods'],
      ['create', 'pods'],
      ['get', 'leases'],
      ['list', 'nodes'],
      ['patch', 'pods'],
      ['escalate', 'clusterroles'],
    ]) {
      expect(await can(...forbidden), forbidden.join(' ')).toBe('no');
    }
  });

  test('the operator heals with that account, and no request is denied', async () => {
    const operator = await startOperator('operator-0');
    const cluster = {
      apiVersion: 'safekeeper.dev/v1alpha1',
      kind: 'SafekeeperCluster',
      metadata: { name: 'main', namespace: 'neon' },
      spec: {
        safekeepers: agents.map(({ url }, index) => ({ id: index + 1, url })),
        inventory: { interval: '2s' },
        recovery: { gracePeriod: '15s' },
      },
    };
    const file = await manifest('cluster.json', cluster);
    expect(await output('diff', '-f', file).catch(({ stdout }: { stdout: string }) => stdout)).toContain('+kind: Safe');
    expect(await output('apply', '--dry-run=server', '-f', file)).toContain('(server dry run)');
    expect(await output('apply', '-f', file)).toContain('safekeepercluster.safekeeper.dev/main created');
    const found = () => output('get', 'skt', '-n', 'neon', '-o', 'name').then(countLines);
    await expect.poll(found).toBe(TIMELINES.length);
    await kubectl('wait', '-n', 'neon', '--for=condition=Ready', 'skt', '--all', '--timeout=30s');
    await kubectl('wait', '-n', 'neon', '--for=condition=Ready', 'skc/main', '--timeout=30s');

    await expect.poll(() => output('get', 'configmaps', '-n', 'neon')).toContain('safekeeper-operator-ledger-0');

    await wipe(1);
    await kubectl('wait', '-n', 'neon', '--for=condition=Ready=False', 'skt', '--all', '--timeout=30s');
    await kubectl('wait', '-n', 'neon', '--for=condition=Ready', 'skt', '--all', '--timeout=60s');
    const described = await output('describe', 'skt', '-n', 'neon');
    for (const word of ['ReplicaLost', 'RecoveryStarted', 'Recovered', 'Safe: every member']) {
      expect(described).toContain(word);
    }
    expect(await output('get', 'skt', '-n', 'neon')).toContain('3/3');

    await kubectl('edit', '-n', 'neon', 'skc', 'main');
    expect(await output('get', '-n', 'neon', 'skc', 'main', '-o', 'jsonpath={.spec.recovery.gracePeriod}')).toBe('16s');
    const seen = () => output('get', '-n', 'neon', 'skc', 'main', '-o', 'jsonpath={.status.observedGeneration}');
    await expect.poll(seen).toBe('2');

    expect(await operator.metric(LEADS)).toBe(1);
    expect((await fetch(`${operator.url}/readyz`)).status).toBe(200);
    expect(complaints(operator)).toEqual(['Safekeeper lost timelines']);
  });

  test('the GitOps example shows no drift after the operator has read it', async () => {
    const example = ['-k', 'deploy/gitops/neon'];
    const serverSide = ['--server-side', '--force-conflicts', '--field-manager=gitops'];
    await kubectl('apply', ...example);
    const objects = ['skc/neon', 'skt/neon-1f359dd6-9e4c8f36063c6c6e93bc20d65a820f3d'];
    await kubectl('wait', '-n', 'neon', '--for=condition=Ready=False', ...objects, '--timeout=30s');
    expect(await output('diff', ...example)).toBe('');
    await kubectl('apply', ...serverSide, ...example);
    expect(await output('diff', ...serverSide, ...example)).toBe('');
    await kubectl('delete', '-n', 'neon', ...objects);
  });

  test('a second replica is ready, and takes over when the first is stopped', async () => {
    const [first] = operators;
    const second = await startOperator('operator-1');
    // Ready as soon as it has read the lease.
    await expect.poll(async () => (await fetch(`${second.url}/readyz`)).status).toBe(200);
    expect((await second.metric(LEADS)) ?? 0).toBe(0);
    first?.signal('SIGTERM');
    expect(await first?.ended).toBe(0);
    await expect.poll(() => second.metric(LEADS)).toBe(1);
    await expect.poll(() => second.log().map(({ msg }) => msg)).toContain('Controllers are running');
    expect(complaints(second)).toEqual([]);
  });

  test('an expired token is read again, and nothing is lost', async () => {
    // Stopped in order, so that the lease is free at once.
    for (const operator of operators) {
      operator.signal('SIGTERM');
      await operator.ended;
    }
    const uid = await output('get', 'serviceaccount', SYSTEM, '-n', SYSTEM, '-o', 'jsonpath={.metadata.uid}');
    // The API server accepts a token for a minute longer than it says.
    const token = (lifetimeSeconds: number) =>
      server.serviceAccountToken({ namespace: SYSTEM, name: SYSTEM, uid }, lifetimeSeconds - 60);
    const tokenFile = join(directory, 'token');
    const old = token(20);
    await writeFile(tokenFile, old, { mode: 0o644 });
    const operator = await startOperatorProcess({
      program: image.program,
      flags: [],
      kubeconfig: kubeconfigOf({ url: server.url, ca: server.ca, tokenFile }, SYSTEM),
    });
    operators.push(operator);
    await expect.poll(() => operator.metric(LEADS)).toBe(1);

    await using door = await openDoor(server);
    const status = async () => {
      const headers = { authorization: `Bearer ${old}` };
      return (await fetch(`${door.url}/apis/safekeeper.dev/v1alpha1/safekeepertimelines`, { headers })).status;
    };
    await expect.poll(status, { interval: 200 }).toBe(401);
    await wipe(1);
    await expect.poll(() => complaints(operator).length).toBeGreaterThan(0);
    await writeFile(tokenFile, token(600));
    await kubectl('wait', '-n', 'neon', '--for=condition=Ready=False', 'skt', '--all', '--timeout=30s');
    await kubectl('wait', '-n', 'neon', '--for=condition=Ready', 'skt', '--all', '--timeout=60s');
    const unlisted = operator.log().filter(({ level, msg }) => level !== 'info' && !DURING_EXPIRY.includes(msg));
    expect(unlisted).toEqual([]);
  });

  async function startSafekeeper(id: number) {
    const dataDirectory = mkdtempSync(join(tmpdir(), `safekeeper-${id}-`));
    for (const timelineId of TIMELINES) {
      await placeTimeline(dataDirectory, { snapshot: 'gen0_v9', tenantId: TENANT, timelineId });
    }
    const options = { ...agentOptions(dataDirectory), safekeeperId: safekeeperId(id) };
    const agent = await startAgent(options, new AbortController().signal);
    return { url: agent.url, dataDirectory, agent };
  }

  /** Deletes its disk and restarts it at the same address. */
  async function wipe(index: number): Promise<void> {
    const victim = agents[index]!;
    await victim.agent[Symbol.asyncDispose]();
    rmSync(victim.dataDirectory, { recursive: true, force: true });
    mkdirSync(victim.dataDirectory);
    const options = {
      ...agentOptions(victim.dataDirectory),
      safekeeperId: safekeeperId(index + 1),
      port: Number(new URL(victim.url).port),
    };
    victim.agent = await startAgent(options, new AbortController().signal);
  }
});

function countLines(text: string): number {
  return text === '' ? 0 : text.split('\n').length;
}
