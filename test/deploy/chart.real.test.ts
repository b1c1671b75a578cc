import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { startOwnKubeApiserver } from '../support/kubernetes/api-server.ts';
import { type KubeApiserver, kubeconfigOf } from '../support/kubernetes/kube-apiserver.ts';
import { findHelm } from '../support/deploy/helm.ts';

const ROOT = resolve(import.meta.dirname, '../..');
const CHART = join(ROOT, 'deploy/chart');
const NAME = 'safekeeper-operator';

const helm = await findHelm();
const hasKubectl = spawnSync('kubectl', ['version', '--client']).status === 0;
const missing = 'missing' in helm ? helm.missing : hasKubectl ? undefined : 'kubectl is not on the PATH';
if (missing !== undefined) console.warn(`SKIPPED: the Helm chart: ${missing}`);
const program = 'path' in helm ? helm.path : 'helm';

type Manifest = { kind: string; metadata: { name: string; annotations?: object }; spec?: unknown };
type AlertRules = { groups: { rules: { annotations: Record<string, string> }[] }[] };

/** By kind and name. */
function objects(text: string): Record<string, Manifest> {
  const all = parseAllDocuments(text).map((document) => document.toJS() as Manifest | null);
  return Object.fromEntries(
    all.flatMap((each) => (each === null ? [] : [[`${each.kind} ${each.metadata.name}`, each]])),
  );
}

function render(...values: string[]): Record<string, Manifest> {
  const args = ['template', NAME, CHART, '--namespace', NAME, ...values.flatMap((value) => ['--set', value])];
  return objects(execFileSync(program, args, { encoding: 'utf8' }));
}

