import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { INVALID_LSN, type Lsn } from '../../domain/lsn.ts';
import { POSTGRES_VERSIONS, walPageMagic } from './wal-page.ts';
import { type WalSource, walkWal } from './wal-walk.ts';

export type { WalFile, WalSource } from './wal-walk.ts';

export interface WalEndRequest {
  readonly source: WalSource;
  /** A record boundary: commit_lsn of the control file. */
  readonly startLsn: Lsn;
  /** The size of the segment files. It may differ from the segment size of the Postgres cluster that wrote the WAL. */
  readonly walSegmentSize: number;
  /** `server_version_num` of a version in {@link POSTGRES_VERSIONS}. */
  readonly pgVersion: number;
  readonly signal: AbortSignal;
}

/** Divides every legal segment size, so that a chunk never spans two files. */
const CHUNK_BYTES = limits.walSegmentSizeMin / 8;

/**
 * Finds the end of the WAL as a safekeeper does at its start: the aligned end of the last whole valid record reached
 * from `startLsn`. After a switch record it is the start of the next segment. It is `startLsn` itself when nothing
 * valid follows, even when the segment is missing, and 0 when `startLsn` is 0. If a segment has two files, `.partial`
 * is read. It uses one buffer of 128 KiB, however long the WAL and its records are. Throws a Failure
 * `PostgresVersionUnknown`, or an error of the source.
 */
export async function findWalEnd(request: WalEndRequest): Promise<Lsn> {
  if (request.startLsn === INVALID_LSN) return INVALID_LSN;
  const magic = requirePageMagic(request.pgVersion);
  const { endLsn } = await walkWal({ ...request, magic, buffers: [Buffer.allocUnsafeSlow(CHUNK_BYTES)] });
  return endLsn;
}

/** Throws a Failure `PostgresVersionUnknown`. */
export function requirePageMagic(pgVersion: number): number {
  const magic = walPageMagic(pgVersion);
  if (magic !== undefined) return magic;
  const problem = `the WAL of pg_version ${pgVersion} is not supported (Postgres ${POSTGRES_VERSIONS} is)`;
  throw new Failure('PostgresVersionUnknown', problem, { retry: 'never' });
}
