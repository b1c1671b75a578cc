import { Failure } from '../base/failure.ts';

/**
 * Objects that safekeepers keep outside of their disks. Keys are relative paths like `tenant/timeline/segment`, without
 * empty or dot segments. Operations throw a Failure `RemoteObjectMissing`, `RemoteStorageAccessDenied`,
 * `RemoteStorageUnreachable` (may be retried), `RemoteStorageFailed` (needs a change first), or the signal's reason.
 */
export interface RemoteStorage extends AsyncDisposable {
  /** For messages; without credentials. */
  readonly description: string;
  /**
   * Copies an object within the storage and replaces an object at `to`. Other readers see nothing or the whole copy.
   * The copy is durable when this returns.
   */
  copy(from: string, to: string, signal: AbortSignal): Promise<void>;
  exists(key: string, signal: AbortSignal): Promise<boolean>;
  /** Up to `sizeBytes` from `position` on; fewer only where the object ends. Ask for a few MiB at most. */
  read(key: string, position: number, sizeBytes: number, signal: AbortSignal): Promise<Uint8Array>;
  /** The objects right below a prefix that ends with `/`, in no particular order; none when there is no such prefix. */
  list(prefix: string, signal: AbortSignal): AsyncGenerator<RemoteObject>;
}

export interface RemoteObject {
  /** The key without the prefix. */
  readonly name: string;
  readonly sizeBytes: number;
  /** Wall time of the upload, if the storage reports it. */
  readonly modifiedMs?: number | undefined;
}

export function remoteObjectMissing(storage: RemoteStorage, key: string, cause?: unknown): Failure {
  return new Failure('RemoteObjectMissing', `there is no object ${key} in ${storage.description}`, {
    retry: 'after-change',
    cause,
  });
}

export function remoteStorageAccessDenied(storage: RemoteStorage, what: string, cause: unknown): Failure {
  const message = `${storage.description} refuses access: ${what}`;
  return new Failure('RemoteStorageAccessDenied', message, { retry: 'after-change', cause });
}

export function remoteStorageUnreachable(storage: RemoteStorage, what: string, cause: unknown): Failure {
  return new Failure('RemoteStorageUnreachable', `${storage.description} is unreachable: ${what}`, { cause });
}

export function remoteStorageFailed(storage: RemoteStorage, what: string, cause: unknown): Failure {
  const message = `${storage.description} cannot do this: ${what}`;
  return new Failure('RemoteStorageFailed', message, { retry: 'after-change', cause });
}
