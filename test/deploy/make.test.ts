import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, expect, test } from 'vitest';

const ROOT = resolve(import.meta.dirname, '../..');
const IMG = 'registry.example.com:5000/team/operator:1';

/** Programs that print how they were called. */
const programs = mkdtempSync(join(tmpdir(), 'make-'));
for (const name of ['docker', 'podman', 'kind', 'minikube', 'kubectl'])
  writeFileSync(join(programs, name), `#!/bin/sh\necho ${name} "$@"\n`, { mode: 0o755 });
afterAll(() => rmSync(programs, { recursive: true }));

const make = (...args: string[]) =>
  spawnSync('make', args, { cwd: ROOT, encoding: 'utf8', env: { PATH: `${programs}:${process.env['PATH']}` } });

test.each([
  [[], `docker push ${IMG}`],
  [['LOAD=kind'], `docker save --output (\\S+) ${IMG}\nkind load image-archive \\1`],
  [
    ['LOAD=minikube', 'CONTAINER_TOOL=podman'],
    `podman push ${IMG} docker-archive:(\\S+):${IMG}\nminikube image load \\1`,
  ],
])('make image %j builds and delivers', (settings, delivery) => {
  expect(make('image', `IMG=${IMG}`, ...settings).stdout).toMatch(
    new RegExp(`^\\w+ build .* --tag ${IMG} .\n${delivery}\n$`),
  );
});

test.each([
  [['deploy'], 'IMG must be an image like'],
  [['example', 'IMG=https://registry.example.com/operator'], 'IMG must be'],
  [['deploy', 'IMG=a|b'], 'IMG must be'],
  [['deploy', `IMG=${IMG}`, 'OVERLAY=typo'], 'OVERLAY must be'],
  [['image', 'IMG=operator:1'], 'names no registry'],
  [['image', 'IMG=localhost:5000/operator', 'LOAD=kind'], 'a tag other than latest'],
  [['image', `IMG=${IMG}`, 'LOAD=yes'], 'LOAD must be kind or minikube'],
  [['publish', 'KEY=cosign.key'], 'IMAGE must be an address in a registry'],
  [['publish', 'IMAGE=registry.example.com/operator'], 'KEY must name a private key'],
  [['release', 'VERSION=0.1.0'], 'the last commit is not 0.1.0'],
])('make %j is refused before anything runs', (args, message) => {
  expect(make(...args)).toMatchObject({ status: 2, stdout: '', stderr: expect.stringContaining(message) });
});

test('every action of the workflow is pinned by its hash', () => {
  const actions = readFileSync(join(ROOT, '.github/workflows/ci.yaml'), 'utf8').match(/(?<=uses: ).*/g) ?? [];
  expect(actions.length).toBeGreaterThan(0);
  expect(actions.filter((action) => !/@[0-9a-f]{40} # v[\d.]+$/.test(action))).toEqual([]);
});

test.each(readdirSync(join(ROOT, 'deploy/chart/files')))(
  '`make crds` has copied the current %s into the chart',
  (name) => {
    const read = (directory: string) => readFileSync(join(ROOT, directory, name), 'utf8');
    expect(read('deploy/chart/files')).toBe(read(name.startsWith('safekeeper.dev_') ? 'crds' : 'deploy/monitoring'));
  },
);
