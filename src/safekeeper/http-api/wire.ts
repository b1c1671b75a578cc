import * as z from 'zod';
import { describeError, Failure } from '../../base/failure.ts';
import { parseSafekeeperId, parseTenantId, parseTimelineId } from '../../domain/ids.ts';
import { type Lsn, parseLsn } from '../../domain/lsn.ts';
import { generation, type Member, type Membership } from '../../domain/membership.ts';
import { type Term, term, type TermLsn } from '../../domain/term.ts';
import { parseLosslessJson } from '../../http/json.ts';
import type { ControlFile, ServerInfo } from '../control-file/control-file.ts';
import { isWalSegmentSize } from '../wal/wal-segment.ts';
import { type Decode, list, Misfit, optional, record, scalar, text } from './decode.ts';

/**
 * Parsers that turn the values in safekeepers' JSON into domain types. They come in two forms: fast decoders, and zod
 * schemas for responses that are read rarely. Unknown fields are ignored.
 */

const U64_MAX = 2n ** 64n - 1n;

function unsigned(value: unknown, max: bigint): bigint | undefined {
  if (typeof value !== 'bigint' && !(typeof value === 'number' && Number.isSafeInteger(value))) return undefined;
  const integer = BigInt(value);
  return integer >= 0n && integer <= max ? integer : undefined;
}

function unsignedNumber(bits: 16 | 32): (value: unknown) => number | undefined {
  const max = 2 ** bits - 1;
  return (value) =>
    typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= max ? value : undefined;
}

function fromText<Value>(parse: (text: string) => Value | undefined): (value: unknown) => Value | undefined {
  return (value) => (typeof value === 'string' ? parse(value) : undefined);
}

export const decoders = {
  tenantId: scalar('a tenant id of 32 hex digits', fromText(parseTenantId)),
  timelineId: scalar('a timeline id of 32 hex digits', fromText(parseTimelineId)),
  lsn: scalar<Lsn>('an LSN like 0/466DF60', fromText(parseLsn)),
  u16: scalar('an unsigned 16-bit integer', unsignedNumber(16)),
  u32: scalar('an unsigned 32-bit integer', unsignedNumber(32)),
  u64: scalar('an unsigned 64-bit integer', (value) => unsigned(value, U64_MAX)),
  term: scalar<Term>('an unsigned 64-bit integer', (value) => {
    const integer = unsigned(value, U64_MAX);
    return integer === undefined ? undefined : term(integer);
  }),
  safekeeperId: scalar('a safekeeper id', (value) => {
    const id = unsigned(value, U64_MAX);
    return id === undefined ? undefined : parseSafekeeperId(id);
  }),
  walSegmentSize: scalar('a power of two from 1 MiB to 1 GiB', (value) =>
    typeof value === 'number' && isWalSegmentSize(value) ? value : undefined,
  ),
};

const { lsn, safekeeperId, term: termValue, u16, u32, u64, walSegmentSize } = decoders;

export const serverInfo = record<ServerInfo>((field) => ({
  pgVersion: field('pg_version', u32),
  systemId: field('system_id', u64),
  walSegmentSize: field('wal_seg_size', walSegmentSize),
}));

export const termHistory = list(
  record<TermLsn>((field) => ({ term: field('term', termValue), lsn: field('lsn', lsn) })),
);

const members = list(
  record<Member>((field) => ({
    id: field('id', safekeeperId),
    host: field('host', text),
    pgPort: field('pg_port', u16),
  })),
);

export const membership = record<Membership>((field) => ({
  generation: generation(field('generation', u32)),
  members: field('members', members),
  newMembers: field('new_members', optional(members, null)),
}));

const offloadedAt = record((field) => field('Offloaded', lsn));

export const eviction: Decode<ControlFile['eviction']> = (json) => {
  if (json === 'Present') return { kind: 'Present' };
  if (typeof json === 'string') throw new Misfit('must be Present, or Offloaded with an LSN');
  return { kind: 'Offloaded', flushLsn: offloadedAt(json) };
};

/** The zod schema of a decoder. */
function schemaOf<Value>(decode: Decode<Value>) {
  return z.unknown().transform((value, context): Value => {
    try {
      return decode(value);
    } catch (error) {
      if (!(error instanceof Misfit)) throw error;
      context.addIssue({ code: 'custom', path: [...error.path], message: error.message });
      // oxlint-disable-next-line typescript/no-unsafe-never -- zod ignores the result after an issue
      return z.NEVER;
    }
  });
}

/** Accepts any JSON value for which `parse` does not return undefined; `form` names the accepted form in errors. */
export function wire<Value>(form: string, parse: (value: unknown) => Value | undefined) {
  return schemaOf(scalar(form, parse));
}

export const tenantIdField = schemaOf(decoders.tenantId);
export const timelineIdField = schemaOf(decoders.timelineId);
export const lsnField = schemaOf(lsn);
export const u32Field = schemaOf(u32);
export const u64Field = schemaOf(u64);
export const termField = schemaOf(termValue);
export const safekeeperIdField = schemaOf(safekeeperId);
export const membershipField = schemaOf(membership);
/** A size or a count. Values from 2^53 on are refused, no disk is that large. */
export const countField = wire('a non-negative integer below 2^53', (value) => {
  const count = unsigned(value, BigInt(Number.MAX_SAFE_INTEGER));
  return count === undefined ? undefined : Number(count);
});

/**
 * A list schema that fails at the first invalid item. `z.array` reports every invalid item, which would take gigabytes
 * of memory for a body of a few MiB.
 */
export function listField<Item extends z.ZodType>(item: Item) {
  return z.unknown().transform((value, context): Array<z.output<Item>> => {
    if (!Array.isArray(value)) {
      context.addIssue(value === undefined ? 'is missing' : 'must be a list');
      // oxlint-disable-next-line typescript/no-unsafe-never -- zod ignores the result after an issue
      return z.NEVER;
    }
    const items: Array<z.output<Item>> = [];
    for (const [index, element] of value.entries()) {
      const parsed = item.safeParse(element);
      if (!parsed.success) {
        const [issue] = parsed.error.issues;
        const path = [index, ...(issue?.path ?? [])];
        context.addIssue({ code: 'custom', path, message: issue?.message ?? 'is not valid' });
        // oxlint-disable-next-line typescript/no-unsafe-never -- zod ignores the result after an issue
        return z.NEVER;
      }
      items.push(parsed.data);
    }
    return items;
  });
}

/**
 * Parses the body of a response. Throws a Failure `UnexpectedAnswer` that names `what`, the field and the accepted
 * form.
 */
export function parseResponse<Schema extends z.ZodType>(schema: Schema, what: string, body: string): z.output<Schema> {
  const parsed = schema.safeParse(parseResponseJson(what, body));
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  const field = (issue?.path ?? []).map(String).join('.') || 'the body';
  throw new Failure('UnexpectedAnswer', `${what}: ${field}: ${issue?.message ?? 'is not valid'}`);
}

/** Like {@link parseResponse}, but with a decoder instead of a zod schema. */
export function decodeResponse<Value>(decode: Decode<Value>, what: string, body: string): Value {
  const json = parseResponseJson(what, body);
  try {
    return decode(json);
  } catch (error) {
    if (!(error instanceof Misfit)) throw error;
    throw new Failure('UnexpectedAnswer', `${what}: ${error.path.join('.') || 'the body'}: ${error.message}`);
  }
}

function parseResponseJson(what: string, body: string): unknown {
  try {
    return parseLosslessJson(body);
  } catch (cause) {
    throw new Failure('UnexpectedAnswer', `${what}: ${describeError(cause)}`, { cause });
  }
}
