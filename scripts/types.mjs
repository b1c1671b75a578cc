// Writes to types/ what src/library/library.ts declares, with the declarations that it refers to and no others.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

const IMPORT = /(?<=\b(?:from |import\()["'])(\.[^"']+)\.ts(?=["'])/g;

const all = mkdtempSync(join(tmpdir(), 'types-'));
try {
  const emit = ['--noEmit', 'false', '--noCheck', '--declaration', '--emitDeclarationOnly'];
  const tsc = ['node_modules/typescript/bin/tsc', '-p', 'src', ...emit, '--rootDir', '.', '--outDir', all];
  // tsc leaves out a file whose types it cannot name, which matters only if the library refers to it.
  const { stdout, stderr } = spawnSync(process.execPath, tsc, { encoding: 'utf8' });
  rmSync('types', { recursive: true, force: true });
  const files = new Set(['library/library.d.ts']);
  for (const file of files) {
    if (!existsSync(join(all, 'src', file))) throw new Error(`tsc has not written ${file}:\n${stdout}${stderr}`);
    const code = readFileSync(join(all, 'src', file), 'utf8');
    for (const [, path] of code.matchAll(IMPORT)) files.add(join(dirname(file), `${path}.d.ts`));
    mkdirSync(join('types', dirname(file)), { recursive: true });
    writeFileSync(join('types', file), code.replaceAll(IMPORT, '$1.js'));
  }
} finally {
  rmSync(all, { recursive: true });
}
