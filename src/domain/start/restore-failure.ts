/** Why `restore` has left timelines incomplete. Of several reasons the one that matters most. */
export interface RestoreFailure {
  readonly reason: string;
  readonly message: string;
  /** Set if an earlier start had sealed some of them, so that this was not the first attempt. */
  readonly wasSealed?: boolean | undefined;
  readonly count: number;
  /** Ids of the first timelines. */
  readonly timelines: readonly string[];
}

/** A rescue has asked for the WAL in remote storage, which could not be read. */
export const REMOTE_WAL_UNREADABLE = 'RemoteWalUnreadable';

/** They lie in the program or its settings. Peers that are away, a full disk or a broken copy may be different next time. */
const LASTING: ReadonlySet<string> = new Set([
  'PostgresVersionUnknown',
  'ControlFileInvalid',
  'CredentialsInvalid',
  'CredentialFileInvalid',
  'RemoteStorageNotConfigured',
  'RemoteStorageAccessDenied',
  'OtherFileSystem',
]);

/** Whether the same container would fail again, until a person has changed something. */
export function isLasting({ reason }: Pick<RestoreFailure, 'reason'>): boolean {
  return LASTING.has(reason);
}

/** Whether all of these timelines, as `tenant/timeline`, can be among those that have failed. */
export function covers({ count, timelines }: RestoreFailure, names: readonly string[]): boolean {
  const unnamed = names.filter((name) => !timelines.some((id) => name.endsWith(`/${id}`)));
  return names.length > 0 && unnamed.length <= count - timelines.length;
}
