import * as z from 'zod';
import { BYTE_SIZE_PATTERN, bytesOf, durationMsOf, parseDuration } from '../base/units.ts';
import { assert } from '../base/assert.ts';
import { ID_PATTERN, parseSafekeeperId, type SafekeeperId } from '../domain/ids.ts';
import { LSN_PATTERN } from '../domain/lsn.ts';
import { bounds } from './bounds.ts';
import { celRules, type CelRule } from './rules.ts';

/**
 * The values that a text field accepts. The CRD's schema, the API server's validation and the operator's parser all use this definition.
 */
export interface TextForm {
  /** A regular expression. It must be anchored, and valid both in RE2 (for the API server) and in JavaScript. */
  readonly pattern: string;
  readonly lengthMax: number;
  /** The error message, worded to follow the field's name, such as `must be …`. */
  readonly message: string;
}

/**
 * The maximum length for fields whose pattern already limits their length. It is far above the longest valid value, because for a value
 * above the maximum the API server does not say which form is expected. An id with dashes would then be reported only as "too long".
 */
const TYPED_LENGTH_MAX = 128;

export const URL_FORM: TextForm = {
  pattern: '^https?://([A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?$',
  lengthMax: bounds.urlLengthMax,
  message: 'must be http:// or https://, a host and optionally a port, without a path or a trailing slash',
};

export const HEX_ID_FORM: TextForm = {
  pattern: ID_PATTERN,
  lengthMax: TYPED_LENGTH_MAX,
  message: 'must be 32 lower-case hex digits, in quotes and without dashes',
};

export const TIMELINE_FORM: TextForm = {
  pattern: '^[0-9a-f]{32}/[0-9a-f]{32}$',
  lengthMax: TYPED_LENGTH_MAX,
  message: 'must be the ids of a tenant and a timeline, with a slash between them',
};

export const BASELINE_FORM: TextForm = {
  pattern: '^[0-9a-f]{32}/[0-9a-f]{32}( [0-9A-F]{1,8}/[0-9A-F]{1,8}){2}$',
  lengthMax: TYPED_LENGTH_MAX,
  message: 'must be the ids of a tenant and a timeline, with a slash between them, and two LSNs',
};

export const PERCENT_FORM: TextForm = {
  pattern: '^(100|[1-9]?[0-9])%$',
  lengthMax: TYPED_LENGTH_MAX,
  message: 'must be a whole percentage from "0%" to "100%"',
};

export const OBJECT_NAME_FORM: TextForm = {
  pattern: '^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$',
  lengthMax: bounds.objectNameLengthMax,
  message: "must be an object's name: lower-case letters, digits, - and .",
};

export const HOST_NAME_FORM: TextForm = {
  ...OBJECT_NAME_FORM,
  message: 'must be a host name: lower-case letters, digits, - and .',
};

export const SECRET_KEY_FORM: TextForm = {
  pattern: '^[A-Za-z0-9._-]+$',
  lengthMax: bounds.secretKeyLengthMax,
  message: 'must be a key of a Secret or ConfigMap: letters, digits, -, _ and .',
};

const BYTE_SIZE_FORM: TextForm = {
  pattern: BYTE_SIZE_PATTERN,
  lengthMax: TYPED_LENGTH_MAX,
  message: 'must be a number of bytes like 100Mi, 50M or 1Gi, in quotes',
};

export const LSN_FORM: TextForm = { pattern: LSN_PATTERN, lengthMax: 17, message: 'must be an LSN like 0/466DF60' };

export const DECIMAL_FORM: TextForm = { pattern: '^[0-9]+$', lengthMax: 20, message: 'must be decimal digits' };

/**
 * A text field that the API server checks only by its `pattern`, without a message in words. Use it for fields that only the operator
 * writes.
 */
export function patterned({ pattern, lengthMax, message }: TextForm) {
  const form = new RegExp(pattern);
  return z
    .string({ error: message })
    .max(lengthMax, message)
    .refine((value) => form.test(value), message)
    .meta({ pattern });
}

/** A text that people write. The API server's error names the accepted form in words, not only as a pattern. */
export function text(form: TextForm, ...more: readonly CelRule[]) {
  const matches = { cel: celMatches('self', form), message: form.message };
  return patterned(form).meta(celRules(matches, ...more));
}

/** The durations that a spec may contain. `parseDuration` accepts more forms, but {@link celDuration} can compute only these. */
const DURATION_PATTERN = '^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$';

