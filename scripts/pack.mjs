// node scripts/pack.mjs DIRECTORY: writes the npm package of what is built, and prints its path. Unlike that of a plain
// `npm pack`, it does not depend on the packages that the bundle contains.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync, cpSync, existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { NATIVE } from './third-party.mjs';

const destination = resolve(process.argv[2] ?? '.');
const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
manifest.dependencies = Object.fromEntries(NATIVE.map((name) => [name, manifest.dependencies[name]]));
delete manifest.devDependencies;
delete manifest.scripts;

const stage = mkdtempSync(join(tmpdir(), 'pack-'));
try {
  // Whole directories: npm applies the patterns.
  const paths = [...manifest.files.map((pattern) => pattern.replace(/\/[^/]*[{*].*/, '')), 'README.md', 'LICENSE'];
  for (const path of paths.filter(existsSync)) cpSync(path, join(stage, path), { recursive: true });
  writeFileSync(join(stage, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  const pack = ['pack', '--loglevel=error', '--pack-destination', destination];
  process.stdout.write(join(destination, execFileSync('npm', pack, { cwd: stage, encoding: 'utf8' })));
} finally {
  rmSync(stage, { recursive: true });
}
