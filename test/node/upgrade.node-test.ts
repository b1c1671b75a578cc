import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { version } from '../../package.json';
import { buildRelease, releases } from '../compatibility/releases.ts';
import { MACHINE, run } from './commands.ts';
import { Compute, isReal } from './compute.ts';
import { REPOSITORY } from './markdown.ts';
import { kubectl, NAMES, SLOW, startNamedSafekeepers, status, untilSafe, volumeOf } from './named-safekeepers.ts';
import { explainFailure, removeAll } from './safekeepers.ts';

const EARLIER = releases().find((release) => release.version !== version)!;
const EARLIER_CLONE = join(process.env['NODE_VOLUMES'] ?? '', '../user/earlier');
const INSTALL = 'make build image deploy; npm install --global --ignore-scripts .';

const compute = new Compute();

const installEarlier = () => run(`export IMG=\${IMG%:*}:${EARLIER.version}; ${INSTALL}`, EARLIER_CLONE);
const untilProtected = () => kubectl('wait skc/neon --for=condition=Protected --timeout=10m');
const identities = (kinds: string) => kubectl(`get ${kinds} -o jsonpath={.items[*].metadata.uid}`);

/** Resolves when the disk is refilled, with the version of the `restore` container that has refilled it. */
async function loseDisk(ordinal: number): Promise<string> {
  const lost = await volumeOf(ordinal);
  await kubectl(`delete pvc wal-sk-${ordinal} --wait=false; kubectl -n neon delete pod sk-${ordinal}`);
  await expect.poll(() => volumeOf(ordinal), SLOW).not.toBe(lost);
  await expect.poll(() => status('protection.restores[0].pod'), SLOW).toBe(`sk-${ordinal}`);
  await untilSafe();
  const image = await kubectl(`get pod sk-${ordinal} -o jsonpath={.spec.initContainers[0].image}`);
  return image.replace(/.*:/, '');
}

beforeAll(async () => {
  await removeAll();
  mkdirSync(EARLIER_CLONE, { recursive: true });
  await buildRelease(EARLIER, EARLIER_CLONE);
  // The earlier release's image may have an older Node.
  await promisify(execFile)(MACHINE, ['base', join(EARLIER_CLONE, 'deploy/Dockerfile')]);
  await installEarlier();
  await run('kubectl create namespace neon');
  await startNamedSafekeepers();
});
beforeEach(explainFailure);
afterAll(() => compute.stop());

test(`${EARLIER.version} protects safekeepers under a writing compute`, async () => {
  await compute.start(NAMES);
  await run('set +o pipefail; kubectl safekeepers check -n neon | kubectl apply -f -');
  await untilProtected();
  await untilSafe();
});

test('the upgrade keeps the pods and the objects, and pauses no commit', async () => {
  // The build of an image would take the processors from the compute.
  await run('make build image');
  const before = await identities('pods,skc,skt');
  await compute.expectNoPause('the upgrade', async () => {
    await run('make deploy; npm install --global --ignore-scripts .');
    await expect.poll(() => status('protection.injection'), SLOW).not.toBe('');
    await untilProtected();
    await untilSafe();
  });
  expect(await run('kubectl safekeepers -n neon')).toContain('"failurePolicy":"Fail"');
  expect(await run('kubectl safekeepers check -A 2>&1')).toMatch(/sk-0, sk-1, sk-2 is outdated/);
  expect(await identities('pods,skc,skt')).toBe(before);
});

test('the new version refills a disk beside pods of the earlier one', async () => {
  await compute.expectNoPause('a lost disk', async () => expect(await loseDisk(1)).toBe(version));
});

test('after the downgrade that the changelog describes, the earlier version refills a disk', async () => {
  await installEarlier();
  await expect.poll(() => run('kubectl get pods -n safekeeper-operator'), SLOW).not.toContain('Terminating');
  const changelog = readFileSync(join(REPOSITORY, 'CHANGELOG.md'), 'utf8');
  const [, command] = new RegExp(`After you go back to ${EARLIER.version}, .*?run \`(.+?)\``).exec(changelog) ?? [];
  if (command !== undefined) await run(command);
  await untilProtected();
  await untilSafe();
  expect(await loseDisk(2)).toBe(EARLIER.version);
  await compute.untilCommitting();
});

test.runIf(isReal)('no acknowledged row is lost', async () => {
  expect(await compute.countLostRows()).toBe(0);
});