describe.skipIf(missing !== undefined)('the Helm chart', () => {
  test('makes the same objects as kubectl apply -k deploy/, but for the namespace', () => {
    const expected = objects(execFileSync('kubectl', ['kustomize', join(ROOT, 'deploy')], { encoding: 'utf8' }));
    delete expected[`Namespace ${NAME}`];
    const chart = render();
    for (const { kind, metadata } of Object.values(chart)) {
      if (kind !== 'CustomResourceDefinition') continue;
      // They stay when the chart is uninstalled.
      expect(metadata.annotations).toEqual({ 'helm.sh/resource-policy': 'keep' });
      delete metadata.annotations;
    }
    expect(chart).toEqual(expected);
  });

  test('looks after one namespace with rights in that one alone', () => {
    const chart = render(
      'watchNamespace=neon',
      'statusPage=true',
      'monitoring.enabled=true',
      'networkPolicy.enabled=true',
    );
    const args = [
      'operator',
      '--health-listen',
      ':8080',
      `--webhook=${NAME}-webhook`,
      '--namespace=neon',
      '--status-page',
    ];
    expect(chart[`Deployment ${NAME}`]).toMatchObject({ spec: { template: { spec: { containers: [{ args }] } } } });
    expect(Object.keys(chart)).not.toContain(`ClusterRoleBinding ${NAME}`);
    for (const kind of ['PodMonitor', 'PrometheusRule', 'NetworkPolicy'])
      expect(chart).toHaveProperty([`${kind} ${NAME}`]);
  });

  test('grants what deploy/protection does, and the creation of pods only with its policy', () => {
    const on = (version: string) => {
      const flags = [`--namespace=${NAME}`, `--kube-version=${version}`, '--set=protection.namespaces={neon}'];
      return objects(execFileSync(program, ['template', NAME, CHART, ...flags], { encoding: 'utf8' }));
    };
    const shipped = execFileSync('kubectl', ['kustomize', join(ROOT, 'deploy/protection')], { encoding: 'utf8' });
    expect(on('1.30.0')).toMatchObject(objects(shipped));
    expect(Object.keys(on('1.29.0')).filter((name) => name.endsWith('-dry-runs'))).toEqual([
      `ClusterRole ${NAME}-dry-runs`,
    ]);
  });

  test('a wrong value is refused with its name', () => {
    const run = (value: string) => spawnSync(program, ['template', NAME, CHART, '--set', value], { encoding: 'utf8' });
    const cases = {
      'logLevel=loud': 'logLevel',
      'replicas=many': 'replicas',
      'watchNamspace=neon': 'watchNamspace',
      'image.repository=registry:5000/safekeeper-operator:1.2.3': 'image/repository',
    };
    for (const [value, field] of Object.entries(cases)) {
      const { status, stderr } = run(value);
      expect(status, value).not.toBe(0);
      expect(stderr).toContain(field);
    }
  });

  test('the registry of the image may have a port', () => {
    const image = 'registry:5000/neon/safekeeper-operator';
    const { spec } = render(`image.repository=${image}`, 'image.tag=1.2.3')[`Deployment ${NAME}`] ?? {};
    expect(spec).toMatchObject({ template: { spec: { containers: [{ image: `${image}:1.2.3` }] } } });
  });

  test('the image may be named by its digest, as in earlier versions', () => {
    const digest = 'b5bb9d8014a0f9b1d61e21e796d78dccdf1352f23cd32812f4850b878ae4944c';
    for (const image of ['registry:5000/safekeeper-operator@sha256', 'safekeeper-operator:1.2.3@sha256']) {
      const { spec } = render(`image.repository=${image}`, `image.tag=${digest}`)[`Deployment ${NAME}`] ?? {};
      expect(spec).toMatchObject({ template: { spec: { containers: [{ image: `${image}:${digest}` }] } } });
    }
  });

  test('has the usual settings of pods', () => {
    const digest = `sha256:${'a'.repeat(64)}`;
    const { spec } = render(
      `image.digest=${digest}`,
      'extraEnv[0].name=TZ,extraEnv[0].value=UTC',
      'topologySpreadConstraints[0].topologyKey=zone',
      'containerSecurityContext.readOnlyRootFilesystem=false',
      'serviceAccount.create=false,serviceAccount.name=mine',
    )[`Deployment ${NAME}`]!;
    const container = {
      image: `${NAME}@${digest}`,
      env: expect.arrayContaining([{ name: 'TZ', value: 'UTC' }]),
      securityContext: { readOnlyRootFilesystem: false, allowPrivilegeEscalation: false },
    };
    const spread = { topologyKey: 'zone', labelSelector: { matchLabels: { 'app.kubernetes.io/name': NAME } } };
    const pod = { serviceAccountName: 'mine', containers: [container], topologySpreadConstraints: [spread] };
    expect(spec).toMatchObject({ template: { spec: pod } });
  });

  test('labels all objects, and those for Prometheus, but no selector', () => {
    const chart = render('commonLabels.team=7,monitoring.enabled=true,monitoring.labels.release=metrics');
    for (const [name, object] of Object.entries(chart))
      expect(object, name).toHaveProperty('metadata.labels.team', '7');
    for (const kind of ['PodMonitor', 'PrometheusRule'])
      expect(chart[`${kind} ${NAME}`]).toHaveProperty('metadata.labels.release', 'metrics');
    expect(chart[`Deployment ${NAME}`]).toHaveProperty('spec.selector.matchLabels', { 'app.kubernetes.io/name': NAME });
  });

  test('links each alert to its runbook, as the command in the manual does without Helm', () => {
    const base = 'https://git.example.com/safekeeper-operator/blob/main';
    const annotationsOf = (manifests: Record<string, Manifest>) => {
      const { groups } = manifests[`PrometheusRule ${NAME}`]!.spec as AlertRules;
      return groups.flatMap(({ rules }) => rules.map(({ annotations }) => annotations));
    };
    const plain = annotationsOf(render('monitoring.enabled=true'));
    expect(plain.length).toBeGreaterThan(4);
    expect(plain.filter((each) => 'runbook_url' in each)).toEqual([]);

    const linked = plain.map((each) => ({ ...each, runbook_url: `${base}/${each['runbook']}` }));
    for (const value of [base, `${base}/`])
      expect(annotationsOf(render(`monitoring.enabled=true,monitoring.runbookBaseUrl=${value}`))).toEqual(linked);

    const page = readFileSync(join(ROOT, 'docs/guides/deployment.md'), 'utf8');
    const [, command = ''] = /```sh\n(base=.*?) \|\s+kubectl apply/s.exec(page) ?? [];
    expect(annotationsOf(objects(execFileSync('sh', ['-c', command], { cwd: ROOT, encoding: 'utf8' })))).toEqual(
      linked,
    );
  });

  test('as a dependency it uses neither the name nor the labels of its parent, and warns of nothing', () => {
    const parent = mkdtempSync(join(tmpdir(), 'parent-'));
    onTestFinished(() => rmSync(parent, { recursive: true }));
    cpSync(CHART, join(parent, 'charts', NAME), { recursive: true });
    const dependencies = [{ name: NAME, version: '*', condition: `${NAME}.enabled` }];
    writeFileSync(
      join(parent, 'Chart.yaml'),
      JSON.stringify({ apiVersion: 'v2', name: 'db', version: '1.0.0', dependencies }),
    );
    const values = ['', '.networkPolicy', '.monitoring'].map((part) => `--set=${NAME}${part}.enabled=true`);
    const { stdout, stderr } = spawnSync(program, ['template', 'db', parent, ...values], { encoding: 'utf8' });
    expect(stderr).toBe('');
    expect(objects(stdout)).toHaveProperty([`Deployment db-${NAME}`]);
    expect(stdout).not.toMatch(/: "?db"?$/m);
  });

  describe('on a real API server', () => {
    let server: KubeApiserver;
    let directory: string;

    beforeAll(async () => {
      server = await startOwnKubeApiserver();
      directory = mkdtempSync(join(tmpdir(), 'chart-'));
      writeFileSync(join(directory, 'kubeconfig'), kubeconfigOf(server));
    }, 120_000);

    afterAll(async () => {
      await server[Symbol.asyncDispose]();
      rmSync(directory, { recursive: true });
    });

    async function run(command: string, ...args: string[]): Promise<string> {
      const env = { ...process.env, HOME: directory, KUBECONFIG: join(directory, 'kubeconfig') };
      return (await promisify(execFile)(command, args, { env })).stdout;
    }

    test('installs, upgrades, and leaves the definitions when it goes', { timeout: 180_000 }, async () => {
      await run(program, 'install', NAME, CHART, '--namespace', NAME, '--create-namespace');
      await run(program, 'upgrade', NAME, CHART, '--namespace', NAME, '--set', 'replicas=3');
      const replicas = ['get', 'deployment', NAME, '-n', NAME, '-o', 'jsonpath={.spec.replicas}'];
      expect(await run('kubectl', ...replicas)).toBe('3');
      await run(program, 'uninstall', NAME, '--namespace', NAME);
      expect(await run('kubectl', 'get', 'crds', '-o', 'name')).toContain('safekeeperclusters.safekeeper.dev');
      await expect(run('kubectl', ...replicas)).rejects.toThrow(/not found/);
    });
  });
});
