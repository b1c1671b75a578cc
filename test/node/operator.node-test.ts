import { beforeAll, beforeEach, expect, test } from 'vitest';
import { cutPower, follow, run } from './commands.ts';
import {
  allReady,
  explainFailure,
  fillDisks,
  healed,
  loseDisk,
  REASONS,
  removeAll,
  removeRestoreContainer,
  ROLLED_OUT,
  TIMELINES,
} from './safekeepers.ts';

const PROPOSALS =
  'kubectl get skt -n neon -o jsonpath=\'{range .items[?(@.status.proposal.forced)]}{.metadata.name} safekeeper.dev/force-donor={.status.proposal.id}{"\\n"}{end}\'';
const RESTARTS =
  'kubectl get pods -n neon -l app=safekeeper -o jsonpath={.items[*].status.containerStatuses[0].restartCount}';

beforeAll(removeAll);
beforeEach(explainFailure);

test('the docs start an operator, three new safekeepers and their cluster', async () => {
  await follow('docs/start/install.md', 'The operator');
  await follow('docs/start/install.md', 'Safekeepers');
  await run(ROLLED_OUT);
  await run('kubectl wait skc/neon -n neon --for=condition=Ready --timeout=60s');
});

test('after a power cut before the first timeline exists they start again', async () => {
  await cutPower();
  await expect.poll(() => run(RESTARTS)).not.toContain('0');
  await run('kubectl wait pods,skc --all -n neon --for=condition=Ready --timeout=120s');
});

test('all safekeepers are deleted at once, and all timelines found', () => fillDisks());

test('a lost disk is refilled before its safekeeper starts', async () => {
  await loseDisk(2);
  await healed(2);
});

test('of three disks two are lost: the safekeepers start, and a person decides', async () => {
  await Promise.all([loseDisk(1), loseDisk(2)]);
  await run(ROLLED_OUT);
  await expect.poll(async () => (await run(PROPOSALS)).split('\n')).toHaveLength(TIMELINES.length);
  await run('kubectl patch skc neon -n neon --type=merge --patch=\'{"spec": {"recovery": {"maxLost": "100%"}}}\'');
  await run(`${PROPOSALS} | xargs -n 2 kubectl annotate skt -n neon`);
  await Promise.all([healed(1), healed(2)]);
});

test('without the container `restore` the operator refills a lost disk', async () => {
  await removeRestoreContainer();
  await loseDisk(1);
  await healed(1);
});

test('the operator is restarted in a recovery', async () => {
  await loseDisk(3);
  await expect.poll(() => run(REASONS)).toContain('Pulling');
  await run('kubectl delete pods --all -n safekeeper-operator --wait=false');
  await healed(3);
});

test('a disk without room is called so, and a larger one is refilled', async () => {
  await run('kubectl apply -f test/node/small-disk.yaml');
  await loseDisk(1);
  await expect.poll(() => run(REASONS)).toContain('RecipientDiskFull');
  await loseDisk(1);
  await healed(1);
});

test('a drain takes one safekeeper at a time', async () => {
  const drained = run('kubectl drain node1 --delete-emptydir-data --timeout=20s');
  await expect(drained).rejects.toThrow("violate the pod's disruption budget");
  const running = 'kubectl get pods -n neon -l app=safekeeper --field-selector=status.phase=Running -o name';
  expect((await run(running)).split('\n')).toHaveLength(2);
  await run(`kubectl uncordon node1; ${ROLLED_OUT}`);
  await allReady();
});

test('installed again, the operator heals what was lost meanwhile', async () => {
  await follow('docs/guides/deployment.md', 'Uninstalling');
  await loseDisk(2);
  await run('make deploy');
  await healed(2);
});
