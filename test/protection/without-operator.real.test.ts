import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type RunningAgent, startAgent } from '../../src/agent/agent.ts';
import { parseRoster } from '../../src/api/roster.ts';
import { agentOptions, placeTimeline, safekeeperId, TENANT } from '../support/agent/test-agent.ts';
import { PROGRAM, runBuilt } from '../support/cli/run-built.ts';
import { complaints, type OperatorProcess, startOperatorProcess } from '../support/deploy/operator-process.ts';
import { PATIENCE_MS } from '../support/eventually.ts';
import { freePort } from '../support/free-port.ts';
import { startOwnKubeApiserver } from '../support/kubernetes/api-server.ts';
import { findEnvtest } from '../support/kubernetes/find-envtest.ts';
import { type KubeApiserver, kubeconfigOf } from '../support/kubernetes/kube-apiserver.ts';
import { startTethered, type Tethered } from '../support/kubernetes/tethered.ts';

const SYSTEM = 'safekeeper-operator';
const SECRET = 'a-key-that-only-the-pod-has';
const matchLabels = { app: 'sk' };
const WITH_POLICIES = [
  '--feature-gates=MutatingAdmissionPolicy=true',
  '--runtime-config=admissionregistration.k8s.io/v1beta1=true',
];
const poll = (read: () => Promise<string>) =>
  expect.poll(() => read().catch(String), { timeout: PATIENCE_MS, interval: 500 });

const programs = await findEnvtest();
const CONTROLLERS = join('path' in programs ? programs.path : '', 'kube-controller-manager');
const canRun = spawnSync('kubectl', ['version', '--client']).status === 0 && existsSync(CONTROLLERS);
if (!canRun) console.warn('SKIPPED: pods without an operator need kubectl and kube-controller-manager');

function templateOf(args: string[], claimName?: string) {
  const container = {
    name: 'safekeeper',
    image: 'neon',
    command: ['safekeeper', '-D', '$(DATA)', '--remote-storage={bucket_name="wal", bucket_region="here"}'],
    args,
    env: [
      { name: 'DATA', value: '/data/sk' },
      { name: 'AWS_SECRET_ACCESS_KEY', value: SECRET },
    ],
    resources: { requests: { cpu: '100m' } },
    securityContext: { runAsUser: 1000, capabilities: { drop: ['ALL'] } },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const volumes = claimName === undefined ? undefined : [{ name: 'data', persistentVolumeClaim: { claimName } }];
  return { metadata: { labels: matchLabels }, spec: { containers: [container], volumes } };
}

/** Safekeepers 1 and 2 in a StatefulSet, and 3 in a Deployment. */
const WORKLOADS = [
  {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'sk' },
    spec: {
      replicas: 2,
      ordinals: { start: 1 },
      serviceName: 'peers',
      podManagementPolicy: 'Parallel',
      selector: { matchLabels },
      template: templateOf(['--broker-endpoint=http://broker']),
      volumeClaimTemplates: [
        {
          metadata: { name: 'data' },
          spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: 1 } } },
        },
      ],
    },
  },
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'third' },
    spec: {
      strategy: { type: 'Recreate' },
      selector: { matchLabels },
      template: templateOf(['--advertise-pg=third.neon.svc:5454'], 'third'),
    },
  },
];

