import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { isReady, isTerminating, type Pod } from '../../src/protection/pods/pod.ts';
import { placeTimeline, TENANT } from '../support/agent/test-agent.ts';
import { cutPower, follow, run } from './commands.ts';
import { LAYOUTS } from './layouts.ts';
import { explainFailure, removeAll, ROLLED_OUT, diskOf as diskOfExample } from './safekeepers.ts';

const kubectl = (line: string) => run(`kubectl -n neon ${line}`);
const status = (path: string) => kubectl(`get skc neon -o jsonpath='{.status.${path}}'`);
const pods = async () => (JSON.parse(await kubectl('get pods -o json')) as { items: Pod[] }).items;
const serving = async () => (await pods()).filter((pod) => isReady(pod) && !isTerminating(pod));
const untilOpen = () => expect.poll(() => kubectl('get pdb -o jsonpath={..disruptionsAllowed}')).toBe('1');
const untilServing = (count: number) => expect.poll(async () => (await serving()).length).toBe(count);

/** What `kubectl drain` requests; the node itself has to stay, because it is the only one. */
function evict({ metadata: { name } }: Pod): Promise<boolean> {
  const eviction = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } });
  return kubectl(`create --raw /api/v1/namespaces/neon/pods/${name}/eviction -f - <<<'${eviction}'`).then(
    () => true,
    () => false,
  );
}

async function fewestServingDuring(steps: () => Promise<void>): Promise<number> {
  const over = new AbortController();
  const watch = async () => {
    let fewest = Infinity;
    for (; !over.signal.aborted; await sleep(500)) fewest = Math.min(fewest, (await serving()).length);
    return fewest;
  };
  return (await Promise.all([watch(), steps().finally(() => over.abort())]))[0];
}

let image: string;
beforeAll(async () => {
  await removeAll();
  await run('make build image deploy; npm install --global --ignore-scripts .');
  image = await run("kubectl kustomize deploy/restore | awk '/image: ghcr.io/ { image = $2 } END { print image }'");
});
beforeEach(explainFailure);

