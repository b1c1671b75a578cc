import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { follow, run } from './commands.ts';
import { Compute, isReal, PAGESERVER, TENANT, TIMELINE } from './compute.ts';
import { kubectl, NAMES, ORDINALS, SLOW, startNamedSafekeepers, status, untilOpen } from './named-safekeepers.ts';
import { explainFailure, removeAll } from './safekeepers.ts';

const compute = new Compute();

async function evict(ordinal: number): Promise<string> {
  const eviction = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: `sk-${ordinal}` } });
  return await kubectl(`create --raw /api/v1/namespaces/neon/pods/sk-${ordinal}/eviction -f - <<<'${eviction}'`);
}

const untilRedundancy = (redundancy: string) =>
  expect.poll(() => kubectl('get skt -o jsonpath={..redundancy}'), SLOW).toBe(redundancy);

beforeAll(async () => {
  await removeAll();
  await run('make build image deploy; npm install --global --ignore-scripts .; kubectl create namespace neon');
  await startNamedSafekeepers();
});
beforeEach(explainFailure);
afterAll(() => compute.stop());

test('the compute commits', async () => {
  await compute.start(NAMES);
});

test('one command protects safekeepers under a writing compute', async () => {
  // `check` has findings, and a person's shell lets that pass in a pipe.
  await compute.expectNoPause('protecting', async () => {
    await follow('docs/start/install.md', 'Protect them', { '^kubectl': 'set +o pipefail; kubectl' });
    await untilOpen();
  });
  expect(await status('protection.history[*].cause')).toBe('AddRestore AddRestore AddRestore');
  expect(await run('kubectl safekeepers check -n neon 2>&1')).toContain('Protected: a lost disk would be healed');
  if (isReal) expect(await kubectl('get pods -o jsonpath={..terminated.message}')).toContain('"streams":true');
});

test('a rollout waits for the compute', async () => {
  await compute.expectNoPause('a rollout', async () => {
    await kubectl('rollout restart statefulset/sk; kubectl -n neon rollout status statefulset/sk --timeout=8m');
    await untilOpen();
  });
});

test('a drain loses each disk in turn, as fast as the budget allows', async () => {
  await compute.expectNoPause('a drain', async () => {
    for (const ordinal of ORDINALS) {
      await kubectl(`delete pvc wal-sk-${ordinal} --wait=false`);
      await untilOpen();
      // Otherwise the rows that are acknowledged after the eviction are on one disk. This is read before the eviction, because the fence
      // of the refill that follows interrupts the streams.
      for (const other of ORDINALS.filter((each) => each !== ordinal)) {
        const path = `pods/sk-${other}:7676/proxy/v1/tenant/${TENANT}/timeline/${TIMELINE}`;
        expect(await kubectl(`get --raw /api/v1/namespaces/neon/${path}`)).toContain('Streaming');
      }
      await expect.poll(() => evict(ordinal), SLOW).toContain('Success');
    }
    await expect.poll(() => status('protection.restores[*].pod'), SLOW).toBe('sk-2 sk-1 sk-0');
    await untilOpen();
  });
});

test('three damages in a row are repaired, and nobody is called', async () => {
  await kubectl(`patch skc neon --type=merge --patch='{"spec": {"inventory": {"verifyInterval": "10s"}}}'`);
  // The container restarts after each, which runs no init container.
  const damages = ['rm 0*', 'echo garbage >safekeeper.control', ': >safekeeper.control'];
  await compute.expectNoPause('repairs', async () => {
    for (const [ordinal, damage] of damages.entries()) {
      await kubectl(`exec sk-${ordinal} -c main -- sh -c 'cd /wal/sk/${TENANT}/${TIMELINE}; ${damage}; kill 1'`);
      await untilRedundancy('2/3');
      const noticedMs = performance.now();
      await untilRedundancy('3/3');
      console.log(`${damage}: ${((performance.now() - noticedMs) / 1_000).toFixed(0)} s from 2/3 to 3/3`);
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
