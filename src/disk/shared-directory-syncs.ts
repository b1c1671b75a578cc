import type { FileSystem } from './file-system.ts';

/** The running sync, and the next one, which all callers that came meanwhile wait for. */
interface DirectorySyncs {
  readonly running: Promise<void>;
  next: Promise<void> | undefined;
}

/**
 * Wraps a file system so that concurrent syncs of one directory are merged. All requests that arrive during a running
 * sync share the next one, because a sync covers everything that happened before it began. This saves syncs when
 * several timelines of a tenant are installed at once.
 */
export function shareDirectorySyncs(files: FileSystem): FileSystem {
  const syncs = new Map<string, DirectorySyncs>();
  const start = (path: string): Promise<void> => {
    const entry: DirectorySyncs = {
      running: files.syncDirectory(path).finally(() => {
        if (entry.next === undefined) syncs.delete(path);
      }),
      next: undefined,
    };
    syncs.set(path, entry);
    return entry.running;
  };
  const syncDirectory = (path: string): Promise<void> => {
    const entry = syncs.get(path);
    if (entry === undefined) return start(path);
    // The next sync covers these requests, whether or not the running one fails.
    entry.next ??= entry.running.then(
      () => start(path),
      () => start(path),
    );
    return entry.next;
  };
  return {
    open: (path, mode) => files.open(path, mode),
    status: (path) => files.status(path),
    list: (path) => files.list(path),
    makeDirectory: (path) => files.makeDirectory(path),
    rename: (from, to) => files.rename(from, to),
    remove: (path) => files.remove(path),
    syncDirectory,
  };
}