describe.each(LAYOUTS)('$name', ({ name, workloads, claimOf, objects }) => {
  const apply = () =>
    kubectl(`apply -f - <<<'${JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects(image) })}'`);
  const diskOf = async (id: number) =>
    join(
      process.env['NODE_VOLUMES'] ?? '',
      await kubectl(`get pvc ${claimOf(id)} -o jsonpath={.spec.volumeName}`),
      'sk',
    );

  test(`${name}: what check prints protects safekeepers without generations, one pod at a time`, async () => {
    await run(
      'kubectl create namespace neon; kubectl label namespace neon pod-security.kubernetes.io/enforce=restricted',
    );
    await expect.poll(apply).toBeTruthy();
    await untilServing(3);
    for (const disk of await Promise.all([1, 2, 3].map(diskOf))) {
      for (const digit of 'ab')
        await placeTimeline(disk, { snapshot: 'gen0_v9', tenantId: TENANT, timelineId: digit.repeat(32) });
      await run(`chown -R 1000:1000 ${disk}`);
    }
    await kubectl('delete pods --all');
    await apply();
    await untilServing(3);
    // `check` has findings, and a person's shell lets that pass in a pipe. Nothing would create a bare pod again.
    const typed = { '^kubectl': 'set +o pipefail; kubectl', ...(workloads === undefined && { 'kubectl wait': ':' }) };
    const fewest = await fewestServingDuring(async () => {
      await follow('docs/start/install.md', 'Protect them', typed);
      await expect.poll(() => status('protection.accepted[*].reason')).toBe('MajorityOnOneNode');
      await expect.poll(() => status('protection.findings[*].reason')).toBe(workloads === undefined ? 'NoRestore' : '');
      await untilOpen();
    });
    expect(fewest).toBe(workloads === undefined ? 3 : 2);
  });

  test.runIf(workloads === 'statefulset')(`${name}: after a power cut the same pods are protected again`, async () => {
    const uids = () => kubectl('get pods -o jsonpath={.items[*].metadata.uid}');
    const before = await uids();
    await cutPower();
    await expect.poll(() => status('safekeepers[*].podRestarts'), { timeout: 480_000 }).toMatch(/^[1-9] [1-9] [1-9]$/);
    await untilOpen();
    await expect.poll(() => status('protection.findings[*].reason')).toBe('');
    expect(await uids()).toBe(before);
  });

  test(`${name}: a lost disk is refilled before its safekeeper starts, during a drain and a rollout`, async () => {
    const [lost, ...others] = await pods();
    const fewest = await fewestServingDuring(async () => {
      await kubectl(`delete pvc ${claimOf(1)} --wait=false`);
      expect(await evict(lost!)).toBe(true);
      if (workloads !== undefined) await kubectl(`rollout restart ${workloads}`);
      expect(await Promise.all(others.map(evict))).toEqual([false, false]);
      await expect.poll(() => kubectl('get pvc')).not.toContain('Terminating');
      await apply();
      await expect.poll(() => status('protection.restores[*].timelines')).toBe('2');
      if (workloads !== undefined) await kubectl(`rollout status ${workloads} --timeout=10m`);
      await untilOpen();
    });
    expect(fewest).toBe(2);
    await run(`diff -r --exclude=safekeeper.control ${await diskOf(1)}/${TENANT} ${await diskOf(2)}/${TENANT}`);
    expect(await kubectl('get events --field-selector=reason=DiskRestored')).toContain('restored 2 timelines');
    if (workloads !== undefined) await expect.poll(() => status('protection.findings[*].reason')).toBe('');
  });

  test.runIf(workloads === 'statefulset')(`${name}: the operator restarts a pod that has lost WAL files`, async () => {
    await kubectl(`patch skc neon --type=merge --patch='{"spec": {"inventory": {"verifyInterval": "10s"}}}'`);
    const [disk, other] = await Promise.all([diskOf(2), diskOf(3)]);
    await run(`rm ${disk}/${TENANT}/a*/0*`);
    await expect.poll(() => status('protection.repair.safekeeper')).toBe('2');
    await expect.poll(() => status('protection.restores[*].timelines')).toBe('1 2');
    await expect.poll(() => status('protection.quarantines[*].entries')).toBe('1');
    await untilOpen();
    await run(`ls ${disk}/quarantine/*; diff -r --exclude=safekeeper.control ${disk}/${TENANT} ${other}/${TENANT}`);
  });

  // Only a real safekeeper crashes on it.
  test.runIf(workloads === 'deployment' && (process.env['SAFEKEEPER'] ?? process.env['SAFEKEEPER_IMAGE']))(
    `${name}: the operator restarts a pod that crashes on an empty control file`,
    async () => {
      const [disk, other] = await Promise.all([diskOf(2), diskOf(3)]);
      const pod = await kubectl('get pods -l workload=sk-1 -o name');
      await kubectl(`exec ${pod} -- sh -c ': >/wal/sk/${TENANT}/${'a'.repeat(32)}/safekeeper.control; kill 1'`);
      await expect.poll(() => status('protection.quarantines[*].entries'), { timeout: 180_000 }).toBe('1');
      await untilOpen();
      await run(`diff -r --exclude=safekeeper.control ${disk}/${TENANT} ${other}/${TENANT}`);
    },
  );

  test.runIf(workloads === 'statefulset')(
    `${name}: repair --new-disk replaces a volume whose node is gone`,
    async () => {
      const volume = await kubectl(`get pvc ${claimOf(3)} -o jsonpath={.spec.volumeName}`);
      // The scheduler also obeys the zone of a volume, which can be changed, unlike its node.
      await run(
        `kubectl label pv ${volume} topology.kubernetes.io/zone=gone; kubectl label node node1 topology.kubernetes.io/zone=here`,
      );
      await kubectl('delete pod sk-2');
      await expect.poll(() => status('message')).toContain('the pod cannot be scheduled');
      await run('kubectl safekeepers -n neon repair 3 --new-disk --yes');
      await run('kubectl label node node1 topology.kubernetes.io/zone-');
      await untilServing(3);
      await untilOpen();
      await run(`diff -r --exclude=safekeeper.control ${await diskOf(3)}/${TENANT} ${await diskOf(1)}/${TENANT}`);
    },
  );

  test.runIf(workloads === 'statefulset')(`${name}: a fourth pod starts, and can be scaled away`, async () => {
    await kubectl('scale statefulset sk --replicas=4');
    await expect.poll(() => kubectl('get pdb -o jsonpath={..currentHealthy}')).toBe('4');
    await kubectl('scale statefulset sk --replicas=3');
    await untilServing(3);
    await untilOpen();
  });

  test.runIf(workloads === 'deployment')(
    `${name}: printed patches replace the webhook, and roll out one by one when the guard is turned off`,
    async () => {
      const set = (spec: object) => kubectl(`patch skc neon --type=merge --patch='${JSON.stringify({ spec })}'`);
      await set({ paused: true, protection: { injectRestore: false } });
      await expect.poll(() => status('conditions[?(@.type=="Protected")].observedGeneration')).toBe('2');
      const fewest = await fewestServingDuring(async () => {
        await run('kubectl safekeepers check -n neon --patch | sh -e');
        await set({ paused: false, protection: { guardRollouts: false } });
        await kubectl('rollout status deployment --timeout=10m');
      });
      expect(fewest).toBe(2);
      await expect.poll(() => status('protection.findings[*].reason')).toBe('');
      expect(await kubectl('get pods -l safekeeper.dev/guarded -o name')).toBe('');
    },
  );

  test(`${name}: the namespace can be deleted`, async () => {
    await run('kubectl delete namespace neon --timeout=5m');
    await expect.poll(() => run('kubectl get mutatingwebhookconfigurations -o jsonpath={..failurePolicy}')).toBe('');
  });
});

test('the example: the guide replaces a safekeeper, whose pod then waits, and a later loss heals', async () => {
  await run(`kubectl create namespace neon; make deploy OVERLAY=restore; ${ROLLED_OUT}`);
  for (const disk of await Promise.all([1, 2, 3].map(diskOfExample))) {
    await placeTimeline(disk, { snapshot: 'gen0_v9', tenantId: TENANT, timelineId: 'a'.repeat(32) });
    await run(`chown -R 1000:1000 ${disk}`);
  }
  await kubectl('delete pods -l app=safekeeper; kubectl apply -f deploy/samples/cluster-discovered.yaml');
  await kubectl(`patch skc neon --type=merge --patch='{"spec": {"recovery": {"unknownTimeout": "30s"}}}'`);
  await untilOpen();
  await follow('docs/guides/replacing.md', 'In one StatefulSet');
  await expect.poll(() => kubectl('logs safekeeper-3 -c restore')).toContain('must not run again');
  await expect.poll(() => status('replacements[0].copied')).toBe('1');
  await untilOpen();
  await kubectl('delete pvc/data-safekeeper-1 pod/safekeeper-1');
  await expect.poll(() => status('protection.restores[*].pod')).toBe('safekeeper-1');
});
