/** Why `restore` has left timelines incomplete. If there are several reasons, only the most important one is given. */
export interface RestoreFailure {
  readonly reason: string;
  readonly message: string;
  /**
   * Whether an earlier start had already sealed some of these timelines, which means that this was not the first attempt to
   * restore them.
   */
  readonly wasSealed?: boolean | undefined;
  readonly count: number;
  /** The ids of the first few of the `count` timelines. */
  readonly timelines: readonly string[];
}

/** The reason that `restore` reports if a rescue needs the WAL in remote storage, and that WAL could not be read. */
export const REMOTE_WAL_UNREADABLE = 'RemoteWalUnreadable';

/**
 * Reasons for failures that a retry cannot cure, because the cause is in the program or its settings. Other failures, such as an
 * unreachable peer, a full disk or a broken copy, may be gone at the next attempt.
 */
const LASTING: ReadonlySet<string> = new Set([
  'PostgresVersionUnknown',
  'ControlFileInvalid',
  'CredentialsInvalid',
  'CredentialFileInvalid',
  'RemoteStorageNotConfigured',
  'RemoteStorageAccessDenied',
  'OtherFileSystem',
]);

/** Whether the cause of the failure may be in the program or its settings. Such a failure is reported in preference to any other. */
export function isLasting({ reason }: Pick<RestoreFailure, 'reason'>): boolean {
  return LASTING.has(reason);
}

/**
 * Whether `restore` would fail in the same way after a restart of the pod, until a person has changed something. A refused token counts
 * only from the second failure on. The first refusal may be temporary, while keys are being rotated. A restart can help then, because the
 * new pod reads the token's Secret again.
 */
export function wouldFailAgain(failure: Pick<RestoreFailure, 'reason' | 'wasSealed'>): boolean {
  return isLasting(failure) && (failure.reason !== 'CredentialsInvalid' || failure.wasSealed === true);
}

/**
 * Whether this failure may apply to all timelines in `names` (each given as `tenant/timeline`). A failure lists only the first few of its
 * timelines, and merely counts the rest. A timeline that is not listed is assumed to be one of the rest, as far as the count allows.
 */
export function covers({ count, timelines }: RestoreFailure, names: readonly string[]): boolean {
  const unnamed = names.filter((name) => !timelines.some((id) => name.endsWith(`/${id}`)));
  return names.length > 0 && unnamed.length <= count - timelines.length;
}
