import { readFileSync, statSync } from 'node:fs';
import { loadYaml } from '@kubernetes/client-node';
import { decodeText } from '../../base/text.ts';
import { isRecord } from '../../base/json.ts';

type Fields = Record<string, unknown>;

/** kubectl treats the empty name like any other; the library refuses it. */
export const UNNAMED = '(unnamed)';
const YAML_1_1_TRUE = /^(true|yes|y|on)$/i;

/** By path. A pipe has its text only once, but a kubeconfig is read again when the server refuses its credentials. */
const pipes = new Map<string, string>();

/** Reads a kubeconfig as leniently as kubectl, into the form that the library accepts. */
export function readKubeconfig(file: string): Fields {
  const text = pipes.get(file) ?? decodeText(readFileSync(file));
  if (!statSync(file).isFile()) pipes.set(file, text);
  // Only the first document counts, and of a repeated key the last value.
  const first = text.split(/^(?:---|\.\.\.)(?=\s|$)/m).find((document) => /^[ \t]*[^\s#%]/m.test(document));
  const content = loadYaml(first ?? '{}', { json: true });
  if (!isRecord(content)) throw new Error('it is no mapping with clusters, users and contexts');
  return {
    'current-context': textOf(content['current-context']),
    users: entries(content.users, 'user', (user) => user),
    clusters: entries(content.clusters, 'cluster', (cluster) => ({
      ...cluster,
      'insecure-skip-tls-verify': YAML_1_1_TRUE.test(String(cluster['insecure-skip-tls-verify'])),
    })),
    contexts: entries(content.contexts, 'context', ({ cluster, user, namespace }) => ({
      cluster: textOf(cluster) || UNNAMED,
      user: textOf(user) || UNNAMED,
      namespace: textOf(namespace),
    })),
  };
}

function entries(list: unknown, field: string, complete: (fields: Fields) => Fields): Fields[] {
  return (Array.isArray(list) ? list : []).filter(isRecord).map(({ name, [field]: fields }) => ({
    name: textOf(name) || UNNAMED,
    [field]: complete(isRecord(fields) ? fields : {}),
  }));
}

/** YAML makes a date of a name like 2025-05-01. */
function textOf(value: unknown): string {
  if (value instanceof Date) return value.toISOString().replace('T00:00:00.000Z', '');
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}
