import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { placeTimeline } from '../support/agent/test-agent.ts';
import { follow, run } from './commands.ts';
import { BROKER, Compute, isReal, PAGESERVER, TENANT, TIMELINE } from './compute.ts';
import { namedSafekeepers } from './layouts.ts';
import { explainFailure, removeAll } from './safekeepers.ts';

const ORDINALS = [0, 1, 2];
/** Waiting for a cached name takes up to 30 s. A refill's election takes about one, and a busy machine adds to that. */
const PAUSE_MAX_S = 6;
const SLOW = { timeout: 480_000 };

const compute = new Compute();
const kubectl = (line: string) => run(`kubectl -n neon ${line}`);
const status = (path: string) => kubectl(`get skc neon -o jsonpath='{.status.${path}}'`);
const untilOpen = () => expect.poll(() => kubectl('get pdb -o jsonpath={..disruptionsAllowed}'), SLOW).toBe('1');
const diskOf = async (ordinal: number) =>
  join(
    process.env['NODE_VOLUMES'] ?? '',
    await kubectl(`get pvc wal-sk-${ordinal} -o jsonpath={.spec.volumeName}`),
    'sk',
  );

async function expectNoPause(what: string, steps: () => Promise<unknown>): Promise<void> {
  const pauseS = await compute.longestPauseDuring(steps);
  console.log(`${what}: commits paused for at most ${pauseS.toFixed(1)} s (${isReal ? "Neon's compute" : 'stand-in'})`);
  expect(pauseS).toBeLessThan(PAUSE_MAX_S);
}

async function evict(ordinal: number): Promise<string> {
  const eviction = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: `sk-${ordinal}` } });
  return await kubectl(`create --raw /api/v1/namespaces/neon/pods/sk-${ordinal}/eviction -f - <<<'${eviction}'`);
}

beforeAll(async () => {
  await removeAll();
  await run('make build image deploy; npm install --global --ignore-scripts .; kubectl create namespace neon');
  const image = await run(
    "kubectl kustomize deploy/restore | awk '/image: ghcr.io/ { image = $2 } END { print image }'",
  );
  const list = { apiVersion: 'v1', kind: 'List', items: namedSafekeepers(image, isReal ? BROKER : undefined) };
  await kubectl('create configmap stand-in --from-file=test/node/stand-in/wal-service.mjs');
  await kubectl(`apply -f - <<<'${JSON.stringify(list)}'; kubectl -n neon rollout status statefulset/sk`);
  if (!isReal) {
    for (const disk of await Promise.all(ORDINALS.map(diskOf))) {
      await placeTimeline(disk, { snapshot: 'gen0_v9', tenantId: TENANT, timelineId: TIMELINE });
      await run(`chown -R 1000:1000 ${disk}`);
    }
    await kubectl('delete pods --all; kubectl -n neon rollout status statefulset/sk');
  }
});
beforeEach(explainFailure);
afterAll(() => compute.stop());

test('the compute commits', async () => {
  await compute.start(ORDINALS.map((ordinal) => `sk-${ordinal}.sk.neon.svc.cluster.local:5454`).join());
});

test('one command protects safekeepers under a writing compute', async () => {
  // `check` has findings, and a person's shell lets that pass in a pipe.
  await expectNoPause('protecting', async () => {
    await follow('docs/start/install.md', 'Protect them', { '^kubectl': 'set +o pipefail; kubectl' });
    await untilOpen();
  });
  expect(await status('protection.history[*].cause')).toBe('AddRestore AddRestore AddRestore');
  expect(await run('kubectl safekeepers check -n neon 2>&1')).toContain('Protected: a lost disk would be healed');
  if (isReal) expect(await kubectl('get pods -o jsonpath={..terminated.message}')).toContain('"streams":true');
});

test('a rollout waits for the compute', async () => {
  await expectNoPause('a rollout', async () => {
    await kubectl('rollout restart statefulset/sk; kubectl -n neon rollout status statefulset/sk --timeout=8m');
    await untilOpen();
  });
});

test('a drain loses each disk in turn, as fast as the budget allows', async () => {
  await expectNoPause('a drain', async () => {
    for (const ordinal of ORDINALS) {
      await kubectl(`delete pvc wal-sk-${ordinal} --wait=false`);
      await expect.poll(() => evict(ordinal), SLOW).toContain('Success');
      // Otherwise the rows that are acknowledged now are on one disk.
      for (const other of ORDINALS.filter((each) => each !== ordinal)) {
        const path = `pods/sk-${other}:7676/proxy/v1/tenant/${TENANT}/timeline/${TIMELINE}`;
        expect(await kubectl(`get --raw /api/v1/namespaces/neon/${path}`)).toContain('Streaming');
      }
    }
    await expect.poll(() => status('protection.restores[*].pod'), SLOW).toBe('sk-2 sk-1 sk-0');
    await untilOpen();
  });
});

test('three damages in a row are repaired, and nobody is called', async () => {
  await kubectl(`patch skc neon --type=merge --patch='{"spec": {"inventory": {"verifyInterval": "10s"}}}'`);
  // The container restarts after each, which runs no init container.
  const damages = ['rm 0*', 'echo garbage >safekeeper.control', ': >safekeeper.control'];
  await expectNoPause('repairs', async () => {
    for (const [ordinal, damage] of damages.entries()) {
      await kubectl(`exec sk-${ordinal} -c main -- sh -c 'cd /wal/sk/${TENANT}/${TIMELINE}; ${damage}; kill 1'`);
      await expect
        .poll(() => status(`protection.backoffs[?(@.safekeeper==${ordinal + 1})].result`), SLOW)
        .toBe('Succeeded');
      await untilOpen();
    }
  });
  expect(await kubectl('get events -o jsonpath={..message}')).not.toContain('Needs you');
});

test.runIf(isReal)('all disks are lost, and one command has the same compute go on', async () => {
  await kubectl(`patch skc neon --type=merge --patch='{"spec": {"pageservers": {"urls": ["${PAGESERVER}"]}}}'`);
  await kubectl('delete pvc --all --wait=false; kubectl -n neon delete pods --all');
  await expect.poll(() => status('message'), SLOW).toContain('kubectl safekeepers rescue');
  // The pods start one after another, and a rescue refuses while one of them may have more.
  await expect.poll(() => status('safekeepers[*].reachable'), SLOW).toBe('true true true');
  await expect
    .poll(() => kubectl('get skt -o jsonpath={..replicas[*].state}'), SLOW)
    .not.toMatch(/Unreachable|Unknown/);
  console.log(await run('kubectl safekeepers rescue -n neon --yes 2>&1'));
  await compute.untilCommitting();
  await untilOpen();
});

test.runIf(isReal)('no acknowledged row is lost', async () => {
  expect(await compute.countLostRows()).toBe(0);
});

test('the guide takes the container out again', async () => {
  await follow('docs/guides/protection.md', 'Taking it out again', { 'statefulset/safekeeper': 'statefulset/sk' });
  expect(await kubectl('get pods -o jsonpath={..initContainers}')).toBe('');
});