/** A CEL expression for the value of a {@link duration} field. CEL itself knows neither `d` nor `min`. */
export function celDuration(field: string): string {
  // To handle days, the expression first replaces `d` by `s`, so that 2d3h becomes 2s3h. That counts each day as one second, so the
  // expression then adds the missing 86,399 seconds for each day.
  const days = `(${field}.contains('d') ? int(${field}.split('d')[0]) : 0)`;
  return `duration(${field}.replace('min', 'm').replace('d', 's')) + (timestamp(${days} * 86399) - timestamp(0))`;
}

/** A duration from `min` to `max`, both in the form of Kubernetes. Parse it with `parseDuration`. */
export function duration(min: string, max: string) {
  const [minMs, maxMs] = [parseDuration(min), parseDuration(max)];
  const form = new RegExp(DURATION_PATTERN);
  const message = `must be a duration like 30s, 5m or 1h30m, from ${min} to ${max}`;
  const isInRange = (value: string) => {
    const valueMs = form.test(value) ? durationMsOf(value) : Number.NaN;
    return valueMs >= minMs && valueMs <= maxMs;
  };
  const cel = [
    `self.matches(${celString(DURATION_PATTERN)})`,
    `${celDuration('self')} >= duration('${min}')`,
    `${celDuration('self')} <= duration('${max}')`,
  ].join(' && ');
  return z
    .string({ error: message })
    .max(TYPED_LENGTH_MAX, message)
    .refine(isInRange, message)
    .meta({ pattern: DURATION_PATTERN, ...celRules({ cel, message }) });
}

/** A number of bytes as a Kubernetes quantity. Parse it with `parseByteSize`. */
export function byteSize() {
  return text(BYTE_SIZE_FORM).refine(
    (value) => !(bytesOf(value) > Number.MAX_SAFE_INTEGER),
    'must be less than 8192Ti',
  );
}

/** One of several CamelCase words. */
export function choice<const Values extends readonly [string, ...string[]]>(values: Values) {
  return z.enum(values, { error: `must be one of ${values.join(', ')}` });
}

/** An integer from `min` to `max`. */
export function whole(min: number, max: number) {
  const message = `must be a whole number from ${min} to ${max}`;
  return z
    .int({ error: message })
    .min(min, message)
    .max(max, message)
    .meta({ format: max < 2 ** 31 ? 'int32' : 'int64' });
}

/** A count or a number of bytes that only the operator writes. It is exact up to 2^53 - 1, like JSON numbers. */
export function count() {
  return whole(0, Number.MAX_SAFE_INTEGER);
}

/**
 * The field `status.observedGeneration`. Kubernetes' library kstatus compares it with `metadata.generation`, so that an object does not
 * count as healthy before the operator has read the object.
 */
export function observedGeneration() {
  return whole(-1, Number.MAX_SAFE_INTEGER)
    .describe('The metadata.generation of the spec that this status is based on; -1 before the first observation.')
    .optional();
}

/** The Status column of kubectl. */
export function statusState() {
  return z
    .string()
    .max(128)
    .describe(
      'The current state as one CamelCase word, which is the reason of the most important condition. During a pause, ' +
        '",Paused" is appended.',
    )
    .optional();
}

export function flag() {
  return z.boolean({ error: 'must be true or false' });
}

/**
 * A safekeeper's id. It is limited to 2^53 - 1, the largest integer that every JSON parser reads exactly. Convert it with
 * {@link toSafekeeperId}.
 */
export function safekeeperId() {
  return whole(0, Number.MAX_SAFE_INTEGER);
}

/** The number must have passed {@link safekeeperId}. */
export function toSafekeeperId(value: number): SafekeeperId {
  const id = parseSafekeeperId(value);
  assert(id !== undefined, 'the schema admits only safekeeper ids');
  return id;
}

/** RFC 3339. */
export function timestamp() {
  return z.string().max(64).meta({ format: 'date-time' });
}

/** One sentence for people. */
export function message() {
  return z.string().max(bounds.messageLengthMax);
}

/** A CEL expression: whether the variable `subject` matches the pattern of this form. The length is not checked. */
export function celMatches(subject: string, { pattern }: TextForm): string {
  return `${subject}.matches(${celString(pattern)})`;
}

/** A CEL string. CEL and JSON use the same escapes in double quotes. */
function celString(value: string): string {
  return JSON.stringify(value);
}
