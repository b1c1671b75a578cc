import { INHERITED_PREFIX, STORAGE_VARIABLE } from '../../api/roster.ts';
import { Failure } from '../../base/failure.ts';
import { randomName } from '../../base/random-name.ts';
import { parseRemoteStorageLocation } from '../../remote-storage/location.ts';
import { openRemoteStorage } from '../../remote-storage/open-remote-storage.ts';
import type { FindRemoteTail } from '../remote-tail.ts';

/**
 * Returns a function that searches the remote storage of the pod's safekeeper for WAL; undefined if the container was
 * not told which storage that is. The storage's settings are parsed, and the storage is opened, only when a rescue
 * calls the function. `environment` must be the environment in which the AWS SDK looks for credentials.
 */
export function inheritedStorage(environment: NodeJS.ProcessEnv): FindRemoteTail | undefined {
  const table = environment[STORAGE_VARIABLE];
  if (table === undefined) return undefined;
  let outage: Failure | undefined;
  return async (...request) => {
    // Once the storage was unreachable, fail at once. Otherwise each timeline would run into the same timeout, and delay the
    // safekeeper's start.
    if (outage !== undefined) throw outage;
    const [, unset] = new RegExp(`\\$\\(${INHERITED_PREFIX}(\\w+)\\)`).exec(table) ?? [];
    if (unset !== undefined)
      throw new Failure('InvalidRemoteStorage', `--remote-storage of the safekeeper uses ${unset}, which is not set`);
    for (const [name, value] of Object.entries(environment))
      if (name.startsWith(`${INHERITED_PREFIX}AWS_`)) environment[name.slice(INHERITED_PREFIX.length)] = value;
    const { findRemoteTail } = await import('../remote-tail.ts');
    await using storage = openRemoteStorage(parseRemoteStorageLocation(table), randomName);
    try {
      return await findRemoteTail(storage, ...request);
    } catch (error) {
      if (error instanceof Failure && error.reason === 'RemoteStorageUnreachable') outage = error;
      throw error;
    }
  };
}
