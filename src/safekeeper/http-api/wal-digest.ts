import { createHash } from 'node:crypto';
import { Failure } from '../../base/failure.ts';
import { formatLsn, type Lsn } from '../../domain/lsn.ts';
import type { HttpResponse } from '../../http/client.ts';
import { parseErrorMessage } from './api.ts';
import { record, text } from './decode.ts';
import { decodeResponse } from './wire.ts';

/** WAL from `from` up to, but not including, `until`. */
export interface WalRange {
  readonly from: Lsn;
  readonly until: Lsn;
}

/** Result of `GET …/digest` for a range. */
export type WalDigest =
  /** `sha256` is the digest in lower-case hex. */
  | { readonly kind: 'Read'; readonly sha256: string }
  /**
   * The range cannot be read: its files are missing or too short, and remote storage does not deliver it either.
   * `isStorageFailing` means that remote storage has failed for another reason than a missing object.
   */
  | { readonly kind: 'Unreadable'; readonly isStorageFailing?: true }
  /** Safekeepers from before January 2024 do not have this API. */
  | { readonly kind: 'NotOffered' };

/**
 * The error messages with which safekeepers report missing WAL. Any other error says nothing about the disk. "can't get
 * a guard" means that the safekeeper has failed to download the WAL of an offloaded timeline.
 */
const UNREADABLE =
  /WAL segment is not found|timeline is offloaded, can't get a guard|Failed to open WAL segment download stream|early eof|Input\/output error \(os error 5\)/;

/** Matches a download from remote storage that has failed for any reason except a missing object. */
const STORAGE_FAILS = /Failed to open WAL segment download stream(?![^]*No file found for the remote object)/;

const digest = record((field) => field('sha256', text));

export function walDigestQuery({ from, until }: WalRange): string {
  return `from_lsn=${formatLsn(from)}&until_lsn=${formatLsn(until)}`;
}

/**
 * Returns undefined for a response that says nothing about the WAL. Throws a Failure `UnexpectedAnswer` if the status
 * is 200 but the body cannot be parsed.
 */
export function parseWalDigest(response: HttpResponse): WalDigest | undefined {
  if (response.status === 200) {
    return { kind: 'Read', sha256: decodeResponse(digest, 'digest', response.text) };
  }
  const message = parseErrorMessage(response.text);
  if (response.status === 404 && message === undefined) return { kind: 'NotOffered' };
  if (response.status !== 500 || !UNREADABLE.test(message ?? '')) return undefined;
  return STORAGE_FAILS.test(message ?? '') ? { kind: 'Unreadable', isStorageFailing: true } : { kind: 'Unreadable' };
}

/** The digest in hexadecimal. Throws a Failure `UnexpectedAnswer` if the safekeeper has sent something else. */
export function hashOf({ sha256 }: Extract<WalDigest, { kind: 'Read' }>): string {
  if (!/^[0-9a-f]{64}$/.test(sha256)) throw new Failure('UnexpectedAnswer', 'the digest is not a SHA-256 hash');
  return sha256;
}

/**
 * Recovers a byte of WAL from the digest of a one-byte range, by trying all 256 values. The HTTP API has no other way
 * to read WAL that is only in remote storage.
 */
export function byteOfDigest(digest: WalDigest): number | undefined {
  if (digest.kind !== 'Read') return undefined;
  const values = Array.from({ length: 256 }, (_, value) => value);
  return values.find((value) => createHash('sha256').update(Uint8Array.of(value)).digest('hex') === digest.sha256);
}

/** Whether the digest shows that the range contains only zeros. The range must be short: it is built in memory. */
export function isOfZeros(digest: WalDigest, { from, until }: WalRange): boolean {
  const zeros = new Uint8Array(Number(until - from));
  return digest.kind === 'Read' && digest.sha256 === createHash('sha256').update(zeros).digest('hex');
}
