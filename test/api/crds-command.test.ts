import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { customResourceDefinitions } from '../../src/api/crd.ts';
import { crdFiles, crdsCommand } from '../../src/cli/crds.ts';

const CRDS = resolve(import.meta.dirname, '../../crds');

test('the manifests in crds/ match the schemas (if not: make crds)', async () => {
  const names = crdFiles().map(({ fileName }) => fileName);
  expect((await readdir(CRDS)).toSorted()).toEqual(['kustomization.yaml', ...names]);
  const listed = parse(await readFile(join(CRDS, 'kustomization.yaml'), 'utf8')) as { resources: string[] };
  expect(listed.resources).toEqual(names);
  for (const { fileName, text } of crdFiles()) expect(await readFile(join(CRDS, fileName), 'utf8')).toBe(text);
});

test('the YAML is read back as the manifests', () => {
  expect(crdFiles().map(({ text }) => parse(text) as unknown)).toEqual(customResourceDefinitions());
});

test('--output-dir writes one file per kind and a kustomization', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'crds-'));
  try {
    await crdsCommand().parseAsync(['--output-dir', join(directory, 'new')], { from: 'user' });
    expect((await readdir(join(directory, 'new'))).toSorted()).toEqual([
      'kustomization.yaml',
      'safekeeper.dev_safekeeperclusters.yaml',
      'safekeeper.dev_safekeepertimelines.yaml',
    ]);
  } finally {
    await rm(directory, { recursive: true });
  }
});

test("an earlier CRD is replaced, but no file of the user's", async ({ onTestFinished }) => {
  const directory = await mkdtemp(join(tmpdir(), 'crds-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const run = () => crdsCommand().parseAsync(['-o', directory], { from: 'user' });
  const { fileName, text } = crdFiles()[0]!;
  const [crd, list, own] = [join(directory, fileName), join(directory, 'kustomization.yaml'), 'resources: [a.yaml]\n'];
  await writeFile(list, own);
  await writeFile(crd, text.replace('served: true', 'served: false'));
  await run();
  expect([await readFile(list, 'utf8'), await readFile(crd, 'utf8')]).toEqual([own, text]);
  await writeFile(crd, own);
  await expect(run()).rejects.toMatchObject({ reason: 'NotWritten' });
  expect(await readFile(crd, 'utf8')).toBe(own);
});
