import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { letEverybodyRead, publicDirectory } from '../other-user.ts';
import { followDockerfile } from './dockerfile.ts';

const REPOSITORY = resolve(import.meta.dirname, '../../..');

/** The image's content, and how to run it like its container. */
export interface BuiltImage extends Disposable {
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  /** `<user>:<group>`. */
  readonly user: string;
  /** Runs the program as the image's user on a read-only file system, as far as this machine allows. */
  readonly program: readonly string[];
  /** Restrictions that `program` cannot enforce here; undefined when it enforces all. */
  readonly lacks: string | undefined;
}

export async function buildImage(): Promise<BuiltImage> {
  const scratch = publicDirectory();
  const dockerfile = readFileSync(join(REPOSITORY, 'deploy/Dockerfile'), 'utf8');
  const { root, user = '', entrypoint, command } = await followDockerfile(dockerfile, REPOSITORY, scratch.path);
  const [uid = '', gid = ''] = user.split(':');
  const readOnly = ['unshare', '--mount', 'sh', '-ec', 'mount -o remount,ro,bind /; exec "$@"', 'sh'];
  const nobody = ['setpriv', '--reuid', uid, '--regid', gid, '--clear-groups', '--bounding-set=-all', '--no-new-privs'];
  const confined = [...readOnly, ...nobody];
  const [prefix = '', ...rest] = confined;
  const canConfine = spawnSync(prefix, [...rest, 'true']).status === 0;
  const [name = '', ...program] = entrypoint;
  // The image has a Node of its own.
  const node = join(scratch.path, name);
  copyFileSync(process.execPath, node);
  letEverybodyRead(scratch.path);
  return {
    entrypoint,
    command,
    user,
    program: [...(canConfine ? confined : []), node, ...program.map((path) => join(root, path))],
    lacks: canConfine ? undefined : 'a read-only root and another user, which only root can give',
    [Symbol.dispose]: scratch[Symbol.dispose],
  };
}
