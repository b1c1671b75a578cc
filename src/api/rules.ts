import type { z } from 'zod';

/** A CEL rule that the API server checks. */
export interface CelRule {
  readonly cel: string;
  /** The error message, worded to follow the field's name, such as `must be …`. */
  readonly message: string;
}

/** A rule that both the API server and the parser check, with the same message. */
export interface Rule<Value> extends CelRule {
  readonly holds: (value: Value) => boolean;
}

/** The schema extension that carries CEL rules. */
export function celRules(...rules: readonly CelRule[]) {
  return { 'x-kubernetes-validations': rules.map(({ cel, message }) => ({ rule: cel, message })) };
}

/** Adds rules to a schema. Call it at most once per schema, because a second call would replace the CEL rules of the first call. */
export function withRule<Schema extends z.ZodType>(schema: Schema, ...rules: Array<Rule<z.output<Schema>>>): Schema {
  return rules.reduce((refined, { holds, message }) => refined.refine(holds, message), schema).meta(celRules(...rules));
}

/** The rule of an immutable field. Only the API server can check it, because it knows the old value. */
export function immutable(field: string): CelRule {
  return { cel: 'self == oldSelf', message: `${field} is immutable: delete this object and create another` };
}
