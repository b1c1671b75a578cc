import { chmodSync, cpSync, existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

// For tests that root runs as somebody else. The checkout, Node and $TMPDIR may all lie where only root can go.

const ROOT = resolve(import.meta.dirname, '../..');
/** The bundle, and the packages with machine code that it loads. */
const PROGRAM_PARTS = ['package.json', 'dist', 'node_modules/koffi', 'node_modules/@koromix', 'node_modules/@node-rs'];

export interface PublicDirectory extends Disposable {
  readonly path: string;
}

/** An empty directory that every user can enter. */
export function publicDirectory(): PublicDirectory {
  const path = mkdtempSync(join(isPublic(tmpdir()) ? tmpdir() : '/tmp', 'public-'));
  chmodSync(path, 0o755);
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, force: true }) };
}

function isPublic(path: string): boolean {
  return (statSync(path).mode & 0o001) !== 0 && (dirname(path) === path || isPublic(dirname(path)));
}

/** Undoes a strict umask. */
export function letEverybodyRead(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (!entry.isSymbolicLink()) chmodSync(path, 0o755);
    if (entry.isDirectory()) letEverybodyRead(path);
  }
}

/** A copy of the built program that every user can read. */
export function publicProgram(): PublicDirectory {
  const directory = publicDirectory();
  for (const part of PROGRAM_PARTS.filter((each) => existsSync(join(ROOT, each))))
    cpSync(join(ROOT, part), join(directory.path, part), { recursive: true, dereference: true });
  letEverybodyRead(directory.path);
  return { ...directory, path: join(directory.path, 'dist/safekeeper-operator.js') };
}

/** Arguments with which Node, started by root, runs its program as this user. */
export function becoming({ uid, gid }: { readonly uid: number; readonly gid: number }): string[] {
  return ['--import', `data:text/javascript,process.setgroups([]);process.setgid(${gid});process.setuid(${uid})`];
}
