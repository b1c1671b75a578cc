import { metadataErrors } from './metadata.ts';
import { type Fields, isFields, type KubeObject, sortFields, textOf } from '../object.ts';
import { apiVersionOf, type ResourceType } from '../schema/resource-type.ts';
import { applyDefaults, prune } from '../schema/default-prune.ts';
import { validate } from '../schema/validate.ts';
import { badRequest, type Cause, invalid } from '../status-error.ts';

const MICRO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d[.]\d{6}(Z|[+-]\d\d:\d\d)$/;

/** Treatment of unknown fields and duplicate keys. */
export type FieldValidation = 'Strict' | 'Warn' | 'Ignore';

/**
 * Turns decoded input into an object of the type, without unknown fields. Throws BadRequest for the wrong kind and,
 * when strict, for unknown or duplicate fields; otherwise adds these to `warnings`.
 */
export function acceptInput(
  type: ResourceType,
  input: unknown,
  duplicates: readonly string[],
  fieldValidation: FieldValidation,
  warnings: string[],
): Fields {
  if (!isFields(input)) throw badRequest('the body of the request must be an object');
  const apiVersion = apiVersionOf(type);
  if (input.kind !== type.kind || input.apiVersion !== apiVersion) {
    const given = `${textOf(input, 'kind')} in version "${textOf(input, 'apiVersion')}"`;
    throw badRequest(`${given} cannot be handled as a ${type.kind}: this address takes those of version ${apiVersion}`);
  }
  const decodes = (problem: string) =>
    badRequest(`${type.kind} in version "${type.version}" cannot be handled as a ${type.kind}: ${problem}`);
  for (const path of type.microTimes ?? []) {
    const time = valueAt(input, path);
    if (typeof time === 'string' && !MICRO_TIME.test(time)) {
      throw decodes(`parsing time "${time}" as "2006-01-02T15:04:05.000000Z07:00": it needs microseconds`);
    }
  }
  const unknown: string[] = [];
  const pruned = prune(type.schema, input, '', (path) => unknown.push(`unknown field "${path}"`));
  const problems = [...duplicates.map((path) => `duplicate field "${path}"`), ...unknown.sort()];
  if (problems.length > 0 && fieldValidation === 'Strict') {
    throw decodes(`strict decoding error: ${problems.join(', ')}`);
  }
  if (fieldValidation === 'Warn') warnings.push(...problems);
  return pruned as Fields;
}

/**
 * Fills in defaults and the fields that the server sets for this kind, then validates. Throws Invalid with every cause.
 */
export function admit(type: ResourceType, input: KubeObject, previous: KubeObject | undefined): KubeObject {
  const complete = applyDefaults(type.schema, input) as KubeObject;
  const shape = validate(type.schema, complete, '');
  if (shape.some(({ reason }) => BLOCKS_RULES.has(reason))) {
    throw invalidObject(type, complete, [...shape, ...unchecked(type)]);
  }
  const object = type.admit === undefined ? complete : type.admit(complete, previous);
  const causes = [
    ...shape,
    ...metadataErrors(object.metadata),
    ...(type.rules?.check(object, previous, '') ?? []),
    ...(type.check?.(object, previous) ?? []),
  ];
  if (causes.length > 0) throw invalidObject(type, object, causes);
  // A real server keeps custom resources in Go maps and writes them sorted, so nobody may rely on another order.
  return type.rules === undefined ? object : sortFields(object);
}

/** Causes after which a real server does not evaluate CEL rules. */
const BLOCKS_RULES: ReadonlySet<string> = new Set([
  'FieldValueNotSupported',
  'FieldValueRequired',
  'FieldValueTooLong',
  'FieldValueTooMany',
  'FieldValueTypeInvalid',
]);

function valueAt(input: Fields, path: string): unknown {
  return path.split('.').reduce<unknown>((value, field) => (isFields(value) ? value[field] : undefined), input);
}

function invalidObject(type: ResourceType, object: KubeObject, causes: readonly Cause[]): Error {
  return invalid(type.group, type.kind, object.metadata.name, causes);
}

function unchecked(type: ResourceType): Cause[] {
  if (type.rules === undefined || !type.rules.any) return [];
  const message =
    'Invalid value: "null": some validation rules were not checked because the object was invalid; correct the existing errors to complete validation';
  return [{ reason: 'FieldValueInvalid', field: '<nil>', message }];
}
