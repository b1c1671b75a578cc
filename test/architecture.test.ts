import { readdirSync, readFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { describe, expect, test } from 'vitest';

// The layers: which folders and packages each folder may import. docs/internals/architecture.md has the overview.
// `src/cli` wires everything, so it may import anything.
const LAYERS: Record<string, { folders: string[]; packages: string[] }> = {
  base: { folders: [], packages: ['pino', 'fastest-levenshtein'] },
  observability: { folders: ['base'], packages: ['prom-client'] },
  http: { folders: ['base'], packages: ['undici', 'jose', 'json-custom-numbers', 'koffi'] },
  domain: { folders: ['base'], packages: [] },
  safekeeper: { folders: ['base', 'http', 'domain'], packages: ['zod', '@node-rs/crc32'] },
  recovery: { folders: ['base', 'http', 'domain', 'safekeeper'], packages: ['lru-cache'] },
  disk: { folders: ['base'], packages: ['koffi'] },
  'remote-storage': {
    folders: ['base', 'http'],
    packages: [
      '@aws-sdk/client-s3',
      '@azure/core-rest-pipeline',
      '@azure/identity',
      '@azure/storage-blob',
      'smol-toml',
    ],
  },
  transfer: {
    folders: ['base', 'http', 'domain', 'safekeeper', 'disk', 'remote-storage'],
    packages: ['lru-cache', 'tar-stream', 'zod'],
  },
  inspect: { folders: ['base', 'http', 'domain', 'safekeeper', 'disk', 'remote-storage'], packages: [] },
  restore: {
    folders: [
      'base',
      'http',
      'domain',
      'safekeeper',
      'recovery',
      'disk',
      'remote-storage',
      'transfer',
      'inspect',
      'api',
      'kube',
      'observability',
    ],
    packages: ['csv-parse'],
  },
  agent: {
    folders: ['base', 'observability', 'http', 'domain', 'safekeeper', 'disk', 'remote-storage', 'transfer'],
    packages: ['zod'],
  },
  api: { folders: ['base', 'domain'], packages: ['zod'] },
  kube: {
    folders: ['base', 'observability', 'http'],
    packages: ['@kubernetes/client-node', 'lru-cache', 'openid-client', 'undici', 'yaml'],
  },
  controllers: {
    folders: ['base', 'observability', 'http', 'domain', 'safekeeper', 'recovery', 'api', 'kube', 'protection'],
    packages: ['lru-cache', '@node-rs/crc32'],
  },
  protection: {
    folders: ['base', 'observability', 'http', 'domain', 'safekeeper', 'api', 'kube'],
    packages: ['@peculiar/x509', 'reflect-metadata'],
  },
  terminal: { folders: ['base', 'transfer'], packages: ['picocolors', 'string-width'] },
  status: { folders: ['base', 'observability', 'http', 'domain', 'api', 'kube', 'terminal'], packages: ['yaml'] },
  admin: { folders: ['base', 'domain', 'api', 'kube', 'protection', 'status', 'terminal'], packages: [] },
  library: {
    folders: ['base', 'http', 'domain', 'safekeeper', 'recovery', 'disk', 'transfer'],
    packages: [],
  },
};

/** The rooms of the folders that have some: which rooms of the same folder each may import. */
const ROOMS: Record<string, Record<string, string[]>> = {
  safekeeper: { wal: [], 'control-file': ['wal'], 'http-api': ['wal', 'control-file'] },
  transfer: {
    stream: [],
    timelines: [],
    donor: ['stream', 'timelines'],
    recipient: ['stream', 'timelines'],
    archive: ['stream', 'timelines', 'donor', 'recipient'],
  },
  recovery: { access: [] },
  kube: { access: [], watching: [], queue: ['watching'], leadership: [], reporting: ['watching'] },
  controllers: {
    access: [],
    recoveries: ['access'],
    state: ['access', 'recoveries'],
    timeline: ['access', 'recoveries', 'state'],
    cluster: ['access', 'recoveries', 'state', 'timeline'],
  },
  'controllers/access': {
    connection: [],
    inventory: ['connection'],
    discovery: ['connection', 'inventory'],
    pageservers: ['connection'],
  },
  protection: {
    pods: [],
    webhook: ['pods'],
    proofs: ['pods', 'webhook'],
    disruptions: ['pods', 'proofs'],
    findings: ['pods', 'webhook', 'proofs', 'disruptions'],
    'new-pods': ['pods', 'webhook', 'proofs', 'findings'],
    nodes: ['pods', 'proofs', 'disruptions', 'findings'],
    check: ['pods', 'webhook', 'proofs', 'disruptions', 'findings', 'nodes'],
  },
  status: {
    objects: [],
    model: ['objects'],
    reading: ['objects', 'model'],
    text: ['objects', 'model', 'reading'],
    report: ['objects', 'model', 'reading', 'text'],
    page: ['objects', 'model', 'reading'],
  },
  cli: {
    process: [],
    options: ['process'],
    completion: ['options', 'process'],
    verbs: ['completion', 'options', 'process'],
    restore: ['options', 'process'],
    inspect: ['options', 'process'],
  },
};

const SRC = resolve(import.meta.dirname, '../src');
const IMPORT = /^\s*(?:import|export)\b[^'"]*?from\s+'([^']+)'|^\s*import\s+'([^']+)'|\bimport\(\s*'([^']+)'\s*\)/gm;

interface Import {
  file: string;
  folder: string;
  specifier: string;
  isTypeOnly: boolean;
}

function layerOf(path: string): string {
  return path.split(sep)[0] ?? '';
}

function imports(): Import[] {
  const files = readdirSync(SRC, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'));
  return files.flatMap((file) => {
    const text = readFileSync(join(SRC, file), 'utf8');
    const folder = layerOf(file);
    return [...text.matchAll(IMPORT)].map((match) => ({
      file,
      folder,
      specifier: match[1] ?? match[2] ?? match[3] ?? '',
      isTypeOnly: /^\s*import type /.test(match[0]),
    }));
  });
}

function violation({ file, folder, specifier, isTypeOnly }: Import): string | undefined {
  const layer = LAYERS[folder];
  if (layer === undefined) return folder === 'cli' ? undefined : `${file}: folder ${folder} is not in the table`;
  // Every folder may know the program's version.
  if (specifier.endsWith('../package.json')) return undefined;
  // Only `kube` runs client-node. Its types cost nothing.
  if (isTypeOnly && specifier === '@kubernetes/client-node' && folder !== 'domain') return undefined;
  if (specifier.startsWith('.')) {
    const target = layerOf(relative(SRC, resolve(SRC, dirname(file), specifier)));
    return target === folder || layer.folders.includes(target) ? undefined : `${file} imports ${target}`;
  }
  const name = specifier.replace(/^node:/, '');
  if (specifier.startsWith('node:') || builtinModules.includes(name)) return undefined;
  const packageName = specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/');
  return layer.packages.includes(packageName) ? undefined : `${file} imports package ${packageName}`;
}

/** The room of `path` in `folder`; undefined for a file of the folder itself, or of another one. */
function roomOf(folder: string, path: string): string | undefined {
  const [room, ...rest] = relative(folder, path).split(sep);
  return room === '..' || rest.length === 0 ? undefined : room;
}

function roomViolation({ file, specifier }: Import): string | undefined {
  if (!specifier.startsWith('.')) return undefined;
  const target = relative(SRC, resolve(SRC, dirname(file), specifier));
  for (const [folder, rooms] of Object.entries(ROOMS)) {
    const from = roomOf(folder, file);
    const to = roomOf(folder, target);
    if (from === undefined || to === undefined || from === to) continue;
    if (rooms[from] === undefined) return `${file}: room ${from} of ${folder} is not in the table`;
    if (!rooms[from].includes(to)) return `${file} imports ${target}`;
  }
  return undefined;
}

/** Groups of files that import each other, directly or by way of others (Tarjan's strongly connected components). */
function cycles(): string[][] {
  const targets = new Map<string, string[]>();
  for (const { file, specifier } of imports()) {
    const known = targets.get(file) ?? [];
    targets.set(
      file,
      specifier.startsWith('.') ? [...known, relative(SRC, resolve(SRC, dirname(file), specifier))] : known,
    );
  }
  const order = new Map<string, number>();
  const path: string[] = [];
  const found: string[][] = [];
  /** Returns the earliest file on the path that is reached from `file`. */
  const visit = (file: string): number => {
    const own = order.size;
    order.set(file, own);
    path.push(file);
    let earliest = own;
    for (const target of targets.get(file) ?? []) {
      if (!order.has(target)) earliest = Math.min(earliest, visit(target));
      else if (path.includes(target)) earliest = Math.min(earliest, order.get(target) ?? own);
    }
    if (earliest === own) found.push(path.splice(path.indexOf(file)));
    return earliest;
  };
  for (const file of targets.keys()) if (!order.has(file)) visit(file);
  return found.filter(({ length }) => length > 1);
}

describe('architecture', () => {
  test('every folder imports only what its layer allows', () => {
    const all = imports();
    expect(all.length).toBeGreaterThan(50);
    expect(all.map(violation).filter((line) => line !== undefined)).toEqual([]);
  });

  test('every room of a folder imports only the rooms below it', () => {
    expect(
      imports()
        .map(roomViolation)
        .filter((line) => line !== undefined),
    ).toEqual([]);
  });

  test('the knowledge of histories is below replicas and rescues', () => {
    const roomsUsedBy = (room: string) =>
      imports()
        .filter(({ file }) => roomOf('domain', file) === room)
        .flatMap(({ file, specifier }) => roomOf('domain', join(dirname(file), specifier)) ?? []);
    expect(new Set(roomsUsedBy('history'))).toEqual(new Set(['history']));
    expect(roomsUsedBy('replicas')).not.toContain('rescue');
  });

  test('no command but the demo loads its code', () => {
    const users = imports().filter(({ specifier }) => specifier.includes('/demo/'));
    expect(users.map(({ file, specifier }) => [file, specifier])).toEqual([
      ['cli/program.ts', '../../demo/command.ts'],
    ]);
  });

  test('only the renderer writes commands, apart from the help of the commands themselves', () => {
    const command =
      /\bkubectl (safekeepers |-|get|describe|logs|exec|apply|create|patch|edit|set|annotate|label|delete|uncordon|taint)|\bcurl | …\/\w|\b(restore|inspect|rescue|repair|replace|check|force-donor) (\$\{\w+\} )?--\w/;
    const found = readdirSync(SRC, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && layerOf(file) !== 'cli' && file !== join('domain', 'advice.ts'))
      .flatMap((file) =>
        readFileSync(join(SRC, file), 'utf8')
          .split('\n')
          .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line) && command.test(line))
          .map((line) => `${file}: ${line.trim()}`),
      );
    expect(found).toEqual([]);
  });

  test('no files import each other', () => {
    expect(cycles()).toEqual([]);
  });

  test('the domain does no I/O and has no clock', () => {
    const impure = imports().filter(
      ({ folder, specifier }) => folder === 'domain' && specifier.startsWith('node:') && specifier !== 'node:crypto',
    );
    expect(impure).toEqual([]);
    const clocks = readdirSync(join(SRC, 'domain'), { recursive: true, encoding: 'utf8' }).filter(
      (file) =>
        file.endsWith('.ts') &&
        /Date\.now|performance\.now|new Date|setTimeout|Math\.random/.test(
          readFileSync(join(SRC, 'domain', file), 'utf8'),
        ),
    );
    expect(clocks).toEqual([]);
  });
});
