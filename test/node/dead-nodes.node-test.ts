import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { HOSTNAME } from '../support/protection/nodes.ts';
import { follow, onNode, run } from './commands.ts';
import { Compute, isReal, PAGESERVER } from './compute.ts';
import {
  createLocalVolumes,
  kubectl,
  NAMES,
  SLOW,
  startNamedSafekeepers,
  status,
  untilSafe,
  volumeOf,
} from './named-safekeepers.ts';
import { explainFailure, removeAll } from './safekeepers.ts';

// Safekeepers 1, 2 and 3 begin on node2, node3 and node4. node1 has the operator and the compute, and is the spare.
const FURTHER = ['node2', 'node3', 'node4'];
const ADDED = 'node5';
const DELAY_S = 20;
const REPAIR = 'kubectl safekeepers repair 3 --new-disk -n neon --yes';

const compute = new Compute();
const outage = (field: string) => status(`protection.outages[0].${field}`);
const nodes = () => kubectl('get pods -o jsonpath={..nodeName}');
const setDelay = (value: string | null) =>
  kubectl(
    `patch skc neon --type=merge --patch='${JSON.stringify({ spec: { protection: { replaceVolumesAfter: value } } })}'`,
  );

/** The first command that the cluster's message names, and that has not been run. Undefined once the cluster is safe. */
async function nextCommand(done: readonly string[]): Promise<string | undefined> {
  let [message, command]: [string, string | undefined] = ['', undefined];
  const read = async () => {
    message = await status('message');
    const named = message.match(/kubectl safekeepers (repair|rescue)[^`"]*/g);
    command = named?.find((each) => !done.includes(each) && !each.includes('--dry-run'));
    return command ?? message;
  };
  await expect.poll(read, SLOW).toMatch(/^(kubectl|Safe)/);
  console.log(message);
  return command;
}

/** For twice the delay. */
async function expectSignOfLife(sign: string): Promise<void> {
  await expect.poll(() => outage('signOfLife'), SLOW).toContain(sign);
  for (
    const endMs = performance.now() + 2 * DELAY_S * 1_000;
    performance.now() < endMs;
    await compute.untilCommitting()
  )
    expect(await kubectl('get pvc -o jsonpath={..deletionTimestamp}')).toBe('');
}

beforeAll(async () => {
  await removeAll();
  await run('make build image deploy; npm install --global --ignore-scripts .; kubectl create namespace neon');
  for (const node of FURTHER) await onNode(node, 'on');
  await createLocalVolumes(FURTHER, ['node1', ...FURTHER, ADDED]);
  // Left alone, the scheduler would put a successor beside safekeeper 2.
  const preference = { matchExpressions: [{ key: HOSTNAME, operator: 'In', values: ['node3'] }] };
  const nodeAffinity = { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] };
  await startNamedSafekeepers({ storageClassName: 'local', affinity: { nodeAffinity } });
});
beforeEach(explainFailure);
afterAll(async () => {
  compute.stop();
  for (const node of [...FURTHER, ADDED]) await onNode(node, 'off');
  await run(`kubectl delete nodes ${FURTHER.join(' ')} ${ADDED} --ignore-not-found
    kubectl delete statefulset,pods --all -n neon --force --ignore-not-found`);
});

test('one command protects the safekeepers, and turns the replacement of volumes on', async () => {
  await compute.start(NAMES);
  await follow('docs/start/install.md', 'Protect them', { '^kubectl': 'set +o pipefail; kubectl' });
  await untilSafe();
  expect(await kubectl('get skc neon -o jsonpath={.spec.protection.replaceVolumesAfter}')).toBe('10m');
  expect(await nodes()).toBe('node2 node3 node4');
  await setDelay(`${DELAY_S}s`);
});

test('a claim that is deleted under its pod gets its volume back', async () => {
  await kubectl('delete pvc wal-sk-0 --wait=false');
  await follow('docs/guides/dead-nodes.md', 'Keeping the volume of a deleted claim');
  await expect
    .poll(() => kubectl('get pvc wal-sk-0 -o jsonpath={.status.phase}{..deletionTimestamp}'), SLOW)
    .toBe('Bound');
  await kubectl('delete pod sk-0');
  await expect.poll(() => kubectl('get pod sk-0 -o jsonpath={.status.phase}'), SLOW).toBe('Running');
  await untilSafe();
  expect(await volumeOf(0)).toBe('first-node2');
  // A later step expects the operator to retain it.
  await run(`kubectl patch pv first-node2 -p 'spec: {persistentVolumeReclaimPolicy: Delete}'`);
});

test('a partition replaces nothing', async () => {
  await compute.expectNoPause('a partition', async () => {
    await onNode('node2', 'cut api');
    await expectSignOfLife('it responds at');
    // By these two conditions a rollout tells a pod on a silent node from a broken one.
    const condition = (type: string) =>
      kubectl(`get pod sk-0 -o 'jsonpath={..conditions[?(@.type=="${type}")].status}'`);
    expect([await condition('Ready'), await condition('ContainersReady')]).toEqual(['False', 'True']);
    // The stand-in acknowledges no WAL.
    if (isReal) {
      await onNode('node2', 'cut node1-pods');
      await expectSignOfLife('it acknowledges WAL');
    }
    await onNode('node2', 'reconnect');
    await untilSafe();
  });
  expect(await volumeOf(0)).toBe('first-node2');
});

test('a node dies: three replicas within two minutes after the delay, on nodes of their own', async () => {
  await compute.expectNoPause('a dead node', async () => {
    await onNode('node2', 'off');
    await expect
      .poll(() => status('message'), SLOW)
      .toMatch(/Node node2 of safekeeper 1 has been NotReady.*beginning at/);
    const dueMs = Date.parse(await outage('silentSince')) + DELAY_S * 1_000;
    await untilSafe();
    console.log(`safe ${Math.round((Date.now() - dueMs) / 1_000)} s after the delay`);
    expect(Date.now() - dueMs).toBeLessThan(120_000);
  });
  expect(await nodes()).toBe('node1 node3 node4');
  expect(await status('protection.retainedVolumes[*].volume')).toBe('first-node2');
  expect(await run("kubectl get pv first-node2 -o jsonpath='{.status.phase} {..persistentVolumeReclaimPolicy}'")).toBe(
    'Released Retain',
  );
});

test('it returns with its old disk', async () => {
  await compute.expectNoPause('a node that returns', () => onNode('node2', 'on'));
  expect([await nodes(), await status('message')]).toEqual(['node1 node3 node4', expect.stringMatching(/^Safe/)]);
});

test('without the setting, the command refuses while a deleted Node still confirms commits', async () => {
  await setDelay(null);
  await onNode('node4', 'cut api');
  await run('kubectl delete node node4');
  await expect.poll(nodes, SLOW).toBe('node1 node3');
  await expect
    .poll(() => status('message'), SLOW)
    .toMatch(/Node node4 of safekeeper 3 is gone from Kubernetes.*still runs there/);
  await expect(run(REPAIR)).rejects.toThrow('refused: safekeeper 3 still runs on node node4');
  expect(await volumeOf(2)).toBe('first-node4');
});

test('once it is silent, the status names a command that works, and the old process may return', async () => {
  // With this label a spread constraint keeps the successor off node3.
  await run('kubectl label node node2 karpenter.sh/nodepool=default');
  await compute.expectNoPause('repair --new-disk', async () => {
    await onNode('node4', 'cut all');
    await expect.poll(() => status('message'), SLOW).toContain(REPAIR.replace(' --yes', ''));
    console.log(await follow('docs/guides/dead-nodes.md', 'Without the setting', { '-n neon': '-n neon --yes 2>&1' }));
    await untilSafe();
    await onNode('node4', 'reconnect');
  });
  await untilSafe();
  expect(await nodes()).toBe('node1 node3 node2');
});

test('two nodes fail, and that of the later pod returns: commits go on', async () => {
  await expect.poll(() => kubectl('get pods sk-1 sk-2 -o jsonpath={..tolerationSeconds}')).toBe('');
  for (const node of ['node2', 'node3']) await onNode(node, 'off');
  await expect.poll(() => status('protection.outages[*].state'), SLOW).toBe('NotReady NotReady');
  const { rowCount } = compute;
  await onNode('node2', 'on');
  await expect.poll(() => compute.rowCount, SLOW).toBeGreaterThan(rowCount + 10);
  await expect.poll(() => status('protection.outages[*].node')).toBe('node3');
});

test('two nodes never return: what the status names leads to three replicas', async () => {
  if (isReal)
    await kubectl(`patch skc neon --type=merge --patch='{"spec": {"pageservers": {"urls": ["${PAGESERVER}"]}}}'`);
  // The stand-in cannot prove that it lives, so its timeline is left idle, and needs a rescue.
  else compute.stop();
  await onNode('node2', 'off');
  await expect.poll(() => status('protection.outages[*].state'), SLOW).toBe('NotReady NotReady');
  await expect.poll(() => status('message'), SLOW).toContain('Add a node');
  for (const node of ['node4', ADDED]) await onNode(node, 'on');
  const done: string[] = [];
  for (let command = await nextCommand(done); command !== undefined; command = await nextCommand(done)) {
    expect(done.push(command)).toBeLessThanOrEqual(3);
    console.log(await run(`${command} --yes 2>&1`));
  }
  await untilSafe();
  await (isReal ? compute.untilCommitting() : compute.start(NAMES));
  expect((await nodes()).split(' ').sort()).toEqual(['node1', 'node4', ADDED]);
});

test('an upgrade that only cordons and drains gets past its first node', async () => {
  await setDelay(`${DELAY_S}s`);
  await onNode('node3', 'on');
  await compute.expectNoPause('an upgrade', async () => {
    await run(`kubectl cordon node4 ${ADDED}; kubectl drain node4 --delete-emptydir-data --timeout=5m`);
    await expect.poll(nodes, SLOW).toContain('node3');
    await untilSafe();
  });
  expect((await nodes()).split(' ').sort()).toEqual(['node1', 'node3', ADDED]);
  expect(await status('protection.retainedVolumes[*].volume')).toContain('spare-node4');
});

test.runIf(isReal)('no acknowledged row is lost', async () => {
  expect(await compute.countLostRows()).toBe(0);
});
