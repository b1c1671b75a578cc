import { execFile, spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

export interface Release {
  readonly version: string;
  /** Its commit, or else its tag. */
  readonly revision: string;
}

const ROOT = resolve(import.meta.dirname, '../..');
/** The tests may run as another user than the owner of the clone. */
const GIT = ['-c', `safe.directory=${ROOT}`, '-C', ROOT];

const changelog = () => readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');

/** Those that the changelog names, newest first. */
export function releases(): Release[] {
  return [...changelog().matchAll(/^## (\d\S*)(?: \(commit `(\w+)`)?/gm)].map(([, version = '', commit]) => ({
    version,
    revision: commit ?? `v${version}`,
  }));
}

/** Whether this is the commit of a release: the changelog has no section above the newest version. */
export function isRelease(): boolean {
  return /^\d/.test(/^## (.+)/m.exec(changelog())?.[1] ?? '');
}

/** False, too, where the history lacks that revision. */
export function hasFile(revision: string, path: string): boolean {
  return spawnSync('git', [...GIT, 'cat-file', '-e', `${revision}:${path}`]).status === 0;
}

/** Builds it from the history in an empty directory, with today's packages. Returns its program. */
export async function buildRelease({ revision }: Release, cwd: string): Promise<string> {
  const run = promisify(execFile);
  await run('git', [...GIT, 'archive', `--output=${join(cwd, 'source.tar')}`, revision]);
  await run('tar', ['-xf', 'source.tar'], { cwd });
  symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
  await run('npm', ['run', '--silent', 'build'], { cwd });
  return join(cwd, 'dist/safekeeper-operator.js');
}
