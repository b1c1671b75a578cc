import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { dependencies } from '../../package.json';

const DIST = resolve(import.meta.dirname, '../../dist');
const IMPORT = /(?:^(?:import|export|\}).* from |^import |\bimport\()'(?!\.|node:)((?:@[^/']+\/)?[^/']+)/gm;

test('the bundle leaves out the generated models of the Kubernetes library, which need more memory than an idle operator', () => {
  const sizes = readdirSync(DIST).map((name) => statSync(join(DIST, name)).size);
  const total = sizes.reduce((sum, size) => sum + size, 0);
  expect(total).toBeGreaterThan(1_000_000);
  expect(total).toBeLessThan(12_000_000);
});

test('the bundle has only the used parts of undici and zod, which every command would load', () => {
  const bundled = readdirSync(DIST).map((name) => readFileSync(join(DIST, name), 'utf8'));
  const holds = (module: string) => bundled.some((text) => text.includes(`// node_modules/${module}`));
  expect(['undici/lib/dispatcher/agent.js', 'zod/v4/core/core.js'].filter(holds)).toHaveLength(2);
  expect(['undici/lib/web/websocket', 'undici/lib/mock', 'zod/v4/locales/de'].filter(holds)).toEqual([]);
});

test('the SBOM and the notices name exactly the packages in the bundle, and the native ones', () => {
  const read = (path: string) => readFileSync(join(DIST, path), 'utf8');
  // The bundler begins each module with its path.
  const directories = readdirSync(DIST).flatMap(
    (name) => read(name).match(/(?<=^\/\/ )(?:\S+\/)?node_modules\/(?:@[^/]+\/)?[^/]+/gm) ?? [],
  );
  const bundled = [...new Set(directories)].map((directory) => JSON.parse(read(`../${directory}/package.json`)));
  const [, ...packages] = JSON.parse(read('sbom.spdx.json')).packages;
  const listed: string[] = packages.map(({ name, versionInfo }) => `${name}@${versionInfo}`);
  expect(new Set(listed.filter((each) => !/koffi|@node-rs\//.test(each)))).toEqual(
    new Set(bundled.map(({ name, version }) => `${name}@${version}`)),
  );
  expect(listed).toEqual(expect.arrayContaining([`koffi@${dependencies.koffi}`, `zod@${dependencies.zod}`]));
  const notices = read('THIRD-PARTY-NOTICES.txt');
  expect(listed.filter((each) => !notices.includes(`${each} (`))).toEqual([]);
  expect(notices).toContain(read('../node_modules/undici/LICENSE').trim());
});

test('every package that src imports is a pinned dependency', () => {
  const source = join(DIST, '../src');
  const imported = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .flatMap((path) => [...readFileSync(join(source, path), 'utf8').matchAll(IMPORT)].map(([, name = '']) => name));
  expect(imported).toContain('zod');
  expect(imported.filter((name) => !/^\d/.test(dependencies[name] ?? ''))).toEqual([]);
});
