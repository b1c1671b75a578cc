import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { follow, onNode, run, switchPolicies } from './commands.ts';
import { Compute, isReal, PAGESERVER } from './compute.ts';
import {
  createLocalVolumes,
  diskOf,
  kubectl,
  NAMES,
  SLOW,
  startNamedSafekeepers,
  status,
  untilSafe,
} from './named-safekeepers.ts';
import { explainFailure, removeAll } from './safekeepers.ts';

// Safekeepers 1, 2 and 3 are the pods sk-0 to sk-2, on node2 to node4. node1 has the operator and the compute.
const FURTHER = ['node2', 'node3', 'node4'];
const OPERATOR = 'deployment/safekeeper-operator -n safekeeper-operator';

const compute = new Compute();
const pods = () => kubectl('get pods -o jsonpath={.items[*].metadata.name}');

async function startOperator(): Promise<void> {
  await run(
    `kubectl scale ${OPERATOR} --replicas=2; kubectl wait ${OPERATOR} --for=jsonpath={.status.readyReplicas} --timeout=5m`,
  );
}

/** Safekeeper 2 goes first, so the last rows are only on the other two. One of those loses its disk, and the pageserver its memory. */
async function shutDown(wipedOrdinal: number): Promise<void> {
  const disk = await diskOf(wipedOrdinal);
  await run(`kubectl cordon ${FURTHER.join(' ')}; kubectl scale ${OPERATOR} --replicas=0
    kubectl wait pods --all -n safekeeper-operator --for=delete --timeout=5m`);
  await kubectl('delete pod sk-1');
  await sleep(15_000);
  await compute.untilCommitting();
  compute.stop();
  await kubectl('delete pods --all');
  await run(`rm -r ${disk}`);
}

beforeAll(async () => {
  await removeAll();
  await run('make build image deploy; npm install --global --ignore-scripts .; kubectl create namespace neon');
  for (const node of FURTHER) await onNode(node, 'on');
  await createLocalVolumes(FURTHER, [], 'cold');
  await startNamedSafekeepers({ storageClassName: 'local' });
});
beforeEach(explainFailure);
afterAll(async () => {
  compute.stop();
  for (const node of FURTHER) await onNode(node, 'off');
  await run(`kubectl delete nodes ${FURTHER.join(' ')} --ignore-not-found
    kubectl delete statefulset,pods --all -n neon --force --ignore-not-found`);
  await removeAll();
  await switchPolicies('off');
});

test("the README's command protects the safekeepers", async () => {
  await compute.start(NAMES);
  await follow('docs/start/install.md', 'Protect them', { '^kubectl': 'set +o pipefail; kubectl' });
  if (isReal)
    await kubectl(`patch skc neon --type=merge --patch='{"spec": {"pageservers": {"urls": ["${PAGESERVER}"]}}}'`);
  await untilSafe();
  await expect.poll(() => status('protection.injection.by')).toBe('Webhook');
});

test('a cold start with an empty disk: the pods wait for the operator, and all heals without a command', async () => {
  await shutDown(0);
  await onNode('node4', 'off');
  await run(`kubectl uncordon ${FURTHER.join(' ')}`);
  const committing = compute.startAgain(SLOW.timeout);
  // Each change is one more failure, so the StatefulSet's pause is that of a long absence.
  for (let count = 0; count < 18; count++) await kubectl(`annotate --overwrite statefulset sk count=${count}`);
  expect(await pods()).toBe('');
  await startOperator();
  const backMs = performance.now();
  await expect.poll(pods).toContain('sk-0');
  const followS = (performance.now() - backMs) / 1_000;
  console.log(`the first pod came ${followS.toFixed(0)} s after the operator`);
  expect(followS).toBeLessThan(30);
  // The only node with the last rows comes a minute late.
  await sleep(60_000);
  await onNode('node4', 'on');
  await committing;
  await untilSafe();
  console.log(`safe ${((performance.now() - backMs) / 1_000).toFixed(0)} s after the operator`);
});

test('with MutatingAdmissionPolicy, the pods start and refill an empty disk without any operator', async () => {
  await switchPolicies('on');
  // A running operator looks for the new API only once an hour.
  await run(`kubectl rollout restart ${OPERATOR}; kubectl rollout status ${OPERATOR} --timeout=5m`);
  await expect.poll(() => status('protection.injection.by'), SLOW).toBe('Policy');
  await shutDown(2);
  await run(`kubectl uncordon ${FURTHER.join(' ')}`);
  await compute.startAgain(SLOW.timeout);
  await expect.poll(() => kubectl('get pod sk-2 -o jsonpath={..terminated.message}'), SLOW).toContain('"restored":1');
  expect(await kubectl('get pods -o jsonpath={..annotations}')).not.toContain('Webhook');
  await startOperator();
  await expect.poll(() => status('protection.restores[0].pod'), SLOW).toBe('sk-2');
  await untilSafe();
});

test.runIf(isReal)('no acknowledged row is lost', async () => {
  console.log(`${compute.rowCount} rows were acknowledged`);
  expect(await compute.countLostRows()).toBe(0);
});
