import { constants } from 'node:fs';
import { stat } from 'node:fs/promises';
import { errorCode } from '../base/failure.ts';
import * as descriptor from './descriptor.ts';

const { S_IWGRP, S_IWOTH } = constants;
const SET_GROUP_ID = 0o2000;
const STICKY = 0o1000;

/** Owner, group and permissions that let everybody who works in a directory use its files. */
export interface Ownership {
  readonly uid: number;
  readonly gid: number;
  /** Permissions to add to new files and directories. */
  readonly fileMode: number;
  readonly directoryMode: number;
}

/**
 * The ownership for new files in a data directory: the directory's owner and group, and write permission for the group
 * or for others if the directory grants it. This way a safekeeper can open files that were written by root or by
 * another user of its group.
 */
export async function readOwnership(directory: string): Promise<Ownership> {
  const { uid, gid, mode } = await stat(directory);
  // In a sticky directory, such as /tmp, each user's files are their own. So other users get no write permission.
  const shared = mode & (mode & STICKY ? S_IWGRP : S_IWGRP | S_IWOTH);
  return { uid, gid, fileMode: shared, directoryMode: shared | (mode & SET_GROUP_ID) };
}

/** Opens a file. If `ownership` is given, it is applied to the file as far as this process has permission. */
export async function openOwned(path: string, flags: number, ownership: Ownership | undefined): Promise<number> {
  if (ownership === undefined) return await descriptor.open(path, flags, 0o644);
  let fd: number;
  try {
    fd = await descriptor.open(path, flags | constants.O_NOFOLLOW, 0o644);
  } catch (error) {
    if (errorCode(error) !== 'ELOOP') throw error;
    // The target of a link is not part of the directory and keeps its owner.
    return await descriptor.open(path, flags, 0o644);
  }
  await give(fd, ownership, ownership.fileMode);
  return fd;
}

/** Gives a new directory the ownership, as far as this process may change it. */
export async function ownDirectory(path: string, ownership: Ownership): Promise<void> {
  const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = constants;
  const fd = await descriptor.open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  try {
    await give(fd, ownership, ownership.directoryMode);
  } finally {
    descriptor.close(fd);
  }
}

async function give(fd: number, { uid, gid }: Ownership, addedMode: number): Promise<void> {
  const status = descriptor.status(fd);
  // Leave a file with several hard links alone: one of the links may be outside the data directory.
  if (status.isFile() && status.nlink !== 1) return;
  // Permissions first: only the owner may change them.
  if ((status.mode & addedMode) !== addedMode) await tried(descriptor.chmod(fd, (status.mode & 0o7777) | addedMode));
  if (status.uid === uid && status.gid === gid) return;
  // Only root may change the owner. Other users can still change the group, if they are members of the new one.
  if (!(await tried(descriptor.chown(fd, uid, gid)))) await tried(descriptor.chown(fd, status.uid, gid));
}

/** Returns whether the change succeeded. It never throws, because a file system may be read-only or have no owners. */
async function tried(change: Promise<void>): Promise<boolean> {
  return await change.then(
    () => true,
    () => false,
  );
}
