import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type RunningAgent, startAgent } from '../../src/agent/agent.ts';
import { agentOptions, placeTimeline, safekeeperId, TENANT } from '../support/agent/test-agent.ts';
import { PROGRAM } from '../support/cli/run-built.ts';
import { type OperatorProcess, startOperatorProcess } from '../support/deploy/operator-process.ts';
import { PATIENCE_MS } from '../support/eventually.ts';
import { freePort } from '../support/free-port.ts';
import { startOwnKubeApiserver } from '../support/kubernetes/api-server.ts';
import { type KubeApiserver, kubeconfigOf } from '../support/kubernetes/kube-apiserver.ts';

const SYSTEM = 'safekeeper-operator';
const IDS = [1, 2, 3];
const matchLabels = { app: 'sk' };
const poll = (read: () => Promise<string>) =>
  expect.poll(() => read().catch(String), { timeout: PATIENCE_MS, interval: 500 });

const hasKubectl = spawnSync('kubectl', ['version', '--client']).status === 0;
if (!hasKubectl) console.warn('SKIPPED: kubectl is not on the PATH, so evictions were not tried');

/** The operator has the permissions of deploy/. Agents on loopback addresses stand for the pods' safekeepers. */
describe.skipIf(!hasKubectl || process.platform !== 'linux')('evictions', () => {
  let directory: string;
  let server: KubeApiserver;
  let operator: OperatorProcess;
  let port: number;
  const agents: RunningAgent[] = [];

  async function kubectl(line: string, input?: object): Promise<string> {
    const env = { ...process.env, KUBECONFIG: join(directory, 'config'), KUBECACHEDIR: directory };
    const call = promisify(execFile)('kubectl', line.split(' '), { env, cwd: resolve(import.meta.dirname, '../..') });
    call.child.stdin?.on('error', () => undefined).end(JSON.stringify(input));
    return (await call).stdout.trim();
  }
  const evict = (name: string, deleteOptions = {}) =>
    kubectl(`create --raw /api/v1/namespaces/neon/pods/${name}/eviction -f -`, {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name },
      deleteOptions,
    }).catch(String);
  const tryEviction = (name: string) => evict(name, { dryRun: ['All'] });
  const status = (path: string) => kubectl(`get skc neon -o jsonpath={.status.${path}}`);
  const entries = () => kubectl('get mutatingwebhookconfigurations -o jsonpath={..path}');

  function setReady(id: number, isReady: boolean) {
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
    const patch = { status: { phase: 'Running', podIP: `127.0.52.${id}`, conditions } };
    return kubectl(`patch pod sk-${id} --subresource=status --type=merge -p ${JSON.stringify(patch)}`);
  }
  function createPod(name: string, { namespace = 'neon', labels = {}, container = 'main' } = {}) {
    const spec = { containers: [{ name: container, image: 'none' }] };
    return kubectl('create -f -', { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace, labels }, spec });
  }
  async function startPod(id: number): Promise<void> {
    await createPod(`sk-${id}`, { labels: matchLabels });
    await setReady(id, true);
  }
  /** As the disruption controller would for a budget that lets all pods go. */
  function openBudget(name: string) {
    return kubectl(`get pdb ${name} -o jsonpath={.metadata.generation}`).then((generation) => {
      const counts = { disruptionsAllowed: 3, currentHealthy: 3, desiredHealthy: 0, expectedPods: 3 };
      const patch = { status: { observedGeneration: Number(generation), ...counts } };
      return kubectl(`patch pdb ${name} --subresource=status --type=merge -p ${JSON.stringify(patch)}`);
    });
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'evictions-'));
    [server, port] = await Promise.all([startOwnKubeApiserver(), freePort()]);
    writeFileSync(join(directory, 'config'), kubeconfigOf(server, 'neon'));
    await kubectl('create namespace neon');
    for (const id of IDS) {
      const disk = join(directory, `${id}`);
      mkdirSync(disk);
      await placeTimeline(disk, { snapshot: 'gen0_v9', tenantId: TENANT, timelineId: '1'.repeat(32) });
      const options = { ...agentOptions(disk), safekeeperId: safekeeperId(id), host: `127.0.52.${id}`, port };
      agents.push(await startAgent(options, new AbortController().signal));
      await startPod(id);
    }
    await kubectl('apply -k deploy');
    await kubectl('apply -k deploy/protection');
    // There is no network of Services here.
    await kubectl(
      `patch service ${SYSTEM}-webhook -n ${SYSTEM} -p {"spec":{"type":"ExternalName","externalName":"localhost"}}`,
    );
    await kubectl(`label namespace ${SYSTEM} pod-security.kubernetes.io/enforce-`);
    await createPod('operator', { namespace: SYSTEM, container: 'operator' });
    await kubectl('wait --for=condition=Established crd --all');
    operator = await startOperatorProcess({
      program: [process.execPath, PROGRAM],
      flags: ['--no-leader-elect', `--webhook=${SYSTEM}-webhook`, `--webhook-listen=127.0.0.1:${await freePort()}`],
      kubeconfig: kubeconfigOf({ ...server, token: await kubectl(`create token ${SYSTEM} -n ${SYSTEM}`) }, SYSTEM),
      env: { HOSTNAME: 'operator' },
    });
    const spec = { discovery: { pods: { port, selector: { matchLabels } } } };
    const type = { apiVersion: 'safekeeper.dev/v1alpha1', kind: 'SafekeeperCluster' };
    await kubectl('create -f -', { ...type, metadata: { name: 'neon' }, spec });
  });

  afterAll(async () => {
    await operator?.[Symbol.asyncDispose]();
    for (const agent of agents) await agent[Symbol.asyncDispose]();
    await server[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true });
  });

  test("the webhook answers where a policy keeps the operator's budget open, and only then", async () => {
    await poll(() => status('maintenance.budget')).toBe('neon-safekeepers');
    await poll(() => status('maintenance.allowed')).toBe('true');
    expect(await entries()).toBe('');
    const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: 'one-may-go' } };
    const rule = { apiGroups: ['policy'], apiVersions: ['v1'], resources: ['poddisruptionbudgets'], operations: ['*'] };
    const validations = [{ expression: 'object == null || object.spec.minAvailable < 3' }];
    const policy = { matchConstraints: { resourceRules: [rule] }, validations };
    await kubectl('create -f -', { ...common, kind: 'ValidatingAdmissionPolicy', spec: policy });
    const spec = { policyName: 'one-may-go', validationActions: ['Deny'] };
    await kubectl('create -f -', { ...common, kind: 'ValidatingAdmissionPolicyBinding', spec });
    await poll(() => kubectl('create pdb closed --selector=a=b --min-available=3 --dry-run=server')).toContain(
      'denied',
    );
    await openBudget('neon-safekeepers');
    await setReady(3, false);
    await poll(() => tryEviction('sk-1')).toMatch(/TooManyRequests.*sk-1 has to stay: safekeeper 3 has no ready pod/);
    await setReady(3, true);
    await poll(() => tryEviction('sk-1')).toContain('Success');
    expect(await status('protection.findings[*].reason')).not.toMatch(/Budget|Permission/);
  });

  test("beside another's budget, it lets one of three simultaneous evictions through", async () => {
    await kubectl('create pdb chart --selector=app=sk --min-available=0');
    await poll(() => kubectl('get pdb -o name')).toBe('poddisruptionbudget.policy/chart');
    for (let round = 0; round < 3; round++) {
      await openBudget('chart');
      // A dry run takes no turn.
      for (const id of IDS) await poll(() => tryEviction(`sk-${id}`)).toContain('Success');
      const answers = await Promise.all(IDS.map((id) => evict(`sk-${id}`)));
      const outcomes = answers.map((answer) => /Success|TooManyRequests/.exec(answer)?.[0] ?? answer);
      expect(outcomes.toSorted()).toEqual(['Success', 'TooManyRequests', 'TooManyRequests']);
      await startPod(outcomes.indexOf('Success') + 1);
    }
    expect(await status('protection.findings[*].reason')).not.toContain('ForeignBudget');
  });

  test('other pods go as before, and a pod that had to stay does so when no operator responds', async () => {
    await setReady(3, false);
    await poll(() => tryEviction('sk-1')).toContain('has to stay');
    await createPod('pageserver');
    expect(await evict('pageserver')).toContain('Success');
    await createPod('compute');
    await poll(() => kubectl('get mutatingwebhookconfigurations -o jsonpath={..failurePolicy}')).toContain('Fail');
    await operator[Symbol.asyncDispose]();
    await openBudget('chart');
    await poll(() => tryEviction('sk-1')).toContain('failed calling webhook');
    expect(await evict('compute')).toContain('Success');
  });
});