/** The operator has the permissions of deploy/, and Kubernetes' own controllers run. Agents stand for the pods' safekeepers. */
describe.skipIf(!canRun || process.platform !== 'linux').each([
  { hasPolicies: true, title: 'with MutatingAdmissionPolicy' },
  { hasPolicies: false, title: 'without it' },
])('while no operator runs, $title', ({ hasPolicies }) => {
  let directory: string;
  let server: KubeApiserver;
  let controllers: Tethered;
  let operator: OperatorProcess;
  let port: number;
  const agents: RunningAgent[] = [];

  async function kubectl(line: string, input?: object): Promise<string> {
    const env = { ...process.env, KUBECONFIG: join(directory, 'config'), KUBECACHEDIR: directory };
    const call = promisify(execFile)('kubectl', line.split(' '), { env, cwd: resolve(import.meta.dirname, '../..') });
    call.child.stdin?.on('error', () => undefined).end(JSON.stringify(input));
    return (await call).stdout.trim();
  }
  async function plugin(...words: string[]): Promise<string> {
    const { output, errors } = await runBuilt([...words, `--kubeconfig=${join(directory, 'config')}`]);
    return `${output.toString()}${errors}`.replaceAll(/\s+/g, ' ');
  }
  const status = (path: string) => kubectl(`get skc neon -o jsonpath={.status.${path}}`);
  const pods = async () => JSON.parse(await kubectl('get pods -o json')).items;
  const images = async () => (await pods()).map(({ spec }) => spec.initContainers?.[0].image ?? 'none').join();
  const deletePods = () => kubectl('delete pods --all');
  const changeDirectory = (to: string) => kubectl(`set env statefulset/sk deployment/third DATA=${to}`);

  /** As a kubelet would. */
  async function runPods(): Promise<void> {
    for (const [at, { metadata }] of (await pods()).entries()) {
      const conditions = [{ type: 'Ready', status: 'True' }];
      const patch = { status: { phase: 'Running', podIP: `127.0.53.${at + 1}`, conditions } };
      await kubectl(`patch pod ${metadata.name} --subresource=status --type=merge -p ${JSON.stringify(patch)}`);
    }
  }
  async function startOperator(): Promise<void> {
    operator = await startOperatorProcess({
      program: [process.execPath, PROGRAM],
      flags: ['--no-leader-elect', `--webhook=${SYSTEM}-webhook`, `--webhook-listen=127.0.0.1:${await freePort()}`],
      kubeconfig: kubeconfigOf({ ...server, token: await kubectl(`create token ${SYSTEM} -n ${SYSTEM}`) }, SYSTEM),
      env: { HOSTNAME: 'operator' },
    });
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'without-operator-'));
    const flags = [
      '--enable-admission-plugins=OwnerReferencesPermissionEnforcement',
      ...(hasPolicies ? WITH_POLICIES : []),
    ];
    [server, port] = await Promise.all([startOwnKubeApiserver(flags), freePort()]);
    writeFileSync(join(directory, 'config'), kubeconfigOf(server, 'neon'));
    await kubectl('create namespace neon');
    await kubectl('apply -k deploy');
    await kubectl('apply -k deploy/protection');
    // The test starts the operator, and there is no network of Services here.
    await kubectl(`delete deployment ${SYSTEM} -n ${SYSTEM}`);
    await kubectl(
      `patch service ${SYSTEM}-webhook -n ${SYSTEM} -p {"spec":{"type":"ExternalName","externalName":"localhost"}}`,
    );
    await kubectl(`label namespace ${SYSTEM} pod-security.kubernetes.io/enforce-`);
    await kubectl(`run operator -n ${SYSTEM} --image=operator:7`);
    await kubectl('wait --for=condition=Established crd --all');
    controllers = startTethered(mkdtempSync(join(tmpdir(), 'controllers-')), 'controllers', CONTROLLERS, [
      `--kubeconfig=${join(directory, 'config')}`,
      '--controllers=statefulset,deployment,replicaset,garbagecollector,namespace',
      '--leader-elect=false',
      '--secure-port=0',
    ]);
    for (const id of [1, 2, 3]) {
      const disk = join(directory, `${id}`);
      mkdirSync(disk);
      await placeTimeline(disk, { snapshot: 'gen0_v9', tenantId: TENANT, timelineId: '1'.repeat(32) });
      const options = { ...agentOptions(disk), safekeeperId: safekeeperId(id), host: `127.0.53.${id}`, port };
      agents.push(await startAgent(options, new AbortController().signal));
    }
    await kubectl('create -f -', { apiVersion: 'v1', kind: 'List', items: WORKLOADS });
  });

  afterAll(async () => {
    await operator?.[Symbol.asyncDispose]();
    await controllers?.cut();
    for (const agent of agents) await agent[Symbol.asyncDispose]();
    await server[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true });
  });

  test('the status says what gives new pods the container', async () => {
    await poll(images).toBe('none,none,none');
    await runPods();
    await startOperator();
    const spec = { discovery: { pods: { port, selector: { matchLabels } } }, protection: { injectRestore: true } };
    const type = { apiVersion: 'safekeeper.dev/v1alpha1', kind: 'SafekeeperCluster' };
    await kubectl('create -f -', { ...type, metadata: { name: 'neon' }, spec });
    await poll(() => status('protection.identities[*].id')).toBe('1 2 3');
    await poll(() => status('protection.injection.by')).toBe(hasPolicies ? 'Policy' : 'Webhook');
  });

  test('check names the gap that Ignore leaves, and its command closes it', async () => {
    const [, command = ''] =
      /can lack the restore container.*?`kubectl (patch [^`]+)`/.exec(await plugin('check')) ?? [];
    await kubectl(command.replaceAll("'", ''));
    await poll(() => kubectl('get mutatingwebhookconfigurations -o jsonpath={..failurePolicy}')).toBe('Ignore Fail');
    await poll(() => plugin('check')).not.toContain('can lack the restore container');
  });

  test('beside a running operator each new pod gets one container, from the webhook', async () => {
    await deletePods();
    await poll(images).toBe('operator:7,operator:7,operator:7');
    for (const { metadata, spec } of await pods()) {
      expect([spec.initContainers.length, spec.volumes.length]).toEqual([1, 2]);
      expect(metadata.annotations['safekeeper.dev/injected-by']).toBe(hasPolicies ? 'Webhook' : undefined);
    }
    await runPods();
    await poll(() => status('safekeepers[*].reachable')).toBe('true true true');
    expect(complaints(operator)).toEqual([]);
  });

  test.runIf(hasPolicies)('the policy gives new pods the same container, and their peers by name', async () => {
    const before = await pods();
    // An orderly shutdown, in which the operator outlives the pods.
    await kubectl('scale statefulset/sk deployment/third --replicas=0');
    await poll(() => status('protection.findings[*].reason')).toContain('NoPods');
    await operator[Symbol.asyncDispose]();
    await kubectl('scale statefulset/sk --replicas=2');
    await kubectl('scale deployment/third --replicas=1');
    await poll(images).toBe('operator:7,operator:7,operator:7');
    const after = await pods();
    const additions = ({ spec }) => [spec.initContainers, spec.volumes];
    expect(after.map(additions)).toEqual(before.map(additions));
    const rosters = after.map(({ metadata }) => parseRoster(metadata.annotations['safekeeper.dev/roster']));
    expect(rosters.map((roster) => roster?.id)).toEqual([1, 2, 3]);
    expect(rosters[0]?.peers.map(({ url }) => url)).toEqual([
      `http://sk-2.peers.neon.svc:${port}`,
      `http://third.neon.svc:${port}`,
    ]);
    expect(JSON.stringify(after)).toContain(SECRET);
    expect(await kubectl('get mutatingadmissionpolicies -o json')).not.toContain(SECRET);
    expect(await kubectl('run other --image=any --dry-run=server -o jsonpath={.spec.initContainers}')).toBe('');
  });

  test('a pod that would lack the container waits, and follows the operator in spite of its back-off', async () => {
    await operator[Symbol.asyncDispose]();
    // The policy must not refill the directory that it knows.
    if (hasPolicies) await changeDirectory('/data/elsewhere');
    await deletePods();
    // Each change is one more failure, which doubles the controllers' pause: to over ten minutes.
    for (let count = 0; count < 18; count++) await kubectl(`annotate --overwrite sts,rs --all count=${count}`);
    expect(await images()).toBe('');
    await startOperator();
    await poll(images).toBe('operator:7,operator:7,operator:7');
    await runPods();
  });

  test('after the deletion of its namespace nothing of the operator blocks', async () => {
    const leftovers = `pdb,mutatingwebhookconfigurations${hasPolicies ? ',mutatingadmissionpolicies,mutatingadmissionpolicybindings' : ''}`;
    await poll(() => kubectl('get pdb -o jsonpath={..ownerReferences[*].kind}')).toBe('MutatingWebhookConfiguration');
    await operator[Symbol.asyncDispose]();
    await kubectl('label pod sk-1 safekeeper.dev/guarded=neon');
    const roll = () =>
      kubectl('delete pod sk-1 --dry-run=server --as=system:serviceaccount:kube-system:statefulset-controller');
    await poll(roll).toContain('a replica to spare');
    await kubectl(`delete namespace ${SYSTEM}`);
    await poll(() => kubectl(`get ${leftovers} -o name`)).toBe('');
    await poll(roll).toContain('deleted');
    // The API server forgets a policy a moment after its deletion.
    await poll(() =>
      kubectl('get pod sk-1 -o name')
        .then(deletePods)
        .then(() => setTimeout(1_000))
        .then(images),
    ).toBe('none,none,none');
  });
});
