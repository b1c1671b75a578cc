import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';

const DEPLOY = resolve(import.meta.dirname, '../../deploy');
const hasKubectl = spawnSync('kubectl', ['version', '--client']).status === 0;
if (!hasKubectl) console.warn('SKIPPED: kubectl is not on the PATH, so the manifests for OpenShift were not rendered');

test.skipIf(!hasKubectl).each(['.', 'one-namespace', 'restore-openshift'])(
  'deploy/%s leaves users and groups to OpenShift',
  (directory) => {
    const { status, stdout, stderr } = spawnSync('kubectl', ['kustomize', resolve(DEPLOY, directory)], {
      encoding: 'utf8',
    });
    expect(status, stderr).toBe(0);
    expect(stdout).toContain('runAsNonRoot: true');
    expect(stdout).not.toMatch(/(runAsUser|runAsGroup|fsGroup): \d/);
  },
);
