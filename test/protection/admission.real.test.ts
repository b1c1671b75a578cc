import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startOwnKubeApiserver } from '../support/kubernetes/api-server.ts';
import { PROGRAM, runBuilt } from '../support/cli/run-built.ts';
import { complaints, type OperatorProcess, startOperatorProcess } from '../support/deploy/operator-process.ts';
import { type KubeApiserver, kubeconfigOf } from '../support/kubernetes/kube-apiserver.ts';
import { PATIENCE_MS } from '../support/eventually.ts';
import { freePort } from '../support/free-port.ts';

const SYSTEM = 'safekeeper-operator';
const CONTROLLER = '--as=system:serviceaccount:kube-system:statefulset-controller';
const poll = (read: () => Promise<string>) =>
  expect.poll(() => read().catch(String), { timeout: PATIENCE_MS, interval: 500 });

function podOf(name: string, container: object) {
  const securityContext = {
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' },
  };
  const containers = [
    {
      name: 'main',
      image: 'neon',
      securityContext,
      volumeMounts: [{ name: 'data', mountPath: '/data' }],
      ...container,
    },
  ];
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: name } }];
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name, labels: { app: 'sk' } }, spec: { containers, volumes } };
}
const safekeeper = (id: number) => podOf(`sk-${id}`, { command: ['safekeeper', '-D', '/data', `--id=${id}`] });

/** The operator has the permissions of deploy/. No pod runs: test/node has that. */
const hasKubectl = spawnSync('kubectl', ['version', '--client']).status === 0;
if (!hasKubectl) console.warn('SKIPPED: kubectl is not on the PATH, so admission was not tried');

