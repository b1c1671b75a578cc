import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import jsonPatch, { type Operation } from 'fast-json-patch';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { NewDisk } from '../../src/api/outages.ts';
import { accessOf, interactiveRuntime } from '../../src/cli/options/kube-options.ts';
import { KubeClient } from '../../src/kube/kube-client.ts';
import { type DiskFacts, readDisk, readSurroundings } from '../../src/protection/nodes/facts.ts';
import { planNewDisk } from '../../src/protection/nodes/new-disk-plan.ts';
import { isWrite, takeStep } from '../../src/protection/nodes/new-disk-steps.ts';
import { type Pod, PODS } from '../../src/protection/pods/pod.ts';
import { isFitNextPod } from '../../src/protection/pods/steering.ts';
import { admit } from '../../src/protection/webhook/admit.ts';
import { runBuilt } from '../support/cli/run-built.ts';
import { PATIENCE_MS } from '../support/eventually.ts';
import { startOwnKubeApiserver } from '../support/kubernetes/api-server.ts';
import { type KubeApiserver, kubeconfigOf } from '../support/kubernetes/kube-apiserver.ts';
import { nodeNamed, volumeOn } from '../support/protection/nodes.ts';
import { pod, threePods, VERIFIED, viewOf } from '../support/protection/views.ts';

const SYSTEM = 'safekeeper-operator';
const AS_OPERATOR = `--as=system:serviceaccount:${SYSTEM}:${SYSTEM}`;
const SINCE = '2020-01-01T00:00:00Z';
const { signal } = new AbortController();
const poll = (read: () => Promise<string>) =>
  expect.poll(() => read().catch(String), { timeout: PATIENCE_MS, interval: 500 });

function safekeeper(id: number, spec: object = {}): Pod {
  const container = { image: 'neon', command: ['safekeeper', '-D', '/data', `--id=${id}`] };
  return pod(id, { container, spec, metadata: { uid: undefined } });
}

function claimOf(id: number) {
  const request = {
    storageClassName: 'local',
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '1Gi' } },
  };
  const metadata = { name: `data-sk-${id - 1}` };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: { ...request, volumeName: `disk-${id}` } };
}

const hasKubectl = spawnSync('kubectl', ['version', '--client']).status === 0;
if (!hasKubectl) console.warn('SKIPPED: kubectl is not on the PATH, so no volume was replaced');

