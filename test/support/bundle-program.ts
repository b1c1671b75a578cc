import { rmSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { afterAll, beforeAll } from 'vitest';

/** Bundles a program of the tests before those of a file, so that each child starts quickly. Returns its path. */
export function bundleProgram(source: URL): string {
  // Next to the native packages that it imports.
  const name = `../../node_modules/.cache/${basename(source.pathname, '.ts')}-${process.pid}.cjs`;
  const outfile = fileURLToPath(new URL(name, import.meta.url));
  beforeAll(async () => {
    const common = { bundle: true, platform: 'node', target: 'node26', logLevel: 'error' } as const;
    await build({ ...common, entryPoints: [fileURLToPath(source)], outfile, external: ['@node-rs/crc32', 'koffi'] });
  });
  afterAll(() => rmSync(outfile, { force: true }));
  return outfile;
}
