import { access, constants, mkdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describeError, errorCode } from '../../base/failure.ts';
import { SAFEKEEPER_ID_FILE_NAME } from '../../disk/data-directory.ts';

/** The user and group `neon` of Neon's image. */
const NEON_USER = { uid: 1000, gid: 1000 };
const WRITABLE_FOR_OTHERS = 0o002;
const WRITABLE_FOR_GROUP = 0o020;

/**
 * Creates the data directory, which start scripts often leave to the safekeeper's container. If the container runs as root
 * because its pod names no user, it first switches to a user whose files the safekeeper can use. Returns false if the directory
 * cannot be read. The disk may then be intact, so the safekeeper has to start.
 */
export async function prepareVolume(dataDirectory: string, onProblem: (problem: string) => void): Promise<boolean> {
  if (process.getuid?.() === 0) {
    const { uid, gid } = await findUser(join(dataDirectory, SAFEKEEPER_ID_FILE_NAME));
    try {
      process.setgid?.(gid);
      process.setuid?.(uid);
    } catch {
      // The change fails if the container lacks the capability for it. The pod has then asked for root explicitly, so the
      // safekeeper runs as root, too.
    }
  }
  try {
    await access(dataDirectory, constants.R_OK | constants.X_OK);
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') {
      onProblem(`${describeError(error)}: set runAsUser on the pod`);
      return false;
    }
    await mkdir(dataDirectory, { recursive: true });
  }
  await access(dataDirectory, constants.W_OK).catch((error: unknown) =>
    onProblem(
      `restore cannot write to the data directory (${describeError(error)}): give the restore container the safekeeper's runAsUser`,
    ),
  );
  return true;
}

/**
 * The user that the safekeeper probably runs as: the owner of `path`, or of its nearest existing parent. A directory that belongs
 * to root and is writable for others does not show that user, so the user of Neon's image is assumed.
 */
async function findUser(path: string): Promise<{ readonly uid: number; readonly gid: number }> {
  const status = await stat(path).catch(() => undefined);
  if (status === undefined) return await findUser(dirname(path));
  const writable = WRITABLE_FOR_OTHERS | (status.gid === 0 ? 0 : WRITABLE_FOR_GROUP);
  return status.uid === 0 && status.isDirectory() && (status.mode & writable) !== 0 ? NEON_USER : status;
}
