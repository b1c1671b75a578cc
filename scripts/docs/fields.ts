import { customResourceDefinitions } from '../../src/api/crd.ts';
import { MADE } from './made.ts';

/** All fields of the custom resources, as `kubectl explain` shows them. */
export function fieldsPage(): string {
  return [
    MADE,
    '',
    '# Fields of the custom resources',
    '',
    'Group `safekeeper.dev`, version `v1alpha1`. `kubectl explain skc.spec --recursive` prints the same. What the operator',
    'does with them is explained in [clusters](../guides/cluster.md).',
    '',
    ...customResourceDefinitions().flatMap(({ spec }) => {
      const { properties = {} } = spec.versions[0].schema.openAPIV3Schema;
      return [
        `## ${spec.names.kind}`,
        '',
        `Short name \`${spec.names.shortNames[0]}\`.`,
        '',
        ...table('spec', properties.spec),
        '',
        `### Status of a ${spec.names.kind}`,
        '',
        ...table('status', properties.status),
        '',
      ];
    }),
  ].join('\n');
}

function table(path: string, schema): string[] {
  return ['| field | form | default | |', '|---|---|---|---|', ...rows(path, schema)];
}

function rows(path: string, schema): string[] {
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
    const row = `| \`${at}\` | ${form(field)} | ${fallback} | ${cell(field.description ?? '')} |`;
    return [row, ...rows(field.type === 'array' ? `${at}[]` : at, items)];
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
