import { customResourceDefinitions } from '../../src/api/crd.ts';
import { MADE } from './made.ts';

/** What the operator writes for its successor and for `restore`, and not for people. */
const BOOKKEEPING = new Set([
  'status.internal',
  'status.records.groups',
  'status.protection.identities[].acceptedLosses',
  'status.protection.timelines',
]);

/** For each set of fields that the page has listed, where it has. */
type Listed = Map<string, string>;

/** The fields of the custom resources, as `kubectl explain` shows them. */
export function fieldsPage(): string {
  const listed: Listed = new Map();
  return [
    MADE,
    '',
    '# Fields of the custom resources',
    '',
    'Group `safekeeper.dev`, version `v1alpha1`. [Configuring a cluster](../guides/cluster.md) has examples. `kubectl explain` prints the',
    "same descriptions, and also those inside the operator's bookkeeping, as in `kubectl explain skc.status.records.groups`.",
    '',
    ...customResourceDefinitions().flatMap(({ spec }) => {
      const { properties = {} } = spec.versions[0].schema.openAPIV3Schema;
      const table = (path: string) => [
        '| field | form | default | |',
        '|---|---|---|---|',
        ...rows(spec.names.shortNames[0], path, properties[path], listed),
      ];
      return [
        `## ${spec.names.kind}`,
        '',
        `Short name \`${spec.names.shortNames[0]}\`.`,
        '',
        ...table('spec'),
        '',
        `### Status of a ${spec.names.kind}`,
        '',
        ...table('status'),
        '',
      ];
    }),
  ].join('\n');
}

function rows(resource: string, path: string, schema, listed: Listed): string[] {
  const required = new Set(schema.required ?? []);
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) => {
    const at = `${path}.${name}`;
    const items = field.type === 'array' ? field.items : field;
    const fallback =
      field.default === undefined
        ? required.has(name)
          ? 'required'
          : ''
        : code(typeof field.default === 'string' ? field.default : JSON.stringify(field.default));
    const row = (note = '') => `| \`${at}\` | ${form(field)} | ${fallback} | ${cell(field.description ?? '')}${note} |`;
    if (items.properties === undefined || BOOKKEEPING.has(at)) return row();
    const shape = JSON.stringify([items.properties, items.required]);
    if (listed.has(shape)) return row(` It has the fields of ${listed.get(shape)}.`);
    listed.set(shape, code(`${resource}.${at}`));
    return [row(), ...rows(resource, field.type === 'array' ? `${at}[]` : at, items, listed)];
  });
}

function form(field): string {
  if (field.enum !== undefined) return field.enum.map((value) => code(String(value))).join(', ');
  if (field.type === 'array') {
    const item = form(field.items);
    if (field.items.enum !== undefined) return `list of ${item}`;
    return /^\w+$/.test(item) ? `list of ${item}s` : `list, each ${item}`;
  }
  if (field.type === undefined) return 'number or text';
  const accepted = (field['x-kubernetes-validations'] ?? []).find((rule) => rule.message?.startsWith('must be '));
  if (accepted !== undefined) return describeForm(accepted.message);
  const { minimum, maximum } = field;
  const range =
    minimum !== undefined && maximum !== undefined && maximum < 2 ** 31 - 1 ? `, ${minimum} to ${maximum}` : '';
  return field.type + range;
}

/** `must be a duration like 30s, 5m or 1h30m, from 15s to 24h` → `duration, 15s to 24h`. */
function describeForm(message: string): string {
  const accepted = message.replace(/^must be /, '').replace(/^a duration .*, from /, 'duration, ');
  return cell(accepted);
}

const code = (text: string) => `\`${text}\``;
const cell = (text: string) => text.replaceAll('|', '\\|').replaceAll('\n', ' ');
