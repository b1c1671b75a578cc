import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Release {
  readonly version: string;
  /** Its commit, or else its tag. */
  readonly revision: string;
}

const changelog = () => readFileSync(join(import.meta.dirname, '../../CHANGELOG.md'), 'utf8');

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
