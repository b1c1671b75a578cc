import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { findEnvtest } from './find-envtest.ts';

let assets: string;
beforeEach(() => {
  assets = mkdtempSync(join(tmpdir(), 'assets-'));
  vi.stubEnv('KUBEBUILDER_ASSETS', assets);
  // Nothing is installed, and nothing can be.
  vi.stubEnv('XDG_CACHE_HOME', assets);
  execSync('ln -s "$(command -v cksum)" "$(command -v cut)" .', { cwd: assets });
  vi.stubEnv('PATH', assets);
  vi.spyOn(console, 'warn').mockImplementation(() => undefined);
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  rmSync(assets, { recursive: true });
});

test('uses the programs in KUBEBUILDER_ASSETS', async () => {
  for (const name of ['kube-apiserver', 'etcd']) writeFileSync(join(assets, name), '');
  expect(await findEnvtest()).toEqual({ path: assets });
  expect(console.warn).not.toHaveBeenCalled();
});

test('ignores a directory that lacks one of them, and says so', async () => {
  writeFileSync(join(assets, 'etcd'), '');
  expect(await findEnvtest()).toEqual({
    missing: expect.stringContaining('install micromamba'),
  });
  expect(console.warn).toHaveBeenCalledWith(expect.stringContaining('KUBEBUILDER_ASSETS'));
});
