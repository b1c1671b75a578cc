import { customResourceDefinitions } from '../../src/api/crd.ts';
import { MADE } from './made.ts';

/** What the operator writes for its successor and for `restore`, and not for people. */
const BOOKKEEPING = new Set(['status.internal', 'status.records.groups', 'status.protection.timelines']);

/** Objects whose fields are only named: they are Kubernetes' own, explain themselves, or serve mainly the operator. */
const NAMES_ONLY = [
  /\.(selector|conditions|imagePullSecrets|\w+Ref)$/,
  /\.(disk|lease|findings|nextRestart|retainedVolumes|restores|quarantines)$/,
  /^status\.(history|baseline|advice|healing)$/,
  /\.(identities|repair|backoffs|withheld|invocation|fence\.lost)$/,
];

/** Forms that several fields have, by the word that stands for them in the tables. */
const FORMS = {
  URL: 'http:// or https://, a host and optionally a port, without a path or a trailing slash',
  template: 'a host name with the placeholder {pod} and optionally {namespace}',
};

const INHERITED = " When absent, the cluster's value applies.";
/** A shorter description is easier to read again than to look up. */
const REPEATED_LENGTH_MAX = 80;

/** For each set of fields and each long description that the page has, where it has. */
type Listed = Map<string, string>;

/** The fields of the custom resources, as `kubectl explain` shows them. */
export function fieldsPage(): string {
  const listed: Listed = new Map();
  return [
    MADE,
    '',
    '# Fields of the custom resources',
    '',
    'Group `safekeeper.dev`, version `v1alpha1`. [Configuring a cluster](../guides/cluster.md) has examples. `kubectl explain` also describes the',
    "fields that are only named here, and the operator's bookkeeping, as in `kubectl explain skt.status.baseline`.",
    '',
    '- A **bold** field is required in its object. A reference names an object in the same namespace.',
    ...Object.entries(FORMS).map(([word, text]) => `- A *${word}* is ${text}.`),
    '',
    ...customResourceDefinitions().flatMap(({ spec }) => {
      const { properties = {} } = spec.versions[0].schema.openAPIV3Schema;
      const table = (path: string) => [
        '| field | form | meaning |',
        '|---|---|---|',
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
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) => {
    const at = `${path}.${name}`;
    const items = field.type === 'array' ? field.items : field;
    const earlier = (key: string) => {
      const place = listed.get(key);
      if (place === undefined) listed.set(key, code(`${resource}.${at}`));
      return place;
    };
    const text = cell(field.description ?? '');
    const explainsValues = field.enum?.every((value) => new RegExp(`\\b${value}[:,.]`).test(text));
    const forms = [explainsValues ? 'enum' : form(field), ...defaultOf(field)].join('; ');
    const row = (meaning: string) => `| ${label(at, schema.required?.includes(name))} | ${forms} | ${meaning} |`;
    const shape = JSON.stringify([items.properties, items.required]);
    const twin = text.length > REPEATED_LENGTH_MAX ? earlier(text + shape) : undefined;
    if (twin !== undefined) return row(`Like ${twin}.`);
    if (items.properties === undefined || BOOKKEEPING.has(at)) return row(text);
    const sameShape = earlier(shape);
    if (sameShape !== undefined) return row(`${text} It has the fields of ${sameShape}.`);
    if (Object.values(items.properties).every(({ description }) => description?.endsWith(INHERITED))) {
      const names = Object.keys(items.properties).map(code).join(', ');
      return row(`${text} It can override ${names}.`);
    }
    if (NAMES_ONLY.some((pattern) => pattern.test(at))) return row(`${text} Fields: ${fieldNames(items)}.`);
    return [row(text), ...rows(resource, field.type === 'array' ? `${at}[]` : at, items, listed)];
  });
}

function fieldNames({ properties, required }): string {
  const names = Object.entries(properties).map(([name, field]) => {
    const notes = [...(field.enum ?? []).map(code), ...defaultOf(field)].join(', ');
    return label(name, required?.includes(name)) + (notes === '' ? '' : ` (${notes})`);
  });
  return names.join(', ');
}

function defaultOf(field): string[] {
  return field.default === undefined || field.type === 'object' ? [] : [`default ${code(String(field.default))}`];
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
  return Object.entries(FORMS).find(([, text]) => text === accepted)?.[0] ?? cell(accepted);
}

const code = (text: string) => `\`${text}\``;
const label = (name: string, isRequired = false) => (isRequired ? `**${code(name)}**` : code(name));
const cell = (text: string) => text.replaceAll('|', '\\|').replaceAll('\n', ' ');