describe.skipIf(!hasKubectl)('admission', () => {
  let directory: string;
  let server: KubeApiserver;
  let operator: OperatorProcess;
  let port: number;

  async function kubectl(line: string, input: object | string = ''): Promise<string> {
    const env = { ...process.env, KUBECONFIG: join(directory, 'config'), KUBECACHEDIR: directory };
    const call = promisify(execFile)('kubectl', line.split(' '), { env, cwd: resolve(import.meta.dirname, '../..') });
    call.child.stdin?.on('error', () => undefined).end(typeof input === 'string' ? input : JSON.stringify(input));
    return (await call).stdout.trim();
  }
  const check = (...flags: string[]) => runBuilt(['check', `--kubeconfig=${join(directory, 'config')}`, ...flags]);
  const injected = () =>
    kubectl('create -f - --dry-run=server -o jsonpath={.spec.initContainers[*].image}', safekeeper(4));
  async function startOperator(): Promise<void> {
    const token = await kubectl(`create token ${SYSTEM} -n ${SYSTEM}`);
    operator = await startOperatorProcess({
      program: [process.execPath, PROGRAM],
      flags: ['--no-leader-elect', `--webhook=${SYSTEM}-webhook`, `--webhook-listen=127.0.0.1:${port}`],
      kubeconfig: kubeconfigOf({ ...server, token }, SYSTEM),
      env: { HOSTNAME: 'operator' },
    });
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'admission-'));
    [server, port] = await Promise.all([startOwnKubeApiserver(), freePort()]);
    writeFileSync(join(directory, 'config'), kubeconfigOf(server, 'neon'));
    const metadata = { name: 'neon', labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } };
    await kubectl('create -f -', { apiVersion: 'v1', kind: 'Namespace', metadata });
    await kubectl('create -f -', { apiVersion: 'v1', kind: 'List', items: [1, 2, 3].map(safekeeper) });
  });

  afterAll(async () => {
    await operator?.[Symbol.asyncDispose]();
    await server[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true });
  });

  test('check finds safekeepers before anything is installed; their cluster alone changes no pod', async () => {
    const { code, errors, output } = await check();
    expect([code, errors]).toEqual([
      1,
      expect.stringMatching(/NoCluster.*commits can be lost.*Install the operator[^]*Undetermined/),
    ]);
    await kubectl('apply -k deploy');
    // There is no network of Services here.
    await kubectl(
      `patch service ${SYSTEM}-webhook -n ${SYSTEM} -p {"spec":{"type":"ExternalName","externalName":"localhost"}}`,
    );
    await kubectl(`create -n ${SYSTEM} -f -`, podOf('operator', { name: 'operator', image: 'operator:7' }));
    await kubectl('wait --for=condition=Established crd --all');
    await startOperator();
    await kubectl('apply -f -', output.toString().split('---\n').at(-1));
    await poll(() => kubectl('get skc neon -o jsonpath={.status.conditions[?(@.type=="Protected")].reason}')).toBe(
      'PermissionMissing',
    );
    expect(await injected()).toBe('');
  });

  test("with what check prints, pods get the operator's image and stay restricted", async () => {
    await kubectl('apply -f -', (await check()).output.toString());
    expect(complaints(operator)).toEqual([]);
    await poll(() => kubectl('get skc neon -o jsonpath={.status.protection.findings}')).not.toMatch(
      /Missing|Unavailable/,
    );
    await poll(injected).toBe('operator:7');
    expect((await check('--patch')).output.toString()).toMatch(/pod sk-1 .*--roster=/);
  });

  const findings = () => kubectl('get skc neon -o jsonpath={.status.protection.findings[*].reason}');

  /** A policy of somebody else for new pods. */
  async function demand(name: string, expression: string): Promise<void> {
    const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name } };
    const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }];
    const policy = { matchConstraints: { resourceRules }, validations: [{ expression, message: 'not here' }] };
    await kubectl('create -f -', { ...common, kind: 'ValidatingAdmissionPolicy', spec: policy });
    const spec = { policyName: name, validationActions: ['Deny'] };
    await kubectl('create -f -', { ...common, kind: 'ValidatingAdmissionPolicyBinding', spec });
  }

  test('the operator may create pods only in dry runs', async () => {
    const create = (flags = '') =>
      kubectl(`create -f - --as=system:serviceaccount:${SYSTEM}:${SYSTEM}${flags}`, safekeeper(9));
    await create(' --dry-run=server');
    await expect(create()).rejects.toThrow('only in dry runs');
  });

  test('so may its account under another name, while other accounts create pods as before', async () => {
    const expectCreation = async (account: string, role: string, outcome: string) => {
      await kubectl(`create rolebinding ${account} --clusterrole=${role} --serviceaccount=neon:${account}`);
      const pod = { ...safekeeper(9), metadata: { name: account } };
      await poll(() => kubectl(`create -f - --as=system:serviceaccount:neon:${account}`, pod)).toContain(outcome);
    };
    await kubectl('create clusterrole creator --verb=create --resource=pods');
    await expectCreation('moved', `${SYSTEM}-dry-runs`, 'only in dry runs');
    await expectCreation('administrator', 'cluster-admin', 'created');
    await expectCreation('creator', 'creator', 'created');
  });

  test('after an upgrade, check prints the permission for dry runs that its finding asks for', async () => {
    const messages = () => kubectl('get skc neon -o jsonpath={.status.protection.findings[*].message}');
    await kubectl(`delete rolebinding ${SYSTEM}-dry-runs`);
    await poll(messages).toContain('Cannot try a replacement pod');
    expect(await injected()).toBe('operator:7');
    await kubectl('apply -f -', (await check()).output.toString());
    await poll(messages).not.toContain('Cannot try a replacement pod');
  });

  test('a container that a policy refuses is withheld only with Ignore, also while a quota is used up', async () => {
    const set = (policy: string) =>
      kubectl(`patch skc neon --type=merge -p {"spec":{"protection":{"failurePolicy":"${policy}"}}}`);
    await demand('strict', '!has(object.spec.initContainers)');
    await poll(findings).toContain('RestoreRefused');
    await poll(injected).toContain('not here');
    await set('Ignore');
    await poll(injected).toBe('');
    await kubectl('create quota full --hard=pods=3');
    await kubectl(
      'patch quota full --subresource=status --type=merge -p {"status":{"hard":{"pods":"3"},"used":{"pods":"3"}}}',
    );
    await poll(injected).toContain('exceeded quota');
    await kubectl('delete validatingadmissionpolicybinding strict');
    await poll(findings).not.toMatch(/Refused|WebhookUnavailable/);
    await kubectl('delete quota full');
    await set('Fail');
    await poll(injected).toBe('operator:7');
  });

  test('a refusal that depends on who asks is no alarm, and a real pod overrules it', async () => {
    const messages = () => kubectl('get skc neon -o jsonpath={.status.protection.findings[*].message}');
    await demand('nobody', 'false');
    await poll(findings).toContain('PodRefused');
    await demand('masters', "'system:masters' in request.userInfo.groups");
    await kubectl('delete validatingadmissionpolicybinding nobody');
    await poll(messages).toContain('is not allowed to try a replacement pod');
    await poll(findings).not.toContain('Refused');
    // Times of creation are whole seconds.
    const since = await kubectl('get skc neon -o jsonpath={.status.internal.refusedDryRun.since}');
    await expect.poll(() => Date.now() - Date.parse(since)).toBeGreaterThan(1_000);
    await kubectl('create -f -', safekeeper(6));
    await poll(messages).not.toContain('replacement pod');
    await kubectl('delete validatingadmissionpolicybinding masters');
    await kubectl('delete pod sk-6');
  });

  test('a Secret that only the next pod would miss is a finding', async () => {
    const container = { command: ['safekeeper', '-D', '/data', '--id=7'], envFrom: [{ secretRef: { name: 's3' } }] };
    await kubectl('create -f -', podOf('sk-7', container));
    await poll(findings).toContain('PodWouldNotStart');
    await kubectl('create secret generic s3');
    await poll(findings).not.toContain('PodWouldNotStart');
    await kubectl('delete pod sk-7');
  });

  test('while the operator is down no safekeeper is created without restore, but other pods are', async () => {
    await poll(() => kubectl('get mutatingwebhookconfigurations -o jsonpath={..failurePolicy}')).toBe('Ignore Fail');
    await operator[Symbol.asyncDispose]();
    await poll(injected).toContain('failed calling webhook');
    await kubectl('create -f -', { ...safekeeper(5), metadata: { name: 'other' } });
    const { spec, ...patched } = safekeeper(6);
    const restore = { ...spec.containers[0], name: 'restore', args: ['restore', '--data-dir=/data'] };
    await kubectl('create -f - --dry-run=server', { ...patched, spec: { ...spec, initContainers: [restore] } });
  });

  test('the guard refuses only controllers, only for ready pods, and only while the operator may evict', async () => {
    const byController = () => kubectl(`delete pod sk-1 --dry-run=server ${CONTROLLER}`);
    await kubectl('label pod sk-1 safekeeper.dev/guarded=neon');
    await byController();
    await kubectl(
      'patch pod sk-1 --subresource=status -p {"status":{"conditions":[{"type":"Ready","status":"True"}]}}',
    );
    await poll(byController).toContain('a replica to spare');
    await kubectl('delete pod sk-1 --dry-run=server');
    await kubectl(`delete rolebinding ${SYSTEM}-pods`);
    await poll(byController).toContain('deleted');
    await kubectl('apply -k deploy/protection');
  });

  test('a cluster that was deleted while no operator ran leaves neither webhook nor guard', async () => {
    await kubectl('delete skc neon');
    await startOperator();
    await poll(() => kubectl('get mutatingwebhookconfigurations -o jsonpath={..failurePolicy}')).toBe('');
    await poll(() => kubectl('get pods -l safekeeper.dev/guarded -o name')).toBe('');
  });
});
