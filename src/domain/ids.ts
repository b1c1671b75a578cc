import type { Brand } from '../base/brand.ts';

/** 32 lower-case hex digits. */
export type TenantId = Brand<string, 'TenantId'>;
/** 32 lower-case hex digits. */
export type TimelineId = Brand<string, 'TimelineId'>;
/** Safekeeper (node) id: an unsigned 64-bit number. */
export type SafekeeperId = Brand<bigint, 'SafekeeperId'>;

export const ID_PATTERN = '^[0-9a-f]{32}$';
const IS_DIGIT = Uint8Array.from({ length: 128 }, (_, code) => Number(/[0-9a-f]/.test(String.fromCharCode(code))));
const HEX_32 = /^[0-9a-fA-F]{32}$/;
const DIGITS = /^[0-9]{1,20}$/;
const U64_MAX = 2n ** 64n - 1n;

/** Accepts either case, like safekeepers. Returns undefined unless `text` has 32 hex digits. */
export function parseTenantId(text: string): TenantId | undefined {
  return parseId(text) as TenantId | undefined;
}

/** Accepts either case, like safekeepers. Returns undefined unless `text` has 32 hex digits. */
export function parseTimelineId(text: string): TimelineId | undefined {
  return parseId(text) as TimelineId | undefined;
}

/** Takes `unknown`, because JavaScript callers of the library may pass anything. */
function parseId(text: unknown): string | undefined {
  if (typeof text !== 'string') return undefined;
  if (isCanonicalId(text)) return text;
  return HEX_32.test(text) ? text.toLowerCase() : undefined;
}

/** Matches an id as people type or paste it: 32 hex digits, a UUID, or Postgres' `bytea` form. It is not anchored. */
export const TYPED_ID_PATTERN = '(?:\\\\x)?[0-9a-f]{32}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}';
const TYPED_ID = new RegExp(`^\\s*(?:${TYPED_ID_PATTERN})\\s*$`, 'i');

/**
 * Returns the hex digits of an id that matches {@link TYPED_ID_PATTERN}. Any other text is returned unchanged. Do not use this function for
 * ids in directory names and requests, where only plain hex digits are valid.
 */
export function idDigits(typed: string): string {
  return TYPED_ID.test(typed) ? typed.replaceAll(/[^0-9a-f]/gi, '') : typed;
}

/** Returns undefined unless the tenant and the timeline both match {@link TYPED_ID_PATTERN}. */
export function parseTypedTimeline(tenant: unknown, timeline: unknown): TenantTimelineId | undefined {
  if (typeof tenant !== 'string' || typeof timeline !== 'string') return undefined;
  const [tenantId, timelineId] = [parseTenantId(idDigits(tenant)), parseTimelineId(idDigits(timeline))];
  return tenantId === undefined || timelineId === undefined ? undefined : { tenantId, timelineId };
}

/** Whether the text is an id in lower case, as in directory names. */
export function isCanonicalId(text: string): boolean {
  if (text.length !== 32) return false;
  // A loop, because a regular expression takes three times as long, and each scan checks all ids.
  for (let at = 0; at < text.length; at++) if (IS_DIGIT[text.charCodeAt(at)] !== 1) return false;
  return true;
}

/** Accepts decimal digits or a non-negative integer below 2^64; returns undefined for anything else. */
export function parseSafekeeperId(value: string | number | bigint): SafekeeperId | undefined {
  if (typeof value === 'string' && !DIGITS.test(value)) return undefined;
  if (typeof value === 'number' && !Number.isSafeInteger(value)) return undefined;
  const id = BigInt(value);
  return id >= 0n && id <= U64_MAX ? (id as SafekeeperId) : undefined;
}

/** A timeline's full name. */
export interface TenantTimelineId {
  readonly tenantId: TenantId;
  readonly timelineId: TimelineId;
}

/** `tenant/timeline`: the form in safekeepers' messages, and the key of all maps of timelines. */
export function formatTenantTimelineId({ tenantId, timelineId }: TenantTimelineId): string {
  return `${tenantId}/${timelineId}`;
}

/** The ids in ascending order, without duplicates. */
export function sortedIds(ids: Iterable<SafekeeperId>): SafekeeperId[] {
  const list = [...ids];
  const isSorted = list.every((id, at) => at === 0 || (list[at - 1] ?? id) < id);
  return isSorted ? list : [...new Set(list)].sort((a, b) => (a < b ? -1 : 1));
}
