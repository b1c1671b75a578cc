import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { createLogger } from '../../src/base/log.ts';
import { listen } from '../../src/http/server.ts';
import { ensureCertificate } from '../../src/protection/webhook/certificate.ts';
import { NODE_IS_TAKEN } from '../../src/protection/webhook/claim-guard.ts';
import { admissionHandler } from '../../src/protection/webhook/handler.ts';
import { register } from '../../src/protection/webhook/registration.ts';
import { PATIENCE_MS } from '../support/eventually.ts';
import { startOwnKubeApiserver } from '../support/kubernetes/api-server.ts';
import { findEnvtest } from '../support/kubernetes/find-envtest.ts';
import { kubeconfigOf } from '../support/kubernetes/kube-apiserver.ts';
import { startTethered } from '../support/kubernetes/tethered.ts';
import { nodeNamed } from '../support/protection/nodes.ts';

const never = new AbortController().signal;
const SELECTED_NODE = 'volume.kubernetes.io/selected-node';
const poll = (read: () => Promise<unknown>) => expect.poll(read, { timeout: PATIENCE_MS, interval: 500 });

const programs = await findEnvtest();
const SCHEDULER = join('path' in programs ? programs.path : '', 'kube-scheduler');
const canRun = spawnSync('kubectl', ['version', '--client']).status === 0 && existsSync(SCHEDULER);
if (!canRun) console.warn('SKIPPED: the guard of a new claim needs kubectl and kube-scheduler');

const named = (apiVersion: string, kind: string, name: string, rest = {}) => ({
  apiVersion,
  kind,
  metadata: { name },
  ...rest,
});
const claimNamed = (name: string) =>
  named('v1', 'PersistentVolumeClaim', name, {
    spec: { storageClassName: 'local', accessModes: ['ReadWriteOnce'], resources: { requests: { storage: 1 } } },
  });
const OBJECTS = [
  named('v1', 'Secret', 'hook'),
  named('v1', 'Service', 'hook', { spec: { type: 'ExternalName', externalName: 'localhost' } }),
  named('admissionregistration.k8s.io/v1', 'MutatingWebhookConfiguration', 'hook'),
  named('storage.k8s.io/v1', 'StorageClass', 'local', {
    provisioner: 'example.com/local',
    volumeBindingMode: 'WaitForFirstConsumer',
  }),
  claimNamed('new'),
  claimNamed('other'),
  named('v1', 'Pod', 'next', {
    spec: {
      containers: [{ name: 'a', image: 'a' }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'new' } }],
    },
  }),
];

test.skipIf(!canRun)(
  "Kubernetes' scheduler cannot put a new volume on an avoided node, with or without an operator",
  async () => {
    await using server = await startOwnKubeApiserver(['--disable-admission-plugins=TaintNodesByCondition']);
    const directory = mkdtempSync(join(tmpdir(), 'claim-guard-'));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const config = join(directory, 'config');
    writeFileSync(config, kubeconfigOf(server));
    const kubectl = async (line: string, input?: object) => {
      const env = { ...process.env, KUBECONFIG: config, KUBECACHEDIR: directory };
      const call = promisify(execFile)('kubectl', [...line.split(' '), '-o', 'json'], { env });
      call.child.stdin?.on('error', () => undefined).end(JSON.stringify(input));
      return JSON.parse((await call).stdout);
    };
    const client = {
      get: ({ plural }, { name }) => kubectl(`get ${plural} ${name}`),
      replace: (_type, object) => kubectl('replace -f -', object),
    };
    const addNode = (name: string) =>
      kubectl('create -f -', { ...nodeNamed(name), status: { allocatable: { pods: '9' } } });
    const schedulersMessage = async () => (await kubectl('get pod next')).status.conditions?.[0].message ?? '';
    const chosenNode = async () => (await kubectl('get pvc new')).metadata.annotations?.[SELECTED_NODE];
    for (const object of OBJECTS) await kubectl('create -f -', object);

    const service = { namespace: 'default', name: 'hook' };
    const certificate = await ensureCertificate(client, service, Date.now(), never);
    const current = async () => certificate;
    const handler = admissionHandler({ client, image: 'a', clock: systemClock, log: createLogger('silent') });
    let isDown = false;
    const serve = (request, response) => (isDown ? request.destroy() : handler(request, response));
    await using webhook = await listen(serve, { host: '127.0.0.1', port: 0, tls: { current, refresh: current } });
    const endpoint = {
      service: { ...service, port: Number(new URL(webhook.url).port) },
      caBundle: () => certificate.ca,
    };
    const guardedClaim = { claim: 'new', avoidNodes: ['taken'] };
    const inject = { selector: { matchLabels: { app: 'sk' } }, failurePolicy: 'Ignore', guardedClaim };
    const guard = () => register(client, endpoint, { namespace: 'default', name: 'neon' }, { inject }, never);
    await guard();
    await guard();
    expect((await kubectl('get mutatingwebhookconfigurations hook')).metadata.generation, 'one write').toBe(2);
    await poll(() =>
      kubectl(`annotate pvc new ${SELECTED_NODE}=taken --dry-run=server`).then(String, String),
    ).toContain(NODE_IS_TAKEN);

    await addNode('taken');
    const scheduler = startTethered(directory, 'kube-scheduler', SCHEDULER, [
      `--kubeconfig=${config}`,
      '--leader-elect=false',
      '--secure-port=0',
    ]);
    onTestFinished(() => scheduler.cut());
    await poll(schedulersMessage).toContain(NODE_IS_TAKEN);
    isDown = true;
    await poll(schedulersMessage).toContain('failed calling webhook');
    expect(await chosenNode()).toBeUndefined();

    // No other change of a claim needs the webhook.
    await kubectl(`annotate pvc other ${SELECTED_NODE}=taken`);
    await kubectl('label pvc new team=a');
    // The other safekeeper's pod would fill its node again.
    await kubectl('patch node taken -p {"spec":{"unschedulable":true}}');
    await addNode('free');
    await poll(chosenNode).toBe('free');
  },
);