/** With the permissions that `check` prints. No controller runs: test/node has those. */
describe.skipIf(!hasKubectl)('the volume of a node that is gone', () => {
  let directory: string;
  let server: KubeApiserver;

  async function kubectl(line: string, input: object | string = ''): Promise<string> {
    const env = { ...process.env, KUBECONFIG: join(directory, 'config'), KUBECACHEDIR: directory };
    const call = promisify(execFile)('kubectl', line.split(' '), { env, cwd: resolve(import.meta.dirname, '../..') });
    call.child.stdin?.on('error', () => undefined).end(typeof input === 'string' ? input : JSON.stringify(input));
    return (await call).stdout.trim();
  }
  const check = () => runBuilt(['check', `--kubeconfig=${join(directory, 'config')}`]);
  const mayDelete = (namespace: string) =>
    kubectl(`auth can-i delete pvc -n ${namespace} ${AS_OPERATOR}`).catch(() => 'no');

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'volumes-'));
    server = await startOwnKubeApiserver();
    writeFileSync(join(directory, 'config'), kubeconfigOf(server, 'neon'));
    await kubectl('create namespace neon');
    await kubectl('apply -k deploy');
    await kubectl('wait --for=condition=Established crd --all');
    const local = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 'local' } };
    const items = [
      { ...local, provisioner: 'example.com/local', volumeBindingMode: 'WaitForFirstConsumer' },
      ...[1, 2, 3, 4].map((id) =>
        nodeNamed(`node-${id}`, { zone: `zone-${id}`, downSince: id === 3 ? SINCE : undefined }),
      ),
      ...[1, 2, 3].flatMap((id) => [claimOf(id), safekeeper(id)]),
    ];
    await kubectl('create -f -', { apiVersion: 'v1', kind: 'List', items });
    await kubectl('taint nodes --all node.kubernetes.io/not-ready-');
  });

  afterAll(async () => {
    await server[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true });
  });

  test('check prints the setting and its permissions only where volumes are bound to nodes', async () => {
    expect((await check()).output.toString()).not.toMatch(/replaceVolumesAfter|persistentvolume/);
    expect(await mayDelete('neon')).toBe('no');
    for (const id of [1, 2, 3]) await kubectl('create -f -', volumeOn(`disk-${id}`, `node-${id}`));
    const { output, errors } = await check();
    expect(errors).toContain('remove replaceVolumesAfter');
    expect(errors).toMatch(/delete\s+PersistentVolumeClaims/);
    await kubectl('apply -f -', output.toString());
    expect(await kubectl('get skc neon -o jsonpath={.spec.protection.replaceVolumesAfter}')).toBe('10m');
    await poll(() => mayDelete('neon')).toBe('yes');
    expect(await mayDelete('default')).toBe('no');
  });

  test.each([
    '{"spec":{"persistentVolumeReclaimPolicy":"Recycle"}}',
    '{"spec":{"persistentVolumeReclaimPolicy":"Retain","claimRef":{"name":"other"}}}',
    '{"spec":{"persistentVolumeReclaimPolicy":"Retain"},"metadata":{"finalizers":null}}',
    '{"spec":{"persistentVolumeReclaimPolicy":"Retain"},"metadata":{"generateName":"other"}}',
    '{"spec":{"persistentVolumeReclaimPolicy":"Retain","mountOptions":["ro"]}}',
  ])('the operator may not patch a volume with %s', async (patch) => {
    await poll(() => kubectl(`patch pv disk-1 --dry-run=server --type=merge -p ${patch} ${AS_OPERATOR}`)).toContain(
      'only retains volumes',
    );
  });

  test('the steps retain the volume, remove a pod that no kubelet confirms, and create the claim', async () => {
    const kubeconfig = join(directory, 'operator');
    writeFileSync(
      kubeconfig,
      kubeconfigOf({ ...server, token: await kubectl(`create token ${SYSTEM} -n ${SYSTEM}`) }, SYSTEM),
    );
    await using client = new KubeClient(accessOf({ kubeconfig }), interactiveRuntime());
    const healthy = viewOf(threePods({ labels: VERIFIED }));
    const safekeepers = healthy.status.safekeepers!.map((each) => ({ ...each, reachable: each.id !== 3 }));
    async function factsNow(decided: NewDisk | undefined): Promise<DiskFacts> {
      const { items } = await client.list(
        PODS,
        { namespace: 'neon', fieldSelector: 'metadata.name=sk-2' },
        undefined,
        signal,
      );
      const status = { ...healthy.status, safekeepers, internal: { newDisk: decided } };
      const view = { ...healthy, status, pods: [...healthy.pods.slice(0, 2), ...items] };
      return {
        ...(await readSurroundings(client, view, 3, signal)),
        ...(await readDisk(client, 'neon', 'data-sk-2', signal)),
        view,
        id: 3,
        decided,
        outage: { safekeeper: 3, state: 'NotReady', since: SINCE, silentSince: SINCE },
        operator: { delayMs: 1, heldBy: undefined },
        nextPodProblem: undefined,
        nowMs: Date.now(),
      };
    }
    const first = planNewDisk(await factsNow(undefined));
    if (first.kind !== 'Decide') throw new Error(JSON.stringify(first));
    async function takeSteps(): Promise<unknown[]> {
      const step = planNewDisk(await factsNow(first.kind === 'Decide' ? first.disk : undefined));
      return isWrite(step) ? [await takeStep(client, 'neon', step, signal), ...(await takeSteps())] : [];
    }
    // As the eviction from a node that is NotReady leaves it.
    await kubectl('delete pod sk-2 --wait=false');
    expect(await takeSteps()).toEqual([
      'persistentvolume/disk-3 retained',
      'persistentvolumeclaim/data-sk-2 deleted',
      'pod/sk-2 force deleted',
    ]);
    await kubectl('patch pvc data-sk-2 --type=merge -p {"metadata":{"finalizers":null}}');
    expect(await takeSteps()).toEqual(['persistentvolumeclaim/data-sk-2 created']);
    expect(await kubectl('get pvc data-sk-2 -o jsonpath={.spec.storageClassName}/{.spec.volumeName}')).toBe('local/');

    const sent = safekeeper(3, { nodeName: undefined });
    const { patch } = admit((await factsNow(first.disk)).view, sent, 'operator');
    const next = await kubectl('create -f - -o json', jsonPatch.applyPatch(sent, patch as Operation[]).newDocument);
    expect([first.disk.avoidZones, isFitNextPod(JSON.parse(next), first.disk)]).toEqual([['zone-1', 'zone-2'], true]);
  });
});
