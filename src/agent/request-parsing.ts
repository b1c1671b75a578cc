import { describeError, Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { withoutUserInfo } from '../base/secrets.ts';
import {
  parseSafekeeperId,
  parseTenantId,
  parseTimelineId,
  type SafekeeperId,
  type TenantId,
  type TenantTimelineId,
} from '../domain/ids.ts';
import type { Lsn } from '../domain/lsn.ts';
import type { Membership } from '../domain/membership.ts';
import type { Term } from '../domain/term.ts';
import { parseLosslessJson } from '../http/json.ts';
import {
  listField,
  lsnField,
  membershipField,
  tenantIdField,
  termField,
  timelineIdField,
  u32Field,
  u64Field,
} from '../safekeeper/http-api/wire.ts';
import type { Call } from './request-listener.ts';
import * as z from 'zod';

/**
 * This function and the next two read ids from the request's path, by the parameter names of the patterns in routes.ts.
 * Each throws a Failure `InvalidRequest` for an invalid id.
 */
export function pathTenantId(call: Call): TenantId {
  return parseTenantId(call.params['tenant_id'] ?? '') ?? refuse('tenant_id');
}

export function pathTimeline(call: Call): TenantTimelineId {
  const tenantId = pathTenantId(call);
  return { tenantId, timelineId: parseTimelineId(call.params['timeline_id'] ?? '') ?? refuse('timeline_id') };
}

export function pathDestinationId(call: Call): SafekeeperId {
  return parseSafekeeperId(call.params['destination_id'] ?? '') ?? refuse('destination_id');
}

function refuse(name: string): never {
  throw new Failure('InvalidRequest', `failed to parse ${name}`, { retry: 'never' });
}

const ID_DIGITS = 32;

/** Body of `POST /v1/tenant/timeline`. */
export interface CreateBody extends TenantTimelineId {
  readonly membership: Membership;
  readonly pgVersion: number;
  readonly systemId: bigint | undefined;
  /** In bytes. */
  readonly walSegmentSize: number | undefined;
  readonly startLsn: Lsn;
  readonly commitLsn: Lsn | undefined;
}

/** Body of `POST /v1/pull_timeline`. */
export interface PullBody extends TenantTimelineId {
  readonly httpHosts: readonly string[];
  readonly membership: Membership | undefined;
  readonly ignoreTombstone: boolean;
}

/** A membership configuration of limited size. It is stored in a control file, which must stay readable afterwards. */
const shortMembershipField = membershipField
  .refine(
    ({ members, newMembers }) => isShort(members) && isShort(newMembers ?? []),
    `must have at most ${limits.pullHostsMax} members`,
  )
  .refine(
    ({ members, newMembers }) =>
      [...members, ...(newMembers ?? [])].every(
        ({ host }) => Buffer.byteLength(host) <= limits.controlFileStringBytesMax,
      ),
    `must have hosts of at most ${limits.controlFileStringBytesMax} bytes`,
  );

const createSchema = z.object({
  tenant_id: tenantIdField,
  timeline_id: timelineIdField,
  mconf: shortMembershipField,
  pg_version: u32Field,
  system_id: u64Field.nullish(),
  wal_seg_size: u32Field.nullish(),
  start_lsn: lsnField,
  commit_lsn: lsnField.nullish(),
});

const pullSchema = z.object({
  tenant_id: tenantIdField,
  timeline_id: timelineIdField,
  http_hosts: listField(z.string()).refine(isShort, `must have at most ${limits.pullHostsMax} items`),
  mconf: shortMembershipField.nullish(),
  ignore_tombstone: z.boolean().nullish(),
});

const termBumpSchema = z.object({ term: termField.nullish() });

/**
 * Like all body parsers in this file, it ignores unknown fields. For an invalid field it throws a Failure
 * `InvalidRequest` that names the field and the expected format.
 */
export function parseCreateBody(text: string): CreateBody {
  const body = parseBody(createSchema, text);
  return {
    tenantId: body.tenant_id,
    timelineId: body.timeline_id,
    membership: body.mconf,
    pgVersion: body.pg_version,
    systemId: body.system_id ?? undefined,
    walSegmentSize: body.wal_seg_size ?? undefined,
    startLsn: body.start_lsn,
    commitLsn: body.commit_lsn ?? undefined,
  };
}

/** For requests without a body. Throws a Failure `InvalidRequest`. */
export function requireNoBody(text: string): void {
  if (text !== '') throw invalid('Unexpected request body');
}

export function parsePullBody(text: string): PullBody {
  const body = parseBody(pullSchema, text);
  return {
    tenantId: body.tenant_id,
    timelineId: body.timeline_id,
    httpHosts: body.http_hosts.map(withoutUserInfo),
    membership: body.mconf ?? undefined,
    ignoreTombstone: body.ignore_tombstone ?? false,
  };
}

/** Body of `PUT …/membership` and `PUT …/exclude`: a membership configuration. */
export function parseMembershipBody(text: string): Membership {
  return parseBody(shortMembershipField, text);
}

/** Body of `POST …/term_bump`: the requested term. Undefined asks for one more than the current term. */
export function parseTermBumpBody(text: string): Term | undefined {
  return parseBody(termBumpSchema, text).term ?? undefined;
}

/** Says what is wrong with `text` as an id, with the messages of safekeepers. */
export function describeBadId(text: string): string {
  if (text.length % 2 === 1) return 'Odd number of digits';
  if (text.length !== ID_DIGITS) return 'Invalid string length';
  const at = text.search(/[^0-9a-fA-F]/);
  return `Invalid character '${text.charAt(at)}' at position ${at}`;
}

function parseBody<Schema extends z.ZodType>(schema: Schema, text: string): z.output<Schema> {
  if (text === '') throw invalid('missing request body');
  const parsed = schema.safeParse(readJson(text));
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  const field = (issue?.path ?? []).map(String).join('.') || 'the body';
  throw invalid(`Failed to parse json request: ${field}: ${issue?.message ?? 'is not valid'}`);
}

function readJson(text: string): unknown {
  try {
    return parseLosslessJson(text);
  } catch (error) {
    throw invalid(`Failed to parse json request: ${describeError(error)}`);
  }
}

function isShort(list: readonly unknown[]): boolean {
  return list.length <= limits.pullHostsMax;
}

function invalid(message: string): Failure {
  return new Failure('InvalidRequest', message, { retry: 'never' });
}
