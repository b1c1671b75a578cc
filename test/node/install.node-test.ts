import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { follow, run } from './commands.ts';
import { shellBlocks } from './markdown.ts';
import { diskOf, explainFailure, removeAll, withNewDisk } from './safekeepers.ts';

beforeAll(removeAll);
beforeEach(explainFailure);

/** By .ci/run, by test/node/release, and by test/deploy/chart.real.test.ts. */
const RUN_ELSEWHERE = new Set(['Try it', 'From a release', 'Links to the runbooks']);

test('each shell block of the README and the install guides has a test', () => {
  const tests = readdirSync(import.meta.dirname)
    .filter((name) => name.endsWith('.node-test.ts'))
    .map((name) => readFileSync(join(import.meta.dirname, name), 'utf8'))
    .join('');
  const calls = ['README.md', 'docs/start/install.md', 'docs/guides/deployment.md'].flatMap((page) =>
    shellBlocks(page).flatMap(({ heading }) => (RUN_ELSEWHERE.has(heading) ? [] : `follow('${page}', '${heading}'`)),
  );
  expect(calls.filter((call) => !tests.includes(call))).toEqual([]);
});

test('the README installs the operator and the example', async () => {
  await follow('README.md', 'Install it');
  await follow('README.md', 'If you have no safekeepers yet');
  // `check` has findings, and a person's shell lets that pass in a pipe.
  await follow('README.md', 'Protect your safekeepers', { '^kubectl': 'set +o pipefail; kubectl' });
});

test('the README shows a lost disk heal', async () => {
  let printed = '';
  await withNewDisk(2, async () => (printed = await follow('README.md', 'Lose a disk of the example')));
  for (const digit of 'abcde') expect(printed).toMatch(new RegExp(`(?=.*${digit}{8}).*restored`, 'i'));
  await expect.poll(async () => (await run('kubectl get skt -n neon')).match(/ 3\/3 +True /g)).toHaveLength(5);
  expect(await run(`ls ${await diskOf(2)}/*/*/safekeeper.control | wc -l`)).toBe('5');
});

test('the commands work on the machine and in the image', async () => {
  const inspected = await follow('docs/start/install.md', 'The commands on your machine', { DIR: await diskOf(2) });
  expect(inspected).toContain('5 timelines');
  const pod = 'kubectl exec -n safekeeper-operator deployment/safekeeper-operator --';
  expect(await run(`${pod} safekeeper-operator --version`)).toBe(await run('safekeeper-operator --version'));
  expect(await run(`${pod} cat /app/dist/sbom.spdx.json`)).toContain('pkg:npm/undici@');
});

test('`make example` can be repeated, and leaves other safekeepers alone', async () => {
  await run('make example; kubectl label statefulset safekeeper -n neon safekeeper.dev/example-');
  await expect(run('make example')).rejects.toThrow('already has safekeepers');
});

test('`make deploy` and `status` say that nobody has pushed the image', async () => {
  await follow('docs/guides/deployment.md', 'Uninstalling');
  await expect(run('make deploy IMG=safekeeper-operator:0.4.0 WAIT=5s')).rejects.toThrow('is not ready after 5s');
  await expect
    .poll(() => run('kubectl safekeepers -n neon 2>&1 || true'))
    .toContain("The operator's pods cannot start: the image safekeeper-operator:0.4.0");
});

test('Helm installs and uninstalls', async () => {
  await run('make undeploy; kubectl delete -k crds/');
  await follow('docs/guides/deployment.md', 'With Helm');
  await run('kubectl apply -f deploy/samples/cluster-discovered.yaml');
  await run('kubectl wait skc/neon -n neon --for=condition=Ready --timeout=120s');
  await follow('docs/guides/deployment.md', 'A Helm release');
  expect(await run('kubectl get pdb -A -o name; kubectl get skc -A -o name')).toBe(
    'safekeepercluster.safekeeper.dev/neon',
  );
});
