import type { LabelSelector } from '../../api/pod-selection.ts';

// Writes expressions in CEL about `object`, a pod that is being created.

/** Marks a part of a value as a CEL expression, which `literal` inserts as it is. */
export class Computed {
  readonly expression: string;

  constructor(expression: string) {
    this.expression = expression;
  }
}

/**
 * A CEL expression that is true if the pod has the `restore` container. It may overlook a `restore` with an unusual command line. That is
 * safe: at worst, `failurePolicy: Fail` then delays the pod's creation until the webhook is up.
 */
export const HAS_RESTORE = some(
  'object.spec.initContainers',
  'c',
  `has(c.args) && "restore" in c.args && c.args.exists(a, a.startsWith("--data-dir"))`,
);

/**
 * Writes a value as a CEL literal. The API server wants all items of a list or map to have one type, so each is wrapped
 * in `dyn`.
 */
export function literal(value: unknown): string {
  if (value instanceof Computed) return value.expression;
  if (Array.isArray(value)) return `[${value.map((item) => `dyn(${literal(item)})`).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const entries = Object.entries(value).filter(([, each]) => each !== undefined);
  return `{${entries.map(([key, each]) => `${literal(key)}: dyn(${literal(each)})`).join(', ')}}`;
}

/** A CEL expression for whether the field has this value. If `value` is undefined or empty, the field must be absent or empty. */
export function equals(field: string, value: unknown): string {
  const isEmpty = value === undefined || (typeof value === 'object' && Object.keys(value ?? {}).length === 0);
  return isEmpty ? `(!has(${field}) || size(${field}) == 0)` : `(has(${field}) && ${field} == ${literal(value)})`;
}

export function some(list: string, item: string, ...conditions: readonly string[]): string {
  return `(has(${list}) && ${list}.exists(${item}, ${conditions.join(' && ')}))`;
}

export function hasLabels({ matchLabels = {}, matchExpressions = [] }: LabelSelector): string[] {
  const required = Object.entries(matchLabels).map(([key, value]) => ({ key, operator: 'In', values: [value] }));
  return [...required, ...matchExpressions].map(({ key, operator, values = [] }) => {
    const exists = `has(object.metadata.labels) && ${literal(key)} in object.metadata.labels`;
    const isAmong = `${exists} && object.metadata.labels[${literal(key)}] in ${JSON.stringify(values)}`;
    const isNegated = operator === 'NotIn' || operator === 'DoesNotExist';
    return `${isNegated ? '!' : ''}(${operator.endsWith('In') ? isAmong : exists})`;
  });
}

/**
 * A CEL list of JSON Patch operations that add the entries to a list or map of the pod, and first create that list or
 * map if it is missing.
 */
export function addTo(field: string, empty: '[]' | '{}', entries: ReadonlyArray<readonly [string, unknown]>): string {
  const path = `/${field.replaceAll('.', '/')}`;
  const add = (at: string, value: string) => `JSONPatch{op: "add", path: ${literal(at)}, value: ${value}}`;
  const patches = entries.map(([key, value]) => add(`${path}/${key.replaceAll('/', '~1')}`, literal(value)));
  return `(has(object.${field}) ? [] : [${add(path, empty)}]) + [${patches.join(', ')}]`;
}
